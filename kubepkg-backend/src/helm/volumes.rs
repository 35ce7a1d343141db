//! Keeps the claims that Kubernetes would delete with their owner, or when a StatefulSet shrinks.

use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, ListParams};
use kubepkg_helm::ObjectId;
use serde_json::{Value, json};

use super::leftovers::Leftover;
use super::live::items;
use super::outcome::request_failed;
use super::protection::{self, CLAIM, STATEFUL_SET};
use super::records::Records;
use crate::{BackendError, Rollout};

const POLICY: &str = "persistentVolumeClaimRetentionPolicy";

pub(super) fn may_own_claims(object: &ObjectId) -> bool {
    object.is(STATEFUL_SET) || protection::is_custom(object)
}

pub(super) fn deletes_when_scaled(set: &Value) -> bool {
    set["spec"][POLICY]["whenScaled"] == "Delete"
}

/// The ordinals of a StatefulSet's pods.
pub(super) fn ordinals(set: &Value) -> std::ops::Range<u64> {
    let start = set["spec"]["ordinals"]["start"].as_u64().unwrap_or(0);
    start..start.saturating_add(set["spec"]["replicas"].as_u64().unwrap_or(1))
}

/// The ordinal of the pod for which a live StatefulSet created a claim.
pub(super) fn ordinal(set: &Value, claim: &ObjectId) -> Option<u64> {
    let (rest, ordinal) = claim.name.rsplit_once('-')?;
    let template = rest
        .strip_suffix(set["metadata"]["name"].as_str()?)?
        .strip_suffix('-')?;
    let is_own = claim.is(CLAIM)
        && set["metadata"]["namespace"] == claim.namespace
        && items(&set["spec"]["volumeClaimTemplates"])
            .any(|claim| claim["metadata"]["name"] == template);
    ordinal.parse().ok().filter(|_| is_own)
}

/// Makes a write that removes pods of a StatefulSet keep their claims.
pub(super) fn retain_when_shrinking(wanted: &mut Value, live: &Value) {
    let (new, old) = (ordinals(wanted), ordinals(live));
    let shrinks = new.start > old.start
        || new.end < old.end
        || live["status"]["replicas"].as_u64() > Some(new.end - new.start);
    // Without `replicas` the count belongs to someone else, whose policy stays.
    let sets_count = wanted["spec"]["replicas"].is_number() || has_applied_replicas(live);
    if deletes_when_scaled(wanted) && shrinks && sets_count {
        wanted["spec"][POLICY]["whenScaled"] = "Retain".into();
    }
}

/// Whether a release owns the replica count, which then falls to 1 if its manifest omits it.
pub(super) fn has_applied_replicas(live: &Value) -> bool {
    items(&live["metadata"]["managedFields"]).any(|entry| {
        entry["manager"] == "helm" && entry["fieldsV1"]["f:spec"]["f:replicas"].is_object()
    })
}

/// Keeps what [`retain_when_shrinking`] wrote from counting as drift.
pub(super) fn accept_retention(wanted: &mut Value, live: &Value) {
    if deletes_when_scaled(wanted) && live["spec"][POLICY]["whenScaled"] == "Retain" {
        wanted["spec"][POLICY]["whenScaled"] = "Retain".into();
    }
}

/// The claims that would be deleted with an object.
pub(super) async fn dependents(
    records: &Records,
    object: &ObjectId,
    live: &Value,
) -> Result<Vec<(ObjectId, Value)>, BackendError> {
    if !may_own_claims(object) {
        return Ok(Vec::new());
    }
    let mut claims = records.list(CLAIM, &object.namespace, "").await?;
    claims.retain(|(id, claim)| {
        items(&claim["metadata"]["ownerReferences"])
            .any(|owner| owner["uid"] == live["metadata"]["uid"])
            || (protection::holds_data(object, live) && ordinal(live, id).is_some())
    });
    Ok(claims)
}

/// Makes the claims of an object retained volumes of the package. Returns whether the object can be deleted now.
pub(super) async fn detach(
    records: &Records,
    rollout: &Rollout,
    object: &ObjectId,
    live: &Value,
) -> Result<bool, BackendError> {
    let keeper = (!(rollout.removal && rollout.keep_volumes)).then_some(&rollout.package);
    for (id, claim) in dependents(records, object, live).await? {
        let metadata = &claim["metadata"];
        let owners: Vec<_> = items(&metadata["ownerReferences"])
            .filter(|owner| owner["uid"] != live["metadata"]["uid"])
            .collect();
        let labels = json!({Leftover::Retained.label(rollout): keeper});
        records.patch(&id, json!({"metadata": {"resourceVersion": metadata["resourceVersion"], "ownerReferences": owners, "labels": labels}})).await?;
    }
    if !object.is(STATEFUL_SET) || live["spec"]["volumeClaimTemplates"][0].is_null() {
        return Ok(true);
    }
    if protection::holds_data(object, live) {
        records
            .patch(
                object,
                json!({"spec": {POLICY: {"whenDeleted": "Retain", "whenScaled": "Retain"}}}),
            )
            .await?;
        return Ok(false);
    }
    // The StatefulSet controller restores the owner references until it has seen the new policy.
    Ok(live["status"]["observedGeneration"] == live["metadata"]["generation"])
}

/// The claims that a pod spec mounts.
pub(super) fn mounted(pod: &Value) -> impl Iterator<Item = &str> {
    items(&pod["volumes"])
        .filter_map(|volume| volume["persistentVolumeClaim"]["claimName"].as_str())
}

pub(super) async fn is_mounted(records: &Records, claim: &ObjectId) -> Result<bool, BackendError> {
    let pods = Api::<Pod>::namespaced(records.cluster().client().clone(), &claim.namespace)
        .list(&ListParams::default())
        .await;
    let pods =
        pods.map_err(|error| request_failed(format!("looking for users of {claim}"), &error))?;
    Ok(pods.iter().any(|pod| {
        pod.metadata.deletion_timestamp.is_none()
            && mounted(&json!(pod.spec)).any(|name| name == claim.name)
    }))
}

/// Whether an object's claims must be detached before it is deleted: for the rollout, or for a claim's keep policy.
pub(super) async fn must_detach(
    records: &Records,
    rollout: &Rollout,
    object: &ObjectId,
    live: &Value,
) -> Result<bool, BackendError> {
    Ok(rollout.keep_volumes
        || dependents(records, object, live)
            .await?
            .iter()
            .any(|(_, claim)| protection::has_keep_policy(claim)))
}
