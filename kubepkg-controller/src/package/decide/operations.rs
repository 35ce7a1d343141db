//! The backend's operations on one release, and what their results mean for a revision.

use kubepkg_api::{Digest, PackageReason, Phase};
use kubepkg_backend::{Outcome, Phase as ReleasePhase, Placement, Pruned, Rollout};

use crate::package::desired::{DesiredComponent, target};
use crate::package::relations::Graph;
use crate::package::report::{Next, Report, Settled};
use crate::package::revision::{RecordedComponent, Revision};
use crate::package::rollout;
use crate::package::settings::Problem;
use crate::package::state::State;
use crate::package::step::{Action, Call, Flow, PruneStage, Question, Step, first};
use crate::package::stored::{Notes, Stored, list_note, note};

/// Why a revision is cancelled for a newer request.
pub(super) const REPLACED: &str = "the desired state changed before it was applied";

/// The digests of the charts of some components, or the report on one that cannot be fetched.
pub(super) fn charts<'a>(
    s: &'a State,
    components: &[DesiredComponent],
) -> Flow<Result<Vec<&'a Digest>, Settled>> {
    let known = |c: &DesiredComponent| s.answers.charts.get(&c.chart.to_string());
    let unknown: Vec<_> = components
        .iter()
        .filter(|c| known(c).is_none())
        .map(|c| c.chart.clone())
        .collect();
    first((!unknown.is_empty()).then_some(Question::Charts(unknown)))?;
    let digests = components.iter().filter_map(|c| {
        Some(
            known(c)?
                .as_ref()
                .map_err(|problem| no_chart(s, &c.name, problem)),
        )
    });
    Ok(digests.collect())
}

/// A chart cannot be fetched, so nothing is changed. Whether looking again helps decides how soon that is done.
fn no_chart(s: &State, component: &str, problem: &Problem) -> Settled {
    let message = format!("component {component}: {}", problem.message);
    if problem.transient {
        let look_again = s.growing(PackageReason::FetchFailed);
        return Settled {
            report: Report {
                reason: PackageReason::FetchFailed,
                message,
                next: Next::Operator,
                retry: None,
            },
            look_again: Some(look_again),
        };
    }
    // Nobody tells the operator when a registry is put in order, so it looks again, rarely.
    Settled {
        look_again: Some(s.operator.settings.retry_backoff_max),
        ..Settled::stalled(PackageReason::InvalidConfiguration, message)
    }
}

/// The backend revision in which the newest earlier revision left the component, if that is what this one wants too.
pub(super) fn left_by_earlier(
    s: &State,
    revision: &Revision,
    recorded: &RecordedComponent,
) -> Option<u64> {
    let (before, backend_revision) = s
        .revisions
        .iter()
        .rev()
        .filter(|r| r.number < revision.number)
        .take_while(|r| s.foreign_numbering(r).is_none())
        .flat_map(|r| &r.components)
        .filter(|c| c.placement == recorded.placement)
        .find_map(|c| Some((c, c.backend_revision?)))?;
    before.is_same_state(recorded).then_some(backend_revision)
}

pub(super) fn fail(revision: &Revision, message: String, permanent: bool) -> Step {
    let action = Action::SetPhase {
        revision: revision.number,
        phase: Phase::Failed,
        message,
        permanent,
    };
    action.into()
}

/// The backend revision of a component that is ready; otherwise the revision waits or fails. `during` begins the
/// message of a wait.
pub(super) fn follow(
    s: &State,
    revision: &Revision,
    during: &str,
    name: &str,
    outcome: &Result<Outcome, Problem>,
) -> Flow<u64> {
    let failed =
        |why: &str, permanent| fail(revision, format!("component {name}: {why}"), permanent);
    let waiting = |why: &str| format!("{during}: component {name}: {why}");
    Err(match outcome {
        Ok(Outcome::Ready { revision }) => return Ok(*revision),
        Ok(Outcome::Waiting {
            message,
            check_after,
        }) => Settled::progressing(waiting(message), *check_after).into(),
        Ok(Outcome::Failed {
            message, permanent, ..
        }) => failed(message, *permanent && revision.restored_from.is_none()),
        Ok(Outcome::Gone) => failed("its release was removed while it was being applied", false),
        Err(problem) if problem.transient => s.back_off(waiting(&problem.message)).into(),
        Err(problem) => failed(&problem.message, false),
    })
}

/// Continues an operation whose chart or values are no longer known. A revision that needs a new one is cancelled.
pub(super) fn resume(
    s: &State,
    revision: &Revision,
    name: &str,
    at: &Placement,
    rollout: Rollout,
) -> Flow<u64> {
    match s.answers.outcomes.get(at) {
        None => {
            let call = Call::Resume(target(&s.package, name, at, revision.number));
            Err(Action::backend(rollout::writing(s, rollout, name, at, None), call).into())
        }
        Some(Ok(Outcome::Gone)) => Err(fail(revision, format!("cancelled: {REPLACED}"), false)),
        Some(outcome) => follow(
            s,
            revision,
            &format!("revision {}", revision.number),
            name,
            outcome,
        ),
    }
}

/// Uninstalls a release, unless it is somebody else's. `rollout` may need a step before it.
pub(super) fn uninstall(
    s: &State,
    (name, at): (&str, &Placement),
    revision: u64,
    during: &str,
    rollout: impl FnOnce() -> Flow<Rollout>,
) -> Flow {
    let waiting = |why: &str| format!("{during}removing component {name}: {why}");
    match s.answers.outcomes.get(at) {
        Some(Ok(Outcome::Gone)) => return Ok(()),
        Some(Ok(Outcome::Waiting {
            message,
            check_after,
        })) => {
            return Err(Settled::progressing(waiting(message), *check_after).into());
        }
        Some(Ok(Outcome::Failed { message, .. }) | Err(Problem { message, .. })) => {
            return Err(s.back_off(waiting(message)).into());
        }
        Some(Ok(Outcome::Ready { .. })) | None => {}
    }
    match s.release(at)? {
        Ok(release)
            if matches!(
                release.state.phase,
                ReleasePhase::Absent | ReleasePhase::Foreign
            ) =>
        {
            Ok(())
        }
        Ok(_) => Err(Action::backend(
            rollout()?,
            Call::Uninstall(target(&s.package, name, at, revision)),
        )
        .into()),
        Err(problem) => Err(s.back_off(waiting(&problem.message)).into()),
    }
}

/// Uninstalls releases that the package drops, in order, after pruning the objects that they may have to finalize.
pub(super) fn drop_releases(
    s: &State,
    graph: &Graph,
    releases: &[(&str, &Placement)],
    during: &str,
) -> Flow {
    s.know_releases(
        releases
            .iter()
            .map(|(_, at)| *at)
            .filter(|at| !s.answers.outcomes.contains_key(at)),
    )?;
    let rollout =
        || prune(s, graph, PruneStage::BeforeUninstall).map(|_| rollout::current(s, graph));
    releases
        .iter()
        .try_for_each(|release| uninstall(s, *release, s.newest(), during, rollout))
}

/// Has the backend delete what the package no longer renders, and waits until it is gone.
pub(super) fn prune<'a>(s: &'a State, graph: &Graph, stage: PruneStage) -> Flow<&'a Pruned> {
    let message = match s.answers.pruned.get(&(s.newest(), stage)) {
        None => return Err(Action::backend(rollout::current(s, graph), Call::Prune(stage)).into()),
        Some(Ok(pruned)) => match pruned.pending.first() {
            Some(object) => format!(
                "waiting for {object} to be deleted; if it stays Terminating, check its metadata.finalizers"
            ),
            None => return Ok(pruned),
        },
        Some(Err(problem)) if problem.transient => problem.message.clone(),
        Some(Err(problem)) => format!(
            "{}; to leave an object in place, annotate it with helm.sh/resource-policy=keep",
            problem.message
        ),
    };
    Err(s.back_off(message).into())
}

/// Notes on a revision what pruning has left for later.
pub(super) fn note_leftovers(revision: &Stored, pruned: &Pruned) -> Flow {
    let mut notes = Notes::from([
        (note::RETAINED, list_note(&pruned.retained)),
        (note::DEFERRED, list_note(&pruned.deferred)),
    ]);
    notes.retain(|key, value| revision.note(key) != value.as_deref());
    first((!notes.is_empty()).then_some(Action::Note(revision.number, notes)))
}
