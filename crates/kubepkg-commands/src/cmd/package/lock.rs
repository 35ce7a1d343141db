//! `lock`: writes a lock file.

use std::path::PathBuf;

use clap::Args;
use kubepkg_client::plan::Request;
use kubepkg_client::{Lock, resolve};
use serde_json::json;

use crate::args::Format;
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::repositories::{RepoArgs, remote};
use crate::show::count;

#[derive(Debug, Args)]
#[command(mut_arg("repo", |repo| repo.requires("packages")))]
pub(crate) struct Arguments {
    /// Resolve these packages for an empty cluster [default: what the cluster runs]
    #[arg(value_name = "PACKAGE[@CONSTRAINT]")]
    packages: Vec<Request>,
    /// Variant of the named packages
    #[arg(long, requires = "packages")]
    variant: Option<String>,
    /// File to write; json, yaml or - writes to standard output [default: PROGRAM.lock]
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
    #[command(flatten)]
    repositories: RepoArgs,
    #[command(flatten, next_help_heading = "Network options")]
    network: Network,
}

pub(super) async fn run(
    arguments: &Arguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let lock = if arguments.packages.is_empty() {
        let (view, warnings) = context.cluster().await?.inventory().await?;
        if let Some(unreadable) = warnings.into_iter().next() {
            return Err(CliError::other(format!(
                "the lock file would be incomplete: {unreadable}"
            )));
        }
        Lock::of_running(&view)?
    } else {
        let catalog = arguments
            .repositories
            .catalog_with(
                remote(arguments.network.options(extensions)?)?,
                extensions,
                context,
            )
            .await?;
        Lock::of_resolved(&resolve(
            &catalog,
            &arguments.packages,
            arguments.variant.as_deref(),
        )?)?
    };
    let packages = lock.names().count();
    if packages == 0 {
        return Err(CliError::other("no packages are installed"));
    }
    let path = arguments
        .output
        .clone()
        .unwrap_or_else(|| format!("{}.lock", context.program).into());
    if let Some(format @ ("json" | "yaml" | "-")) = path.to_str() {
        context.format = if format == "json" {
            Format::Json
        } else {
            Format::Yaml
        };
        context.write(&json!(lock))?;
    } else {
        let text = kubepkg_yaml::to_yaml(&json!(lock)).map_err(CliError::other)?;
        kubepkg_repo::write_file(&path, text.as_bytes()).map_err(CliError::other)?;
        context.out.message(&format!(
            "wrote {}: {}",
            path.display(),
            count(packages, "package")
        ));
    }
    Ok(Exit::Done)
}
