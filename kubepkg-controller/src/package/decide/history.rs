//! Keeps the history in order: at most one revision is `Applied`, and no more are kept than asked for.
//!
//! Both are decided from what is there, so the next pass completes what a crash interrupted. Failed attempts and the
//! rollbacks after them go first, and never push a successful revision out.

use kubepkg_api::Phase;

use crate::package::state::State;
use crate::package::step::{Action, Flow, first};
use crate::package::stored::Stored;

pub(super) fn tidy(s: &State) -> Flow {
    first(supersede(s))?;
    first(excess(s).map(|revision| Action::Forget(revision.number)))
}

fn supersede(s: &State) -> Option<Action> {
    let settled = s.revisions.iter().rfind(|r| !r.is_in_flight())?;
    let stale = s
        .revisions
        .iter()
        .find(|r| r.number < settled.number && r.phase == Phase::Applied)?;
    Some(Action::phase(
        stale.number,
        Phase::Superseded,
        String::new(),
    ))
}

fn excess(s: &State) -> Option<&Stored> {
    let (limit, latest) = (s.package.spec.history_limit(), s.latest()?);
    if s.revisions.len() <= limit {
        return None;
    }
    let running = s.running().map(|running| running.number);
    // The failure that a recovery follows is what the status reports.
    let reported = s
        .revisions
        .iter()
        .rfind(|r| latest.record.is_recovery() && r.restored_from.is_none());
    let needed = [
        Some(latest.number),
        running,
        latest.restored_from.filter(|_| latest.is_in_flight()),
        reported.map(|r| r.number),
    ];
    let mut free = s
        .revisions
        .iter()
        .filter(|r| !needed.contains(&Some(r.number)));
    let is_success = |r: &&Stored| r.is_good() && !r.record.is_recovery();
    let is_obsolete = |r: &&Stored| {
        running.is_some_and(|running| r.number < running) || is_covered(s, r, running)
    };
    let has_too_many = s.revisions.iter().filter(is_success).count() > limit;
    let attempt = free.clone().find(|r| !is_success(r) && is_obsolete(r));
    attempt.or_else(|| free.find(is_success).filter(|_| has_too_many))
}

/// Whether all that a failed revision tells is on record elsewhere: the releases that it may have left behind, and that
/// a version has run which cannot be rolled back.
fn is_covered(s: &State, revision: &Stored, running: Option<u64>) -> bool {
    let newer = || s.revisions.iter().filter(|r| r.number > revision.number);
    let others = || newer().chain(running.and_then(|running| s.revision(running)));
    revision.placements().all(|at| others().any(|r| r.owns(at)))
        && (revision.record.is_rollback_safe
            || newer().any(|r| !r.record.is_rollback_safe && r.restored_from.is_none()))
}
