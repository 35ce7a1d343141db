//! Decides the status and the finalizer of a Cluster.

use jiff::Timestamp;
use kube::ResourceExt;
use kubepkg_api::v1::hub::{CLUSTER_FINALIZER, Sets};
use kubepkg_api::{ClusterReason, ClusterStatus, condition, keys};

use super::fleet::{Decision, Link, Member};

pub(super) fn decide(
    member: &Member,
    sets: &Sets,
    now: Timestamp,
) -> Option<Decision<ClusterStatus>> {
    let cluster = &member.cluster;
    let is_in_use = || {
        sets.values().any(|set| {
            set.recorded()
                .any(|name| Some(name) == cluster.metadata.name.as_deref())
        })
    };
    let is_held = cluster
        .finalizers()
        .iter()
        .any(|finalizer| finalizer == CLUSTER_FINALIZER);
    match (cluster.metadata.deletion_timestamp.is_some(), is_held) {
        (false, false) => return Some(Decision::AddFinalizer),
        (true, false) => return None,
        (true, true) if member.is_abandoned() || !is_in_use() => {
            return Some(Decision::RemoveFinalizer);
        }
        _ => {}
    }
    let mut status = cluster.status.clone().unwrap_or_default();
    let (reason, message) = match &member.link {
        Link::Connecting => return None,
        Link::Unreachable(message) => (ClusterReason::Unreachable, message.as_str()),
        Link::Reachable(snapshot) => {
            status
                .kubernetes_version
                .clone_from(&snapshot.kubernetes_version);
            (ClusterReason::Reachable, "kubepkg is installed")
        }
    };
    status.observed_generation = cluster.metadata.generation.unwrap_or_default();
    condition::set(
        &mut status.conditions,
        keys::READY,
        reason.status().into(),
        reason.as_str(),
        message,
        status.observed_generation,
        now,
    );
    (cluster.status.as_ref() != Some(&status)).then_some(Decision::WriteStatus(status))
}
