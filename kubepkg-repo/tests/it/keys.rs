//! Key files, root documents and signing, against OpenSSL and a root signed by the Go implementation.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use kubepkg_repo::{
    PrivateKey, PublicKey, Root, Signatures, Signed, Signer, SignerError, read_root, sign_file,
    write_index, write_root,
};
use serde_json::{Value, json};

use crate::site::{assert_fails, day, index, keys, role};

const VECTOR: &[u8] = include_bytes!("root-vector.json");

#[test]
fn reference_root_verifies() {
    let rewritten = Root::parse(VECTOR).unwrap().to_yaml();
    let root =
        Root::parse(format!("\u{feff}{}", rewritten.replace('\n', "\r\n")).as_bytes()).unwrap();
    assert_eq!(
        root.digest().hex(),
        "900815d6a13dfa6025dfbf06ab18d308bbeb45fc6e824e9537d999b8f28ad638"
    );
    assert_eq!(
        (
            root.root_role().threshold(),
            root.missing_signatures(root.root_role())
        ),
        (2, 0)
    );
    assert_eq!(
        Root::new(1, root.root_role(), root.index_role(), root.expires())
            .unwrap()
            .digest(),
        root.digest()
    );
}

#[test]
fn refuses_malformed_roots() {
    let vector: Value = serde_json::from_slice(VECTOR).unwrap();
    let (id, pem) = vector["signed"]["keys"]
        .as_object()
        .unwrap()
        .iter()
        .next()
        .unwrap();
    for (parent, field, value, expected) in [
        (
            "/signed/roles/root",
            "threshold",
            json!(0),
            "invalid root role: threshold 0",
        ),
        (
            "/signed/roles/index",
            "threshold",
            json!(2),
            "invalid index role: threshold 2",
        ),
        (
            "/signed/roles/root",
            "keyids",
            json!([id, id]),
            "distinct keys (1)",
        ),
        (
            "/signed/roles/index",
            "keyids",
            json!(["ab"]),
            "unknown key ID",
        ),
        ("/signed/keys", "alias", pem.clone(), "wrong ID \"alias\""),
        ("/signed", "roles", json!({}), "missing field `index`"),
        ("/signed", "version", json!(0), "at least 1"),
        (
            "/signed",
            "delegations",
            json!([{ "name": "team" }]),
            "missing field `packages`",
        ),
        (
            "/signed",
            "future",
            json!(1),
            "signed.future; this root needs a newer kubepkg",
        ),
    ] {
        let mut root = vector.clone();
        root.pointer_mut(parent).unwrap()[field] = value;
        assert_fails(Root::parse(root.to_string().as_bytes()), expected);
    }
}

#[tokio::test]
async fn openssl_reads_our_keys_and_we_read_its() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name| directory.path().join(name);
    let [ours] = keys();
    ours.save(&path("ours")).unwrap();
    write_index(&path("index"), "text", &[&ours]).await.unwrap();
    let script = "openssl pkey -in ours.key -pubout | cmp - ours.pub
        openssl base64 -d -A -in index.sig -out raw
        openssl pkeyutl -verify -pubin -inkey ours.pub -rawin -in index -sigfile raw
        openssl genpkey -algorithm ed25519 -out its.key
        openssl pkeyutl -sign -inkey its.key -rawin -in index | openssl base64 > its.sig
        openssl genpkey -algorithm x25519 | openssl pkey -pubout -out other.pub";
    let output = std::process::Command::new("sh")
        .args(["-ec", script])
        .current_dir(&directory)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    let its = PrivateKey::read(&path("its.key")).unwrap();
    let signatures = Signatures::parse(&fs::read(path("its.sig")).unwrap()).unwrap();
    assert_eq!(
        signatures.count_valid(b"text", &[its.public_key()].into()),
        1
    );
    assert_fails(
        PublicKey::read(&path("other.pub")),
        "other.pub: not an ed25519 key",
    );
}

#[test]
fn private_keys_stay_private_and_are_never_overwritten() {
    let directory = tempfile::tempdir().unwrap();
    let prefix = directory.path().join("release.2027");
    let [first, second] = keys();
    let (private, public) = first.save(&prefix).unwrap();
    assert_eq!(
        private.metadata().unwrap().permissions().mode() & 0o777,
        0o600
    );
    assert_eq!(
        format!("{first:?}"),
        format!("PrivateKey {{ id: {:?}, .. }}", first.public_key().id())
    );
    assert_fails(second.save(&prefix), "release.2027.key already exists");
    assert_fails(
        kubepkg_repo::write_file(&private, b"an index"),
        "private key",
    );
    assert_eq!(
        PrivateKey::read(&private).unwrap().public_key(),
        first.public_key()
    );

    let mistaken = kubepkg_api::chain(&read_root(&private).unwrap_err());
    assert!(!mistaken.contains("PRIVATE KEY"), "{mistaken}");
    let both = [fs::read(&public).unwrap(), fs::read(&private).unwrap()].concat();
    assert_fails(PublicKey::from_pem(both), "exactly one PEM block");
    fs::remove_file(&private).unwrap();
    assert_fails(second.save(&prefix), "release.2027.pub already exists");
    assert!(!private.exists());
}

#[tokio::test]
async fn signing_an_index_adds_one_signature_per_key() {
    struct WrongKey(PublicKey);
    #[async_trait::async_trait]
    impl Signer for WrongKey {
        fn public_key(&self) -> PublicKey {
            self.0
        }
        async fn sign(&self, message: &[u8]) -> Result<Vec<u8>, SignerError> {
            PrivateKey::generate()?.sign(message).await
        }
    }
    let directory = tempfile::tempdir().unwrap();
    let (path, [a, b]) = (directory.path().join("index.yaml"), keys());
    write_index(&path, &index(1, &[]), &[&a]).await.unwrap();
    for key in [&b, &a, &b] {
        sign_file(&path, key).await.unwrap();
    }
    assert_fails(
        write_index(&path, &index(2, &[]), &[&WrongKey(a.public_key())]).await,
        "does not match",
    );
    let text = fs::read_to_string(path.with_extension("yaml.sig")).unwrap();
    assert_eq!(text.matches("keyid").count(), 2);
    assert_eq!(
        Signatures::parse(text.as_bytes())
            .unwrap()
            .count_valid(&fs::read(path).unwrap(), role(&[&a, &b], 2).keys()),
        2
    );
}

#[tokio::test]
async fn signed_roots_are_archived_and_never_replaced() {
    let directory = tempfile::tempdir().unwrap();
    let (path, [old, new]) = (directory.path().join("root.yaml"), keys());
    let root =
        |version, key| Root::new(version, &role(&[key], 1), &role(&[key], 1), day(9)).unwrap();
    write_root(&path, &root(1, &old)).unwrap();
    assert_fails(sign_file(&path, &new).await, "not a root key");
    assert_fails(
        write_root(&path, &root(2, &new)),
        "version 1 is not fully signed",
    );
    sign_file(&path, &old).await.unwrap();
    assert_fails(write_root(&path, &root(1, &new)), "different signed root");
    write_root(&path, &root(2, &new)).unwrap();
    assert_eq!(
        sign_file(&path, &new).await.unwrap(),
        Signed::Root {
            version: 2,
            signatures: 1,
            missing: 1
        }
    );
    assert_eq!(
        sign_file(&path, &old).await.unwrap(),
        Signed::Root {
            version: 2,
            signatures: 2,
            missing: 0
        }
    );
    for name in ["root/1.yaml", "root/2.yaml"] {
        assert_eq!(
            read_root(&directory.path().join(name))
                .unwrap()
                .missing_signatures(&role(&[&old], 1)),
            0
        );
    }
}
