//! The rules that keep an object from being deleted.

use kubepkg_api::keys;
use kubepkg_helm::{ObjectId, ObjectWrite};
use serde_json::Value;

use super::live::items;
use super::marks::ADOPTED_LABEL;
use crate::Rollout;

pub(super) const CRD: (&str, &str) = ("apiextensions.k8s.io", "CustomResourceDefinition");
pub(super) const NAMESPACE: (&str, &str) = ("", "Namespace");

pub(super) const CLAIM: (&str, &str) = ("", "PersistentVolumeClaim");
pub(super) const VOLUME: (&str, &str) = ("", "PersistentVolume");
pub(super) const STATEFUL_SET: (&str, &str) = ("apps", "StatefulSet");

/// The kinds that run pods until they are deleted.
pub(super) const WORKLOADS: [(&str, &str); 5] = [
    ("apps", "DaemonSet"),
    ("apps", "Deployment"),
    ("apps", "ReplicaSet"),
    STATEFUL_SET,
    ("", "Pod"),
];

/// The kinds that requests for other objects depend on.
pub(super) const GATES: [(&str, &str); 4] = [
    (
        "admissionregistration.k8s.io",
        "MutatingWebhookConfiguration",
    ),
    (
        "admissionregistration.k8s.io",
        "ValidatingWebhookConfiguration",
    ),
    (
        "admissionregistration.k8s.io",
        "ValidatingAdmissionPolicyBinding",
    ),
    ("apiregistration.k8s.io", "APIService"),
];

pub(super) fn is_any(object: &ObjectId, kinds: &[(&str, &str)]) -> bool {
    kinds.iter().any(|kind| object.is(*kind))
}

pub(super) fn is_volume(object: &ObjectId) -> bool {
    is_any(object, &[CLAIM, VOLUME])
}

/// Whether an extension defines the object's kind. Some do so below a built-in group, such as `gateway.networking.k8s.io`.
pub(super) fn is_custom(object: &ObjectId) -> bool {
    let name = object.group.trim_end_matches(".k8s.io");
    name.contains('.')
        && ![
            "rbac.authorization",
            "flowcontrol.apiserver",
            "internal.apiserver",
        ]
        .contains(&name)
}

/// Whether deleting the object deletes a volume.
pub(super) fn holds_data(object: &ObjectId, live: &Value) -> bool {
    is_volume(object)
        || live["spec"]["persistentVolumeClaimRetentionPolicy"]["whenDeleted"] == "Delete"
}

/// Whether deleting the object deletes other objects that it contains or defines.
pub(super) fn is_container(object: &ObjectId) -> bool {
    object.is(CRD) || object.is(NAMESPACE)
}

/// The package that has claimed a CRD.
pub(super) fn crd_owner(live: &Value) -> Option<&str> {
    live["metadata"]["annotations"][keys::OWNED_BY].as_str()
}

/// Whether another package has claimed a CRD. It may have the same name in another API group.
pub(super) fn is_claimed_by_other(rollout: &Rollout, live: &Value) -> bool {
    let group = live["metadata"]["annotations"]["kubepkg.dev/owner-group"].as_str();
    crd_owner(live).is_some_and(|owner| {
        owner != rollout.package
            || group.is_some_and(|group| !rollout.group.is_empty() && group != rollout.group)
    })
}

/// Whether kubepkg added the object's keep policy, and no manifest has applied one since.
pub(super) fn has_added_keep(live: &Value) -> bool {
    let field = format!("f:{}", keys::HELM_RESOURCE_POLICY);
    live["metadata"]["annotations"][keys::ADDED_KEEP] == "true"
        && !items(&live["metadata"]["managedFields"]).any(|entry| {
            entry["operation"] == "Apply"
                && entry["fieldsV1"]["f:metadata"]["f:annotations"][&field].is_object()
        })
}

/// Whether a person or a chart wants the object to outlive its release.
pub(super) fn has_keep_policy(live: &Value) -> bool {
    let policy = live["metadata"]["annotations"][keys::HELM_RESOURCE_POLICY].as_str();
    policy.is_some_and(|policy| policy.trim().eq_ignore_ascii_case(keys::HELM_KEEP))
        && !has_added_keep(live)
}

/// Why `rollout` must not delete an object.
pub(super) fn reason(rollout: &Rollout, object: &ObjectId, live: &Value) -> Option<&'static str> {
    let adopted = live["metadata"]["labels"][ADOPTED_LABEL].is_string();
    let mut releases = rollout.wanted.iter().chain(&rollout.previous);
    if object.is(CRD) && is_claimed_by_other(rollout, live) {
        Some("owned by another package")
    } else if object.is(CRD) && rollout.keep_crds {
        Some("CRDs are retained")
    } else if object.is(NAMESPACE) && releases.any(|release| release.namespace == object.name) {
        Some("release namespace")
    } else if rollout.keep_volumes && is_volume(object) {
        Some("may hold data")
    } else if adopted && (rollout.keep_adopted || object.is(NAMESPACE)) {
        Some("existed before the package adopted it")
    } else {
        None
    }
}

/// Why an object must stay: for a [`reason`] of the rollout, or by its own policy.
pub(super) fn reason_or_policy(
    rollout: &Rollout,
    object: &ObjectId,
    live: &Value,
) -> Option<&'static str> {
    reason(rollout, object, live)
        .or(has_keep_policy(live).then_some("helm.sh/resource-policy: keep"))
}

/// Whether a deletion waits for related packages, which may take the object over. A stale gate could block them.
pub(super) fn is_deferred(rollout: &Rollout, object: &ObjectId) -> bool {
    !(rollout.moving.is_empty() || rollout.removal || rollout.standalone || is_any(object, &GATES))
}

/// Whether an object may be deleted and created again when an immutable field changes.
pub(super) fn is_replaceable(write: ObjectWrite<'_>, live: &Value) -> bool {
    let asks = |object: &Value| object["metadata"]["annotations"][keys::FORCE_REPLACE] == "true";
    // A rollback has to undo a replacement, even if its own manifest does not ask for one.
    let undoes = write.release.info.rollback_revision != 0 && asks(live);
    (asks(write.wanted) || undoes)
        && !(is_volume(write.id)
            || is_container(write.id)
            || has_keep_policy(live)
            || has_keep_policy(write.wanted))
}
