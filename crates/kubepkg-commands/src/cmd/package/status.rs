//! `status` and `why`: trees of what a package needs, and of what needs it.

use clap::Args;
use kubepkg_api::v1::Package;
use kubepkg_api::{GoDuration, PackageName};
use kubepkg_client::{Goals, Node};
use serde_json::json;

use crate::args::{Format, positive};
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::progress::{tree, wait};
use crate::show::object_name;

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The package
    package: PackageName,
    /// Follow the package until it is ready or fails
    #[arg(long)]
    wait: bool,
    /// How long to wait
    #[arg(long, value_name = "DURATION", default_value = "10m", requires = "wait", value_parser = positive)]
    timeout: GoDuration,
}

pub(super) async fn run(arguments: &Arguments, context: &mut Context) -> Result<Exit, CliError> {
    let (cluster, name) = (context.cluster().await?, arguments.package.as_str());
    let mut outcome = Ok(());
    if arguments.wait
        && let Some(package) = cluster.get_package(name).await?
    {
        let mut goals = Goals::default();
        goals.expect_ready(&package, None, None);
        outcome = wait(
            &cluster,
            &goals,
            arguments.timeout.to_std().unwrap_or_default(),
            &mut context.out,
        )
        .await;
    }
    outcome.and(show(&cluster.status(name).await?, context))
}

pub(super) async fn why(package: &PackageName, context: &mut Context) -> Result<Exit, CliError> {
    let (view, warnings) = context.cluster().await?.inventory().await?;
    context.warn(warnings);
    let node = view
        .why(package.as_str())
        .ok_or_else(|| CliError::NoPackage {
            package: package.to_string(),
        })?;
    show(&node, context)
}

fn show(node: &Node, context: &mut Context) -> Result<Exit, CliError> {
    match context.format {
        Format::Json | Format::Yaml => context.write(&json!(node))?,
        Format::Name => context
            .out
            .result(&object_name::<Package>(&context.group, &node.name))?,
        Format::Table | Format::Wide => context.out.result(&tree(node))?,
    }
    Ok(Exit::Done)
}
