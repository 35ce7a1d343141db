//! Package, Repository and PackageSet as wrappers of the structs at the crate root. [`crate::v1`] replaces both.

mod package;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, Time};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::package::{Package, PackageSpec};
use super::package_set::Rollout;
use super::{package_set, repository};
use crate::canonical::CanonicalError;
use crate::digest::Digest;
use crate::pattern::SUBDOMAIN;

super::kinds::kind! {
    /// A package index that the cluster installs packages from.
    Repository {
        plural: "repositories", singular: "repository", short: ["pkgrepo"],
        spec: RepositorySpec, status: RepositoryStatus
    }
}

super::kinds::kind! {
    /// Packages and repositories for a set of member clusters.
    PackageSet {
        plural: "packagesets", singular: "packageset", short: ["pkgset"],
        #[serde(default)]
        spec: PackageSetSpec, status: PackageSetStatus
    }
}

/// Location of the index and the keys that are trusted to sign it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
#[deprecated(note = "use `v1::RepositorySpec`")]
pub struct RepositorySpec {
    /// The remaining fields.
    #[serde(flatten)]
    pub base: repository::RepositorySpec,
    /// Registries (`host` or `host:port`) that this repository's charts are pulled from without TLS.
    #[serde(
        rename = "plainHTTPRegistries",
        default,
        skip_serializing_if = "Vec::is_empty"
    )]
    pub plain_http_registries: Vec<String>,
}

/// The most recently accepted index and root.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
#[deprecated(note = "use `v1::RepositoryStatus`")]
pub struct RepositoryStatus {
    /// The remaining fields.
    #[serde(flatten)]
    pub base: repository::RepositoryStatus,
    /// The accepted root document; newer roots are verified starting from it.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub root: String,
    /// Digest of the pinned root keys and threshold that the accepted root was verified from.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trust_digest: Option<Digest>,
    /// When the accepted index expires.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index_expires: Option<Time>,
    /// When the accepted root expires.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub root_expires: Option<Time>,
}

/// The repositories and packages to install, and the clusters to install them in.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
#[deprecated(note = "use `v1::PackageSetSpec`")]
pub struct PackageSetSpec {
    /// Selects clusters by label; an empty selector selects all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster_selector: Option<LabelSelector>,
    /// Repositories to create in each cluster.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    pub repositories: Vec<SetRepository>,
    /// Packages to create in each cluster.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    pub packages: Vec<SetPackage>,
    /// How a change is rolled out across the clusters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rollout: Option<Rollout>,
}

/// A repository of a set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
#[deprecated(note = "use `v1::SetRepository`")]
pub struct SetRepository {
    /// Name of the Repository in the member clusters.
    #[schemars(length(max = 253), regex(pattern = SUBDOMAIN))]
    pub name: String,
    /// Spec of the Repository.
    pub spec: RepositorySpec,
}

/// A package of a set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
#[deprecated(note = "use `v1::SetPackage`")]
pub struct SetPackage {
    /// Name of the Package in the member clusters.
    #[schemars(length(max = 63), regex(pattern = SUBDOMAIN))]
    pub name: String,
    /// Spec of the Package.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spec: Option<PackageSpec>,
}

/// Progress of the set.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
#[deprecated(note = "use `v1::PackageSetStatus`")]
pub struct PackageSetStatus {
    /// The remaining fields.
    #[serde(flatten)]
    pub base: package_set::PackageSetStatus,
    /// Clusters that are no longer selected and may still hold objects of this set.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub pending_cleanup: Vec<String>,
    /// Clusters admitted to the current change that are not ready with it yet.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub in_progress: Vec<String>,
}

macro_rules! wraps {
    ($wrapper:ty, $base:ty) => {
        impl From<$base> for $wrapper {
            fn from(base: $base) -> Self {
                Self {
                    base,
                    ..Self::default()
                }
            }
        }

        impl std::ops::Deref for $wrapper {
            type Target = $base;

            fn deref(&self) -> &$base {
                &self.base
            }
        }

        impl std::ops::DerefMut for $wrapper {
            fn deref_mut(&mut self) -> &mut $base {
                &mut self.base
            }
        }
    };
}

wraps!(PackageSpec, crate::PackageSpec);
wraps!(RepositorySpec, repository::RepositorySpec);
wraps!(RepositoryStatus, repository::RepositoryStatus);
wraps!(PackageSetStatus, package_set::PackageSetStatus);

impl RepositorySpec {
    /// The spec without values that equal a default; the form that digests are computed over.
    #[must_use]
    pub fn without_defaults(&self) -> Self {
        Self {
            base: self.base.without_defaults(),
            ..self.clone()
        }
    }
}

impl SetRepository {
    /// A repository named `name`.
    pub fn new(name: impl Into<String>, spec: impl Into<RepositorySpec>) -> Self {
        Self {
            name: name.into(),
            spec: spec.into(),
        }
    }
}

impl From<package_set::PackageSetSpec> for PackageSetSpec {
    fn from(spec: package_set::PackageSetSpec) -> Self {
        crate::v1::PackageSetSpec::from(spec).into()
    }
}

impl PackageSetSpec {
    /// The ID of the change that the set's objects carry: the first 16 digits of the digest of what the set writes.
    ///
    /// # Errors
    /// Never for values that came from JSON; see [`CanonicalError`].
    pub fn change(&self) -> Result<String, CanonicalError> {
        crate::v1::PackageSetSpec::from(self.clone()).change()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn plain_http_registries_round_trip_and_are_part_of_a_change() {
        let set = |spec| json!({ "repositories": [{ "name": "main", "spec": spec }] });
        let document = set(json!({ "url": "u", "plainHTTPRegistries": ["registry:5000"] }));
        let with: PackageSetSpec = serde_json::from_value(document.clone()).unwrap();
        assert_eq!(serde_json::to_value(&with).unwrap(), document);
        let without: PackageSetSpec = serde_json::from_value(set(json!({ "url": "u" }))).unwrap();
        assert_ne!(with.change().unwrap(), without.change().unwrap());
        let bytes = br#"{"Repositories":[{"name":"main","spec":{"url":"u"}}],"Packages":[]}"#;
        assert_eq!(without.change().unwrap(), Digest::of(bytes).hex()[..16]);
    }
}
