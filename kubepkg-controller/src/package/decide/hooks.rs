//! Pre-upgrade hooks: releases that run before a revision changes the package's version.
//!
//! Their placements are noted on the revision before they start. They are uninstalled once it succeeds or fails, before
//! anything else happens, so the next attempt runs them afresh.

use kubepkg_api::shape::merge_values;
use kubepkg_api::{UNVERSIONED, keys};
use kubepkg_backend::{Outcome, Phase};
use serde_json::{Map, json};

use super::{operations, readiness};
use crate::package::desired::{DesiredComponent, Plan};
use crate::package::report::Settled;
use crate::package::rollout;
use crate::package::state::State;
use crate::package::step::{Action, Call, Flow, first};
use crate::package::stored::{Stored, note};

/// The version that a revision upgrades from, if that is another one.
pub(super) fn upgraded_from<'a>(s: &'a State, revision: &'a Stored) -> Option<&'a str> {
    let good = s
        .last_good(revision.number)
        .map(|good| good.version.as_str());
    good.or_else(|| revision.note(note::FROM_VERSION))
        .filter(|from| *from != revision.version)
}

/// The version of releases that ran before the package's first revision, as after a restore without the history.
pub(super) fn unrecorded_version(s: &State, plan: &Plan) -> Flow<Result<Option<String>, Settled>> {
    if s.running().is_some() || plan.hooks.is_empty() {
        return Ok(Ok(None));
    }
    if let Some(failed) = s.latest() {
        return Ok(Ok(failed.note(note::FROM_VERSION).map(str::to_owned)));
    }
    for component in &plan.desired.components {
        match s.release(&component.placement)? {
            Ok(release) if matches!(release.state.phase, Phase::Absent | Phase::Foreign) => {}
            Ok(release) => {
                return Ok(Ok(Some(
                    release
                        .version
                        .clone()
                        .unwrap_or_else(|| UNVERSIONED.to_owned()),
                )));
            }
            Err(problem) => {
                return Ok(Err(s.back_off(format!(
                    "component {}: {}",
                    component.name, problem.message
                ))));
            }
        }
    }
    Ok(Ok(None))
}

/// Whether a hook of the revision in progress is running, its own or a chart's. Replacing the revision would kill it.
pub(super) fn is_migrating(s: &State) -> Flow<bool> {
    let Some(revision) = s.latest().filter(|latest| latest.is_in_flight()) else {
        return Ok(false);
    };
    let hooks = if revision.note(keys::HOOKS_DONE).is_none() {
        revision.hooks()
    } else {
        Vec::new()
    };
    let mut components = revision
        .components
        .iter()
        .filter(|c| c.backend_revision.is_none());
    let current = if revision.restored_from.is_some() {
        components.next_back()
    } else {
        components.next()
    };
    for at in hooks.iter().chain(current.map(|c| &c.placement)) {
        let is_running = s.release(at)?.map_or_else(
            |problem| problem.transient,
            |release| {
                release.running_hook.is_some()
                    || (hooks.contains(at) && release.state.phase == Phase::Progressing)
            },
        );
        if is_running {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Runs the hooks of a revision. Without its plan, only one that has begun can go on.
pub(super) fn run(s: &State, revision: &Stored, plan: Option<&Plan>) -> Flow {
    let from = upgraded_from(s, revision).filter(|_| revision.note(keys::HOOKS_DONE).is_none());
    let (Some(from), Some(plan)) = (from, plan) else {
        let begun = from.map(|_| revision.hooks()).unwrap_or_default();
        return begun.iter().try_for_each(|at| {
            operations::resume(s, revision, &at.release, at, rollout::of_hook(s)).map(drop)
        });
    };
    if plan.hooks.is_empty() {
        return Ok(());
    }
    let since = s.last_good(revision.number).map_or(0, |good| good.number);
    let in_use = |at| s.revisions.iter().any(|r| r.number >= since && r.owns(at));
    if let Some(hook) = plan.hooks.iter().find(|hook| in_use(&hook.placement)) {
        let message = format!(
            "hook {} would replace the installed release {}; set another install.releaseName",
            hook.name, hook.placement
        );
        return Err(operations::fail(revision, message, true));
    }
    if revision.note(note::HOOKS).is_none() {
        let releases: Vec<_> = plan
            .hooks
            .iter()
            .map(|hook| hook.placement.to_string())
            .collect();
        return Err(Action::note(revision.number, note::HOOKS, Some(releases.join(","))).into());
    }
    for hook in &plan.hooks {
        match s.answers.outcomes.get(&hook.placement) {
            None | Some(Ok(Outcome::Gone)) => install(s, plan, hook, from, revision)?,
            Some(outcome) => {
                let (during, name) = (
                    format!("revision {}", revision.number),
                    format!("{} (pre-upgrade hook)", hook.name),
                );
                operations::follow(s, revision, &during, &name, outcome)?;
                readiness::await_checks(s, plan, revision, hook)?;
            }
        }
    }
    Err(Action::note(revision.number, keys::HOOKS_DONE, Some("true".to_owned())).into())
}

fn install(s: &State, plan: &Plan, hook: &DesiredComponent, from: &str, to: &Stored) -> Flow {
    readiness::start(s, plan, to, &hook.name)?;
    let digests = operations::charts(s, std::slice::from_ref(hook))??;
    first(digests.first().map(|&digest| {
        let mut component = hook.component(&s.package, digest.clone(), to.number);
        // Whatever a hook adopted would be deleted with it.
        component.adopt = false;
        let versions = json!({ "fromVersion": from, "toVersion": to.version });
        merge_values(
            &mut component.values,
            &Map::from_iter([("kubepkg".to_owned(), versions)]),
        );
        let rollout = rollout::writing(
            s,
            rollout::of_hook(s),
            &hook.name,
            &hook.placement,
            Some(plan),
        );
        Action::backend(rollout, Call::Apply(component))
    }))
}

/// Uninstalls the hooks of revisions that have ended.
pub(super) fn clean_up(s: &State) -> Flow {
    let mut ended = s
        .revisions
        .iter()
        .filter(|r| s.is_deleted() || !r.is_in_flight());
    let Some(revision) = ended.find(|r| r.note(note::HOOKS).is_some()) else {
        return Ok(());
    };
    for at in revision.hooks().iter().rev() {
        operations::uninstall(s, (&at.release, at), revision.number, "", || {
            Ok(rollout::of_hook(s))
        })?;
    }
    Err(Action::note(revision.number, note::HOOKS, None).into())
}
