//! `remove`: deletes Packages; the operator uninstalls what they installed.

use clap::Args;
use kubepkg_api::PackageName;
use kubepkg_api::v1::Package;
use kubepkg_client::RemoveOptions;
use kubepkg_client::removal::Removed;
use serde_json::{Value, json};

use super::change::wait;
use crate::args::{Format, WriteOptions};
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::show::{count, object_name, removal_lines, removal_table};

/// Arguments of `remove`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The packages
    #[arg(required = true, value_name = "PACKAGE")]
    packages: Vec<PackageName>,
    /// Also remove packages that were installed as requirements and are no longer needed
    #[arg(long)]
    autoremove: bool,
    /// Skip the delete hooks of the charts; also unblocks a removal that a hook holds up
    #[arg(long)]
    no_hooks: bool,
    /// Skip the confirmation prompt
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    write: WriteOptions,
}

pub(crate) async fn run(arguments: &Arguments, context: &mut Context) -> Result<Exit, CliError> {
    let cluster = context.cluster().await?;
    let (view, warnings) = cluster.inventory().await?;
    context.warn(warnings);
    let removed = view.removal(&arguments.packages, arguments.autoremove)?;
    show(&removed, context)?;

    let dry_run = arguments.write.dry_run;
    if !dry_run && !arguments.yes && !context.out.confirm("Remove?")? {
        return Err(CliError::Aborted);
    }
    let mut options = RemoveOptions::default();
    options.dry_run = dry_run;
    options.no_hooks = arguments.no_hooks;
    let goals = cluster.uninstall(&view, &removed, options).await?;
    if dry_run {
        context.out.message("dry run: nothing was removed");
        return Ok(Exit::Pending);
    }
    context.out.message(&format!(
        "{} removed; the operator uninstalls them",
        count(removed.len(), "package")
    ));
    wait(&cluster, &goals, &arguments.write, context).await
}

fn show(removed: &[Removed], context: &mut Context) -> Result<(), CliError> {
    match context.format {
        Format::Json | Format::Yaml => {
            let steps: Vec<Value> = removed
                .iter()
                .map(|Removed { package, reason }| json!({ "action": "remove", "package": package, "why": reason }))
                .collect();
            context.write(&json!({ "steps": steps }))
        }
        Format::Name => {
            let name = |removed: &Removed| object_name::<Package>(&context.group, &removed.package);
            let names: Vec<String> = removed.iter().map(name).collect();
            Ok(context.out.result(&names.join("\n"))?)
        }
        Format::Wide => Ok(context.out.result(&removal_table(removed).render())?),
        Format::Table => Ok(context.out.result(&removal_lines(removed))?),
    }
}
