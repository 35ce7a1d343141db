//! What a plan is made from: the Packages and PackageSources of a cluster and the group versions it serves, as
//! plain data.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use kubepkg_api::conflict::Party;
use kubepkg_api::v1::{Package, PackageRevision, PackageSource};
use kubepkg_api::{Capability, DEFAULT_VARIANT, Requirement, Variant, keys};

/// What a cluster requests, is offered and runs. The default is an empty cluster.
#[derive(Clone, Debug, Default)]
pub struct Inventory {
    pub(crate) packages: BTreeMap<String, Package>,
    pub(crate) sources: BTreeMap<String, PackageSource>,
    pub(crate) revisions: BTreeMap<String, PackageRevision>,
    pub(crate) served: BTreeSet<String>,
}

/// What a [`Planner`](crate::Planner) can borrow.
pub(crate) trait AsInventory: std::fmt::Debug + Sync + std::panic::RefUnwindSafe {
    fn inventory(&self) -> Cow<'_, Inventory>;
}

impl AsInventory for Inventory {
    fn inventory(&self) -> Cow<'_, Inventory> {
        Cow::Borrowed(self)
    }
}

impl Inventory {
    /// Packages by name, including those that are being deleted.
    pub fn packages(&self) -> &BTreeMap<String, Package> {
        &self.packages
    }

    /// Changes [`Self::packages`].
    pub fn packages_mut(&mut self) -> &mut BTreeMap<String, Package> {
        &mut self.packages
    }

    /// PackageSources by name.
    pub fn sources(&self) -> &BTreeMap<String, PackageSource> {
        &self.sources
    }

    /// Changes [`Self::sources`].
    pub fn sources_mut(&mut self) -> &mut BTreeMap<String, PackageSource> {
        &mut self.sources
    }

    /// PackageRevisions by name.
    pub fn revisions(&self) -> &BTreeMap<String, PackageRevision> {
        &self.revisions
    }

    /// Changes [`Self::revisions`].
    pub fn revisions_mut(&mut self) -> &mut BTreeMap<String, PackageRevision> {
        &mut self.revisions
    }

    /// Served group versions, as `<group>/<version>`.
    pub fn served(&self) -> &BTreeSet<String> {
        &self.served
    }

    /// Changes [`Self::served`].
    pub fn served_mut(&mut self) -> &mut BTreeSet<String> {
        &mut self.served
    }

    /// Whether a Package of this name exists and stays.
    pub fn is_installed(&self, name: &str) -> bool {
        self.packages.get(name).is_some_and(stays)
    }

    /// Whether the operator reports the package as suspended.
    pub fn is_suspended(&self, name: &str) -> bool {
        let status = self
            .packages
            .get(name)
            .and_then(|package| package.status.as_ref());
        status.is_some_and(|status| {
            kubepkg_api::condition::is_true(&status.conditions, keys::SUSPENDED)
        })
    }

    /// The version that a Package runs: the applied one, else the one of its source.
    pub fn installed_version(&self, name: &str) -> Option<String> {
        let package = self.packages.get(name)?;
        let applied = package
            .status
            .as_ref()
            .map(|status| status.version.clone())
            .filter(|version| !version.is_empty());
        applied.or_else(|| {
            Some(
                self.sources
                    .get(name)?
                    .spec
                    .version_or_unversioned()
                    .to_owned(),
            )
        })
    }

    /// The variant of a package's source that its Package runs.
    pub fn installed_variant(&self, name: &str) -> Option<&Variant> {
        let package = self.packages.get(name)?;
        let applied = package
            .status
            .as_ref()
            .map(|status| status.variant.as_str())
            .unwrap_or_default();
        let chosen = [package.spec.variant.as_str(), applied]
            .into_iter()
            .find(|variant| !variant.is_empty());
        self.sources
            .get(name)?
            .spec
            .variant(chosen.unwrap_or(DEFAULT_VARIANT))
    }

    /// What an installed package needs: the requirements of its variant that are not optional and that it does
    /// not ignore.
    pub fn installed_needs(&self, name: &str) -> Vec<Requirement> {
        let Some(package) = self.packages.get(name) else {
            return Vec::new();
        };
        self.installed_variant(name)
            .map_or_else(Vec::new, |variant| needs(package, variant))
    }

    /// The installed packages that need a package, by name or for a capability, with that requirement.
    pub(crate) fn requirers<'a>(
        &'a self,
        name: &'a str,
    ) -> impl Iterator<Item = (&'a str, Requirement)> {
        let others = self
            .packages
            .keys()
            .filter(move |other| *other != name && self.is_installed(other));
        let needs = others.flat_map(|other| {
            self.installed_needs(other)
                .into_iter()
                .map(|need| (other.as_str(), need))
        });
        needs.filter(move |(_, need)| need.package == name || self.provides(name, &need.capability))
    }

    /// The installed package whose name is most like `name`, if any is.
    pub fn nearest(&self, name: &str) -> Option<String> {
        crate::suggest::similar(name, self.packages.keys().map(String::as_str))
            .into_iter()
            .next()
    }

    /// Whether a package's source offers this name or capability.
    pub fn provides(&self, package: &str, capability: &str) -> bool {
        package == capability
            || self
                .sources
                .get(package)
                .is_some_and(|source| Party::of(package, &source.spec).offers(capability))
    }

    /// Whether the API server itself provides the capability.
    pub fn serves(&self, capability: &str) -> bool {
        serves(&self.served, capability)
    }
}

/// The requirements of a variant that a Package has to have met.
fn needs(package: &Package, variant: &Variant) -> Vec<Requirement> {
    let mut needs = variant.requirements();
    needs.retain(|need| !need.optional && !package.spec.ignores(need));
    needs
}

/// Whether a Package is not being deleted.
pub(crate) fn stays(package: &Package) -> bool {
    package.metadata.deletion_timestamp.is_none()
}

/// Why a Package was installed along with others; `None` for one that someone asked for.
pub(crate) fn dependency_reason(package: &Package) -> Option<&str> {
    package
        .metadata
        .annotations
        .as_ref()?
        .get(keys::DEPENDENCY)
        .map(String::as_str)
}

/// The repository that a PackageSource came from; `None` for a hand-written one.
pub(crate) fn repository_of(source: &PackageSource) -> Option<&str> {
    source
        .metadata
        .labels
        .as_ref()?
        .get(keys::REPOSITORY_LABEL)
        .map(String::as_str)
}

pub(crate) fn serves(served: &BTreeSet<String>, capability: &str) -> bool {
    match Capability::new(capability) {
        Ok(Capability::Api(group_version)) => served.contains(&group_version.to_string()),
        Ok(Capability::Plain(_)) | Err(_) => false,
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// A view of `(name, package spec, package status)` and `(name, source spec)`.
    pub(crate) fn view(packages: &[(&str, Value, Value)], sources: &[(&str, Value)]) -> Inventory {
        let mut view = Inventory::default();
        for (name, spec, status) in packages {
            let object = json!({ "metadata": { "name": name }, "spec": spec, "status": status });
            view.packages
                .insert((*name).to_owned(), serde_json::from_value(object).unwrap());
        }
        for (name, spec) in sources {
            let object = json!({ "metadata": { "name": name }, "spec": spec });
            view.sources
                .insert((*name).to_owned(), serde_json::from_value(object).unwrap());
        }
        view
    }

    /// A source spec with one variant `default` that has these requirements and one component.
    #[expect(clippy::needless_pass_by_value, reason = "call sites read json!(...)")]
    pub(crate) fn source(version: &str, requires: Value) -> Value {
        json!({
            "version": version,
            "rollback": { "safe": true },
            "variants": [{
                "name": "default", "requires": requires,
                "components": [{ "name": "c", "path": "c", "install": { "namespace": "n" } }]
            }]
        })
    }

    #[test]
    fn the_applied_version_counts_before_the_offered_one() {
        let view = view(
            &[
                ("a", json!({}), json!({ "version": "1.0.0" })),
                ("b", json!({}), json!({})),
            ],
            &[
                ("a", source("2.0.0", json!([]))),
                ("b", source("3.0.0", json!([]))),
            ],
        );
        assert_eq!(view.installed_version("a").as_deref(), Some("1.0.0"));
        assert_eq!(view.installed_version("b").as_deref(), Some("3.0.0"));
        assert_eq!(view.installed_version("c"), None);
    }

    #[test]
    fn optional_and_ignored_requirements_are_not_needed() {
        let requires = json!([{ "package": "x" }, { "package": "y", "optional": true }, { "capability": "ingress" }]);
        let view = view(
            &[("a", json!({ "ignoreDependencies": ["ingress"] }), json!({}))],
            &[("a", source("1.0.0", requires))],
        );
        let needs: Vec<String> = view
            .installed_needs("a")
            .iter()
            .map(ToString::to_string)
            .collect();
        assert_eq!(needs, ["package x"]);
    }

    #[test]
    fn served_apis_are_capabilities() {
        let mut view = Inventory::default();
        view.served.insert("cert-manager.io/v1".into());
        assert!(view.serves("api:cert-manager.io/v1"));
        assert!(!view.serves("api:cert-manager.io/v2"));
        assert!(!view.serves("cert-manager.io/v1"));
    }
}
