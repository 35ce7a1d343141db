//! Brings records into the form that the other rules rely on: after a restore from a backup, which keeps neither status
//! nor owner references, and after an earlier operator.
//!
//! The evidence is the notes on each revision and the backend's records, which name the revision they were made for.

use kube::ResourceExt;
use kubepkg_api::{Phase, keys};
use kubepkg_backend::Record;
use serde_json::json;

use super::operations;
use crate::package::desired::{digest, is_adopting, is_requested};
use crate::package::gates;
use crate::package::revision::{RecordedComponent, Revision};
use crate::package::state::State;
use crate::package::step::{Action, Basis, Flow, Question, first};
use crate::package::stored::{Stored, note};

/// The backend of the newest revision, unless it is the operator's.
pub(super) fn other_backend(s: &State) -> Option<&str> {
    let running = s.operator.backend.as_str();
    // Revisions without the note are older than these backends.
    let implied = matches!(running, "flux" | "argo" | "werf").then_some("helm");
    let used = s.latest()?.note(note::BACKEND).or(implied);
    used.filter(|used| *used != running)
}

/// Refuses a package that another backend installed, unless this one adopts it. It would duplicate or orphan its releases.
pub(super) fn same_backend(s: &State) -> Flow {
    let (Some(used), running) = (other_backend(s), s.operator.backend.as_str()) else {
        return Ok(());
    };
    let can_move = !s.is_deleted()
        && matches!(
            (used, running),
            ("helm" | "werf" | "flux", "helm" | "werf" | "flux") | ("helm", "argo")
        );
    let other_way = if can_move {
        format!(
            ", or move it with the annotation {}=true and no {}",
            keys::ADOPT,
            keys::ADOPTED
        )
    } else {
        String::new()
    };
    first((!(can_move && is_adopting(&s.package))).then(|| {
        gates::invalid(format!(
            "installed by the {used} backend, but the operator runs with --backend {running}; restart it with --backend {used}{other_way}"
        ))
    }))
}

pub(super) fn records(s: &State) -> Flow {
    for revision in &s.revisions {
        rebuild(s, revision)?;
        first(
            revision
                .object
                .owner_references()
                .is_empty()
                .then_some(Action::Own(revision.number)),
        )?;
    }
    let unnoted = s
        .revisions
        .iter()
        .find(|r| r.phase == Phase::Failed && r.note(note::FAILURE).is_none());
    first(unnoted.map(|r| Action::note(r.number, note::FAILURE, Some(r.message.clone()))))?;
    let is_withdrawn = is_requested(&s.package, keys::ADOPTED)
        && !s.package.annotations().contains_key(keys::ADOPT);
    first((is_withdrawn || is_adoption_stale(s)).then_some(Action::EndAdoption))?;
    first(missing_hold(s))
}

/// An earlier operator held a rollback while the desired digest stayed the same.
fn missing_hold(s: &State) -> Option<Action> {
    let latest = s
        .latest()
        .filter(|latest| latest.requested && latest.record.hold.is_none())?;
    let current = gates::source(s, Basis::Offered)
        .ok()
        .and_then(|(source, inputs)| digest(&s.package, source, &inputs.shape).ok());
    let mut hold = s.request();
    if current.is_some_and(|current| current != latest.desired_digest) {
        hold.request.clear();
    }
    Some(Action::note(
        latest.number,
        kubepkg_plan::Record::HOLD,
        Some(json!(hold).to_string()),
    ))
}

/// Whether the adopt annotation already served a revision of an earlier operator, which did not remove it.
pub(super) fn is_adoption_stale(s: &State) -> bool {
    let field = format!("f:{}", keys::ADOPT);
    let setters = s.package.managed_fields().iter().filter(|entry| {
        let fields = entry.fields_v1.as_ref();
        fields.is_some_and(|fields| fields.0["f:metadata"]["f:annotations"][&field].is_object())
    });
    let set_at = setters
        .filter_map(|entry| Some(entry.time.as_ref()?.0))
        .max();
    let has_served = |r: &Stored| {
        r.note(note::FORMAT).is_none()
            && r.is_good()
            && r.restored_from.is_none()
            && r.finished_at >= set_at
    };
    set_at.is_some() && is_adopting(&s.package) && s.revisions.iter().any(has_served)
}

/// Writes the status of a revision that was restored without one.
fn rebuild(s: &State, revision: &Stored) -> Flow {
    let owners = revision.object.owner_references();
    let is_owned = owners
        .iter()
        .any(|owner| Some(&owner.uid) == s.package.metadata.uid.as_ref());
    let has_phase = revision
        .object
        .status
        .as_ref()
        .is_some_and(|status| status.phase.is_some());
    // The newest revision also lacks a phase for a moment after it is recorded.
    if has_phase || (is_owned && revision.number == s.newest()) {
        return Ok(());
    }
    for at in revision.placements() {
        if let Err(problem) = s
            .answers
            .records
            .get(at)
            .ok_or_else(|| Question::Records(at.clone()))?
        {
            return Err(s
                .back_off(format!("rebuilding the history: {}", problem.message))
                .into());
        }
    }
    Err(Action::Rebuild(rebuilt(s, revision)).into())
}

fn record(s: &State, revision: &Stored, component: &RecordedComponent) -> Option<Record> {
    let records = s.answers.records.get(&component.placement)?.as_ref().ok()?;
    // Revision numbers start again when a history is lost. Records from before that belong to other revisions.
    let mut histories =
        records.chunk_by(|older, newer| older.package_revision <= newer.package_revision);
    histories
        .next_back()?
        .iter()
        .rfind(|record| record.package_revision == revision.number)
        .copied()
}

fn rebuilt(s: &State, revision: &Stored) -> Revision {
    let mut rebuilt = Revision::clone(revision);
    let mut failure = revision.note(note::FAILURE).map(str::to_owned);
    for component in &mut rebuilt.components {
        component.backend_revision = match record(s, revision, component) {
            Some(record) if record.succeeded => Some(record.revision),
            Some(_) => {
                failure.get_or_insert_with(|| format!("component {} failed", component.name));
                break;
            }
            None => operations::left_by_earlier(s, revision, component),
        };
    }
    let complete = rebuilt
        .components
        .iter()
        .all(|c| c.backend_revision.is_some());
    let has = |key| revision.note(key).is_some();
    let is_newest = revision.number == s.newest();
    let restored = "restored from a backup".to_owned();
    (rebuilt.phase, rebuilt.message) = match failure {
        Some(failure) => (Phase::Failed, failure),
        None if is_newest && complete && !has(note::HOOKS) => (Phase::Applied, restored),
        None if is_newest => (Phase::Applying, restored),
        None if complete || has(note::FORMAT) => (Phase::Superseded, restored),
        None => (
            Phase::Failed,
            format!("{restored}; no release record shows that it was applied"),
        ),
    };
    // Retries count from this time. When a successful revision finished is unknown.
    rebuilt.finished_at = (rebuilt.phase == Phase::Failed).then_some(s.now);
    rebuilt
}
