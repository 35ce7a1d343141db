//! Looks after a package that needs no new revision, and completes the report of every pass.
//!
//! Nothing is written in a pass that finds everything in place.

use std::time::Duration;

use kubepkg_api::v1::DriftPolicy;
use kubepkg_api::{PackageReason, Phase, keys};
use kubepkg_backend::{Feature, Phase as ReleasePhase};
use kubepkg_plan::intent::{Intent, Stage};

use super::wanted::{Change, Wanted};
use super::{admission, crds, operations, progress, readiness, restore};
use crate::package::conditions::{self, HEALTH_GRACE};
use crate::package::desired::timeout;
use crate::package::gates;
use crate::package::relations::requirements::Level;
use crate::package::relations::{Graph, neighbours, selection};
use crate::package::report::{Next, Report, Settled};
use crate::package::rollout;
use crate::package::settings::Source;
use crate::package::state::{Drifted, State, WorkloadHealth};
use crate::package::step::{Action, Basis, Call, Flow, PruneStage, Question, Verdict, first};
use crate::package::stored::{Stored, list_note, note};

/// How soon a release that is not as it should be is looked at again.
const UNSETTLED: Duration = Duration::from_secs(15);
/// How often deletions that wait for a related package are looked at.
const DEFERRED: Duration = Duration::from_secs(3);
const LONGEST_DEFERRED: Duration = Duration::from_mins(2);

pub(super) fn report(s: &State, graph: &Graph, wanted: Wanted<'_>) -> Flow<Verdict> {
    let applied = s
        .latest()
        .filter(|r| r.phase == Phase::Applied && !r.record.is_recovery());
    let settled = match (&wanted.change, applied) {
        (Change::Blocked(blocked), Some(applied))
            if s.package.spec.suspend && blocked.settled.report.next == Next::Person =>
        {
            suspended(s, applied)?
        }
        (Change::Blocked(blocked), _) => blocked.settled.clone(),
        (_, Some(applied)) => at_rest(s, graph, applied, &wanted)?,
        (_, None) => s.back_off("waiting for the revision to settle".to_owned()),
    };
    let mut verdict = Verdict::from(settled);
    if let Some((available, look_again)) = wanted.set_aside {
        verdict.available = Some(available);
        if let Some(delay) = look_again {
            verdict.within(delay);
        }
    }
    Ok(verdict)
}

fn ready(s: &State, reason: PackageReason, message: String) -> Settled {
    let report = Report {
        reason,
        message,
        next: Next::Nobody,
        retry: None,
    };
    Settled {
        report,
        look_again: Some(s.operator.settings.recheck),
    }
}

/// Editing a suspended package in several steps must not disturb its dependents.
fn suspended(s: &State, applied: &Stored) -> Flow<Settled> {
    s.know_releases(applied.placements())?;
    let mut releases = applied
        .placements()
        .filter_map(|at| s.answers.releases.get(at)?.as_ref().ok());
    if releases.any(|release| release.state.phase != ReleasePhase::Ready) {
        return Ok(Settled::stalled(
            PackageReason::Suspended,
            "a new revision is needed; resume the package".to_owned(),
        ));
    }
    let message = format!(
        "suspended at revision {}; changes are pending",
        applied.number
    );
    Ok(ready(s, PackageReason::ReconciliationSucceeded, message))
}

/// Reports on the applied revision.
///
/// A release that somebody removed is installed again, by a new revision. One that somebody left failed or pending gets
/// the time that the package gives its own changes, and is then applied again too.
fn at_rest(s: &State, graph: &Graph, revision: &Stored, wanted: &Wanted<'_>) -> Flow<Settled> {
    let plan = match wanted.change {
        Change::None(plan) => plan,
        Change::Revise(..) | Change::Blocked(_) => None,
    };
    progress::privileges(s, revision, plan)?;
    s.know_releases(revision.placements())?;
    let has_lasted = s
        .lasted(PackageReason::Progressing)
        .is_some_and(|lasted| lasted >= timeout(&s.package));
    for component in &revision.components {
        let waiting = |why: &str| format!("component {}: {why}", component.name);
        let state = &s
            .release(&component.placement)?
            .map_err(|problem| s.back_off(waiting(&problem.message)))?
            .state;
        match (state.phase, plan) {
            (ReleasePhase::Ready, _) => {}
            (phase, Some(plan))
                if phase == ReleasePhase::Absent
                    || (phase != ReleasePhase::Foreign && has_lasted) =>
            {
                return admission::repeat(s, graph, plan, wanted.hold.as_ref(), 1);
            }
            _ => return Ok(Settled::progressing(waiting(&state.message), UNSETTLED)),
        }
    }
    let corrects =
        s.package.spec.drift_policy == Some(DriftPolicy::Correct) && !s.package.spec.suspend;
    if corrects && conditions::external_changes(s).next().is_some() {
        if let Some(plan) = plan {
            return admission::repeat(s, graph, plan, wanted.hold.as_ref(), 1);
        }
        if let Ok(mut draft) = restore::draft(s, graph, revision, wanted.hold.as_ref(), "")? {
            draft.revision.requested = true;
            return Err(restore::record(s, draft));
        }
    }
    plan.map_or(Ok(()), |plan| readiness::still_ready(s, plan))?;
    let number = revision.number;
    if wanted.hold.is_none() {
        let message = format!(
            "reconciliation succeeded, revision {number}, {} component(s)",
            revision.components.len()
        );
        return Ok(ready(s, PackageReason::ReconciliationSucceeded, message));
    }
    if Intent::of(&s.package).is_some_and(|intent| intent.stage == Stage::Undoing) {
        return Ok(Settled::progressing(
            format!("revision {number}: rolling back the packages of its plan"),
            UNSETTLED,
        ));
    }
    // Only a repository can replace a missing source.
    let is_selected = revision
        .record
        .provenance
        .as_ref()
        .is_some_and(|p| !p.repository.is_empty());
    if let Some(missing) = gates::source(s, Basis::Offered)
        .err()
        .filter(|_| !is_selected)
    {
        return Ok(missing);
    }
    let how = revision.restored_from.map_or_else(
        || "rolled back".to_owned(),
        |from| format!("rolled back to revision {from}"),
    );
    let message = format!(
        "revision {number}: {how} on request; held until the package is upgraded or retried"
    );
    Ok(ready(s, PackageReason::RolledBack, message))
}

/// Adds to any verdict what holds for the running revision: its CRDs, requirements, leftovers, drift and health.
pub(super) fn conclude(s: &State, graph: &Graph, mut verdict: Verdict) -> Flow<Verdict> {
    let is_ours = s
        .latest()
        .and_then(|r| r.note(note::BACKEND))
        .is_none_or(|used| used == s.operator.backend);
    if s.is_deleted() || !is_ours {
        return Ok(verdict);
    }
    crds::claim_installed(s, graph)?;
    if let Some(running) = s.running() {
        if verdict.settled.report.reason.status() {
            let required = admission::require(
                s,
                graph,
                running.record.source.as_ref(),
                &running.variant,
                Level::Installed,
            )?;
            verdict.settled =
                required.map_or_else(|blocked| blocked.settled, |()| verdict.settled.clone());
        }
        if running.number == s.newest() && running.phase == Phase::Applied {
            // The reported version is the one in the release records.
            s.know_releases(running.placements())?;
            leftovers(s, graph, running, &mut verdict)?;
            drift(s)?;
        }
        if let WorkloadHealth::Unavailable(workloads) =
            s.answers.workloads.as_ref().ok_or(Question::Workloads)?
            && workloads.len() > conditions::failing(s).len()
        {
            verdict.within(HEALTH_GRACE);
        }
        verdict.settled.report.message +=
            &remarks(s, running, verdict.settled.report.reason.status());
    }
    if let Some(result) = s
        .offer
        .selection
        .as_ref()
        .filter(|_| !matches!(s.offer.source, Source::Malformed(_)))
    {
        verdict.settled = selection::explain(verdict.settled, result);
    }
    Ok(verdict)
}

/// Prunes again while volumes are retained or deletions deferred, since another package may have taken them.
fn leftovers(s: &State, graph: &Graph, running: &Stored, verdict: &mut Verdict) -> Flow {
    let is_deferring = running.note(note::DEFERRED).is_some();
    if is_deferring {
        // A related package may stay blocked for good.
        let since = running.finished_at.unwrap_or(s.now);
        let waited = s.now.duration_since(since).unsigned_abs();
        verdict.within((waited / 4).clamp(DEFERRED, LONGEST_DEFERRED));
    }
    let is_quiet = || {
        !s.package.spec.suspend
            && !neighbours::related(graph, s.name())
                .iter()
                .any(|node| node.is_moving())
    };
    if !(is_deferring || running.note(note::RETAINED).is_some()) || !is_quiet() {
        return Ok(());
    }
    match s.answers.pruned.get(&(running.number, PruneStage::Last)) {
        None => {
            Err(Action::backend(rollout::current(s, graph), Call::Prune(PruneStage::Last)).into())
        }
        Some(Ok(pruned)) if pruned.pending.is_empty() => {
            operations::note_leftovers(running, pruned)
        }
        Some(_) => Ok(()),
    }
}

fn drift(s: &State) -> Flow {
    let policy = s.package.spec.drift_policy;
    if policy == Some(DriftPolicy::Ignore) || !s.operator.supports(Feature::Drift) {
        return Ok(());
    }
    let has_drifted = matches!(s.answers.drift.as_ref().ok_or(Question::Drift)?, Drifted::Found(found) if !found.is_empty());
    first(
        (has_drifted && policy == Some(DriftPolicy::Correct) && !s.answers.is_drift_corrected)
            .then_some(Action::CorrectDrift),
    )
}

/// What a person should know about a running package, to follow its message.
fn remarks(s: &State, running: &Stored, is_ready: bool) -> String {
    let mut remarks = vec![String::new()];
    if s.is_shape_deferred {
        remarks.push(
            "the variant and values that other packages pass apply with its next change".to_owned(),
        );
    }
    let former = s
        .shape
        .iter()
        .flatten()
        .flat_map(kubepkg_api::shape::Shape::former_requirers);
    if let Some(former) = list_note(former).filter(|_| is_ready) {
        remarks.push(format!(
            "it keeps what {former} passed to it until its annotation {} changes",
            keys::RESET_SHAPE
        ));
    }
    if let Some(crds) = running.note(note::OUTDATED_CRDS).filter(|_| is_ready) {
        remarks.push(format!(
            "CRDs in crds/ are not upgraded ({crds}); set install.upgradeCRDs to CreateReplace"
        ));
    }
    if let Some(crds) = running.note(note::SPARED_CRDS) {
        remarks.push(format!(
            "CRDs that cannot go back stay as they were ({crds})"
        ));
    }
    remarks.join("; ")
}
