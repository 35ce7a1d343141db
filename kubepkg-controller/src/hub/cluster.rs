//! Decides the status and the finalizer of a Cluster.

use jiff::Timestamp;
use kube::ResourceExt;
use kubepkg_api::v1::hub::{CLUSTER_FINALIZER, CLUSTER_UID};
use kubepkg_api::{ClusterReason, ClusterStatus, condition, keys};

use super::fleet::{Decision, Fleet, Member};

pub(super) fn decide(
    member: &Member,
    fleet: &Fleet,
    now: Timestamp,
) -> Option<Decision<ClusterStatus>> {
    let cluster = &member.cluster;
    let is_in_use = || {
        fleet.sets.values().any(|set| {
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
        (true, true) if fleet.is_abandoned(member) || !is_in_use() => {
            return Some(Decision::RemoveFinalizer);
        }
        _ => {}
    }
    let mut status = cluster.status.clone().unwrap_or_default();
    let (reason, message) = match fleet.reach(member) {
        Err(obstacle) => obstacle?,
        Ok(snapshot) => {
            if let (None, Some(uid)) = (member.recorded_uid(), member.seen_uid()) {
                return Some(Decision::Annotate(CLUSTER_UID, uid.to_owned()));
            }
            status
                .kubernetes_version
                .clone_from(&snapshot.kubernetes_version);
            (ClusterReason::Reachable, "kubepkg is installed".to_owned())
        }
    };
    status.observed_generation = cluster.metadata.generation.unwrap_or_default();
    condition::set(
        &mut status.conditions,
        keys::READY,
        reason.status().into(),
        reason.as_str(),
        &message,
        status.observed_generation,
        now,
    );
    (cluster.status.as_ref() != Some(&status)).then_some(Decision::WriteStatus(status))
}
