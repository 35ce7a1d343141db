//! The one place where it is decided what happens to a package next.
//!
//! [`next_step`] is a pure function: no client, no clock, no randomness. The operator, the preview and the tests all
//! drive it.

mod admission;
mod crds;
#[cfg(test)]
mod histories;
mod history;
mod hooks;
mod operations;
mod progress;
mod readiness;
mod recovery;
mod removal;
mod repair;
mod rest;
mod restore;
mod rollback;
#[cfg(test)]
mod safety;
#[cfg(test)]
mod scenarios;
mod wanted;

use kubepkg_api::keys;

use self::wanted::Change;
use super::relations::Graph;
use super::state::State;
use super::step::{Action, Flow, Step, Verdict, first};

/// The next step for a package, given what is known of it and of the others.
pub(super) fn next_step(s: &State, graph: &Graph) -> Step {
    let verdict = match rules(s, graph) {
        Ok(verdict) => verdict,
        Err(Step::Settle(verdict)) => *verdict,
        Err(step) => return step,
    };
    rest::conclude(s, graph, verdict)
        .map_or_else(|step| step, |verdict| Step::Settle(Box::new(verdict)))
}

/// The rules in their order of precedence. The first that needs a step ends the search, through `?`.
fn rules(s: &State, graph: &Graph) -> Flow<Verdict> {
    if s.is_deleted() {
        return removal::take_apart(s, graph).map(Verdict::from);
    }
    repair::same_backend(s)?;
    first((!s.has_finalizer(keys::CLEANUP_FINALIZER)).then_some(Action::AddFinalizer))?;
    repair::records(s)?;
    hooks::clean_up(s)?;
    history::tidy(s)?;

    // A package whose source is broken can still be rolled back.
    rollback::on_request(s, graph)?;

    // A new revision that can be applied replaces whatever there is, but it waits for a running migration.
    let wanted = wanted::of(s, graph)?;
    if let Change::Revise(plan, draft) = &wanted.change
        && !hooks::is_migrating(s)?
    {
        return Err(admission::record(s, graph, plan, draft));
    }

    // Started work is finished or undone, also while a newer request is blocked.
    progress::finish(s, graph, &wanted)?;
    recovery::after_failure(s, graph, &wanted)?;

    rest::report(s, graph, wanted)
}
