//! `rollback`: asks the operator to apply an earlier revision again. Nothing is confirmed: a rollback is what one
//! reaches for in a hurry, and it is itself a revision that can be left again.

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

/// Arguments of `rollback`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The package
    package: PackageName,
    /// The revision to restore [default: the previous applied revision]
    #[arg(long, value_name = "REVISION", value_parser = clap::value_parser!(i64).range(1..))]
    to: Option<i64>,
    #[command(flatten)]
    write: WriteOptions,
}

pub(crate) async fn run(arguments: &Arguments, context: &mut Context) -> Result<Exit, CliError> {
    let cluster = context.cluster().await?;
    let name = arguments.package.as_str();
    let rollback = cluster
        .rollback(name, arguments.to, arguments.write.dry_run)
        .await?;
    context.warn(rollback.warnings);
    let (current, revision) = (rollback.from, rollback.to);
    let verb = if arguments.write.dry_run {
        "would be requested (dry run)"
    } else {
        "requested"
    };
    match context.format {
        Format::Json | Format::Yaml => {
            let value = json!({ "package": name, "from": current, "to": revision, "dryRun": arguments.write.dry_run });
            context.write(&value)?;
        }
        Format::Name => context
            .out
            .result(&object_name::<Package>(&context.group, name))?,
        Format::Table | Format::Wide => {
            context.out.result(&format!(
                "package {name}: rollback to revision {revision} {verb}"
            ))?;
        }
    }
    if arguments.write.dry_run {
        return Ok(Exit::Pending);
    }
    wait(&cluster, &rollback.goals, &arguments.write, context).await
}
