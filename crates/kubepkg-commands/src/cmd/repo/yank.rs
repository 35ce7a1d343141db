//! `repo yank`: withdraws a version from a published index, and signs the index again.

use std::path::Path;

use jiff::Timestamp;
use kubepkg_api::{PackageName, Version};
use kubepkg_repo::{Admission, IndexBuilder, Loader, redact_url};

use super::index::{published, write};
use crate::context::Context;
use crate::error::CliError;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::repositories::remote;
use crate::signing::{SigningArgs, signers, unpublished};

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// The version to withdraw
    #[arg(value_name = "PACKAGE@VERSION", value_parser = release)]
    release: (PackageName, Version),
    /// The repository: a location in a registry, or a local index file
    #[arg(long, value_name = "oci://HOST/PATH|FILE", aliases = ["to", "from"])]
    repo: String,
    /// Only this build of the version
    #[arg(long, value_name = "N")]
    build: Option<i32>,
    /// Offer the version again
    #[arg(long)]
    undo: bool,
    #[command(flatten)]
    signing: SigningArgs,
    #[command(flatten, next_help_heading = "Network options")]
    network: Network,
}

fn release(text: &str) -> Result<(PackageName, Version), &'static str> {
    let parts = text.split_once('@');
    parts
        .and_then(|(name, version)| {
            PackageName::new(name)
                .ok()
                .zip(Version::parse_published(version).ok())
        })
        .ok_or("expected a package and an exact version, such as web@1.2.3")
}

pub(super) async fn run(
    arguments: &Arguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<(), CliError> {
    let Arguments {
        release: (name, version),
        repo,
        signing,
        ..
    } = arguments;
    let (keys, remote, now) = (
        signing.keys()?,
        remote(arguments.network.options(extensions)?)?,
        Timestamp::now(),
    );
    let edit = |builder: &mut IndexBuilder| {
        builder.set_yanked(name.as_str(), version, arguments.build, !arguments.undo)
    };
    if repo.starts_with("oci://") {
        let signers = signers(&keys);
        signing
            .publisher(&remote, repo, &signers)?
            .update(now, edit)
            .await
            .map_err(unpublished)?;
    } else if repo.contains("://") {
        return Err(CliError::other(format!(
            "cannot write to {}; yank in a local copy of the index, and upload it",
            redact_url(repo)
        )));
    } else if keys.is_empty() && !signing.trust.is_given() {
        return Err(CliError::other(
            "the index must be signed again; pass --sign-key, or --allow-unsigned",
        ));
    } else {
        let loader = Loader::new(remote, extensions.transports.clone(), Admission::default())
            .with_local_files();
        let index = published(repo, Path::new(repo), signing, &keys, &loader, context).await?;
        let index = index.ok_or_else(|| CliError::other(format!("index {repo} not found")))?;
        let mut builder = IndexBuilder::merging(&index).map_err(CliError::other)?;
        edit(&mut builder).map_err(CliError::other)?;
        let earlier = index.generated().zip(index.expires());
        let lifetime = signing
            .expires
            .or(earlier.map(|(from, to)| from.duration_until(to).unsigned_abs()));
        let expires =
            lifetime.map(|lifetime| now.saturating_add(lifetime).unwrap_or(Timestamp::MAX));
        let text = builder.build(now, expires).map_err(CliError::other)?;
        write(Path::new(repo), &text, &keys, context).await?;
    }
    let verb = if arguments.undo { "restored" } else { "yanked" };
    Ok(context
        .out
        .result(&format!("{verb} {name} {version} in {repo}"))?)
}
