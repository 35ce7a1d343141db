//! Commands for the packages of a cluster.

mod adopt;
mod change;
mod chart;
mod details;
mod diff;
mod doctor;
mod history;
mod import;
mod install;
mod list;
mod lock;
mod remove;
mod retry;
mod risks;
mod rollback;
mod status;
mod suspend;
mod tree;
mod upgrade;
mod values;

use kubepkg_api::PackageName;
use kubepkg_client::plan::PlanError;
use kubepkg_client::removal::RemovalError;

use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Install or change packages, with everything they require
    Install(install::Arguments),
    /// Show what install would change
    Plan(install::PlanArguments),
    /// Upgrade installed packages
    Upgrade(upgrade::Arguments),
    /// Take over software that Helm or kubectl installed
    Adopt(adopt::Arguments),
    /// Turn Helm releases into packages, without restarting their pods
    Import(import::Arguments),
    /// List the installed packages
    List,
    /// List installed packages that have a newer version
    Outdated(upgrade::OutdatedArguments),
    /// Show the details and default values of a package
    Show(details::Arguments),
    /// Show the state of the cluster or a package, down to the cause of a failure
    Status(status::Arguments),
    /// Show what the installed packages require
    Tree(tree::Arguments),
    /// Show the values of a package, and where each comes from
    Values(values::Arguments),
    /// Check the operator, repositories and packages for problems
    Doctor,
    /// Show what requires an installed package
    Why {
        /// The package
        package: PackageName,
    },
    /// Write exact versions and digests to a lock file
    Lock(lock::Arguments),
    /// Show the revisions of a package
    History(history::Arguments),
    /// Roll a package or a whole platform back to the last state that worked
    Rollback(rollback::Arguments),
    /// Apply packages again at once, after a failure or a rollback
    Retry(retry::Arguments),
    /// Stop upgrades, retries and drift correction of packages
    Suspend(suspend::Arguments),
    /// Resume suspended packages
    Resume(suspend::Arguments),
    /// Remove packages
    #[command(visible_alias = "uninstall")]
    Remove(remove::Arguments),
}

pub(crate) async fn run(
    command: &Command,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let result = match command {
        Command::Install(arguments) => Box::pin(install::run(arguments, extensions, context)).await,
        Command::Plan(arguments) => Box::pin(install::plan(arguments, extensions, context)).await,
        Command::Adopt(arguments) => Box::pin(adopt::run(arguments, extensions, context)).await,
        Command::Import(arguments) => Box::pin(import::run(arguments, extensions, context)).await,
        Command::Upgrade(arguments) => Box::pin(upgrade::run(arguments, extensions, context)).await,
        Command::Outdated(arguments) => {
            Box::pin(upgrade::outdated(arguments, extensions, context)).await
        }
        Command::Show(arguments) => Box::pin(details::run(arguments, extensions, context)).await,
        Command::Lock(arguments) => Box::pin(lock::run(arguments, extensions, context)).await,
        Command::Status(arguments) => Box::pin(status::run(arguments, context)).await,
        Command::Tree(arguments) => Box::pin(tree::run(arguments, context)).await,
        Command::Values(arguments) => Box::pin(values::run(arguments, extensions, context)).await,
        Command::Doctor => Box::pin(doctor::run(context)).await,
        Command::Why { package } => status::why(package, context).await,
        Command::List => list::run(context).await,
        Command::History(arguments) => history::run(arguments, context).await,
        Command::Rollback(arguments) => Box::pin(rollback::run(arguments, context)).await,
        Command::Retry(arguments) => Box::pin(retry::run(arguments, context)).await,
        Command::Suspend(arguments) => Box::pin(suspend::run(arguments, true, context)).await,
        Command::Resume(arguments) => Box::pin(suspend::run(arguments, false, context)).await,
        Command::Remove(arguments) => Box::pin(remove::run(arguments, context)).await,
    };
    match result {
        Err(error) => Err(with_suggestion(error, context).await),
        done => done,
    }
}

/// Adds the nearest installed name to an error about an unknown package.
async fn with_suggestion(error: CliError, context: &Context) -> CliError {
    if let CliError::NoPackage { package }
    | CliError::Removal(RemovalError::NotInstalled { package })
    | CliError::Plan(PlanError::NotInstalled { package, .. }) = &error
        && let Ok(cluster) = context.cluster().await
        && let Ok((view, _)) = cluster.inventory().await
        && let Some(nearest) = view.nearest(package)
    {
        return CliError::other(format!("{error}\ndid you mean: {nearest}"));
    }
    error
}
