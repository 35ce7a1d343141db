//! Health, letting go, retries, platform rollback and atomic plans, through the two programs.

use kube::api::{DeleteParams, ListParams};
use serde_json::{Value, json};

use super::{condition, deployment, kubepkg};
use crate::data_safety::case::{Case, DONE, cases, config, object, rejected};

cases!(a_cluster_can_be_left_alone: lost_pods, orphaned, retried, platform_rollback, atomic_plan);

async fn lost_pods(case: Case<'_>) {
    let (package, mut app) = (case.resource("Package"), deployment("app"));
    app["spec"]["replicas"] = 1.into();
    case.deploy(1, &[&case.component("app", &[&app])]).await;
    let is = |status: &'static str| move |p: &Value| condition(p, "Healthy")["status"] == status;
    case.until(&package, "health", is("True")).await;

    let hold = case.stage.plane.pods().hold(&case.name, "").unwrap();
    let restart = async || {
        let like = object("v1", "Pod", "", json!({}));
        for pod in case.list(&like, &ListParams::default()).await {
            let name = pod["metadata"]["name"].as_str().unwrap();
            case.delete(&object("v1", "Pod", name, json!({}))).await;
        }
    };
    restart().await;
    let sick = case.until(&package, "the failure", is("False")).await;
    let message = condition(&sick, "Healthy")["message"].to_string();
    assert!(message.contains(&format!("{}/app", case.name)), "{message}");
    assert_eq!(condition(&sick, "Ready")["status"], "True");
    let list = case.stage.kubepkg(&["list"]).unwrap().ok().unwrap();
    let row = list.lines().find(|row| row.starts_with(&case.name));
    assert!(row.unwrap().contains("Unhealthy"), "{list}");

    hold.release();
    restart().await;
    case.until(&package, "the recovery", is("True")).await;
}

async fn orphaned(case: Case<'_>) {
    let (package, state) = (case.resource("Package"), config("state", "kept"));
    let app = case.component("app", &[&state]);
    case.deploy(1, &[&app]).await;
    let uid = case.uid(&state).await;
    kubepkg(&case, "remove", &["--orphan", "--yes", "--wait"])
        .ok()
        .unwrap();
    assert!(case.get(&package).await.is_null());
    assert_eq!(case.uid(&state).await, uid);

    // A new Package continues the release.
    case.offer("1.0.0", &[&app]).await;
    let is_ready = |p: &Value| condition(p, "Ready")["reason"] == DONE;
    case.until(&package, "the new Package", is_ready).await;
    case.delete_with(&package, &DeleteParams::orphan()).await;
    case.until(&package, "the deletion", Value::is_null).await;
    assert_eq!(case.uid(&state).await, uid);
}

async fn retried(case: Case<'_>) {
    let state = config("state", "ours");
    case.deploy(1, &[&case.component("app", &[&config("first", "")])])
        .await;
    case.create(&state).await;
    case.offer("2.0.0", &[&case.component("app", &[&state])])
        .await;
    let has_failed = |p: &Value| p["status"]["retry"].is_object();
    case.until(&case.resource("Package"), "the failure", has_failed)
        .await;
    case.delete(&state).await;
    // The operator's own retry is ten minutes away.
    kubepkg(&case, "retry", &["--wait"]).ok().unwrap();
    assert_eq!(version(&case).await, "2.0.0");
}

async fn version(case: &Case<'_>) -> Value {
    case.get(&case.resource("Package")).await["status"]["version"].clone()
}

/// A meta package and its members, the second of which requires the first.
struct Platform<'a> {
    meta: Case<'a>,
    members: [Case<'a>; 2],
}

impl<'a> Platform<'a> {
    fn new(meta: Case<'a>) -> Self {
        let members = ["store", "shop"].map(|name| Case::new(meta.stage, name));
        Self { meta, members }
    }

    /// Installs a version of all three from a file. `extra` is one more object of the second member.
    fn install(&self, version: &str, extra: &Value, flags: &[&str]) -> kubepkg_e2e::Finished {
        let source = |case: &Case<'_>, variant: Value| {
            let mut source = case.resource("PackageSource");
            source["spec"] =
                json!({"version": version, "rollback": {"safe": true}, "variants": [variant]});
            source.to_string()
        };
        let ([store, shop], state) = (&self.members, config("state", version));
        let pins = [store, shop].map(|case| json!({"package": case.name, "version": version}));
        let documents = [
            source(
                store,
                json!({"name": "default", "components": [store.component("app", &[&state])]}),
            ),
            source(
                shop,
                json!({"name": "default", "components": [shop.component("app", &[&state, extra])],
                "requires": [{"package": store.name}]}),
            ),
            source(&self.meta, json!({"name": "default", "requires": pins})),
        ];
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), documents.join("\n---\n")).unwrap();
        let request = format!("{}@{version}", self.meta.name);
        let command = [
            "install",
            &request,
            "-f",
            file.path().to_str().unwrap(),
            "--yes",
            "--wait",
        ];
        self.meta
            .stage
            .kubepkg(&[&command, flags].concat())
            .unwrap()
    }

    async fn assert_ready_at(&self, expected: &str) {
        for case in self.members.iter().chain([&self.meta]) {
            let is_there = |p: &Value| {
                p["status"]["version"] == expected && condition(p, "Ready")["status"] == "True"
            };
            case.until(&case.resource("Package"), expected, is_there)
                .await;
        }
        for case in &self.members {
            let state = case.get(&config("state", "")).await;
            assert_eq!(state["data"]["value"], expected, "{}", case.name);
        }
    }
}

async fn platform_rollback(case: Case<'_>) {
    let (platform, extra) = (Platform::new(case), config("extra", ""));
    for version in ["1.0.0", "2.0.0"] {
        platform.install(version, &extra, &[]).ok().unwrap();
    }
    let history = kubepkg(&platform.meta, "history", &[]).ok().unwrap();
    let plan = kubepkg(&platform.meta, "rollback", &["--wait"]);
    let plan = plan.ok().unwrap();
    for member in &platform.members {
        assert!(history.contains(&member.name), "{history}");
        assert!(plan.contains(&member.name), "{plan}");
        assert_eq!(version(member).await, "1.0.0");
    }
    platform.assert_ready_at("1.0.0").await;

    platform.install("2.0.0", &extra, &[]).ok().unwrap();
    platform.assert_ready_at("2.0.0").await;
}

async fn atomic_plan(case: Case<'_>) {
    let (platform, extra) = (Platform::new(case), config("extra", ""));
    platform.install("1.0.0", &extra, &[]).ok().unwrap();
    let failed = platform.install("2.0.0", &rejected(), &["--atomic"]);
    assert!(failed.ok().is_err());
    platform.assert_ready_at("1.0.0").await;
    let store = &platform.members[0];
    let store = store.get(&store.resource("Package")).await;
    assert_eq!(store["spec"]["version"], "1.0.0");
    assert_eq!(store["status"]["history"][1]["version"], "2.0.0");

    let fixed = platform.install("2.0.1", &extra, &["--atomic"]);
    fixed.ok().unwrap();
    platform.assert_ready_at("2.0.1").await;
}
