//! `status` and `why`: trees of what a package needs, and of what needs it.

use clap::Args;
use kube::api::ListParams;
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
    /// The package; without one, every package that is not ready or has something to report
    package: Option<PackageName>,
    /// Follow the packages until they are ready or one fails
    #[arg(long)]
    wait: bool,
    /// How long to wait
    #[arg(long, value_name = "DURATION", default_value = "10m", requires = "wait", value_parser = positive)]
    timeout: GoDuration,
}

pub(super) async fn run(arguments: &Arguments, context: &mut Context) -> Result<Exit, CliError> {
    let (cluster, name) = (
        context.cluster().await?,
        arguments.package.as_ref().map(PackageName::as_str),
    );
    let mut outcome = Ok(());
    if arguments.wait {
        let mut goals = Goals::default();
        let packages = match name {
            Some(name) => Vec::from_iter(cluster.get_package(name).await?),
            None => cluster
                .list::<Package>(ListParams::default())
                .await?
                .objects
                .into_values()
                .collect(),
        };
        for package in &packages {
            goals.expect_ready(package, None, None);
        }
        let timeout = arguments.timeout.to_std().unwrap_or_default();
        outcome = wait(&cluster, &goals, timeout, &mut context.out).await;
    }
    let node = match name {
        Some(name) => cluster.status(name).await?,
        None => cluster.overview().await?,
    };
    show(&node, context)?;
    // The usual advice is to run this command.
    outcome.map(|()| Exit::Done).map_err(|error| {
        let exit = error.exit();
        CliError::other(error).with_exit(exit)
    })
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
        Format::Name => {
            let nodes = if node.kind == "Package" {
                std::slice::from_ref(node)
            } else {
                &node.children
            };
            for package in nodes.iter().filter(|node| node.kind == "Package") {
                context
                    .out
                    .result(&object_name::<Package>(&context.group, &package.name))?;
            }
        }
        Format::Table | Format::Wide => context.out.result(&tree(node))?,
    }
    Ok(Exit::Done)
}
