//! The identity of a Kubernetes object, and where each kind keeps its pods.

use serde_json::Value;

use crate::error::{Error, Result};
use crate::json::{Json, join};

/// `Kind.group`, or `Kind` for the core group.
pub(crate) fn group_kind(group: &str, kind: &str) -> String {
    join(kind, group)
}

pub(crate) fn group_of(api_version: &str) -> &str {
    api_version.split_once('/').map_or("", |(group, _)| group)
}

/// The object's `Kind.group`.
pub(crate) fn kind_of(object: &Value) -> String {
    group_kind(group_of(object.text("apiVersion")), object.text("kind"))
}

/// The object's `apiVersion/Kind`.
pub(crate) fn api_of(object: &Value) -> String {
    format!("{}/{}", object.text("apiVersion"), object.text("kind"))
}

/// `namespace/name`, or `name` without a namespace.
pub(crate) fn qualified(namespace: Option<&str>, name: &str) -> String {
    namespace.map_or_else(
        || name.to_owned(),
        |namespace| format!("{namespace}/{name}"),
    )
}

pub(crate) fn qualified_name(object: &Value) -> String {
    qualified(
        object.at("metadata.namespace").as_str(),
        object.text("metadata.name"),
    )
}

/// The object as messages name it: `Deployment "web"`.
pub(crate) fn describe(object: &Value) -> String {
    format!("{} {:?}", object.text("kind"), object.text("metadata.name"))
}

/// The API version, kind and pod template path of every kind that has pods.
pub(crate) const POD_KINDS: [(&str, &str, &str); 9] = [
    ("apps/v1", "Deployment", "spec.template"),
    ("apps/v1", "StatefulSet", "spec.template"),
    ("apps/v1", "DaemonSet", "spec.template"),
    ("batch/v1", "Job", "spec.template"),
    ("batch/v1", "CronJob", "spec.jobTemplate.spec.template"),
    ("apps/v1", "ReplicaSet", "spec.template"),
    ("v1", "ReplicationController", "spec.template"),
    ("v1", "PodTemplate", "template"),
    ("v1", "Pod", ""),
];

/// The path of the object's pod template. A Pod is its own template.
pub(crate) fn template_path(object: &Value) -> Option<&'static str> {
    let (group, kind) = (group_of(object.text("apiVersion")), object.text("kind"));
    let (.., path) = POD_KINDS
        .iter()
        .find(|row| row.1 == kind && group_of(row.0) == group)?;
    object.has(path).then_some(path)
}

/// The template path of an object that runs pods, which a PodTemplate does not.
pub(crate) fn running_template_path(object: &Value) -> Option<&'static str> {
    template_path(object).filter(|_| object["kind"] != "PodTemplate")
}

/// The labels by which an operator marks the pods that it runs for this object.
pub(crate) fn operator_pod_labels(object: &Value) -> Option<Value> {
    let key = match kind_of(object).as_str() {
        "Cluster.postgresql.cnpg.io" => "cnpg.io/cluster",
        "Pooler.postgresql.cnpg.io" => "cnpg.io/poolerName",
        "Alertmanager.monitoring.coreos.com" => "alertmanager",
        "Prometheus.monitoring.coreos.com" => "prometheus",
        "ThanosRuler.monitoring.coreos.com" => "thanos-ruler",
        _ => return None,
    };
    Some(serde_json::json!({key: object.at("metadata.name")}))
}

pub(crate) fn is_helm_release(object: &Value) -> bool {
    kind_of(object) == "HelmRelease.helm.toolkit.fluxcd.io"
}

pub(crate) fn is_volume(object: &Value) -> bool {
    matches!(
        kind_of(object).as_str(),
        "PersistentVolume" | "PersistentVolumeClaim"
    )
}

pub(crate) fn is_list(object: &Value) -> bool {
    object["items"].is_array()
        || object.text("kind").ends_with("List") && object.get("items").is_some_and(Value::is_null)
}

/// Replaces lists by their items, so that no check can miss an object inside one.
pub(crate) fn flatten(objects: Vec<Value>) -> Result<Vec<Value>> {
    let mut flat = Vec::with_capacity(objects.len());
    for mut object in objects {
        if is_list(&object) {
            flat.extend(flatten(
                object
                    .items_mut("items")
                    .iter_mut()
                    .map(Value::take)
                    .collect(),
            )?);
        } else if let Some(missing) = ["kind", "apiVersion", "metadata.name"]
            .iter()
            .find(|path| object.text(path).is_empty())
        {
            return Err(Error::new(format!(
                "object {} has no {missing}",
                describe(&object).trim_start()
            )));
        } else {
            flat.push(object);
        }
    }
    Ok(flat)
}
