//! Immutable tags and package trees.

use kubepkg_build::{BuildError, Origin, PublishedPackage, Tree};
use kubepkg_source::{Charts, OciReference};

use crate::workshop::{Workshop, contains, object, options, recipe, tree};

fn pin(published: &PublishedPackage) -> &kubepkg_api::ChartRef {
    published.package_source().spec.variants[0].components[0]
        .chart
        .as_ref()
        .unwrap()
}

#[tokio::test]
async fn equal_content_is_reused_and_other_content_publishes_nothing() {
    let shop = Workshop::with(&[("src/a.yaml", &object("Pod", "a"))]);
    let (registry, text) = (shop.server.registry_url(), recipe("dir: src", ""));
    let built = shop.build(&text).await.unwrap();
    let first = shop.builder.publish(&built, &registry).await.unwrap();
    first.package_source().spec.validate().unwrap();
    assert_eq!(
        pin(&first).to_string(),
        format!("{registry}/app/web 1.0.0-2")
    );
    assert!(
        first
            .write(shop.dir())
            .unwrap()
            .ends_with("app-1.0.0-2.yaml")
    );
    let second = shop.builder.publish(&built, &registry).await.unwrap();
    assert_eq!(
        (first.pushed(), second.pushed(), first.package_source()),
        (1, 0, second.package_source())
    );

    shop.write(&[("src/a.yaml", &object("Pod", "b"))]);
    let changed = shop
        .build(&text.replace("  charts:", "  charts:\n    first: {from: [main]}"))
        .await
        .unwrap();
    assert!(matches!(
        shop.builder.publish(&changed, &registry).await,
        Err(BuildError::TagExists { .. })
    ));
    assert_eq!(shop.server.count("/v2/charts/app/first/blobs"), 0);
    contains(
        &shop
            .builder
            .publish_all(&[built.clone(), built], &registry)
            .await
            .unwrap_err(),
        "more than one recipe",
    );
}

#[tokio::test]
async fn an_archive_from_another_compressor_is_reused_under_its_own_digest() {
    let shop = Workshop::with(&[("src/a.yaml", &object("Pod", "a"))]);
    let built = shop
        .build(&recipe("dir: src", "").replace("name: app,", "name: charts,"))
        .await
        .unwrap();
    let ours = built.charts()[0].files().pack().unwrap();
    let mut theirs = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::none());
    std::io::copy(
        &mut flate2::read::GzDecoder::new(ours.as_slice()),
        &mut theirs,
    )
    .unwrap();
    let digest = shop
        .server
        .add_archive("web", "1.0.0-2", theirs.finish().unwrap());
    let published = shop
        .builder
        .publish(&built, &format!("oci://{}", shop.server.address()))
        .await
        .unwrap();
    assert_eq!((published.pushed(), &pin(&published).digest), (0, &digest));
}

#[tokio::test]
async fn a_tree_has_a_stable_address_and_a_movable_tag() {
    let shop = Workshop::new();
    let reference = format!("{}/tree:v1", shop.server.registry_url());
    let push = async |files| {
        shop.builder
            .push_tree(files, &reference, &Origin::default())
            .await
            .unwrap()
    };
    let (one, two) = (tree(&[("a", "1")]), tree(&[("a", "2")]));
    let pinned = push(&one).await;
    assert_eq!(push(&one).await, pinned);
    push(&two).await;
    let charts = Charts::new(options()).unwrap();
    for (address, files) in [(&pinned, &one), (&reference, &two)] {
        let archive = charts
            .remote()
            .tree(&OciReference::parse(address).unwrap())
            .await
            .unwrap();
        assert_eq!(&Tree::unpack(archive.bytes(), "").unwrap(), files);
    }
}
