//! Commands that run on an embedded cluster.

mod demo;
mod serve;
mod test;

use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Start an embedded cluster with simulated pods and an operator
    Sandbox(serve::Arguments),
    /// Test a package on an embedded cluster: install, upgrade, roll back, remove
    Test(Box<test::Arguments>),
    /// Run a demo on an embedded cluster
    Demo(demo::Arguments),
}

pub(crate) async fn run(
    command: &Command,
    execute: &demo::Execute<'_>,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    match command {
        Command::Sandbox(arguments) => serve::run(arguments, extensions, context).await,
        Command::Test(arguments) => Box::pin(test::run(arguments, extensions, context)).await,
        Command::Demo(arguments) => demo::run(arguments, execute, context).await,
    }
}
