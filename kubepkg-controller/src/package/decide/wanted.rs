//! What is wanted of a package, compared with its newest revision.
//!
//! Normally that is its PackageSource. A package that was rolled back on request stays at the version of that revision.
//! So does one whose repository offers a version that cannot be applied: nobody asked for that move.

use std::time::Duration;

use kubepkg_api::v1::Available;
use kubepkg_api::{PackageReason, Phase};
use kubepkg_backend::Phase as ReleasePhase;
use kubepkg_plan::{Hold, Record, Terms};

use super::admission::{self, Blocked};
use super::{crds, repair};
use crate::package::desired::Plan;
use crate::package::relations::{Graph, Node, neighbours};
use crate::package::report::Settled;
use crate::package::selections::Selection;
use crate::package::state::State;
use crate::package::step::{Action, Basis, Flow, first};
use crate::package::stored::{Draft, Notes, Stored};

/// The shortest wait before an offer that was set aside is tried again.
const SET_ASIDE: Duration = Duration::from_secs(30);

pub(super) struct Wanted<'a> {
    pub(super) change: Change<'a>,
    /// The hold of a requested rollback, while it lasts.
    pub(super) hold: Option<Hold>,
    /// An offered version that was set aside, and when to try it again.
    pub(super) set_aside: Option<(Available, Option<Duration>)>,
}

pub(super) enum Change<'a> {
    /// The newest revision was made from this plan, or without one, is a rollback that is held.
    None(Option<&'a Plan>),
    /// This revision is needed, and can be applied.
    Revise(&'a Plan, Box<Draft>),
    Blocked(Blocked),
}

pub(super) fn of<'a>(s: &'a State, graph: &Graph) -> Flow<Wanted<'a>> {
    let hold = lasting_hold(s, graph);
    let mut set_aside = None;
    let change = match s.latest().zip(hold.as_ref()) {
        Some((latest, hold)) if latest.requested && latest.record.hold.as_ref() == Some(hold) => {
            Change::None(None)
        }
        Some((latest, hold)) => {
            let is_offered = s
                .offer
                .source
                .spec()
                .is_some_and(|source| source.version == latest.version);
            let is_recorded = latest.record.is_whole || !is_offered;
            let basis = if is_recorded {
                Basis::Recorded(latest.number)
            } else {
                Basis::Offered
            };
            compare(s, graph, basis, Some(hold))?
        }
        None => match (
            compare(s, graph, Basis::Offered, None)?,
            unrequested_move(s, graph),
        ) {
            (Change::Blocked(blocked), Some(running)) if !blocked.is_passing => {
                let version = s.offer.source.spec().map_or("", |source| &source.version);
                let Settled { report, look_again } = blocked.settled;
                set_aside = Some((
                    Available::new(version, report.message),
                    look_again.map(|wait| wait.max(SET_ASIDE)),
                ));
                compare(s, graph, Basis::Running(running), None)?
            }
            (change, _) => change,
        },
    };
    Ok(Wanted {
        change,
        hold,
        set_aside,
    })
}

/// The hold of the newest revision, with the settings as they are now.
fn lasting_hold(s: &State, graph: &Graph) -> Option<Hold> {
    let (mut hold, now) = (s.latest()?.record.hold.clone()?, s.request());
    let stands = |name: &str| {
        let own = (name == s.name()).then(|| hold.request == now.request);
        own.or_else(|| graph.node(name).map(Node::stands))
    };
    hold.lasts(s.name(), stands).then_some(())?;
    hold.settings = now.settings;
    Some(hold)
}

/// The newest revision, if the offer alone is why the PackageSource differs from its source.
fn unrequested_move(s: &State, graph: &Graph) -> Option<u64> {
    let latest = s
        .latest()
        .filter(|latest| latest.record.is_whole && latest.record.hold.is_none())?;
    let provenance = latest.record.provenance.as_ref()?;
    let is_unrequested = s.offer.repository.is_some()
        && !provenance.repository.is_empty()
        && provenance.digest != s.offer.digest
        && provenance.terms == Terms::of(&s.package.spec)
        && neighbours::leader(graph, s.name()).is_none();
    is_unrequested.then_some(latest.number)
}

fn compare<'a>(s: &'a State, graph: &Graph, basis: Basis, hold: Option<&Hold>) -> Flow<Change<'a>> {
    let plan = match s.plan(basis)? {
        Ok(plan) => plan,
        Err(settled) => {
            let is_passing = settled.report.reason == PackageReason::ConflictingRequirements
                || is_being_selected(s);
            return Ok(Change::Blocked(Blocked {
                settled: settled.clone(),
                is_passing,
            }));
        }
    };
    let is_current = |latest: &&Stored| {
        // The operator never supersedes the newest revision, so somebody has edited it.
        latest.desired_digest == plan.desired.digest
            && latest.phase != Phase::Superseded
            && latest.record.hold.as_ref() == hold
            && repair::other_backend(s).is_none()
    };
    if let Some(latest) = s.latest().filter(is_current) {
        keep_provenance(s, latest, plan)?;
        return Ok(Change::None(Some(plan)));
    }
    let draft = match admission::draft(s, graph, plan, hold, 1)? {
        Ok(draft) => draft,
        Err(blocked) => return Ok(Change::Blocked(blocked)),
    };
    let admitted = match s.latest() {
        Some(latest) if applies_nothing_new(s, latest, plan, &draft)? => {
            Err(restamp(s, graph, latest, plan, draft)?)
        }
        _ => admission::admit(s, graph, plan, draft)?,
    };
    Ok(admitted.map_or_else(Change::Blocked, |draft| {
        Change::Revise(plan, Box::new(draft))
    }))
}

fn is_being_selected(s: &State) -> bool {
    s.offer.selection == Some(Selection::Pending)
}

/// Whether a draft would apply what the newest revision has applied or is applying: another timeout, for example.
fn applies_nothing_new(s: &State, latest: &Stored, plan: &Plan, draft: &Draft) -> Flow<bool> {
    if latest.restored_from.is_some()
        || !latest.is_same_state(&draft.revision)
        || repair::other_backend(s).is_some()
    {
        return Ok(false);
    }
    if latest.is_in_flight() {
        // Its hooks are not among the components.
        return Ok(latest
            .record
            .whole_source()
            .is_none_or(|source| **source == plan.source));
    }
    if latest.phase != Phase::Applied {
        return Ok(false);
    }
    // Asking again repairs what somebody has broken or replaced.
    s.know_releases(latest.placements())?;
    let mut releases = latest
        .placements()
        .filter_map(|at| s.answers.releases.get(at)?.as_ref().ok());
    Ok(!releases.any(|release| {
        release.external.is_some()
            || matches!(
                release.state.phase,
                ReleasePhase::Absent | ReleasePhase::Failed
            )
    }))
}

/// Marks the newest revision as made from `plan`, unless its new relations are refused.
fn restamp(
    s: &State,
    graph: &Graph,
    latest: &Stored,
    plan: &Plan,
    mut draft: Draft,
) -> Flow<Blocked> {
    draft.revision.number = latest.number;
    if admission::changes_relations(s, plan) {
        if let Some(obstacle) = crds::obstacle(s, graph, &plan.source.crds)? {
            return Ok(obstacle.into());
        }
        admission::take_place(s, graph, plan, &draft)?;
    }
    let mut notes = provenance_notes(latest, plan);
    notes.insert(
        kubepkg_api::keys::DESIRED_DIGEST,
        Some(plan.desired.digest.clone()),
    );
    notes.insert(
        Record::HOLD,
        draft.notes.get(Record::HOLD).cloned().flatten(),
    );
    Err(Action::Note(latest.number, notes).into())
}

/// Keeps the record of where an applied revision came from true, and completes that of an earlier operator.
fn keep_provenance(s: &State, latest: &Stored, plan: &Plan) -> Flow {
    // Giving relations to a revision that has none would end the deferral of its shape.
    if latest.phase != Phase::Applied
        || latest.restored_from.is_some()
        || latest.record.source.is_none()
        || s.is_shape_deferred
    {
        return Ok(());
    }
    let recorded = latest.record.provenance.as_deref().map(|recorded| {
        let mut recorded = recorded.clone();
        recorded.members.clear();
        recorded
    });
    if recorded.as_ref() == Some(&plan.inputs.provenance) {
        return Ok(());
    }
    let mut notes = provenance_notes(latest, plan);
    notes.retain(|key, value| latest.note(key) != value.as_deref());
    first((!notes.is_empty()).then_some(Action::Note(latest.number, notes)))
}

fn provenance_notes(latest: &Stored, plan: &Plan) -> Notes {
    let mut provenance = plan.inputs.provenance.clone();
    if let Some(recorded) = &latest.record.provenance {
        provenance.members.clone_from(&recorded.members);
    }
    Record::annotations(&plan.source, &plan.desired.variant, &provenance)
}
