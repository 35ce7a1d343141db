//! Everything that the hub's decisions are made from.

use std::collections::BTreeMap;

use kube::ResourceExt;
use kubepkg_api::ClusterReason;
use kubepkg_api::v1::Cluster;
use kubepkg_api::v1::hub::{CLUSTER_UID, KEEP_PACKAGES, Key, MemberObject, Objects, Sets};

#[derive(Default)]
pub(super) struct Fleet {
    pub(super) sets: Sets,
    pub(super) members: BTreeMap<String, Member>,
    /// Whether fresh lists of sets and clusters agreed with the watches after their last change. Nothing is deleted
    /// otherwise: a set that the hub has not seen yet may want the object.
    pub(super) confirmed: bool,
    /// The UID of the hub's own cluster, if it may read that.
    pub(super) hub: Option<String>,
    /// The CRD of sets or clusters is being deleted, which is no request to uninstall anything.
    pub(super) is_letting_go: bool,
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
    /// The UID of the cluster, if the hub may read it.
    pub(super) uid: Option<String>,
    pub(super) objects: Objects,
    /// Whether a write is under way, whose effect `objects` may lack.
    pub(super) writing: bool,
    /// Why the member refused the last write of an object.
    pub(super) refused: BTreeMap<Key, String>,
}

/// Why the hub cannot work with a member; `None` while it does not know yet.
pub(super) type Obstacle = Option<(ClusterReason, String)>;

/// Whether an object is being deleted with the request to leave the members as they are.
pub(super) fn keeps_packages(object: &impl ResourceExt) -> bool {
    object.meta().deletion_timestamp.is_some()
        && (object
            .annotations()
            .get(KEEP_PACKAGES)
            .is_some_and(|keep| keep == "true")
            || object
                .finalizers()
                .iter()
                .any(|finalizer| finalizer == "orphan"))
}

impl Member {
    /// The UID that the Cluster records.
    pub(super) fn recorded_uid(&self) -> Option<&str> {
        self.cluster
            .annotations()
            .get(CLUSTER_UID)
            .map(String::as_str)
    }

    /// The UID of the cluster that the credentials reach.
    pub(super) fn seen_uid(&self) -> Option<&str> {
        match &self.link {
            Link::Reachable(snapshot) => snapshot.uid.as_deref(),
            Link::Connecting | Link::Unreachable(_) => None,
        }
    }

    fn uid(&self) -> Option<&str> {
        self.recorded_uid().or_else(|| self.seen_uid())
    }

    pub(super) fn is_deleting(&self) -> bool {
        self.cluster.metadata.deletion_timestamp.is_some()
    }

    /// Of several registrations of one cluster, the first in this order counts.
    fn precedence(&self) -> impl Ord + use<> {
        (
            self.recorded_uid().is_none(),
            self.cluster.creation_timestamp(),
            self.cluster.name_any(),
        )
    }
}

impl Fleet {
    /// The other registrations of the same cluster.
    fn twins<'a>(&'a self, member: &'a Member) -> impl Iterator<Item = &'a Member> {
        let uid = member.uid();
        self.members.values().filter(move |other| {
            uid.is_some()
                && other.cluster.metadata.name != member.cluster.metadata.name
                && other.uid() == uid
        })
    }

    /// Whether a Cluster is being deleted and its member stays as it is.
    pub(super) fn is_abandoned(&self, member: &Member) -> bool {
        member.is_deleting()
            && (self.is_letting_go
                || keeps_packages(&member.cluster)
                || self.twins(member).any(|twin| !twin.is_deleting()))
    }

    /// What a member has, if the hub reaches it and it is the cluster that its registration stands for.
    pub(super) fn reach<'a>(&self, member: &'a Member) -> Result<&'a Snapshot, Obstacle> {
        let snapshot = match &member.link {
            Link::Connecting => return Err(None),
            Link::Unreachable(message) => {
                return Err(Some((ClusterReason::Unreachable, message.clone())));
            }
            Link::Reachable(snapshot) => snapshot,
        };
        if let Some((recorded, seen)) = member
            .recorded_uid()
            .zip(member.seen_uid())
            .filter(|(a, b)| a != b)
        {
            let message = format!(
                "the credentials reach the cluster {seen} instead of {recorded}; correct them, or remove the annotation {CLUSTER_UID} to accept that"
            );
            return Err(Some((ClusterReason::WrongCluster, message)));
        }
        match self
            .twins(member)
            .find(|twin| twin.precedence() < member.precedence())
        {
            Some(first) => {
                let first = first.cluster.name_any();
                let message = format!(
                    "this cluster is already registered as {first}; remove one of the two, which uninstalls nothing"
                );
                Err(Some((ClusterReason::Duplicate, message)))
            }
            None => Ok(snapshot),
        }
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
                // A retry does not hide a failure until it has succeeded.
                if known.change == object.change && object.failure.is_none() && !object.ready {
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
    Annotate(&'static str, String),
    WriteStatus(S),
}
