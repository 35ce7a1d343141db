//! What a backend can do, how far its calls came, and the state of its releases.

use std::time::Duration;

/// An optional feature of a backend.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Feature {
    /// It stores values only in Secrets, so it may be given values that come from one.
    SecretValues,
    /// It applies [`Rollout::patches`](crate::Rollout::patches).
    Patches,
    /// It detects and corrects drift.
    Drift,
    /// It honours [`Rollout::keep_volumes`](crate::Rollout::keep_volumes) in every operation, and reports the volumes that it keeps.
    KeepVolumes,
    /// It lists the CRDs that an operation would write, so that a harmful change can be refused.
    CrdCheck,
    /// It honours [`Rollout::spared_crds`](crate::Rollout::spared_crds).
    SpareCrds,
    /// It keeps an object that moves to another release of the package, or to a related package.
    Handover,
    /// It reports upgrades and rollbacks by other tools.
    ExternalChanges,
    /// Its objects have Helm's ownership metadata, by which the health of a release's workloads is watched.
    HelmOwnership,
    /// It applies [`Rollout::images`](crate::Rollout::images).
    Images,
    /// It writes the objects that the built-in Helm backend would, so that clients can preview changes with `--diff`.
    Preview,
}

/// A finished operation in the history of a release.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Record {
    /// The backend's own revision.
    pub revision: u64,
    /// The package revision that it was made for.
    pub package_revision: u64,
    /// Whether it succeeded.
    pub succeeded: bool,
}

impl Record {
    /// Backend revision `revision`, made for `package_revision`.
    pub fn new(revision: u64, package_revision: u64, succeeded: bool) -> Self {
        Self {
            revision,
            package_revision,
            succeeded,
        }
    }
}

/// What a backend can do. Callers check this instead of its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Capabilities {
    /// Rollbacks work. Without it a failed upgrade is always fixed forward.
    pub rollback: bool,
    /// Charts may come from a package tree ([`ChartSource::Tree`](crate::ChartSource::Tree)).
    pub trees: bool,
    /// The operator itself applies the objects; otherwise it only hands the component to another controller.
    pub synchronous: bool,
}

/// How far a call came.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The release settled and everything in it is healthy.
    Ready {
        /// The backend's own revision of the release, the one to roll back to later.
        revision: u64,
    },
    /// Under way; ask again.
    Waiting {
        /// What is being waited for, for a person: objects and why they are not ready.
        message: String,
        /// When looking again makes sense.
        check_after: Duration,
    },
    /// Tried and failed, for good; only a new revision can try again.
    Failed {
        /// The backend's own revision, when one was recorded.
        revision: Option<u64>,
        /// Why, naming object and field where there is one.
        message: String,
        /// The same chart and values will fail again: only a change of one of them can help.
        permanent: bool,
    },
    /// Nothing is left of the release.
    Gone,
}

/// How a release stands.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct State {
    /// Where it is in its life.
    pub phase: Phase,
    /// The backend's newest revision; `None` if another release has taken over some of its objects.
    pub revision: Option<u64>,
    /// The package revision on whose behalf the newest backend revision was made.
    pub package_revision: Option<u64>,
    /// The revisions that can be rolled back to, ascending.
    pub restorable: Vec<u64>,
    /// A human-readable reason for the phase.
    pub message: String,
}

impl State {
    /// The state of a release that does not exist.
    pub fn absent() -> Self {
        Self {
            phase: Phase::Absent,
            revision: None,
            package_revision: None,
            restorable: Vec::new(),
            message: "not installed".to_owned(),
        }
    }

    /// How the operation for a package revision ended, if it is the newest and has ended.
    pub(crate) fn outcome_of(self, package_revision: u64) -> Option<Outcome> {
        match self.phase {
            _ if self.package_revision != Some(package_revision) => None,
            Phase::Ready => self.revision.map(|revision| Outcome::Ready { revision }),
            Phase::Failed => Some(Outcome::Failed {
                revision: self.revision,
                message: self.message,
                permanent: false,
            }),
            _ => None,
        }
    }

    /// Whether the release is settled and healthy at exactly this backend revision.
    pub fn is_ready_at(&self, revision: u64) -> bool {
        self.phase == Phase::Ready && self.revision == Some(revision)
    }
}

/// Where a release is in its life.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    /// No such release.
    Absent,
    /// Settled.
    Ready,
    /// An operation is under way.
    Progressing,
    /// The last operation failed.
    Failed,
    /// A release of that name exists and does not belong to the package.
    Foreign,
}
