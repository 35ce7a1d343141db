//! A package renders what its upstream does, and what passes the checks installs.

use kubepkg_build::{Diagnostic, Recipe, Validation};

use crate::workshop::{CHART_YAML, Workshop, contains, file, object, recipe, render, tree};

fn format_2(chart: &str) -> String {
    recipe("dir: src", chart).replace("build: 2", "build: 2\n  format: 2")
}

/// The findings of `build`.
async fn check(shop: &Workshop, text: &str) -> Validation {
    let built = shop.build(text).await.unwrap();
    built.check(&Recipe::parse(shop.dir(), text).unwrap())
}

fn joined(findings: &[Diagnostic]) -> String {
    findings
        .iter()
        .map(ToString::to_string)
        .collect::<Vec<_>>()
        .join("\n")
}

fn config(name: &str, value: &str) -> String {
    format!("{}data: {{a: '{value}'}}\n", object("ConfigMap", name))
}

#[tokio::test]
async fn format_2_keeps_the_identity_of_a_chart_and_format_1_gets_a_note() {
    let template = config("'{{ .Chart.Name }}'", "{{ .Chart.Version }}");
    let shop = Workshop::with(&[
        ("src/Chart.yaml", CHART_YAML),
        ("src/templates/a.yaml", &template),
    ]);
    let built = shop.build(&format_2("")).await.unwrap();
    assert_eq!(render(&built)[0]["metadata"]["name"], "upstream");
    let metadata = file(&built, "Chart.yaml").unwrap();
    contains(&metadata, "kubepkg.dev/upstream-version: 9.0.0");
    contains(&metadata, "\nversion: 1.0.0-2");
    let notes = check(&shop, &format_2("")).await.notes;
    assert_eq!(notes.len(), 1);
    contains(
        &notes[0],
        "Flux, Argo CD or werf, .Chart.Version is 1.0.0-2, which changes data.a",
    );
    contains(
        &check(&shop, &recipe("dir: src", "")).await.notes[0],
        "set spec.format: 2",
    );
}

#[tokio::test]
async fn null_reaches_one_alias_of_a_packed_subchart() {
    let listed = "dependencies: [{name: db, version: 1.0.0, alias: a}, {name: db, version: 1.0.0, alias: b}]";
    let shop = Workshop::with(&[
        ("src/Chart.yaml", &format!("{CHART_YAML}{listed}")),
        ("src/charts/.keep", ""),
    ]);
    let subchart = tree(&[
        (
            "db/Chart.yaml",
            "apiVersion: v2\nname: db\nversion: 1.0.0\n",
        ),
        ("db/values.yaml", "pod: {user: 1, root: false}\n"),
        (
            "db/templates/a.yaml",
            &config("'{{ .Chart.Name }}'", "{{ toJson .Values.pod }}"),
        ),
    ]);
    std::fs::write(
        shop.dir().join("src/charts/db-1.0.0.tgz"),
        subchart.pack().unwrap(),
    )
    .unwrap();
    let values = "values: {a: {pod: {user: null}}}";
    let objects = render(&shop.build(&format_2(values)).await.unwrap());
    let seen: Vec<_> = objects.iter().map(|object| &object["data"]["a"]).collect();
    assert_eq!(seen, [r#"{"root":false}"#, r#"{"root":false,"user":1}"#]);
    assert_eq!(check(&shop, &format_2(values)).await.notes, []);
    contains(
        &check(&shop, &recipe("dir: src", values)).await.notes[0],
        "null does not remove a.pod.user",
    );
}

#[tokio::test]
async fn only_what_can_never_install_stops_a_build() {
    let schema = r#"{"required": ["host"], "properties": {"replicaCount": {"type": "integer"}}}"#;
    let deployment = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: a}\nspec: ";
    let templated = format!("{deployment}{{replicas: {{{{ .Values.replicaCount }}}} }}");
    for (template, values, is_fatal, expected) in [
        ("{{ .Values.a", "{}", true, "unclosed action"),
        (
            "{{ include \"none\" . }}",
            "{}",
            true,
            "no template \"none\"",
        ),
        ("a: [", "{}", true, "YAML parse error"),
        (
            "",
            "{replicaCount: two}",
            true,
            "schema is violated at '/replicaCount'",
        ),
        (
            &format!("{deployment}{{replicas: two}}"),
            "{}",
            true,
            ".spec.replicas: expected numeric",
        ),
        (
            &format!("{deployment}{{replicsa: 1}}"),
            "{}",
            false,
            ".spec.replicsa: field not declared",
        ),
        (
            &templated,
            "{replicas: 2}",
            false,
            "does not read \"replicas\"; did you mean \"replicaCount\"?",
        ),
        (
            "{{ required \"set a\" .Values.a }}",
            "{}",
            false,
            "does not render with its default values",
        ),
        (
            "apiVersion: x.io/v1\nkind: X\nmetadata: {name: a}",
            "{}",
            false,
            "add {capability: \"api:x.io/v1\"}",
        ),
        (
            &object("ConfigMap", "a, namespace: far"),
            "{}",
            false,
            "needs namespace far",
        ),
    ] {
        let shop = Workshop::with(&[
            ("src/Chart.yaml", CHART_YAML),
            ("src/values.yaml", "replicaCount: 1"),
            ("src/values.schema.json", schema),
            ("src/templates/a.yaml", template),
        ]);
        let found = check(&shop, &format_2(&format!("values: {values}"))).await;
        assert_eq!(!found.errors.is_empty(), is_fatal, "{template}: {found:?}");
        contains(
            &joined(if is_fatal {
                &found.errors
            } else {
                &found.warnings
            }),
            expected,
        );
    }
}

#[tokio::test]
async fn files_that_are_left_out_or_are_no_manifests_are_named() {
    let shop = Workshop::with(&[
        ("src/a.json", r#"{"apiVersion": "v1", "kind": "ConfigMap"}"#),
        ("src/README.md", "Text"),
        (
            "src/kustomization.yaml",
            "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization",
        ),
    ]);
    let text = recipe("dir: src", "");
    contains(
        &joined(shop.build(&text).await.unwrap().warnings()),
        "main: a.json will not be installed",
    );
    contains(
        &joined(&check(&shop, &text).await.errors),
        "kustomization.yaml:1 is a Kustomization, not a manifest",
    );
}
