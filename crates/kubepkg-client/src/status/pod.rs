//! The nodes of unready pods.

use k8s_openapi::api::core::v1::Pod;
use kube::Client;
use kubepkg_backend::Placement;
use kubepkg_backend::diagnosis::{self, PodReport};
use serde_json::Value;

use crate::tree::Node;

pub(super) async fn of_workload(client: &Client, workload: &Value) -> Vec<Node> {
    diagnosis::of_object(client, workload)
        .await
        .into_iter()
        .map(node)
        .collect()
}

pub(super) async fn describe(client: &Client, pod: &Pod) -> Option<Node> {
    diagnosis::of_pod(client, pod).await.map(node)
}

/// The pods of a package's last failure that `shown` lacks, as the operator recorded them.
pub(super) async fn recorded(
    client: &Client,
    placement: &Placement,
    newest_revision: u64,
    shown: &[Node],
) -> Vec<Node> {
    // The newest revision may be the rollback of the one that failed.
    let logs = diagnosis::failure_logs(client, placement)
        .await
        .filter(|logs| logs.revision.saturating_add(1) >= newest_revision);
    let live: Vec<_> = shown.iter().flat_map(Node::causes).collect();
    let gone = logs
        .into_iter()
        .flat_map(|logs| logs.pods)
        .filter(|report| live.iter().all(|node| node.name != report.pod));
    gone.map(node).collect()
}

fn node(report: PodReport) -> Node {
    let message = report.cause.as_deref().unwrap_or(&report.phase);
    Node {
        root_cause: report.cause.is_some(),
        log: report.log,
        ..Node::new("Pod", &report.pod, Some(false), message)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Against a mock that answers a log request with its query, and anything else with no events.
    async fn described(status: Value) -> Option<Node> {
        let service = tower::service_fn(|request: http::Request<kube::client::Body>| async move {
            let uri = request.uri();
            let body = if uri.path().ends_with("/pods/p/log") {
                uri.query().unwrap().replace('&', "\n")
            } else {
                r#"{"metadata":{},"items":[]}"#.to_owned()
            };
            Ok::<_, std::convert::Infallible>(http::Response::new(kube::client::Body::from(
                body.into_bytes(),
            )))
        });
        let pod =
            json!({ "metadata": { "name": "p", "namespace": "n", "uid": "u" }, "status": status });
        describe(
            &Client::new(service, "n"),
            &serde_json::from_value(pod).unwrap(),
        )
        .await
    }

    #[tokio::test]
    async fn a_crash_shows_the_log_of_the_run_that_failed() {
        let failed = json!({ "terminated": { "exitCode": 137, "reason": "OOMKilled" } });
        let looping = json!({ "name": "init", "state": { "waiting": { "reason": "CrashLoopBackOff" } }, "lastState": failed });
        let node = described(json!({ "initContainerStatuses": [looping] }))
            .await
            .unwrap();
        assert_eq!(
            node.message,
            "container init: CrashLoopBackOff; exited with code 137 (OOMKilled)"
        );
        for line in ["container=init", "previous=true", "tailLines=10"] {
            assert!(node.log.iter().any(|logged| logged == line), "{node:?}");
        }
        let node = described(json!({ "containerStatuses": [{ "name": "job", "state": failed }] }))
            .await
            .unwrap();
        assert!(
            node.log.contains(&"container=job".to_owned())
                && !node.log.contains(&"previous=true".to_owned())
        );
    }

    #[tokio::test]
    async fn starting_is_no_fault_but_being_unschedulable_is() {
        let starting = json!({ "containerStatuses": [{ "name": "c", "state": { "waiting": { "reason": "ContainerCreating" } } }] });
        assert!(!described(starting).await.unwrap().root_cause);
        let condition = json!({ "type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "0/3 nodes" });
        assert_eq!(
            described(json!({ "conditions": [condition] }))
                .await
                .unwrap()
                .causes()[0]
                .message,
            "Unschedulable: 0/3 nodes"
        );
        assert_eq!(described(json!({ "phase": "Succeeded" })).await, None);
    }
}
