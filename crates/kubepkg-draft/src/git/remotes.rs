//! Reads upstream packages from any Git repository.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use super::credentials::Credentials;
use super::mirror::{Mirror, revision_number};
use crate::error::Error;
use crate::upstream::{Fetch, Location, Upstream};

/// Fetches each repository once, into a temporary directory that lives as long as this value.
#[derive(Debug, Default)]
pub struct Remotes {
    credentials: BTreeMap<String, Credentials>,
    mirrors: RefCell<BTreeMap<String, Mirror>>,
}

impl Remotes {
    /// Uses `credentials` for the repository with exactly this URL.
    pub fn authenticate(&mut self, url: &str, credentials: Credentials) {
        self.credentials.insert(url.to_owned(), credentials);
    }

    fn read<T>(&self, url: &str, read: impl FnOnce(&Mirror) -> T) -> Result<T, Error> {
        Ok(match self.mirrors.borrow_mut().entry(url.to_owned()) {
            Entry::Occupied(mirror) => read(mirror.get()),
            Entry::Vacant(slot) => {
                let credentials = self.credentials.get(url).cloned().unwrap_or_default();
                read(slot.insert(Mirror::open(url, credentials)?))
            }
        })
    }
}

impl Fetch for Remotes {
    fn fetch(&self, location: &Location) -> Result<Upstream, Error> {
        self.read(&location.repo, |mirror| mirror.package(location))?
    }

    fn latest(&self, location: &Location) -> Result<String, Error> {
        let (directory, reference) = (location.path(), &location.reference);
        let current = revision_number(
            reference
                .strip_prefix(&format!("{directory}/"))
                .unwrap_or(reference),
        );
        let latest = self.read(&location.repo, |mirror| mirror.latest_number(directory))?;
        Ok(match (current, latest) {
            (Some(current), Some(latest)) if latest > current => format!("{directory}/v{latest}"),
            _ => self
                .read(&location.repo, |mirror| newest_version(mirror, location))?
                .unwrap_or_else(|| reference.clone()),
        })
    }
}

/// The highest tag with the prefix of the location's, if that is a semantic version. A release is never followed by a pre-release.
fn newest_version(mirror: &Mirror, location: &Location) -> Option<String> {
    fn split(tag: &str) -> Option<(&str, semver::Version)> {
        tag.char_indices()
            .find_map(|(at, _)| Some((&tag[..at], tag[at..].parse().ok()?)))
    }
    let reference = location.reference.trim_start_matches("refs/tags/");
    let names = [
        format!("refs/tags/{}/{reference}", location.path()),
        format!("refs/tags/{reference}"),
    ];
    let (prefix, current) = split(names.iter().find(|name| mirror.refs.contains_key(*name))?)?;
    let newer = mirror.refs.keys().filter_map(|name| {
        let version: semver::Version = name.strip_prefix(prefix)?.parse().ok()?;
        (version > current && (version.pre.is_empty() || !current.pre.is_empty()))
            .then_some((version, name))
    });
    Some(newer.max()?.1.trim_start_matches("refs/tags/").to_owned())
}
