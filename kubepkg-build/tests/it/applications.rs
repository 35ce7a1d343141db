//! Applications as packages and as directories.

use kubepkg_build::builtin::oam::{Project, write_layout};
use kubepkg_build::{BuiltChart, BuiltPackage};
use kubepkg_oam::{Layout, Registry};
use serde_json::json;

use crate::workshop::{Workshop, contains, object, options, recipe};

const APPLICATION: &str = "
apiVersion: launcher.gokure.dev/v1alpha1
kind: Application
metadata: {name: shop}
spec:
  components:
  - {name: settings, type: configmap}
  - {name: migrate, type: job, properties: {image: 'example.org/m:1'}, traits: [{type: force-replace}]}
  - {name: token, type: secret}
  policies:
  - {name: order, type: dependency, properties: {rules: [
      {component: token, dependsOn: [migrate]}, {component: migrate, dependsOn: [settings]}]}}
";

fn in_format(format: u32, chart: &str) -> String {
    format!("{}  format: {format}\n", recipe("plugin: oam", chart))
}

fn manifests(package: &BuiltPackage, name: &str) -> String {
    let mut files = package.charts().iter().map(BuiltChart::files);
    let file =
        files.find_map(|files| files.get(&format!("{name}/manifests/0000-application.yaml")));
    String::from_utf8(file.unwrap().to_vec()).unwrap()
}

#[tokio::test]
async fn ordered_groups_become_dependent_components() {
    let shop = Workshop::with(&[("app.yaml", APPLICATION)]);
    let chart = "patches: [{kind: Job, merge: {spec: {backoffLimit: 9}}}], steps: [{plugin: relocate-images, with: {to: mirror.example.org}}]";
    let built = shop.build(&in_format(2, chart)).await.unwrap();
    assert_eq!(
        json!(built.package_source().spec.variants[0].components),
        json!([
            {"name": "web-00", "path": "web-00", "install": {"namespace": "apps"}},
            {"name": "web-01", "path": "web-01", "install": {"namespace": "apps", "dependsOn": ["web-00"]}},
            {"name": "web", "path": "web", "install": {"namespace": "apps", "dependsOn": ["web-01"]}},
        ])
    );
    contains(&manifests(&built, "web-00"), "kind: ConfigMap");
    for part in [
        "backoffLimit: 9",
        "mirror.example.org",
        "kubepkg.dev/force-replace",
    ] {
        contains(&manifests(&built, "web-01"), part);
    }
    contains(&manifests(&built, "web"), "kind: Secret");
    assert!(built.warnings().is_empty());
    let unmatched = chart.replace("to:", "from: other.example.org, to:");
    shop.refuses(&in_format(2, &unmatched), "no image matched")
        .await;
    let taken = in_format(2, "").replace("name: web,", "name: web-00, path: web}, {name: web,");
    shop.refuses(&taken, "needs the component name web-00")
        .await;
}

#[tokio::test]
async fn a_recipe_without_a_format_builds_one_chart_and_warns() {
    let shop = Workshop::with(&[("app.yaml", APPLICATION)]);
    let built = shop.build(&recipe("plugin: oam", "")).await.unwrap();
    assert_eq!(built.charts().len(), 1);
    assert!(!manifests(&built, "web").contains("force-replace"));
    contains(&built.warnings()[1], "set spec.format: 2");
    shop.refuses(&in_format(3, ""), "spec.format: must be 1 or 2")
        .await;
}

#[tokio::test]
async fn duplicates_are_reported_in_the_install_namespace() {
    let shop = Workshop::with(&[
        ("m/a.yaml", &object("Secret", "s")),
        ("m/b.yaml", &object("Secret", "s, namespace: other")),
        ("m/c.yaml", &object("Secret", "s, namespace: apps")),
    ]);
    let built = shop.build(&recipe("dir: m", "")).await.unwrap();
    contains(
        &built.warnings()[0],
        "duplicate Secret s in a.yaml:2 (source main) and c.yaml:2",
    );
}

#[tokio::test]
async fn a_layout_replaces_only_generated_files() {
    let shop = Workshop::with(&[
        ("app.yaml", APPLICATION),
        ("out/old/manifests.yaml", Layout::HEADER),
    ]);
    let (mut project, out) = (Project::default(), shop.dir().join("out"));
    project.application = shop.dir().into();
    let build = project.compile(Registry::default(), options()).await;
    let layout = Layout::new(&build.unwrap(), None).unwrap();
    write_layout(&out, &layout).unwrap();
    assert!(out.join("shop-02/manifests.yaml").exists() && !out.join("old").exists());
    shop.write(&[("out/shop-00/notes", "mine")]);
    contains(
        &write_layout(&out, &layout).unwrap_err(),
        "notes was not generated",
    );
    assert!(out.join("shop-00/notes").exists());
}
