//! The checks before a new revision, in their order: suspension, selection, requirements, conflicts, charts, CRD
//! ownership, CRD safety and gates. Nothing is written until all have passed, so a blocked package changes nothing.

use std::sync::Arc;
use std::time::Duration;

use kubepkg_api::{PackageReason, Phase};
use kubepkg_plan::{Hold, Record};
use serde_json::json;

use super::{crds, hooks, operations};
use crate::package::desired::Plan;
use crate::package::relations::requirements::{self, Level};
use crate::package::relations::{Graph, conflicts, neighbours, selection};
use crate::package::report::Settled;
use crate::package::revision::NewRevision;
use crate::package::selections::Selection;
use crate::package::state::{Peers, State};
use crate::package::step::{Action, Flow, Question, Step, first};
use crate::package::stored::{Draft, Notes, Stored, note};

const SELECTION_POLL: Duration = Duration::from_millis(200);

/// Why a revision cannot start.
#[derive(Clone)]
pub(super) struct Blocked {
    pub(super) settled: Settled,
    /// The obstacle goes away by itself, or is no fault of the version.
    pub(super) is_passing: bool,
}

impl From<Settled> for Blocked {
    fn from(settled: Settled) -> Self {
        let is_passing = matches!(
            settled.report.reason,
            PackageReason::Progressing | PackageReason::Suspended
        );
        Self {
            settled,
            is_passing,
        }
    }
}

pub(super) type Admitted<T> = Result<T, Blocked>;

/// Returns the obstacle, if a check has found one.
macro_rules! pass {
    ($checked:expr) => {
        match $checked {
            Ok(passed) => passed,
            Err(blocked) => return Ok(Err(blocked.into())),
        }
    };
}

fn unless(blocked: Option<Settled>) -> Result<(), Settled> {
    blocked.map_or(Ok(()), Err)
}

/// The notes that every new revision has.
pub(super) fn notes(s: &State, hold: Option<&Hold>) -> Notes {
    Notes::from([
        (note::BACKEND, Some(s.operator.backend.clone())),
        (note::FORMAT, Some("2".to_owned())),
        (Record::HOLD, hold.map(|hold| json!(hold).to_string())),
    ])
}

/// The revision that a plan would be recorded as, once every chart is fetched.
pub(super) fn draft(
    s: &State,
    graph: &Graph,
    plan: &Plan,
    hold: Option<&Hold>,
    attempt: u32,
) -> Flow<Admitted<Draft>> {
    if s.package.spec.suspend {
        let message = "a new revision is needed; resume the package".to_owned();
        return Ok(Err(
            Settled::stalled(PackageReason::Suspended, message).into()
        ));
    }
    if let Some((leader, true)) = neighbours::leader(graph, s.name()) {
        let message = format!("waiting for its turn in the plan of {leader}");
        return Ok(Err(
            Settled::progressing(message, Duration::from_secs(5)).into()
        ));
    }
    // A package that is blocked anyway fetches no charts.
    if changes_relations(s, plan) {
        pass!(surroundings(s, graph, plan, hold.is_some())?);
    }
    let desired = &plan.desired;
    let digests = pass!(operations::charts(s, &desired.components)?);
    let mut provenance = plan.inputs.provenance.clone();
    if desired.components.is_empty() {
        provenance.members = neighbours::members(graph, s.name());
    }
    let mut notes = notes(s, hold);
    notes.extend(Record::annotations(
        &plan.source,
        &desired.variant,
        &provenance,
    ));
    let components = desired.components.iter().zip(digests);
    let revision = NewRevision {
        number: s.next_number(),
        version: desired.version.clone(),
        variant: desired.variant.clone(),
        rollback_safe: desired.rollback_safe,
        restored_from: None,
        requested: false,
        attempt,
        desired_digest: desired.digest.clone(),
        components: components
            .map(|(component, digest)| component.record(digest))
            .collect(),
    };
    Ok(Ok(Draft { revision, notes }))
}

/// Completes a draft if it passes all remaining checks.
pub(super) fn admit(
    s: &State,
    graph: &Graph,
    plan: &Plan,
    mut draft: Draft,
) -> Flow<Admitted<Draft>> {
    let from = pass!(hooks::unrecorded_version(s, plan)?);
    draft.notes.insert(note::FROM_VERSION, from.clone());
    let before = s.running().map(|running| running.version.clone()).or(from);
    if before.is_some_and(|version| version != plan.desired.version) {
        pass!(operations::charts(s, &plan.hooks)?);
    }
    let is_held = draft.notes.get(Record::HOLD).is_some_and(Option::is_some);
    pass!(surroundings(s, graph, plan, is_held)?);
    pass!(unless(crds::obstacle(s, graph, &plan.source.crds)?));
    let outdated = pass!(crds::check_upgrade(s, plan, &draft.revision)?);
    draft.notes.insert(note::OUTDATED_CRDS, outdated);
    if s.operator.has_gates {
        let revision = &draft.revision;
        let answer = s
            .answers
            .gates
            .get(&(revision.number, revision.desired_digest.clone()));
        let ask = || Question::Gates(Box::new(revision.clone()), Box::new(plan.source.clone()));
        pass!(answer.ok_or_else(ask)?.clone());
    }
    Ok(Ok(draft))
}

pub(super) fn changes_relations(s: &State, plan: &Plan) -> bool {
    let recorded = s.latest().and_then(|latest| latest.summary().source);
    recorded.as_deref()
        != Some(&Record::relations(
            &plan.source,
            Some(&plan.desired.variant),
        ))
}

/// The checks that need no charts and no CRDs.
fn surroundings(s: &State, graph: &Graph, plan: &Plan, is_held: bool) -> Flow<Admitted<()>> {
    pass!(unless(awaited_selection(s, graph, is_held)?));
    let variant = &plan.desired.variant;
    let declared = Arc::new(Record::relations(&plan.source, Some(variant)));
    pass!(require(s, graph, Some(&declared), variant, Level::Ready)?);
    Ok(unless(conflicts::check(graph, s.name(), &declared)).map_err(Blocked::from))
}

/// Packages that are requested or offered together get their sources one by one. Waiting for all of them saves
/// revisions, and keeps their order.
fn awaited_selection(s: &State, graph: &Graph, is_held: bool) -> Flow<Option<Settled>> {
    let is_current = match &s.offer.selection {
        _ if is_held => true,
        Some(Selection::Pending | Selection::Loading | Selection::Held(_)) => false,
        Some(Selection::Selected(digest, _)) => *digest == s.offer.digest,
        Some(Selection::NoRepositories | Selection::Unavailable(_)) | None => true,
    };
    if !is_current {
        return Ok(Some(selection::selecting()));
    }
    let is_reshaped = graph
        .node(s.name())
        .is_some_and(|node| node.shape != s.shape);
    let is_waiting = is_reshaped || s.answers.peers.ok_or(Question::Peers)? == Peers::Arriving;
    Ok(is_waiting.then(|| {
        Settled::progressing(
            "waiting for packages that change with it".to_owned(),
            SELECTION_POLL,
        )
    }))
}

/// Checks the requirements of a variant. Discovery is asked only about APIs that no package accounts for.
pub(super) fn require(
    s: &State,
    graph: &Graph,
    declared: Option<&Arc<kubepkg_api::PackageSourceSpec>>,
    variant: &str,
    level: Level,
) -> Flow<Admitted<()>> {
    let mut missing = Vec::new();
    for unmet in requirements::unmet(graph, s.name(), declared, variant, level) {
        if let Some(api) = &unmet.api {
            let is_served = s
                .answers
                .apis
                .get(api)
                .ok_or_else(|| Question::Api(api.clone()))?;
            // An aggregated API is unavailable while its server restarts.
            if is_served.unwrap_or(level == Level::Installed) {
                continue;
            }
        }
        missing.push(unmet);
    }
    let is_passing = missing.iter().all(|unmet| unmet.is_coming);
    Ok(
        unless(requirements::report(&missing)).map_err(|settled| Blocked {
            settled,
            is_passing,
        }),
    )
}

/// Reserves a revision's place among the other packages, and takes and releases CRDs for it.
pub(super) fn take_place(s: &State, graph: &Graph, plan: &Plan, draft: &Draft) -> Flow {
    reserve(s, draft)?;
    crds::take(s, graph, &plan.source.crds)?;
    crds::release_except(s, graph, &plan.source.crds)
}

pub(super) fn reserve(s: &State, draft: &Draft) -> Flow {
    let is_reserved = s
        .reserved
        .as_ref()
        .is_some_and(|reserved| reserved.number == draft.revision.number);
    first((!is_reserved).then(|| Action::Reserve(draft.clone())))
}

/// Fails the revision in progress, if there is one.
pub(super) fn cancel(latest: Option<&Stored>, why: &str) -> Flow {
    let in_flight = latest.filter(|latest| latest.is_in_flight());
    first(in_flight.map(|r| Action::phase(r.number, Phase::Failed, format!("cancelled: {why}"))))
}

/// The next step of recording an admitted revision.
pub(super) fn record(s: &State, graph: &Graph, plan: &Plan, draft: &Draft) -> Step {
    let prepared =
        cancel(s.latest(), operations::REPLACED).and_then(|()| take_place(s, graph, plan, draft));
    prepared
        .err()
        .unwrap_or_else(|| Action::Record(draft.clone()).into())
}

/// Applies an unchanged plan again, as a new revision. Returns only if that is blocked.
pub(super) fn repeat(
    s: &State,
    graph: &Graph,
    plan: &Plan,
    hold: Option<&Hold>,
    attempt: u32,
) -> Flow<Settled> {
    let admitted = match draft(s, graph, plan, hold, attempt)? {
        Ok(draft) => admit(s, graph, plan, draft)?,
        blocked => blocked,
    };
    admitted.map_or_else(
        |blocked| Ok(blocked.settled),
        |draft| Err(record(s, graph, plan, &draft)),
    )
}
