//! Packages, PackageSources and revisions as last watched, and the rules for when a pass may use them.
//!
//! A watch can lag by any amount. So each pass leaves the resource versions that it ended with, and the next one uses only
//! what has caught up with those. After a failed pass, whose last write may or may not have happened, nothing is used.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use kube::{Resource, ResourceExt as _};
use kubepkg_api::keys;
use kubepkg_api::v1::PackageRevision;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The resource version of an object; 0 if it is not a number.
pub(super) fn version(object: &impl Resource) -> u64 {
    object
        .resource_version()
        .and_then(|text| text.parse().ok())
        .unwrap_or_default()
}

/// The resource versions that a pass ended with.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Versions {
    pub(super) package: u64,
    pub(super) source: u64,
    pub(super) revisions: BTreeMap<u64, String>,
}

/// How the last pass of a package ended.
#[derive(Clone)]
pub(super) enum LastPass {
    None,
    Failed,
    Finished(Versions),
}

/// Objects by name, as JSON, which takes a fraction of the memory of the structs.
#[derive(Default)]
pub(super) struct Store(BTreeMap<String, Box<[u8]>>);

impl Store {
    /// Stores or removes an object. A malformed one is stored as empty, so that reads go to the API server.
    pub(super) fn set<K: Resource + Serialize>(
        &mut self,
        name: &str,
        object: Option<Result<&mut K, ()>>,
    ) {
        let Some(object) = object else {
            self.0.remove(name);
            return;
        };
        let text = object.ok().and_then(|object| {
            // They tell when the adopt annotation was set, and are not needed otherwise.
            if !object.annotations().contains_key(keys::ADOPT) {
                object.meta_mut().managed_fields = None;
            }
            serde_json::to_vec(object).ok()
        });
        self.0
            .insert(name.to_owned(), text.unwrap_or_default().into());
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// The object, unless it is older than `at_least`.
    pub(super) fn get<K: Resource + DeserializeOwned>(
        &self,
        name: &str,
        at_least: u64,
    ) -> Option<K> {
        serde_json::from_slice(self.0.get(name)?)
            .ok()
            .filter(|object| version(object) >= at_least.max(1))
    }

    /// The revisions of a package; `None` if one is malformed.
    pub(super) fn revisions(&self, package: &str) -> Option<Vec<PackageRevision>> {
        // `:` follows `9`.
        let all = self.0.range(format!("{package}-0")..format!("{package}-:"));
        all.filter(|(name, _)| name[package.len() + 1..].parse::<u64>().is_ok())
            .map(|(_, text)| serde_json::from_slice(text).ok())
            .collect()
    }

    /// The revisions of a package, if they are exactly the expected ones.
    pub(super) fn revisions_of(
        &self,
        package: &str,
        expected: &Versions,
    ) -> Option<Vec<PackageRevision>> {
        let found = self.revisions(package)?;
        let versions = found.iter().map(|revision| {
            let name = revision.metadata.name.as_ref()?;
            Some((
                name[package.len() + 1..].parse().ok()?,
                revision.resource_version()?,
            ))
        });
        (versions.collect::<Option<BTreeMap<_, _>>>()? == expected.revisions).then_some(found)
    }
}

#[derive(Default)]
pub(super) struct Content {
    /// The watches are running and have listed everything.
    pub(super) is_synced: bool,
    pub(super) packages: Store,
    pub(super) sources: Store,
    pub(super) revisions: Store,
    passes: BTreeMap<String, LastPass>,
}

#[derive(Default)]
pub(super) struct Cache(Mutex<Content>);

impl Cache {
    pub(super) fn lock(&self) -> MutexGuard<'_, Content> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts a pass, which counts as failed until it calls [`finish`](Self::finish).
    pub(super) fn begin(&self, package: &str) -> LastPass {
        let mut content = self.lock();
        let last = content.passes.insert(package.to_owned(), LastPass::Failed);
        if content.is_synced {
            last.unwrap_or(LastPass::None)
        } else {
            LastPass::Failed
        }
    }

    pub(super) fn finish(&self, package: &str, versions: Versions) {
        self.lock()
            .passes
            .insert(package.to_owned(), LastPass::Finished(versions));
    }

    pub(super) fn forget(&self, package: &str) {
        self.lock().passes.remove(package);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn what_lags_behind_the_last_pass_is_not_used() {
        let mut store = Store::default();
        for (name, version) in [
            ("shop-1", "5"),
            ("shop-10", "7"),
            ("shop-1-1", "8"),
            ("shop-db-1", "9"),
        ] {
            let object = json!({"metadata": {"name": name, "resourceVersion": version}, "spec": {"package": "", "revision": 1}});
            store.set::<PackageRevision>(
                name,
                Some(Ok(&mut serde_json::from_value(object).unwrap())),
            );
        }
        assert_eq!(
            [5, 6].map(|at_least| store.get::<PackageRevision>("shop-1", at_least).is_some()),
            [true, false]
        );
        let count = |expected: &[(u64, &str)]| {
            let revisions = expected
                .iter()
                .map(|(number, version)| (*number, (*version).to_owned()))
                .collect();
            store
                .revisions_of(
                    "shop",
                    &Versions {
                        revisions,
                        ..Versions::default()
                    },
                )
                .map(|found| found.len())
        };
        assert_eq!(count(&[(1, "5"), (10, "7")]), Some(2));
        assert_eq!(count(&[(1, "5"), (10, "8")]), None, "an update is missing");
        assert_eq!(
            count(&[(1, "5"), (10, "7"), (11, "9")]),
            None,
            "a creation is missing"
        );
        assert_eq!(count(&[(10, "7")]), None, "a deletion is missing");
    }
}
