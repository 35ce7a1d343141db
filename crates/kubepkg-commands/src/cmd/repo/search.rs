//! `search`: what the repositories offer, each package from the repository that supplies it.

use serde::Serialize;

use crate::args::Format;
use crate::context::Context;
use crate::error::CliError;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::repositories::RepoArgs;
use crate::show::release;
use crate::table::Table;

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Text to find in names and descriptions; lists all packages if omitted
    term: Option<String>,
    /// List every version and build, not only the latest
    #[arg(long)]
    versions: bool,
    #[command(flatten)]
    repositories: RepoArgs,
    #[command(flatten, next_help_heading = "Network options")]
    network: Network,
}

#[derive(Serialize)]
struct Match<'a> {
    name: &'a str,
    version: &'a str,
    build: i32,
    repository: &'a str,
    description: &'a str,
    home: &'a str,
}

pub(super) async fn run(
    arguments: &Arguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<(), CliError> {
    let catalog = arguments
        .repositories
        .catalog(&arguments.network, extensions, context)
        .await?;
    let term = arguments.term.as_deref().unwrap_or_default();
    let mut matches = Vec::new();
    for offer in catalog.search(term) {
        let package = offer.package();
        if let Err(refused) = catalog.select(package.name(), "", None) {
            context.out.warning(&refused.to_string());
        }
        let releases = offer
            .ranked()
            .into_iter()
            .filter(|release| !release.is_yanked())
            .take(if arguments.versions { usize::MAX } else { 1 });
        matches.extend(releases.map(|release| Match {
            name: package.name(),
            version: release.version().original(),
            build: release.build(),
            repository: offer.repository(),
            description: package.description(),
            home: package.home(),
        }));
    }
    match context.format {
        Format::Json | Format::Yaml => context.write(&serde_json::json!(matches))?,
        Format::Name => {
            let mut names: Vec<_> = matches.iter().map(|found| found.name).collect();
            names.dedup();
            context.out.result(&names.join("\n"))?;
        }
        _ if matches.is_empty() => context.out.message("no packages found"),
        format => context
            .out
            .result(&table(&matches, arguments.versions, format == Format::Wide).render())?,
    }
    Ok(())
}

fn table(matches: &[Match<'_>], versions: bool, wide: bool) -> Table {
    let columns = if wide { 5 } else { 4 };
    let mut table = Table::new(
        &[
            "NAME",
            if versions { "VERSION" } else { "LATEST" },
            "REPOSITORY",
            "DESCRIPTION",
            "HOME",
        ][..columns],
    );
    for found in matches {
        let version = &release(
            found.version,
            if versions || wide { found.build } else { 0 },
        );
        table.row(
            [
                found.name,
                version,
                found.repository,
                found.description,
                found.home,
            ]
            .into_iter()
            .take(columns)
            .map(Into::into),
        );
    }
    table
}
