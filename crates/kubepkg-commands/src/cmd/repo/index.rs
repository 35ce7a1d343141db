//! `repo index`: builds, merges and signs an index.

use std::path::{Path, PathBuf};
use std::time::Duration;

use jiff::Timestamp;
use kubepkg_api::Kind;
use kubepkg_api::v1::Repository;
use kubepkg_repo::{
    Admission, Index, IndexBuilder, LoadError, Loader, PrivateKey, Signer, write_index,
};
use kubepkg_source::Charts;

use super::signing::{lifetime, private_keys};
use crate::context::Context;
use crate::error::CliError;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::repositories::TrustArgs;
use crate::show::count;

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Directory with PackageSource files, in any layout
    directory: PathBuf,
    /// File to write, or - for standard output
    #[arg(short, long, value_name = "FILE", default_value = "index.yaml")]
    output: PathBuf,
    /// Private key to sign with (repeatable)
    #[arg(long, value_name = "FILE")]
    sign_key: Vec<PathBuf>,
    /// Environment variable that holds a private key to sign with (repeatable)
    #[arg(long, value_name = "NAME")]
    sign_key_env: Vec<String>,
    /// How long the index is valid; required with a root of trust
    #[arg(long, value_name = "DURATION", value_parser = lifetime)]
    expires: Option<Duration>,
    /// Download pinned charts too, and check their digests
    #[arg(long)]
    verify: bool,
    /// Keep the versions of this published index. It is verified with --public-key or --root-key, or else with the signing keys
    #[arg(long, value_name = "URL_OR_FILE")]
    merge: Option<String>,
    #[command(flatten)]
    trust: TrustArgs,
    #[command(flatten)]
    network: Network,
}

pub(super) async fn run(
    arguments: &Arguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<(), CliError> {
    let keys = private_keys(&arguments.sign_key, &arguments.sign_key_env)?;
    let to_stdout = arguments.output == Path::new("-");
    if to_stdout && !keys.is_empty() {
        return Err(CliError::other(
            "a signed index cannot go to standard output; name a file with -o",
        ));
    }
    let charts = Charts::new(arguments.network.options()?).map_err(CliError::other)?;
    let loader = Loader::new(
        charts.remote().clone(),
        extensions.transports.clone(),
        Admission::default(),
    );
    let mut builder = start(arguments, &keys, &loader.with_local_files(), context).await?;
    builder
        .add_dir(&arguments.directory)
        .map_err(CliError::other)?;
    builder
        .pin(&charts, arguments.verify)
        .await
        .map_err(CliError::other)?;
    let now = Timestamp::now();
    let text = builder
        .build(now, arguments.expires.map(|lifetime| now + lifetime))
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
    let signers: Vec<_> = keys.iter().map(|key| key as &dyn Signer).collect();
    write_index(&arguments.output, &text, &signers)
        .await
        .map_err(CliError::other)?;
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
    if arguments.expires.is_none() && arguments.output.with_file_name("root.yaml").exists() {
        context
            .out
            .warning("clusters that trust root.yaml refuse an index built without --expires");
    }
    Ok(())
}

/// Starts from the index that `--merge` names, after verifying it: whatever is merged gets signed again.
async fn start(
    arguments: &Arguments,
    keys: &[PrivateKey],
    loader: &Loader,
    context: &mut Context,
) -> Result<IndexBuilder, CliError> {
    let Some(url) = &arguments.merge else {
        if arguments.trust.is_given() {
            return Err(CliError::other(
                "--public-key, --root-key and --allow-unsigned apply only with --merge",
            ));
        }
        return Ok(IndexBuilder::default());
    };
    let mut spec = arguments.trust.spec(url)?;
    if !arguments.trust.is_given() {
        spec.public_keys = keys.iter().map(|key| key.public_key().to_pem()).collect();
        spec.allow_unsigned = keys.is_empty();
        if spec.allow_unsigned {
            context.out.warning(
                "the merged index is not verified; pass --public-key if you will sign the result",
            );
        }
    }
    // Merging is how an expired index is renewed, so the expiry is not checked.
    match loader
        .fetch(
            &Repository::new(&context.group, "published", spec),
            Timestamp::UNIX_EPOCH,
        )
        .await
    {
        Ok(published) => IndexBuilder::merging(published.index()).map_err(CliError::other),
        Err(LoadError::NoIndex(url)) => {
            context
                .out
                .warning(&format!("{url} not found; starting a new index"));
            Ok(IndexBuilder::default())
        }
        Err(error @ (LoadError::Untrusted { .. } | LoadError::Unsigned(_))) => {
            Err(CliError::with_hints(
                error,
                [
                    "name the key that signed it with --public-key, or pass --allow-unsigned"
                        .to_owned(),
                ],
            ))
        }
        Err(error) => Err(CliError::other(error)),
    }
}
