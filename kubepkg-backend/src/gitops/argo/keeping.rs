//! Makes Argo CD keep CRDs and volumes. It reads the annotations for that from the live objects.

use kubepkg_api::keys;
use serde_json::{Value, json};

use super::ArgoBackend;
use crate::gitops::handoff::CRD;
use crate::gitops::owned::{self, items, text};
use crate::gitops::volumes::{self, KINDS, Volume};
use crate::{BackendError, Placement, Pruned, Rollout};

const SYNC_OPTIONS: &str = "argocd.argoproj.io/sync-options";
const IGNORE_HEALTH: &str = "argocd.argoproj.io/ignore-healthcheck";
const COMPARE_OPTIONS: &str = "argocd.argoproj.io/compare-options";

/// Adds options to the comma-separated annotations of `live`, in `metadata`.
fn add_options(metadata: &mut Value, live: &Value, sync: &[&str]) {
    for (key, options) in [
        (SYNC_OPTIONS, sync),
        (COMPARE_OPTIONS, &["IgnoreExtraneous"]),
    ] {
        let present = text(&live["metadata"]["annotations"][key]).split(',');
        let others = present.filter(|other| !other.is_empty() && !options.contains(other));
        let all: Vec<&str> = options.iter().copied().chain(others).collect();
        metadata["annotations"][key] = all.join(",").into();
    }
}

/// The entries of an Application's inventory that have a built-in kind.
fn resources<'a>(application: &'a Value, kind: &'a str) -> impl Iterator<Item = &'a Value> {
    items(&application["status"]["resources"]).filter(move |resource| {
        resource["kind"] == kind && matches!(text(&resource["group"]), "" | "apiextensions.k8s.io")
    })
}

impl ArgoBackend {
    /// Argo CD keeps CRDs when an Application is deleted, but prunes those that a new chart no longer has.
    pub(super) async fn protect_crds(&self, application: &Value) -> Result<(), BackendError> {
        for crd in resources(application, "CustomResourceDefinition") {
            if let Some(live) = self.handoff.get(CRD, "", text(&crd["name"])).await? {
                let mut metadata = Value::Null;
                add_options(&mut metadata, &live, &["Prune=false"]);
                self.handoff.patch_metadata(CRD, &live, metadata).await?;
            }
        }
        Ok(())
    }

    /// Marks the volumes of an Application. Returns whether one was new, so that Argo CD may not have seen its marks.
    pub(super) async fn protect_volumes(
        &self,
        rollout: &Rollout,
        placement: &Placement,
        application: &Value,
    ) -> Result<bool, BackendError> {
        let is_adopted = application["metadata"]["annotations"][owned::ADOPTED].is_string();
        let mut has_marked = false;
        for (name, kind) in KINDS {
            for resource in resources(application, name) {
                let (namespace, name) = (text(&resource["namespace"]), text(&resource["name"]));
                let Some(object) = self.handoff.get(kind, namespace, name).await? else {
                    continue;
                };
                let volume = Volume { kind, object };
                // A kept claim that was never bound would leave the Application Progressing.
                if resource["requiresPruning"] == true
                    && volume.annotation(IGNORE_HEALTH).is_empty()
                {
                    let ignored = json!({"annotations": {IGNORE_HEALTH: "true"}});
                    self.handoff
                        .patch_metadata(kind, &volume.object, ignored)
                        .await?;
                }
                let options = volume.annotation(SYNC_OPTIONS);
                let is_kept = options.contains("Delete=false");
                let is_labelled = volume.is_marked_by(rollout);
                let is_marked = volume.annotation(keys::ADDED_KEEP) == "true";
                if is_kept && options.contains("Prune=false") && (is_labelled || !volume.is_ours())
                {
                    continue;
                }
                // A `Delete=false` from a person or a chart is not ours to lift.
                let mut metadata = if is_kept && !is_marked {
                    Value::Null
                } else {
                    volumes::marks(rollout, placement, is_adopted)
                };
                add_options(
                    &mut metadata,
                    &volume.object,
                    &["Prune=false", "Delete=false"],
                );
                self.handoff
                    .patch_metadata(kind, &volume.object, metadata)
                    .await?;
                has_marked |= !is_marked && !is_kept;
            }
        }
        Ok(has_marked)
    }

    pub(super) async fn prune_volumes(&self, rollout: &Rollout) -> Result<Pruned, BackendError> {
        let mut unrendered = Vec::new();
        for volume in self.handoff.volumes_of(rollout).await? {
            let Some(placement) = owned::placement(&volume.object) else {
                continue;
            };
            let application = self.application(&placement).await?.unwrap_or_default();
            let (kind, metadata) = (text(&volume.object["kind"]), &volume.object["metadata"]);
            let is_rendered = resources(&application, kind).any(|resource| {
                resource["name"] == metadata["name"]
                    && text(&resource["namespace"]) == text(&metadata["namespace"])
                    && resource["requiresPruning"] != true
            });
            // An Application whose comparison has failed lists nothing.
            let is_unknown = application["status"]["sync"]["status"] == "Unknown";
            if !is_rendered && !is_unknown {
                unrendered.push(volume);
            }
        }
        self.handoff.prune(rollout, unrendered).await
    }
}
