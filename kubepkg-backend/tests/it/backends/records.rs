//! What release records tell, and which of them stay.

use std::time::Duration;

use kubepkg_backend::v2::{Backend, ResumeRequest};
use kubepkg_backend::{Outcome, Redactor};
use serde_json::json;

use super::package::{Package, annotated, config, object, site};
use crate::stage::{Stage, ready, settle, waiting};

#[tokio::test]
async fn a_reused_revision_number_with_other_content_is_applied() {
    let site = site().await;
    let mut app = Package::new(&site, "app");
    app.deploy(&[config("one")]).await;
    app.component.target.revision = 0;
    app.deploy(&[config("two")]).await;
    assert_eq!(
        site.get("ConfigMap", "settings").await["data"]["value"],
        "two"
    );
    assert_eq!(ready(&app.apply().await), 2);
    assert_eq!(app.state().await.version.as_deref(), Some("1.0.0+build"));
}

#[tokio::test]
async fn a_new_package_continues_a_release_that_was_let_go() {
    let site = site().await;
    let mut app = Package::new(&site, "app");
    app.deploy(&[config("one")]).await;
    let uid = site.uid("ConfigMap", "settings").await;
    for (name, adopt) in [("app", false), ("renamed", true)] {
        let mut next = Package::new(&site, "app");
        (next.rollout.package, next.rollout.uid, next.component.adopt) =
            (name.into(), format!("new-{name}"), adopt);
        (next.component.target.package, next.component.target.uid) =
            (name.into(), next.rollout.uid.clone());
        next.deploy(&[config(name)]).await;
        assert_eq!(site.uid("ConfigMap", "settings").await, uid);
    }
}

#[tokio::test]
async fn the_history_limit_spares_protected_revisions() {
    let site = site().await;
    let mut app = Package::new(&site, "app");
    (app.component.history, app.rollout.protected) = (2, [1].into());
    for _ in 0..5 {
        app.deploy(&[]).await;
    }
    assert_eq!(app.state().await.state.restorable, [1, 4, 5]);
}

#[tokio::test]
async fn a_running_hook_is_reported_and_a_new_timeout_applies_to_it() {
    let site = site().await;
    let mut app = Package::new(&site, "app");
    app.deploy(&[]).await;
    let pod = json!({"metadata": {"annotations": {"sandbox.kubepkg.dev/ready-after": "600s"}},
        "spec": {"restartPolicy": "Never", "containers": [{"name": "main", "image": "example.org/migrate:1"}]}});
    app.render(&[annotated(
        object("Job", "migrate", json!({"spec": {"template": pod}})),
        "helm.sh/hook",
        "pre-upgrade",
    )]);
    waiting(&app.backend.apply(app.request()).await.unwrap());
    assert_eq!(
        app.state().await.running_hook.as_deref(),
        Some("Job default/migrate")
    );
    app.component.target.timeout = Duration::ZERO;
    let resumed = Package::new(&site, "app")
        .backend
        .resume(ResumeRequest::new(&app.rollout, &app.component.target))
        .await;
    assert!(
        matches!(resumed, Ok(Some(Outcome::Failed { .. }))),
        "{resumed:?}"
    );
    assert_eq!(app.state().await.running_hook, None);
}

#[tokio::test]
async fn a_diff_masks_a_value_that_was_secret_when_it_was_applied() {
    let site = site().await;
    let mut app = Package::new(&site, "app");
    app.component.values = serde_json::from_value(json!({"password": "plum-tree"})).unwrap();
    app.rollout.secrets.add(&app.component.values);
    app.deploy(&[config("{{ .Values.password }}")]).await;
    (app.rollout.secrets, app.component.values["password"]) =
        (Redactor::default(), "public".into());
    let diff = app
        .backend
        .diff(
            &app.rollout,
            &[(app.rollout.clone(), app.component.clone())],
        )
        .await
        .unwrap();
    assert_eq!(diff[0].fields[0].before, Some(Redactor::MASK.into()));
    app.deploy(&[config("public")]).await;
    let diff = app
        .backend
        .diff_rollback(&app.rollout, &[(app.component.target.clone(), 1)])
        .await
        .unwrap();
    assert_eq!(diff[0].fields[0].after, Some(Redactor::MASK.into()));
}

#[tokio::test]
async fn operations_of_the_helm_program_are_reported_and_can_be_undone() {
    let stage = Stage::new().await;
    let component = |revision, version| stage.component(revision, version, json!({"replicas": 0}));
    ready(&stage.apply(&component(1, "1.0.0")).await);
    let app = Package {
        backend: stage.restarted(),
        rollout: kubepkg_backend::Rollout::standalone(&stage.target(2)),
        component: component(2, "2.0.0"),
    };
    let chart = format!("{}/web", stage.server.registry_url());
    for (command, restored) in [
        (vec!["rollback", "web", "1"], Some(1)),
        (
            vec!["upgrade", "web", &chart, "--version=1.0.0", "--plain-http"],
            None,
        ),
    ] {
        ready(&settle(|| app.backend.apply(app.request())).await);
        assert_eq!(app.state().await.external, None);
        let output = stage.helm(&command);
        assert!(output.status.success(), "{output:?}");
        let external = app.state().await.external.unwrap();
        assert_eq!(
            (external.package_revision, &*external.chart_version),
            (restored, "1.0.0")
        );
    }
    ready(&app.apply().await);
    assert_eq!(stage.config().await.unwrap()["version"], "2.0.0");
}
