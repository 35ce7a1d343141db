//! `bundle inspect` and `bundle import`: the air-gapped side.

use std::path::{Path, PathBuf};

use jiff::Timestamp;
use kubepkg_api::{Digest, PackageName};
use kubepkg_repo::AllowedRegistries;
use kubepkg_repo::bundle::{Bundle, ImportPolicy, Mirror, Progress, Verified};
use kubepkg_source::Charts;

use super::report::{artifacts, failed, listing, with_progress};
use crate::args::Format;
use crate::context::Context;
use crate::error::CliError;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::repositories::TrustArgs;
use crate::show::count;

/// A bundle and what it is verified against.
#[derive(Debug, clap::Args)]
pub(crate) struct Input {
    /// The bundle
    file: PathBuf,
    #[command(flatten)]
    trust: TrustArgs,
    /// Verify each repository as the Repository of the same name in this YAML file would
    #[arg(long, value_name = "FILE")]
    repository_file: Option<PathBuf>,
    /// Refuse charts, trees and images from anywhere else (repeatable)
    #[arg(long, value_name = "HOST[/PATH]")]
    allowed_registry: Vec<String>,
    /// Accept images that no signed package pins
    #[arg(long)]
    allow_unpinned_images: bool,
    /// Accept the operator's image if it has this digest, which `bundle create` printed
    #[arg(long, value_name = "sha256:DIGEST", value_parser = |text: &str| Digest::new(text))]
    operator_digest: Option<Digest>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Registry path to copy into
    #[arg(long, value_name = "oci://HOST[/PATH]")]
    mirror: Mirror,
    /// Store a repository under another name (repeatable)
    #[arg(long, value_name = "OLD=NEW", value_parser = rename)]
    rename: Vec<(String, PackageName)>,
    /// Also write the repositories' files here, for a web server to serve
    #[arg(long, value_name = "DIR")]
    site: Option<PathBuf>,
    /// Write containerd and Talos mirror settings here
    #[arg(long, value_name = "DIR")]
    node_config: Option<PathBuf>,
    #[command(flatten)]
    input: Input,
    #[command(flatten)]
    network: Network,
}

fn rename(text: &str) -> Result<(String, PackageName), &'static str> {
    text.split_once('=')
        .and_then(|(old, new)| Some((old.to_owned(), PackageName::new(new).ok()?)))
        .ok_or("expected OLD=NEW, with a new name of lowercase letters, digits, '-' and '.'")
}

impl Input {
    async fn verify(
        &self,
        site: Option<&Path>,
        renames: &[(String, PackageName)],
        extensions: &Extensions,
        context: &mut Context,
    ) -> Result<Verified, CliError> {
        let admission = extensions
            .admission
            .clone()
            .with(AllowedRegistries::new(&self.allowed_registry));
        let mut policy = ImportPolicy::trusting(self.trust.spec("")?, admission)
            .allow_unpinned_images(self.allow_unpinned_images);
        if let Some(path) = &self.repository_file {
            policy = policy.with_repository_file(path).map_err(failed)?;
        }
        if let Some(site) = site {
            policy = policy.with_site(site);
        }
        if let Some(digest) = &self.operator_digest {
            policy = policy.with_operator_digest(digest.clone());
        }
        for (old, new) in renames {
            policy = policy.renaming(old, new.clone());
        }
        let (now, progress) = (Timestamp::now(), Progress::default());
        let verify = Bundle::open(&self.file)
            .map_err(failed)?
            .verify(&policy, now, &progress);
        let verified = with_progress("verifying", &mut context.out, &progress, verify).await?;
        verified.check_derived_files().map_err(failed)?;
        context.warn(
            verified
                .repositories()
                .iter()
                .flat_map(|repository| repository.warnings(now))
                .collect(),
        );
        context.warn(verified.contents().warnings());
        Ok(verified)
    }
}

pub(super) async fn inspect(
    input: &Input,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<(), CliError> {
    let contents = if input.trust.is_given()
        || input.repository_file.is_some()
        || input.operator_digest.is_some()
        || !input.allowed_registry.is_empty()
    {
        let verified = input.verify(None, &[], extensions, context).await?;
        context
            .out
            .message(&format!("verified {}", input.file.display()));
        verified.contents().clone()
    } else {
        let bundle = Bundle::open(&input.file).map_err(failed)?;
        context.out.warning(
            "the contents are not verified; pass --public-key or --root-key to verify them",
        );
        bundle.contents().clone()
    };
    match context.format {
        Format::Json | Format::Yaml => context.write(&serde_json::json!(contents)),
        Format::Name => {
            let names: Vec<_> = contents
                .packages
                .iter()
                .map(|package| package.name.escape_debug().to_string())
                .collect();
            Ok(context.out.result(&names.join("\n"))?)
        }
        _ => Ok(context.out.result(&listing(&contents))?),
    }
}

pub(super) async fn run(
    arguments: &Arguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<(), CliError> {
    let Arguments {
        mirror,
        rename,
        site,
        node_config,
        input,
        network,
    } = arguments;
    let options = network.options(extensions)?;
    let plain_http = options.plain_http;
    let mirror = &mirror.clone().with_authorities(&options.tls.authorities);
    let charts = Charts::new(options).map_err(CliError::other)?;
    let verified = input
        .verify(site.as_deref(), rename, extensions, context)
        .await?;
    let progress = Progress::default();
    let imported = with_progress(
        "pushing",
        &mut context.out,
        &progress,
        verified.import(&charts, mirror, &progress),
    )
    .await?;
    context.warn(imported.warnings);

    let contents = verified.contents();
    let mut lines = vec![format!(
        "verified and imported {}: {} into {mirror}",
        count(contents.packages.len(), "package"),
        artifacts(contents)
    )];
    lines.extend(
        imported
            .repositories
            .iter()
            .map(|(name, url)| format!("pushed repository {name} to {url}")),
    );
    if let Some(site) = site {
        verified.write_site(site).map_err(failed)?;
        lines.extend(verified.repositories().iter().map(|repository| {
            format!(
                "wrote repository {} to {}",
                repository.name(),
                site.join(verified.stored_name(repository)).display()
            )
        }));
    }
    if let Some(directory) = node_config {
        verified
            .write_node_config(directory, mirror, plain_http)
            .map_err(failed)?;
        lines.push(format!(
            "wrote containerd and Talos settings to {}",
            directory.display()
        ));
    }
    if let Some(image) = contents.operator_image() {
        lines.push(format!(
            "operator image: {}",
            mirror.image(image).map_err(failed)?
        ));
    }
    lines.push(format!(
        "run the operator with --mirror, or set the chart value mirror={mirror}"
    ));
    Ok(context.out.result(&lines.join("\n"))?)
}
