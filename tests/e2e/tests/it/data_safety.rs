//! Retries, adoption, moves and restores never lose an object.

pub(crate) mod case;
mod convergence;
mod removal;

use kube::api::ListParams;
use kubepkg_api::keys;
use serde_json::{Value, json};

use case::{Case, DONE, cases, config, hook, job, namespace, rejected};

cases!(retries_and_restores_keep_claims: retried_install, retry_over_foreign, rolled_back_claims, restored_from_backup);
cases!(adoption_is_limited_and_reversible: adoption_is_used_up, failed_adoption, abandoned_adoption);
cases!(objects_move_between_components: moves_both_ways, failed_move, renamed, namespace_changes, rendered_twice, hook_and_back);

async fn retried_install(case: Case<'_>) {
    let (data, scratch) = (
        case.claim("data").await,
        hook("pre-install", case.claim("scratch").await),
    );
    let import = |fate| {
        let mut import = hook("post-install", job("import", fate));
        import["metadata"]["annotations"]["helm.sh/hook-delete-policy"] = "hook-succeeded".into();
        import
    };
    let leftover = config("leftover", "1");
    case.offer(
        "1.0.0",
        &[&case.component("app", &[&data, &scratch, &leftover, &import("fail")])],
    )
    .await;
    case.reaches(1, "failed post-install").await;
    let before = [
        case.uid(&data).await.unwrap(),
        case.uid(&scratch).await.unwrap(),
    ];
    let first_run = case.uid(&import("fail")).await;
    case.annotate(keys::RETRY, "1").await;
    case.reaches(2, "failed post-install").await;
    assert_ne!(
        case.uid(&import("fail")).await,
        first_run,
        "the hook ran again"
    );
    case.deploy(
        3,
        &[&case.component("app", &[&data, &scratch, &import("run")])],
    )
    .await;
    assert_eq!(
        [case.uid(&data).await, case.uid(&scratch).await],
        before.map(Some)
    );
    assert_eq!(case.uid(&leftover).await, None);
}

async fn retry_over_foreign(case: Case<'_>) {
    let theirs = config("shared", "theirs");
    case.create(&namespace(&case.name)).await;
    case.create(&theirs).await;
    case.offer(
        "1.0.0",
        &[&case.component("app", &[&config("shared", "ours")])],
    )
    .await;
    case.reaches(1, "kubepkg.dev/adopt=true").await;
    case.annotate(keys::RETRY, "1").await;
    case.reaches(2, "UpgradeFailed").await;
    case.remove().await;
    assert_eq!(case.get(&theirs).await["data"], theirs["data"]);
}

async fn rolled_back_claims(case: Case<'_>) {
    let (old, new, extra) = (
        case.claim("old").await,
        case.claim("new").await,
        case.claim("extra").await,
    );
    let settings = config("settings", "2");
    case.deploy(1, &[&case.component("app", &[&old])]).await;
    let before = case.uid(&old).await;
    case.fail_upgrade(
        2,
        &[
            &case.component("app", &[&new, &settings]),
            &case.component("more", &[&extra, &rejected()]),
        ],
    )
    .await;
    assert_eq!(case.uid(&old).await, before);
    assert!(case.uid(&new).await.is_some() && case.uid(&extra).await.is_some());
    assert_eq!(case.uid(&settings).await, None);
    case.assert_left_behind("/extra (may hold data)").await;
    case.remove().await;
    for claim in [old, new, extra] {
        assert_eq!(case.get(&claim).await, Value::Null);
    }
    assert!(case.secrets("owner").await.is_empty());
}

async fn restored_from_backup(case: Case<'_>) {
    let (base, mut settings) = (config("base", "1"), config("app", "4"));
    settings["data"]["added"] = "4".into();
    let unchanged = case.component("base", &[&base]);
    case.deploy(
        1,
        &[&unchanged, &case.component("app", &[&config("app", "1")])],
    )
    .await;
    case.fail_upgrade(2, &[&unchanged, &case.component("app", &[&rejected()])])
        .await;
    case.deploy(4, &[&unchanged, &case.component("app", &[&settings])])
        .await;
    let selection = ListParams::default().labels(&format!("{}={}", keys::PACKAGE_LABEL, case.name));
    let revisions = case
        .list(&case.resource("PackageRevision"), &selection)
        .await;
    let mut backup = case.secrets("owner=helm").await;
    for secret in &mut backup {
        (secret["apiVersion"], secret["kind"]) = (json!("v1"), json!("Secret"));
    }
    backup.extend(revisions.clone());
    backup.extend([
        case.get(&base).await,
        case.get(&settings).await,
        case.get(&case.resource("Package")).await,
    ]);
    case.remove().await;
    for mut item in backup {
        item.as_object_mut().unwrap().remove("status");
        item["metadata"]
            .as_object_mut()
            .unwrap()
            .retain(|key, _| ["name", "labels", "annotations"].contains(&key.as_str()));
        case.delete(&item).await;
        case.create(&item).await;
    }
    case.reaches(4, DONE).await;
    for revision in &revisions {
        let rebuilt = case.get(revision).await;
        assert_eq!(rebuilt["status"]["phase"], revision["status"]["phase"]);
        assert_eq!(
            rebuilt["status"]["components"],
            revision["status"]["components"]
        );
        assert!(rebuilt["metadata"]["ownerReferences"].is_array());
    }
    case.roll_back(5, 1).await;
    assert_eq!(case.get(&settings).await["data"], json!({"value": "1"}));
}

async fn adoption_is_used_up(case: Case<'_>) {
    let (data, settings) = (case.claim("data").await, config("app", "1"));
    case.helm_install(&case.component("cache", &[&data]));
    case.create(&settings).await;
    case.annotate(keys::ADOPT, "true").await;
    let app = case.component("app", &[&settings]);
    case.deploy(1, &[&app]).await;
    assert!(
        case.get(&case.resource("Package")).await["metadata"]["annotations"][keys::ADOPT].is_null()
    );
    case.fail_upgrade(
        2,
        &[&app, &case.component("cache", &[&config("extra", "1")])],
    )
    .await;
    case.remove().await;
    assert!(case.uid(&data).await.is_some());
    assert_eq!(case.uid(&settings).await, None);
}

async fn failed_adoption(case: Case<'_>) {
    let (loose, cached) = (config("loose", "theirs"), config("cached", "theirs"));
    case.deploy(1, &[&case.component("app", &[&config("app", "1")])])
        .await;
    case.helm_install(&case.component("cache", &[&cached]));
    case.create(&loose).await;
    let before = [case.uid(&loose).await, case.uid(&cached).await];
    case.annotate(keys::ADOPT, "true").await;
    let app = case.component("app", &[&loose]);
    case.fail_upgrade(
        2,
        &[
            &app,
            &case.component("cache", &[&config("cached", "ours"), &rejected()]),
        ],
    )
    .await;
    assert_eq!(case.get(&cached).await["data"], cached["data"]);
    assert_eq!(
        case.secrets("name=cache,status=deployed,!kubepkg.dev/package")
            .await
            .len(),
        1,
        "Helm has its release back"
    );
    case.deploy(4, &[&app, &case.component("cache", &[&cached])])
        .await;
    case.roll_back(5, 1).await;
    assert_eq!([case.uid(&loose).await, case.uid(&cached).await], before);
}

async fn abandoned_adoption(case: Case<'_>) {
    let data = case.claim("data").await;
    case.create(&namespace(&case.name)).await;
    case.create(&data).await;
    let before = case.uid(&data).await;
    case.annotate(keys::ADOPT, "true").await;
    case.offer(
        "1.0.0",
        &[&case.component(
            "app",
            &[
                &data,
                &rejected(),
                &hook("post-install", config("hook", "1")),
            ],
        )],
    )
    .await;
    case.reaches(1, "UpgradeFailed").await;
    case.annotate(keys::RETRY, "1").await;
    case.reaches(2, "UpgradeFailed").await;
    case.remove().await;
    assert_eq!(case.uid(&data).await, before);
}

async fn holder(case: &Case<'_>, object: &Value) -> Value {
    case.get(object).await["metadata"]["annotations"]["meta.helm.sh/release-name"].take()
}

async fn moves_both_ways(case: Case<'_>) {
    let data = case.claim("data").await;
    let (with, without) = (
        |name| case.component(name, &[&data]),
        |name| case.component(name, &[]),
    );
    case.deploy(1, &[&with("first"), &without("second")]).await;
    let before = case.uid(&data).await;
    case.deploy(2, &[&without("first"), &with("second")]).await;
    assert_eq!(holder(&case, &data).await, "second");
    case.deploy(3, &[&with("first"), &without("second")]).await;
    for (revision, to, expected) in [(4, 2, "second"), (5, 1, "first")] {
        case.roll_back(revision, to).await;
        assert_eq!(holder(&case, &data).await, expected);
    }
    assert_eq!(case.uid(&data).await, before);
    case.deploy(6, &[&without("first"), &without("second")])
        .await;
    assert_eq!(case.uid(&data).await, before, "an upgrade keeps volumes");
    case.configure(json!({"spec": {"volumePolicy": "Delete"}}))
        .await;
    case.deploy(7, &[&without("first"), &without("second")])
        .await;
    assert_eq!(case.uid(&data).await, None);
}

async fn failed_move(case: Case<'_>) {
    let settings = config("settings", "1");
    case.deploy(1, &[&case.component("old", &[&settings])])
        .await;
    let before = case.uid(&settings).await;
    case.fail_upgrade(
        2,
        &[&case.component("new", &[&config("settings", "2"), &rejected()])],
    )
    .await;
    assert_eq!(case.uid(&settings).await, before);
    assert_eq!(case.get(&settings).await["data"], settings["data"]);
    assert_eq!(holder(&case, &settings).await, "old");
}

async fn renamed(case: Case<'_>) {
    let (data, wipe) = (
        case.claim("data").await,
        hook("pre-delete", config("wipe", "1")),
    );
    case.deploy(1, &[&case.component("old", &[&data, &wipe])])
        .await;
    let before = case.uid(&data).await;
    case.deploy(2, &[&case.component("new", &[&data, &wipe])])
        .await;
    assert!(case.secrets("owner=helm,name=old").await.is_empty());
    case.roll_back(3, 1).await;
    assert!(case.secrets("owner=helm,name=new").await.is_empty());
    assert_eq!(holder(&case, &data).await, "old");
    assert_eq!(case.uid(&data).await, before);
    assert_eq!(case.uid(&wipe).await, None, "a rename runs no delete hook");
}

async fn namespace_changes(case: Case<'_>) {
    let role = case::object(
        "rbac.authorization.k8s.io/v1",
        "ClusterRole",
        &case.name,
        json!({}),
    );
    let (data, settings) = (case.claim("data").await, config("settings", "1"));
    let mut app = case.component("app", &[&role, &data, &settings]);
    case.deploy(1, &[&app]).await;
    let before = [case.uid(&role).await, case.uid(&data).await];
    case.claim("data").await;
    app["install"]["namespace"] = format!("{}-2", case.name).into();
    case.deploy(2, &[&app]).await;
    assert_eq!(case.uid(&settings).await, None);
    case.roll_back(3, 1).await;
    assert_eq!([case.uid(&role).await, case.uid(&data).await], before);
}

async fn rendered_twice(case: Case<'_>) {
    let (first, second) = (config("shared", "1"), config("shared", "2"));
    case.offer(
        "1.0.0",
        &[
            &case.component("a", &[&first]),
            &case.component("b", &[&second]),
        ],
    )
    .await;
    case.reaches(1, "UpgradeFailed").await;
    assert_eq!(case.get(&first).await["data"], first["data"]);
}

async fn hook_and_back(case: Case<'_>) {
    let data = case.claim("data").await;
    let as_hook = case.component("app", &[&hook("pre-install", data.clone())]);
    case.deploy(1, &[&as_hook]).await;
    let before = case.uid(&data).await.unwrap();
    case.deploy(2, &[&case.component("app", &[&data])]).await;
    case.deploy(3, &[&as_hook]).await;
    assert_eq!(case.uid(&data).await, Some(before));
}
