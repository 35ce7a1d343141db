//! Packages that a root delegates to the keys of a team.

use kubepkg_repo::{
    Admission, Catalog, Delegation, Index, IndexBuilder, PrivateKey, Root, Signatures, sign_source,
};
use serde_json::json;

use crate::site::{Site, assert_fails, day, keys, pinning, role, source};

#[tokio::test]
async fn delegated_versions_need_the_signatures_of_their_team() {
    let ([owner, a, b], site) = (keys(), Site::default());
    let owners = role(&[&owner], 1);
    let teams = [
        ("team", "team-*", role(&[&a, &b], 2)),
        ("rest", "t?am-*", owners.clone()),
    ];
    let teams = teams
        .map(|(name, pattern, role)| Delegation::new(name, vec![pattern.into()], role).unwrap());
    let mut root = Root::new(1, &owners, &owners, day(100))
        .unwrap()
        .with_delegations(&teams)
        .unwrap();
    root.sign(&owner).await.unwrap();
    site.put("root.yaml", &root.to_yaml());

    let publish = async |mut builder: IndexBuilder, versions: &[(&str, &str, &PrivateKey)]| {
        for (name, version, key) in versions {
            let mut source = source(name, &json!({ "version": version }));
            sign_source(&mut source, *key).await.unwrap();
            builder.insert("test", source).unwrap();
        }
        site.publish(&builder.build(day(1), Some(day(9))).unwrap(), &[&owner])
            .await;
        site.loader(Admission::default())
            .fetch(&pinning(&owners), day(2))
            .await
            .unwrap()
    };
    let first = publish(
        IndexBuilder::default(),
        &[
            ("team-a", "1.0.0", &a),
            ("team-a", "2.0.0", &owner),
            ("web", "1.0.0", &a),
        ],
    )
    .await;
    assert_eq!(
        first.skipped().unwrap(),
        "left out team-a 2.0.0 (0 of 2 signatures of delegation team), team-a 1.0.0 (1 of 2 signatures of delegation team)"
    );
    assert!(
        first.index().package("team-a").is_some(),
        "it must still shadow"
    );

    let second = publish(
        IndexBuilder::merging(first.published_index()).unwrap(),
        &[("team-a", "1.0.0", &b)],
    )
    .await;
    let catalog = Catalog::new([second], Admission::default());
    for name in ["team-a", "web"] {
        assert_eq!(
            catalog.select(name, "", None).unwrap().release.to_string(),
            "1.0.0"
        );
    }
    assert_fails(catalog.select("team-a", "2.0.0", None), "which is left out");
}

#[tokio::test]
async fn signature_covers_the_specified_text() {
    let ([key], mut app) = (keys(), source("app", &json!({ "version": "1.0.0" })));
    sign_source(&mut app, &key).await.unwrap();
    let list = app.metadata.annotations.as_ref().unwrap()["kubepkg.dev/signatures"].clone();
    let index =
        Index::parse(crate::site::index(1, &[("app", json!(app.spec))]).as_bytes()).unwrap();
    let digest = index.package("app").unwrap().releases()[0].digest();
    let text = format!(
        r#"{{"type":"kubepkg.dev/package-version","package":"app","version":"1.0.0","build":0,"digest":"{digest}"}}"#
    );
    let signatures = Signatures::parse(format!("signatures: {list}").as_bytes()).unwrap();
    assert_eq!(
        signatures.count_valid(text.as_bytes(), &[key.public_key()].into()),
        1
    );
}

#[test]
fn refuses_patterns_that_match_no_package_name() {
    let [key] = keys();
    for pattern in ["", "Team-*", "a/*", "[a", "!a", "{a,b}"] {
        assert_fails(
            Delegation::new("team", vec![pattern.into()], role(&[&key], 1)),
            "not a pattern",
        );
    }
}
