//! A new control plane and chart server, and the requests that the benchmark makes.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::Path;
use std::time::Duration;

use futures::{StreamExt as _, TryStreamExt as _};
use kube::ResourceExt as _;
use kube::api::{
    Api, ApiResource, DeleteParams, DynamicObject, GroupVersionKind, Patch, PatchParams,
};
use kube::discovery::{Discovery, Scope};
use kube::runtime::watcher::{Config, Event, watcher};
use kubepkg_sandbox::{ChartServer, ControlPlane, Controllers, Options};
use serde_json::Value;
use tokio::process::{Child, Command};
use tokio::time::{sleep, timeout};

pub(crate) type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// Holds every release.
pub(crate) const NAMESPACE: &str = "default";
const MAX_WAIT: Duration = Duration::from_mins(30);

pub(crate) struct Cluster {
    pub(crate) plane: ControlPlane,
    pub(crate) charts: ChartServer,
    client: kube::Client,
    built_in: Discovery,
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

impl Cluster {
    pub(crate) async fn start() -> Result<Self> {
        let plane = ControlPlane::start(Options::default().controllers(Controllers::Base)).await?;
        Ok(Self {
            built_in: Discovery::new(plane.client()?).run().await?,
            client: plane.client_as("test")?,
            charts: ChartServer::builder().start()?,
            plane,
        })
    }

    fn api(&self, object: &Value) -> Api<DynamicObject> {
        let (api_version, kind) = (text(&object["apiVersion"]), text(&object["kind"]));
        let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
        let id = GroupVersionKind::gvk(group, version, kind);
        let (resource, is_global) = self.built_in.resolve_gvk(&id).map_or_else(
            || (ApiResource::from_gvk(&id), kind.starts_with("Package")),
            |(resource, facts)| (resource, facts.scope == Scope::Cluster),
        );
        if is_global {
            Api::all_with(self.client.clone(), &resource)
        } else {
            let namespace = object["metadata"]["namespace"].as_str();
            Api::namespaced_with(
                self.client.clone(),
                namespace.unwrap_or(NAMESPACE),
                &resource,
            )
        }
    }

    pub(crate) async fn apply(&self, object: &Value) -> Result<()> {
        let name = text(&object["metadata"]["name"]);
        self.api(object)
            .patch(name, &PatchParams::apply("bench"), &Patch::Apply(object))
            .await?;
        Ok(())
    }

    pub(crate) async fn delete(&self, object: &Value) -> Result<()> {
        self.api(object)
            .delete(text(&object["metadata"]["name"]), &DeleteParams::default())
            .await?;
        Ok(())
    }

    /// Applies CRDs and waits until they are established.
    pub(crate) async fn define(&self, crds: &[Value]) -> Result<()> {
        for crd in crds {
            self.apply(crd).await?;
            self.until_all(crd, |live| holds(live, "Established"))
                .await?;
        }
        Ok(())
    }

    /// Waits until `done` is true of every remaining object of the same kind as `like`.
    pub(crate) async fn until_all(
        &self,
        like: &Value,
        done: impl Fn(&Value) -> bool,
    ) -> Result<()> {
        let mut events = watcher(self.api(like), Config::default()).boxed();
        let (mut pending, mut listed) = (BTreeSet::new(), false);
        while !(listed && pending.is_empty()) {
            match timeout(MAX_WAIT, events.try_next())
                .await??
                .ok_or("the watch ended")?
            {
                Event::Init => (pending, listed) = (BTreeSet::new(), false),
                Event::InitDone => listed = true,
                Event::InitApply(object) | Event::Apply(object) if !done(&object.data) => {
                    pending.insert(object.name_any());
                }
                Event::InitApply(object) | Event::Apply(object) | Event::Delete(object) => {
                    pending.remove(&object.name_any());
                }
            }
        }
        Ok(())
    }

    /// Starts a controller as the user `operator`, and gives it time to start its watches.
    pub(crate) async fn spawn(&self, program: &Path, flags: &[&str]) -> Result<Child> {
        let log = self.plane.folder().join(self.plane.unique("controller"));
        let mut child = Command::new(program)
            .args(flags)
            .env("KUBECONFIG", self.plane.identity("operator")?.kubeconfig())
            .stderr(File::create(&log)?)
            .kill_on_drop(true)
            .spawn()?;
        sleep(Duration::from_secs(5)).await;
        match child.try_wait()? {
            Some(_) => Err(std::fs::read_to_string(log)?.into()),
            None => Ok(child),
        }
    }

    pub(crate) fn save_heap_profile(&self, path: &Path) -> Result<()> {
        let mut kubectl = self.plane.command("kubectl", "admin")?;
        kubectl
            .args(["get", "--raw", "/debug/pprof/heap"])
            .stdout(File::create(path)?)
            .status()?;
        Ok(())
    }
}

/// Whether a condition of an object is true.
pub(crate) fn holds(object: &Value, condition: &str) -> bool {
    let mut conditions = object["status"]["conditions"]
        .as_array()
        .into_iter()
        .flatten();
    conditions.any(|found| found["type"] == condition && found["status"] == "True")
}
