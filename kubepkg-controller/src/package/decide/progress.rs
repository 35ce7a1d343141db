//! Finishes the revision in progress, component after component.
//!
//! A component that is done in this revision is never applied again. One that an earlier revision left exactly like this,
//! and that is still ready, counts as done without being touched. What earlier revisions installed and this one lacks is
//! removed last.

use std::collections::BTreeSet;

use kubepkg_api::Phase;

use super::wanted::{Change, Wanted};
use super::{hooks, operations, readiness, restore};
use crate::package::desired::{Plan, is_adopting};
use crate::package::relations::Graph;
use crate::package::revision::RecordedComponent;
use crate::package::rollout;
use crate::package::state::State;
use crate::package::step::{Action, Basis, Call, Flow, PruneStage, first};
use crate::package::stored::{Stored, note};

/// The next step of the revision in progress, if there is one.
pub(super) fn finish(s: &State, graph: &Graph, wanted: &Wanted<'_>) -> Flow {
    let Some(revision) = s.latest().filter(|latest| latest.is_in_flight()) else {
        return Ok(());
    };
    let number = revision.number;
    let (since, during, message) = if let Some(from) = revision.restored_from {
        privileges(s, revision, None)?;
        restore::components(s, graph, revision, from)?;
        (
            from.saturating_add(1),
            format!("rolling back to revision {from}: "),
            format!("restored from {from}"),
        )
    } else {
        let plan = own_plan(s, revision, wanted)?;
        privileges(s, revision, plan)?;
        hooks::run(s, revision, plan)?;
        if let Some(component) = revision
            .components
            .iter()
            .find(|c| c.backend_revision.is_none())
        {
            let backend_revision = apply(s, graph, revision, plan, component)?;
            return Err(Action::RecordComponent {
                revision: number,
                component: component.name.clone(),
                backend_revision,
            }
            .into());
        }
        let (version, count) = (&revision.version, revision.components.len());
        let since = s.last_good(number).map_or(0, |good| good.number);
        (
            since,
            format!("revision {number}: "),
            format!("version {version}, {count} component(s) applied"),
        )
    };
    // Last, so that the wanted releases have taken their objects over.
    operations::drop_releases(s, graph, &s.left_by(since..number, Some(revision)), &during)?;
    operations::note_leftovers(revision, operations::prune(s, graph, PruneStage::Last)?)?;
    let has_adopted = revision.restored_from.is_none() && is_adopting(&s.package);
    first(has_adopted.then_some(Action::EndAdoption))?;
    Err(Action::phase(number, Phase::Applied, message).into())
}

/// The plan that a revision was made from; `None` if its values have changed since.
fn own_plan<'a>(s: &'a State, revision: &Stored, wanted: &Wanted<'a>) -> Flow<Option<&'a Plan>> {
    if let Change::None(Some(plan)) = wanted.change {
        return Ok(Some(plan));
    }
    let is_same = |plan: &&Plan| {
        let (planned, recorded) = (&plan.desired.components, &revision.components);
        planned.len() == recorded.len()
            && planned
                .iter()
                .zip(recorded)
                .all(|(a, b)| (&a.placement, &a.values_digest) == (&b.placement, &b.values_digest))
    };
    Ok(s.plan(Basis::Recorded(revision.number))?
        .ok()
        .filter(is_same))
}

/// Applies a component, and returns its backend revision once it is ready.
fn apply(
    s: &State,
    graph: &Graph,
    revision: &Stored,
    plan: Option<&Plan>,
    recorded: &RecordedComponent,
) -> Flow<u64> {
    let (name, at, during) = (
        &recorded.name,
        &recorded.placement,
        format!("revision {}", revision.number),
    );
    let outcome = s.answers.outcomes.get(at);
    let planned = plan.and_then(|plan| {
        Some((
            plan,
            plan.desired.components.iter().find(|c| c.name == *name)?,
        ))
    });
    let untouched =
        match operations::left_by_earlier(s, revision, recorded).filter(|_| outcome.is_none()) {
            Some(before) => match s.release(at)? {
                Ok(release) => release.state.is_ready_at(before).then_some(before),
                // What cannot be seen for a moment is not done again.
                Err(problem) if problem.transient => {
                    return operations::follow(s, revision, &during, name, &Err(problem.clone()));
                }
                Err(_) => None,
            },
            None => None,
        };
    let Some((plan, component)) = planned else {
        return untouched.map_or_else(
            || operations::resume(s, revision, name, at, rollout::current(s, graph)),
            Ok,
        );
    };
    let ready = match (untouched, outcome) {
        (Some(before), _) => before,
        (None, Some(outcome)) => operations::follow(s, revision, &during, name, outcome)?,
        (None, None) => {
            let digest = recorded.chart_digest.parse().map_err(|_| {
                operations::fail(
                    revision,
                    format!("component {name}: its record does not match the desired state"),
                    false,
                )
            })?;
            readiness::start(s, plan, revision, name)?;
            let rollout = rollout::writing(s, rollout::current(s, graph), name, at, Some(plan));
            return Err(Action::backend(
                rollout,
                Call::Apply(component.component(&s.package, digest, revision.number)),
            )
            .into());
        }
    };
    readiness::await_checks(s, plan, revision, component)?;
    Ok(ready)
}

/// Makes the namespaces privileged that a revision needs so, and no others once it is applied.
pub(super) fn privileges(s: &State, revision: &Stored, plan: Option<&Plan>) -> Flow {
    let needed: BTreeSet<String> = match (revision.restored_from.map(|from| s.revision(from)), plan)
    {
        (Some(Some(restored)), _) => restored.listed(note::PRIVILEGED).collect(),
        (None, Some(plan)) => {
            let runs_hooks = revision.is_in_flight() && hooks::upgraded_from(s, revision).is_some();
            let components = plan
                .desired
                .components
                .iter()
                .chain(plan.hooks.iter().filter(|_| runs_hooks));
            let privileged = components.filter(|c| {
                plan.installs
                    .get(&c.name)
                    .is_some_and(|install| install.privileged)
            });
            privileged.map(|c| c.placement.namespace.clone()).collect()
        }
        (Some(None), _) | (None, None) => return Ok(()),
    };
    let is_granted = revision.listed(note::PRIVILEGED).eq(needed.iter().cloned());
    first((!is_granted).then(|| Action::Privileged(needed.into_iter().collect())))
}
