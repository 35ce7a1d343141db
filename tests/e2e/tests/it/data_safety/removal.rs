//! A removal deletes everything or says what is left, and always has a way out.

use kubepkg_api::keys;
use serde_json::{Value, json};

use super::case::{Case, DONE, cases, config, hook, job, namespace, object, rejected};

cases!(removal_is_complete: retired_api_version, lost_records, after_failed_upgrade, shipped_crds);
cases!(removal_is_safe_and_never_stuck: broken_delete_hook, hanging_delete_hook, wanted_again, shipped_namespaces);

async fn retired_api_version(case: Case<'_>) {
    let named = |version, name: &str| {
        let mut widget = case.widget(version);
        widget["metadata"]["name"] = name.into();
        widget
    };
    case.serve(&["v1beta1"]).await;
    let old = case.component("old", &[&named("v1beta1", "removed")]);
    case.deploy(
        1,
        &[
            &old,
            &case.component(
                "app",
                &[&named("v1beta1", "kept"), &named("v1beta1", "pruned")],
            ),
        ],
    )
    .await;
    let before = case.uid(&named("v1beta1", "kept")).await;
    case.serve(&["v1beta1", "v1"]).await;
    case.deploy(2, &[&old, &case.component("app", &[&named("v1", "kept")])])
        .await;
    assert_eq!(case.uid(&named("v1", "kept")).await, before);
    assert_eq!(case.uid(&named("v1", "pruned")).await, None);
    case.remove().await;
    assert_eq!(case.uid(&named("v1", "removed")).await, None);
}

async fn lost_records(case: Case<'_>) {
    let role = object(
        "rbac.authorization.k8s.io/v1",
        "ClusterRole",
        &case.name,
        json!({}),
    );
    case.deploy(1, &[&case.component("app", &[&role])]).await;
    // Without a source, the operator does not install the release again.
    case.delete(&case.resource("PackageSource")).await;
    case.delete(&object(
        "v1",
        "Secret",
        "sh.helm.release.v1.app.v1",
        json!({}),
    ))
    .await;
    case.delete(&namespace(&case.name)).await;
    case.remove().await;
    assert_eq!(case.uid(&role).await, None);
}

async fn after_failed_upgrade(case: Case<'_>) {
    let (old, new, mut kept) = (config("old", "1"), config("new", "2"), config("kept", "1"));
    kept["metadata"]["annotations"][keys::HELM_RESOURCE_POLICY] = "keep".into();
    case.configure(json!({"spec": {"upgrade": {"atomic": false}}}))
        .await;
    case.deploy(1, &[&case.component("app", &[&old, &kept])])
        .await;
    case.offer("2.0.0", &[&case.component("app", &[&new, &rejected()])])
        .await;
    case.reaches(2, "UpgradeFailed").await;
    case.remove().await;
    assert_eq!([case.uid(&old).await, case.uid(&new).await], [None, None]);
    case.assert_left_behind("/kept (helm.sh/resource-policy: keep)")
        .await;
}

async fn shipped_crds(case: Case<'_>) {
    let other = Case::new(case.stage, "theirs");
    let (ours, theirs) = (case.definition(&["v1"]), other.definition(&["v1"]));
    case.create(&theirs).await;
    case.configure(json!({"spec": {"crdPolicy": "Delete"}}))
        .await;
    case.deploy(
        1,
        &[&case.component_of(
            "app",
            &[("crds/all.yaml", &format!("{ours}\n---\n{theirs}"))],
        )],
    )
    .await;
    case.remove().await;
    assert_eq!(case.uid(&ours).await, None);
    assert!(case.uid(&theirs).await.is_some());
}

async fn skips_hook(case: &Case<'_>, farewell: Value) {
    let settings = config("app", "1");
    case.deploy(1, &[&case.component("app", &[&settings, &farewell])])
        .await;
    case.delete(&case.resource("Package")).await;
    case.reaches(1, "farewell").await;
    case.reaches(1, "--no-hooks").await;
    case.annotate(keys::NO_HOOKS, "true").await;
    case.remove().await;
    assert_eq!(case.uid(&settings).await, None);
}

async fn broken_delete_hook(case: Case<'_>) {
    skips_hook(&case, hook("pre-delete", job("farewell", "fail"))).await;
}

async fn hanging_delete_hook(case: Case<'_>) {
    skips_hook(&case, hook("post-delete", job("farewell", "never"))).await;
    case.assert_left_behind("/farewell (chart hook)").await;
}

async fn wanted_again(case: Case<'_>) {
    let data = case.claim("data").await;
    let app = case.component(
        "app",
        &[&data, &hook("pre-delete", job("farewell", "never"))],
    );
    // The delete hooks of a release whose volume is kept do not run.
    case.configure(json!({"spec": {"volumePolicy": "Delete"}}))
        .await;
    case.deploy(1, &[&app]).await;
    let before = case.uid(&data).await;
    case.offer("2.0.0", &[]).await;
    case.reaches(2, "kubepkg.dev/no-hooks=true").await;
    case.deploy(3, &[&app]).await;
    assert_eq!(case.uid(&data).await, before);
    case.annotate(keys::NO_HOOKS, "true").await;
    case.offer("4.0.0", &[]).await;
    case.reaches(4, DONE).await;
}

async fn shipped_namespaces(case: Case<'_>) {
    let [mut own, shared, empty] =
        ["", "-shared", "-empty"].map(|suffix| namespace(&format!("{}{suffix}", case.name)));
    own["metadata"]["annotations"]["team"] = "blue".into();
    case.deploy(
        1,
        &[&case.component(
            "app",
            &[
                &own,
                &shared,
                &empty,
                &hook("pre-install", config("hook", "1")),
            ],
        )],
    )
    .await;
    assert_eq!(
        case.get(&own).await["metadata"]["annotations"]["team"],
        "blue"
    );
    let mut theirs = config("theirs", "1");
    theirs["metadata"]["namespace"] = shared["metadata"]["name"].clone();
    case.create(&theirs).await;
    case.remove().await;
    assert!(case.uid(&own).await.is_some() && case.uid(&shared).await.is_some());
    case.assert_left_behind("-shared (contains ConfigMap").await;
    // Other tests on this control plane can make an API unavailable, and then emptiness cannot be shown.
    if case.uid(&empty).await.is_some() {
        case.assert_left_behind("-empty (may contain").await;
    }
}
