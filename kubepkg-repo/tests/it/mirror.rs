//! What several imports leave in one mirror.

use std::path::Path;

use kubepkg_repo::bundle::{
    BundleError, BundleWriter, ImportPolicy, Imported, Member, Mirror, Progress,
};
use kubepkg_repo::{Admission, Catalog};
use serde_json::json;

use crate::gap::{Gap, verify};
use crate::site::{Site, assert_fails, day, index, keys, repository};

async fn import(gap: &Gap, bundle: &Path, policy: &ImportPolicy) -> Result<Imported, BundleError> {
    let verified = verify(bundle, policy, 9).await?;
    Box::pin(verified.import(
        &gap.charts,
        &gap.mirror_url().parse()?,
        &Progress::default(),
    ))
    .await
}

fn without_site(gap: &Gap) -> ImportPolicy {
    ImportPolicy::trusting(gap.repository.spec.clone(), Admission::default())
}

#[tokio::test]
async fn selection_prefers_what_imports_have_brought() {
    let (gap, site, [key]) = (Gap::new().await, Site::default(), keys());
    let mut main = repository(json!({ "publicKeys": [key.public_key().to_pem()] }));
    let (loader, policy) = (
        site.loader(Admission::default()),
        ImportPolicy::trusting(main.spec.clone(), Admission::default()),
    );
    let specs = ["1.0.0", "1.1.0", "2.0.0"].map(|version| ("app", json!({ "version": version })));
    let mut imported = Imported::default();
    for (generated, (_, spec)) in [(2, &specs[1]), (1, &specs[0])] {
        site.publish(&index(generated, &specs), &[&key]).await;
        let catalog = Catalog::new(
            [loader.fetch(&main, day(9)).await.unwrap()],
            Admission::default(),
        );
        let member = Member::new("app", "main", serde_json::from_value(spec.clone()).unwrap());
        let bundle = gap
            .write("b.tar", BundleWriter::new(&catalog, [member]))
            .await
            .unwrap();
        imported = import(&gap, &bundle, &policy).await.unwrap();
    }
    assert!(imported.warnings[0].contains("newer than the bundle's"));
    main.spec.url = format!("{}/repositories/main", gap.mirror_url());
    assert_eq!(
        imported.repositories,
        [("main".to_owned(), main.spec.url.clone())]
    );
    for (loader, expected) in [
        (loader.clone().for_mirror(), ["1.1.0", "1.0.0", "2.0.0"]),
        (loader, ["2.0.0", "1.0.0", "2.0.0"]),
    ] {
        let accepted = loader.fetch(&main, day(9)).await.unwrap();
        assert_eq!(accepted.index().generated(), Some(day(2)));
        let catalog = Catalog::new([accepted], Admission::default());
        assert_eq!(
            ["", "~1.0", "^2"].map(|wanted| catalog
                .select("app", wanted, None)
                .unwrap()
                .release
                .to_string()),
            expected
        );
    }
}

#[tokio::test]
async fn another_publisher_replaces_neither_site_nor_mirror() {
    let (ours, theirs) = (Gap::new().await, Gap::new().await);
    let (first, second) = (
        ours.bundle(1, json!({})).await,
        theirs.bundle(2, json!({})).await,
    );
    ours.import(&first).await.unwrap();
    import(&ours, &first, &without_site(&ours)).await.unwrap();
    let into_site = without_site(&theirs).with_site(&ours.path("site"));
    for policy in [&into_site, &without_site(&theirs)] {
        assert_fails(import(&ours, &second, policy).await, "another publisher");
    }
    let renamed = into_site.renaming("main", "other".parse().unwrap());
    assert_eq!(
        import(&ours, &second, &renamed).await.unwrap().repositories[0].0,
        "other"
    );
}

#[tokio::test]
async fn every_image_keeps_a_tag_and_a_moved_tag_is_reported() {
    let gap = Gap::new().await;
    let (mut warnings, mut images) = (Vec::new(), Vec::new());
    for (generated, layer) in [(1, "old"), (2, "new")] {
        images.push(gap.image("app", &[layer]).await.0);
        let bundle = gap
            .bundle(generated, json!({ "images": [images.last()] }))
            .await;
        warnings.extend(
            import(&gap, &bundle, &without_site(&gap))
                .await
                .unwrap()
                .warnings,
        );
    }
    assert!(matches!(&warnings[..], [only] if only.contains("/app:1 moved from")));
    let tags = gap
        .charts
        .remote()
        .tags(&gap.mirrored(&images[0]))
        .await
        .unwrap();
    assert!(
        images
            .iter()
            .all(|image| tags.contains(&format!("kubepkg-{}", &image[image.len() - 64..])))
    );

    let both = gap.bundle(3, json!({ "images": images })).await;
    assert!(
        verify(&both, &gap.policy(), 9)
            .await
            .unwrap()
            .contents()
            .warnings()[0]
            .contains("2 different digests")
    );
}

#[tokio::test]
async fn operator_image_needs_its_digest() {
    let gap = Gap::new().await;
    let (image, descriptor) = gap.image("operator", &["program"]).await;
    let (catalog, member) = gap.publish(1, json!({})).await;
    let tagged = image.split('@').next().map(str::to_owned);
    let bundle = gap
        .write(
            "b.tar",
            BundleWriter::new(&catalog, [member]).operator_image(tagged),
        )
        .await
        .unwrap();
    let wrong = gap
        .policy()
        .allow_unpinned_images(true)
        .with_operator_digest(kubepkg_api::Digest::of(b""));
    for policy in [gap.policy(), wrong] {
        assert_fails(
            import(&gap, &bundle, &policy).await,
            "no signature covers the operator image",
        );
    }
    gap.assert_nothing_imported().await;
    let digest = serde_json::from_value(descriptor["digest"].clone()).unwrap();
    import(&gap, &bundle, &gap.policy().with_operator_digest(digest))
        .await
        .unwrap();
    assert!(gap.pulls(&image, "amd64"));
}

#[tokio::test]
async fn node_config_keeps_the_authority_but_never_its_key() {
    let gap = Gap::new().await;
    let bundle = gap
        .bundle(1, json!({ "images": [gap.image("app", &["a"]).await.0] }))
        .await;
    let (verified, mirror) = (
        verify(&bundle, &gap.policy(), 9).await.unwrap(),
        "m.example".parse::<Mirror>().unwrap(),
    );
    let [certificate, key] = ["CERTIFICATE", "PRIVATE KEY"]
        .map(|tag| format!("-----BEGIN {tag}-----\nAAAA\n-----END {tag}-----\n"));
    for mirror in [
        mirror
            .clone()
            .with_authorities(format!("{key}{certificate}").as_bytes()),
        mirror,
    ] {
        verified
            .write_node_config(&gap.path("nodes"), &mirror, false)
            .unwrap();
        let read = |name| {
            std::fs::read_to_string(gap.path(&format!(
                "nodes/containerd/certs.d/{}/{name}",
                gap.upstream.address()
            )))
            .unwrap()
        };
        assert!(read("hosts.toml").ends_with("  ca = \"ca.crt\"\n"));
        assert_eq!(read("ca.crt"), certificate);
    }
}

#[test]
fn docker_hub_aliases_share_one_place_in_the_mirror() {
    let mirror: Mirror = "m.example".parse().unwrap();
    for name in ["docker.io/app:1", "index.docker.io/library/app:1"] {
        assert_eq!(
            mirror.image(name).unwrap(),
            "m.example/docker.io/library/app:1"
        );
    }
}
