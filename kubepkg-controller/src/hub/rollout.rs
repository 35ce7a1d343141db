//! Decides the status of a PackageSet, and with it which clusters may take its current change.

use jiff::Timestamp;
use kube::ResourceExt;
use kubepkg_api::v1::PackageSetStatus;
use kubepkg_api::v1::hub::{Set, TAKE_OVER};
use kubepkg_api::{ClusterReason, PackageSetReason, RolloutReason, condition, keys};

use super::fleet::{Decision, Fleet, Member, keeps_packages};
use super::pace::{self, Cleanup};
use super::target::{Phase, Target, count, list, obstacle, targets};

pub(super) fn decide(
    set: &Set,
    fleet: &Fleet,
    now: Timestamp,
) -> Option<Decision<PackageSetStatus>> {
    let object = set.object();
    if !object
        .finalizers()
        .iter()
        .any(|finalizer| finalizer == keys::PACKAGE_SET_CLEANUP_FINALIZER)
    {
        return (!set.is_deleting()).then_some(Decision::AddFinalizer);
    }
    if keeps_packages(object) || (set.is_deleting() && fleet.is_letting_go) {
        return Some(Decision::RemoveFinalizer);
    }
    let mut status = object.status.clone().unwrap_or_default();
    if catch_up(set, fleet, &mut status) {
        return Some(Decision::WriteStatus(status));
    }
    let generation = object.metadata.generation.unwrap_or_default();
    status.observed_generation = generation;
    let (reason, message) = if let Some(problem) = set.problem() {
        (PackageSetReason::InvalidSelector, problem.to_owned())
    } else {
        let cleanups = cleanups(set, fleet);
        if set.is_deleting() && cleanups.is_empty() {
            return Some(Decision::RemoveFinalizer);
        }
        let mut targets = targets(set, fleet, &status);
        let pause = pace::pause(set, &targets, &status);
        if status.change != set.change() {
            status.sequence += i64::from(targets.iter().all(|target| !target.is_foreign));
            status.approved.clear();
        }
        let gate = pace::canaries(set, &targets, &cleanups, &mut status, now);
        pace::admit(set, &mut targets, pause.as_ref(), gate);
        status.removing =
            pace::admit_cleanups(set, &cleanups, pause.as_ref(), gate, &status.removing);
        let (reason, message) = pause.unwrap_or((RolloutReason::Rolling, String::new()));
        let mut report = |type_| {
            let is_paused = reason.status().into();
            condition::set(
                &mut status.conditions,
                type_,
                is_paused,
                reason.as_str(),
                &message,
                generation,
                now,
            )
        };
        report(keys::ROLLOUT_PAUSED);
        if reason.status() {
            report(keys::STALLED);
        } else {
            condition::remove(&mut status.conditions, keys::STALLED);
        }
        summarize(set, targets, &cleanups, &mut status)
    };
    condition::set(
        &mut status.conditions,
        keys::READY,
        reason.status().into(),
        reason.as_str(),
        &message,
        generation,
        now,
    );
    (object.status.as_ref() != Some(&status)).then_some(Decision::WriteStatus(status))
}

/// Raises the set's sequence to what the members have, if their change is the set's own or a person asks to take them
/// over. Returns whether it did.
fn catch_up(set: &Set, fleet: &Fleet, status: &mut PackageSetStatus) -> bool {
    let selected = fleet
        .members
        .values()
        .filter(|member| set.selects(&member.cluster));
    let snapshots = selected.filter_map(|member| fleet.reach(member).ok());
    let foreign = snapshots
        .flat_map(|snapshot| set.foreign(fleet.hub.as_deref(), &fleet.sets, &snapshot.objects));
    let foreign = foreign.map(|(_, object)| object);
    let request = set
        .object()
        .annotations()
        .get(TAKE_OVER)
        .filter(|request| **request != status.take_over);
    // A request that is restored together with its set is not a new one.
    if let Some(request) = request {
        if !status.change.is_empty() {
            status.sequence = foreign
                .map(|object| object.sequence)
                .fold(status.sequence, i64::max)
                .saturating_add(1);
            status.taken_over_at = status.sequence;
        }
        status.take_over.clone_from(request);
        return true;
    }
    let own = foreign.filter(|object| {
        object.hub == fleet.hub
            && object.owner.as_deref() == Some(set.name())
            && object.change.as_deref() == Some(set.change())
    });
    let newest = own
        .map(|object| object.sequence)
        .max()
        .filter(|newest| *newest > status.sequence);
    status.sequence = newest.unwrap_or(status.sequence);
    newest.is_some()
}

/// The recorded clusters that are no longer selected and may still have objects of the set.
fn cleanups<'a>(set: &'a Set, fleet: &Fleet) -> Vec<Cleanup<'a>> {
    let remaining = |member: &Member| match fleet.reach(member) {
        _ if fleet.is_abandoned(member) || set.selects(&member.cluster) => None,
        Err(None) => Some("connecting".to_owned()),
        Err(Some((ClusterReason::Duplicate, _))) => None,
        Err(Some((_, message))) => Some(format!("unreachable: {message}")),
        Ok(snapshot)
            if set
                .foreign(fleet.hub.as_deref(), &fleet.sets, &snapshot.objects)
                .next()
                .is_some() =>
        {
            None
        }
        Ok(snapshot) => {
            let steps = set.steps(&fleet.sets, &member.cluster, &snapshot.objects);
            let obstacle = steps
                .iter()
                .find_map(|(key, step)| obstacle(key, *step, snapshot));
            (snapshot.writing || !steps.is_empty())
                .then(|| obstacle.unwrap_or_else(|| "in progress".to_owned()))
        }
    };
    let mut all: Vec<_> = set
        .recorded()
        .filter_map(|name| {
            let member = fleet.members.get(name)?;
            Some(Cleanup {
                name,
                state: remaining(member)?,
                is_canary: set.is_canary(&member.cluster),
                is_reachable: fleet.reach(member).is_ok(),
                is_requested: set.is_deleting() || member.is_deleting(),
            })
        })
        .collect();
    all.sort_by_key(|cleanup| cleanup.name);
    all
}

/// Fills in the status and returns the reason and message of Ready.
fn summarize(
    set: &Set,
    targets: Vec<Target>,
    cleanups: &[Cleanup<'_>],
    status: &mut PackageSetStatus,
) -> (PackageSetReason, String) {
    let conflicted = targets
        .iter()
        .filter(|target| target.has_conflict || target.is_foreign);
    let mut notes: Vec<String> = conflicted
        .map(|target| format!("{}: {}", target.row.name, target.row.message))
        .collect();
    set.change().clone_into(&mut status.change);
    status.in_progress = targets
        .iter()
        .filter(|target| target.phase == Phase::InProgress)
        .map(|target| target.row.name.clone())
        .collect();
    status.pending_cleanup = cleanups
        .iter()
        .map(|cleanup| cleanup.name.to_owned())
        .collect();
    let is_proven = targets
        .iter()
        .all(|target| target.phase != Phase::InProgress);
    status.clusters = targets.into_iter().map(|target| target.row).collect();
    let total = count(status.clusters.iter());
    let updated = count(status.clusters.iter().filter(|row| row.updated));
    let ready = count(
        status
            .clusters
            .iter()
            .filter(|row| row.updated && row.ready == row.total),
    );
    (status.updated_clusters, status.ready_clusters) = (updated, ready);
    let progress = format!("{ready} of {total} clusters ready, {updated} updated");
    let (reason, message) = match total {
        _ if set.is_deleting() => (PackageSetReason::Deleting, "being deleted".to_owned()),
        0 => (
            PackageSetReason::NoClusters,
            "no clusters selected".to_owned(),
        ),
        _ if ready == total && is_proven => (
            PackageSetReason::AllReady,
            format!("{ready} of {total} clusters ready"),
        ),
        _ if notes.is_empty() => (PackageSetReason::Progressing, progress),
        _ => (PackageSetReason::Conflict, progress),
    };
    notes.extend(cleanups.iter().map(
        |Cleanup {
             name,
             state,
             is_reachable,
             ..
         }| {
            let is_held = *is_reachable && status.removing.iter().all(|started| started != name);
            format!(
                "waiting to clean up {name} ({})",
                if is_held { "not its turn" } else { state }
            )
        },
    ));
    (
        reason,
        if notes.is_empty() {
            message
        } else {
            format!("{message}; {}", list(&notes))
        },
    )
}
