//! Accepting and refusing repositories. The threat model page refers to these tests by name.

use kubepkg_api::RepositoryReason;
use kubepkg_api::v1::Repository;
use kubepkg_repo::{
    Accepted, Admission, Index, IndexBuilder, LoadError, Loader, Policy, PrivateKey, Refusal,
};
use serde_json::json;

use crate::site::{Site, assert_fails, day, index, keys, pinning, repository, role};

/// A cluster subscribed to a site.
struct Client {
    site: Site,
    loader: Loader,
    repository: Repository,
    accepted: Option<Accepted>,
}

impl Client {
    fn new(repository: Repository) -> Self {
        let site = Site::default();
        Self {
            loader: site.loader(Admission::default()),
            site,
            repository,
            accepted: None,
        }
    }

    fn trusting(key: &PrivateKey) -> Self {
        Self::new(repository(
            json!({ "publicKeys": [key.public_key().to_pem()] }),
        ))
    }

    /// Has accepted root 1 and an index of day 1.
    async fn rooted(owner: &PrivateKey, ci: &PrivateKey) -> Self {
        let mut client = Self::new(pinning(&role(&[owner], 1)));
        client.rotate(1, owner, ci).await;
        client.site.publish(&index(1, &[]), &[ci]).await;
        client.refresh(1).await.unwrap();
        client
    }

    async fn rotate(&self, version: i32, owner: &PrivateKey, ci: &PrivateKey) {
        self.site
            .publish_root(version, &role(&[owner], 1), &role(&[ci], 1), &[owner])
            .await;
    }

    async fn refresh(&mut self, today: i64) -> Result<Accepted, LoadError> {
        let result = self
            .loader
            .update(&mut self.repository, self.accepted.as_ref(), day(today))
            .await;
        self.accepted = result.as_ref().ok().cloned().or(self.accepted.take());
        let recorded = self
            .repository
            .status
            .as_ref()
            .and_then(|status| status.index_digest.as_ref());
        assert_eq!(
            recorded,
            self.accepted
                .as_ref()
                .map(|accepted| accepted.index().digest())
        );
        result
    }
}

#[tokio::test(start_paused = true)]
async fn refuses_unsigned_altered_and_foreign_indexes() {
    let [key, other] = keys();
    let mut client = Client::trusting(&key);
    assert_eq!(
        client.refresh(1).await.unwrap_err().reason(),
        RepositoryReason::FetchFailed
    );
    let text = index(1, &[("app", json!({ "version": "1.0.0" }))]);
    client.site.put("index.yaml", &text);
    assert_fails(client.refresh(1).await, "index.yaml.sig not found");
    client.site.put("index.yaml.sig", "<html>");
    assert_fails(client.refresh(1).await, "invalid signature file");
    client.site.publish(&text, &[&other]).await;
    assert_eq!(
        client.refresh(1).await.unwrap_err().reason(),
        RepositoryReason::IndexRefused
    );
    client.site.publish(&text, &[&other, &key]).await;
    client.refresh(1).await.unwrap();
    for altered in [&text.replace("app", "ppa"), &text[..text.len() / 2]] {
        client.site.put("index.yaml", altered);
        assert_fails(
            client.refresh(1).await,
            "signature verification failed for test://site/index.yaml",
        );
    }
    client.site.publish("entries: {}", &[&key]).await;
    assert_eq!(
        client.refresh(1).await.unwrap_err().reason(),
        RepositoryReason::InvalidIndex
    );
}

#[tokio::test(start_paused = true)]
async fn unsigned_indexes_need_consent_and_no_keys() {
    let [pem] = keys().map(|key| key.public_key().to_pem());
    for (spec, expected) in [
        (json!({}), "no keys"),
        (json!({ "allowUnsigned": true }), "no error"),
        (
            json!({ "allowUnsigned": true, "publicKeys": [pem] }),
            "not signed",
        ),
        (json!({ "publicKeys": [pem, "x"] }), "publicKeys[1]"),
        (
            json!({ "publicKeys": [pem], "trust": { "rootKeys": [pem] } }),
            "not both",
        ),
        (
            json!({ "trust": { "rootKeys": [pem, pem], "rootThreshold": 2 } }),
            "distinct keys (1)",
        ),
    ] {
        let mut client = Client::new(repository(spec));
        client.site.put("index.yaml", &index(1, &[]));
        assert_fails(client.refresh(1).await, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn refuses_index_older_than_accepted() {
    let [key] = keys();
    let mut client = Client::trusting(&key);
    for (generated, expected) in [
        (5, "no error"),
        (4, "rollback refused"),
        (5, "no error"),
        (7, "no error"),
        (6, "rollback refused"),
    ] {
        client.site.publish(&index(generated, &[]), &[&key]).await;
        assert_fails(
            client.loader.fetch(&client.repository, day(9)).await,
            expected,
        );
        assert_fails(client.refresh(9).await, expected);
    }
    client.site.publish("kind: RepositoryIndex", &[&key]).await;
    assert_fails(client.refresh(9).await, "no `generated`");
}

#[tokio::test(start_paused = true)]
async fn unchanged_files_are_not_downloaded_but_still_expire() {
    let [owner, ci] = keys();
    let mut client = Client::rooted(&owner, &ci).await;
    client.site.take_sent();
    assert!(
        client
            .refresh(69)
            .await
            .unwrap()
            .warnings(day(69))
            .is_empty()
    );
    assert!(
        client.refresh(70).await.unwrap().warnings(day(70))[0]
            .contains("the root expires at 1970-04-11")
    );
    assert_fails(client.refresh(100).await, "root.yaml expired");
    assert!(client.site.take_sent().is_empty());

    // Earlier roots of the chain may have expired.
    client.rotate(2, &owner, &ci).await;
    let accepted = client
        .loader
        .fetch(&client.repository, day(115))
        .await
        .unwrap();
    assert!(accepted.warnings(day(115))[0].contains("the index expires"));
    assert_fails(client.refresh(121).await, "index.yaml expired");
    client
        .site
        .publish(
            &IndexBuilder::default().build(day(121), None).unwrap(),
            &[&ci],
        )
        .await;
    assert_fails(client.refresh(121).await, "no `expires`");
}

#[tokio::test(start_paused = true)]
async fn thresholds_count_distinct_keys_of_the_role() {
    let [a, b, c, ci, qa] = keys();
    let (owners, publishers) = (role(&[&a, &b, &c], 2), role(&[&ci, &qa], 2));
    let mut client = Client::new(pinning(&owners));
    client
        .site
        .publish_root(1, &owners, &publishers, &[&a, &ci])
        .await;
    assert_fails(
        client.refresh(1).await,
        "signed by 1 of the pinned root keys, 2 required",
    );
    client
        .site
        .publish_root(1, &owners, &publishers, &[&a, &c])
        .await;
    client.site.publish(&index(1, &[]), &[&a, &b]).await;
    assert_fails(client.refresh(1).await, "signed by 0 of the index keys");

    client.site.publish(&index(1, &[]), &[&ci]).await;
    let sig = client.site.files.lock().unwrap()["index.yaml.sig"]
        .trim()
        .to_owned();
    let repeated = [ci.public_key().id(), qa.public_key().id(), String::new()]
        .map(|id| json!({ "keyid": id, "sig": sig }));
    client.site.put(
        "index.yaml.sig",
        &json!({ "signatures": repeated }).to_string(),
    );
    assert_fails(client.refresh(1).await, "signed by 1 of the index keys");
    client.site.publish(&index(1, &[]), &[&ci, &qa]).await;
    client.refresh(1).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn rotation_needs_the_old_and_the_new_root_keys() {
    let [old, new, ci] = keys();
    let mut client = Client::rooted(&old, &ci).await;
    for (signers, expected) in [
        (&[&new][..], "root keys of version 1"),
        (&[&old], "root keys of version 2"),
        (&[&old, &new], "no error"),
    ] {
        client
            .site
            .publish_root(2, &role(&[&new], 1), &role(&[&ci], 1), signers)
            .await;
        assert_fails(client.refresh(2).await, expected);
    }
    client.rotate(3, &old, &ci).await;
    assert_fails(client.refresh(2).await, "root keys of version 2");
}

#[tokio::test(start_paused = true)]
async fn revoked_index_key_stays_revoked() {
    let [owner, stolen, fresh] = keys();
    let mut client = Client::rooted(&owner, &stolen).await;
    client.rotate(2, &owner, &fresh).await;
    assert_fails(client.refresh(2).await, "index keys of root version 2");
    client.rotate(1, &owner, &stolen).await;
    assert_fails(client.refresh(2).await, "root version 1 is older");
}

#[tokio::test(start_paused = true)]
async fn refuses_forked_chain() {
    let [stolen, owner, ci] = keys();
    let mut client = Client::rooted(&stolen, &ci).await;
    client
        .site
        .publish_root(2, &role(&[&owner], 1), &role(&[&ci], 1), &[&stolen, &owner])
        .await;
    client.refresh(2).await.unwrap();
    client.rotate(2, &stolen, &ci).await;
    assert_fails(client.refresh(2).await, "fork refused");
    client.rotate(3, &stolen, &ci).await;
    assert_fails(client.refresh(2).await, "root keys of version 2");
    assert_fails(
        client.loader.fetch(&client.repository, day(2)).await,
        "fork refused",
    );
}

#[tokio::test(start_paused = true)]
async fn chain_resumes_from_the_recorded_root_and_is_bounded() {
    let [owner, ci] = keys();
    let mut client = Client::rooted(&owner, &ci).await;
    client.rotate(3, &owner, &ci).await;
    assert_fails(client.refresh(2).await, "root/2.yaml not found");
    let third = client.site.files.lock().unwrap()["root.yaml"].clone();
    client.site.put("root/2.yaml", &third);
    assert_fails(client.refresh(2).await, "holds version 3");
    client.rotate(2, &owner, &ci).await;
    client.rotate(3, &owner, &ci).await;
    client.site.take_sent();
    client.refresh(2).await.unwrap();
    assert_eq!(client.site.take_sent(), ["root.yaml", "root/2.yaml"]);

    client.rotate(10_000, &owner, &ci).await;
    assert_fails(client.refresh(2).await, "claims version 10000");
    assert_eq!(client.site.take_sent(), ["root.yaml"]);
}

#[tokio::test(start_paused = true)]
async fn changed_pins_are_not_satisfied_by_the_recorded_root() {
    let [owner, ci, other] = keys();
    let mut client = Client::rooted(&owner, &ci).await;
    client.repository.spec = pinning(&role(&[&other], 1)).spec;
    assert_fails(client.refresh(2).await, "pinned root keys");
}

#[tokio::test(start_paused = true)]
async fn key_rotation_recovers_from_a_fast_forward() {
    let [owner, stolen, fresh] = keys();
    let mut client = Client::rooted(&owner, &stolen).await;
    client.site.publish(&index(4, &[]), &[&stolen]).await;
    client.refresh(3).await.unwrap();
    client.rotate(2, &owner, &fresh).await;
    client.site.publish(&index(3, &[]), &[&fresh]).await;
    assert_fails(
        client.loader.fetch(&client.repository, day(3)).await,
        "rollback refused",
    );
    assert_eq!(
        client.refresh(3).await.unwrap().index().generated(),
        Some(day(3))
    );
}

#[tokio::test(start_paused = true)]
async fn only_the_status_remembers_what_was_accepted() {
    let [owner, ci] = keys();
    let mut client = Client::rooted(&owner, &ci).await;
    client.site.publish(&index(0, &[]), &[&ci]).await;
    let mut stored: Repository = serde_json::from_value(json!(client.repository)).unwrap();
    assert_fails(
        client.loader.update(&mut stored, None, day(2)).await,
        "rollback refused",
    );
    client.repository.status = None;
    client.refresh(2).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn refuses_endless_data() {
    let [owner, ci] = keys();
    let mut client = Client::rooted(&owner, &ci).await;
    client.site.put(
        "index.yaml.sig",
        &json!({ "signatures": vec![json!({}); 65] }).to_string(),
    );
    assert_fails(client.refresh(2).await, "more than 64 signatures");
    client.site.put("root.yaml", &" ".repeat(129 << 10));
    assert_fails(client.refresh(2).await, "larger than the limit");

    let file = tempfile::NamedTempFile::new().unwrap();
    file.as_file().set_len(1 << 30).unwrap();
    let mut local = repository(json!({ "allowUnsigned": true }));
    local.spec.url = format!("file://{}", file.path().display());
    assert_fails(
        client.loader.fetch(&local, day(2)).await,
        "the scheme must be one of http, https, test",
    );
    assert_fails(
        client.loader.with_local_files().fetch(&local, day(2)).await,
        "larger than the limit",
    );
}

#[tokio::test(start_paused = true)]
async fn gives_up_on_slow_retrieval() {
    let mut client = Client::new(repository(json!({ "allowUnsigned": true })));
    client.repository.spec.url = "test://site/slow.yaml".to_owned();
    assert_fails(client.refresh(1).await, "timed out");
}

#[tokio::test(start_paused = true)]
async fn errors_hide_credentials_in_the_url() {
    let mut client = Client::new(repository(json!({ "allowUnsigned": true })));
    client.repository.spec.url = "test://user:secret@site/index.yaml?token=secret".to_owned();
    assert_eq!(
        client.refresh(1).await.unwrap_err().to_string(),
        "index test://site/index.yaml not found"
    );
}

#[tokio::test(start_paused = true)]
async fn policy_can_refuse_an_index() {
    struct Closed;
    impl Policy for Closed {
        fn admit_index(&self, repository: &str, _: &Index) -> Result<(), Refusal> {
            Err(Refusal::new(format!("{repository} is not approved")))
        }
    }
    let [owner, ci] = keys();
    let mut client = Client::rooted(&owner, &ci).await;
    client.loader = client.site.loader(Admission::default().with(Closed));
    client.site.publish(&index(2, &[]), &[&ci]).await;
    assert_fails(client.refresh(2).await, "main is not approved");
}

#[tokio::test(start_paused = true)]
async fn date_far_ahead_is_refused_and_a_recorded_one_is_forgotten() {
    let [key] = keys();
    let mut client = Client::trusting(&key);
    client.site.publish(&index(400, &[]), &[&key]).await;
    assert_fails(client.refresh(2).await, "in the future");
    // A clock that is as wrong as the publisher's accepts it.
    client.refresh(400).await.unwrap();
    client.site.publish(&index(3, &[]), &[&key]).await;
    assert_eq!(
        client.refresh(3).await.unwrap().index().generated(),
        Some(day(3))
    );
}

#[tokio::test(start_paused = true)]
async fn accepted_index_is_trusted_until_it_expires_or_its_key_is_revoked() {
    let [owner, ci, fresh] = keys();
    let mut client = Client::rooted(&owner, &ci).await;
    let old = client.accepted.clone().unwrap();
    assert!(old.is_trusted_by(&client.repository, day(99)));
    assert!(!old.is_trusted_by(&client.repository, day(100)));
    client.rotate(2, &owner, &fresh).await;
    client.refresh(2).await.unwrap_err();
    assert!(!old.is_trusted_by(&client.repository, day(2)));
    assert!(old.is_trusted_by(&Client::trusting(&ci).repository, day(120)));
    assert!(!old.is_trusted_by(&Client::trusting(&ci).repository, day(121)));
    assert!(!old.is_trusted_by(&Client::trusting(&fresh).repository, day(2)));
}

#[tokio::test(start_paused = true)]
async fn files_are_fetched_again_during_a_release() {
    let [key] = keys();
    let mut client = Client::trusting(&key);
    client.site.publish(&index(1, &[]), &[&key]).await;
    let (site, next) = (client.site.clone(), index(2, &[]));
    site.put("index.yaml", &next);
    let finish = async {
        tokio::time::sleep(std::time::Duration::from_millis(500)).await;
        site.publish(&next, &[&key]).await;
    };
    let (accepted, ()) = tokio::join!(client.refresh(2), finish);
    assert_eq!(accepted.unwrap().index().generated(), Some(day(2)));
}

#[tokio::test(start_paused = true)]
async fn warns_of_several_root_keys_without_a_threshold() {
    let [a, b] = keys();
    let mut client = Client::rooted(&a, &b).await;
    let pems = [&a, &b].map(|key| key.public_key().to_pem());
    client.repository.spec = repository(json!({ "trust": { "rootKeys": pems } })).spec;
    assert!(client.refresh(2).await.unwrap().warnings(day(2))[0].contains("--root-threshold"));
    client.repository.spec = pinning(&role(&[&a, &b], 1)).spec;
    assert!(client.refresh(2).await.unwrap().warnings(day(2)).is_empty());
}
