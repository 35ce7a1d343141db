//! Searches all kinds of a cluster, for the cases in which no release record lists the objects.

use futures::StreamExt as _;
use kubepkg_helm::{ApiError, Cluster, ObjectId};
use serde_json::Value;

/// Requests in flight at a time.
pub(super) const CONCURRENCY: usize = 8;

/// The result of a search.
#[derive(Default)]
pub(super) struct Found {
    /// The objects, with their metadata.
    pub(super) objects: Vec<(ObjectId, Value)>,
    /// The kinds and API groups that could not be searched.
    pub(super) unsearched: Vec<String>,
}

/// The objects that match a label selector, in one namespace or (if empty) in the whole cluster.
pub(super) async fn search(
    cluster: &Cluster,
    namespace: &str,
    selector: &str,
) -> Result<Found, ApiError> {
    let discovery = cluster.discovery().await?;
    let unavailable = discovery.unavailable_groups();
    let mut found = Found {
        objects: Vec::new(),
        unsearched: unavailable.iter().cloned().collect(),
    };
    let mut lists = Vec::new();
    for kind in discovery.kinds() {
        let derived = matches!(
            kind.kind.as_str(),
            "Event" | "PodMetrics" | "ComponentStatus"
        );
        if !derived
            && !unavailable.contains(&kind.group)
            && (kind.namespaced || namespace.is_empty())
        {
            lists.push(async move { (kind, cluster.list(kind, namespace, selector).await) });
        }
    }
    let lists: Vec<_> = futures::stream::iter(lists)
        .buffered(CONCURRENCY)
        .collect()
        .await;
    for (kind, list) in lists {
        match list {
            Ok(objects) => found.objects.extend(objects),
            // Kinds such as TokenReview cannot be listed.
            Err(error) if matches!(error.code(), Some(404 | 405)) => {}
            // One extension with a broken conversion webhook must not block every removal.
            Err(error) if error.is_transient() && is_built_in(&kind.group) => return Err(error),
            Err(_) => found.unsearched.push(kind.kind.clone()),
        }
    }
    Ok(found)
}

pub(super) fn is_built_in(group: &str) -> bool {
    !group.contains('.') || group.ends_with(".k8s.io")
}

/// Something in a namespace that deleting it would destroy.
pub(super) async fn occupant(
    cluster: &Cluster,
    namespace: &str,
) -> Result<Option<String>, ApiError> {
    let found = search(cluster, namespace, "").await?;
    let occupant = found
        .objects
        .iter()
        .find(|(object, live)| !is_disposable(object, live));
    Ok(occupant
        .map(|(object, _)| format!("contains {object}"))
        .or_else(|| {
            found
                .unsearched
                .first()
                .map(|kind| format!("may contain {kind} objects"))
        }))
}

/// Whether Kubernetes creates the object by itself, or is already deleting it.
fn is_disposable(object: &ObjectId, live: &Value) -> bool {
    let metadata = &live["metadata"];
    // A workload or Service that still exists counts by itself.
    let derived = matches!(
        metadata["ownerReferences"][0]["kind"].as_str(),
        Some(
            "Deployment"
                | "ReplicaSet"
                | "DaemonSet"
                | "StatefulSet"
                | "Job"
                | "CronJob"
                | "Service"
        )
    );
    (derived && !super::protection::is_volume(object))
        || metadata["deletionTimestamp"].is_string()
        || matches!(
            (object.kind.as_str(), object.name.as_str()),
            ("ServiceAccount", "default") | ("ConfigMap", "kube-root-ca.crt")
        )
}
