//! Drives the Helm backend as the controller does, for a package with one release that renders any objects.

use kube::api::{Patch, PatchParams};
use kubepkg_backend::v2::{
    ApplyRequest, Backend, PruneRequest, ReleaseRequest, ReleaseState, RollbackRequest,
    UninstallRequest,
};
use kubepkg_backend::{Component, HelmBackend, HelmBackendOptions, Outcome, Pruned, Rollout};
use serde_json::{Value, json};

use super::site::{Site, charts, resource};
use crate::stage::{ready, settle};

pub(super) const CLAIM: &str = "PersistentVolumeClaim";
pub(super) const CRD: &str = "CustomResourceDefinition";
pub(super) const TEMPLATE: (&str, &str) = (
    "templates/all.yaml",
    "{{ range .Values.objects }}\n---\n{{ tpl (toJson .) $ }}\n{{ end }}",
);

/// A site whose claims bind on first use, and therefore count as ready.
pub(super) async fn site() -> Site {
    let site = Site::embedded();
    site.server
        .add_chart("conformance", "2.0.0", [TEMPLATE])
        .unwrap();
    site.apply(&object(
        "StorageClass",
        "late",
        json!({"provisioner": "example.org/none", "volumeBindingMode": "WaitForFirstConsumer"}),
    ))
    .await
    .unwrap();
    site
}

pub(super) fn object(kind: &str, name: &str, mut fields: Value) -> Value {
    (fields["apiVersion"], fields["kind"]) = (resource(kind).api_version.into(), kind.into());
    fields["metadata"]["name"] = name.into();
    fields
}

pub(super) fn annotated(mut object: Value, key: &str, value: &str) -> Value {
    object["metadata"]["annotations"][key] = value.into();
    object
}

pub(super) fn config(value: &str) -> Value {
    object("ConfigMap", "settings", json!({"data": {"value": value}}))
}

pub(super) fn claim() -> Value {
    object(
        CLAIM,
        "data",
        json!({"spec": {"storageClassName": "late", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}),
    )
}

pub(super) fn workload(kind: &str, replicas: u32) -> Value {
    let template = json!({"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "main", "image": "example.org/web:1"}]}});
    object(
        kind,
        "web",
        json!({"spec": {"replicas": replicas, "selector": {"matchLabels": {"app": "web"}}, "template": template}}),
    )
}

impl Site {
    /// Null if the object is gone or being deleted.
    pub(super) async fn get(&self, kind: &str, name: &str) -> Value {
        json!(
            self.api(kind)
                .get_opt(name)
                .await
                .unwrap()
                .filter(|live| live.metadata.deletion_timestamp.is_none())
        )
    }

    pub(super) async fn uid(&self, kind: &str, name: &str) -> Option<String> {
        self.get(kind, name).await["metadata"]["uid"]
            .as_str()
            .map(str::to_owned)
    }

    pub(super) async fn edit(&self, kind: &str, name: &str, patch: Value) {
        self.api(kind)
            .patch(name, &PatchParams::default(), &Patch::Merge(patch))
            .await
            .unwrap();
    }
}

pub(super) struct Package {
    pub backend: HelmBackend,
    pub rollout: Rollout,
    pub component: Component,
}

impl Package {
    pub(super) fn new(site: &Site, name: &str) -> Self {
        let mut component = site.component(2);
        let target = &mut component.target;
        (
            target.package,
            target.uid,
            target.placement.release,
            target.revision,
        ) = (name.into(), name.into(), name.into(), 0);
        let mut rollout = Rollout::standalone(target);
        (rollout.standalone, rollout.keep_volumes) = (false, true);
        rollout.wanted.insert(target.placement.clone());
        Self {
            backend: HelmBackend::new(site.client.clone(), charts(), HelmBackendOptions::default()),
            rollout,
            component,
        }
    }

    /// Prepares the next revision.
    pub(super) fn render(&mut self, objects: &[Value]) -> &mut Self {
        self.component.target.revision += 1;
        self.rollout.version = format!("{}.0.0+build", self.component.target.revision);
        self.component
            .values
            .insert("objects".into(), objects.into());
        self
    }

    pub(super) fn request(&self) -> ApplyRequest<'_> {
        ApplyRequest::new(&self.rollout, &self.component)
    }

    pub(super) async fn apply(&self) -> Outcome {
        settle(|| self.backend.apply(self.request())).await
    }

    pub(super) async fn deploy(&mut self, objects: &[Value]) -> Pruned {
        ready(&self.render(objects).apply().await);
        self.prune().await
    }

    pub(super) async fn roll_back(&mut self, to: u64) -> Pruned {
        self.component.target.revision += 1;
        ready(
            &settle(|| {
                self.backend.rollback(RollbackRequest::new(
                    &self.rollout,
                    &self.component.target,
                    to,
                ))
            })
            .await,
        );
        self.prune().await
    }

    /// Nothing of the result is passed back, as if the status were lost.
    pub(super) async fn prune(&mut self) -> Pruned {
        for _ in 0..100 {
            let pruned = self
                .backend
                .prune(PruneRequest::new(&self.rollout))
                .await
                .unwrap();
            if pruned.pending.is_empty() {
                self.rollout.baseline = self.component.target.revision;
                return pruned;
            }
            tokio::time::sleep(std::time::Duration::from_millis(100)).await;
        }
        panic!("pruning does not finish");
    }

    pub(super) fn start_removal(&mut self) {
        self.rollout.removal = true;
        self.rollout.previous.append(&mut self.rollout.wanted);
    }

    pub(super) async fn remove(&mut self) {
        self.start_removal();
        assert_eq!(
            settle(|| self
                .backend
                .uninstall(UninstallRequest::new(&self.rollout, &self.component.target)))
            .await,
            Outcome::Gone
        );
        self.prune().await;
    }

    pub(super) async fn state(&self) -> ReleaseState {
        self.backend
            .status(ReleaseRequest::new(
                &self.rollout.package,
                &self.component.target.placement,
            ))
            .await
            .unwrap()
    }
}
