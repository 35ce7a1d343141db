//! Referenced values, patches, drift, suspension, diagnosis and diffs.

mod diff;
mod secrets;
mod unattended;

use kube::api::{Patch, PatchParams};
use kubepkg_api::keys;
use kubepkg_e2e::Finished;
use serde_json::{Value, json};

use crate::data_safety::case::{Case, DONE, cases, config, hook, job, object, pod};

cases!(settings_take_effect: referenced_values, patches, drift, suspension, schema_check, failed_hook);

fn kubepkg(case: &Case<'_>, command: &str, flags: &[&str]) -> Finished {
    case.stage
        .kubepkg(&[&[command, &case.name], flags].concat())
        .unwrap()
}

fn deployment(name: &str) -> Value {
    let mut spec = json!({"replicas": 0, "selector": {"matchLabels": {"app": "app"}}, "template": pod("run", "Always")});
    // The server stores these in another form.
    spec["template"]["spec"]["containers"][0]["resources"] = json!({"limits": {"cpu": "1000m"}});
    spec["template"]["spec"]["hostNetwork"] = false.into();
    object("apps/v1", "Deployment", name, json!({"spec": spec}))
}

async fn set_app(case: &Case<'_>, settings: Value) {
    case.configure(json!({"spec": {"components": {"app": settings}}}))
        .await;
}

fn condition(package: &Value, name: &str) -> Value {
    let mut conditions = package["status"]["conditions"]
        .as_array()
        .into_iter()
        .flatten();
    conditions
        .find(|found| found["type"] == name)
        .cloned()
        .unwrap_or_default()
}

const SHOW_VALUES: (&str, &str) = (
    "templates/app.yaml",
    "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: app}\ndata:\n  value: {{ toJson .Values | quote }}",
);

async fn shown(case: &Case<'_>) -> Value {
    serde_json::from_str(
        case.get(&config("app", "")).await["data"]["value"]
            .as_str()
            .unwrap(),
    )
    .unwrap()
}

async fn referenced_values(case: Case<'_>) {
    case.deploy(1, &[&case.component_of("app", &[SHOW_VALUES])])
        .await;
    let references = json!([
        {"kind": "ConfigMap", "name": "shared", "namespace": case.stage.namespace},
        {"kind": "Secret", "name": "login", "valuesKey": "password", "targetPath": "auth.password", "optional": true},
    ]);
    set_app(
        &case,
        json!({"valuesFrom": references, "values": {"size": "inline"}}),
    )
    .await;
    case.reaches(1, "spec.components.app.valuesFrom[0]: ConfigMap")
        .await;
    let data = json!({"values.yaml": "size: shared\nauth: {user: u, password: none}"});
    case.create(&object(
        "v1",
        "ConfigMap",
        "shared",
        json!({"metadata": {"namespace": case.stage.namespace}, "data": data}),
    ))
    .await;
    case.reaches(2, DONE).await;
    for (revision, password) in [(3, "0123"), (4, "a,b={c}")] {
        case.apply(&object(
            "v1",
            "Secret",
            "login",
            json!({"stringData": {"password": password}}),
        ))
        .await;
        case.reaches(revision, DONE).await;
        assert_eq!(
            shown(&case).await,
            json!({"size": "inline", "auth": {"user": "u", "password": password}})
        );
    }
    kubepkg(&case, "install", &["--set=app.size=new", "--yes"])
        .ok()
        .unwrap();
    case.reaches(5, DONE).await;
    assert_eq!(
        shown(&case).await["auth"]["user"],
        "u",
        "--set keeps the references"
    );
}

async fn patches(case: Case<'_>) {
    let patch = |name: &str| json!({"patches": [{"target": {"kind": "ConfigMap", "name": name}, "patch": "data: {value: patched}"}]});
    let value = async |name| case.get(&config(name, "")).await["data"]["value"].take();
    case.deploy(
        1,
        &[&case.component("app", &[&config("a", "1"), &config("b", "1")])],
    )
    .await;
    set_app(&case, patch("a")).await;
    case.reaches(2, DONE).await;
    assert_eq!([value("a").await, value("b").await], ["patched", "1"]);
    case.roll_back(3, 1).await;
    assert_eq!(value("a").await, "1");
    set_app(&case, patch("typo")).await;
    case.reaches(5, "the chart's ConfigMap objects are [a, b]")
        .await;
}

/// Scales `web` by hand, `scaled` as a controller does, and `targeted` by hand under an autoscaler.
async fn scale_up(case: &Case<'_>) {
    let deployments = kube::Api::<k8s_openapi::api::apps::v1::Deployment>::namespaced(
        case.stage.plane.client().unwrap(),
        &case.name,
    );
    for (name, manager) in [
        ("web", "kubectl"),
        ("scaled", "kube-controller-manager"),
        ("targeted", "kubectl"),
    ] {
        let params = PatchParams {
            field_manager: Some(manager.to_owned()),
            ..PatchParams::default()
        };
        deployments
            .patch_scale(
                name,
                &params,
                &Patch::Merge(json!({"spec": {"replicas": 1}})),
            )
            .await
            .unwrap();
    }
    let spec = json!({"maxReplicas": 3, "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "targeted"}});
    case.create(&object(
        "autoscaling/v2",
        "HorizontalPodAutoscaler",
        "targeted",
        json!({"spec": spec}),
    ))
    .await;
}

async fn drift(case: Case<'_>) {
    let [web, scaled, targeted] = ["web", "scaled", "targeted"].map(deployment);
    let [deleted, extended, ignored] =
        ["deleted", "extended", "ignored"].map(|name| config(name, "1"));
    let secret = object(
        "v1",
        "Secret",
        "login",
        json!({"stringData": {"password": "one"}}),
    );
    let mut done = job("done", "run");
    done["spec"]["completions"] = 0.into();
    case.deploy(
        1,
        &[&case.component(
            "app",
            &[
                &web, &scaled, &targeted, &deleted, &extended, &ignored, &secret, &done,
            ],
        )],
    )
    .await;

    scale_up(&case).await;
    case.patch(
        &scaled,
        json!({"spec": {"template": {"spec": {"hostNetwork": true}}}}),
    )
    .await;
    case.patch(&extended, json!({"data": {"theirs": "1"}}))
        .await;
    case.patch(
        &ignored,
        json!({"data": {"value": "2"}, "metadata": {"annotations": {keys::DRIFT: "ignore"}}}),
    )
    .await;
    case.patch(&secret, json!({"stringData": {"password": "two"}}))
        .await;
    case.delete(&deleted).await;
    case.delete(&done).await;

    let reports = async |reason: Value| {
        let package = case
            .until(&case.resource("Package"), "a drift check", |live| {
                condition(live, keys::DRIFTED)["reason"] == reason
            })
            .await;
        condition(&package, keys::DRIFTED)["message"]
            .to_string()
            .replace(&format!("{}/", case.name), "")
    };
    case.annotate(keys::REQUESTED_AT, "1").await;
    assert_eq!(
        reports("DriftDetected".into()).await,
        r#""Secret login: data.password; ConfigMap deleted: deleted; Deployment web: spec.replicas; Deployment scaled: spec.template.spec.hostNetwork""#
    );
    assert!(
        case.get(&deleted).await.is_null(),
        "nothing is corrected by default"
    );
    case.configure(json!({"spec": {"driftPolicy": "Correct"}}))
        .await;
    reports("DriftCorrected".into()).await;
    for (object, pointer, expected) in [
        (&web, "/spec/replicas", json!(0)),
        (&scaled, "/spec/replicas", json!(1)),
        (&targeted, "/spec/replicas", json!(1)),
        (&deleted, "/data/value", json!("1")),
        (&extended, "/data/theirs", json!("1")),
        (&ignored, "/data/value", json!("2")),
        (&secret, "/data/password", json!("b25l")),
    ] {
        assert_eq!(
            case.get(object).await.pointer(pointer),
            Some(&expected),
            "{object}"
        );
    }
    case.annotate(keys::REQUESTED_AT, "2").await;
    reports("NoDrift".into()).await;
    case.configure(json!({"spec": {"driftPolicy": "Ignore"}}))
        .await;
    reports(Value::Null).await;
    case.reaches(1, DONE).await;
}

async fn suspension(case: Case<'_>) {
    let version = |value| case.component("app", &[&config("app", value)]);
    case.deploy(1, &[&version("1")]).await;
    for changed in [json!([case.name]), json!([])] {
        let output = kubepkg(&case, "suspend", &["--wait", "-ojson"])
            .ok()
            .unwrap();
        assert_eq!(
            serde_json::from_str::<Value>(&output).unwrap()["changed"],
            changed
        );
    }
    case.offer("2.0.0", &[&version("2")]).await;
    case.reaches(1, "changes are pending").await;
    assert_eq!(
        case.stage.ready(&case.name).unwrap(),
        format!("True {DONE}")
    );
    assert!(
        kubepkg(&case, "install", &["--set=app.a=b", "--yes"])
            .err
            .contains("is suspended")
    );
    assert!(
        kubepkg(&case, "plan", &["--diff"])
            .out
            .contains(r#"~ data.value: "1" -> "2""#)
    );
    kubepkg(&case, "resume", &["--wait"]).ok().unwrap();
    assert_eq!(case.get(&config("app", "")).await["data"]["value"], "2");

    kubepkg(&case, "suspend", &[]).ok().unwrap();
    case.roll_back(3, 1).await;
    for command in ["resume", "suspend"] {
        kubepkg(&case, command, &["--wait"]).ok().unwrap();
        case.reaches(3, "RolledBack").await;
    }
    case.remove().await;
    assert!(case.get(&config("app", "")).await.is_null());
}

async fn schema_check(case: Case<'_>) {
    let schema =
        json!({"properties": {"replicas": {"type": "integer"}}, "additionalProperties": false})
            .to_string();
    case.deploy(
        1,
        &[&case.component_of("app", &[SHOW_VALUES, ("values.schema.json", &schema)])],
    )
    .await;
    for (assignment, message) in [
        ("app.replicas=many", "'/replicas': got string, want integer"),
        ("app.replica=1", "'replica' not allowed"),
    ] {
        let refused = kubepkg(&case, "install", &["--yes", "--set", assignment]);
        assert!(
            refused.code == 1 && refused.err.contains(message),
            "{refused:?}"
        );
    }
    assert!(case.get(&case.resource("Package")).await["spec"]["components"].is_null());
    kubepkg(
        &case,
        "install",
        &["--yes", "--wait", "--set=app.replicas=2"],
    )
    .ok()
    .unwrap();
}

async fn failed_hook(case: Case<'_>) {
    case.deploy(1, &[&case.component("app", &[&config("app", "1")])])
        .await;
    let migrate = hook("pre-upgrade", job("migrate", "fail"));
    case.fail_upgrade(
        2,
        &[&case.component("app", &[&config("app", "2"), &migrate])],
    )
    .await;
    let tree = kubepkg(&case, "status", &[]).ok().unwrap();
    assert!(
        tree.contains(&format!("└─ Pod {}/migrate-", case.name))
            && tree.contains("exited with code"),
        "{tree}"
    );
}
