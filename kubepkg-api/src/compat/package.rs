//! The released spec and status of a Package.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kubepkg_resolve::{Constraint, ConstraintError, SatisfiesError};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::pattern::{CAPABILITY, OPTIONAL_SUBDOMAIN};
use crate::schema::free_object;
use crate::serial::is_zero_64;
use crate::{
    CrdPolicy, DEFAULT_REVISION_HISTORY_LIMIT, DependencyStatus, GoDuration, HistoryEntry,
    Requirement, Retry, Upgrade, v1,
};

/// Desired state of a package.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[deprecated(note = "use `v1::PackageSpec`")]
pub struct PackageSpec {
    /// Variant to install; when empty, the one that requiring packages ask for, else `default`.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 63))]
    pub variant: String,
    /// Constraint that the installed version satisfies, such as `~1.16`; empty is any version.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub version: String,
    /// Take the package from this Repository only; ignored when the PackageSource is hand-written.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 253), regex(pattern = OPTIONAL_SUBDOMAIN))]
    pub repository: String,
    /// Required packages or capabilities to ignore.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(inner(length(max = 253), regex(pattern = CAPABILITY)))]
    pub ignore_dependencies: Vec<String>,
    /// Overrides by component name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub components: BTreeMap<String, ComponentOverride>,
    /// How a new revision is applied.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<Upgrade>,
    /// Number of revisions to keep; 10 by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1), extend("default" = DEFAULT_REVISION_HISTORY_LIMIT))]
    pub revision_history_limit: Option<i32>,
    /// What happens to the package's CRDs when it is removed; Retain by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = CrdPolicy::default()))]
    pub crd_policy: Option<CrdPolicy>,
}

/// Overrides for one component.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[deprecated(note = "use `v1::ComponentOverride`")]
pub struct ComponentOverride {
    /// Whether the component is installed; true by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
    /// Values of the component's chart, over all other layers.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "free_object")]
    pub values: Option<Map<String, Value>>,
    /// Overrides the release name, for example to adopt an existing release.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 53))]
    pub release_name: String,
    /// Overrides the namespace, for example to adopt an existing release.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 63))]
    pub namespace: String,
}

/// Observed state of a package.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[deprecated(note = "use `v1::PackageStatus`")]
pub struct PackageStatus {
    /// Generation of the Package most recently observed by the operator.
    #[serde(skip_serializing_if = "is_zero_64")]
    pub observed_generation: i64,
    /// Ready, with Reconciling or Stalled while it is not.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// Required packages and whether each is ready.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub dependencies: BTreeMap<String, DependencyStatus>,
    /// The version that is applied.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub version: String,
    /// The variant that is applied.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub variant: String,
    /// Number of the revision that is applied or being applied.
    #[serde(skip_serializing_if = "is_zero_64")]
    pub current_revision: i64,
    /// The last revisions, newest first, at most ten.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub history: Vec<HistoryEntry>,
    /// The next attempt after a failure; absent when no retry is scheduled.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry: Option<Retry>,
}

impl PackageSpec {
    /// What the installed version must satisfy; `None` when any version will do.
    ///
    /// # Errors
    /// [`ConstraintError`] when the text is no constraint.
    pub fn constraint(&self) -> Result<Option<Constraint>, ConstraintError> {
        v1::PackageSpec::from(self.clone()).constraint()
    }

    /// Whether the installed version may be this one.
    ///
    /// # Errors
    /// [`SatisfiesError`] when the version or the constraint cannot be parsed.
    pub fn accepts(&self, version: &str) -> Result<bool, SatisfiesError> {
        v1::PackageSpec::from(self.clone()).accepts(version)
    }

    /// Whether `ignoreDependencies` names the package or capability of `requirement`.
    pub fn ignores(&self, requirement: &Requirement) -> bool {
        v1::PackageSpec::from(self.clone()).ignores(requirement)
    }

    /// Whether a failed revision is rolled back as a whole.
    pub fn atomic(&self) -> bool {
        v1::PackageSpec::from(self.clone()).atomic()
    }

    /// How long each component may take to become healthy.
    pub fn upgrade_timeout(&self) -> GoDuration {
        v1::PackageSpec::from(self.clone()).upgrade_timeout()
    }

    /// How many revisions are kept; at least one.
    pub fn history_limit(&self) -> usize {
        v1::PackageSpec::from(self.clone()).history_limit()
    }

    /// What happens to the package's CRDs when it is removed.
    pub fn crd_policy(&self) -> CrdPolicy {
        v1::PackageSpec::from(self.clone()).crd_policy()
    }

    /// The namespace of a component's release; empty if it has none.
    pub fn namespace_of<'a>(&'a self, component: &'a crate::Component) -> &'a str {
        let own = self
            .components
            .get(&component.name)
            .map(|own| &own.namespace)
            .filter(|name| !name.is_empty());
        own.or(component.install.as_ref().map(|install| &install.namespace))
            .map_or("", String::as_str)
    }

    /// Whether the component is installed.
    pub fn is_enabled(&self, component: &str) -> bool {
        v1::PackageSpec::from(self.clone()).is_enabled(component)
    }

    /// The spec without what is equal to a default, so that a default that the API server filled in, or that a
    /// later version of the CRD adds, changes no digest.
    #[must_use]
    pub fn without_defaults(&self) -> Self {
        v1::PackageSpec::from(self.clone())
            .without_defaults()
            .into()
    }
}
