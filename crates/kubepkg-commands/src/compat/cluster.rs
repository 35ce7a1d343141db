//! Methods of [`Cluster`] that forward to [`kubepkg_client::Cluster`].

use std::fmt::Debug;

use kube::api::ListParams;
use kube::{Api, Client, Resource};
use kubepkg_api::{ApiGroup, Package, PackageRevision, PackageSource};
use kubepkg_client::{Listed, View};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::cluster::Cluster;
use crate::error::CliError;

impl Cluster {
    /// The Kubernetes client.
    pub fn client(&self) -> Client {
        self.0.client()
    }

    /// The API group.
    pub fn group(&self) -> &ApiGroup {
        self.0.group()
    }

    /// The API of one of kubepkg's kinds.
    pub fn api<K: Resource<DynamicType = ApiGroup>>(&self) -> Api<K> {
        self.0.api()
    }

    /// Reads the Packages and PackageSources, with warnings.
    ///
    /// # Errors
    /// [`CliError::Request`].
    #[deprecated(note = "use `kubepkg_client::Cluster::inventory`")]
    pub async fn view(&self) -> Result<(View, Vec<String>), CliError> {
        Ok(self.0.view().await?)
    }

    /// Lists the objects of a kind.
    ///
    /// # Errors
    /// [`CliError::Request`].
    pub async fn list<K>(&self, params: ListParams) -> Result<Listed<K>, CliError>
    where
        K: Resource<DynamicType = ApiGroup> + Clone + Debug + DeserializeOwned,
    {
        Ok(self.0.list(params).await?)
    }

    /// Reads a Package.
    ///
    /// # Errors
    /// [`CliError::Request`].
    #[deprecated(note = "use `kubepkg_client::Cluster::get_package`")]
    pub async fn package(&self, name: &str) -> Result<Option<Package>, CliError> {
        Ok(self.0.package(name).await?)
    }

    /// Lists the revisions of a package, oldest first, with warnings.
    ///
    /// # Errors
    /// [`CliError::Request`].
    #[deprecated(note = "use `kubepkg_client::Cluster::list_revisions`")]
    pub async fn revisions(
        &self,
        package: &str,
    ) -> Result<(Vec<PackageRevision>, Vec<String>), CliError> {
        Ok(self.0.revisions(package).await?)
    }

    /// Creates a Package.
    ///
    /// # Errors
    /// [`CliError::Request`].
    #[deprecated(note = "use `kubepkg_client::Cluster::create`")]
    pub async fn create(&self, package: &Package, dry_run: bool) -> Result<Package, CliError> {
        Ok(self.0.create(package, dry_run).await?)
    }

    /// Merges fields into a Package, unless it changed since it was read.
    ///
    /// # Errors
    /// [`CliError::Request`].
    #[deprecated(note = "use `kubepkg_client::Cluster::edit_package`")]
    pub async fn patch(
        &self,
        package: &Package,
        fields: Value,
        dry_run: bool,
    ) -> Result<Package, CliError> {
        Ok(self.0.patch(package, fields, dry_run).await?)
    }

    /// Deletes a Package.
    ///
    /// # Errors
    /// [`CliError::Request`].
    #[deprecated(note = "use `kubepkg_client::Cluster::delete_package`")]
    pub async fn delete(&self, package: &Package, dry_run: bool) -> Result<(), CliError> {
        Ok(self.0.delete(package, dry_run).await?)
    }

    /// Applies a PackageSource document.
    ///
    /// # Errors
    /// [`CliError::Request`].
    #[deprecated(note = "use `kubepkg_client::Cluster::write_source`")]
    pub async fn apply_source(
        &self,
        name: &str,
        document: &Value,
        dry_run: bool,
    ) -> Result<PackageSource, CliError> {
        Ok(self.0.apply_source(name, document, dry_run).await?)
    }
}
