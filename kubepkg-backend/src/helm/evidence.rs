//! Records why the pods of a failed operation were not ready, before a rollback or a hook's policy deletes them.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use kubepkg_helm::{ObjectId, Release};
use serde_json::{Map, Value};

use super::marks;
use super::protection::{self, WORKLOADS};
use super::records::Records;
use crate::diagnosis::{self, FailureLogs};
use crate::{Redactor, Rollout, Target};

const MAX_WORKLOADS: usize = 3;
/// An unreachable kubelet must not delay the rollback.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Stores the logs of one pod for each workload, and returns a line about each pod. What cannot be read is left out.
pub(super) async fn collect(
    records: &Records,
    rollout: &Rollout,
    target: &Target,
    release: &Release,
    objects: &[ObjectId],
) -> Vec<String> {
    let (client, mut pods) = (records.cluster().client(), Vec::new());
    let workloads: Vec<_> = objects
        .iter()
        .filter(|object| protection::is_any(object, &WORKLOADS) || object.is(("batch", "Job")))
        .take(MAX_WORKLOADS)
        .collect();
    for object in workloads {
        if let Ok(Some(live)) = records.read(object).await
            && let Ok(found) =
                tokio::time::timeout(TIMEOUT, diagnosis::of_object(client, &live)).await
        {
            pods.extend(
                found
                    .into_iter()
                    .filter(|pod| pod.cause.is_some())
                    .min_by_key(|pod| pod.log.is_empty()),
            );
        }
    }
    if pods.is_empty() {
        return Vec::new();
    }
    let mut secrets = rollout.secrets.clone();
    marks::add_secrets(&mut secrets, release);
    let mut lines = Vec::new();
    for pod in &mut pods {
        pod.cause = pod.cause.as_ref().map(|cause| secrets.redact(cause));
        lines.extend(
            pod.cause
                .iter()
                .map(|cause| format!("pod {}: {cause}", pod.pod)),
        );
    }
    // The pods of a failed rollback stay, and the failure before it matters more.
    if release.info.rollback_revision == 0
        && pods.iter().any(|pod| !pod.log.is_empty())
        && let Ok(rendered) = records.parse(&target.placement, &release.manifest).await
    {
        for (_, secret) in rendered.into_iter().filter(|(id, _)| id.is(("", "Secret"))) {
            add_data(&mut secrets, &release.as_applied(secret));
        }
        for line in pods.iter_mut().flat_map(|pod| &mut pod.log) {
            *line = secrets.redact(line);
        }
        let logs = FailureLogs {
            revision: target.revision,
            pods,
        };
        if let Err(error) = logs.store(client, rollout, &target.placement).await {
            tracing::warn!(release = %target.placement, error = kubepkg_api::chain(&error), "failed to store pod logs");
        }
    }
    lines
}

/// Adds the data of a Secret that the chart renders, such as a generated password.
fn add_data(secrets: &mut Redactor, secret: &Value) {
    let decoded = secret["data"]
        .as_object()
        .into_iter()
        .flatten()
        .filter_map(|(key, value)| {
            let text = String::from_utf8(STANDARD.decode(value.as_str()?).ok()?).ok()?;
            Some((key.clone(), Value::from(text)))
        });
    secrets.add(&decoded.collect::<Map<_, _>>());
}
