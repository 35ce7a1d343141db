//! Where a package comes from, and the trait that fetches it.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::files::Files;

/// A package in a Git repository.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Location {
    /// URL or path of the repository.
    pub repo: String,
    /// Directory of the package in the repository.
    pub directory: String,
    /// Branch or tag.
    #[serde(rename = "ref")]
    pub reference: String,
    /// The commit; empty until the reference is resolved.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub commit: String,
}

impl Location {
    /// A location whose reference is not resolved yet.
    pub fn new(repo: &str, directory: &str, reference: &str) -> Self {
        Self {
            repo: repo.to_owned(),
            directory: directory.to_owned(),
            reference: reference.to_owned(),
            commit: String::new(),
        }
    }

    /// The same location, pinned to a commit.
    #[must_use]
    pub fn at(mut self, commit: &str) -> Self {
        commit.clone_into(&mut self.commit);
        self
    }

    /// Reads `REPO.git/DIRECTORY@REF` or `REPO//DIRECTORY@REF`. The directory defaults to the root and the
    /// reference to `HEAD`.
    pub fn parse(text: &str) -> Self {
        // An `@` before the path belongs to the user name.
        let path = match text.split_once("://") {
            Some((scheme, rest)) => scheme.len() + 3 + rest.find('/').unwrap_or(rest.len()),
            None => text.find(':').unwrap_or(0),
        };
        let (rest, reference) = text[path..]
            .rsplit_once('@')
            .unwrap_or((&text[path..], "HEAD"));
        let end = rest
            .find("//")
            .or_else(|| Some(rest.find(".git/")? + 4))
            .unwrap_or(rest.len());
        Self::new(
            &text[..path + end],
            rest[end..].trim_matches('/'),
            reference,
        )
    }

    /// The directory without leading and trailing slashes; empty for the root.
    pub(crate) fn path(&self) -> &str {
        Some(self.directory.trim_matches('/'))
            .filter(|path| *path != ".")
            .unwrap_or_default()
    }

    /// Whether the repository is on this machine.
    pub fn is_local(&self) -> bool {
        self.repo
            .split_once(':')
            .is_none_or(|(scheme, _)| scheme == "file" || scheme.contains('/'))
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}//{}@{}", self.repo, self.path(), self.reference)
    }
}

/// One version of an upstream package.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Upstream {
    /// The content.
    pub files: Files,
    /// Where it was read, with the commit.
    pub lock: Location,
}

impl Upstream {
    /// Content that was read at `lock`.
    pub fn new(files: Files, lock: Location) -> Self {
        Self { files, lock }
    }
}

/// Reads upstream packages.
pub trait Fetch {
    /// Reads the package at the location's commit, or at its reference if it has no commit.
    ///
    /// # Errors
    /// The repository, the reference or the directory cannot be read.
    fn fetch(&self, location: &Location) -> Result<Upstream, Error>;

    /// The reference to upgrade to by default: the highest published revision or semantic version if the location is one, or else its own.
    ///
    /// # Errors
    /// The repository cannot be read.
    fn latest(&self, location: &Location) -> Result<String, Error> {
        Ok(location.reference.clone())
    }
}

impl<F: Fn(&Location) -> Result<Upstream, Error>> Fetch for F {
    fn fetch(&self, location: &Location) -> Result<Upstream, Error> {
        self(location)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_repository_directory_and_reference() {
        for (text, [repo, directory, reference]) in [
            (
                "https://h/r.git/a/b@a/b/v1",
                ["https://h/r.git", "a/b", "a/b/v1"],
            ),
            ("git@h:o/r.git/a", ["git@h:o/r.git", "a", "HEAD"]),
            ("ssh://git@h/r@v1", ["ssh://git@h/r", "", "v1"]),
            ("file:///srv/r//a@v1", ["file:///srv/r", "a", "v1"]),
            ("../r.git/a@v1", ["../r.git", "a", "v1"]),
        ] {
            assert_eq!(
                Location::parse(text),
                Location::new(repo, directory, reference)
            );
        }
    }
}
