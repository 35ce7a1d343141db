//! `bundle create`.

use std::collections::BTreeSet;
use std::path::PathBuf;

use jiff::Timestamp;
use kube::ResourceExt as _;
use kubepkg_api::{PackageSourceSpec, chain, keys};
use kubepkg_client::Lock;
use kubepkg_client::plan::Request;
use kubepkg_repo::Catalog;
use kubepkg_repo::bundle::{Bundle, BundleWriter, Member, Platform, Progress};
use kubepkg_source::Charts;
use kubepkg_syntax::ImageRef;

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
    #[arg(required_unless_present_any = ["cluster", "locked"], value_name = "PACKAGE[@CONSTRAINT]")]
    packages: Vec<Request>,
    /// Also bundle the versions that the cluster runs
    #[arg(long)]
    cluster: bool,
    /// Also bundle the versions in this lock file, such as one written in the air-gapped cluster
    #[arg(long, value_name = "FILE", conflicts_with = "cluster")]
    locked: Option<PathBuf>,
    /// Also bundle the operator's image
    #[arg(long, value_name = "REF")]
    operator_image: Option<String>,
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
    let charts = Charts::new(arguments.network.options(extensions)?).map_err(CliError::other)?;
    let catalog = arguments
        .repositories
        .catalog_with(charts.remote().clone(), extensions, context)
        .await?;
    catalog.allow_plain_http(charts.remote());
    let mut members = Vec::new();
    for Wanted {
        name,
        repository,
        spec,
        variant,
    } in packages(arguments, &catalog, context).await?
    {
        let mut member = Member::new(&name, &repository, spec.clone());
        if arguments.variant.is_some() {
            member = member.with_variant(&variant);
        }
        if spec.images.is_empty() && !arguments.no_unpinned_images {
            let images = find_images(&charts, &name, &spec, &member, &mut context.out).await?;
            member = member.with_unpinned_images(images);
        }
        members.push(member);
    }
    let writer = earlier
        .into_iter()
        .fold(BundleWriter::new(&catalog, members), BundleWriter::since);
    let operator = arguments.operator_image.as_deref();
    let writer = writer.operator_image(operator.map(|image| ImageRef::split(image).qualified()));
    let progress = Progress::default();
    let write = writer.platforms(arguments.platform.clone()).write(
        &arguments.output,
        &charts,
        Timestamp::now(),
        &progress,
    );
    let contents = with_progress("downloading", &mut context.out, &progress, write).await?;
    context.warn(contents.warnings());
    if let Some(digest) = contents
        .operator_image()
        .and_then(|image| ImageRef::split(image).digest)
    {
        context
            .out
            .result(&format!("import it with --operator-digest {digest}"))?;
    }
    Ok(context.out.result(&format!(
        "wrote {}: {}, {}",
        arguments.output.display(),
        count(contents.packages.len(), "package"),
        artifacts(&contents)
    ))?)
}

struct Wanted {
    name: String,
    repository: String,
    spec: PackageSourceSpec,
    variant: String,
}

/// The named packages with their requirements, and the other packages of the cluster or the lock file.
async fn packages(
    arguments: &Arguments,
    catalog: &Catalog,
    context: &mut Context,
) -> Result<Vec<Wanted>, CliError> {
    let mut wanted = Vec::new();
    if !arguments.packages.is_empty() {
        let resolved =
            kubepkg_client::resolve(catalog, &arguments.packages, arguments.variant.as_deref())?;
        wanted.extend(resolved.into_iter().map(|package| Wanted {
            name: package.name,
            repository: package.repository.unwrap_or_default(),
            spec: package.source,
            variant: package.variant,
        }));
    }
    let mut hand_written = BTreeSet::new();
    let lock = if let Some(path) = &arguments.locked {
        Lock::read(path)?
    } else if arguments.cluster {
        let (view, warnings) = context.cluster().await?.inventory().await?;
        if let Some(unreadable) = warnings.first() {
            return Err(CliError::other(format!(
                "the bundle would be incomplete: {unreadable}"
            )));
        }
        let own = view
            .sources
            .iter()
            .filter(|(_, source)| !source.labels().contains_key(keys::REPOSITORY_LABEL));
        hand_written.extend(own.map(|(name, _)| name.clone()));
        Lock::of_running(&view)?
    } else {
        return Ok(wanted);
    };
    for (name, digest, variant) in lock.releases() {
        if hand_written.contains(name) {
            context.out.warning(&format!(
                "package {name} is not bundled: its PackageSource is hand-written"
            ));
        } else if wanted.iter().all(|other| other.name != name) {
            let found = catalog.repositories().iter().find_map(|repository| {
                let mut releases = catalog.offer(name, Some(repository.name()))?.pinnable();
                Some((
                    repository,
                    releases.find(|release| release.digest() == digest)?,
                ))
            });
            let (repository, release) = found.ok_or_else(|| {
                CliError::other(format!(
                    "no repository has package {name} with digest {digest}"
                ))
            })?;
            wanted.push(Wanted {
                name: name.to_owned(),
                repository: repository.name().to_owned(),
                spec: release.spec().clone(),
                variant: variant.to_owned(),
            });
        }
    }
    if wanted.is_empty() {
        return Err(CliError::other(
            "no packages from a repository are installed",
        ));
    }
    Ok(wanted)
}

async fn find_images(
    charts: &Charts,
    name: &str,
    spec: &PackageSourceSpec,
    member: &Member,
    out: &mut Out,
) -> Result<BTreeSet<String>, CliError> {
    let mut images = BTreeSet::new();
    for variant in member.variants() {
        for component in &variant.components {
            let subject = format!("package {name}, component {}", component.name);
            let archive = chart_archive(charts, spec, variant, component)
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
