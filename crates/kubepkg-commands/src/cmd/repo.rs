//! Commands for repositories and their trust.

mod delegations;
mod index;
mod requirements;
mod search;
mod site;
mod subscribe;
mod trust;
mod yank;

use std::path::PathBuf;

use kubepkg_repo::PrivateKey;

use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Search the repositories for packages
    Search(Box<search::Arguments>),
    /// Subscribe to repositories, or publish one
    #[command(subcommand)]
    Repo(Repo),
    /// Manage a repository's root of trust and signatures
    #[command(subcommand)]
    Trust(Box<trust::Command>),
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Repo {
    /// Verify a repository and subscribe the cluster to it
    Add(Box<subscribe::Add>),
    /// List the cluster's repositories
    #[command(alias = "ls")]
    List,
    /// Unsubscribe from a repository; installed packages stay
    #[command(alias = "rm")]
    Remove {
        /// Name of the repository
        name: String,
    },
    /// Generate an ed25519 key pair for signing
    Keygen {
        /// Write PREFIX.key and PREFIX.pub
        prefix: PathBuf,
    },
    /// Build and sign an index of the PackageSources under a directory
    Index(Box<index::Arguments>),
    /// Write static web pages for browsing an index
    Site(site::Arguments),
    /// Withdraw a published version; pins and locks can still install it
    Yank(Box<yank::Arguments>),
}

pub(crate) async fn run(
    command: &Command,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    match command {
        Command::Search(arguments) => search::run(arguments, extensions, context).await?,
        Command::Trust(command) => trust::run(command, context).await?,
        Command::Repo(Repo::Add(arguments)) => {
            subscribe::add(arguments, extensions, context).await?;
        }
        Command::Repo(Repo::List) => subscribe::list(context).await?,
        Command::Repo(Repo::Remove { name }) => subscribe::remove(name, context).await?,
        Command::Repo(Repo::Index(arguments)) => index::run(arguments, extensions, context).await?,
        Command::Repo(Repo::Site(arguments)) => site::run(arguments, context)?,
        Command::Repo(Repo::Yank(arguments)) => {
            Box::pin(yank::run(arguments, extensions, context)).await?;
        }
        Command::Repo(Repo::Keygen { prefix }) => {
            let (private, public) = PrivateKey::generate()
                .and_then(|key| key.save(prefix))
                .map_err(CliError::other)?;
            context.out.result(&format!(
                "wrote {} (private) and {}",
                private.display(),
                public.display()
            ))?;
        }
    }
    Ok(Exit::Done)
}
