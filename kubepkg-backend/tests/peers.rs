//! The real delivery tools and their CRDs on a real API server. Run with `cargo xtask peers`.
#![expect(deprecated, reason = "these tests also cover the released trait")]
#![cfg(test)]

#[path = "it/backends/scripted.rs"]
#[expect(dead_code, reason = "shared with the regular tests")]
mod scripted;
#[path = "it/backends/site.rs"]
mod site;

use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::time::Duration;

use kube::api::{ApiResource, GroupVersionKind, ListParams};
use kubepkg_api::HealthCheckExpr;
use kubepkg_backend::gitops::{ArgoOptions, FluxOptions, Release};
use kubepkg_backend::{Backend, BackendError, Outcome, Rollout};
use kubepkg_sandbox::{ControlPlane, Options};
use serde_json::json;

use self::scripted::{KINDS, conforms};
use self::site::{Site, chart, crd};

fn path(variable: &str) -> PathBuf {
    std::env::var_os(variable)
        .unwrap_or_else(|| panic!("set {variable}"))
        .into()
}

fn free_address() -> SocketAddr {
    TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap()
}

/// A control plane with the CRDs of Flux and Argo CD, one in each file of `KUBEPKG_PEER_CRDS`.
async fn plane() -> (ControlPlane, Site) {
    let plane = ControlPlane::start(Options::default()).await.unwrap();
    let site = Site::on(&plane).await;
    for file in path("KUBEPKG_PEER_CRDS").read_dir().unwrap() {
        site.apply(&kubepkg_yaml::load(&std::fs::read(file.unwrap().path()).unwrap()).unwrap())
            .await
            .unwrap();
    }
    let served = async {
        for kind in KINDS {
            while site.api(kind).list(&ListParams::default()).await.is_err() {
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
        }
    };
    tokio::time::timeout(Duration::from_mins(1), served)
        .await
        .expect("a CRD is missing");
    (plane, site)
}

async fn settle(call: impl AsyncFn() -> Result<Outcome, BackendError>) -> Outcome {
    for _ in 0..600 {
        match call().await {
            Ok(Outcome::Waiting { .. }) | Err(BackendError::Unavailable { .. }) => {
                tokio::time::sleep(Duration::from_millis(500)).await;
            }
            settled => return settled.unwrap(),
        }
    }
    call().await.unwrap()
}

/// A chart's CRDs outlive an upgrade that drops one, and the release.
async fn keeps_crds(site: &Site, backend: &dyn Backend) {
    let group = format!("{}.test", site.namespace);
    let crds = [
        ("templates", "Kept"),
        ("crds", "Plain"),
        ("templates", "Dropped"),
    ]
    .map(|(directory, kind)| {
        (
            format!("{directory}/{kind}.yaml"),
            crd(&ApiResource::from_gvk(&GroupVersionKind::gvk(
                &group, "v1", kind,
            )))
            .to_string(),
        )
    });
    for (revision, count) in [(2, 3), (3, 2)] {
        site.server
            .add_chart(
                "conformance",
                &format!("{revision}.0.0"),
                crds[..count].to_vec(),
            )
            .unwrap();
        let component = site.component(revision);
        let outcome = settle(async || backend.apply(&component).await).await;
        assert!(matches!(outcome, Outcome::Ready { .. }), "{outcome:?}");
    }
    let target = site.component(3).target;
    let objects = backend.objects(&target.placement).await.unwrap();
    assert!(
        objects
            .iter()
            .any(|object| object["metadata"]["name"] == format!("kepts.{group}")),
        "{objects:?}"
    );
    assert_eq!(
        settle(async || backend.uninstall(&target).await).await,
        Outcome::Gone
    );
    for plural in ["kepts", "plains", "droppeds"] {
        let live = site
            .api("CustomResourceDefinition")
            .get(&format!("{plural}.{group}"))
            .await
            .unwrap();
        assert_eq!(live.metadata.deletion_timestamp, None);
    }
}

#[tokio::test]
async fn crds_accept_the_generated_objects() {
    let (_plane, site) = plane().await;
    conforms(&site, site.server.registry_url(), Site::argo).await;
    let (mut flux, mut argo, component) = (
        FluxOptions::default(),
        ArgoOptions::default(),
        site.component(1),
    );
    (flux.secret, argo.namespace) = (Some("login".into()), site.namespace.clone());
    for repository in [site.server.registry_url(), site.server.repository_url()] {
        let mut release = Release::new(
            "shop",
            component.target.placement.clone(),
            chart(repository, "1.0.0"),
        );
        (release.plain_http, release.manifest) = (true, Some(component.chart_digest.clone()));
        (release.values, release.depends_on) =
            (component.values.clone(), vec![release.placement.clone()]);
        release.health_checks.push(HealthCheckExpr {
            api_version: "v1".into(),
            kind: "Pod".into(),
            current: "true".into(),
            ..Default::default()
        });
        for object in release
            .flux_sources(&flux)
            .into_iter()
            .chain([release.flux_release(), release.argo_application(&argo)])
        {
            site.apply(&object).await.unwrap();
        }
    }
}

#[tokio::test]
async fn flux_conforms() {
    let ((plane, site), storage) = (plane().await, tempfile::tempdir().unwrap());
    let address = free_address();
    let start = |variable, flags: &[String]| {
        let mut command = tokio::process::Command::new(path(variable));
        command
            .args([
                "--metrics-addr=0",
                "--health-addr=0",
                "--log-level=error",
                "--requeue-dependency=1s",
            ])
            .args(flags);
        command
            .env("KUBECONFIG", plane.kubeconfig())
            .kill_on_drop(true)
            .spawn()
            .unwrap()
    };
    let flags = [
        format!("--storage-path={}", storage.path().display()),
        format!("--storage-addr={address}"),
        format!("--storage-adv-addr={address}"),
    ];
    let _controllers = [
        start("KUBEPKG_SOURCE_CONTROLLER", &flags),
        // The suite replaces a revision that waits for a claim which is never bound.
        start(
            "KUBEPKG_HELM_CONTROLLER",
            &["--feature-gates=CancelHealthCheckOnNewRevision=true".to_owned()],
        ),
    ];
    for repository in [site.server.registry_url(), site.server.repository_url()] {
        site.suite(repository).check(|| site.flux()).await.unwrap();
    }
    keeps_crds(&site, &site.flux()).await;
    applies_patches(&site, &site.flux()).await;
}

async fn applies_patches(site: &Site, backend: &dyn Backend) {
    let component = site.component(1);
    let mut rollout = Rollout::standalone(&component.target);
    let patches = json!([
        {"target": {"kind": "ConfigMap", "name": "web"}, "patch": "data: {a: null, merged: 'yes'}"},
        {"target": {"kind": "ConfigMap"}, "patch": "- {op: add, path: /data/added, value: 'yes'}"},
        {"target": {"kind": "ConfigMap", "name": "w.b"}, "patch": "data: {pattern: 'yes'}"},
    ]);
    rollout.patches = serde_json::from_value(patches).unwrap();
    let outcome = settle(async || backend.apply_in(&rollout, &component).await).await;
    assert!(matches!(outcome, Outcome::Ready { .. }), "{outcome:?}");
    assert_eq!(
        site.api("ConfigMap").get("web").await.unwrap().data["data"],
        json!({"merged": "yes", "added": "yes"})
    );
}

/// The settings that Argo CD's installation manifests and API server would create, and the plain-HTTP registry.
fn configure_argo(plane: &ControlPlane, site: &Site, directory: &std::path::Path) {
    let metadata =
        |name: &str| json!({"name": name, "labels": {"app.kubernetes.io/part-of": "argocd"}});
    let project = json!({"sourceRepos": ["*"], "destinations": [{"server": "*", "namespace": "*"}], "clusterResourceWhitelist": [{"group": "*", "kind": "*"}]});
    let registry =
        json!({"type": "oci", "url": site.server.registry_url(), "insecureOCIForceHttp": "true"});
    let objects = json!({"apiVersion": "v1", "kind": "List", "items": [
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata("argocd-cm")},
        {"apiVersion": "v1", "kind": "Secret", "metadata": metadata("argocd-secret"), "stringData": {"server.secretkey": "test"}},
        {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "registry", "labels": {"argocd.argoproj.io/secret-type": "repo-creds"}}, "stringData": registry},
        {"apiVersion": "argoproj.io/v1alpha1", "kind": "AppProject", "metadata": metadata("default"), "spec": project},
    ]});
    let file = directory.join("settings.json");
    std::fs::write(&file, objects.to_string()).unwrap();
    let mut kubectl = plane.command("kubectl", "admin").unwrap();
    assert!(
        kubectl
            .args(["create", "--namespace", &site.namespace, "--filename"])
            .arg(file)
            .status()
            .unwrap()
            .success()
    );
}

#[tokio::test]
async fn argo_conforms() {
    let ((plane, site), home) = (plane().await, tempfile::tempdir().unwrap());
    configure_argo(&plane, &site, home.path());
    let (redis, repositories) = (free_address(), free_address());
    let start = |variable, role, flags: String| {
        let mut command = tokio::process::Command::new(path(variable));
        command
            .args(flags.split(' '))
            .current_dir(home.path())
            .envs([
                ("ARGOCD_BINARY_NAME", role),
                ("ARGOCD_FAKE_IN_CLUSTER", "true"),
                ("ARGOCD_GPG_ENABLED", "false"),
            ])
            .envs(["HOME", "TMPDIR", "ARGOCD_PLUGINSOCKFILEPATH"].map(|name| (name, home.path())))
            .env("ARGOCD_ASK_PASS_SOCK", home.path().join("askpass"))
            .env(
                "PATH",
                format!("{}:/usr/bin:/bin", plane.assets().folder().display()),
            )
            .env("KUBECONFIG", plane.kubeconfig());
        command.kill_on_drop(true).spawn().unwrap()
    };
    let common = format!("--redis={redis} --metrics-port=0 --loglevel=error");
    let _programs = [
        start(
            "KUBEPKG_REDIS",
            "",
            format!(
                "--bind 127.0.0.1 --port {} --loglevel warning",
                redis.port()
            ),
        ),
        start(
            "KUBEPKG_ARGOCD",
            "argocd-repo-server",
            format!(
                "{common} --disable-tls --client-ca-path= --address=127.0.0.1 --metrics-address=127.0.0.1 --port={}",
                repositories.port()
            ),
        ),
        start(
            "KUBEPKG_ARGOCD",
            "argocd-application-controller",
            format!(
                "{common} --repo-server-plaintext --repo-server={repositories} --namespace={}",
                site.namespace
            ),
        ),
    ];
    site.suite(site.server.registry_url())
        .check(|| site.argo())
        .await
        .unwrap();
    keeps_crds(&site, &site.argo()).await;
}

#[tokio::test]
async fn nelm_conforms() {
    let plane = ControlPlane::shared().await.unwrap();
    let site = Site::on(plane).await;
    let backend = || site.werf(&path("KUBEPKG_NELM"), plane.kubeconfig().as_ref());
    site.suite(site.server.registry_url())
        .check(backend)
        .await
        .unwrap();
    keeps_crds(&site, &backend()).await;
}
