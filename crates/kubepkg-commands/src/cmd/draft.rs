//! Commands for draft packages.

mod clone;
mod content;
mod inspect;
mod merge;
mod report;
mod repository;
mod revision;
mod scope;
mod upgrade;

use kubepkg_client::draft::Transition;

use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;
use scope::Scope;

/// The top-level commands of this group.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Clone, edit, upgrade and publish packages of manifests
    Draft(Box<Draft>),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Draft {
    #[command(flatten)]
    scope: Scope,
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    /// Manage the Git repositories that hold drafts
    #[command(subcommand)]
    Repo(repository::Repo),
    /// Create an empty package
    Init(revision::Init),
    /// Copy an upstream package into a new package or a subpackage
    Clone(clone::CloneArgs),
    /// Start a new draft from a published revision
    Copy(revision::CopyArgs),
    /// Merge a newer upstream version into a package or a subpackage
    Upgrade(upgrade::Upgrade),
    /// Merge three directories, without a cluster or Git
    Merge(merge::Merge),
    /// Write the content of a revision to a directory
    Pull(content::Pull),
    /// Commit a directory to a draft
    Push(content::Push),
    /// Run the pipeline of a draft or a directory
    Render(content::Render),
    /// Show what a revision changes, or what an upgrade would change
    Diff(content::Diff),
    /// Propose drafts for publication
    Propose(revision::Names),
    /// Withdraw proposals to publish or delete
    Reject(revision::Names),
    /// Publish proposed revisions
    Approve(revision::Names),
    /// Propose published revisions for deletion
    ProposeDelete(revision::Names),
    /// Delete revisions with their branches or tags
    Delete(revision::Names),
    /// List revisions
    List,
    /// Show a revision, its last operation and its upstreams
    Show(inspect::Name),
    /// List the independent subpackages of a revision
    Subpackages(inspect::Name),
    /// List the upstreams of a revision, or its dependents
    Deps(inspect::Deps),
}

/// Runs a command of this group.
pub(crate) async fn run(
    Command::Draft(draft): &Command,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let scope = &draft.scope.with_functions(&extensions.functions);
    match &draft.action {
        Action::Clone(command) => return Box::pin(command.run(scope, context)).await,
        Action::Upgrade(command) => return Box::pin(command.run(scope, context)).await,
        Action::Merge(command) => return command.run(context),
        Action::Repo(command) => Box::pin(command.run(scope, context)).await,
        Action::Init(command) => Box::pin(command.run(scope, context)).await,
        Action::Copy(command) => Box::pin(command.run(scope, context)).await,
        Action::Pull(command) => Box::pin(command.run(scope, context)).await,
        Action::Push(command) => Box::pin(command.run(scope, context)).await,
        Action::Render(command) => Box::pin(command.run(scope, context)).await,
        Action::Diff(command) => Box::pin(command.run(scope, context)).await,
        Action::Propose(names) => names.change(Transition::Propose, scope, context).await,
        Action::Reject(names) => names.change(Transition::Reject, scope, context).await,
        Action::Approve(names) => names.change(Transition::Approve, scope, context).await,
        Action::ProposeDelete(names) => {
            names
                .change(Transition::ProposeDelete, scope, context)
                .await
        }
        Action::Delete(names) => names.delete(scope, context).await,
        Action::List => inspect::list(scope, context).await,
        Action::Show(name) => name.show(scope, context).await,
        Action::Subpackages(name) => name.subpackages(scope, context).await,
        Action::Deps(command) => command.run(scope, context).await,
    }
    .map(|()| Exit::Done)
}
