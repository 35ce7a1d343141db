//! `values`: the values of an installed package, each with its origin.

use clap::Args;
use kubepkg_api::PackageName;
use serde_json::json;

use crate::args::Format;
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::table::Table;

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The package
    package: PackageName,
    /// Also fetch the charts and show their defaults
    #[arg(short, long)]
    all: bool,
    #[command(flatten, next_help_heading = "Network options")]
    network: Network,
}

pub(super) async fn run(
    arguments: &Arguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let (cluster, mut charts) = (context.cluster().await?, None);
    if arguments.all {
        let mut options = arguments.network.options(extensions)?;
        options.mirror = cluster.profile().await.mirror;
        charts = Some(kubepkg_source::Charts::new(options).map_err(CliError::other)?);
    }
    let (values, warnings) = cluster
        .values(arguments.package.as_str(), charts.as_ref())
        .await?;
    context.warn(warnings);
    let key =
        |value: &kubepkg_client::EffectiveValue| format!("{}.{}", value.component, value.path);
    match context.format {
        Format::Json | Format::Yaml => context.write(&json!(values))?,
        Format::Name => context
            .out
            .result(&values.iter().map(key).collect::<Vec<_>>().join("\n"))?,
        Format::Table | Format::Wide if values.is_empty() => {
            context.out.message(if arguments.all {
                "the package has no values"
            } else {
                "no values are set; --all shows the defaults of the charts"
            });
        }
        Format::Table | Format::Wide => {
            let mut table = Table::new(&["KEY", "ORIGIN", "VALUE"]);
            for value in &values {
                table.row([
                    key(value).into(),
                    value.origin.as_str().into(),
                    value.value.to_string().into(),
                ]);
            }
            context.out.result(&table.render())?;
        }
    }
    Ok(Exit::Done)
}
