//! `valuesFrom`: reads values from Secrets and ConfigMaps, and wakes the packages that refer to one when it changes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use futures::StreamExt as _;
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use kube::api::{Api, ApiResource, DynamicObject, PartialObjectMeta};
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Client, ResourceExt as _};
use kubepkg_api::chain;
use kubepkg_api::v1::{ValuesKind, ValuesReference};
use serde_json::{Map, Value};
use tokio::sync::watch::Sender;

use super::error::Error;
use super::relations::Relations;

const DEFAULT_KEY: &str = "values.yaml";
/// The most keys of a `targetPath`.
const MAX_PATH_DEPTH: usize = 32;

/// The kind, namespace and name of a referenced object.
pub(super) type Referent = (ValuesKind, String, String);

pub(super) fn referent(reference: &ValuesReference, release_namespace: &str) -> Referent {
    let namespace = if reference.namespace.is_empty() {
        release_namespace
    } else {
        &reference.namespace
    };
    (reference.kind, namespace.to_owned(), reference.name.clone())
}

/// The values of a reference, or what the user must correct. The message never quotes them.
pub(super) async fn read(
    client: &Client,
    reference: &ValuesReference,
    (kind, namespace, name): &Referent,
) -> Result<Result<Map<String, Value>, String>, Error> {
    let key = if reference.values_key.is_empty() {
        DEFAULT_KEY
    } else {
        &reference.values_key
    };
    let found = if *kind == ValuesKind::Secret {
        let secret = Api::<Secret>::namespaced(client.clone(), namespace)
            .get(name)
            .await;
        secret.map(|secret| Some(secret.data?.remove(key)?.0))
    } else {
        let map = Api::<ConfigMap>::namespaced(client.clone(), namespace)
            .get(name)
            .await;
        map.map(|map| {
            map.data
                .unwrap_or_default()
                .remove(key)
                .map(Vec::from)
                .or_else(|| Some(map.binary_data?.remove(key)?.0))
        })
    };
    let missing = |what: String| {
        if reference.optional {
            Ok(Map::new())
        } else {
            Err(format!("{what}; create it, or set optional: true"))
        }
    };
    let values = match found {
        Ok(Some(content)) => {
            parse(&reference.target_path, content).map_err(|why| format!("key {key} {why}"))
        }
        Ok(None) => missing(format!("has no key {key}")),
        Err(kube::Error::Api(status)) if status.code == 404 => missing("was not found".to_owned()),
        Err(kube::Error::Api(status)) if status.code == 403 => {
            Err("cannot be read: access is forbidden".to_owned())
        }
        Err(error) => return Err(Error::api("reading", "valuesFrom object", name, error)),
    };
    Ok(values.map_err(|why| format!("{kind:?} {namespace}/{name} {why}")))
}

fn parse(target_path: &str, content: Vec<u8>) -> Result<Map<String, Value>, String> {
    if target_path.is_empty() {
        // The parser's message can quote the secret.
        return kubepkg_yaml::load_values(&content)
            .map_err(|_| "is not a valid YAML map; correct it, or set targetPath".to_owned());
    }
    let text = String::from_utf8(content).map_err(|_| "is not UTF-8 text")?;
    let keys: Vec<_> = target_path
        .replace(r"\.", "\0")
        .rsplit('.')
        .map(|key| key.replace('\0', "."))
        .collect();
    let is_valid = keys.len() <= MAX_PATH_DEPTH
        && keys.iter().all(|key| !key.is_empty() && !key.contains('['));
    match keys.into_iter().fold(Value::String(text), |inner, key| {
        Value::from_iter([(key, inner)])
    }) {
        Value::Object(values) if is_valid => Ok(values),
        _ => Err(format!(
            "has an invalid targetPath {target_path:?}; write up to {MAX_PATH_DEPTH} keys separated by dots, without list indexes"
        )),
    }
}

/// Which packages refer to which objects.
#[derive(Default)]
pub(super) struct References {
    index: Mutex<Index>,
    /// A kind is watched from its first reference on.
    kinds: Sender<BTreeSet<ValuesKind>>,
}

#[derive(Default)]
struct Index {
    by_package: BTreeMap<String, BTreeSet<Referent>>,
    by_referent: BTreeSet<(Referent, String)>,
}

impl References {
    fn index(&self) -> MutexGuard<'_, Index> {
        self.index.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds to the references of a package.
    pub(super) fn add(&self, package: &str, more: impl Iterator<Item = Referent>) {
        let known = self.index().by_package.get(package).cloned();
        self.set(package, known.into_iter().flatten().chain(more).collect());
    }

    /// Must be called before the objects are read, so that no change is missed.
    pub(super) fn set(&self, package: &str, referents: BTreeSet<Referent>) {
        let mut index = self.index();
        for old in index.by_package.remove(package).into_iter().flatten() {
            index.by_referent.remove(&(old, package.to_owned()));
        }
        for new in referents {
            self.kinds.send_if_modified(|kinds| kinds.insert(new.0));
            index.by_referent.insert((new.clone(), package.to_owned()));
            index
                .by_package
                .entry(package.to_owned())
                .or_default()
                .insert(new);
        }
    }

    fn referrers(&self, referent: &Referent) -> Vec<String> {
        let index = self.index();
        let entries = index.by_referent.range((referent.clone(), String::new())..);
        entries
            .take_while(|(found, _)| found == referent)
            .map(|(_, package)| package.clone())
            .collect()
    }
}

/// Watches the metadata of one kind, and keeps none of it. Never returns.
pub(super) async fn watch(
    client: &Client,
    references: &References,
    relations: &Relations,
    kind: ValuesKind,
) {
    let _ = references
        .kinds
        .subscribe()
        .wait_for(|kinds| kinds.contains(&kind))
        .await;
    let (resource, config) = if kind == ValuesKind::Secret {
        (
            ApiResource::erase::<Secret>(&()),
            watcher::Config::default().fields("type!=helm.sh/release.v1"),
        )
    } else {
        (
            ApiResource::erase::<ConfigMap>(&()),
            watcher::Config::default(),
        )
    };
    let api = Api::<PartialObjectMeta<DynamicObject>>::all_with(client.clone(), &resource);
    let mut events = watcher(api, config).default_backoff().boxed();
    while let Some(event) = events.next().await {
        match event {
            Ok(watcher::Event::Init | watcher::Event::InitApply(_)) => {}
            Ok(watcher::Event::InitDone) => {
                relations.wake(references.index().by_package.keys().cloned());
            }
            Ok(watcher::Event::Apply(object) | watcher::Event::Delete(object)) => {
                relations.wake(references.referrers(&(
                    kind,
                    object.namespace().unwrap_or_default(),
                    object.name_any(),
                )));
            }
            Err(error) => {
                tracing::warn!(?kind, error = %chain(&error), "failed to watch referenced values; retrying");
            }
        }
    }
    std::future::pending::<()>().await;
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_target_path_takes_the_text_literally() {
        let values = parse(r"auth.example\.org", b"1,a={b}\n".to_vec()).unwrap();
        assert_eq!(json!(values), json!({"auth": {"example.org": "1,a={b}\n"}}));
        for path in ["a..b", "a.", "list[0]", &["a"; 33].join(".")] {
            assert!(
                parse(path, Vec::new())
                    .unwrap_err()
                    .contains("invalid targetPath"),
                "{path}"
            );
        }
    }

    #[test]
    fn values_files_are_read_as_saved_and_never_quoted() {
        assert_eq!(
            json!(parse("", "\u{feff}---\r\na: b\r\n---\r\n".into()).unwrap()),
            json!({"a": "b"})
        );
        assert!(
            !parse("", b"a: *hunter2".to_vec())
                .unwrap_err()
                .contains("hunter2")
        );
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 256, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn any_text_lands_unchanged_at_its_target_path(keys in prop::collection::vec("[a-z.=, ]{1,4}", 1..6), text in "(?s).{0,20}") {
            let path: Vec<_> = keys.iter().map(|key| key.replace('.', r"\.")).collect();
            let expected = keys.iter().rev().fold(json!(text), |inner, key| json!({key: inner}));
            prop_assert_eq!(json!(parse(&path.join("."), text.into_bytes()).unwrap()), expected);
        }
    }
}
