//! One package in a namespace of its own, so that several cases can share a stage and its operator.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::{Duration, Instant};

use kube::api::{DeleteParams, GetParams, ListParams, Patch, PatchParams, PostParams};
use kube::core::Request;
use kubepkg_e2e::Stage;
use serde_json::{Value, json};

pub(crate) const DONE: &str = "ReconciliationSucceeded";
/// Generous, because a search of all kinds also lists those of every other test on the control plane.
const PATIENCE: Duration = Duration::from_mins(5);

/// Runs cases concurrently against one operator.
macro_rules! cases {
    ($test:ident: $($case:ident),+) => {
        #[tokio::test(flavor = "multi_thread")]
        async fn $test() {
            let stage = kubepkg_e2e::Stage::new("cases").await.unwrap();
            let _operator = stage.operator(&["--retry-backoff", "10m"]).unwrap();
            tokio::join!($(Box::pin($case(Case::new(&stage, stringify!($case))))),+);
        }
    };
}
pub(crate) use cases;

pub(crate) struct Case<'a> {
    pub(crate) stage: &'a Stage,
    /// The name of both the package and its namespace, which does not exist at first.
    pub(crate) name: String,
    client: kube::Client,
}

pub(crate) fn object(api_version: &str, kind: &str, name: &str, mut fields: Value) -> Value {
    fields["apiVersion"] = api_version.into();
    fields["kind"] = kind.into();
    fields["metadata"]["name"] = name.into();
    fields
}

pub(crate) fn config(name: &str, value: &str) -> Value {
    object("v1", "ConfigMap", name, json!({"data": {"value": value}}))
}

/// An object that the API server rejects, and that Helm's order puts after claims and ConfigMaps.
pub(crate) fn rejected() -> Value {
    object(
        "v1",
        "Service",
        "rejected",
        json!({"spec": {"ports": [{"port": -1}]}}),
    )
}

pub(crate) fn pod(fate: &str, restart: &str) -> Value {
    json!({
        "metadata": {"labels": {"app": "app"}, "annotations": {"sandbox.kubepkg.dev/fate": fate}},
        "spec": {"restartPolicy": restart, "containers": [{"name": "main", "image": "example.org/app:1"}]},
    })
}

pub(crate) fn job(name: &str, fate: &str) -> Value {
    object(
        "batch/v1",
        "Job",
        name,
        json!({"spec": {"backoffLimit": 0, "template": pod(fate, "Never")}}),
    )
}

pub(crate) fn hook(event: &str, mut object: Value) -> Value {
    object["metadata"]["annotations"]["helm.sh/hook"] = event.into();
    object
}

pub(crate) fn namespace(name: &str) -> Value {
    object("v1", "Namespace", name, json!({}))
}

fn name_of(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap()
}

impl<'a> Case<'a> {
    pub(crate) fn new(stage: &'a Stage, name: &str) -> Self {
        let name = stage.plane.unique(&name.replace('_', "-"));
        Self {
            stage,
            name,
            client: stage.plane.client().unwrap(),
        }
    }

    /// An object of the stage's API group with the name of the package.
    pub(crate) fn resource(&self, kind: &str) -> Value {
        object(&self.stage.group.api_version(), kind, &self.name, json!({}))
    }

    fn request(&self, object: &Value) -> Request {
        let (version, kind) = (
            object["apiVersion"].as_str().unwrap(),
            object["kind"].as_str().unwrap(),
        );
        let root = if version == "v1" { "api" } else { "apis" };
        let global = [
            "Namespace",
            "PersistentVolume",
            "ClusterRole",
            "CustomResourceDefinition",
        ];
        let scope = if global.contains(&kind) || kind.starts_with("Package") {
            String::new()
        } else {
            format!(
                "/namespaces/{}",
                object["metadata"]["namespace"]
                    .as_str()
                    .unwrap_or(&self.name)
            )
        };
        Request::new(format!("/{root}/{version}{scope}/{}s", kind.to_lowercase()))
    }

    /// The live object; null if there is none.
    pub(crate) async fn get(&self, object: &Value) -> Value {
        let request = self
            .request(object)
            .get(name_of(object), &GetParams::default());
        match self.client.request(request.unwrap()).await {
            Err(kube::Error::Api(status)) if status.code == 404 => Value::Null,
            found => found.unwrap(),
        }
    }

    /// The UID of an object that exists and is not being deleted.
    pub(crate) async fn uid(&self, object: &Value) -> Option<String> {
        let metadata = &self.get(object).await["metadata"];
        metadata["uid"]
            .as_str()
            .filter(|_| metadata["deletionTimestamp"].is_null())
            .map(str::to_owned)
    }

    pub(crate) async fn list(&self, like: &Value, selection: &ListParams) -> Vec<Value> {
        let list: Value = self
            .client
            .request(self.request(like).list(selection).unwrap())
            .await
            .unwrap();
        list["items"].as_array().unwrap().clone()
    }

    pub(crate) async fn create(&self, object: &Value) {
        let request = self
            .request(object)
            .create(&PostParams::default(), object.to_string().into_bytes());
        self.client.request_text(request.unwrap()).await.unwrap();
    }

    pub(crate) async fn patch(&self, object: &Value, patch: Value) {
        let request = self.request(object).patch(
            name_of(object),
            &PatchParams::default(),
            &Patch::Merge(patch),
        );
        self.client.request_text(request.unwrap()).await.unwrap();
    }

    pub(crate) async fn apply(&self, object: &Value) {
        let request = self.request(object).patch(
            name_of(object),
            &PatchParams::apply("user").force(),
            &Patch::Apply(object),
        );
        self.client.request_text(request.unwrap()).await.unwrap();
    }

    pub(crate) async fn delete(&self, object: &Value) {
        self.delete_with(object, &DeleteParams::default()).await;
    }

    pub(crate) async fn delete_with(&self, object: &Value, params: &DeleteParams) {
        let request = self.request(object).delete(name_of(object), params);
        match self.client.request_text(request.unwrap()).await {
            Err(kube::Error::Api(status)) if status.code == 404 => {}
            deleted => drop(deleted.unwrap()),
        }
    }

    /// Polls an object until `holds` is true of it, and returns it.
    pub(crate) async fn until(
        &self,
        object: &Value,
        what: &str,
        holds: impl Fn(&Value) -> bool,
    ) -> Value {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let live = self.get(object).await;
            if holds(&live) {
                return live;
            }
            assert!(
                Instant::now() < deadline,
                "{}: waiting for {what}: {}",
                self.name,
                live["status"]
            );
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    /// A claim, and a volume for it to bind to.
    pub(crate) async fn claim(&self, name: &str) -> Value {
        let volume = self.stage.plane.unique("volume");
        let spec = json!({"storageClassName": self.name, "accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"},
            "csi": {"driver": "example.org", "volumeHandle": volume}});
        let volume = object("v1", "PersistentVolume", &volume, json!({"spec": spec}));
        self.create(&volume).await;
        self.until(&volume, "a volume", |live| {
            live["status"]["phase"] != "Pending"
        })
        .await;
        let spec = json!({"storageClassName": self.name, "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
        object("v1", "PersistentVolumeClaim", name, json!({"spec": spec}))
    }

    /// The CRD of [`widget`](Self::widget), which serves the last of `versions`.
    pub(crate) fn definition(&self, versions: &[&str]) -> Value {
        let versions = versions.iter().map(|name| {
            let last = Some(name) == versions.last();
            json!({"name": name, "served": last, "storage": last,
                "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}})
        });
        let group = format!("{}.example.org", self.name);
        let spec = json!({"group": group, "scope": "Namespaced", "names": {"kind": "Widget", "plural": "widgets"},
            "versions": versions.collect::<Value>()});
        object(
            "apiextensions.k8s.io/v1",
            "CustomResourceDefinition",
            &format!("widgets.{group}"),
            json!({"spec": spec}),
        )
    }

    /// Applies that CRD and waits until discovery lists it.
    pub(crate) async fn serve(&self, versions: &[&str]) {
        self.apply(&self.definition(versions)).await;
        let cluster = kubepkg_helm::Cluster::new(self.client.clone(), None);
        let version = format!("{}.example.org/{}", self.name, versions.last().unwrap());
        let deadline = Instant::now() + PATIENCE;
        while cluster
            .resource(&version, "Widget")
            .await
            .unwrap()
            .is_none()
        {
            assert!(Instant::now() < deadline, "{version} is not served");
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    pub(crate) fn widget(&self, version: &str) -> Value {
        object(
            &format!("{}.example.org/{version}", self.name),
            "Widget",
            "main",
            json!({}),
        )
    }

    /// A component whose chart has these files.
    pub(crate) fn component_of(&self, name: &str, files: &[(&str, &str)]) -> Value {
        let mut hash = DefaultHasher::new();
        files.hash(&mut hash);
        let chart = format!("chart{}", hash.finish());
        let metadata = format!("apiVersion: v2\nname: {chart}\nversion: 1.0.0\n");
        let files = files
            .iter()
            .copied()
            .chain([("Chart.yaml", metadata.as_str())]);
        self.stage.charts.add_chart(&chart, "1.0.0", files).unwrap();
        json!({"name": name, "install": {"namespace": self.name},
            "chart": {"repository": self.stage.charts.registry_url(), "name": chart, "version": "1.0.0"}})
    }

    /// A component whose chart renders these objects.
    pub(crate) fn component(&self, name: &str, objects: &[&Value]) -> Value {
        let documents: Vec<_> = objects.iter().map(ToString::to_string).collect();
        self.component_of(name, &[("templates/all.yaml", &documents.join("\n---\n"))])
    }

    /// Publishes a rollback-safe version, and creates the Package if it is missing.
    pub(crate) async fn offer(&self, version: &str, components: &[&Value]) {
        let mut source = self.resource("PackageSource");
        source["spec"] = json!({"version": version, "rollback": {"safe": true}, "variants": [{"name": "default", "components": components}]});
        self.apply(&source).await;
        self.configure(json!({})).await;
    }

    /// Merges `patch` into the Package, which is created if it is missing.
    pub(crate) async fn configure(&self, patch: Value) {
        let mut package = self.resource("Package");
        package["spec"] = json!({});
        self.apply(&package).await;
        self.patch(&package, patch).await;
    }

    pub(crate) async fn annotate(&self, key: &str, value: &str) {
        self.configure(json!({"metadata": {"annotations": {key: value}}}))
            .await;
    }

    /// Waits until the newest revision is `revision` and `Ready` has `text` as its reason or in its message.
    pub(crate) async fn reaches(&self, revision: u64, text: &str) {
        let reached = |package: &Value| {
            let mut conditions = package["status"]["conditions"]
                .as_array()
                .into_iter()
                .flatten();
            package["status"]["history"][0]["revision"]
                .as_u64()
                .unwrap_or_default()
                == revision
                && conditions.any(|c| {
                    c["type"] == "Ready"
                        && (c["reason"] == text || c["message"].as_str().unwrap().contains(text))
                })
        };
        self.until(
            &self.resource("Package"),
            &format!("revision {revision}: {text}"),
            reached,
        )
        .await;
    }

    /// Moves to version `<revision>.0.0`, which must succeed as that revision.
    pub(crate) async fn deploy(&self, revision: u64, components: &[&Value]) {
        self.offer(&format!("{revision}.0.0"), components).await;
        self.reaches(revision, DONE).await;
    }

    /// Moves to version `<revision>.0.0`, which must fail and be rolled back.
    pub(crate) async fn fail_upgrade(&self, revision: u64, components: &[&Value]) {
        self.offer(&format!("{revision}.0.0"), components).await;
        self.reaches(revision + 1, "UpgradeRolledBack").await;
    }

    pub(crate) async fn roll_back(&self, revision: u64, to: u64) {
        self.annotate(kubepkg_api::keys::ROLLBACK_TO, &to.to_string())
            .await;
        self.reaches(revision, "RolledBack").await;
    }

    pub(crate) async fn remove(&self) {
        let package = self.resource("Package");
        self.delete(&package).await;
        self.until(&package, "the removal", Value::is_null).await;
    }

    /// The Secrets of the namespace that match a label selector.
    pub(crate) async fn secrets(&self, selector: &str) -> Vec<Value> {
        self.list(
            &object("v1", "Secret", "", json!({})),
            &ListParams::default().labels(selector),
        )
        .await
    }

    /// Asserts that a `LeftBehind` event of the package contains `text`.
    pub(crate) async fn assert_left_behind(&self, text: &str) {
        let like = object(
            "v1",
            "Event",
            "",
            json!({"metadata": {"namespace": "default"}}),
        );
        let selection = ListParams::default().fields(&format!(
            "involvedObject.name={},reason=LeftBehind",
            self.name
        ));
        let events = self.list(&like, &selection).await;
        assert!(
            events
                .iter()
                .any(|event| event["message"].as_str().unwrap().contains(text)),
            "{text}: {events:?}"
        );
    }

    /// Installs a component's chart with Helm itself.
    pub(crate) fn helm_install(&self, component: &Value) {
        let chart = format!(
            "{}/{}",
            self.stage.charts.registry_url(),
            component["chart"]["name"].as_str().unwrap()
        );
        let arguments = [
            "install",
            component["name"].as_str().unwrap(),
            &chart,
            "--version=1.0.0",
            "--plain-http",
            "--create-namespace",
        ];
        self.stage
            .helm_in(&self.name, &arguments)
            .unwrap()
            .ok()
            .unwrap();
    }
}
