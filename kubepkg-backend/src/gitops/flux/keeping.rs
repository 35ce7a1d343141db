//! Makes Flux keep volumes, and takes a release away from Flux without uninstalling it.
//!
//! Helm reads the keep policy from the live object in an upgrade, but from the recorded manifest in an uninstall. A
//! post-renderer puts it in both.

use kubepkg_api::keys;
use serde_json::{Value, json};

use super::{FluxBackend, RELEASE};
use crate::component::CONTENT_LABEL;
use crate::gitops::owned::{self, items, text};
use crate::gitops::volumes::{self, KINDS, Volume};
use crate::{BackendError, Component, Placement, Pruned, Rollout};

/// On a volume: the content label of the HelmRelease that last rendered it.
const RENDERED_FOR: &str = "kubepkg.dev/rendered-for";

fn marks(rollout: &Rollout, component: &Component, content: &str) -> Value {
    let mut marks = volumes::marks(rollout, &component.target.placement, component.adopt);
    marks["annotations"][keys::HELM_RESOURCE_POLICY] = keys::HELM_KEEP.into();
    marks["annotations"][RENDERED_FOR] = content.into();
    marks
}

fn content(release: &Value) -> &str {
    text(&release["metadata"]["labels"][CONTENT_LABEL])
}

/// Adds the patches that mark volumes to a HelmRelease.
pub(super) fn add_patches(release: &mut Value, rollout: &Rollout, component: &Component) {
    let not_ours = json!({"annotations": {keys::ADDED_KEEP: "false"}});
    let ours = marks(rollout, component, &component.content(&[]));
    let patches = [("=", not_ours), ("!=", ours)]
        .into_iter()
        .flat_map(|(test, mut metadata)| {
            metadata["name"] = "any".into();
            let selector = format!("{}{test}{}", keys::HELM_RESOURCE_POLICY, keys::HELM_KEEP);
            KINDS.map(|(kind, _)| {
                let patch = json!({"apiVersion": "v1", "kind": kind, "metadata": metadata});
                let target = json!({"version": "v1", "kind": kind, "annotationSelector": selector});
                json!({"target": target, "patch": patch.to_string()})
            })
        });
    let list = &mut release["spec"]["postRenderers"][0]["kustomize"]["patches"];
    *list = items(list).cloned().chain(patches).collect();
}

/// Whether a HelmRelease has those patches. One that was adopted, or written by an earlier operator, does not.
pub(super) fn has_patches(release: &Value) -> bool {
    items(&release["spec"]["postRenderers"][0]["kustomize"]["patches"])
        .any(|patch| text(&patch["patch"]).contains(RENDERED_FOR))
}

impl FluxBackend {
    /// The volumes of a Helm release that have no keep policy.
    async fn unprotected(&self, placement: &Placement) -> Result<Vec<Volume>, BackendError> {
        let labels = format!(
            "{}={}",
            kubepkg_helm::MANAGED_BY_LABEL,
            kubepkg_helm::MANAGED_BY
        );
        let mut volumes = self.handoff.volumes(&labels).await?;
        volumes.retain(|volume| {
            volumes::holder(&volume.object).as_ref() == Some(placement)
                && (volume.is_ours() || volume.annotation(keys::HELM_RESOURCE_POLICY).is_empty())
        });
        Ok(volumes)
    }

    /// Marks the live volumes of a release that was installed without the patches, before an upgrade can drop them.
    pub(super) async fn mark_live(
        &self,
        rollout: &Rollout,
        component: &Component,
        live: Option<&Value>,
    ) -> Result<(), BackendError> {
        for Volume { kind, object } in self.unprotected(&component.target.placement).await? {
            let marks = marks(rollout, component, live.map_or("", content));
            self.handoff.patch_metadata(kind, &object, marks).await?;
        }
        Ok(())
    }

    /// Refuses an uninstall that would delete a volume which the rollout keeps.
    pub(super) async fn check_volumes(
        &self,
        rollout: &Rollout,
        placement: &Placement,
        live: &Value,
    ) -> Result<(), BackendError> {
        if !rollout.keep_volumes || has_patches(live) {
            return Ok(());
        }
        let Some(volume) = self.unprotected(placement).await?.pop() else {
            return Ok(());
        };
        Err(BackendError::Refused {
            what: format!("uninstalling release {placement}"),
            message: format!(
                "Flux would delete {}, which was installed without a keep policy; change a value of the component first, or set spec.volumePolicy to Delete",
                volume.name()
            ),
        })
    }

    pub(super) async fn prune_volumes(&self, rollout: &Rollout) -> Result<Pruned, BackendError> {
        let mut volumes = self.handoff.volumes_of(rollout).await?;
        if !volumes.is_empty() {
            let labels = format!("{}={}", keys::PACKAGE_LABEL, rollout.package);
            let releases = self.handoff.list(RELEASE, "", &labels).await?;
            volumes.retain(|volume| {
                !releases.iter().any(|release| {
                    owned::placement(release) == owned::placement(&volume.object)
                        && (content(release) == volume.annotation(RENDERED_FOR)
                            || !volume.is_ours())
                })
            });
        }
        self.handoff.prune(rollout, volumes).await
    }

    /// Deletes the package's HelmRelease for a component that another backend adopts, and leaves the Helm release.
    #[cfg(feature = "helm")]
    pub(crate) async fn withdraw(
        &self,
        rollout: &Rollout,
        component: &Component,
    ) -> Result<(), BackendError> {
        if !component.adopt {
            return Ok(());
        }
        let target = &component.target;
        let live = self.helm_release(&target.placement).await?;
        let is_own = |live: &Value| {
            live["metadata"]["labels"][crate::component::UID_LABEL] == target.uid
                && !owned::is_terminating(live)
        };
        let Some(mut live) = live.filter(is_own) else {
            return Ok(());
        };
        // Flux does not uninstall a suspended HelmRelease.
        live["spec"]["suspend"] = true.into();
        let live = self.handoff.write(RELEASE, &live).await?;
        for volume in self.handoff.volumes_of(rollout).await? {
            if !volume.is_ours()
                || !volume.is_marked_by(rollout)
                || owned::placement(&volume.object).as_ref() != Some(&target.placement)
            {
                continue;
            }
            let keeper =
                (volume.annotation(RENDERED_FOR) != content(&live)).then_some(&rollout.package);
            let unmarked = json!({
                "labels": {volumes::label(rollout): null, crate::helm::retained_label(rollout): keeper},
                "annotations": {keys::ADDED_KEEP: null, keys::HELM_RESOURCE_POLICY: null, RENDERED_FOR: null, owned::PLACEMENT: null, volumes::ADOPTED: null, crate::component::UID_LABEL: null},
            });
            self.handoff
                .patch_metadata(volume.kind, &volume.object, unmarked)
                .await?;
        }
        self.delete_sources(target, &Value::Null).await?;
        self.handoff.delete(RELEASE, &live).await
    }
}
