//! Everything that the hub's decisions are made from.

use std::collections::BTreeMap;

use kube::ResourceExt;
use kubepkg_api::v1::Cluster;
use kubepkg_api::v1::hub::{KEEP_PACKAGES, Key, MemberObject, Objects, Sets};

#[derive(Default)]
pub(super) struct Fleet {
    pub(super) sets: Sets,
    pub(super) members: BTreeMap<String, Member>,
    /// Whether fresh lists of sets and clusters agreed with the watches after their last change. Nothing is deleted
    /// otherwise: a set that the hub has not seen yet may want the object.
    pub(super) confirmed: bool,
}

pub(super) struct Member {
    pub(super) cluster: Cluster,
    pub(super) link: Link,
}

pub(super) enum Link {
    /// Nothing is known yet, so what the status says stays.
    Connecting,
    Unreachable(String),
    Reachable(Snapshot),
}

/// A member as its watches and the hub's own writes show it.
#[derive(Default)]
pub(super) struct Snapshot {
    pub(super) kubernetes_version: String,
    pub(super) objects: Objects,
    /// Whether a write is under way, whose effect `objects` may lack.
    pub(super) writing: bool,
    /// Why the member refused the last write of an object.
    pub(super) refused: BTreeMap<Key, String>,
}

impl Member {
    /// Whether the Cluster is being deleted with the request to leave the member as it is.
    pub(super) fn is_abandoned(&self) -> bool {
        self.cluster.metadata.deletion_timestamp.is_some()
            && self
                .cluster
                .annotations()
                .get(KEEP_PACKAGES)
                .is_some_and(|keep| keep == "true")
    }
}

impl Snapshot {
    /// Records a state of an object, unless a later one is known.
    pub(super) fn observe(&mut self, key: Key, mut object: MemberObject, deleted: bool) {
        if let Some(known) = self.objects.get(&key) {
            if is_older(
                object.resource_version.as_deref(),
                known.resource_version.as_deref(),
            ) {
                return;
            }
            if known.generation == object.generation {
                // The known digest may be that of the spec the hub sent, before a webhook changed it.
                object.digest.clone_from(&known.digest);
                // A retry must not hide a failure before the set's status records it.
                if known.change == object.change && known.failure.is_some() {
                    object.failure.clone_from(&known.failure);
                }
            }
        }
        if deleted {
            self.objects.remove(&key);
        } else {
            self.objects.insert(key, object);
        }
    }
}

/// Compares resource versions, since a watch event can arrive after the response to a later write.
pub(super) fn is_older(version: Option<&str>, than: Option<&str>) -> bool {
    matches!([version, than].map(|version| version?.parse::<u128>().ok()), [Some(version), Some(than)] if version < than)
}

/// The next write to a Cluster or PackageSet.
#[derive(Debug, PartialEq)]
pub(super) enum Decision<S> {
    AddFinalizer,
    RemoveFinalizer,
    WriteStatus(S),
}
