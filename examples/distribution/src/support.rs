//! `acme support PACKAGE`: a command of the platform's own, with its own error type.

use clap::{Arg, ArgMatches, Command};
use futures::future::LocalBoxFuture;
use kubepkg_commands::{CliError, Context, Distribution, Exit, ExtraCommand};
use serde_json::json;

/// Prints what a support request needs to say about a package.
#[derive(Debug)]
pub struct Support(pub Distribution);

#[derive(Debug, thiserror::Error)]
#[error("{0} is not part of this ACME installation")]
struct NotInstalled(String);

impl ExtraCommand for Support {
    fn command(&self) -> Command {
        Command::new("support")
            .about("Print a support report for a package")
            .arg(Arg::new("package").required(true))
    }

    fn run<'a>(
        &'a self,
        arguments: &'a ArgMatches,
        context: &'a mut Context,
    ) -> LocalBoxFuture<'a, Result<Exit, CliError>> {
        Box::pin(async move {
            let name: String = arguments.get_one("package").cloned().unwrap_or_default();
            let package = context.cluster().await?.get_package(&name).await?;
            let package = package.ok_or_else(|| CliError::other(NotInstalled(name)))?;
            let outdated = context.installer(&self.0).await?.planner().outdated();
            context.write(&json!({"platform": context.version, "status": package.status, "outdated": outdated}))?;
            Ok(Exit::Done)
        })
    }
}
