//! The built-in functions. Expected values follow the documentation of the kpt function catalog.

use kubepkg_draft::{Files, manifests, render};
use serde_json::json;

use crate::{KPTFILE, assert_fails, config_map, data, package, text};

const WEB: &str = "\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web # the front end
spec:
  replicas: 1 # kpt-set: ${replicas}
  selector:
    matchLabels: {app: web}
  template:
    spec:
      containers:
      - name: main
        image: \"host:5000/nginx:1.0\" # kpt-set: ${image}:${tag}
        args: # kpt-set: ${args}
        - old
        envFrom:
        - configMapRef: {name: settings}
        - configMapRef: {name: external}
";
const LOCAL: &str = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: kptfile.kpt.dev\n  annotations: {config.kubernetes.io/local-config: 'true'}\ndata: {name: shop}\n";

fn kptfile(function: &str, config: &str) -> String {
    format!(
        "{KPTFILE}pipeline:\n  mutators:\n  - image: registry.example.com/fn/{function}:v1\n    {config}\n"
    )
}

fn input(function: &str, config: &str) -> Files {
    package(&[
        ("Kptfile", &kptfile(function, config)),
        ("web.yaml", WEB),
        ("settings.yaml", &config_map("settings", "")),
        (
            "role.yaml",
            "apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRoleBinding\nmetadata: {name: r}\nsubjects: [{kind: ServiceAccount, namespace: old}]",
        ),
        ("context.yaml", LOCAL),
    ])
}

fn run(function: &str, config: &str) -> Files {
    let rendered = render(&input(function, config)).unwrap();
    assert_eq!(
        render(&rendered).unwrap(),
        rendered,
        "a second render changed the result"
    );
    rendered
}

#[test]
fn set_namespace_skips_cluster_scoped_and_local_resources() {
    let files = run("set-namespace", "configPath: context.yaml");
    assert_eq!(
        text(&files, "web.yaml"),
        WEB.replace("end\n", "end\n  namespace: shop\n")
    );
    assert_eq!(data(&files, "role.yaml")["metadata"], json!({"name": "r"}));
    assert_eq!(
        data(&files, "role.yaml")["subjects"][0]["namespace"],
        "shop"
    );
    assert_eq!(text(&files, "context.yaml"), LOCAL);
}

/// As the configuration code of kpt's function decides.
#[test]
fn set_namespace_prefers_the_namespace_of_a_package_context_to_its_name() {
    let mut files = input("set-namespace", "configPath: context.yaml");
    let context = LOCAL.replace("name: shop", "name: shop, namespace: sales");
    files.insert("context.yaml", context).unwrap();
    let web = data(&render(&files).unwrap(), "web.yaml");
    assert_eq!(web["metadata"]["namespace"], "sales");
}

#[test]
fn set_labels_reaches_selectors_and_templates() {
    let web = data(&run("set-labels", "configMap: {live: 'yes'}"), "web.yaml");
    for path in [
        "/metadata/labels",
        "/spec/selector/matchLabels",
        "/spec/template/metadata/labels",
    ] {
        assert_eq!(web.pointer(path).unwrap()["live"], "yes");
    }
}

#[test]
fn set_annotations_changes_only_selected_resources() {
    let config = "configMap: {a: 'b: #c'}\n    selectors: [{kind: Deployment}, {name: r}]\n    exclude: [{name: r}]";
    let files = run("set-annotations", config);
    assert_eq!(
        files
            .differences(&input("set-annotations", config))
            .collect::<Vec<_>>(),
        ["web.yaml"]
    );
    assert_eq!(
        data(&files, "web.yaml")["spec"]["template"]["metadata"]["annotations"]["a"],
        "b: #c"
    );
}

#[test]
fn set_image_keeps_the_spelling_of_a_tag() {
    let files = run(
        "set-image",
        "configMap:\n      name: host:5000/nginx\n      newTag: 1.10",
    );
    assert_eq!(text(&files, "web.yaml"), WEB.replace("1.0", "1.10"));
}

#[test]
fn apply_setters_keeps_types_comments_and_unset_parts() {
    let files = run(
        "apply-setters",
        "configMap: {replicas: '3', tag: '2.0', args: '[a, b]'}",
    );
    assert_eq!(
        text(&files, "web.yaml"),
        WEB.replace("1 #", "3 #")
            .replace("1.0", "2.0")
            .replace("old", "a\n        - b")
    );
}

#[test]
fn ensure_name_substring_updates_references_within_the_package() {
    let files = run("ensure-name-substring", "configMap: {prepend: dev-}");
    assert_eq!(
        text(&files, "web.yaml"),
        WEB.replace("name: web", "name: dev-web")
            .replace("settings", "dev-settings")
    );
}

#[test]
fn local_configuration_is_not_deployed() {
    assert_eq!(
        run("remove-local-config-resources", "").get("context.yaml"),
        None
    );
    let deployed = manifests(&input("set-labels", "")).unwrap();
    assert_eq!(
        deployed.iter().map(|(path, _)| path).collect::<Vec<_>>(),
        ["role.yaml", "settings.yaml", "web.yaml"]
    );
}

#[test]
fn a_parent_renders_after_its_subpackage() {
    let mut files = input("set-labels", "configMap: {by: parent}");
    files
        .insert(
            "sub/Kptfile",
            kptfile("set-labels", "configMap: {by: sub, inner: x}"),
        )
        .unwrap();
    files.insert("sub/c.yaml", config_map("c", "")).unwrap();
    let files = render(&files).unwrap();
    assert_eq!(
        data(&files, "sub/c.yaml")["metadata"]["labels"],
        json!({"by": "parent", "inner": "x"})
    );
    assert_eq!(
        data(&files, "web.yaml")["metadata"]["labels"],
        json!({"by": "parent"})
    );
}

#[test]
fn failures_name_the_function() {
    assert_fails(
        render(&input("starlark", "")),
        "unsupported function registry.example.com/fn/starlark:v1",
    );
    assert_fails(
        render(&input("set-namespace", "configMap: {namespce: a}")),
        "set-namespace:v1 failed: unknown setting namespce",
    );
    assert_fails(
        render(&input("set-labels", "configPath: ../x.yaml")),
        "configPath ../x.yaml must be",
    );
}
