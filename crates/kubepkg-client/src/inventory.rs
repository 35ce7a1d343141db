//! What a plan is made from: a cluster's Packages, PackageSources and revisions, and the group versions it serves.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut};

use kubepkg_api::v1::{Package, PackageSource};
use kubepkg_plan::Snapshot;
pub(crate) use kubepkg_plan::{dependency_reason, repository_of, serves, stays};

/// What a cluster requests, is offered and runs: the [`Snapshot`] that the operator decides from too. The default is an
/// empty cluster.
#[derive(Clone, Debug, Default)]
pub struct Inventory(pub(crate) Snapshot);

impl Deref for Inventory {
    type Target = Snapshot;

    fn deref(&self) -> &Snapshot {
        &self.0
    }
}

impl DerefMut for Inventory {
    fn deref_mut(&mut self) -> &mut Snapshot {
        &mut self.0
    }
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
    /// A cluster with these objects and served APIs, and no revisions.
    pub(crate) fn of(
        packages: BTreeMap<String, Package>,
        sources: BTreeMap<String, PackageSource>,
        served: BTreeSet<String>,
    ) -> Self {
        let mut snapshot = Snapshot::default();
        (snapshot.packages, snapshot.sources, snapshot.served) = (packages, sources, served);
        Self(snapshot)
    }

    /// The installed package whose name is most like `name`, if any is.
    pub fn nearest(&self, name: &str) -> Option<String> {
        crate::suggest::similar(name, self.packages.keys().map(String::as_str))
            .into_iter()
            .next()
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
