//! The released spec and status of a PackageSet.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, LabelSelector};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::package::PackageSpec;
use super::repository::RepositorySpec;
use crate::SetCluster;
use crate::pattern::SUBDOMAIN;
use crate::serial::{is_zero, is_zero_64};

/// The repositories and packages to install, and the clusters to install them in.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[deprecated(note = "use `v1::PackageSetSpec`")]
pub struct PackageSetSpec {
    /// Labels of the clusters; an empty selector selects all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster_selector: Option<LabelSelector>,
    /// Repositories that each cluster gets.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    pub repositories: Vec<SetRepository>,
    /// Packages that each cluster gets.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    pub packages: Vec<SetPackage>,
    /// How a change is rolled out across the clusters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rollout: Option<Rollout>,
}

/// A repository of a set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[deprecated(note = "use `v1::SetRepository`")]
pub struct SetRepository {
    /// Name of the Repository in the members.
    #[schemars(length(max = 253), regex(pattern = SUBDOMAIN))]
    pub name: String,
    /// Its spec.
    pub spec: RepositorySpec,
}

/// A package of a set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[deprecated(note = "use `v1::SetPackage`")]
pub struct SetPackage {
    /// Name of the Package in the members.
    #[schemars(length(max = 63), regex(pattern = SUBDOMAIN))]
    pub name: String,
    /// Its spec.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spec: Option<PackageSpec>,
}

/// How a change is rolled out across the clusters.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[deprecated(note = "use `v1::Rollout`")]
pub struct Rollout {
    /// Maximum number of clusters that are updated at once; 0 means no limit.
    #[serde(skip_serializing_if = "is_zero")]
    #[schemars(range(min = 0))]
    pub max_in_progress: i32,
    /// Labels of the clusters that take the change before the others.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub canary: Option<LabelSelector>,
    /// Stop once a cluster that took the change reports a failure; true by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = true))]
    pub pause_on_failure: Option<bool>,
}

impl Rollout {
    /// Whether a failure stops the rollout.
    pub fn pauses_on_failure(&self) -> bool {
        self.pause_on_failure.unwrap_or(true)
    }
}

/// Progress of the set.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[deprecated(note = "use `v1::PackageSetStatus`")]
pub struct PackageSetStatus {
    /// Generation of the set most recently observed by the hub.
    #[serde(skip_serializing_if = "is_zero_64")]
    pub observed_generation: i64,
    /// Ready and RolloutPaused.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// The selected clusters.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    pub clusters: Vec<SetCluster>,
    /// Clusters whose packages are all ready.
    #[serde(skip_serializing_if = "is_zero")]
    pub ready_clusters: i32,
    /// Clusters that have the current change.
    #[serde(skip_serializing_if = "is_zero")]
    pub updated_clusters: i32,
    /// The current change, 16 hexadecimal digits.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub change: String,
}
