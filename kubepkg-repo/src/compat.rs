//! Released methods for the types that `kubepkg_api::v1` replaces.

#![allow(deprecated, reason = "this module implements the deprecated items")]

use jiff::Timestamp;
use kubepkg_api::PackageSource;
use kubepkg_api::extended::{Repository, RepositorySpec, RepositoryStatus};

use crate::bundle::ImportPolicy;
use crate::{Accepted, Admission, BuildError, Expiry, IndexBuilder, LoadError, Loader};

impl Loader {
    /// [`Self::fetch`] with the released types.
    ///
    /// # Errors
    /// The same.
    #[deprecated(note = "use `fetch`")]
    pub async fn load(
        &self,
        repository: &Repository,
        now: Timestamp,
    ) -> Result<Accepted, LoadError> {
        self.fetch(&repository.clone().into(), now).await
    }

    /// [`Self::update`] with the released types.
    ///
    /// # Errors
    /// The same.
    #[deprecated(note = "use `update`")]
    pub async fn refresh(
        &self,
        repository: &mut Repository,
        previous: Option<&Accepted>,
        now: Timestamp,
    ) -> Result<Accepted, LoadError> {
        let mut current = repository.clone().into();
        let result = self.update(&mut current, previous, now).await;
        *repository = current.into();
        result
    }
}

impl Expiry {
    /// [`Self::of_status`] with the released types.
    #[deprecated(note = "use `of_status`")]
    pub fn of(status: &RepositoryStatus, now: Timestamp) -> Option<Self> {
        Self::of_status(&status.clone().into(), now)
    }
}

impl IndexBuilder {
    /// [`Self::insert`] with the released types.
    ///
    /// # Errors
    /// The same.
    #[deprecated(note = "use `insert`")]
    pub fn add(&mut self, origin: &str, source: PackageSource) -> Result<(), BuildError> {
        self.insert(origin, source.into())
    }
}

impl ImportPolicy {
    /// [`Self::trusting`] with the released types.
    #[deprecated(note = "use `trusting`")]
    pub fn new(trust: RepositorySpec, admission: Admission) -> Self {
        Self::trusting(trust.into(), admission)
    }

    /// [`Self::with_trusted_repository`] with the released types.
    #[must_use]
    #[deprecated(note = "use `with_trusted_repository`")]
    pub fn with_repository(self, repository: Repository) -> Self {
        self.with_trusted_repository(repository.into())
    }
}
