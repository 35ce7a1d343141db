//! `suspend` and `resume`.

use clap::Args;
use kubepkg_api::PackageName;
use kubepkg_api::v1::Package;
use serde_json::json;

use super::change::wait;
use crate::args::{Format, WriteOptions};
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::show::object_name;

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Installed packages
    #[arg(value_name = "PACKAGE", required = true)]
    packages: Vec<PackageName>,
    #[command(flatten)]
    write: WriteOptions,
}

pub(super) async fn run(
    arguments: &Arguments,
    suspend: bool,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let (cluster, dry_run) = (context.cluster().await?, arguments.write.dry_run);
    let names: Vec<_> = arguments.packages.iter().map(PackageName::as_str).collect();
    let (changed, goals) = cluster.set_suspended(&names, suspend, dry_run).await?;
    if context.format.is_data() {
        context.write(&json!({"packages": names, "suspended": suspend, "changed": changed, "dryRun": dry_run}))?;
    } else {
        for name in names {
            let state = match (suspend, changed.iter().any(|other| other == name)) {
                (true, true) => "suspended",
                (true, false) => "is already suspended",
                (false, true) => "resumed",
                (false, false) => "is not suspended",
            };
            context.out.result(&match context.format {
                Format::Name => object_name::<Package>(&context.group, name),
                _ => format!(
                    "package {name} {state}{}",
                    if dry_run { " (dry run)" } else { "" }
                ),
            })?;
        }
    }
    if dry_run {
        return Ok(if changed.is_empty() {
            Exit::Done
        } else {
            Exit::Pending
        });
    }
    wait(&cluster, &goals, &arguments.write, context).await
}
