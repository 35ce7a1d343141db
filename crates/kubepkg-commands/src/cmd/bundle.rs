//! Commands for air-gapped clusters: bundles, SBOMs and scans.

mod create;
mod images;
mod import;
mod report;
mod sbom;
mod scan;

use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Carry packages to an air-gapped cluster
    #[command(subcommand)]
    Bundle(BundleCommand),
    /// Write a CycloneDX bill of materials for a set of packages
    Sbom(Box<sbom::Arguments>),
    /// Count the vulnerabilities in the pinned images of packages, with Trivy
    Scan(Box<scan::Arguments>),
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum BundleCommand {
    /// Write packages with their requirements, charts and images to one file
    Create(Box<create::Arguments>),
    /// List a bundle's contents; with keys, verify them too
    Inspect(Box<import::Input>),
    /// Verify a bundle and copy it into a mirror registry
    Import(Box<import::Arguments>),
}

pub(crate) async fn run(
    command: &Command,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    match command {
        Command::Bundle(BundleCommand::Create(arguments)) => {
            create::run(arguments, extensions, context).await?;
        }
        Command::Bundle(BundleCommand::Inspect(input)) => {
            import::inspect(input, extensions, context).await?;
        }
        Command::Bundle(BundleCommand::Import(arguments)) => {
            import::run(arguments, extensions, context).await?;
        }
        Command::Scan(arguments) => scan::run(arguments, extensions, context).await?,
        Command::Sbom(arguments) => sbom::run(arguments, extensions, context).await?,
    }
    Ok(Exit::Done)
}
