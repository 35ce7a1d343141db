//! `outdated` and `upgrade`.

use clap::Args;
use kubepkg_api::v1::Package;
use kubepkg_client::plan::Request;
use serde_json::json;

use super::change::{self, ChangeArgs, ReviewArgs};
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::repositories::PolicyArgs;
use crate::show::{object_name, release};
use crate::table::Table;

#[derive(Debug, Args)]
pub(crate) struct OutdatedArguments {
    #[command(flatten)]
    policy: PolicyArgs,
    #[command(flatten, next_help_heading = "Network options")]
    network: Network,
}

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Installed packages; a constraint replaces the current one
    #[arg(value_name = "PACKAGE[@CONSTRAINT]", required_unless_present = "all")]
    packages: Vec<Request>,
    /// Upgrade every outdated package that is not suspended, rolled back or locked
    #[arg(long, conflicts_with = "packages")]
    all: bool,
    #[command(flatten)]
    review: ReviewArgs,
    #[command(flatten)]
    change: ChangeArgs,
}

pub(super) async fn outdated(
    arguments: &OutdatedArguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let cluster = context.cluster().await?;
    let installer = change::installer(
        &cluster,
        &arguments.policy,
        &arguments.network,
        Vec::new(),
        extensions,
        context,
    )
    .await?;
    let (outdated, complete) = (
        installer.planner().outdated(),
        installer.planner().check_repositories(),
    );
    if context.format.is_data() {
        context.write(&json!({ "packages": outdated }))?;
    } else if !context.format.is_table() {
        for one in outdated {
            context
                .out
                .result(&object_name::<Package>(&context.group, &one.package))?;
        }
    } else if outdated.is_empty() {
        complete.clone()?;
        context.out.message("no newer versions were found");
    } else {
        let mut table =
            Table::new(&["NAME", "CURRENT", "LATEST", "REPOSITORY", "HELD BY"]).with_remarks();
        for one in outdated {
            table.row(
                [
                    one.package,
                    one.current,
                    release(&one.latest, one.latest_build),
                    one.repository,
                    one.held_by.join(", "),
                ]
                .map(Into::into),
            );
        }
        context.out.result(&table.render())?;
    }
    complete?;
    Ok(Exit::Done)
}

pub(super) async fn run(
    arguments: &Arguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let installer = arguments
        .change
        .open(Vec::new(), extensions, context)
        .await?;
    let planner = installer.planner();
    let proposal = if arguments.all {
        planner.upgrade_all()?
    } else {
        planner.upgrade(&arguments.packages)?
    };
    arguments
        .review
        .review(
            &installer,
            &proposal,
            &arguments.change.network,
            extensions,
            context,
        )
        .await?;
    arguments.change.apply(&installer, &proposal, context).await
}
