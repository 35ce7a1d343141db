//! Building, merging and reading indexes.

use kubepkg_api::Digest;
use kubepkg_repo::{Index, IndexBuilder};
use proptest::prelude::*;
use serde_json::json;

use crate::site::{assert_fails, day, index, source};

fn contents(text: &str) -> Option<Vec<String>> {
    let index = Index::parse(text.as_bytes()).ok()?;
    let lines = index.packages().flat_map(|package| {
        package
            .releases()
            .iter()
            .map(|release| format!("{} {release}{}", package.name(), package.description()))
    });
    Some(lines.collect())
}

#[test]
fn merging_keeps_published_versions_unchanged() {
    let published = index(
        1,
        &[
            ("old", json!({ "version": "v1.0.0" })),
            ("app", json!({ "version": "1.0.0" })),
        ],
    );
    let merge = |spec| {
        let mut builder = IndexBuilder::merging(&Index::parse(published.as_bytes()).unwrap())?;
        builder.insert("app.yaml:1", source("app", &spec))?;
        builder.build(day(1), Some(day(121)))
    };
    assert_eq!(merge(json!({ "version": "1.0.0" })).unwrap(), published);
    assert_fails(
        merge(json!({ "version": "1.0.0", "provides": ["x"] })),
        "app.yaml:1: app 1.0.0 is already published",
    );
    let merged = merge(json!({ "version": "1.0.0", "build": 1, "provides": ["x"] })).unwrap();
    assert_eq!(
        contents(&merged).unwrap(),
        ["app 1.0.0 build 1", "app 1.0.0", "old v1.0.0"]
    );
}

#[test]
fn source_errors_name_the_file_and_line() {
    let head = "kind: PackageSource\nmetadata: {name: app}\nspec:\n  version: 1.0.0\n";
    let component = |fields| {
        format!("{head}  variants: [{{name: default, components: [{{name: a, {fields}}}]}}]")
    };
    for (text, expected) in [
        (
            format!("\u{feff}---\n---\nkind: Other\n---\n{head}---\n").replace('\n', "\r\n"),
            "no error",
        ),
        (
            format!("kind: Other\n---\n{head}  provids: []"),
            "a.yml:7: unknown field spec.provids",
        ),
        (
            format!("{head}  build: x"),
            "a.yml:5: spec.build: invalid type",
        ),
        (format!("{head}  version: 2.0.0"), "a.yml:5: "),
        (
            format!("{head}---\n{head}"),
            "a.yml:6: app 1.0.0 is already defined in ",
        ),
        (
            head.replace("1.0.0", "'1.0'"),
            "not an exact semantic version",
        ),
        (head.replace("app", "App"), "metadata.name"),
        (component("path: a"), "sourceRef"),
        (
            component("chart: {repository: 'oci://a.example/b', name: a, version: 1.0.0}"),
            "not pinned",
        ),
    ] {
        let directory = tempfile::tempdir().unwrap();
        kubepkg_repo::write_file(&directory.path().join("sub/a.yml"), text.as_bytes()).unwrap();
        let mut builder = IndexBuilder::default();
        assert_fails(
            builder
                .add_dir(directory.path())
                .and_then(|()| builder.build(day(1), None)),
            expected,
        );
    }
}

#[test]
fn refuses_entries_that_disagree_with_their_spec() {
    let text = index(
        1,
        &[("app", json!({ "version": "1.0.0", "provides": ["dns"] }))],
    );
    let entry = &text[text.find("    - digest").unwrap()..];
    for (altered, expected) in [
        (text.replace("dns", "cni"), "app 1.0.0: its spec has digest"),
        (
            text.replacen("1.0.0", "1.0.1", 1),
            "its spec is for version",
        ),
        (text.replace("app:", "../app:"), "invalid package name"),
        (format!("{text}{entry}"), "listed twice"),
        (
            text[..text.find("      spec").unwrap()].to_owned(),
            "packages.app.versions[0]: missing field",
        ),
        (String::new(), "expected a YAML mapping"),
    ] {
        assert_fails(Index::parse(altered.as_bytes()), expected);
    }
}

#[test]
fn skips_versions_from_a_newer_kubepkg() {
    let newer = json!({ "version": "2.0.0", "digest": Digest::of(b"new"), "spec": { "version": "2.0.0", "rollback": { "window": 1 } } });
    let text = index(1, &[("app", json!({ "version": "1.0.0" }))]) + &format!("    - {newer}\n");
    assert_eq!(contents(&text).unwrap(), ["app 1.0.0"]);
    let index = Index::parse(text.as_bytes()).unwrap();
    assert!(
        index
            .unsupported()
            .eq(["app 2.0.0 (unknown field rollback.window)"])
    );
    assert_fails(IndexBuilder::merging(&index), "needs a newer kubepkg");
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    /// JSON is never cut into pieces, so it is the oracle.
    #[test]
    fn parsing_in_pieces_equals_parsing_whole(packages in prop::collection::vec((0..60, 0..12_usize), 1..9), windows: bool) {
        let long = "x".repeat(8200);
        let entry = json!([{ "version": "1.0.0", "digest": Digest::of(br#"{"version":"1.0.0"}"#), "spec": { "version": "1.0.0" } }]);
        let descriptions = [
            format!("\"{long}\n  fake:\n    home: a\""),
            format!("'{long}\nkind: Fake'"),
            format!("|\n      {long}\n\n# comment"),
            format!("&anchor {long}"),
            "*anchor".to_owned(),
        ];
        let listed = packages.iter().map(|(name, style)| format!("  p{name}:\n    description: {}\n    versions: {entry}\n", descriptions.get(*style).unwrap_or(&long)));
        let text = format!("apiVersion: &anchor v1\npackages:\n{}kind: RepositoryIndex\n", listed.collect::<Vec<_>>().concat());
        let expected = kubepkg_yaml::yaml_to_json_strict(text.as_bytes()).ok().map(|json| contents(&json).unwrap());
        let text = if windows { format!("\u{feff}---\n{text}---\n").replace('\n', "\r\n") } else { text };
        prop_assert!(contents(&text) == expected);
    }
}
