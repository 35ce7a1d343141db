//! Which clusters may start a change or a cleanup: pauses, canaries and `maxInProgress`.

use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::ResourceExt as _;
use kubepkg_api::v1::hub::{PAUSED, Set};
use kubepkg_api::v1::{PackageSetStatus, Rollout};
use kubepkg_api::{RolloutReason, condition, keys};

use super::target::{Phase, Target, count};

/// Why a rollout is paused, with a message.
pub(super) type Pause = (RolloutReason, String);

/// What the clusters that are no canaries wait for, if anything.
pub(super) type Gate = Option<&'static str>;

/// A cluster that is no longer selected and may still have objects of the set.
pub(super) struct Cleanup<'a> {
    pub(super) name: &'a str,
    /// What it waits for once it has started.
    pub(super) state: String,
    pub(super) is_canary: bool,
    pub(super) is_reachable: bool,
    /// The set or the Cluster was deleted, so it is not paced.
    pub(super) is_requested: bool,
}

fn rollout(set: &Set) -> Option<&Rollout> {
    set.object().spec.rollout.as_ref()
}

fn has_canaries(set: &Set) -> bool {
    rollout(set).is_some_and(|rollout| rollout.canary.is_some())
}

fn soak(set: &Set) -> Option<Duration> {
    let soak = rollout(set)?.soak?.to_std()?;
    (has_canaries(set) && !soak.is_zero()).then_some(soak)
}

fn left(set: &Set, status: &PackageSetStatus, now: Timestamp) -> Option<Duration> {
    let lasted = now.duration_since(status.soaking_since.as_ref()?.0);
    let left = soak(set)?.saturating_sub(lasted.try_into().unwrap_or_default());
    (!left.is_zero()).then_some(left)
}

/// The time until the canaries of a set have soaked, if they are soaking.
pub(super) fn soak_left(set: &Set, now: Timestamp) -> Option<Duration> {
    left(set, set.object().status.as_ref()?, now)
}

fn has_room(set: &Set, in_progress: i32) -> bool {
    rollout(set)
        .is_none_or(|rollout| rollout.max_in_progress == 0 || in_progress < rollout.max_in_progress)
}

/// Why no further cluster may start.
pub(super) fn pause(set: &Set, targets: &[Target], before: &PackageSetStatus) -> Option<Pause> {
    let name = set.name();
    if let Some(Target { row, .. }) = targets.iter().find(|target| target.is_foreign) {
        let message = format!(
            "{}: {}; check the set, then run `set resume {name} --take-over`",
            row.name, row.message
        );
        return Some((RolloutReason::ForeignChange, message));
    }
    if set
        .object()
        .annotations()
        .get(PAUSED)
        .is_some_and(|paused| paused == "true")
    {
        return Some((
            RolloutReason::Requested,
            format!("on request; run `set resume {name}`"),
        ));
    }
    if has_canaries(set)
        && targets.iter().all(|target| !target.is_canary)
        && targets.iter().any(|target| target.phase == Phase::Waiting)
    {
        let message = "spec.rollout.canary matches none of the selected clusters; label one, or remove the field";
        return Some((RolloutReason::NoCanary, message.to_owned()));
    }
    // A failure counts until its cluster has recovered, also while that is out of reach.
    let recorded = condition::find(&before.conditions, keys::ROLLOUT_PAUSED)
        .filter(|paused| {
            paused.reason == RolloutReason::ClusterFailed.as_str() && before.change == set.change()
        })
        .map(|paused| &paused.message)
        .filter(|message| {
            let failed = message.split_once(": ").map(|(cluster, _)| cluster);
            targets.iter().any(|target| {
                Some(target.row.name.as_str()) == failed
                    && matches!(target.phase, Phase::InProgress | Phase::Unknown)
            })
        });
    let failure = recorded.or_else(|| targets.iter().find_map(|target| target.failure.as_ref()))?;
    rollout(set)
        .is_none_or(Rollout::pauses_on_failure)
        .then(|| (RolloutReason::ClusterFailed, failure.clone()))
}

/// Records what the canaries are healthy with, and approves it once it has soaked.
pub(super) fn canaries(
    set: &Set,
    targets: &[Target],
    cleanups: &[Cleanup<'_>],
    status: &mut PackageSetStatus,
    now: Timestamp,
) -> Gate {
    let canaries = || targets.iter().filter(|target| target.is_canary);
    let sources = canaries().next().map(|first| &first.sources);
    if !canaries().all(|canary| canary.phase == Phase::Done)
        || cleanups.iter().any(|cleanup| cleanup.is_canary)
    {
        (status.soaking, status.soaking_since) = Default::default();
        return Some("waiting for the canary clusters");
    }
    if canaries().any(|canary| Some(&canary.sources) != sources) {
        (status.soaking, status.soaking_since) = Default::default();
        return Some("waiting for the canary clusters to run the same versions");
    }
    let sources = sources.cloned().unwrap_or_default();
    let since = status
        .soaking_since
        .take()
        .filter(|_| status.soaking == sources);
    status.soaking.clear();
    if soak(set).is_some() {
        status.soaking_since = since.or(Some(Time(now)));
        status.soaking.clone_from(&sources);
    }
    if left(set, status, now).is_some() {
        return Some("waiting for the canary clusters to soak");
    }
    // The pins outlast a selector that matches nothing. New ones count from the next decision on.
    if status.approved != sources && (canaries().next().is_some() || !has_canaries(set)) {
        status.approved = sources;
        return Some("waiting for the canary clusters");
    }
    None
}

/// Lets waiting clusters start the current change, and tells the others why they wait.
pub(super) fn admit(set: &Set, targets: &mut [Target], pause: Option<&Pause>, gate: Gate) {
    let mut in_progress = count(
        targets
            .iter()
            .filter(|target| target.phase == Phase::InProgress),
    );
    for target in targets
        .iter_mut()
        .filter(|target| target.phase == Phase::Waiting)
    {
        let reason = match (pause, gate) {
            (Some((RolloutReason::ClusterFailed, failure)), _) => {
                format!("waiting: the rollout is paused after a failure on {failure}")
            }
            (Some((_, why)), _) => format!("waiting: the rollout is paused: {why}"),
            (None, Some(why)) if !target.is_canary => why.to_owned(),
            _ if !has_room(set, in_progress) => "waiting for its turn".to_owned(),
            _ => {
                target.phase = Phase::InProgress;
                in_progress += 1;
                continue;
            }
        };
        target.row.message = if target.has_conflict {
            format!("{}; {reason}", target.row.message)
        } else {
            reason
        };
    }
}

/// The clusters whose cleanup has started or starts now.
pub(super) fn admit_cleanups(
    set: &Set,
    cleanups: &[Cleanup<'_>],
    pause: Option<&Pause>,
    gate: Gate,
    before: &[String],
) -> Vec<String> {
    let is_paused = matches!(
        pause,
        Some((RolloutReason::Requested | RolloutReason::ForeignChange, _))
    );
    let (mut started, waiting): (Vec<_>, Vec<_>) = cleanups.iter().partition(|cleanup| {
        cleanup.is_requested || before.iter().any(|name| name == cleanup.name)
    });
    for cleanup in waiting {
        if cleanup.is_reachable
            && !is_paused
            && (cleanup.is_canary || gate.is_none())
            && has_room(set, count(started.iter()))
        {
            started.push(cleanup);
        }
    }
    started.sort_by_key(|cleanup| cleanup.name);
    started
        .iter()
        .map(|cleanup| cleanup.name.to_owned())
        .collect()
}
