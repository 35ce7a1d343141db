//! Bundles from one real registry to another.

use std::fs;

use kubepkg_api::Digest;
use kubepkg_repo::bundle::{Bundle, BundleWriter, Member, Progress, sbom};
use kubepkg_repo::{Admission, IndexBuilder};
use kubepkg_source::{OciReference, media_type};
use serde_json::{Value, from_value, json};

use crate::gap::{Gap, blob, charts, entries, verify};
use crate::site::{Site, assert_fails, day, source};

#[tokio::test]
async fn carries_charts_trees_images_and_the_root_chain() {
    let gap = Gap::new().await;
    let images = [
        gap.image("a", &["base", "a"]).await.0,
        gap.image("b", &["base", "b"]).await.0,
    ];
    let tree = format!("oci://{}", gap.image("tree", &["tree"]).await.0);
    let web = gap.component("web", "first");
    let variants =
        json!([{ "name": "default", "components": [web, { "name": "own", "path": "own" }] }]);
    let bundle = gap.bundle(1, json!({ "images": images, "sourceRef": { "kind": "OCIArtifact", "url": tree }, "variants": variants })).await;
    assert_eq!(entries(&bundle)[&blob("base")], b"base");

    gap.import(&bundle).await.unwrap();
    assert!(images.iter().all(|image| gap.pulls(image, "amd64")));
    gap.helm.clear_requests();
    let (inside, mut repository) = (charts(Some(gap.mirror_url())), gap.repository.clone());
    repository.spec.url = gap.path("site/main/index.yaml").display().to_string();
    assert!(gap.path("site/main/root/2.yaml").exists());
    drop(gap.upstream);
    inside
        .fetch(&from_value(web["chart"].clone()).unwrap())
        .await
        .unwrap();
    assert!(gap.helm.requests().is_empty());
    assert_eq!(
        inside
            .remote()
            .tree(&OciReference::parse(&tree).unwrap())
            .await
            .unwrap()
            .bytes(),
        "tree"
    );
    Site::default()
        .loader(Admission::default())
        .with_local_files()
        .fetch(&repository, day(9))
        .await
        .unwrap();
}

#[tokio::test]
async fn platform_and_variant_selection_keep_digests() {
    let gap = Gap::new().await;
    let mut manifests = Vec::new();
    for architecture in ["amd64", "arm64"] {
        let (_, mut descriptor) = gap.image("app", &[architecture]).await;
        descriptor["platform"] = json!({ "os": "linux", "architecture": architecture });
        manifests.push(descriptor);
    }
    let (image, _) = gap.manifest("app", json!({ "schemaVersion": 2, "mediaType": media_type::IMAGE_INDEX, "manifests": manifests })).await;
    let variants = ["default", "small"]
        .map(|name| json!({ "name": name, "components": [gap.component(name, name)] }));
    let (catalog, member) = gap
        .publish(1, json!({ "images": [image], "variants": variants }))
        .await;
    let only = |platform: &str| {
        BundleWriter::new(&catalog, [member.clone().with_variant("small")])
            .platforms([platform.parse().unwrap()])
    };
    assert_fails(
        gap.write("none.tar", only("linux/s390x")).await,
        "no image for the requested platforms",
    );
    assert_eq!(gap.path("").read_dir().unwrap().count(), 0);

    let part = gap.write("part.tar", only("linux/arm64/v8")).await.unwrap();
    assert!(!entries(&part).contains_key(&blob("amd64")));
    assert!(
        matches!(&gap.import(&part).await.unwrap().contents().charts[..], [chart] if chart.name == "small")
    );
    assert!(gap.pulls(&image, "arm64") && !gap.pulls(&image, "amd64"));

    let rest = BundleWriter::new(&catalog, [member]).since(Bundle::open(&part).unwrap());
    gap.import(&gap.write("rest.tar", rest).await.unwrap())
        .await
        .unwrap();
    assert!(gap.pulls(&image, "amd64"));
}

#[tokio::test]
async fn incremental_bundle_needs_the_earlier_ones() {
    let gap = Gap::new().await;
    let first = gap
        .bundle(
            1,
            json!({ "images": [gap.image("old", &["base", "1"]).await.0] }),
        )
        .await;
    let (image, _) = gap.image("renamed", &["base", "2"]).await;
    let (catalog, member) = gap.publish(2, json!({ "images": [image] })).await;
    let since = |earlier| {
        BundleWriter::new(&catalog, [member.clone()]).since(Bundle::open(earlier).unwrap())
    };
    let second = gap.write("second.tar", since(&first)).await.unwrap();
    let third = gap.write("third.tar", since(&second)).await.unwrap();
    let layers = |path| ["base", "2"].map(|layer| entries(path).contains_key(&blob(layer)));
    assert_eq!(
        [layers(&second), layers(&third)],
        [[false, true], [false, false]]
    );

    assert_fails(gap.import(&second).await, "the mirror does not have it");
    gap.assert_nothing_imported().await;
    for bundle in [&first, &second, &third] {
        gap.import(bundle).await.unwrap();
    }
    assert!(gap.pulls(&image, "amd64"));
    assert_fails(gap.import(&first).await, "rollback refused");
}

#[tokio::test]
async fn interrupted_import_is_finished_by_running_it_again() {
    let gap = Gap::new().await;
    let (image, _) = gap
        .image("app", &["largest", "second", "third", "four", "555", "6"])
        .await;
    let bundle = gap.bundle(1, json!({ "images": [image] })).await;
    let verified = verify(&bundle, &gap.policy(), 9).await.unwrap();

    // The medium fails before the last blob.
    let whole = fs::read(&bundle).unwrap();
    fs::write(&bundle, &whole[..whole.len() - 1536]).unwrap();
    assert!(
        verified
            .push(
                &gap.charts,
                &gap.mirror_url().parse().unwrap(),
                &Progress::default()
            )
            .await
            .is_err()
    );
    assert_eq!(
        gap.charts
            .remote()
            .head_manifest(&gap.mirrored(&image))
            .await
            .unwrap(),
        None
    );

    fs::write(&bundle, whole).unwrap();
    gap.import(&bundle).await.unwrap();
    assert!(gap.pulls(&image, "amd64"));
}

#[tokio::test]
async fn node_config_adds_to_that_of_earlier_imports() {
    let gap = Gap::new().await;
    let bundle = gap
        .bundle(1, json!({ "images": [gap.image("app", &["a"]).await.0] }))
        .await;
    fs::write(
        gap.path("talos-registries.yaml"),
        "machine: {registries: {mirrors: {earlier.example: {}}}}",
    )
    .unwrap();
    let verified = verify(&bundle, &gap.policy(), 9).await.unwrap();
    verified
        .write_node_config(
            &gap.path(""),
            &"registry.internal/kubepkg".parse().unwrap(),
            false,
        )
        .unwrap();

    let host = gap.upstream.address();
    let endpoint = format!(
        "https://registry.internal/v2/kubepkg/127.0.0.1-{}",
        host.port()
    );
    assert_eq!(
        fs::read_to_string(gap.path(&format!("containerd/certs.d/{host}/hosts.toml"))).unwrap(),
        format!(
            "server = \"https://{host}\"\n\n[host.\"{endpoint}\"]\n  capabilities = [\"pull\", \"resolve\"]\n  override_path = true\n"
        )
    );
    let talos = kubepkg_yaml::load(&fs::read(gap.path("talos-registries.yaml")).unwrap()).unwrap();
    assert_eq!(
        talos["machine"]["registries"]["mirrors"],
        json!({ "earlier.example": {}, host.to_string(): { "endpoints": [endpoint], "overridePath": true } })
    );
}

#[tokio::test]
async fn indexing_pins_charts_and_verifies_them_on_request() {
    let gap = Gap::new().await;
    let pinned = gap.component("web", "first");
    let build = async |digest: &str, verify| {
        let (mut builder, mut component) = (IndexBuilder::default(), pinned.clone());
        component["chart"]["digest"] = digest.into();
        builder.insert("app.yaml:1", source("app", &json!({ "version": "1.0.0", "variants": [{ "name": "default", "components": [component] }] })))?;
        builder.pin(&gap.charts, verify).await?;
        builder.build(day(1), None)
    };
    assert!(
        build("", false)
            .await
            .unwrap()
            .contains(pinned["chart"]["digest"].as_str().unwrap())
    );
    assert!(build(Digest::of(b"").as_str(), false).await.is_ok());
    assert_fails(
        build(Digest::of(b"").as_str(), true).await,
        "app.yaml:1: failed to verify a chart",
    );
}

#[test]
fn sbom_is_stable_and_links_packages_to_their_parts() {
    let digest = Digest::of(b"");
    let image = format!("quay.io/org/web:v1@{digest}");
    let member = |name, spec| Member::new(name, "main", from_value(spec).unwrap());
    let mut members = [
        member(
            "web",
            json!({ "images": [image], "variants": [{ "name": "default", "requires": [{ "capability": "sql" }] }] }),
        ),
        member("db", json!({ "images": [image], "provides": ["sql"] })),
    ];
    let text = sbom(None, &members, None).unwrap();
    members.reverse();
    assert_eq!(sbom(None, &members, None).unwrap(), text);

    let document: Value = serde_json::from_str(&text).unwrap();
    assert_eq!(document["components"].as_array().unwrap().len(), 3);
    assert_eq!(
        document["components"][0]["purl"],
        format!(
            "pkg:oci/web@sha256%3A{}?repository_url=quay.io%2Forg%2Fweb&tag=v1",
            digest.hex()
        )
    );
    assert_eq!(
        document["dependencies"][1],
        json!({ "ref": "package:web", "dependsOn": [format!("image:{image}"), "package:db"] })
    );
}
