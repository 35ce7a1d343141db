//! `apply-replacements`, as kustomize documents its `replacements`, and added functions.

use kubepkg_draft::{Error, Files, Functions, ResourceList, render};
use serde_json::{Value, json};

use crate::{KPTFILE, assert_fails, data, package, text};

const TARGET: &str = "apiVersion: a.example/v1\nkind: T # note\nmetadata: {name: a-b, labels: {example.org/k: v}}\nspec:\n  tag: 1.10\n  text: '7'\n  list: [{name: p.q, port: 1}, {name: r, port: 2}]\n";

fn with_step(step: &str) -> Files {
    package(&[
        (
            "Kptfile",
            &format!("{KPTFILE}pipeline: {{mutators: [{step}]}}\n"),
        ),
        ("t.yaml", TARGET),
    ])
}

fn replace(source: &str, target: &str) -> Result<Value, Error> {
    let mut files = with_step("{image: apply-replacements, configPath: r.yaml}");
    files.insert("r.yaml", format!(
        "apiVersion: fn.kpt.dev/v1alpha1\nkind: ApplyReplacements\nreplacements: [{{source: {{{source}}}, targets: [{{select: {{kind: T}}, {target}}}]}}]"
    ))?;
    Ok(data(&render(&files)?, "t.yaml"))
}

#[test]
fn replacements_follow_paths_and_options() {
    for (target, pointer, expected) in [
        ("", "/metadata/name", "app"),
        (
            "options: {delimiter: '-', index: 1}",
            "/metadata/name",
            "a-app",
        ),
        (
            "options: {delimiter: '-', index: -1}",
            "/metadata/name",
            "app-a-b",
        ),
        (
            "options: {delimiter: '-', index: 9}",
            "/metadata/name",
            "a-b-app",
        ),
        (
            "reject: [{labelSelector: 'example.org/k in (u, v),!other'}]",
            "/metadata/name",
            "a-b",
        ),
        (
            "reject: [{labelSelector: example.org/k!=v}, {group: b}]",
            "/metadata/name",
            "app",
        ),
        (
            "fieldPaths: ['metadata.labels.[example.org/k]']",
            "/metadata/labels/example.org~1k",
            "app",
        ),
        (
            "fieldPaths: ['spec.list.[name=p.q].name']",
            "/spec/list/0/name",
            "app",
        ),
        (
            "fieldPaths: ['spec.list.*.name', spec.missing]",
            "/spec/list/1/name",
            "app",
        ),
        (
            "fieldPaths: ['spec.list.[name=s].a.b'], options: {create: true}",
            "/spec/list/2/a/b",
            "app",
        ),
    ] {
        assert_eq!(
            replace("kind: Kptfile", target).unwrap().pointer(pointer),
            Some(&json!(expected)),
            "{target}"
        );
    }
}

#[test]
fn a_replaced_scalar_keeps_its_type() {
    let spec = |from, to| {
        replace(
            &format!("kind: T, fieldPath: spec.{from}"),
            &format!("fieldPaths: [spec.{to}]"),
        )
        .unwrap()["spec"]
            .take()
    };
    assert_eq!(spec("tag", "text")["text"], "1.10");
    assert_eq!(spec("text", "list.1.port")["list"][1]["port"], 7);
    assert_eq!(
        spec("list.1", "text")["text"],
        json!({"name": "r", "port": 2})
    );
}

#[test]
fn a_replacement_needs_one_source() {
    for (source, expected) in [
        ("kind: None", "selects 0"),
        ("version: v1", "selects 2"),
        ("knd: T", "unknown field `knd`"),
        ("kind: T, fieldPath: x", "has no field x"),
        (
            "kind: T, options: {delimiter: '-', index: 2}",
            "no part with index 2",
        ),
    ] {
        assert_fails(replace(source, ""), expected);
    }
}

#[test]
fn an_added_function_edits_in_place_and_generates_once() {
    let functions = Functions::default().with("example.org/f", |list: &mut ResourceList| {
        let target = list.items.iter_mut().find(|item| item["kind"] == "T");
        target.unwrap()["metadata"]["name"] = "new".into();
        list.items.push(
            json!({"apiVersion": "v1", "kind": "Secret", "metadata": list.function_config["data"]}),
        );
        Ok(())
    });
    let rendered = functions
        .render(&with_step(
            "{image: 'example.org/f:v1', configMap: {name: s}}",
        ))
        .unwrap();
    assert_eq!(text(&rendered, "t.yaml"), TARGET.replace("a-b", "new"));
    assert_eq!(
        data(&rendered, "secret_s.yaml")["metadata"],
        json!({"name": "s"})
    );
    assert_eq!(functions.render(&rendered).unwrap(), rendered);
    for (step, expected) in [
        (
            "{image: example.org/f, configMap: {namespace: ..}}",
            "inside the package",
        ),
        (
            "{exec: example.org/f}",
            "unsupported function example.org/f",
        ),
        (
            "{image: other.example/f}, {image: g}",
            "unsupported function g, other.example/f",
        ),
    ] {
        assert_fails(functions.render(&with_step(step)), expected);
    }
}

#[cfg(unix)]
#[test]
fn an_executable_exchanges_a_resource_list() {
    let run = |script: &str| {
        let program = kubepkg_draft::Executable::new("/bin/sh")
            .argument("-c")
            .argument(script);
        Functions::default()
            .with("f", program)
            .render(&with_step("{image: f}"))
    };
    assert_eq!(
        text(&run("sed s/a-b/new$CARGO_PKG_NAME/").unwrap(), "t.yaml"),
        TARGET.replace("a-b", "new")
    );
    assert_fails(run("true"), "not a ResourceList");
    assert_fails(run("echo broken >&2; exit 1"), "broken");
    assert_fails(
        run("cat; echo 'results: [{severity: error, message: invalid}]'"),
        "failed: invalid",
    );
}
