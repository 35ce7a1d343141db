//! Runs `git` in a private bare repository.

use std::time::Duration;
use std::{env, io};

use kubepkg_host::git::{self, PROTOCOLS};
use kubepkg_host::process::{self, Limits, ProcessError};
use tempfile::TempDir;

use super::credentials::Credentials;
use crate::error::Error;

const TIMEOUT: Duration = Duration::from_mins(5);

/// Checks that a repository URL can be used, and recorded in Kptfiles and status.
///
/// # Errors
/// It is empty, has an unsupported scheme or holds credentials.
pub fn check_url(url: &str) -> Result<(), Error> {
    let (scheme, rest) = url.split_once("://").unwrap_or(("file", ""));
    let user = rest
        .split('/')
        .next()
        .and_then(|authority| authority.rsplit_once('@'));
    let reason = if url.is_empty()
        || url.starts_with('-')
        || url.contains(char::is_control)
        || !PROTOCOLS.split(':').any(|known| known == scheme)
    {
        "use https://, http://, ssh://, git://, user@host:path or a path"
    } else if user.is_some_and(|(user, _)| scheme != "ssh" || user.contains(':')) {
        "it must not hold credentials; use a Secret or a Git credential helper"
    } else {
        return Ok(());
    };
    Err(Error::InvalidRemote {
        what: "URL",
        reason: reason.to_owned(),
    })
}

/// A temporary bare repository for work with one remote.
#[derive(Debug)]
pub(super) struct Git {
    pub(super) url: String,
    credentials: Credentials,
    directory: TempDir,
}

impl Git {
    pub(super) fn new(url: &str, credentials: Credentials) -> Result<Self, Error> {
        check_url(url)?;
        let mut builder = tempfile::Builder::new();
        #[cfg(unix)]
        builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
        let directory = builder
            .prefix("kubepkg-git-")
            .tempdir()
            .map_err(Error::io(env::temp_dir()))?;
        let git = Self {
            url: url.to_owned(),
            credentials,
            directory,
        };
        git.text(&["init", "--bare", "--template="])?;
        Ok(git)
    }

    pub(super) fn text(&self, arguments: &[&str]) -> Result<String, Error> {
        Ok(String::from_utf8_lossy(&self.run(arguments, b"")?)
            .trim_end()
            .to_owned())
    }

    /// Runs one command and returns its output.
    pub(super) fn run(&self, arguments: &[&str], input: &[u8]) -> Result<Vec<u8>, Error> {
        let directory = self.directory.path();
        let mut git = git::command(directory);
        let _secrets = self
            .credentials
            .apply(&mut git, directory)
            .map_err(Error::io(directory))?;
        // ssh may ask for the passphrase of a key.
        let limits = Limits::new(TIMEOUT, u64::MAX).with_terminal();
        let message = match process::run(git.args(arguments), input, limits) {
            Ok(output) => return Ok(output),
            Err(ProcessError::NotFound(_)) => {
                return Err(Error::GitUnavailable(io::ErrorKind::NotFound.into()));
            }
            Err(ProcessError::Io(_, error)) => return Err(Error::GitUnavailable(error)),
            Err(ProcessError::Exit(_, _, errors)) => {
                errors.split_whitespace().collect::<Vec<_>>().join(" ")
            }
            Err(error) => error.to_string(),
        };
        Err(self.failure(arguments.first().copied().unwrap_or_default(), &message))
    }

    pub(super) fn failure(&self, command: &str, message: &str) -> Error {
        Error::Git {
            command: command.to_owned(),
            url: self.url.clone(),
            message: format!("{message:.1000}"),
        }
    }
}
