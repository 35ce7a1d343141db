//! `retry`.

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
    /// Installed packages; their failed requirements are retried too
    #[arg(value_name = "PACKAGE", required = true)]
    packages: Vec<PackageName>,
    #[command(flatten)]
    write: WriteOptions,
}

pub(super) async fn run(arguments: &Arguments, context: &mut Context) -> Result<Exit, CliError> {
    let (cluster, dry_run) = (context.cluster().await?, arguments.write.dry_run);
    let names: Vec<_> = arguments.packages.iter().map(PackageName::as_str).collect();
    let goals = cluster.retry(&names, dry_run).await?;
    if context.format.is_data() {
        context.write(&json!({"packages": names, "dryRun": dry_run}))?;
    } else {
        for name in names {
            context.out.result(&match context.format {
                Format::Name => object_name::<Package>(&context.group, name),
                _ if dry_run => format!("package {name}: retry would be requested (dry run)"),
                _ => format!("package {name}: retry requested"),
            })?;
        }
    }
    if dry_run {
        return Ok(Exit::Pending);
    }
    wait(&cluster, &goals, &arguments.write, context).await
}
