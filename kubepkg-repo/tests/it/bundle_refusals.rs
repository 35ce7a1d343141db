//! Bundles that must be refused, each with its cause and before anything is written.

use std::fs;

use kubepkg_api::Digest;
use kubepkg_repo::bundle::{BundleWriter, ImportPolicy, Progress};
use kubepkg_repo::{Admission, AllowedRegistries};
use kubepkg_source::OciReference;
use serde_json::{Value, json};
use tar::EntryType;

use crate::gap::{Entries, Gap, blob, charts, entries, verify};
use crate::site::{assert_fails, keys, pinning, role};

/// Unlike the `tar` crate's builder, this writes any name and size.
fn header(name: &str, size: u64, kind: EntryType) -> Vec<u8> {
    let mut header = tar::Header::new_gnu();
    header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
    header.set_size(size);
    header.set_entry_type(kind);
    header.set_cksum();
    header.as_bytes().to_vec()
}

fn pack(entries: &Entries) -> Vec<u8> {
    let mut tar = Vec::new();
    for (name, bytes) in entries {
        tar.extend(header(name, bytes.len() as u64, EntryType::Regular));
        tar.extend(bytes);
        tar.resize(tar.len().next_multiple_of(512), 0);
    }
    [tar, vec![0; 1024]].concat()
}

fn with_chart(component: &Value, images: &[&str]) -> Value {
    json!({ "images": images, "variants": [{ "name": "default", "components": [component] }] })
}

#[tokio::test]
async fn tampered_bundles_change_nothing() {
    let gap = Gap::new().await;
    let (image, _) = gap.image("app", &["layer"]).await;
    let path = gap
        .bundle(1, with_chart(&gap.component("web", "first"), &[&image]))
        .await;
    let (whole, good) = (fs::read(&path).unwrap(), entries(&path));
    let with = |name: &str, content: Option<&str>| {
        let mut entries = good.clone();
        entries.remove(name);
        entries.extend(content.map(|content| (name.to_owned(), content.into())));
        pack(&entries)
    };
    let listing = |pointer, value| {
        let mut contents = kubepkg_yaml::load(&good["bundle.yaml"]).unwrap();
        *contents.pointer_mut(pointer).unwrap() = value;
        with("bundle.yaml", Some(&contents.to_string()))
    };
    let after = |name, size, kind| [&header(name, size, kind)[..], &whole].concat();
    let chart = good
        .keys()
        .find(|name| name.starts_with("charts/"))
        .unwrap();
    let manifest = format!("oci/blobs/sha256/{}", image.rsplit(':').next().unwrap());
    for (bytes, expected) in [
        (
            with(&blob("layer"), Some("LAYER")),
            "does not match its digest",
        ),
        (with(&manifest, Some("{}")), "does not match its digest"),
        (with(chart, Some("chart")), "does not match its digest"),
        (with(&blob("layer"), None), "is missing from the bundle"),
        (with(chart, None), "is missing from the bundle"),
        (with(&blob("extra"), Some("extra")), "unexpected oci/blobs"),
        (
            with("repositories/main/index.html", Some("")),
            "unexpected repositories/main/index.html",
        ),
        (
            with(
                "repositories/main/index.yaml",
                Some("kind: RepositoryIndex"),
            ),
            "signature verification failed",
        ),
        (
            with("repositories/main/root/1.yaml", None),
            "root/1.yaml not found",
        ),
        (
            listing("/repositories/0/name", json!("../up")),
            "repositories[0].name",
        ),
        (
            listing("/packages/0/digest", json!(Digest::of(b""))),
            "not in the signed index",
        ),
        (
            listing("/packages/0/version", json!("2.0.0")),
            "not in the signed index",
        ),
        (listing("/images", json!([])), "is missing from the bundle"),
        (
            listing("/images/0/ref", json!(image.replace("app", "other"))),
            "unexpected image",
        ),
        (
            listing("/charts/0/name", json!("other")),
            "unexpected chart",
        ),
        (
            after("a/../../up", 0, EntryType::Regular),
            "escapes the bundle",
        ),
        (
            after("/absolute", 0, EntryType::Regular),
            "escapes the bundle",
        ),
        (after("link", 0, EntryType::Symlink), "not a regular file"),
        (after("bundle.yaml", 0, EntryType::Regular), "appears twice"),
        (
            after("huge", 100_000_000_000, EntryType::Regular),
            "claims 100000000000 bytes",
        ),
        (
            after("huge", 100_000_000_000, EntryType::GNULongName),
            "claims 100000000000 bytes",
        ),
    ]
    .into_iter()
    .chain(
        (0..whole.len())
            .step_by(256)
            .map(|length| (whole[..length].to_vec(), "truncated")),
    ) {
        fs::write(&path, bytes).unwrap();
        assert_fails(gap.import(&path).await, expected);
    }
    gap.assert_nothing_imported().await;
}

#[tokio::test]
async fn unverified_entries_never_reach_the_site() {
    let gap = Gap::new().await;
    let path = gap.bundle(1, json!({})).await;
    let good = entries(&path);
    for (entry, written) in [
        ("sbom.cdx.json", "site/sbom.cdx.json"),
        ("repositories/main/root/2.yaml", "site/main/root/2.yaml"),
    ] {
        let mut crafted = good.clone();
        crafted.insert(entry.to_owned(), "planted".into());
        fs::write(&path, pack(&crafted)).unwrap();
        gap.import(&path).await.unwrap();
        assert_eq!(fs::read(gap.path(written)).unwrap(), good[entry]);
    }
}

#[tokio::test]
async fn trust_comes_from_the_importing_side() {
    let gap = Gap::new().await;
    let path = gap
        .bundle(1, with_chart(&gap.component("web", "first"), &[]))
        .await;
    assert_fails(
        verify(&path, &gap.policy(), 121).await,
        "index.yaml expired",
    );
    assert_fails(verify(&path, &gap.policy(), 200).await, "root.yaml expired");
    let restricted = ImportPolicy::trusting(
        gap.repository.spec.clone(),
        Admission::default().with(AllowedRegistries::new(["a.example"])),
    );
    assert_fails(
        verify(&path, &restricted, 9).await,
        "not in an allowed registry",
    );

    let [other] = keys();
    let wrong = ImportPolicy::trusting(pinning(&role(&[&other], 1)).spec, Admission::default());
    assert_fails(
        verify(&path, &wrong, 9).await,
        "signed by 0 of the pinned root keys",
    );
    for (name, accepted, expected) in [
        ("main", 2, "no error"),
        ("other", 2, "pinned root keys"),
        ("main", 3, "rollback refused"),
    ] {
        let repository = json!({ "kind": "Repository", "metadata": { "name": name }, "spec": gap.repository.spec, "status": { "rootVersion": accepted } });
        fs::write(
            gap.path("cluster.yaml"),
            json!({ "items": [repository] }).to_string(),
        )
        .unwrap();
        assert_fails(
            verify(
                &path,
                &wrong
                    .clone()
                    .with_repository_file(&gap.path("cluster.yaml"))
                    .unwrap(),
                9,
            )
            .await,
            expected,
        );
    }
}

#[tokio::test]
async fn unpinned_images_need_consent_and_admission() {
    let gap = Gap::new().await;
    let (image, _) = gap.image("app", &["layer"]).await;
    let (catalog, member) = gap.publish(1, json!({})).await;
    let member = member.with_unpinned_images([image.split('@').next().unwrap().to_owned()]);
    let path = gap
        .write("bundle.tar", BundleWriter::new(&catalog, [member]))
        .await
        .unwrap();
    assert_fails(
        gap.import(&path).await,
        &format!("image {image} is not pinned"),
    );
    for (registry, expected) in [
        (gap.upstream.address().to_string(), "no error"),
        ("a.example".to_owned(), "not in an allowed registry"),
    ] {
        let policy = ImportPolicy::trusting(
            gap.repository.spec.clone(),
            Admission::default().with(AllowedRegistries::new([registry])),
        );
        assert_fails(
            verify(&path, &policy.allow_unpinned_images(true), 9).await,
            expected,
        );
    }
}

#[tokio::test]
async fn refuses_collisions_in_the_mirror() {
    let mut gap = Gap::new().await;
    let (image, _) = gap.image("app", &["layer"]).await;
    let path = gap
        .bundle(1, with_chart(&gap.component("web", "first"), &[&image]))
        .await;
    let mut crafted = entries(&path);
    let mut contents = kubepkg_yaml::load(&crafted["bundle.yaml"]).unwrap();
    contents["images"]
        .as_array_mut()
        .unwrap()
        .push(json!({ "ref": image.replacen(':', "-", 1), "packages": ["app"] }));
    crafted.insert("bundle.yaml".to_owned(), contents.to_string().into());
    fs::write(gap.path("crafted.tar"), pack(&crafted)).unwrap();
    let verified = verify(
        &gap.path("crafted.tar"),
        &gap.policy().allow_unpinned_images(true),
        9,
    )
    .await
    .unwrap();
    assert_fails(
        verified
            .push(
                &gap.charts,
                &gap.mirror_url().parse().unwrap(),
                &Progress::default(),
            )
            .await,
        "collide at m/127.0.0.1-",
    );
    gap.assert_nothing_imported().await;

    gap.import(&path).await.unwrap();
    gap.charts = charts(None);
    let republished = gap
        .bundle(2, with_chart(&gap.component("web", "second"), &[]))
        .await;
    assert_fails(
        gap.import(&republished).await,
        "different content from an earlier import",
    );
}

#[tokio::test]
async fn manifest_with_a_false_size_leaves_the_old_file() {
    let gap = Gap::new().await;
    let (image, _) = gap.image("app", &["layer"]).await;
    let honest = gap
        .charts
        .remote()
        .manifest(&OciReference::parse(&image).unwrap())
        .await
        .unwrap();
    fs::write(gap.path("bundle.tar"), "old").unwrap();
    for (size, expected) in [
        (100_000_000_000_u64, "claims 100000000000 bytes"),
        (6, "smaller than its manifest claims"),
        (4, "/app"),
    ] {
        let mut manifest: Value = serde_json::from_slice(honest.bytes()).unwrap();
        manifest["layers"][0]["size"] = size.into();
        let (catalog, member) = gap
            .publish(
                1,
                json!({ "images": [gap.manifest("app", manifest).await.0] }),
            )
            .await;
        assert_fails(
            gap.write("bundle.tar", BundleWriter::new(&catalog, [member]))
                .await,
            expected,
        );
    }
    assert_eq!(fs::read(gap.path("bundle.tar")).unwrap(), b"old");
    assert_eq!(gap.path("").read_dir().unwrap().count(), 1);
}

#[tokio::test]
async fn files_for_other_tools_must_follow_from_the_packages() {
    let gap = Gap::new().await;
    let path = gap
        .bundle(1, json!({ "images": [gap.image("app", &["a"]).await.0] }))
        .await;
    let good = entries(&path);
    for (name, from, to, expected) in [
        (
            "sbom.cdx.json",
            env!("CARGO_PKG_VERSION"),
            "9.9.9",
            "no error",
        ),
        (
            "sbom.cdx.json",
            "container",
            "file",
            "sbom.cdx.json: was altered",
        ),
        (
            "oci/index.json",
            "app",
            "other",
            "oci/index.json: was altered",
        ),
    ] {
        let text = String::from_utf8_lossy(&good[name])
            .replace(&format!("\"{from}\""), &format!("\"{to}\""));
        let mut crafted = good.clone();
        crafted.insert(
            name.to_owned(),
            text.replace(&format!("/{from}:"), &format!("/{to}:"))
                .into(),
        );
        fs::write(&path, pack(&crafted)).unwrap();
        assert_fails(
            verify(&path, &gap.policy(), 9)
                .await
                .unwrap()
                .check_derived_files(),
            expected,
        );
    }
}
