//! `show`: one version of a package, with the default values of its components.

use clap::Args;
use kubepkg_api::Variant;
use kubepkg_client::plan::{Details, Origin, Request};
use kubepkg_client::{Inventory, Planner};
use kubepkg_source::Charts;
use serde_json::json;

use crate::args::Format;
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::out::Label;
use crate::repositories::RepoArgs;
use crate::show::release;
use crate::table::one_line;

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The package; the newest matching version is shown
    #[arg(value_name = "PACKAGE[@CONSTRAINT]")]
    package: Request,
    /// Variant to show
    #[arg(long)]
    variant: Option<String>,
    /// Do not fetch the charts for their default values
    #[arg(long)]
    no_values: bool,
    #[command(flatten)]
    repositories: RepoArgs,
    #[command(flatten, next_help_heading = "Network options")]
    network: Network,
}

pub(super) async fn run(
    arguments: &Arguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let charts = arguments.network.charts(extensions).map_err(Box::new)?;
    let details = find(arguments, &charts, extensions, context).await?;
    if context.format == Format::Name {
        context.out.result(&details.name)?;
        return Ok(Exit::Done);
    }
    let (mut data, mut text) = (json!(details), summary(&details));
    let components = if arguments.no_values {
        Vec::new()
    } else {
        details.default_values(&charts).await
    };
    for (component, defaults) in components {
        match defaults {
            Ok(defaults) => {
                data["values"][component] = defaults.values;
                text.push(format!(
                    "\n{}",
                    Label::Head.paint(&format!("Default values of {component}:"))
                ));
                text.extend(
                    defaults
                        .text
                        .trim_end()
                        .lines()
                        .map(|line| format!("  {line}")),
                );
            }
            Err(why) => context.out.warning(&format!(
                "cannot show the default values of {component}: {why}"
            )),
        }
    }
    if context.format.is_data() {
        context.write(&data)?;
    } else {
        context.out.result(&text.join("\n"))?;
    }
    Ok(Exit::Done)
}

async fn find(
    arguments: &Arguments,
    charts: &Charts,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Details, CliError> {
    let (repositories, remote) = (&arguments.repositories, charts.remote().clone());
    let (view, catalog) = if let Some(cluster) = repositories.cluster(extensions, context).await? {
        let loaded = repositories
            .policy
            .repositories(remote, &cluster, extensions)
            .await?;
        let (view, warnings) = cluster.inventory().await?;
        context.warn([&warnings, loaded.warnings()].concat());
        (view, loaded.unshadowed())
    } else {
        (
            Inventory::default(),
            repositories
                .catalog_with(remote, extensions, context)
                .await?,
        )
    };
    catalog.allow_plain_http(charts.remote());
    Ok(Planner::of(&view)
        .catalog(&catalog)
        .variant(arguments.variant.as_deref())
        .details(&arguments.package)?)
}

fn summary(details: &Details) -> Vec<String> {
    let spec = &details.spec;
    let variant = spec.variant(&details.variant);
    let needs = variant.map(Variant::requirements).unwrap_or_default();
    let requires: Vec<_> = needs
        .iter()
        .map(|need| format!("{need}{}", if need.optional { " (optional)" } else { "" }))
        .collect();
    let variants: Vec<_> = spec
        .variants
        .iter()
        .map(|variant| variant.name.as_str())
        .collect();
    let components: Vec<_> = variant
        .iter()
        .flat_map(|variant| &variant.components)
        .map(|component| component.name.as_str())
        .collect();
    let fields = [
        ("Name:", details.name.clone()),
        (
            "Version:",
            release(spec.version_or_unversioned(), spec.build),
        ),
        ("Description:", details.description.clone()),
        ("Home:", details.home.clone()),
        (
            "Repository:",
            details
                .repository
                .clone()
                .map_or(Origin::Local, Origin::Repository)
                .as_str()
                .to_owned(),
        ),
        ("Available:", details.versions.join(", ")),
        ("Installed:", details.installed.clone().unwrap_or_default()),
        ("Variants:", variants.join(", ")),
        ("Components:", components.join(", ")),
        ("Requires:", requires.join(", ")),
        ("Provides:", spec.provides.join(", ")),
        ("Conflicts:", spec.conflicts.join(", ")),
        ("CRDs:", spec.crds.join(", ")),
        (
            "Rollback:",
            if spec.rollback_safe() {
                "safe"
            } else {
                "not declared safe"
            }
            .to_owned(),
        ),
    ];
    fields
        .iter()
        .filter(|(_, value)| !value.is_empty())
        .map(|(label, value)| format!("{label:<13}{}", one_line(value)))
        .collect()
}
