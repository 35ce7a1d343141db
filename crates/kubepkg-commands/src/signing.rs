//! The arguments that signing commands share: private keys, lifetimes, and trust in the index that is changed.

use std::path::PathBuf;
use std::time::Duration;

use kubepkg_api::GoDuration;
use kubepkg_repo::{LoadError, PrivateKey, PublishError, Publisher, Signer};
use kubepkg_source::Remote;

use crate::error::CliError;
use crate::repositories::TrustArgs;

#[derive(Debug, clap::Args)]
pub(crate) struct SigningArgs {
    /// Private key to sign with (repeatable)
    #[arg(long, value_name = "FILE")]
    sign_key: Vec<PathBuf>,
    /// Environment variable that holds a private key to sign with (repeatable)
    #[arg(long, value_name = "NAME")]
    sign_key_env: Vec<String>,
    /// How long the index is valid; required with a root of trust
    #[arg(long, value_name = "DURATION", value_parser = lifetime)]
    pub(crate) expires: Option<Duration>,
    /// Sign the published index again although it has expired; first check that it is the latest
    #[arg(long)]
    pub(crate) allow_expired: bool,
    #[command(flatten)]
    pub(crate) trust: TrustArgs,
}

impl SigningArgs {
    pub(crate) fn keys(&self) -> Result<Vec<PrivateKey>, CliError> {
        private_keys(&self.sign_key, &self.sign_key_env)
    }

    pub(crate) fn publisher<'a>(
        &self,
        remote: &'a Remote,
        url: &'a str,
        signers: &'a [&'a dyn Signer],
    ) -> Result<Publisher<'a>, CliError> {
        if signers.is_empty() {
            return Err(CliError::other(
                "a repository in a registry must be signed; pass --sign-key or --sign-key-env",
            ));
        }
        let publisher = Publisher::new(remote, url, signers)
            .lifetime(self.expires)
            .allow_expired(self.allow_expired);
        Ok(if self.trust.is_given() {
            publisher.trusting(self.trust.spec(url)?)
        } else {
            publisher
        })
    }
}

pub(crate) fn signers(keys: &[PrivateKey]) -> Vec<&dyn Signer> {
    keys.iter().map(|key| key as &dyn Signer).collect()
}

/// Explains why a repository could not be changed.
pub(crate) fn unpublished(error: PublishError) -> CliError {
    let hint = match &error {
        PublishError::Merge(_, cause) => match **cause {
            LoadError::Expired(..) => Some(
                "the server may have gone back to an old index; if it is the latest, pass --allow-expired",
            ),
            LoadError::Untrusted { .. } | LoadError::Unsigned(_) => {
                Some("name the key that signed it with --public-key, or pass --allow-unsigned")
            }
            _ => cause.hint(),
        },
        PublishError::Unacceptable(cause) => match **cause {
            LoadError::RootRollback { .. } | LoadError::Fork(_) => {
                Some("give the published root, or a later version of it")
            }
            LoadError::Untrusted { .. } => Some("sign with enough of the keys that the root names"),
            _ => cause.hint(),
        },
        PublishError::Push(..) => {
            Some("check that you may push, and that the tag kubepkg-index:latest is mutable")
        }
        _ => None,
    };
    CliError::with_hints(error, hint.map(str::to_owned))
}

pub(crate) fn private_keys(
    files: &[PathBuf],
    variables: &[String],
) -> Result<Vec<PrivateKey>, CliError> {
    // The errors below repeat the argument, which must not put a key into a CI log.
    let mut arguments = files
        .iter()
        .filter_map(|path| path.to_str())
        .chain(variables.iter().map(String::as_str));
    if arguments.any(|argument| argument.contains("PRIVATE KEY")) {
        return Err(CliError::other(
            "expected the name of a file or environment variable, not the private key itself",
        ));
    }
    let from_files = files
        .iter()
        .map(|path| PrivateKey::read(path).map_err(CliError::other));
    let from_variables = variables.iter().map(|name| {
        let pem = std::env::var_os(name)
            .ok_or_else(|| CliError::other(format!("environment variable {name} is not set")))?;
        PrivateKey::from_pem(pem.as_encoded_bytes()).map_err(|error| {
            CliError::other(format!(
                "invalid key in environment variable {name}: {error}"
            ))
        })
    });
    from_files.chain(from_variables).collect()
}

pub(crate) fn lifetime(text: &str) -> Result<Duration, &'static str> {
    let lifetime = GoDuration::parse(text).ok().and_then(GoDuration::to_std);
    lifetime
        .filter(|lifetime| lifetime.as_secs() > 0)
        .ok_or("expected a positive duration in h, m or s, such as 720h for 30 days")
}
