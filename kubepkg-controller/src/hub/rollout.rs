//! Decides the status of a PackageSet, and with it which clusters may take its current change.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use kube::ResourceExt;
use kubepkg_api::v1::PackageSetStatus;
use kubepkg_api::v1::hub::{Key, ObjectKind, Set, Step};
use kubepkg_api::{PackageSetReason, RolloutReason, SetCluster, condition, keys};

use super::fleet::{Decision, Fleet, Link, Member, Snapshot};

/// The number of problems that a message lists.
const MAX_PROBLEMS: usize = 3;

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
    let mut status = object.status.clone().unwrap_or_default();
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
        let pause = pause(set, &targets, &status);
        admit(set, &mut targets, pause.as_deref());
        let reason = if pause.is_some() {
            RolloutReason::ClusterFailed
        } else {
            RolloutReason::Rolling
        };
        condition::set(
            &mut status.conditions,
            keys::ROLLOUT_PAUSED,
            reason.status().into(),
            reason.as_str(),
            &pause.unwrap_or_default(),
            generation,
            now,
        );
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

/// How far a selected cluster is with the current change.
#[derive(Clone, Copy, PartialEq)]
enum Phase {
    /// Out of reach, and not admitted.
    Unknown,
    /// Needs admission.
    Waiting,
    /// Admitted. It keeps its place while it is out of reach.
    InProgress,
    /// Everything is ready except the objects that belong to someone else.
    Conflicted,
    Done,
}

struct Target {
    row: SetCluster,
    phase: Phase,
    is_canary: bool,
    failure: Option<String>,
    has_conflict: bool,
}

/// The selected clusters, by name.
fn targets(set: &Set, fleet: &Fleet, before: &PackageSetStatus) -> Vec<Target> {
    let current = Some(before).filter(|before| before.change == set.change());
    let rows: BTreeMap<_, _> = current
        .iter()
        .flat_map(|status| &status.clusters)
        .map(|row| (&row.name, row))
        .collect();
    let admitted: BTreeSet<_> = current
        .iter()
        .flat_map(|status| &status.in_progress)
        .collect();
    let selected = fleet
        .members
        .iter()
        .filter(|(_, member)| set.selects(&member.cluster));
    selected
        .map(|(name, member)| {
            let mut target = Target {
                row: SetCluster {
                    name: name.clone(),
                    total: count(set.object().spec.packages.iter()),
                    ..SetCluster::default()
                },
                phase: if admitted.contains(name) {
                    Phase::InProgress
                } else {
                    Phase::Unknown
                },
                is_canary: set.is_canary(&member.cluster),
                failure: None,
                has_conflict: false,
            };
            match (&member.link, rows.get(name)) {
                (Link::Connecting, Some(&row)) => target.row = row.clone(),
                (Link::Connecting, None) => target.row.message = "connecting".into(),
                (Link::Unreachable(message), _) => target.row.message.clone_from(message),
                (Link::Reachable(snapshot), row) => {
                    let steps = set.steps(&fleet.sets, &member.cluster, &snapshot.objects);
                    target.observe(set, &steps, snapshot, row.is_some_and(|row| row.updated));
                }
            }
            target
        })
        .collect()
}

impl Target {
    fn observe(
        &mut self,
        set: &Set,
        steps: &[(&Key, Step)],
        snapshot: &Snapshot,
        was_updated: bool,
    ) {
        let mut started = was_updated || self.phase == Phase::InProgress;
        let mut settled = true;
        let mut problems: Vec<String> = steps
            .iter()
            .filter_map(|(key, step)| obstacle(key, *step, snapshot))
            .collect();
        for (key, step) in steps {
            if matches!(step, Step::Conflict(_)) {
                self.has_conflict = true;
                continue;
            }
            settled &= *step == Step::Keep;
            let object = snapshot
                .objects
                .get(key)
                .filter(|_| set.wanted().contains_key(key));
            started |= object.is_some_and(|object| set.has_marked(object));
            let Some(package) = object.filter(|_| key.kind == ObjectKind::Package) else {
                continue;
            };
            settled &= package.ready;
            self.row.ready += i32::from(package.ready);
            if !package.version.is_empty() {
                self.row
                    .versions
                    .insert(key.name.clone(), package.version.clone());
            }
            if !package.ready && !package.message.is_empty() {
                problems.push(format!("{}: {}", key.name, package.message));
            }
            if let (Step::Keep, Some(failure)) = (step, &package.failure) {
                self.failure
                    .get_or_insert_with(|| format!("{}: {} {failure}", self.row.name, key.name));
            }
        }
        self.row.updated = steps.iter().all(|(_, step)| *step == Step::Keep);
        self.row.message = list(&problems);
        self.phase = match (settled, started) {
            (true, _) if self.has_conflict => Phase::Conflicted,
            (true, _) => Phase::Done,
            (false, true) => Phase::InProgress,
            (false, false) => Phase::Waiting,
        };
    }
}

/// What keeps an object from being as the set wants it.
fn obstacle(key: &Key, step: Step, snapshot: &Snapshot) -> Option<String> {
    Some(match (step, snapshot.refused.get(key)) {
        (Step::Keep, _) => return None,
        (Step::Conflict(None), _) => {
            format!("{key}: exists and is not managed by this set; left alone")
        }
        (Step::Conflict(Some(owner)), _) => {
            format!("{key}: is not managed by this set but by PackageSet {owner}; left alone")
        }
        (_, Some(refusal)) => format!("{key}: {refusal}"),
        (Step::Terminating, _) => format!("{key}: being removed"),
        (Step::HandOver(heir), _) => format!("{key}: waiting for PackageSet {heir} to take it"),
        _ => return None,
    })
}

/// The failure that pauses the rollout. Once recorded, it holds until the change differs.
fn pause(set: &Set, targets: &[Target], before: &PackageSetStatus) -> Option<String> {
    let recorded = condition::find(&before.conditions, keys::ROLLOUT_PAUSED)
        .filter(|paused| paused.status == "True" && before.change == set.change());
    let failure = recorded
        .map(|paused| &paused.message)
        .or_else(|| targets.iter().find_map(|target| target.failure.as_ref()));
    failure
        .filter(|_| {
            set.object()
                .spec
                .rollout
                .as_ref()
                .is_none_or(kubepkg_api::Rollout::pauses_on_failure)
        })
        .cloned()
}

fn admit(set: &Set, targets: &mut [Target], pause: Option<&str>) {
    let limit = set
        .object()
        .spec
        .rollout
        .as_ref()
        .map_or(0, |rollout| rollout.max_in_progress);
    let canaries_done = targets
        .iter()
        .all(|target| !target.is_canary || target.phase == Phase::Done);
    let mut in_progress = count(
        targets
            .iter()
            .filter(|target| target.phase == Phase::InProgress),
    );
    for target in targets
        .iter_mut()
        .filter(|target| target.phase == Phase::Waiting)
    {
        let reason = if let Some(failure) = pause {
            format!("waiting: the rollout is paused after a failure on {failure}")
        } else if !canaries_done && !target.is_canary {
            "waiting for the canary clusters".to_owned()
        } else if limit > 0 && in_progress >= limit {
            "waiting for its turn".to_owned()
        } else {
            target.phase = Phase::InProgress;
            in_progress += 1;
            continue;
        };
        target.row.message = if target.has_conflict {
            format!("{}; {reason}", target.row.message)
        } else {
            reason
        };
    }
}

/// The recorded clusters that are no longer selected and may still have objects of the set, with what they wait for.
fn cleanups<'a>(set: &'a Set, fleet: &Fleet) -> BTreeMap<&'a str, String> {
    let remaining = |member: &Member| match &member.link {
        _ if member.is_abandoned() || set.selects(&member.cluster) => None,
        Link::Connecting => Some("connecting".to_owned()),
        Link::Unreachable(message) => Some(format!("unreachable: {message}")),
        Link::Reachable(snapshot) => {
            let steps = set.steps(&fleet.sets, &member.cluster, &snapshot.objects);
            let obstacle = steps
                .iter()
                .find_map(|(key, step)| obstacle(key, *step, snapshot));
            (snapshot.writing || !steps.is_empty())
                .then(|| obstacle.unwrap_or_else(|| "in progress".to_owned()))
        }
    };
    set.recorded()
        .filter_map(|name| Some((name, remaining(fleet.members.get(name)?)?)))
        .collect()
}

/// Fills in the status and returns the reason and message of Ready.
fn summarize(
    set: &Set,
    targets: Vec<Target>,
    cleanups: &BTreeMap<&str, String>,
    status: &mut PackageSetStatus,
) -> (PackageSetReason, String) {
    let conflicted = targets.iter().filter(|target| target.has_conflict);
    let mut notes: Vec<String> = conflicted
        .map(|target| format!("{}: {}", target.row.name, target.row.message))
        .collect();
    set.change().clone_into(&mut status.change);
    status.in_progress = targets
        .iter()
        .filter(|target| target.phase == Phase::InProgress)
        .map(|target| target.row.name.clone())
        .collect();
    status.pending_cleanup = cleanups.keys().map(|name| (*name).to_owned()).collect();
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
        _ if ready == total => (
            PackageSetReason::AllReady,
            format!("{ready} of {total} clusters ready"),
        ),
        _ if notes.is_empty() => (PackageSetReason::Progressing, progress),
        _ => (PackageSetReason::Conflict, progress),
    };
    notes.extend(
        cleanups
            .iter()
            .map(|(name, state)| format!("waiting to clean up {name} ({state})")),
    );
    (
        reason,
        if notes.is_empty() {
            message
        } else {
            format!("{message}; {}", list(&notes))
        },
    )
}

fn list(problems: &[String]) -> String {
    match problems.split_at_checked(MAX_PROBLEMS) {
        Some((first, rest @ [_, ..])) => format!("{}; and {} more", first.join("; "), rest.len()),
        _ => problems.join("; "),
    }
}

fn count(items: impl Iterator) -> i32 {
    i32::try_from(items.count()).unwrap_or(i32::MAX)
}
