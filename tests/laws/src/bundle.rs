//! Bundles: the reader never panics, and a bundle that verifies still holds the layer that its image pins.

use kubepkg_api::Digest;
use kubepkg_api::v1::RepositorySpec;
use kubepkg_repo::bundle::{Bundle, ImportPolicy, Progress, Verified};
use kubepkg_repo::{Admission, Index};
use serde_json::json;

const LAYER: &str = "the only layer";

pub(crate) fn check(input: &[u8]) {
    if verify(input).is_some_and(|verified| {
        !verified.contents().images.is_empty() && verified.contents().omitted.is_empty()
    }) {
        assert!(
            input
                .windows(LAYER.len())
                .any(|bytes| bytes == LAYER.as_bytes())
        );
    }
}

/// Unsigned indexes are allowed, so that mutations reach the checks behind the signature.
fn verify(input: &[u8]) -> Option<Verified> {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(&file, input).expect("a writable file");
    let bundle = Bundle::open(file.path()).ok()?;
    let mut trust = RepositorySpec::default();
    trust.allow_unsigned = true;
    let policy = ImportPolicy::trusting(trust, Admission::default()).allow_unpinned_images(true);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .build()
        .expect("a runtime");
    runtime
        .block_on(Box::pin(bundle.verify(
            &policy,
            jiff::Timestamp::UNIX_EPOCH,
            &Progress::default(),
        )))
        .ok()
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let digest = |text: &str| Digest::of(text.as_bytes());
    let blob = json!({ "mediaType": "application/octet-stream", "digest": digest(LAYER), "size": LAYER.len() });
    let manifest = json!({ "schemaVersion": 2, "config": blob, "layers": [blob] }).to_string();
    let images = [format!("registry.example/app:1@{}", digest(&manifest))];
    let index = crate::repository::index(&["app"], &images);
    let parsed = Index::parse(index.as_bytes()).expect("an index");
    let release = &parsed.package("app").expect("the package").releases()[0];
    let contents = json!({
        "kind": "Bundle",
        "repositories": [{ "name": "main", "url": "index.yaml", "files": ["index.yaml"] }],
        "packages": [{ "name": "app", "version": "1.0.0", "repository": "main", "digest": release.digest() }],
        "images": [{ "ref": images[0], "pinned": true, "packages": ["app"] }],
        "platforms": ["linux/amd64"],
    });
    let mut tar = tar::Builder::new(Vec::new());
    let mut add = |name: &str, text: &str| {
        let mut header = tar::Header::new_gnu();
        header.set_size(text.len() as u64);
        tar.append_data(&mut header, name, text.as_bytes())
            .expect("a tar entry");
    };
    add("bundle.yaml", &contents.to_string());
    add("repositories/main/index.yaml", &index);
    for text in [&manifest, LAYER] {
        add(&format!("oci/blobs/sha256/{}", digest(text).hex()), text);
    }
    let seed = tar.into_inner().expect("a tar file");
    assert!(verify(&seed).is_some(), "the seed is a valid bundle");
    // The whole bundle, and the bundle truncated inside and after each 512-byte block.
    (1..=seed.len() / 256)
        .map(|halves| seed[..halves * 256].to_vec())
        .collect()
}
