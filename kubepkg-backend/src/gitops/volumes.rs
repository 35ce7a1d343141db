//! The volumes of releases that a tool delivers.
//!
//! They are marked so that the tool never deletes them, and the backend deletes them when that is requested. Namespaces
//! count as volumes, because deleting one deletes its claims.

use kubepkg_api::keys;
use serde_json::{Value, json};

use super::handoff::{Handoff, Kind};
use super::owned::{self, items, text};
use crate::component::UID_LABEL;
use crate::{BackendError, Placement, Pruned, Rollout};

/// The kinds, in the order of deletion.
pub(super) const KINDS: [(&str, Kind); 3] = [
    (
        "PersistentVolumeClaim",
        Kind::core("persistentvolumeclaims"),
    ),
    ("PersistentVolume", Kind::core("persistentvolumes")),
    ("Namespace", Kind::core("namespaces")),
];

/// On a volume that may have existed before the package took its release over.
pub(super) const ADOPTED: &str = "kubepkg.dev/adopted-volume";

/// The label whose value is the package.
pub(super) fn label(rollout: &Rollout) -> String {
    format!("{}/volume-of", rollout.api_group())
}

/// The metadata that makes an object a volume of a release.
pub(super) fn marks(rollout: &Rollout, placement: &Placement, is_adopted: bool) -> Value {
    let mut marks = json!({
        "labels": {label(rollout): rollout.package},
        "annotations": {keys::ADDED_KEEP: "true", UID_LABEL: rollout.uid, owned::PLACEMENT: placement.to_string()},
    });
    if is_adopted {
        marks["annotations"][ADOPTED] = "true".into();
    }
    marks
}

/// The Helm release that an object belongs to.
pub(super) fn holder(object: &Value) -> Option<Placement> {
    let annotations = &object["metadata"]["annotations"];
    let annotation = |key: &str| annotations[key].as_str().map(str::to_owned);
    Some(Placement {
        namespace: annotation(kubepkg_helm::RELEASE_NAMESPACE_ANNOTATION)?,
        release: annotation(kubepkg_helm::RELEASE_NAME_ANNOTATION)?,
    })
}

/// A live object of one of the [`KINDS`].
pub(super) struct Volume {
    pub kind: Kind,
    pub object: Value,
}

impl Volume {
    /// `Kind namespace/name`, as in [`Pruned::retained`].
    pub(super) fn name(&self) -> String {
        owned::describe(&self.object).replacen(" /", " ", 1)
    }

    pub(super) fn annotation(&self, key: &str) -> &str {
        text(&self.object["metadata"]["annotations"][key])
    }

    /// Whether it stays only because of kubepkg's marks, and not because a person or a chart wants it to.
    pub(super) fn is_ours(&self) -> bool {
        let field = format!("f:{}", keys::HELM_RESOURCE_POLICY);
        let has_other_keep = items(&self.object["metadata"]["managedFields"]).any(|entry| {
            !matches!(text(&entry["manager"]), "kubepkg" | "helm-controller")
                && entry["fieldsV1"]["f:metadata"]["f:annotations"][&field].is_object()
        });
        self.annotation(keys::ADDED_KEEP) == "true" && !has_other_keep
    }

    /// Whether this Package marked it. One of an earlier Package of the same name may be in use by a release that was let go.
    pub(super) fn is_marked_by(&self, rollout: &Rollout) -> bool {
        self.object["metadata"]["labels"][label(rollout)] == rollout.package
            && self.annotation(UID_LABEL) == rollout.uid
    }

    /// Why nothing may delete it.
    fn reason_to_stay(&self, rollout: &Rollout) -> Option<&'static str> {
        let placement = owned::placement(&self.object);
        let is_release_namespace = self.object["kind"] == "Namespace"
            && (rollout.wanted.iter().chain(&rollout.previous))
                .any(|release| self.object["metadata"]["name"] == release.namespace);
        if holder(&self.object).is_some_and(|holder| Some(holder) != placement) {
            Some("belongs to another release")
        } else if is_release_namespace {
            Some("release namespace")
        } else {
            (!self.is_ours()).then_some("a person or a chart keeps it")
        }
    }
}

impl Handoff {
    /// The volumes with these labels.
    pub(super) async fn volumes(&self, labels: &str) -> Result<Vec<Volume>, BackendError> {
        let mut volumes = Vec::new();
        for (name, kind) in KINDS {
            for mut object in self.list(kind, "", labels).await? {
                // The items of a built-in list have no kind.
                object["kind"] = name.into();
                volumes.push(Volume { kind, object });
            }
        }
        Ok(volumes)
    }

    pub(super) async fn volumes_of(&self, rollout: &Rollout) -> Result<Vec<Volume>, BackendError> {
        let labels = format!("{}={}", label(rollout), rollout.package);
        self.volumes(&labels).await
    }

    /// Deletes, lists or gives up volumes that no release renders, as the rollout says.
    pub(super) async fn prune(
        &self,
        rollout: &Rollout,
        unrendered: impl IntoIterator<Item = Volume>,
    ) -> Result<Pruned, BackendError> {
        let mut pruned = Pruned::default();
        for volume in unrendered {
            let (Volume { kind, object }, name) = (&volume, volume.name());
            let keeps = rollout.keep_volumes
                || !volume.is_marked_by(rollout)
                || (rollout.keep_adopted && volume.annotation(ADOPTED) == "true");
            let on_request = (keeps && rollout.removal).then_some("may hold data");
            if let Some(why) = volume.reason_to_stay(rollout).or(on_request) {
                let unlabelled = json!({"labels": {label(rollout): null}});
                self.patch_metadata(*kind, object, unlabelled).await?;
                pruned.left_behind.push(format!("{name} ({why})"));
            } else if keeps {
                pruned.retained.push(name);
            } else {
                self.delete(*kind, object).await?;
                pruned.pending.push(name);
            }
        }
        pruned.retained.sort();
        Ok(pruned)
    }

    /// Deletes the volumes of a release that is managed by itself, as no pruning follows its uninstall.
    pub(super) async fn drop_standalone(
        &self,
        rollout: &Rollout,
        placement: &Placement,
    ) -> Result<(), BackendError> {
        if rollout.standalone && !rollout.keep_volumes {
            let mut volumes = self.volumes_of(rollout).await?;
            volumes.retain(|volume| owned::placement(&volume.object).as_ref() == Some(placement));
            let rollout = Rollout {
                previous: [placement.clone()].into(),
                ..rollout.clone()
            };
            self.prune(&rollout, volumes).await?;
        }
        Ok(())
    }
}
