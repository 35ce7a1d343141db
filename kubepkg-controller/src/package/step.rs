//! What a pass can do next. Every read is a question and every write is an action.

use std::time::Duration;

use kubepkg_api::v1::Available;
use kubepkg_api::{Install, PackageSourceSpec, Phase};
use kubepkg_backend::{ChartSource, Component, Placement, Rollout, Target};
use kubepkg_plan::intent::Intent;
use serde_json::Value;

use super::report::Settled;
use super::revision::{NewRevision, Revision};
use super::stored::{Draft, Notes};

/// The result of a rule: `Ok` lets the next rule go on, and `Err` is the step that must be taken first.
pub(super) type Flow<T = ()> = Result<T, Step>;

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Step {
    /// Read this, then decide again.
    Ask(Box<Question>),
    /// Write this, then decide again.
    Act(Box<Action>),
    /// Report this and end the pass.
    Settle(Box<Verdict>),
}

/// How a pass ends.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Verdict {
    pub(super) settled: Settled,
    /// An offered version that was set aside.
    pub(super) available: Option<Available>,
}

impl Verdict {
    /// Looks again after `delay` at the latest.
    pub(super) fn within(&mut self, delay: Duration) {
        let look_again = &mut self.settled.look_again;
        *look_again = Some(look_again.map_or(delay, |later| later.min(delay)));
    }
}

/// Which source and shape a desired state is made from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Basis {
    /// The PackageSource, as its requirers shape it now.
    Offered,
    /// The source of this revision, as its requirers shape it now.
    Running(u64),
    /// The source and the shape of this revision.
    Recorded(u64),
}

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Question {
    /// The desired state, with the values that it takes from other objects.
    Plan(Basis),
    /// The digests of these charts.
    Charts(Vec<ChartSource>),
    /// The states of these releases.
    Releases(Vec<Placement>),
    /// The releases that bear the package's mark, on record or not.
    Marked,
    /// The backend's history of a release.
    Records(Placement),
    /// The result of a component's readiness checks.
    Checks(String, Placement, Install),
    /// Whether this group version is served.
    Api(String),
    /// The metadata of these CRDs.
    Crds(Vec<String>),
    /// The state of a release, as another package sees it.
    ReleaseOf(String, Placement),
    /// What the operations of a new revision would do to CRDs.
    CrdChanges(CrdQuestion),
    /// Whether other packages are about to change in a way that concerns this one.
    Peers,
    /// The plan of rolling a meta package back to this revision.
    Platform(u64),
    /// Whether the Package CRD itself is being deleted.
    OwnCrd,
    /// The objects that others have changed, if a check is due.
    Drift,
    /// The workloads that lack pods.
    Workloads,
    /// Whether the gates let this revision of this source start.
    Gates(Box<NewRevision>, Box<PackageSourceSpec>),
}

/// The operations of a revision that may write CRDs.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct CrdQuestion {
    /// The components that are applied.
    pub(super) applies: Vec<Component>,
    /// The releases that are rolled back, with their backend revisions.
    pub(super) restores: Vec<(Placement, u64)>,
    /// The existing CRDs that the revision takes.
    pub(super) taken: Vec<String>,
    /// Compare the CRDs with the objects in the cluster.
    pub(super) checks_objects: bool,
}

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Action {
    AddFinalizer,
    /// Lets the Package go; with `true`, what it installed stays.
    RemoveFinalizer(bool),
    /// Removes the adopt annotation, which is used up.
    EndAdoption,
    /// Reports that the requested rollback is recorded, and removes the request.
    AcceptRollback,
    /// Reports why the requested rollback cannot be done, and removes the request.
    RefuseRollback(String),
    /// Replaces the request to roll a meta package back with this intent.
    Lead(Intent),
    /// Makes other packages count this revision as installed. Done under the same lock as the decision, so that exactly
    /// one of two rivals wins.
    Reserve(Draft),
    Record(Draft),
    /// A component of a revision is done, as this backend revision.
    RecordComponent {
        revision: u64,
        component: String,
        backend_revision: u64,
    },
    SetPhase {
        revision: u64,
        phase: Phase,
        message: String,
        /// Another attempt cannot help.
        permanent: bool,
    },
    /// Sets notes on a revision.
    Note(u64, Notes),
    /// Deletes a revision.
    Forget(u64),
    /// Writes the status of a revision that was restored without one.
    Rebuild(Revision),
    /// Makes the Package the owner of a restored revision.
    Own(u64),
    /// Makes these the privileged namespaces of the newest revision.
    Privileged(Vec<String>),
    AnnotateCrd {
        name: String,
        annotations: Value,
        /// A refusal by the API server does not end the pass.
        may_fail: bool,
    },
    DeleteCrd(String),
    /// Restores the objects that others have changed.
    CorrectDrift,
    Backend(Box<Rollout>, Call),
}

/// A call of the backend.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Call {
    Apply(Component),
    /// Continues an operation whose chart or values are no longer known.
    Resume(Target),
    Rollback(Target, u64),
    Uninstall(Target),
    Prune(PruneStage),
}

/// When the backend prunes, relative to uninstalling the releases that the package drops.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum PruneStage {
    /// While those releases still run, and can finalize the deleted objects.
    BeforeUninstall,
    Last,
}

impl Action {
    pub(super) fn note(revision: u64, key: &'static str, value: Option<String>) -> Self {
        Self::Note(revision, Notes::from([(key, value)]))
    }

    pub(super) fn phase(revision: u64, phase: Phase, message: String) -> Self {
        Self::SetPhase {
            revision,
            phase,
            message,
            permanent: false,
        }
    }

    pub(super) fn backend(rollout: Rollout, call: Call) -> Self {
        Self::Backend(Box::new(rollout), call)
    }
}

impl From<Question> for Step {
    fn from(question: Question) -> Self {
        Self::Ask(Box::new(question))
    }
}

impl From<Action> for Step {
    fn from(action: Action) -> Self {
        Self::Act(Box::new(action))
    }
}

impl From<Settled> for Verdict {
    fn from(settled: Settled) -> Self {
        Self {
            settled,
            available: None,
        }
    }
}

impl From<Settled> for Step {
    fn from(settled: Settled) -> Self {
        Self::Settle(Box::new(settled.into()))
    }
}

/// Takes `step` first, if there is one.
pub(super) fn first(step: Option<impl Into<Step>>) -> Flow {
    step.map_or(Ok(()), |step| Err(step.into()))
}
