//! Keeps the pod logs of a release's last failure in a Secret, because a rollback deletes the pods.

use k8s_openapi::api::core::v1::Secret;
use kube::api::{Api, Patch, PatchParams};
use kubepkg_api::keys;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::PodReport;
use crate::{Placement, Rollout};

/// The pods that made an install or upgrade fail, with secrets masked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FailureLogs {
    /// The package revision that failed.
    pub revision: u64,
    /// The pods.
    pub pods: Vec<PodReport>,
}

fn name(placement: &Placement) -> String {
    format!("kubepkg.logs.{}", placement.release)
}

/// The logs of the last failure of a release; `None` if there are none or they cannot be read.
pub async fn failure_logs(client: &kube::Client, placement: &Placement) -> Option<FailureLogs> {
    let secret = Api::<Secret>::namespaced(client.clone(), &placement.namespace)
        .get(&name(placement))
        .await
        .ok()?;
    serde_json::from_slice(&secret.data?.get("failure")?.0).ok()
}

impl FailureLogs {
    /// The Package owns the Secret, because a rollback may uninstall the release.
    pub(crate) async fn store(
        &self,
        client: &kube::Client,
        rollout: &Rollout,
        placement: &Placement,
    ) -> kube::Result<()> {
        let owner = json!({"apiVersion": format!("{}/v1", rollout.api_group()), "kind": "Package", "name": rollout.package, "uid": rollout.uid});
        // The type is immutable, so another Secret of this name is not overwritten.
        let secret = json!({
                        "apiVersion": "v1", "kind": "Secret", "type": "kubepkg.dev/logs",
                        "metadata": {"name": name(placement), "labels": {keys::PACKAGE_LABEL: rollout.package}, "ownerReferences": [owner]},
                        "stringData": {"failure": json!(self).to_string()},
        });
        let api = Api::<Secret>::namespaced(client.clone(), &placement.namespace);
        api.patch(
            &name(placement),
            &PatchParams::apply("kubepkg").force(),
            &Patch::Apply(secret),
        )
        .await
        .map(drop)
    }
}
