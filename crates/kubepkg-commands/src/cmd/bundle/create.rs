//! `bundle create`.

use std::collections::BTreeSet;
use std::path::PathBuf;

use jiff::Timestamp;
use kubepkg_api::chain;
use kubepkg_client::Resolved;
use kubepkg_client::plan::Request;
use kubepkg_repo::bundle::{Bundle, BundleWriter, Member, Platform, Progress};
use kubepkg_source::Charts;

use super::images::chart_archive;
use super::report::{artifacts, failed, with_progress};
use crate::context::Context;
use crate::error::CliError;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::out::Out;
use crate::repositories::RepoArgs;
use crate::show::count;

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Packages to bundle with their requirements
    #[arg(required = true, value_name = "PACKAGE[@CONSTRAINT]")]
    packages: Vec<Request>,
    /// File to write
    #[arg(short, long, value_name = "FILE")]
    output: PathBuf,
    /// Resolve for this variant, and leave out the charts of unused variants
    #[arg(long, value_name = "NAME")]
    variant: Option<String>,
    /// Include only this platform of multi-platform images (repeatable)
    #[arg(long, value_name = "OS/ARCH[/VARIANT]", value_delimiter = ',')]
    platform: Vec<Platform>,
    /// Leave out the layers that this earlier bundle delivered (repeatable)
    #[arg(long, value_name = "FILE")]
    since: Vec<PathBuf>,
    /// Do not search the charts of packages that list no images
    #[arg(long)]
    no_unpinned_images: bool,
    #[command(flatten)]
    repositories: RepoArgs,
    #[command(flatten)]
    network: Network,
}

pub(super) async fn run(
    arguments: &Arguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<(), CliError> {
    if arguments.output.as_os_str() == "-" || arguments.output.is_dir() {
        return Err(CliError::other("-o must name a regular file"));
    }
    let earlier = arguments
        .since
        .iter()
        .map(|path| Bundle::open(path))
        .collect::<Result<Vec<_>, _>>()
        .map_err(failed)?;
    let charts = Charts::new(arguments.network.options()?).map_err(CliError::other)?;
    let catalog = arguments
        .repositories
        .catalog_with(charts.remote().clone(), extensions, context)
        .await?;
    catalog.allow_plain_http(charts.remote());
    let mut members = Vec::new();
    for package in
        kubepkg_client::resolve(&catalog, &arguments.packages, arguments.variant.as_deref())?
    {
        let mut member = Member::new(
            &package.name,
            package.repository.as_deref().unwrap_or_default(),
            package.source.clone(),
        );
        if arguments.variant.is_some() {
            member = member.with_variant(&package.variant);
        }
        if package.source.images.is_empty() && !arguments.no_unpinned_images {
            let images = find_images(&charts, &package, &member, &mut context.out).await?;
            member = member.with_unpinned_images(images);
        }
        members.push(member);
    }
    let writer = earlier
        .into_iter()
        .fold(BundleWriter::new(&catalog, members), BundleWriter::since);
    let progress = Progress::default();
    let write = writer.platforms(arguments.platform.clone()).write(
        &arguments.output,
        &charts,
        Timestamp::now(),
        &progress,
    );
    let contents = with_progress("downloading", &mut context.out, &progress, write).await?;
    Ok(context.out.result(&format!(
        "wrote {}: {}, {}",
        arguments.output.display(),
        count(contents.packages.len(), "package"),
        artifacts(&contents)
    ))?)
}

async fn find_images(
    charts: &Charts,
    package: &Resolved,
    member: &Member,
    out: &mut Out,
) -> Result<BTreeSet<String>, CliError> {
    let (name, mut images) = (&package.name, BTreeSet::new());
    for variant in member.variants() {
        for component in &variant.components {
            let subject = format!("package {name}, component {}", component.name);
            let archive = chart_archive(charts, &package.source, variant, component)
                .await
                .map_err(|error| CliError::other(format!("{subject}: {}", chain(&*error))))?;
            match kubepkg_build::chart_images(&archive) {
                Ok(found) => images.extend(found),
                Err(error) => out.warning(&format!(
                    "{subject}: its images are unknown and not bundled: {}",
                    chain(&error)
                )),
            }
        }
    }
    for image in &images {
        out.warning(&format!(
            "package {name} does not pin image {image}; importing it needs --allow-unpinned-images"
        ));
    }
    Ok(images)
}
