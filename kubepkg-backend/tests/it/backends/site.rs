//! A namespace and a server with the conformance chart.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use kube::api::{
    Api, ApiResource, DynamicObject, GroupVersionKind, ListParams, Patch, PatchParams,
};
use kubepkg_api::ChartRef;
use kubepkg_backend::conformance::{CHART, Suite};
use kubepkg_backend::gitops::{ArgoBackend, ArgoOptions, FluxBackend, FluxOptions};
use kubepkg_backend::werf::{WerfBackend, WerfOptions};
use kubepkg_backend::{ChartSource, Component, Placement, Target, UpgradeCrds};
use kubepkg_sandbox::{ApiOptions, ApiServer, ChartServer, ControlPlane};
use kubepkg_source::{Charts, SourceOptions};
use serde_json::{Value, json};

pub(super) struct Site {
    pub client: kube::Client,
    pub namespace: String,
    pub server: ChartServer,
}

pub(super) fn charts() -> Arc<Charts> {
    let mut options = SourceOptions::default();
    options.plain_http = true;
    Arc::new(Charts::new(options).unwrap())
}

pub(super) fn resource(kind: &str) -> ApiResource {
    let (group, version) = match kind {
        "ConfigMap" | "PersistentVolumeClaim" | "Secret" => ("", "v1"),
        "Deployment" | "StatefulSet" => ("apps", "v1"),
        "Job" => ("batch", "v1"),
        "StorageClass" => ("storage.k8s.io", "v1"),
        "ValidatingWebhookConfiguration" => ("admissionregistration.k8s.io", "v1"),
        "Widget" => ("example.org", "v1"),
        "CustomResourceDefinition" => ("apiextensions.k8s.io", "v1"),
        "Application" => ("argoproj.io", "v1alpha1"),
        "HelmRelease" => ("helm.toolkit.fluxcd.io", "v2"),
        _ => ("source.toolkit.fluxcd.io", "v1"),
    };
    ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind))
}

/// A CRD that accepts any fields.
pub(super) fn crd(kind: &ApiResource) -> Value {
    let schema = json!({"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}});
    let subresources = if kind.kind == "Application" {
        json!({})
    } else {
        json!({"status": {}})
    };
    let version = json!({"name": kind.version, "served": true, "storage": true, "schema": schema, "subresources": subresources});
    json!({
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": format!("{}.{}", kind.plural, kind.group)},
        "spec": {"group": kind.group, "scope": "Namespaced", "names": {"kind": kind.kind, "plural": kind.plural}, "versions": [version]},
    })
}

impl Site {
    pub(super) fn embedded() -> Self {
        Self::new(
            ApiServer::new(&ApiOptions::default()).client(),
            "default".to_owned(),
        )
    }

    pub(super) async fn on(plane: &ControlPlane) -> Self {
        Self::new(
            plane.client().unwrap(),
            plane.namespace("delivery").await.unwrap(),
        )
    }

    fn new(client: kube::Client, namespace: String) -> Self {
        Self {
            client,
            namespace,
            server: ChartServer::builder()
                .chart("conformance", "1.0.0", CHART)
                .start()
                .unwrap(),
        }
    }

    pub(super) fn flux(&self) -> FluxBackend {
        FluxBackend::new(self.client.clone(), charts(), FluxOptions::default())
    }

    pub(super) fn argo(&self) -> ArgoBackend {
        let mut options = ArgoOptions::default();
        options.namespace.clone_from(&self.namespace);
        ArgoBackend::new(self.client.clone(), charts(), options)
    }

    pub(super) fn werf(&self, program: &Path, kubeconfig: &Path) -> WerfBackend {
        let mut options = WerfOptions::default();
        (options.program, options.kubeconfig) = (program.into(), Some(kubeconfig.into()));
        WerfBackend::new(self.client.clone(), charts(), options)
    }

    pub(super) fn suite(&self, repository: String) -> Suite {
        Suite::new(
            self.client.clone(),
            &self.namespace,
            chart(repository, "1.0.0"),
        )
    }

    /// Revision `revision` of the release `web`, with that major version of the chart.
    pub(super) fn component(&self, revision: u64) -> Component {
        let version = format!("{revision}.0.0");
        let placement = Placement {
            namespace: self.namespace.clone(),
            release: "web".into(),
        };
        Component {
            target: Target {
                package: "shop".into(),
                uid: self.namespace.clone(),
                component: "web".into(),
                placement,
                revision,
                timeout: Duration::from_mins(3),
                keep_crds: true,
            },
            chart_digest: self
                .server
                .digest("conformance", &version)
                .unwrap()
                .parse()
                .unwrap(),
            chart: ChartSource::Published(chart(self.server.registry_url(), &version)),
            values: [("key".to_owned(), "a".into())].into_iter().collect(),
            labels: BTreeMap::new(),
            upgrade_crds: UpgradeCrds::Skip,
            adopt: false,
            history: 20,
        }
    }

    pub(super) fn api(&self, kind: &str) -> Api<DynamicObject> {
        match kind {
            "CustomResourceDefinition" | "StorageClass" | "ValidatingWebhookConfiguration" => {
                Api::all_with(self.client.clone(), &resource(kind))
            }
            _ => Api::namespaced_with(self.client.clone(), &self.namespace, &resource(kind)),
        }
    }

    pub(super) async fn list(&self, kind: &str) -> Vec<Value> {
        self.api(kind)
            .list(&ListParams::default())
            .await
            .unwrap()
            .iter()
            .map(|object| json!(object))
            .collect()
    }

    /// Server-side apply, which also refuses unknown fields.
    pub(super) async fn apply(&self, object: &Value) -> kube::Result<DynamicObject> {
        let (kind, name) = (
            object["kind"].as_str().unwrap(),
            object["metadata"]["name"].as_str().unwrap(),
        );
        self.api(kind)
            .patch(
                name,
                &PatchParams::apply("test").force(),
                &Patch::Apply(object),
            )
            .await
    }
}

pub(super) fn chart(repository: String, version: &str) -> ChartRef {
    ChartRef {
        repository,
        name: "conformance".into(),
        version: version.into(),
        digest: String::new(),
    }
}
