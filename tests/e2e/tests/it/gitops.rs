//! `kubepkg render`, and the operator with other backends than helm.

use kubepkg_e2e::Guide;
use serde_json::{Value, json};

fn documents(guide: &Guide, file: &str) -> Vec<Value> {
    let text = std::fs::read_to_string(guide.directory().join(file)).unwrap();
    text.split("\n---\n")
        .map(|document| kubepkg_yaml::load(document.as_bytes()).unwrap())
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn helmfile_installs_what_the_guide_renders() {
    let guide = Guide::new("guides/gitops.md")
        .unwrap()
        .env("HELMFILE_UPGRADE_NOTICE_DISABLED", "true");
    let guide = guide
        .with_registry("REGISTRY")
        .unwrap()
        .with_empty_cluster()
        .await
        .unwrap();
    guide.run().unwrap_or_else(|error| panic!("{error}"));
    assert!(
        guide
            .shell("kubectl get greetings -A -o yaml")
            .unwrap()
            .contains("Hello from the platform")
    );
    for file in ["flux.yaml", "argo.yaml", "helmfile.yaml"] {
        let text = json!(documents(&guide, file)).to_string();
        assert!(
            text.contains("sha256:") && text.contains("Hello from the platform"),
            "{text}"
        );
    }
}

/// An index under a root of trust, in which `app` requires `db` through the meta package `base`.
fn repository() -> Guide {
    let digest = kubepkg_api::Digest::of(b"");
    let component = |name: &str, install: Value| json!({"name": name, "install": install, "chart": {"repository": "http://charts.test", "name": name, "version": "1.0.0", "digest": digest}});
    let ready_when =
        json!([{"apiVersion": "v1", "kind": "Pod", "name": "db", "condition": "Ready"}]);
    let packages = [
        (
            "db",
            json!([]),
            json!([component(
                "db",
                json!({"namespace": "data", "privileged": true, "readyWhen": ready_when})
            )]),
        ),
        (
            "base",
            json!([{"package": "db"}, {"capability": "api:cloud.test/v1"}]),
            json!([]),
        ),
        (
            "app",
            json!([{"package": "base"}]),
            json!([
                component("web", json!({"namespace": "app", "dependsOn": ["api"]})),
                component("api", json!({"namespace": "app"})),
                component(
                    "migrate",
                    json!({"namespace": "app", "phase": "PreUpgrade"})
                ),
            ]),
        ),
        (
            "tree",
            json!([]),
            json!([{"name": "web", "path": "web", "install": {"namespace": "app"}}]),
        ),
        (
            "twin",
            json!([{"package": "db"}]),
            json!([component("db", json!({"namespace": "data"}))]),
        ),
        (
            "reader",
            json!([{"package": "db", "components": {"db": {"values": {"a": "ref+file://key"}}}}]),
            json!([]),
        ),
    ];
    let guide = Guide::new("guides/gitops.md").unwrap();
    guide.shell("mkdir dist root").unwrap();
    for (name, requires, components) in packages {
        let tree =
            json!({"kind": "OCIArtifact", "url": format!("oci://registry.test/tree@{digest}")});
        let spec = json!({"version": "1.0.0", "sourceRef": tree, "variants": [{"name": "default", "requires": requires, "components": components}]});
        let source = json!({"apiVersion": "kubepkg.dev/v1", "kind": "PackageSource", "metadata": {"name": name}, "spec": spec});
        std::fs::write(
            guide.directory().join(format!("dist/{name}.yaml")),
            source.to_string(),
        )
        .unwrap();
    }
    guide.shell("kubepkg repo keygen k; kubepkg repo index dist --sign-key k.key --expires 720h -o index.yaml
        kubepkg trust root new --root-key k.pub --root-threshold 1 --index-key k.pub --index-threshold 1
        kubepkg trust sign root.yaml --key k.key; cp root.yaml root/1.yaml").unwrap();
    guide
}

const RENDER: &str = "kubepkg render --repo index.yaml --root-key k.pub --no-pin";

#[test]
fn releases_are_ordered_and_every_loss_has_a_warning() {
    let guide = repository();
    let [flux, argo, helmfile] = ["flux", "argo", "helmfile"].map(|format| {
        let warnings = guide
            .shell(&format!(
                "{RENDER} app --format {format} -o out; {RENDER} app --format {format} | cmp - out"
            ))
            .unwrap();
        for part in [
            "db/db: readyWhen",
            "app/migrate: the pre-upgrade hook",
            "api:cloud.test/v1",
            "digest is not enforced",
        ] {
            assert!(warnings.contains(part), "{format}: {warnings}");
        }
        let documents = documents(&guide, "out");
        assert_ne!(
            warnings.contains("privileged"),
            json!(documents).to_string().contains("privileged")
        );
        documents
    });
    assert_eq!(
        flux.last().unwrap()["spec"]["dependsOn"],
        json!([{"namespace": "data", "name": "db"}, {"namespace": "app", "name": "api"}])
    );
    let waves = argo.iter().map(|app| {
        json!([
            app["spec"]["source"]["chart"],
            app["metadata"]["annotations"]["argocd.argoproj.io/sync-wave"]
        ])
    });
    assert_eq!(
        waves.collect::<Value>(),
        json!([["db", "0"], ["api", "1"], ["web", "2"]])
    );
    assert_eq!(
        helmfile[0]["releases"][2]["needs"],
        json!(["data/db", "app/api"])
    );
    assert_eq!(
        helmfile[0]["repositories"],
        json!([{"name": "repo1", "url": "http://charts.test"}])
    );
}

#[test]
fn what_cannot_be_rendered_is_refused() {
    let guide = repository();
    for (package, cause) in [
        ("tree", "package tree"),
        ("twin", "data/db"),
        ("reader", "ref+"),
    ] {
        let output = guide
            .shell(&format!(
                "! {RENDER} {package} --format helmfile -o out && test ! -e out"
            ))
            .unwrap();
        assert!(output.contains(cause), "{output}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_operator_delivers_through_flux_and_argo_without_cluster_admin() {
    let guide = Guide::new("guides/gitops.md").unwrap().env(
        "CHART",
        concat!(env!("CARGO_MANIFEST_DIR"), "/../../charts/kubepkg"),
    );
    let guide = guide
        .env(
            "NELM",
            concat!(
                env!("CARGO_MANIFEST_DIR"),
                "/../../kubepkg-backend/tests/it/backends/nelm.sh"
            ),
        )
        .with_registry("REGISTRY")
        .unwrap()
        .with_empty_cluster()
        .await
        .unwrap();
    guide
        .shell(include_str!("gitops.sh"))
        .unwrap_or_else(|error| panic!("{error}"));
}
