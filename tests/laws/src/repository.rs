//! Repository indexes, roots and signature files: readers never panic, and what they accept survives a round trip.

use kubepkg_repo::{Index, IndexBuilder, PublicKey, Role, Root, Signatures};
use serde_json::json;

pub(crate) fn check(input: &[u8]) {
    if let Ok(signatures) = Signatures::parse(input) {
        let text = signatures.to_text();
        let again = Signatures::parse(text.as_bytes()).expect("written signatures parse");
        assert_eq!(
            again.count_valid(input, role().keys()),
            0,
            "forged a signature"
        );
    }
    if let Ok(root) = Root::parse(input) {
        for role in [root.root_role(), root.index_role()] {
            assert!(
                (1..=role.keys().len())
                    .contains(&usize::try_from(role.threshold()).expect("a positive threshold"))
            );
        }
        assert_eq!(
            Root::parse(root.to_yaml().as_bytes())
                .expect("a written root parses")
                .digest(),
            root.digest()
        );
    }
    if let Ok(index) = Index::parse(input)
        && let Ok(text) = IndexBuilder::merging(&index)
            .and_then(|builder| builder.build(jiff::Timestamp::UNIX_EPOCH, None))
    {
        assert_eq!(
            versions(&Index::parse(text.as_bytes()).expect("a written index parses")),
            versions(&index)
        );
    }
}

fn versions(index: &Index) -> Vec<String> {
    index
        .packages()
        .flat_map(|package| {
            package
                .releases()
                .iter()
                .map(|release| format!("{} {release} {}", package.name(), release.digest()))
        })
        .collect()
}

fn role() -> Role {
    Role::new(
        [
            PublicKey::from_bytes([7; 32]),
            PublicKey::from_bytes([9; 32]),
        ],
        2,
    )
    .expect("two keys")
}

/// An index of these packages, each at 1.0.0.
pub(crate) fn index(names: &[&str], images: &[String]) -> String {
    let mut builder = IndexBuilder::default();
    for name in names {
        let spec = json!({ "version": "1.0.0", "images": images, "variants": [{ "name": "default", "requires": [{ "package": "db", "version": ">=1 <2" }] }] });
        let source = serde_json::from_value(json!({ "metadata": { "name": name }, "spec": spec }));
        builder
            .insert(name, source.expect("a PackageSource"))
            .expect("a valid source");
    }
    builder
        .build(jiff::Timestamp::UNIX_EPOCH, None)
        .expect("an index")
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let signature = format!("{}A==", "B".repeat(85));
    let small = index(&["app", "web"], &[]);
    [
        // Large enough to be parsed in two pieces.
        small.replace("  web:", &format!("#{}\n  web:", "-".repeat(8200))),
        small,
        Root::new(1, &role(), &role(), jiff::Timestamp::UNIX_EPOCH)
            .expect("a root")
            .to_yaml(),
        format!("signatures:\n- keyid: ab\n  sig: {signature}\n- sig: x\n"),
        signature,
    ]
    .into_iter()
    .flat_map(|text| {
        [
            text.replace('\n', "\r\n"),
            format!("\u{feff}---\n{text}"),
            text,
        ]
    })
    .map(String::into_bytes)
    .collect()
}
