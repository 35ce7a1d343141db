//! What the importing side trusts. Keys never come from the bundle.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use async_trait::async_trait;
use jiff::Timestamp;
use kubepkg_api::v1::{Repository, RepositorySpec};
use kubepkg_api::{ApiGroup, Digest, Kind, PackageName};

use super::archive::{Archive, repository_entry};
use super::error::{BundleError, invalid};
use super::imported::check_successor;
use crate::accepted::Accepted;
use crate::admission::Admission;
use crate::download::INDEX_FILE;
use crate::file;
use crate::index::MAX_INDEX;
use crate::load::accept;
use crate::transport::{FileSet, Response, Transport, TransportError};

/// The keys and rules that a bundle is verified against.
#[derive(Clone, Debug)]
pub struct ImportPolicy {
    default_trust: RepositorySpec,
    repositories: BTreeMap<String, Repository>,
    pub(super) site: Option<PathBuf>,
    renames: BTreeMap<String, PackageName>,
    pub(super) operator_digest: Option<Digest>,
    pub(super) admission: Admission,
    pub(super) allow_unpinned_images: bool,
}

impl ImportPolicy {
    /// Verifies every repository of the bundle with the keys in `trust`. Its URL is not used.
    pub fn trusting(trust: RepositorySpec, admission: Admission) -> Self {
        Self {
            default_trust: trust,
            repositories: BTreeMap::new(),
            site: None,
            renames: BTreeMap::new(),
            operator_digest: None,
            admission,
            allow_unpinned_images: false,
        }
    }

    /// Verifies the bundle's repository of the same name with this Repository's keys and status instead.
    #[must_use]
    pub fn with_trusted_repository(mut self, repository: Repository) -> Self {
        self.repositories.insert(
            repository.metadata.name.clone().unwrap_or_default(),
            repository,
        );
        self
    }

    /// Adds every Repository in a YAML file, such as the output of `kubectl get repositories -o yaml`.
    ///
    /// # Errors
    /// The file is unreadable or holds anything else.
    pub fn with_repository_file(mut self, path: &Path) -> Result<Self, BundleError> {
        let bytes = file::read(path, MAX_INDEX)?;
        let documents = kubepkg_yaml::split_documents(&bytes, &kubepkg_yaml::Limits::DEFAULT);
        for document in documents.map_err(|error| invalid(path.display(), error))? {
            let place = format!("{}:{}", path.display(), document.line);
            let value = kubepkg_yaml::load_strict(&document.text)
                .map_err(|error| invalid(&place, error))?;
            let items = value["items"]
                .as_array()
                .map_or(std::slice::from_ref(&value), Vec::as_slice);
            for item in items.iter().filter(|item| !item.is_null()) {
                if item["kind"] != Repository::KIND {
                    return Err(invalid(&place, "kind must be Repository"));
                }
                self = self.with_trusted_repository(
                    serde_path_to_error::deserialize(item)
                        .map_err(|error| invalid(&place, error))?,
                );
            }
        }
        Ok(self)
    }

    /// Refuses a repository that is older than the one in this directory, or has another publisher.
    #[must_use]
    pub fn with_site(mut self, site: &Path) -> Self {
        self.site = Some(site.to_owned());
        self
    }

    /// Accepts images that only the bundle pins.
    #[must_use]
    pub fn allow_unpinned_images(mut self, allow: bool) -> Self {
        self.allow_unpinned_images = allow;
        self
    }

    /// Accepts the operator's image if it has this digest.
    #[must_use]
    pub fn with_operator_digest(mut self, digest: Digest) -> Self {
        self.operator_digest = Some(digest);
        self
    }

    /// Stores one of the bundle's repositories under another name, in the mirror and in the site.
    #[must_use]
    pub fn renaming(mut self, name: &str, new: PackageName) -> Self {
        self.renames.insert(name.to_owned(), new);
        self
    }

    pub(super) fn stored_name<'a>(&'a self, name: &'a str) -> &'a str {
        self.renames.get(name).map_or(name, PackageName::as_str)
    }

    /// Fails if a renamed repository is not among `names`, or two of them would share a place.
    pub(super) fn check_renames(&self, names: &[&str]) -> Result<(), BundleError> {
        for (old, new) in &self.renames {
            if !names.contains(&old.as_str()) {
                return Err(invalid(
                    format!("repository {old:?}"),
                    "is not in the bundle",
                ));
            }
            if names
                .iter()
                .any(|name| name != old && self.stored_name(name) == new.as_str())
            {
                return Err(invalid(
                    format!("repository {new}"),
                    "would be imported twice",
                ));
            }
        }
        Ok(())
    }

    /// Runs the operator's checks on one repository of the bundle.
    pub(super) async fn accept(
        &self,
        archive: &Archive,
        name: &str,
        now: Timestamp,
    ) -> Result<Accepted, BundleError> {
        let stored = self.stored_name(name);
        let named = self.repositories.get(stored).cloned();
        let mut repository = named.unwrap_or_else(|| {
            Repository::new(&ApiGroup::default(), name, self.default_trust.clone())
        });
        repository.metadata.name = Some(name.to_owned());
        repository.spec.url = repository_entry(name, INDEX_FILE);
        let status = repository.status.get_or_insert_default();
        // The site needs the whole chain, so all of it is verified.
        status.root.clear();
        let url = repository.spec.url.clone();
        let accepted = accept(archive, &url, &self.admission, &mut repository, None, now).await;
        let accepted =
            accepted.map_err(|error| BundleError::Repository(name.to_owned(), Box::new(error)))?;
        if let Some(site) = &self.site {
            let directory = site.join(stored);
            let earlier = FileSet::read(&directory.join(INDEX_FILE))?;
            check_successor(&accepted, &earlier, &directory.display().to_string(), now).await?;
        }
        Ok(accepted)
    }
}

pub(super) fn read_existing<T, E: std::fmt::Display>(
    path: &Path,
    parse: fn(&[u8]) -> Result<T, E>,
) -> Result<Option<T>, BundleError> {
    match file::read(path, MAX_INDEX) {
        Err(error) if error.is_missing() => Ok(None),
        bytes => parse(&bytes?)
            .map(Some)
            .map_err(|error| invalid(path.display(), error)),
    }
}

#[async_trait]
impl Transport for Archive {
    async fn get(
        &self,
        url: &str,
        limit: u64,
        _etag: Option<&str>,
    ) -> Result<Response, TransportError> {
        match self.read(url, limit) {
            Err(BundleError::Missing(_)) => Ok(Response::NotFound),
            bytes => Ok(Response::found(bytes?, None)),
        }
    }
}
