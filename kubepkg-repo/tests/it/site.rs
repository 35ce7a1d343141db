//! A repository served from memory, and shorthands for its content.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use jiff::Timestamp;
use kubepkg_api::v1::{PackageSource, Repository};
use kubepkg_api::{Digest, chain};
use kubepkg_repo::{
    Admission, IndexBuilder, Loader, PrivateKey, Response, Role, Root, Signatures, Transport,
    TransportError, Transports,
};
use kubepkg_source::{Remote, SourceOptions};
use serde_json::{Value, json};

#[derive(Clone, Default)]
pub(crate) struct Site {
    pub(crate) files: Arc<Mutex<BTreeMap<String, String>>>,
    /// The files whose content was sent.
    sent: Arc<Mutex<Vec<String>>>,
}

#[async_trait]
impl Transport for Site {
    async fn get(
        &self,
        url: &str,
        _limit: u64,
        etag: Option<&str>,
    ) -> Result<Response, TransportError> {
        let name = url.trim_start_matches("test://site/");
        if name == "slow.yaml" {
            std::future::pending::<()>().await;
        }
        let Some(text) = self.files.lock().unwrap().get(name).cloned() else {
            return Ok(Response::NotFound);
        };
        let current = Digest::of(text.as_bytes());
        if etag == Some(current.as_str()) {
            return Ok(Response::NotModified);
        }
        self.sent.lock().unwrap().push(name.to_owned());
        Ok(Response::found(text, Some(current.into())))
    }
}

impl Site {
    pub(crate) fn loader(&self, admission: Admission) -> Loader {
        Loader::new(
            Remote::new(SourceOptions::default()).unwrap(),
            Transports::default().with("test", self.clone()),
            admission,
        )
    }

    pub(crate) fn put(&self, name: &str, text: &str) {
        self.files
            .lock()
            .unwrap()
            .insert(name.to_owned(), text.to_owned());
    }

    pub(crate) fn take_sent(&self) -> Vec<String> {
        std::mem::take(&mut self.sent.lock().unwrap())
    }

    pub(crate) async fn publish(&self, index: &str, signers: &[&PrivateKey]) {
        let mut signatures = Signatures::default();
        for signer in signers {
            signatures.sign(index.as_bytes(), *signer).await.unwrap();
        }
        self.put("index.yaml", index);
        self.put("index.yaml.sig", &signatures.to_text());
    }

    /// Publishes a root that expires on day `100 * version`.
    pub(crate) async fn publish_root(
        &self,
        version: i32,
        own: &Role,
        index: &Role,
        signers: &[&PrivateKey],
    ) {
        let mut root = Root::new(version, own, index, day(100 * i64::from(version))).unwrap();
        for signer in signers {
            root.sign(*signer).await.unwrap();
        }
        self.put("root.yaml", &root.to_yaml());
        self.put(&format!("root/{version}.yaml"), &root.to_yaml());
    }
}

pub(crate) fn day(number: i64) -> Timestamp {
    Timestamp::from_second(number * 86_400).unwrap()
}

pub(crate) fn keys<const N: usize>() -> [PrivateKey; N] {
    std::array::from_fn(|_| PrivateKey::generate().unwrap())
}

pub(crate) fn role(keys: &[&PrivateKey], threshold: i32) -> Role {
    Role::new(keys.iter().map(|key| key.public_key()), threshold).unwrap()
}

pub(crate) fn repository(mut spec: Value) -> Repository {
    spec["url"] = "test://site/index.yaml".into();
    serde_json::from_value(json!({ "metadata": { "name": "main" }, "spec": spec })).unwrap()
}

pub(crate) fn pinning(role: &Role) -> Repository {
    let keys: Vec<_> = role
        .keys()
        .iter()
        .map(kubepkg_repo::PublicKey::to_pem)
        .collect();
    repository(json!({ "trust": { "rootKeys": keys, "rootThreshold": role.threshold() } }))
}

pub(crate) fn source(name: &str, spec: &Value) -> PackageSource {
    serde_json::from_value(json!({ "metadata": { "name": name }, "spec": spec })).unwrap()
}

/// An index generated on a day and valid for 120 more.
pub(crate) fn index(generated: i64, packages: &[(&str, Value)]) -> String {
    let mut builder = IndexBuilder::default();
    for (name, spec) in packages {
        builder.insert("test", source(name, spec)).unwrap();
    }
    builder
        .build(day(generated), Some(day(generated + 120)))
        .unwrap()
}

#[track_caller]
pub(crate) fn assert_fails<T>(result: Result<T, impl std::error::Error>, expected: &str) {
    let message = result.map_or_else(|error| chain(&error), |_| "no error".to_owned());
    assert!(
        message.contains(expected),
        "expected {expected:?}, got: {message}"
    );
}
