//! Why a pod is not ready, with the last log lines of a container that failed.

mod stored;

use k8s_openapi::api::core::v1::{ContainerStatus, Event, Pod, PodStatus};
use k8s_openapi::api::storage::v1::StorageClass;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::api::{ListParams, LogParams};
use kube::core::Selector;
use kube::{Api, Client, ResourceExt as _};
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::stored::{FailureLogs, failure_logs};

const MAX_PODS: usize = 3;
const LOG_LINES: i64 = 10;
const LOG_BYTES: i64 = 8 << 10;

/// A pod that is not ready.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PodReport {
    /// The pod, as `namespace/name`.
    pub pod: String,
    /// Its phase.
    pub phase: String,
    /// The fault in its status, with reason and exit code, or else its last warning.
    pub cause: Option<String>,
    /// The last lines that its failed container printed: at most 10, and 8 KiB.
    pub log: Vec<String>,
}

/// Whether a live object is a claim that is pending only because its class binds on first use.
pub async fn awaits_consumer(client: &Client, claim: &Value) -> bool {
    let is_unused = claim["kind"] == "PersistentVolumeClaim"
        && claim["status"]["phase"] == "Pending"
        && claim["spec"]["volumeName"].is_null()
        && claim["metadata"]["deletionTimestamp"].is_null()
        && claim["metadata"]["annotations"]["volume.kubernetes.io/selected-node"].is_null();
    let Some(class) = claim["spec"]["storageClassName"]
        .as_str()
        .filter(|_| is_unused)
    else {
        return false;
    };
    let class = Api::<StorageClass>::all(client.clone()).get(class).await;
    class.is_ok_and(|class| class.volume_binding_mode.as_deref() == Some("WaitForFirstConsumer"))
}

/// The pods that a live workload selects; none if they cannot be listed.
pub(crate) async fn pods(client: &Client, workload: &Value) -> Vec<Pod> {
    let namespace = workload["metadata"]["namespace"]
        .as_str()
        .unwrap_or_default();
    let selector =
        serde_json::from_value::<LabelSelector>(workload["spec"]["selector"].clone()).ok();
    let Some(selector) = selector.and_then(|selector| Selector::try_from(selector).ok()) else {
        return Vec::new();
    };
    let listed = Api::<Pod>::namespaced(client.clone(), namespace)
        .list(&ListParams::default().labels_from(&selector))
        .await;
    listed.map(|list| list.items).unwrap_or_default()
}

/// The newest three unready pods of a live workload. Secrets are not masked.
async fn of_workload(client: &Client, workload: &Value) -> Vec<PodReport> {
    let mut pods = pods(client, workload).await;
    pods.sort_by_key(Pod::creation_timestamp);
    let mut reports = Vec::new();
    while let Some(pod) = pods.pop().filter(|_| reports.len() < MAX_PODS) {
        reports.extend(of_pod(client, &pod).await);
    }
    reports
}

/// The unready pods of a live workload, or the object itself if it is one. Secrets are not masked.
pub async fn of_object(client: &Client, live: &Value) -> Vec<PodReport> {
    match Pod::deserialize(live) {
        Ok(pod) => Vec::from_iter(of_pod(client, &pod).await),
        Err(_) => of_workload(client, live).await,
    }
}

/// Whether a pod is not ready, has not succeeded and is not being deleted.
pub(crate) fn is_unready(pod: &Pod) -> bool {
    pod.metadata.deletion_timestamp.is_none()
        && pod.status.as_ref().is_some_and(|status| {
            let mut conditions = status.conditions.iter().flatten();
            status.phase.as_deref() != Some("Succeeded")
                && !conditions
                    .any(|condition| condition.type_ == "Ready" && condition.status == "True")
        })
}

/// `None` for a pod that is ready, has succeeded or is being deleted. Secrets are not masked.
pub async fn of_pod(client: &Client, pod: &Pod) -> Option<PodReport> {
    let status = pod.status.as_ref().filter(|_| is_unready(pod))?;
    let (namespace, name) = (pod.namespace()?, pod.name_any());
    let (mut cause, log) = fault(status).unzip();
    if cause.is_none() {
        cause = last_warning(client, &namespace, &pod.uid()?).await;
    }
    let mut report = PodReport {
        pod: format!("{namespace}/{name}"),
        phase: status.phase.as_deref().unwrap_or("Pending").to_owned(),
        cause,
        log: Vec::new(),
    };
    if let Some(params) = log.flatten() {
        let text = Api::<Pod>::namespaced(client.clone(), &namespace)
            .logs(&name, &params)
            .await;
        report.log = text
            .unwrap_or_default()
            .lines()
            .map(str::to_owned)
            .collect();
    }
    Some(report)
}

/// The fault that a pod's status reports, and which log explains it.
pub(crate) fn fault(status: &PodStatus) -> Option<(String, Option<LogParams>)> {
    if let Some(reason) = &status.reason {
        return Some((explained(reason, status.message.as_ref()), None));
    }
    let mut containers = status
        .init_container_statuses
        .iter()
        .chain(&status.container_statuses)
        .flatten();
    containers.find_map(container_fault).or_else(|| {
        let mut conditions = status.conditions.iter().flatten();
        let unscheduled = conditions
            .find(|condition| condition.type_ == "PodScheduled" && condition.status == "False")?;
        Some((
            explained(unscheduled.reason.as_ref()?, unscheduled.message.as_ref()),
            None,
        ))
    })
}

fn container_fault(container: &ContainerStatus) -> Option<(String, Option<LogParams>)> {
    let state = container.state.as_ref().filter(|_| !container.ready)?;
    let waiting = state.waiting.as_ref().and_then(|waiting| {
        let reason = waiting
            .reason
            .as_ref()
            .filter(|reason| !matches!(reason.as_str(), "ContainerCreating" | "PodInitializing"))?;
        Some(explained(reason, waiting.message.as_ref()))
    });
    let ended = state
        .terminated
        .as_ref()
        .or_else(|| container.last_state.as_ref()?.terminated.as_ref());
    let failure = ended.filter(|ended| ended.exit_code != 0).map(|ended| {
        format!(
            "exited with code {} ({})",
            ended.exit_code,
            ended.reason.as_deref().unwrap_or("Error")
        )
    });
    let log = failure.is_some().then(|| LogParams {
        container: Some(container.name.clone()),
        previous: state.terminated.is_none(),
        tail_lines: Some(LOG_LINES),
        limit_bytes: Some(LOG_BYTES),
        ..LogParams::default()
    });
    let parts: Vec<_> = waiting.into_iter().chain(failure).collect();
    (!parts.is_empty()).then(|| {
        (
            format!("container {}: {}", container.name, parts.join("; ")),
            log,
        )
    })
}

fn explained(reason: &str, message: Option<&String>) -> String {
    message.map_or_else(
        || reason.to_owned(),
        |message| format!("{reason}: {message}"),
    )
}

/// The newest warning event of any object.
pub async fn last_warning(client: &Client, namespace: &str, uid: &str) -> Option<String> {
    let params = ListParams::default().fields(&format!("involvedObject.uid={uid},type=Warning"));
    let events = Api::<Event>::namespaced(client.clone(), namespace)
        .list(&params)
        .await
        .ok()?;
    let event = events.into_iter().max_by_key(|event| {
        event
            .last_timestamp
            .clone()
            .or_else(|| event.creation_timestamp())
    })?;
    Some(explained(event.reason.as_ref()?, event.message.as_ref()))
}
