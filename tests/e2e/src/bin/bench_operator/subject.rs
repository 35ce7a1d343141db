//! What is measured: how each subject starts, is asked for a version, and reports it.

use std::net::TcpListener;
use std::path::{Path, PathBuf};

use kubepkg_api::{ApiGroup, crd};
use serde_json::{Value, json};
use tokio::process::Child;

use crate::cluster::{Cluster, NAMESPACE, Result, holds};
use crate::workload::{Package, VERSIONS};

pub(crate) const WORKERS: usize = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Subject {
    /// A client that writes only the objects and a release record
    Plain,
    /// The operator with the helm backend
    Kubepkg,
    /// Flux's source and helm controllers
    Flux,
}

fn peer(variable: &str) -> Result<PathBuf> {
    Ok(std::env::var_os(variable)
        .ok_or(format!("set {variable}"))?
        .into())
}

fn read_crds(directory: &Path) -> Result<Vec<Value>> {
    directory
        .read_dir()?
        .map(|file| Ok(kubepkg_yaml::load(&std::fs::read(file?.path())?)?))
        .collect()
}

fn object(api_version: &str, kind: &str, name: &str, spec: &Value) -> Value {
    json!({"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, "spec": spec})
}

fn package(name: &str) -> Value {
    object("kubepkg.dev/v1", "Package", name, &json!({}))
}

fn helm_release(name: &str, spec: &Value) -> Value {
    object("helm.toolkit.fluxcd.io/v2", "HelmRelease", name, spec)
}

impl Subject {
    pub(crate) fn is_available(self) -> bool {
        self != Self::Flux || peer("KUBEPKG_HELM_CONTROLLER").is_ok()
    }

    /// Its name in the audit log.
    pub(crate) fn user(self) -> &'static str {
        if self == Self::Plain {
            "test"
        } else {
            "operator"
        }
    }

    pub(crate) async fn start(
        self,
        cluster: &Cluster,
        operator: &Path,
        crds: Option<&Path>,
    ) -> Result<Vec<Child>> {
        match self {
            Self::Plain => Ok(Vec::new()),
            Self::Kubepkg => Ok(vec![start_operator(cluster, operator, crds).await?]),
            Self::Flux => start_flux(cluster).await,
        }
    }

    /// Asks for a version of one package, or for its removal. Only the plain client needs its `objects`.
    pub(crate) async fn request(
        self,
        cluster: &Cluster,
        one: &Package,
        objects: &[Value],
        version: Option<&str>,
    ) -> Result<()> {
        let (name, chart) = (&one.name, &one.chart);
        let requires = |key: &str| {
            one.requires
                .iter()
                .map(|other| json!({key: other}))
                .collect::<Value>()
        };
        match (self, version) {
            (Self::Plain, _) => write_directly(cluster, name, objects, version).await,
            (Self::Kubepkg, None) => cluster.delete(&package(name)).await,
            (Self::Kubepkg, Some(version)) => {
                let (repository, digest) = (
                    cluster.charts.repository_url(),
                    cluster.charts.digest(chart, version),
                );
                let component = json!({
                    "name": "main",
                    "chart": {"repository": repository, "name": chart, "version": version, "digest": digest},
                    "install": {"namespace": NAMESPACE, "releaseName": name},
                });
                let variant = json!({"name": "default", "requires": requires("package"), "components": [component]});
                let spec =
                    json!({"version": version, "rollback": {"safe": true}, "variants": [variant]});
                cluster
                    .apply(&object("kubepkg.dev/v1", "PackageSource", name, &spec))
                    .await?;
                if version == VERSIONS[0] {
                    cluster.apply(&package(name)).await?;
                }
                Ok(())
            }
            (Self::Flux, None) => cluster.delete(&helm_release(name, &Value::Null)).await,
            (Self::Flux, Some(version)) => {
                let chart = json!({"chart": chart, "version": version, "sourceRef": {"kind": "HelmRepository", "name": "charts"}});
                let spec = json!({"interval": "1h", "chart": {"spec": chart}, "dependsOn": requires("name")});
                cluster.apply(&helm_release(name, &spec)).await
            }
        }
    }

    /// Waits until every package is ready at this version, or gone.
    pub(crate) async fn wait(self, cluster: &Cluster, version: Option<&str>) -> Result<()> {
        let (like, pointer) = match self {
            Self::Plain => return Ok(()),
            Self::Kubepkg => (package(""), "/status/version"),
            Self::Flux => (
                helm_release("", &Value::Null),
                "/status/history/0/chartVersion",
            ),
        };
        let done = |live: &Value| {
            version.is_some()
                && live.pointer(pointer).and_then(Value::as_str) == version
                && holds(live, "Ready")
        };
        cluster.until_all(&like, done).await
    }
}

async fn start_operator(
    cluster: &Cluster,
    program: &Path,
    directory: Option<&Path>,
) -> Result<Child> {
    let crds: std::result::Result<Vec<_>, _> = crd::crds(&ApiGroup::default())
        .iter()
        .map(crd::to_json)
        .collect();
    cluster
        .define(&directory.map_or(Ok(crds?), read_crds)?)
        .await?;
    let flags = [
        "--metrics-bind-address=0",
        "--health-probe-bind-address=0",
        "--recheck-interval=1h",
        &format!("--package-workers={WORKERS}"),
        &format!("--cache-dir={}/cache", cluster.plane.folder().display()),
    ];
    cluster.spawn(program, &flags).await
}

async fn start_flux(cluster: &Cluster) -> Result<Vec<Child>> {
    let mut crds = read_crds(&peer("KUBEPKG_PEER_CRDS")?)?;
    crds.retain(|crd| crd["spec"]["group"] != "argoproj.io");
    cluster.define(&crds).await?;
    let spec = json!({"interval": "1h", "url": cluster.charts.repository_url()});
    cluster
        .apply(&object(
            "source.toolkit.fluxcd.io/v1",
            "HelmRepository",
            "charts",
            &spec,
        ))
        .await?;
    let (address, storage) = (
        TcpListener::bind("127.0.0.1:0")?.local_addr()?,
        cluster.plane.folder().join("storage"),
    );
    std::fs::create_dir(&storage)?;
    let common = [
        "--metrics-addr=0",
        "--health-addr=0",
        "--requeue-dependency=1s",
        &format!("--concurrent={WORKERS}"),
    ];
    let storage: [&str; 3] = [
        &format!("--storage-path={}", storage.display()),
        &format!("--storage-addr={address}"),
        &format!("--storage-adv-addr={address}"),
    ];
    Ok(vec![
        cluster
            .spawn(
                &peer("KUBEPKG_SOURCE_CONTROLLER")?,
                &[&common[..], &storage].concat(),
            )
            .await?,
        cluster
            .spawn(&peer("KUBEPKG_HELM_CONTROLLER")?, &common)
            .await?,
    ])
}

/// The fewest writes that Helm's record format allows: the objects, and the record before and after them.
async fn write_directly(
    cluster: &Cluster,
    name: &str,
    objects: &[Value],
    version: Option<&str>,
) -> Result<()> {
    let record = |version: &str, status: &str| {
        let metadata = json!({"name": format!("{name}.{version}"), "labels": {"status": status}});
        json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": {"release": "x".repeat(2000)}})
    };
    let Some(version) = version else {
        let records = VERSIONS.map(|version| record(version, ""));
        for object in objects
            .iter()
            .chain(&records)
            .filter(|object| object["kind"] != "CustomResourceDefinition")
        {
            cluster.delete(object).await?;
        }
        return Ok(());
    };
    let superseded = (version != VERSIONS[0]).then(|| record(VERSIONS[0], "superseded"));
    let (before, after) = (record(version, "pending"), record(version, "deployed"));
    for object in [&before]
        .into_iter()
        .chain(objects)
        .chain(&superseded)
        .chain([&after])
    {
        cluster.apply(object).await?;
    }
    Ok(())
}
