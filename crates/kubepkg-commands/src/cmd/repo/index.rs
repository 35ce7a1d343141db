//! `repo index`: builds, merges and signs an index.

use std::path::{Path, PathBuf};

use jiff::Timestamp;
use kubepkg_api::v1::Repository;
use kubepkg_api::{Kind, chain};
use kubepkg_repo::{
    Admission, Index, IndexBuilder, LoadError, Loader, PrivateKey, PublishError, audit, redact_url,
    write_index,
};
use kubepkg_source::Charts;

use crate::context::Context;
use crate::error::CliError;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::show::count;
use crate::signing::{SigningArgs, signers, unpublished};

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Directory with PackageSource files, in any layout
    directory: PathBuf,
    /// File to write, or - for standard output
    #[arg(short, long, value_name = "FILE", default_value = "index.yaml")]
    output: PathBuf,
    /// Download pinned charts too, and check their digests
    #[arg(long)]
    verify: bool,
    /// Keep the versions of this published index. It is verified with --public-key or --root-key, or else with the signing keys
    #[arg(long, value_name = "URL_OR_FILE")]
    merge: Option<String>,
    #[command(flatten)]
    signing: SigningArgs,
    #[command(flatten)]
    network: Network,
}

pub(super) async fn run(
    arguments: &Arguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<(), CliError> {
    let keys = arguments.signing.keys()?;
    let to_stdout = arguments.output == Path::new("-");
    if arguments.output.to_string_lossy().starts_with("oci://") {
        return Err(CliError::with_hints(
            "-o must name a file",
            [format!(
                "{} publish RECIPES --to oci://HOST/PATH",
                context.program
            )],
        ));
    }
    if to_stdout && !keys.is_empty() {
        return Err(CliError::other(
            "a signed index cannot go to standard output; name a file with -o",
        ));
    }
    let charts = Charts::new(arguments.network.options(extensions)?).map_err(CliError::other)?;
    let loader = Loader::new(
        charts.remote().clone(),
        extensions.transports.clone(),
        Admission::default(),
    );
    let (mut builder, merged) =
        start(arguments, &keys, &loader.with_local_files(), context).await?;
    builder
        .add_dir(&arguments.directory)
        .map_err(CliError::other)?;
    builder
        .pin(&charts, arguments.verify)
        .await
        .map_err(CliError::other)?;
    let now = Timestamp::now();
    let text = builder
        .build(
            now,
            arguments.signing.expires.map(|lifetime| now + lifetime),
        )
        .map_err(CliError::other)?;

    let index = Index::parse(text.as_bytes()).map_err(CliError::other)?;
    let versions: usize = index
        .packages()
        .map(|package| package.releases().len())
        .sum();
    if versions == 0 {
        let hint = format!(
            "give the directory that `{} build` wrote to",
            context.program
        );
        return Err(CliError::with_hints(
            format!(
                "no PackageSources found under {}",
                arguments.directory.display()
            ),
            [hint],
        ));
    }
    context.warn(super::requirements::unknown(&index));
    if to_stdout {
        return Ok(context.out.result(&text)?);
    }
    if arguments.merge.is_some() {
        check_nothing_lost(&arguments.output, &index, merged)?;
    }
    write(&arguments.output, &text, &keys, context).await?;
    let file = arguments.output.display();
    context.out.message(&format!(
        "wrote {file}: {}, {}",
        count(index.packages().count(), "package"),
        count(versions, "version")
    ));
    context.out.message(&if keys.is_empty() {
        format!("not signed; sign it with {} trust sign", context.program)
    } else {
        format!("signed {file}.sig")
    });
    Ok(())
}

/// Writes an index, and warns if no client would accept it.
pub(super) async fn write(
    path: &Path,
    text: &str,
    keys: &[PrivateKey],
    context: &mut Context,
) -> Result<(), CliError> {
    write_index(path, text, &signers(keys))
        .await
        .map_err(CliError::other)?;
    warn_if_refused(path, context).await;
    Ok(())
}

pub(super) async fn warn_if_refused(index: &Path, context: &mut Context) {
    match audit(index, Timestamp::now()).await {
        Ok(accepted) => context.warn(accepted.skipped().into_iter().collect()),
        Err(LoadError::NoIndex(_)) => {}
        Err(LoadError::NoExpiry(_)) => context
            .out
            .warning("clusters that trust root.yaml refuse an index built without --expires"),
        Err(error) => context.out.warning(&format!(
            "clients refuse this repository as it is now: {}",
            chain(&error)
        )),
    }
}

fn last_output(output: &Path) -> Option<Index> {
    let bytes = output.is_file().then(|| std::fs::read(output).ok())??;
    Index::parse(&bytes).ok()
}

/// The output of the last run shows when the server has gone back to an index that has not expired yet.
fn check_nothing_lost(
    output: &Path,
    new: &Index,
    merged: Option<Timestamp>,
) -> Result<(), CliError> {
    let is_newer = |last: &Index| merged.is_some() && last.generated() >= merged;
    let Some(last) = last_output(output).filter(is_newer) else {
        return Ok(());
    };
    for package in last.packages() {
        let kept = new
            .package(package.name())
            .map_or(&[][..], |package| package.releases());
        let dropped = package.releases().iter().find(|old| {
            !kept
                .iter()
                .any(|new| (new.version(), new.build()) == (old.version(), old.build()))
        });
        if let Some(dropped) = dropped {
            return Err(CliError::with_hints(
                format!("{} is newer than the merged index, which lacks {} {dropped}", output.display(), package.name()),
                ["the server may have gone back to an old index; merge this file instead, or delete it".to_owned()],
            ));
        }
    }
    Ok(())
}

/// Starts from the index that `--merge` names, and returns its date.
async fn start(
    arguments: &Arguments,
    keys: &[PrivateKey],
    loader: &Loader,
    context: &mut Context,
) -> Result<(IndexBuilder, Option<Timestamp>), CliError> {
    let signing = &arguments.signing;
    let Some(url) = &arguments.merge else {
        if signing.trust.is_given() {
            return Err(CliError::other(
                "--public-key, --root-key and --allow-unsigned apply only with --merge",
            ));
        }
        if signing.allow_expired {
            return Err(CliError::other("--allow-expired applies only with --merge"));
        }
        return Ok((IndexBuilder::default(), None));
    };
    let Some(index) = published(url, &arguments.output, signing, keys, loader, context).await?
    else {
        context.out.warning(&format!(
            "{} not found; starting a new index",
            redact_url(url)
        ));
        return Ok((IndexBuilder::default(), None));
    };
    Ok((
        IndexBuilder::merging(&index).map_err(CliError::other)?,
        index.generated(),
    ))
}

/// Fetches and verifies an index that is to be signed again.
pub(super) async fn published(
    url: &str,
    output: &Path,
    signing: &SigningArgs,
    keys: &[PrivateKey],
    loader: &Loader,
    context: &mut Context,
) -> Result<Option<Index>, CliError> {
    let mut spec = signing.trust.spec(url)?;
    if !signing.trust.is_given() {
        spec.public_keys = keys.iter().map(|key| key.public_key().to_pem()).collect();
        spec.allow_unsigned = keys.is_empty();
        if spec.allow_unsigned {
            context.out.warning(
                "the merged index is not verified; pass --public-key if you will sign the result",
            );
        }
    }
    let refused = |error| unpublished(PublishError::Merge(redact_url(url), Box::new(error)));
    // Without a clock, so that an index with a wrong date can be replaced.
    let repository = Repository::new(&context.group, "published", spec);
    let accepted = match loader.fetch(&repository, Timestamp::UNIX_EPOCH).await {
        Err(LoadError::NoIndex(_)) => return Ok(None),
        outcome => outcome.map_err(refused)?,
    };
    context.warn(accepted.warnings(Timestamp::UNIX_EPOCH));
    let index = accepted.published_index();
    if let Some(expired) = index.expires().filter(|at| *at <= Timestamp::now()) {
        // A server may have gone back to it, unless the publisher's own copy is the same.
        let is_own = !url.contains("://")
            || last_output(output).is_some_and(|last| last.digest() == index.digest());
        if !is_own && !signing.allow_expired {
            return Err(refused(LoadError::Expired("the index".to_owned(), expired)));
        }
        context
            .out
            .warning(&format!("signing an index again that expired at {expired}"));
    }
    if let Some(generated) = index.generated() {
        context
            .out
            .message(&format!("merging the index of {generated}"));
    }
    Ok(Some(index.clone()))
}
