//! Priority, shadowing and version selection.

use kubepkg_api::Digest;
use kubepkg_repo::{Accepted, Admission, AllowedRegistries, Catalog, Index, IndexBuilder};
use serde_json::{Value, json};

use crate::site::{assert_fails, day, index};

fn accepted(name: &str, priority: i32, specs: &[Value]) -> Accepted {
    let packages: Vec<_> = specs.iter().map(|spec| ("app", spec.clone())).collect();
    Accepted::trusted(
        name,
        priority,
        Index::parse(index(1, &packages).as_bytes()).unwrap(),
    )
}

fn selected(catalog: &Catalog, constraint: &str, only: Option<&str>) -> String {
    let selected = catalog.select("app", constraint, only).unwrap();
    format!("{} {}", selected.repository, selected.release)
}

#[test]
fn highest_priority_shadows_even_without_a_matching_version() {
    let builds = [("1.9.0", 2), ("1.10.0", 1), ("1.9.0", 10)]
        .map(|(version, build)| json!({ "version": version, "build": build }));
    let newer = [json!({ "version": "2.0.0" })];
    let repositories = [
        accepted("community", 0, &newer),
        accepted("z-tie", 5, &newer),
        accepted("vendor", 5, &builds),
        accepted("empty", 9, &[]),
    ];
    let catalog = Catalog::new(repositories, Admission::default());
    assert_eq!(selected(&catalog, "", None), "vendor 1.10.0 build 1");
    assert_eq!(
        selected(&catalog, "~1.9", Some("")),
        "vendor 1.9.0 build 10"
    );
    assert_eq!(
        selected(&catalog, "^2", Some("community")),
        "community 2.0.0"
    );
    assert_fails(
        catalog.select("app", "^2", None),
        "repository vendor has no version of app",
    );
    assert_fails(
        catalog.select("app", "", Some("empty")),
        "not found in repository empty",
    );
    assert_fails(
        catalog.select("app", "", Some("typo")),
        "repository typo does not exist",
    );
    assert_fails(
        catalog.select("app", "new", None),
        "invalid version constraint",
    );
    assert!(matches!(catalog.search("PP")[..], [offer] if offer.repository() == "vendor"));
}

#[test]
fn allowed_registries_cover_charts_trees_and_images() {
    let digest = Digest::of(b"");
    let chart = json!({ "repository": "https://bad.example", "name": "app", "version": "1.0.0", "digest": digest });
    let specs = [
        json!({ "version": "1.0.0", "images": [format!("good.example/app@{digest}")] }),
        json!({ "version": "2.0.0", "images": [format!("bad.example/app@{digest}")] }),
        json!({ "version": "3.0.0", "sourceRef": { "kind": "OCIArtifact", "url": format!("oci://bad.example/app@{digest}") } }),
        json!({ "version": "4.0.0", "variants": [{ "name": "ha", "components": [{ "name": "app", "chart": chart }] }] }),
    ];
    let catalog = Catalog::new(
        [accepted("main", 0, &specs)],
        Admission::default().with(AllowedRegistries::new(["good.example"])),
    );
    assert_eq!(selected(&catalog, "", None), "main 1.0.0");
    assert_fails(
        catalog.select("app", ">=2", None),
        "refused app 4.0.0 from repository main: chart https://bad.example/app",
    );
}

#[test]
fn only_a_pin_selects_a_yanked_version() {
    let specs = [("1.0.0", 1), ("1.1.0", 1), ("1.1.0", 2), ("2.0.0", 1)]
        .map(|(version, build)| ("app", json!({ "version": version, "build": build })));
    let text = index(1, &specs);
    assert!(!text.contains("yanked"));
    let mut builder = IndexBuilder::merging(&Index::parse(text.as_bytes()).unwrap()).unwrap();
    let mut yank =
        |version: &str, build| builder.set_yanked("app", &version.parse().unwrap(), build, true);
    yank("2.0.0", None).unwrap();
    yank("1.1.0", Some(2)).unwrap();
    assert_fails(
        yank("1.1.0", Some(3)),
        "app 1.1.0 build 3 is not in the index",
    );
    let index = Index::parse(builder.build(day(2), None).unwrap().as_bytes()).unwrap();
    let catalog = Catalog::new([Accepted::trusted("main", 0, index)], Admission::default());
    for (constraint, expected) in [
        ("", "1.1.0 build 1"),
        ("1.1.0", "1.1.0 build 1"),
        ("2.0.0", "2.0.0 build 1"),
        ("=2.0.0, ^2", "2.0.0 build 1"),
    ] {
        assert_eq!(
            selected(&catalog, constraint, None),
            format!("main {expected}")
        );
    }
    for range in ["^2", "2", "2.0", ">=2.0.0"] {
        assert_fails(
            catalog.select("app", range, None),
            "app 2.0.0 build 1 was yanked",
        );
    }
}

#[test]
fn allowed_registries_know_the_aliases_of_docker_hub() {
    for name in ["docker.io/app", "index.docker.io/library/app"] {
        let spec =
            json!({ "version": "1.0.0", "images": [format!("{name}:1@{}", Digest::of(b""))] });
        let admits = |prefix| {
            let admission = Admission::default().with(AllowedRegistries::new([prefix]));
            Catalog::new(
                [accepted("main", 0, std::slice::from_ref(&spec))],
                admission,
            )
            .select("app", "", None)
            .is_ok()
        };
        assert!(
            admits("docker.io/library") && admits("index.docker.io") && !admits("docker.io/team")
        );
    }
}
