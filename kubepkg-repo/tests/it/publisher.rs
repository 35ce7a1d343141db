//! Repositories in a real registry.

use kubepkg_repo::{Admission, IndexBuilder, PrivateKey, Publisher, Root, Signer, write_root};
use kubepkg_sandbox::DockerRegistry;
use serde_json::json;

use crate::gap::charts;
use crate::site::{Site, assert_fails, day, keys, pinning, repository, role, source};

const MONTH: Option<std::time::Duration> = Some(std::time::Duration::from_hours(30 * 24));

fn add(name: &str) -> impl Fn(&mut IndexBuilder) -> Result<(), kubepkg_repo::BuildError> {
    move |index| index.insert("test", source(name, &json!({ "version": "1.0.0" })))
}

#[tokio::test]
async fn publishers_that_overtake_each_other_lose_nothing() {
    let (registry, [key, other], charts) = (DockerRegistry::start().unwrap(), keys(), charts(None));
    let (url, signers) = (
        format!("oci://{}/team", registry.address()),
        [&key as &dyn Signer],
    );
    let publisher = Publisher::new(charts.remote(), &url, &signers).lifetime(MONTH);
    let updates = ["a", "b", "c"].map(|name| publisher.update(day(1), add(name)));
    futures::future::try_join_all(updates).await.unwrap();

    let fetch = async |key: &PrivateKey, today| {
        let mut repository = repository(json!({ "publicKeys": [key.public_key().to_pem()] }));
        repository.spec.url.clone_from(&url);
        Site::default()
            .loader(Admission::default())
            .fetch(&repository, day(today))
            .await
    };
    assert_eq!(fetch(&key, 2).await.unwrap().index().packages().count(), 3);
    assert_fails(fetch(&other, 2).await, "signature verification failed");
    assert_fails(fetch(&key, 31).await, "expired");

    let stranger = [&other as &dyn Signer];
    assert_fails(
        Publisher::new(charts.remote(), &url, &stranger)
            .update(day(2), add("d"))
            .await,
        "signature verification failed",
    );
    assert_fails(publisher.update(day(31), add("d")).await, "expired");
    let renewed = publisher
        .lifetime(None)
        .allow_expired(true)
        .update(day(31), |_| Ok(()))
        .await;
    assert_eq!(renewed.unwrap().index().expires(), Some(day(61)));
}

#[tokio::test]
async fn publishes_only_roots_and_indexes_that_clients_accept() {
    let (registry, [owner, old, new], charts) =
        (DockerRegistry::start().unwrap(), keys(), charts(None));
    let (url, directory) = (
        format!("oci://{}/team", registry.address()),
        tempfile::tempdir().unwrap(),
    );
    let (owners, path) = (role(&[&owner], 1), directory.path().join("root.yaml"));
    let rotate = async |version, key: &PrivateKey| {
        let mut root = Root::new(version, &owners, &role(&[key], 1), day(100)).unwrap();
        root.sign(&owner).await.unwrap();
        write_root(&path, &root).unwrap();
    };
    let publish = async |key: &PrivateKey, root: &str, lifetime| {
        let signers = [key as &dyn Signer];
        let publisher = Publisher::new(charts.remote(), &url, &signers).lifetime(lifetime);
        publisher
            .with_root(&directory.path().join(root))?
            .update(day(1), add("a"))
            .await
    };
    rotate(1, &old).await;
    assert_fails(publish(&old, "root.yaml", None).await, "no `expires`");
    publish(&old, "root.yaml", MONTH).await.unwrap();
    rotate(2, &new).await;
    assert_fails(
        publish(&old, "root.yaml", None).await,
        "index keys of root version 2",
    );
    publish(&new, "root.yaml", None).await.unwrap();
    assert_fails(
        publish(&old, "root/1.yaml", None).await,
        "root version 1 is older",
    );

    let mut repository = pinning(&owners);
    repository.spec.url.clone_from(&url);
    Site::default()
        .loader(Admission::default())
        .update(&mut repository, None, day(2))
        .await
        .unwrap();
    assert_eq!(repository.status.unwrap().root_version, 2);
}
