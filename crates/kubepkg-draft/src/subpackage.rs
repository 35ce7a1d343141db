//! Clones a package into a directory of another, and upgrades it there.

use std::fmt;
use std::str::FromStr;

use crate::error::Error;
use crate::files::{Files, parents};
use crate::kptfile::{KPTFILE, Kptfile};
use crate::merge::{Merged, validate};
use crate::package::clone_package;
use crate::upstream::{Fetch, Upstream};

/// The directory of a subpackage. It has no dots, so its dotted name is a DNS subdomain that no other directory has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubpackageDir(String);

impl SubpackageDir {
    /// The path, relative to the parent package.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Checks that `parent` is a valid package and that no subpackage lies between it and this directory.
    fn check_parent(&self, parent: &Files) -> Result<(), Error> {
        let mut rest = parent.clone();
        rest.replace(&self.0, Files::default());
        Kptfile::required(&rest)
            .and_then(|_| validate(&rest))
            .map_err(Error::input("parent"))?;
        match parents(&self.0).find(|above| parent.get(&format!("{above}/{KPTFILE}")).is_some()) {
            Some(enclosing) => Err(Error::Enclosed {
                directory: self.0.clone(),
                enclosing: enclosing.to_owned(),
            }),
            None => Ok(()),
        }
    }
}

impl FromStr for SubpackageDir {
    type Err = Error;

    fn from_str(path: &str) -> Result<Self, Error> {
        let is_label = |segment: &str| {
            !segment.is_empty()
                && segment.trim_matches('-') == segment
                && segment
                    .bytes()
                    .all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
        };
        if path.len() <= 253 && path.split('/').count() <= 32 && path.split('/').all(is_label) {
            Ok(Self(path.to_owned()))
        } else {
            Err(Error::InvalidSubpackageDir {
                directory: path.to_owned(),
            })
        }
    }
}

impl fmt::Display for SubpackageDir {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

/// `parent` with a clone of `upstream` in `directory`, named after the directory with dots for slashes.
///
/// # Errors
/// The directory exists or is inside another subpackage; otherwise as [`clone_package`].
pub fn clone_subpackage(
    parent: &Files,
    directory: &SubpackageDir,
    upstream: &Upstream,
    fetch: &dyn Fetch,
) -> Result<Files, Error> {
    directory.check_parent(parent)?;
    let path = directory.as_str();
    if parent.get(path).is_some() || !parent.below(path).is_empty() {
        return Err(Error::Occupied {
            directory: path.to_owned(),
        });
    }
    let mut files = parent.clone();
    files.replace(
        path,
        clone_package(upstream, &path.replace('/', "."), fetch)?,
    );
    files.check()?;
    Ok(files)
}

/// `parent` with the subpackage in `directory` replaced by the result of `upgrade`, which usually calls
/// [`upgrade_package`](crate::upgrade_package) or [`upgrade_to`](crate::upgrade_to). Prefer
/// [`Upgrade::subpackage`](crate::Upgrade::subpackage), which does not take the parent's pipeline for an edit.
///
/// # Errors
/// There is no such subpackage, it is inside another one, or `upgrade` fails.
pub fn upgrade_subpackage(
    parent: &Files,
    directory: &SubpackageDir,
    upgrade: impl FnOnce(&Files) -> Result<Merged, Error>,
) -> Result<Merged, Error> {
    directory.check_parent(parent)?;
    let path = directory.as_str();
    let local = parent.below(path);
    if local.get(KPTFILE).is_none() {
        return Err(Error::NoSubpackage {
            directory: path.to_owned(),
        });
    }
    let mut merged = Merged::from(parent.clone());
    merged.nest(path, upgrade(&local).map_err(Error::within(path))?);
    merged.files.check()?;
    Ok(merged)
}
