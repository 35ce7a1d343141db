//! The unready objects of a manifest, each with its pods or its latest warning.

use kube::api::{ApiResource, DynamicObject, GroupVersionKind};
use kube::{Api, Client};
use kubepkg_api::chain;
use kubepkg_helm::{Helm, Reading, Status, assess_as};
use serde_json::Value;

use super::pod;
use crate::tree::Node;

/// Kinds without a readiness; they are not read.
const PASSIVE: &[&str] = &[
    "ConfigMap",
    "Secret",
    "ServiceAccount",
    "Role",
    "RoleBinding",
    "ClusterRole",
    "ClusterRoleBinding",
    "List",
];

pub(super) async fn unready(
    helm: &Helm,
    namespace: &str,
    manifest: &str,
    reading: Reading,
) -> Vec<Node> {
    let mut nodes = Vec::new();
    for document in
        kubepkg_yaml::split_documents(manifest.as_bytes(), &kubepkg_yaml::Limits::default())
            .unwrap_or_default()
    {
        let object = kubepkg_yaml::load(&document.text).unwrap_or_default();
        let (kind, name) = (text(&object["kind"]), text(&object["metadata"]["name"]));
        if !name.is_empty() && !PASSIVE.contains(&kind) {
            let node = inspect(helm, namespace, &object, reading).await;
            nodes.extend(node.unwrap_or_else(|error| {
                Some(Node::new(
                    kind,
                    name,
                    None,
                    format!("cannot be read: {}", chain(&*error)),
                ))
            }));
        }
    }
    nodes
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

async fn inspect(
    helm: &Helm,
    namespace: &str,
    object: &Value,
    reading: Reading,
) -> Result<Option<Node>, Box<dyn std::error::Error + Send + Sync>> {
    let client = helm.cluster().client();
    let (kind, name) = (text(&object["kind"]), text(&object["metadata"]["name"]));
    let namespace = object["metadata"]["namespace"]
        .as_str()
        .filter(|own| !own.is_empty())
        .unwrap_or(namespace);
    let served = helm
        .cluster()
        .resource(text(&object["apiVersion"]), kind)
        .await?
        .ok_or("the cluster does not serve its kind")?;
    let resource = ApiResource::from_gvk_with_plural(
        &GroupVersionKind::gvk(&served.group, &served.version, kind),
        &served.plural,
    );
    let (api, label): (Api<DynamicObject>, _) = if served.namespaced {
        (
            Api::namespaced_with(client.clone(), namespace, &resource),
            format!("{namespace}/{name}"),
        )
    } else {
        (Api::all_with(client.clone(), &resource), name.to_owned())
    };
    let role = if reading == Reading::Hook {
        "hook: "
    } else {
        ""
    };
    let Some(live) = api.get_opt(name).await? else {
        let has_expired =
            reading != Reading::Hook && object["spec"]["ttlSecondsAfterFinished"].is_number();
        return Ok((!has_expired)
            .then(|| Node::new(kind, &label, Some(false), format!("{role}not found"))));
    };
    let live = serde_json::to_value(live)?;
    let readiness = assess_as(&live, reading, jiff::Timestamp::now())?;
    if readiness.status == Status::Current
        || kubepkg_backend::diagnosis::awaits_consumer(client, &live).await
    {
        return Ok(None);
    }
    let mut node = Node::new(
        kind,
        &label,
        Some(false),
        format!("{role}{}", readiness.message),
    );
    match (served.group.as_str(), kind) {
        ("", "Pod") => {
            return Ok(Some(
                pod::describe(client, &serde_json::from_value(live)?)
                    .await
                    .unwrap_or(node),
            ));
        }
        ("apps" | "batch", _) => node.children = pod::of_workload(client, &live).await,
        _ => {}
    }
    if node.children.is_empty()
        && let Some(warning) = warning(client, namespace, &live).await
    {
        node.message = format!("{}; {warning}", node.message);
        node.root_cause = true;
    }
    Ok(Some(node))
}

/// Why pods cannot be created, or the newest warning event.
async fn warning(client: &Client, namespace: &str, object: &Value) -> Option<String> {
    let conditions = object["status"]["conditions"]
        .as_array()
        .map_or(&[][..], Vec::as_slice);
    match conditions
        .iter()
        .find(|condition| condition["type"] == "ReplicaFailure")
    {
        Some(condition) => Some(text(&condition["message"]).to_owned()),
        None => {
            kubepkg_backend::diagnosis::last_warning(
                client,
                namespace,
                text(&object["metadata"]["uid"]),
            )
            .await
        }
    }
}
