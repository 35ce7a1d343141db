//! PackageSet: what a hub writes into which member clusters, and at what pace.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, LabelSelector, Time};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::duration::GoDuration;
use crate::package::PackageSpec;
use crate::pattern::SUBDOMAIN;
use crate::repository::RepositorySpec;
use crate::serial::{is_false, is_zero, is_zero_64};

crate::kind::kind! {
    /// Packages and repositories for a set of member clusters.
    PackageSet {
        plural: "packagesets", singular: "packageset", short: ["pkgset"],
        #[serde(default)]
        spec: PackageSetSpec, status: PackageSetStatus
    }
}

/// The repositories and packages to install, and the clusters to install them in.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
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
pub struct SetPackage {
    /// Name of the Package in the member clusters.
    #[schemars(length(max = 63), regex(pattern = SUBDOMAIN))]
    pub name: String,
    /// Spec of the Package.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spec: Option<PackageSpec>,
}

/// How a change is rolled out across the clusters.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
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
    /// How long the canaries must have been healthy with a change before other clusters take it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub soak: Option<GoDuration>,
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
#[non_exhaustive]
pub struct PackageSetStatus {
    /// Generation of the set most recently observed by the hub.
    #[serde(skip_serializing_if = "is_zero_64")]
    pub observed_generation: i64,
    /// Ready and RolloutPaused, with Stalled while the rollout is paused.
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
    /// Clusters that are no longer selected and may still hold objects of this set.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub pending_cleanup: Vec<String>,
    /// Clusters admitted to the current change that are not ready with it yet.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub in_progress: Vec<String>,
    /// Clusters in `pendingCleanup` whose cleanup has started.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub removing: Vec<String>,
    /// Counts the changes. Members record it, so that a hub which was restored from an older backup notices.
    #[serde(skip_serializing_if = "is_zero_64")]
    pub sequence: i64,
    /// The last value of the annotation `kubepkg.dev/take-over` that the hub has acted on.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub take_over: String,
    /// The sequence that this take-over started. Objects with a lower one may be overwritten, whoever wrote them.
    #[serde(skip_serializing_if = "is_zero_64")]
    pub taken_over_at: i64,
    /// The digest of each package's source that the canaries are healthy with.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub soaking: BTreeMap<String, String>,
    /// Since when they are. Only kept with `spec.rollout.soak`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub soaking_since: Option<Time>,
    /// The digest of each package's source that the canaries have passed. The other clusters are pinned to it.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub approved: BTreeMap<String, String>,
}

/// Progress of one cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SetCluster {
    /// Name of the cluster.
    pub name: String,
    /// Packages that are ready.
    pub ready: i32,
    /// Packages of the set.
    pub total: i32,
    /// Why the cluster is not ready.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
    /// The cluster has the current change.
    #[serde(default, skip_serializing_if = "is_false")]
    pub updated: bool,
    /// Applied version of each package.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub versions: BTreeMap<String, String>,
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

impl SetPackage {
    /// A package named `name`.
    pub fn new(name: impl Into<String>, spec: PackageSpec) -> Self {
        Self {
            name: name.into(),
            spec: Some(spec),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn every_field_round_trips_under_its_name() {
        let document = json!({
            "apiVersion": "kubepkg.dev/v1", "kind": "PackageSet", "metadata": { "name": "base" },
            "spec": {
                "clusterSelector": { "matchLabels": { "env": "prod" } },
                "repositories": [{ "name": "main", "spec": { "url": "u" } }],
                "packages": [{ "name": "cert-manager", "spec": { "version": "~1.21" } }, { "name": "virtualization" }],
                "rollout": { "maxInProgress": 2, "canary": { "matchLabels": { "canary": "yes" } }, "pauseOnFailure": false }
            },
            "status": {
                "observedGeneration": 1,
                "clusters": [{ "name": "edge-1", "ready": 1, "total": 2, "message": "m", "updated": true, "versions": { "cert-manager": "1.21.2" } }],
                "readyClusters": 1, "updatedClusters": 1, "change": "0123456789abcdef"
            }
        });
        let set: PackageSet = serde_json::from_value(document.clone()).unwrap();
        assert_eq!(serde_json::to_value(&set).unwrap(), document);
        assert!(Rollout::default().pauses_on_failure());
    }
}
