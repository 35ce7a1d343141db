//! Decides the next write to a member, from the stored status of the sets.

use std::collections::BTreeSet;

use kube::ResourceExt;
use kubepkg_api::v1::hub::{CLUSTER_FINALIZER, Key, ObjectKind, Objects, Set, Step, Wanted};
use kubepkg_api::{condition, keys};

use super::fleet::{Fleet, keeps_packages};

#[derive(Debug, PartialEq)]
pub(super) struct Write {
    pub(super) key: Key,
    /// The version of the object that the decision is about; `None` if it does not exist.
    pub(super) resource_version: Option<String>,
    pub(super) action: Action,
}

#[derive(Debug, PartialEq)]
pub(super) enum Action {
    Put {
        set: String,
        change: String,
        sequence: i64,
        wanted: Wanted,
    },
    HandOver {
        set: String,
    },
    Delete,
}

/// The next write to the member, leaving out the objects in `postponed`.
pub(super) fn next(fleet: &Fleet, name: &str, postponed: &BTreeSet<Key>) -> Option<Write> {
    let member = fleet
        .members
        .get(name)
        .filter(|member| !fleet.is_abandoned(member))?;
    let (cluster, snapshot) = (&member.cluster, fleet.reach(member).ok()?);
    // The member's identity is stored before anything is written to it.
    if member.seen_uid().is_some() && member.recorded_uid().is_none() {
        return None;
    }
    cluster
        .finalizers()
        .iter()
        .find(|finalizer| *finalizer == CLUSTER_FINALIZER)?;
    let is_recorded = |set: &Set| set.recorded().any(|recorded| recorded == name);
    let mut active = fleet.sets.values().filter(|set| {
        let is_due = if set.selects(cluster) {
            is_admitted(set, name, &snapshot.objects)
        } else {
            let mut removing = set
                .object()
                .status
                .iter()
                .flat_map(|status| &status.removing);
            removing.any(|removed| removed == name) && !keeps_packages(set.object())
        };
        is_due
            && set
                .foreign(fleet.hub.as_deref(), &fleet.sets, &snapshot.objects)
                .next()
                .is_none()
    });
    active.find_map(|set| {
        let steps = set.steps(&fleet.sets, cluster, &snapshot.objects);
        let any = |kind, test: fn(Step) -> bool| {
            steps
                .iter()
                .any(|(key, step)| key.kind == kind && test(*step))
        };
        // A package needs its repository from before it is installed until it is gone.
        let repositories_pending = any(ObjectKind::Repository, is_put);
        let packages_leaving = any(ObjectKind::Package, |step| {
            matches!(step, Step::Delete | Step::Terminating)
        });
        steps
            .iter()
            .filter(|(key, _)| !postponed.contains(key))
            .find_map(|&(key, step)| {
                let is_package = key.kind == ObjectKind::Package;
                let action = match step {
                    Step::HandOver(heir) if fleet.sets.get(heir).is_some_and(is_recorded) => {
                        Action::HandOver {
                            set: heir.to_owned(),
                        }
                    }
                    Step::Delete
                        if fleet.confirmed
                            && !fleet.is_letting_go
                            && (is_package || !packages_leaving) =>
                    {
                        Action::Delete
                    }
                    _ if is_put(step) && !(is_package && repositories_pending) => Action::Put {
                        set: set.name().to_owned(),
                        change: set.change().to_owned(),
                        sequence: set.sequence(),
                        wanted: set.wanted_on(key, cluster).ok()??.into_owned(),
                    },
                    _ => return None,
                };
                let resource_version = snapshot
                    .objects
                    .get(key)
                    .and_then(|object| object.resource_version.clone());
                Some(Write {
                    key: key.clone(),
                    resource_version,
                    action,
                })
            })
    })
}

fn is_put(step: Step) -> bool {
    matches!(
        step,
        Step::Create | Step::Update | Step::Mark | Step::TakeOver(_)
    )
}

/// Whether the set may write its current change to the cluster. During a pause, it only finishes what it began.
fn is_admitted(set: &Set, cluster: &str, objects: &Objects) -> bool {
    set.object().status.as_ref().is_some_and(|status| {
        status.change == set.change()
            && status.in_progress.iter().any(|name| name == cluster)
            && (!condition::is_true(&status.conditions, keys::ROLLOUT_PAUSED)
                || objects.values().any(|object| set.has_marked(object)))
    })
}
