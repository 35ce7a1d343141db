//! What the importing side trusts. Keys never come from the bundle.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use async_trait::async_trait;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kubepkg_api::v1::{Repository, RepositorySpec, RepositoryStatus};
use kubepkg_api::{ApiGroup, Kind};

use super::archive::{Archive, repository_entry};
use super::error::{BundleError, invalid};
use crate::accepted::Accepted;
use crate::admission::Admission;
use crate::download::{INDEX_FILE, ROOT_FILE};
use crate::file;
use crate::index::{Index, MAX_INDEX};
use crate::load::accept;
use crate::root::Root;
use crate::transport::{Response, Transport, TransportError};

/// The keys and rules that a bundle is verified against.
#[derive(Clone, Debug)]
pub struct ImportPolicy {
    default_trust: RepositorySpec,
    repositories: BTreeMap<String, Repository>,
    site: Option<PathBuf>,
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

    /// Refuses an index or root older than the one that an earlier import wrote to this directory.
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

    /// Runs the operator's checks on one repository of the bundle.
    pub(super) async fn accept(
        &self,
        archive: &Archive,
        name: &str,
        now: Timestamp,
    ) -> Result<Accepted, BundleError> {
        let named = self.repositories.get(name).cloned();
        let mut repository = named.unwrap_or_else(|| {
            Repository::new(&ApiGroup::default(), name, self.default_trust.clone())
        });
        repository.spec.url = repository_entry(name, INDEX_FILE);
        let status = repository.status.get_or_insert_default();
        // The site needs the whole chain, so all of it is verified.
        status.root.clear();
        if let Some(site) = &self.site {
            note_imported(status, &site.join(name))?;
        }
        let accepted = accept(archive, &self.admission, &mut repository, None, now).await;
        accepted.map_err(|error| BundleError::Repository(name.to_owned(), Box::new(error)))
    }
}

fn note_imported(status: &mut RepositoryStatus, directory: &Path) -> Result<(), BundleError> {
    if let Some(index) = read_existing(&directory.join(INDEX_FILE), Index::parse)? {
        status.index_generated = status
            .index_generated
            .take()
            .max(index.generated().map(Time));
    }
    if let Some(root) = read_existing(&directory.join(ROOT_FILE), Root::parse)?
        && root.version() > status.root_version
    {
        status.root_version = root.version();
        status.root_digest = Some(root.digest());
    }
    Ok(())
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
