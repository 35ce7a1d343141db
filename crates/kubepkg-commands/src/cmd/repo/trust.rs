//! `trust root new`, `trust root next` and `trust sign`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use jiff::Timestamp;
use kubepkg_repo::{PublicKey, PublishError, Role, Root, Signed, read_root, sign_file, write_root};

use super::index::warn_if_refused;
use crate::context::Context;
use crate::error::CliError;
use crate::signing::{lifetime, private_keys};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Create a version of the root of trust
    #[command(subcommand)]
    Root(RootCommand),
    /// Add a signature to a root, an index, or PackageSources that are delegated to you
    Sign {
        /// The root, index or file of PackageSources
        file: PathBuf,
        /// Private key file
        #[arg(
            long,
            value_name = "FILE",
            required_unless_present = "key_env",
            conflicts_with = "key_env"
        )]
        key: Option<PathBuf>,
        /// Environment variable that holds the private key
        #[arg(long, value_name = "NAME")]
        key_env: Option<String>,
    },
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum RootCommand {
    /// Create version 1
    New(Settings),
    /// Create the next version; keys and thresholds that are not given stay the same
    Next {
        /// The current root
        current: PathBuf,
        #[command(flatten)]
        settings: Settings,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct Settings {
    /// Public key that may sign roots (repeatable)
    #[arg(long, value_name = "FILE")]
    root_key: Vec<PathBuf>,
    /// How many root keys must sign
    #[arg(long, value_name = "N")]
    root_threshold: Option<i32>,
    /// Public key that may sign the index (repeatable)
    #[arg(long, value_name = "FILE")]
    index_key: Vec<PathBuf>,
    /// How many index keys must sign
    #[arg(long, value_name = "N")]
    index_threshold: Option<i32>,
    #[command(flatten)]
    delegations: super::delegations::Arguments,
    /// How long the root is valid
    #[arg(long, value_name = "DURATION", default_value = "8760h", value_parser = lifetime)]
    expires: Duration,
    /// File to write [default: root.yaml, for `next` in the current root's directory]
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
}

pub(super) async fn run(command: &Command, context: &mut Context) -> Result<(), CliError> {
    match command {
        Command::Root(RootCommand::New(settings)) => {
            create(settings, None, "root.yaml".into(), context)
        }
        Command::Root(RootCommand::Next { current, settings }) => {
            let previous = read_root(current).map_err(CliError::other)?;
            check_chain(current, &previous).map_err(CliError::other)?;
            create(
                settings,
                Some(&previous),
                current.with_file_name("root.yaml"),
                context,
            )
        }
        Command::Sign { file, key, key_env } => {
            for key in private_keys(key.as_slice(), key_env.as_slice())? {
                let signed = sign_file(file, &key).await.map_err(CliError::other)?;
                let message = match &signed {
                    Signed::Root {
                        version,
                        signatures,
                        missing,
                    } => {
                        let rest = if *missing > 0 {
                            format!(" and needs at least {missing} more")
                        } else {
                            String::new()
                        };
                        let plural = if *signatures == 1 { "" } else { "s" };
                        format!(
                            "root version {version} now has {signatures} signature{plural}{rest}"
                        )
                    }
                    Signed::Sources(releases) => format!("signed {}", releases.join("\nsigned ")),
                    _ => format!("signed {0} in {0}.sig", file.display()),
                };
                context.out.result(&message)?;
                match signed {
                    Signed::Index(_) => warn_if_refused(file, context).await,
                    // A signer who was sent only the file does not have the chain.
                    Signed::Root { missing: 0, .. }
                        if file.ends_with("root.yaml")
                            && file.with_file_name("root/1.yaml").exists() =>
                    {
                        warn_if_refused(&file.with_file_name("index.yaml"), context).await;
                    }
                    _ => {}
                }
            }
            Ok(())
        }
    }
}

/// Fails if clients cannot reach `root`, as far as the chain next to it shows.
fn check_chain(path: &Path, root: &Root) -> Result<(), PublishError> {
    let mut later = root.clone();
    loop {
        let file = path.with_file_name(format!("root/{}.yaml", later.version() - 1));
        let earlier = file.exists().then(|| read_root(&file)).transpose()?;
        if earlier
            .iter()
            .chain([&later])
            .any(|signer| later.missing_signatures(signer.root_role()) > 0)
        {
            return Err(PublishError::Incomplete(later.version()));
        }
        match earlier.filter(|earlier| earlier.version() < later.version()) {
            Some(earlier) => later = earlier,
            None => return Ok(()),
        }
    }
}

fn create(
    settings: &Settings,
    previous: Option<&Root>,
    default_output: PathBuf,
    context: &mut Context,
) -> Result<(), CliError> {
    let own = role(
        "root",
        &settings.root_key,
        settings.root_threshold,
        previous.map(Root::root_role),
    )?;
    let index = role(
        "index",
        &settings.index_key,
        settings.index_threshold,
        previous.map(Root::index_role),
    )?;
    if settings.root_key.len() > 1 && settings.root_threshold.is_none() && own.threshold() == 1 {
        context.out.warning("the threshold stays 1, so any one of the root keys can replace the root; set --root-threshold");
    }
    let delegations = settings
        .delegations
        .apply(previous.map_or(&[], Root::delegations))?;
    let version = previous.map_or(1, |previous| previous.version().saturating_add(1));
    let root = Root::new(version, &own, &index, Timestamp::now() + settings.expires)
        .and_then(|root| root.with_delegations(&delegations))
        .map_err(CliError::other)?;
    let path = settings.output.clone().unwrap_or(default_output);
    write_root(&path, &root).map_err(CliError::other)?;
    Ok(context.out.result(&format!(
        "wrote {}: root version {version}, unsigned; sign it with {} trust sign",
        path.display(),
        context.program
    ))?)
}

fn role(
    name: &str,
    files: &[PathBuf],
    threshold: Option<i32>,
    previous: Option<&Role>,
) -> Result<Role, CliError> {
    let keys = match (files, previous) {
        ([], Some(previous)) => previous.keys().clone(),
        ([], None) => return Err(CliError::other(format!("--{name}-key is required"))),
        _ => files
            .iter()
            .map(|path| PublicKey::read(path))
            .collect::<Result<_, _>>()
            .map_err(CliError::other)?,
    };
    let threshold = threshold
        .or(previous.map(Role::threshold))
        .or((files.len() == 1).then_some(1));
    let threshold = threshold.ok_or_else(|| {
        CliError::other(format!("--{name}-threshold is required with several keys"))
    })?;
    Role::new(keys, threshold)
        .map_err(|error| CliError::other(format!("invalid {name} role: {error}")))
}
