//! Order and delivery intents for Flux, Argo CD and packages.

use kubepkg_oam::{Delivery, FluxLayout, Layout};
use serde_json::{Value, json};

use crate::fixture::{assert_refused, build, find, yaml};

const ORDERED: &str = "job {}; tier apps; base:configmap {}; tier infra; \
    db:helmtemplate {chart: hooks, layoutKustomizationName: data, hookGroupNamePrefix: h}; tier infra";

fn flux() -> FluxLayout {
    FluxLayout::new("default", "GitRepository/fleet", "./apps/shop/").unwrap()
}

#[test]
fn flux_kustomizations_wait_for_everything_before_them() {
    let layout = Layout::new(&build(ORDERED).unwrap(), Some(&flux())).unwrap();
    let links: Value = layout
        .files()
        .flat_map(|(_, text)| text.split("---\n").map(yaml))
        .filter(|object| object["spec"]["wait"] == true)
        .map(|object| {
            let path = object["spec"]["path"]
                .as_str()
                .unwrap()
                .strip_prefix("./apps/shop/")
                .unwrap();
            assert!(
                layout
                    .files()
                    .any(|(file, _)| file == format!("{path}/kustomization.yaml"))
            );
            (path.to_owned(), object["spec"]["dependsOn"].clone())
        })
        .collect();
    assert_eq!(
        links,
        json!({
            "shop-infra": null,
            "data": null,
            "data/h-00-pre-install": null,
            "data/h-01-main": [{"name": "h-00-pre-install"}],
            "data/h-02-post-install": [{"name": "h-01-main"}],
            "shop-apps": [{"name": "shop-infra"}, {"name": "data"}],
        })
    );
    let (_, root) = layout
        .files()
        .find(|(path, _)| *path == "kustomization.yaml")
        .unwrap();
    assert_eq!(yaml(root)["resources"], json!(["manifests.yaml"]));
}

#[test]
fn a_layout_needs_distinct_names_and_a_path_in_the_source() {
    let built = build("shop:oci {source: {url: 'oci://example.org/a'}, version: v1}").unwrap();
    assert_refused(
        Layout::new(&built, Some(&flux())),
        "two Kustomizations named",
    );
    assert_refused(
        FluxLayout::new("a", "GitRepository/b", "../c"),
        "not a relative path",
    );
    assert_refused(FluxLayout::new("a", "b", "c"), "must be GitRepository/NAME");
}

#[test]
fn sync_waves_follow_groups_and_hook_phases() {
    let mut built = build(ORDERED).unwrap();
    assert_eq!(
        built.lost_order(Some(Delivery::Helm)),
        ["shop-infra", "shop-apps"]
    );
    assert_eq!(built.lost_order(Some(Delivery::Flux)).len(), 5);
    built.annotate_for(Delivery::Argo);
    let waves = [
        "Secret/pre-install",
        "Secret/main",
        "ConfigMap/base",
        "Secret/post-install",
        "Job/web",
    ]
    .map(|id| &find(&built, id)["metadata"]["annotations"]["argocd.argoproj.io/sync-wave"]);
    assert_eq!(waves, ["0", "1", "1", "2", "3"]);
}

#[test]
fn a_package_never_replaces_a_volume() {
    let mut built = build("job {}; +pvc {name: d, size: 1}; +force-replace {}").unwrap();
    built.annotate_for(Delivery::Package);
    let annotations = ["Job/web", "PersistentVolumeClaim/d"]
        .map(|id| &find(&built, id)["metadata"]["annotations"]);
    assert_eq!(
        json!(annotations),
        json!([{"kubepkg.dev/force-replace": "true"}, null])
    );
    assert!(built.warnings.is_empty());
}
