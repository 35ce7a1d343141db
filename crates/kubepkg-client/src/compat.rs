//! Released methods for the types that `kubepkg_api::v1` replaces.

#![allow(deprecated, reason = "this module implements the deprecated items")]

mod view;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;
use kube::api::Patch;
use kubepkg_api::extended::Repository;
use kubepkg_api::{Cluster as Member, Package, PackageRevision, PackageSource, condition, keys};
use kubepkg_repo::Loader;
use serde_json::{Value, json};

pub use self::view::{View, removal};
use crate::hub::{HubError, Registration};
use crate::{ClientError, Cluster, Goals, Repositories, SourceFile};

impl Cluster {
    /// [`Self::get_package`] with the released types.
    ///
    /// # Errors
    /// The same.
    #[deprecated(note = "use `get_package`")]
    pub async fn package(&self, name: &str) -> Result<Option<Package>, ClientError> {
        Ok(self.get_package(name).await?.map(Into::into))
    }

    /// [`Self::list_revisions`] with the released types.
    ///
    /// # Errors
    /// The same.
    #[deprecated(note = "use `list_revisions`")]
    pub async fn revisions(
        &self,
        package: &str,
    ) -> Result<(Vec<PackageRevision>, Vec<String>), ClientError> {
        let (all, warnings) = self.list_revisions(package).await?;
        Ok((all.into_iter().map(Into::into).collect(), warnings))
    }

    /// [`Self::revision_history`] with the released types.
    ///
    /// # Errors
    /// The same.
    #[deprecated(note = "use `revision_history`")]
    pub async fn history(
        &self,
        name: &str,
    ) -> Result<(Vec<PackageRevision>, Vec<String>), ClientError> {
        let (all, warnings) = self.revision_history(name).await?;
        Ok((all.into_iter().map(Into::into).collect(), warnings))
    }

    /// [`Self::write_source`] with the released types.
    ///
    /// # Errors
    /// The same.
    #[deprecated(note = "use `write_source`")]
    pub async fn apply_source(
        &self,
        name: &str,
        document: &Value,
        dry_run: bool,
    ) -> Result<PackageSource, ClientError> {
        Ok(self.write_source(name, document, dry_run).await?.into())
    }

    /// Changes fields of a Package, unless someone else changed it since it was read.
    ///
    /// # Errors
    /// [`ClientError::Request`].
    #[deprecated(note = "use `edit_package`")]
    pub async fn patch(
        &self,
        package: &Package,
        mut fields: Value,
        dry_run: bool,
    ) -> Result<Package, ClientError> {
        let name = package.name_any();
        if let Some(object) = fields.as_object_mut() {
            let metadata = object.entry("metadata").or_insert_with(|| json!({}));
            if let Some(metadata) = metadata.as_object_mut() {
                metadata.insert(
                    "resourceVersion".to_owned(),
                    json!(package.metadata.resource_version),
                );
            }
        }
        self.change(&name, &Patch::Merge(fields), dry_run).await
    }

    /// Deletes the very Package that was read.
    ///
    /// # Errors
    /// [`ClientError::Request`].
    #[deprecated(note = "use `delete_package`")]
    pub async fn delete(&self, package: &Package, dry_run: bool) -> Result<(), ClientError> {
        self.delete_package(&package.clone().into(), None, dry_run)
            .await
    }
}

impl Goals {
    /// [`Self::expect_ready`] with the released types.
    #[deprecated(note = "use `expect_ready`")]
    pub fn ready(&mut self, package: &Package, version: Option<&str>, before: Option<&Package>) {
        self.expect_ready(
            &package.clone().into(),
            version,
            before.cloned().map(Into::into).as_ref(),
        );
    }

    /// [`Self::expect_gone`] with the released types.
    #[deprecated(note = "use `expect_gone`")]
    pub fn gone(&mut self, package: &Package) {
        self.expect_gone(&package.clone().into());
    }
}

impl Repositories {
    /// [`Self::fetch`] with the released types.
    ///
    /// # Errors
    /// The same.
    #[deprecated(note = "use `fetch`")]
    pub async fn load(
        cluster: &Cluster,
        loader: &Loader,
        defaults: Vec<Repository>,
    ) -> Result<Self, ClientError> {
        Self::fetch(
            cluster,
            loader,
            defaults.into_iter().map(Into::into).collect(),
        )
        .await
    }
}

impl SourceFile {
    /// [`Self::parse`] with the released types.
    ///
    /// # Errors
    /// The same.
    #[deprecated(note = "use `parse`")]
    pub fn decode(&self) -> Result<PackageSource, ClientError> {
        self.parse().map(Into::into)
    }
}

/// A Package's `Ready` condition.
#[deprecated(note = "use `kubepkg_api::condition::find`")]
pub fn ready_condition(package: &Package) -> Option<&Condition> {
    condition::find(&package.status.as_ref()?.conditions, keys::READY)
}

/// [`Registration::apply`] with the released types.
///
/// # Errors
/// The same.
#[deprecated(note = "use `Registration::apply`")]
pub async fn register(hub: &Cluster, registration: Registration) -> Result<Member, HubError> {
    registration.apply(hub).await.map(Into::into)
}
