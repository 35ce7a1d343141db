//! Marks workloads ready as soon as they are written, so that a benchmark measures delivery and not pods.

use futures::StreamExt as _;
use kube::ResourceExt as _;
use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind, Patch, PatchParams};
use kube::runtime::WatchStreamExt as _;
use kube::runtime::watcher::{Config, watcher};
use serde_json::{Value, json};

const KINDS: [(&str, &str); 6] = [
    ("apps", "Deployment"),
    ("apps", "StatefulSet"),
    ("apps", "DaemonSet"),
    ("batch", "Job"),
    ("", "PersistentVolumeClaim"),
    ("", "Service"),
];

fn ready_status(kind: &str, object: &DynamicObject) -> Option<Value> {
    let (generation, spec) = (object.metadata.generation, &object.data["spec"]);
    let (count, now) = (
        spec["replicas"].as_u64().unwrap_or(1),
        &object.metadata.creation_timestamp,
    );
    let condition =
        |name: &str, reason: &str| json!({"type": name, "status": "True", "reason": reason});
    let mut status = json!({"observedGeneration": generation, "replicas": count, "updatedReplicas": count, "readyReplicas": count, "availableReplicas": count});
    match kind {
        "Deployment" => {
            status["conditions"] = json!([
                condition("Available", "Ready"),
                condition("Progressing", "NewReplicaSetAvailable")
            ]);
        }
        "StatefulSet" => status["currentReplicas"] = count.into(),
        "DaemonSet" => {
            status = json!({"observedGeneration": generation, "desiredNumberScheduled": 1, "currentNumberScheduled": 1, "updatedNumberScheduled": 1, "numberReady": 1, "numberAvailable": 1});
        }
        "Job" => {
            status = json!({"succeeded": 1, "startTime": now, "completionTime": now, "conditions": [condition("SuccessCriteriaMet", "Done"), condition("Complete", "Done")]});
        }
        "PersistentVolumeClaim" => status = json!({"phase": "Bound"}),
        _ if spec["type"] == "LoadBalancer" => {
            status = json!({"loadBalancer": {"ingress": [{"hostname": "example.org"}]}});
        }
        _ => return None,
    }
    let live = &object.data["status"];
    let is_new = status
        .as_object()?
        .iter()
        .any(|(key, value)| key != "conditions" && live[key] != *value);
    is_new.then_some(status)
}

/// Never returns.
pub(crate) async fn mark_all(client: kube::Client) {
    let mark = async |(group, kind): (&str, &str)| {
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, "v1", kind));
        let all = Api::<DynamicObject>::all_with(client.clone(), &resource);
        let mut objects = watcher(all, Config::default())
            .default_backoff()
            .applied_objects()
            .boxed();
        while let Some(object) = objects.next().await {
            let Ok(object) = object else { continue };
            let (name, parameters) = (object.name_any(), PatchParams::default());
            let api = Api::<DynamicObject>::namespaced_with(
                client.clone(),
                &object.namespace().unwrap_or_default(),
                &resource,
            );
            // An object that has changed or gone meanwhile has another event.
            if object.metadata.deletion_timestamp.is_some() {
                let _ = api
                    .patch(
                        &name,
                        &parameters,
                        &Patch::Merge(json!({"metadata": {"finalizers": null}})),
                    )
                    .await;
            } else if let Some(status) = ready_status(kind, &object) {
                let _ = api
                    .patch_status(&name, &parameters, &Patch::Merge(json!({"status": status})))
                    .await;
            }
        }
    };
    futures::future::join_all(KINDS.map(mark)).await;
}
