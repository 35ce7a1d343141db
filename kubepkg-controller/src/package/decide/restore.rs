//! Brings an earlier revision's state back, after a failure or because somebody asked.
//!
//! Before anything changes, every backend revision that is needed must still be in the backend's history. What to do
//! then follows from what the backend reports, so that a restarted operator goes on where it was.

use kubepkg_backend::{Outcome, Phase as ReleasePhase};
use kubepkg_plan::{Hold, Record};

use super::{admission, crds, operations};
use crate::package::desired::target;
use crate::package::relations::{Graph, conflicts};
use crate::package::report::Next;
use crate::package::revision::{NewRevision, RecordedComponent};
use crate::package::rollout;
use crate::package::state::State;
use crate::package::step::{Action, Call, Flow, Step};
use crate::package::stored::{Draft, Stored, note};

/// The revision that brings `good` back, or why it cannot. It has the attempt and desired digest of the newest revision,
/// so that the operator does not at once apply that again. `during` begins the message of a wait.
///
/// A rollback waits for no requirement and takes no CRD back, but it must not add a conflict or lose data.
pub(super) fn draft(
    s: &State,
    graph: &Graph,
    good: &Stored,
    hold: Option<&Hold>,
    during: &str,
) -> Flow<Result<Draft, String>> {
    if !s.operator.settings.backend.rollback {
        return Ok(Err("the backend cannot roll back".to_owned()));
    }
    if let Some(why) = unreachable(s, good, during)? {
        return Ok(Err(why));
    }
    let conflict = good
        .record
        .source
        .as_ref()
        .and_then(|source| conflicts::check(graph, s.name(), source));
    let spared = match conflict.map_or_else(
        || crds::check_rollback(s, good),
        |conflict| Ok(Err(conflict)),
    )? {
        Ok(spared) => spared,
        Err(blocked) if blocked.report.next == Next::Person => {
            return Ok(Err(blocked.report.message));
        }
        Err(blocked) => return Err(blocked.into()),
    };
    let mut notes = admission::notes(s, hold);
    let inherited = Record::INHERITED.into_iter().chain([note::OUTDATED_CRDS]);
    notes.extend(inherited.map(|key| (key, good.note(key).map(str::to_owned))));
    notes.insert(note::SPARED_CRDS, spared);
    let leaving = s.latest().unwrap_or(good);
    let undone = |c: &RecordedComponent| RecordedComponent {
        backend_revision: None,
        ..c.clone()
    };
    let revision = NewRevision {
        number: s.next_number(),
        version: good.version.clone(),
        variant: good.variant.clone(),
        rollback_safe: good.rollback_safe,
        restored_from: Some(good.number),
        requested: false,
        attempt: leaving.attempt,
        desired_digest: leaving.desired_digest.clone(),
        components: good.components.iter().map(undone).collect(),
    };
    Ok(Ok(Draft { revision, notes }))
}

/// The next step of recording such a draft.
pub(super) fn record(s: &State, draft: Draft) -> Step {
    admission::reserve(s, &draft)
        .err()
        .unwrap_or_else(|| Action::Record(draft).into())
}

/// Why the backend no longer has what `good` recorded.
fn unreachable(s: &State, good: &Stored, during: &str) -> Flow<Option<String>> {
    if let Some(backend) = s.foreign_numbering(good) {
        let why = format!(
            "revision {} was applied by the {backend} backend",
            good.number
        );
        return Ok(Some(why));
    }
    s.know_releases(good.placements())?;
    for component in &good.components {
        let at = &component.placement;
        let Some(recorded) = component.backend_revision else {
            return Ok(Some(format!(
                "revision {} has no record of component {}",
                good.number, component.name
            )));
        };
        // A release that was removed by hand and installed again counts its revisions from 1.
        let later = s.revisions.iter().filter(|r| r.number > good.number);
        let is_renumbered = later.flat_map(|r| &r.components).any(|other| {
            other.placement == *at
                && other.backend_revision.is_some_and(|number| {
                    number < recorded || (number == recorded && !other.is_same_state(component))
                })
        });
        return Ok(Some(match s.release(at)?.map(|release| &release.state) {
            Ok(state) if state.phase == ReleasePhase::Foreign => state.message.clone(),
            Ok(state)
                if !is_renumbered
                    && (state.is_ready_at(recorded) || state.restorable.contains(&recorded)) =>
            {
                continue;
            }
            Ok(_) => format!("release {at} no longer has revision {recorded} in its history"),
            Err(problem) if problem.transient => {
                return Err(s.back_off(format!("{during}{}", problem.message)).into());
            }
            Err(problem) => problem.message.clone(),
        }));
    }
    Ok(None)
}

/// Restores the components of a rollback in progress, last one first.
pub(super) fn components(s: &State, graph: &Graph, revision: &Stored, from: u64) -> Flow {
    let fail = |message| operations::fail(revision, message, false);
    let good = s.revision(from).ok_or_else(|| {
        fail(format!(
            "revision {from}, the rollback target, no longer exists"
        ))
    })?;
    let Some(component) = revision
        .components
        .iter()
        .rfind(|c| c.backend_revision.is_none())
    else {
        return Ok(());
    };
    let (name, at, during) = (
        &component.name,
        &component.placement,
        format!("rolling back to revision {from}"),
    );
    let to = good.component(name).and_then(|c| c.backend_revision);
    let to =
        to.ok_or_else(|| fail(format!("revision {from} has no record of component {name}")))?;
    let backend_revision = match s.answers.outcomes.get(at) {
        Some(Ok(Outcome::Gone)) | None => {
            let state = &s
                .release(at)?
                .map_err(|problem| {
                    s.back_off(format!("{during}: component {name}: {}", problem.message))
                })?
                .state;
            let is_back = state.is_ready_at(to)
                || (state.phase == ReleasePhase::Ready
                    && state.package_revision == Some(revision.number));
            state.revision.filter(|_| is_back).ok_or_else(|| {
                let rollout = rollout::writing(s, rollout::current(s, graph), name, at, None);
                Action::backend(
                    rollout,
                    Call::Rollback(target(&s.package, name, at, revision.number), to),
                )
            })?
        }
        Some(outcome) => operations::follow(s, revision, &during, name, outcome)?,
    };
    Err(Action::RecordComponent {
        revision: revision.number,
        component: name.clone(),
        backend_revision,
    }
    .into())
}
