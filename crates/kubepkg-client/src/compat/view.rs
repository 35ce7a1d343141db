//! [`View`] and what takes one.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use kubepkg_api::{Package, PackageName, PackageSource, Requirement, Variant};

use crate::inventory::{AsInventory, Inventory};
use crate::removal::{RemovalError, Removed};
use crate::{ClientError, Cluster, Goals, Lock, Node, Planner, RemoveOptions};

/// A cluster as a plan sees it.
#[derive(Clone, Debug, Default)]
#[deprecated(note = "lacks revisions and fields of a Package; use `Inventory`")]
pub struct View {
    /// Packages by name; those that are being deleted included.
    pub packages: BTreeMap<String, Package>,
    /// PackageSources by name.
    pub sources: BTreeMap<String, PackageSource>,
    /// Served group versions, as `<group>/<version>`.
    pub served: BTreeSet<String>,
}

impl From<Inventory> for View {
    fn from(Inventory(from): Inventory) -> Self {
        Self {
            packages: convert(from.packages),
            sources: convert(from.sources),
            served: from.served,
        }
    }
}

impl AsInventory for View {
    fn inventory(&self) -> Cow<'_, Inventory> {
        Cow::Owned(Inventory::of(
            convert(self.packages.clone()),
            convert(self.sources.clone()),
            self.served.clone(),
        ))
    }
}

fn convert<T>(objects: impl IntoIterator<Item = (String, impl Into<T>)>) -> BTreeMap<String, T> {
    objects
        .into_iter()
        .map(|(name, object)| (name, object.into()))
        .collect()
}

impl View {
    /// The inventory of one package.
    fn only(&self, name: &str) -> Inventory {
        let packages = convert(
            self.packages
                .get(name)
                .map(|one| (name.to_owned(), one.clone())),
        );
        let sources = convert(
            self.sources
                .get(name)
                .map(|one| (name.to_owned(), one.clone())),
        );
        Inventory::of(packages, sources, BTreeSet::new())
    }

    /// Whether a Package of this name exists and stays.
    pub fn is_installed(&self, name: &str) -> bool {
        self.only(name).is_installed(name)
    }

    /// Whether the operator reports the package as suspended.
    pub fn is_suspended(&self, name: &str) -> bool {
        self.only(name).is_suspended(name)
    }

    /// The version that a Package runs: the applied one, else the one of its source.
    pub fn installed_version(&self, name: &str) -> Option<String> {
        self.only(name).installed_version(name)
    }

    /// What an installed package needs: the requirements of its variant that are not optional and that it does
    /// not ignore.
    pub fn installed_needs(&self, name: &str) -> Vec<Requirement> {
        self.only(name).installed_needs(name)
    }

    /// The variant of a package's source that its Package runs.
    pub fn installed_variant(&self, name: &str) -> Option<&Variant> {
        self.sources
            .get(name)?
            .spec
            .variant(&self.only(name).installed_variant(name)?.name)
    }

    /// Whether a package's source offers this name or capability.
    pub fn provides(&self, package: &str, capability: &str) -> bool {
        self.only(package).provides(package, capability)
    }

    /// Whether the API server itself provides the capability.
    pub fn serves(&self, capability: &str) -> bool {
        crate::inventory::serves(&self.served, capability)
    }

    /// The installed package whose name is most like `name`, if any is.
    pub fn nearest(&self, name: &str) -> Option<String> {
        self.inventory().nearest(name)
    }

    /// Why a package is installed: its requirers, theirs, and so on. `None` if it is not installed.
    pub fn why(&self, name: &str) -> Option<Node> {
        self.inventory().why(name)
    }
}

impl<'a> Planner<'a> {
    /// [`Self::of`] with the released types.
    #[deprecated(note = "use `of`")]
    pub fn new(view: &'a View) -> Self {
        Self::over(view)
    }
}

impl Lock {
    /// [`Self::of_running`] with the released types.
    ///
    /// # Errors
    /// The same.
    #[deprecated(note = "use `of_running`")]
    pub fn of_cluster(view: &View) -> Result<Self, ClientError> {
        Self::of_running(&view.inventory())
    }
}

impl Cluster {
    /// [`Self::inventory`] with the released types.
    ///
    /// # Errors
    /// The same.
    #[deprecated(note = "use `inventory`")]
    pub async fn view(&self) -> Result<(View, Vec<String>), ClientError> {
        self.offered()
            .await
            .map(|(all, warnings)| (all.into(), warnings))
    }

    /// [`Self::uninstall`] with the released types.
    ///
    /// # Errors
    /// The same.
    #[deprecated(note = "use `uninstall`")]
    pub async fn remove(
        &self,
        view: &View,
        plan: &[Removed],
        options: RemoveOptions,
    ) -> Result<Goals, ClientError> {
        self.uninstall(&view.inventory(), plan, options).await
    }
}

/// [`Inventory::removal`] with the released types.
///
/// # Errors
/// The same.
#[deprecated(note = "use `Inventory::removal`")]
pub fn removal(
    view: &View,
    asked: &[PackageName],
    autoremove: bool,
) -> Result<Vec<Removed>, RemovalError> {
    view.inventory().removal(asked, autoremove)
}
