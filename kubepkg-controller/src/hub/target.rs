//! How far each selected cluster is with the current change of a set.

use std::collections::{BTreeMap, BTreeSet};

use kubepkg_api::SetCluster;
use kubepkg_api::v1::hub::{Key, MemberObject, ObjectKind, Set, Step};
use kubepkg_api::v1::{Cluster, PackageSetStatus};

use super::fleet::{Fleet, Snapshot};

/// The number of problems that a message lists.
const MAX_PROBLEMS: usize = 3;

/// How far a selected cluster is with the current change.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Phase {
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

pub(super) struct Target {
    pub(super) row: SetCluster,
    pub(super) phase: Phase,
    pub(super) is_canary: bool,
    pub(super) failure: Option<String>,
    pub(super) has_conflict: bool,
    /// The member has a change that this hub did not make.
    pub(super) is_foreign: bool,
    /// The digest of each package's source, if that came from a repository.
    pub(super) sources: BTreeMap<String, String>,
}

/// The selected clusters, by name.
pub(super) fn targets(set: &Set, fleet: &Fleet, before: &PackageSetStatus) -> Vec<Target> {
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
                is_foreign: false,
                sources: BTreeMap::new(),
            };
            match (fleet.reach(member), rows.get(name)) {
                (Err(None), Some(&row)) => target.row = row.clone(),
                (Err(None), None) => target.row.message = "connecting".into(),
                (Err(Some((_, message))), _) => target.row.message = message,
                (Ok(snapshot), row) => {
                    let hub = fleet.hub.as_deref();
                    if let Some((key, object)) =
                        set.foreign(hub, &fleet.sets, &snapshot.objects).next()
                    {
                        (target.phase, target.is_foreign) = (Phase::Unknown, true);
                        target.row.message =
                            format!("{key} was written by {}", writer(object, fleet));
                    } else {
                        let steps = set.steps(&fleet.sets, &member.cluster, &snapshot.objects);
                        let has_started = row.is_some_and(|row| row.updated)
                            || snapshot
                                .objects
                                .values()
                                .any(|object| set.has_marked(object));
                        let has_started =
                            has_started && !is_behind(set, &member.cluster, &steps, snapshot);
                        target.observe(set, &steps, snapshot, has_started);
                    }
                }
            }
            target
        })
        .collect()
}

fn writer(object: &MemberObject, fleet: &Fleet) -> String {
    match (&object.hub, &object.owner) {
        (Some(hub), _) if fleet.hub.as_ref().is_some_and(|own| own != hub) => {
            format!("the hub in cluster {hub}")
        }
        (_, Some(owner)) if !fleet.sets.contains_key(owner) => {
            format!("PackageSet {owner}, which this hub does not have")
        }
        _ => "a later change than this hub knows".to_owned(),
    }
}

/// Whether the canaries have passed another source of a package than the one that the cluster is pinned to.
fn is_behind(set: &Set, cluster: &Cluster, steps: &[(&Key, Step)], snapshot: &Snapshot) -> bool {
    let mut updated = steps.iter().filter(|(_, step)| *step == Step::Update);
    updated.any(|(key, _)| {
        let both = set
            .wanted_on(key, cluster)
            .ok()
            .flatten()
            .zip(snapshot.objects.get(key));
        both.is_some_and(|(wanted, object)| {
            wanted.spec["digest"].as_str().unwrap_or_default() != object.pin
        })
    })
}

impl Target {
    fn observe(
        &mut self,
        set: &Set,
        steps: &[(&Key, Step)],
        snapshot: &Snapshot,
        has_started: bool,
    ) {
        let started = has_started || self.phase == Phase::InProgress;
        let mut settled = true;
        let mut problems: Vec<String> = steps
            .iter()
            .filter_map(|(key, step)| obstacle(key, *step, snapshot))
            .collect();
        for (key, step) in steps {
            if matches!(step, Step::Conflict(_) | Step::Unset(_)) {
                self.has_conflict = true;
                continue;
            }
            settled &= *step == Step::Keep;
            let object = snapshot
                .objects
                .get(key)
                .filter(|_| set.wanted().contains_key(key));
            let Some(object) = object else {
                continue;
            };
            let is_package = key.kind == ObjectKind::Package;
            // A canary has to prove more than that its packages were applied.
            if self.is_canary && (!object.ready || object.unhealthy) {
                settled = false;
                problems.extend(
                    object
                        .unhealthy
                        .then(|| format!("{}: not healthy", key.name)),
                );
                problems.extend(
                    (!is_package).then(|| format!("{key}: not loaded: {}", object.message)),
                );
            }
            let Some(package) = Some(object).filter(|_| is_package) else {
                continue;
            };
            let runs = package.ready && package.failure.is_none();
            settled &= runs;
            self.row.ready += i32::from(runs);
            if !package.source.is_empty() {
                self.sources
                    .insert(key.name.clone(), package.source.clone());
            }
            if !package.version.is_empty() {
                self.row
                    .versions
                    .insert(key.name.clone(), package.version.clone());
            }
            if !runs && !package.message.is_empty() {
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
pub(super) fn obstacle(key: &Key, step: Step, snapshot: &Snapshot) -> Option<String> {
    Some(match (step, snapshot.refused.get(key)) {
        (Step::Keep, _) => return None,
        (Step::Conflict(None), _) => {
            format!("{key}: exists and is not managed by this set; left alone")
        }
        (Step::Conflict(Some(owner)), _) => {
            format!("{key}: is not managed by this set but by PackageSet {owner}; left alone")
        }
        (Step::Unset(variable), _) => {
            format!("{key}: ${{cluster.{variable}}} has no value on this cluster; left alone")
        }
        (_, Some(refusal)) => format!("{key}: {refusal}"),
        (Step::Terminating, _) => format!("{key}: being removed"),
        (Step::HandOver(heir), _) => format!("{key}: waiting for PackageSet {heir} to take it"),
        _ => return None,
    })
}

pub(super) fn list(problems: &[String]) -> String {
    match problems.split_at_checked(MAX_PROBLEMS) {
        Some((first, rest @ [_, ..])) => format!("{}; and {} more", first.join("; "), rest.len()),
        _ => problems.join("; "),
    }
}

pub(super) fn count(items: impl Iterator) -> i32 {
    i32::try_from(items.count()).unwrap_or(i32::MAX)
}
