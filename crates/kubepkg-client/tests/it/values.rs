//! Values from assignments and files.

use kubepkg_client::Overrides;
use serde_json::json;

use crate::world::{World, plain, requiring};

#[test]
fn values_merge_into_the_requested_package_unless_another_is_named() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(
        &file,
        "\u{feff}size: 10000000\r\nimage: {name: a, tag: old}\r\n---\r\n",
    )
    .unwrap();
    let mut world = World::new([plain("lib@1.0.0"), requiring("app@1.0.0", "lib", "")]);
    world.values.read("main", file.path()).unwrap();
    world
        .values
        .set("main.limits=null,lib/main.replicas=3")
        .unwrap();
    world.values.set_string("main.image.tag=7").unwrap();
    world.install("app");
    assert!(!world.plan("app").unwrap().plan().changes_anything());

    world.values = Overrides::default();
    world.values.set("main.password=hunter2").unwrap();
    assert_eq!(world.notes("app", "app"), ["sets values main.password"]);
    world.install("app");
    let values = |name: &str| json!(world.view.packages[name].spec.components["main"].values);
    assert_eq!(
        values("app"),
        json!({ "size": 10_000_000, "image": { "name": "a", "tag": "7" }, "limits": null, "password": "hunter2" })
    );
    assert_eq!(values("lib"), json!({ "replicas": 3 }));
    assert_eq!(
        world.refusal("app lib"),
        "component main is ambiguous; use one of app/main, lib/main"
    );
}

#[test]
fn mistakes_are_refused_without_showing_the_value() {
    let mut world = World::new([plain("app@1.0.0")]);
    for bad in [
        "",
        "main.key",
        "password=hunter2",
        "main.password=a,hunter2",
    ] {
        assert!(
            !world
                .values
                .set(bad)
                .unwrap_err()
                .to_string()
                .contains("hunter2")
        );
    }
    world.values.set("mian.key=1").unwrap();
    assert_eq!(world.refusal("app"), "unknown component mian");
}
