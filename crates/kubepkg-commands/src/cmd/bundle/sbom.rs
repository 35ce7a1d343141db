//! `sbom`.

use std::path::PathBuf;

use jiff::Timestamp;
use kube::ResourceExt;
use kubepkg_api::keys;
use kubepkg_client::plan::Request;
use kubepkg_repo::bundle::{Member, sbom};

use super::report::failed;
use crate::context::Context;
use crate::error::CliError;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::repositories::RepoArgs;

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Packages to describe with their requirements
    #[arg(
        required_unless_present = "cluster",
        value_name = "PACKAGE[@CONSTRAINT]"
    )]
    packages: Vec<Request>,
    /// Describe the packages installed in the cluster instead
    #[arg(long, conflicts_with_all = ["packages", "variant", "repo"])]
    cluster: bool,
    /// Variant of the requested packages
    #[arg(long, value_name = "NAME")]
    variant: Option<String>,
    /// Record this RFC 3339 time; by default there is none, so the output is reproducible
    #[arg(long, value_name = "TIME")]
    timestamp: Option<Timestamp>,
    /// File to write, or - for standard output
    #[arg(short, long, value_name = "FILE", default_value = "-")]
    output: PathBuf,
    #[command(flatten)]
    repositories: RepoArgs,
    #[command(flatten, next_help_heading = "Network options")]
    network: Network,
}

pub(super) async fn run(
    arguments: &Arguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<(), CliError> {
    let members = if arguments.cluster {
        installed(context).await?
    } else {
        let catalog = arguments
            .repositories
            .catalog(&arguments.network, extensions, context)
            .await?;
        resolved(&catalog, &arguments.packages, arguments.variant.as_deref())?
    };
    let name = arguments
        .cluster
        .then(|| context.connection.context.as_deref().unwrap_or("cluster"));
    let text = sbom(name, &members, arguments.timestamp).map_err(failed)?;
    if arguments.output.as_os_str() == "-" {
        return Ok(context.out.result(&text)?);
    }
    kubepkg_repo::write_file(&arguments.output, text.as_bytes()).map_err(CliError::other)?;
    context
        .out
        .message(&format!("wrote {}", arguments.output.display()));
    Ok(())
}

/// The requested packages with their requirements.
pub(super) fn resolved(
    catalog: &kubepkg_repo::Catalog,
    requests: &[Request],
    variant: Option<&str>,
) -> Result<Vec<Member>, CliError> {
    let packages = kubepkg_client::resolve(catalog, requests, variant)?.into_iter();
    let members = packages.map(|package| {
        let repository = package.repository.unwrap_or_default();
        Member::new(&package.name, &repository, package.source).with_variant(&package.variant)
    });
    Ok(members.collect())
}

pub(super) async fn installed(context: &mut Context) -> Result<Vec<Member>, CliError> {
    let (view, warnings) = context.cluster().await?.inventory().await?;
    context.warn(warnings);
    let mut members = Vec::new();
    for (name, package) in &view.packages {
        let applied = package
            .status
            .as_ref()
            .filter(|status| !status.version.is_empty());
        let Some((status, source)) = applied.zip(view.sources.get(name)) else {
            context.out.warning(&format!(
                "skipping package {name}: it is not installed or has no PackageSource"
            ));
            continue;
        };
        let running = view
            .running(name)
            .and_then(|running| running.whole_source());
        let spec = running.map_or(&source.spec, |spec| spec);
        let described = spec.version_or_unversioned();
        if status.version != described {
            context.out.warning(&format!("package {name} runs {}, but the SBOM describes its PackageSource, which is at {described}", status.version));
        }
        let repository = source
            .labels()
            .get(keys::REPOSITORY_LABEL)
            .map_or("", String::as_str);
        members.push(Member::new(name, repository, spec.clone()).with_variant(&status.variant));
    }
    Ok(members)
}
