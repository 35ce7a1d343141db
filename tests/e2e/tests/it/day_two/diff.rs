//! `plan --diff` says what the operator then does.

use std::collections::{BTreeMap, BTreeSet};

use kube::api::ListParams;
use serde_json::{Value, json};

use super::{deployment, kubepkg};
use crate::data_safety::case::{Case, DONE, cases, config, object};

cases!(the_diff_equals_what_the_operator_changes: effect, dangers);
cases!(the_default_diff_shows_risks_and_summaries: summaries);

/// Writes a PackageSource file, and returns the flag that names it.
fn file(case: &Case<'_>, version: &str, components: &[&Value]) -> String {
    let mut source = case.resource("PackageSource");
    source["spec"] =
        json!({"version": version, "variants": [{"name": "default", "components": components}]});
    let path = case.stage.folder().join(&case.name);
    std::fs::write(&path, source.to_string()).unwrap();
    format!("--filename={}", path.display())
}

/// Every value of an object, by its path as a diff prints it.
fn flatten(path: &str, value: &Value, into: &mut BTreeMap<String, Value>) {
    match value {
        Value::Object(fields) => {
            for (key, value) in fields {
                let step = if key.contains('.') {
                    format!("[{key:?}]")
                } else {
                    format!(".{key}")
                };
                // Controllers and the server maintain these.
                if ![
                    "status",
                    "managedFields",
                    "resourceVersion",
                    "generation",
                    "deployment.kubernetes.io/revision",
                ]
                .contains(&key.as_str())
                {
                    flatten(format!("{path}{step}").trim_start_matches('.'), value, into);
                }
            }
        }
        Value::Array(items) if items.iter().all(|item| item["name"].is_string()) => {
            for item in items {
                flatten(
                    &format!("{path}[name={}]", item["name"].as_str().unwrap()),
                    item,
                    into,
                );
            }
        }
        _ => into.extend([(path.to_owned(), value.clone())]),
    }
}

async fn snapshot(case: &Case<'_>) -> BTreeMap<String, BTreeMap<String, Value>> {
    let mut objects = BTreeMap::new();
    for (version, kind) in [
        ("v1", "ConfigMap"),
        ("v1", "Secret"),
        ("v1", "Service"),
        ("apps/v1", "Deployment"),
    ] {
        let ours = ListParams::default().labels("app.kubernetes.io/managed-by=Helm");
        for live in case
            .list(&object(version, kind, "", json!({})), &ours)
            .await
        {
            flatten(
                "",
                &live,
                objects
                    .entry(format!("{kind:?} {}", live["metadata"]["name"]))
                    .or_default(),
            );
        }
    }
    objects
}

/// Installs a revision, and compares its diff with the cluster before and after. Returns the number of changed objects.
async fn install(case: &Case<'_>, revision: u64, components: &[&Value]) -> usize {
    let (file, before) = (
        file(case, &format!("{revision}.0.0"), components),
        snapshot(case).await,
    );
    let [diff, again] = [(); 2].map(|()| {
        kubepkg(case, "plan", &[&file, "--diff", "-ojson"])
            .ok()
            .unwrap()
    });
    assert_eq!(diff, again);
    assert_eq!(snapshot(case).await, before, "a diff writes nothing");
    let mut said = BTreeMap::new();
    for change in serde_json::from_str::<Value>(&diff).unwrap()["diff"][0]["objects"]
        .as_array()
        .unwrap()
    {
        assert!(change["warning"].is_null(), "{change}");
        let what = if change["action"] == "update" {
            &change["fields"]
        } else {
            &change["action"]
        };
        said.insert(
            format!("{} {}", change["kind"], change["name"]),
            what.clone(),
        );
    }
    kubepkg(case, "install", &[&file, "--yes"]).ok().unwrap();
    case.reaches(revision, DONE).await;

    let (after, mut happened) = (snapshot(case).await, BTreeMap::new());
    for name in before
        .keys()
        .chain(after.keys())
        .filter(|name| before.get(*name) != after.get(*name))
    {
        let what = match (before.get(name), after.get(name)) {
            (None, _) => json!("create"),
            (_, None) => json!("delete"),
            (Some(old), Some(new)) => {
                let paths: BTreeSet<_> = old
                    .keys()
                    .chain(new.keys())
                    .filter(|path| old.get(*path) != new.get(*path))
                    .collect();
                let field = |path: &String| match path.as_str() {
                    "data.generated" => {
                        json!({"path": path, "before": "(generated)", "after": "(generated)"})
                    }
                    "data.password" => {
                        json!({"path": path, "before": "(secret)", "after": "(secret)"})
                    }
                    _ => json!({"path": path, "before": old.get(path), "after": new.get(path)}),
                };
                paths.into_iter().map(field).collect()
            }
        };
        happened.insert(name.clone(), what);
    }
    assert_eq!(said, happened);
    said.len()
}

async fn effect(case: Case<'_>) {
    let secret = |name, password: &str| {
        object(
            "v1",
            "Secret",
            name,
            json!({"stringData": {"password": password, "same": "1", "generated": "{{ randAlphaNum 16 }}"}}),
        )
    };
    let service = object(
        "v1",
        "Service",
        "web",
        json!({"spec": {"type": "NodePort", "ports": [{"port": 80}]}}),
    );
    let stamp = object(
        "v1",
        "ConfigMap",
        "stamp",
        json!({"data": {"generated": "{{ now }}"}}),
    );
    let (mut web, moved) = (deployment("web"), config("moved", "1"));
    web["metadata"]["labels"] = json!({"dropped": "yes"});
    let untouched = case.component("untouched", &[&secret("untouched", "one")]);
    let app = case.component(
        "app",
        &[
            &web,
            &service,
            &secret("login", "one"),
            &stamp,
            &moved,
            &config("old", "1"),
        ],
    );
    assert_eq!(
        install(
            &case,
            1,
            &[
                &untouched,
                &app,
                &case.component("gone", &[&config("gone", "1")])
            ]
        )
        .await,
        8
    );

    for object in [&web, &service] {
        case.patch(object, json!({"metadata": {"labels": {"theirs": "yes"}}}))
            .await;
    }
    let mut web = deployment("web");
    let container = &mut web["spec"]["template"]["spec"]["containers"][0];
    (container["image"], container["env"]) = (
        json!("example.org/app:2"),
        json!([{"name": "A", "value": "1"}]),
    );
    let app = case.component("app", &[&web, &service, &secret("login", "two"), &stamp]);
    let components = [
        &untouched,
        &app,
        &case.component("later", &[&moved, &config("new", "1")]),
    ];
    assert_eq!(install(&case, 2, &components).await, 7);
    assert_eq!(install(&case, 3, &components).await, 0);
}

async fn dangers(case: Case<'_>) {
    let (mut web, mut kept) = (deployment("web"), config("kept", "1"));
    kept["metadata"]["annotations"] = json!({"helm.sh/resource-policy": "keep"});
    case.deploy(
        1,
        &[&case.component("app", &[&web, &kept, &case.claim("data").await])],
    )
    .await;
    case.create(&config("theirs", "1")).await;
    web["spec"]["selector"]["matchLabels"]["app"] = "other".into();
    web["spec"]["template"]["metadata"]["labels"]["app"] = "other".into();
    let next = file(
        &case,
        "2.0.0",
        &[&case.component("app", &[&web, &config("theirs", "1")])],
    );
    case.configure(json!({"spec": {"volumePolicy": "Delete"}}))
        .await;
    let plan = kubepkg(&case, "plan", &[&next, "--diff"]);
    assert_eq!(plan.code, 1, "{plan:?}");
    let text = plan.out.replace(&format!("{}/", case.name), "");
    for (heading, warning) in [
        (
            "update Deployment web",
            "will fail: an immutable field changes",
        ),
        ("update ConfigMap theirs", "will fail: the object exists"),
        (
            "delete PersistentVolumeClaim data",
            "deletes a volume and its data",
        ),
        ("keep ConfigMap kept", "left behind"),
    ] {
        assert!(
            text.contains(&format!("{heading}\n      warning: {warning}")),
            "{text}"
        );
    }
    let broken = file(
        &case,
        "2.0.0",
        &[&case.component_of("app", &[("templates/a.yaml", "{{ fail `broken` }}")])],
    );
    let refused = kubepkg(&case, "install", &[&broken, "--diff", "--yes"]);
    assert!(
        refused.code == 1 && refused.out.contains("broken"),
        "{refused:?}"
    );
    assert_eq!(
        case.get(&case.resource("PackageSource")).await["spec"]["version"],
        "1.0.0"
    );
}

async fn summaries(case: Case<'_>) {
    let version = |release: &str| {
        let mut objects = vec![deployment("web"), config("a", "1"), config("b", "1")];
        objects[0]["spec"]["template"]["spec"]["containers"][0]["image"] =
            format!("example.org/app:{release}").into();
        let group = format!("{}.example.org", case.name);
        let field = json!({"type": "string", "description": format!("wording {release}")});
        let schema = json!({"type": "object", "properties": {"same": field, format!("only{release}"): {"type": "string"}}});
        objects.push(json!({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": format!("things.{group}")},
            "spec": {"group": group, "scope": "Namespaced", "names": {"kind": "Thing", "plural": "things"},
                "versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": schema}}]}}));
        for object in &mut objects {
            object["metadata"]["labels"] = json!({"release": release});
        }
        case.component("app", &objects.iter().collect::<Vec<_>>())
    };
    case.deploy(1, &[&version("1")]).await;
    let next = file(&case, "2.0.0", &[&version("2")]);
    let text = kubepkg(&case, "plan", &[&next, "--diff"]).ok().unwrap();
    for part in [
        "! restarts: Deployment",
        "! image: example.org/app:1 -> example.org/app:2",
        "! narrows: CustomResourceDefinition things.",
        r#"update in 4 objects: ~ metadata.labels.release: "1" -> "2""#,
        "~ schema: 1 field removed, 1 field added, 1 description changed",
    ] {
        assert!(
            text.contains(part) && !text.contains("wording") && !text.contains("ConfigMap"),
            "{part}: {text}"
        );
    }
    let wide = kubepkg(&case, "plan", &[&next, "--diff", "-owide"])
        .ok()
        .unwrap();
    assert!(
        wide.contains("wording 2") && wide.contains("update ConfigMap"),
        "{wide}"
    );
}
