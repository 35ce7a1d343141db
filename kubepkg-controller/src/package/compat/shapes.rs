//! The released forms of a decision's input and result.

use std::collections::BTreeMap;

use jiff::Timestamp;
use kubepkg_api::{Digest, Package, Phase};
use kubepkg_backend::{ChartSource, Component, Outcome, Placement, State, Target};

use crate::package::report::Settled;
use crate::package::revision::{NewRevision, Revision, next_number};
use crate::package::settings::{Problem, Settings, Source};

/// The input of one decision.
#[derive(Debug, Clone)]
#[deprecated(note = "use `predict` or `reconcile`, which apply every rule")]
pub struct Observed {
    /// The time of this pass.
    pub now: Timestamp,
    /// The Package as the API server has it.
    pub package: Package,
    /// The PackageSource of the same name.
    pub source: Source,
    /// The package's revisions, oldest first.
    pub revisions: Vec<Revision>,
    /// What the backend said of charts, by [`ChartSource`] as printed.
    pub charts: BTreeMap<String, Result<Digest, Problem>>,
    /// What the backend said of releases.
    pub releases: BTreeMap<Placement, Result<State, Problem>>,
    /// The releases that are labelled with the package, if they were requested.
    pub marked: Option<Result<Vec<Placement>, Problem>>,
    /// What backend calls made in this pass came to, until the answer has been written down.
    pub outcomes: BTreeMap<Placement, Result<Outcome, Problem>>,
    /// How the operator was set up.
    pub settings: Settings,
}

/// What must be known before a decision can be made.
#[derive(Debug, Clone, PartialEq, Eq)]
#[deprecated(note = "use `predict` or `reconcile`, which apply every rule")]
pub enum Question {
    /// Fetch these charts and return their digests.
    Charts(Vec<ChartSource>),
    /// How these releases stand.
    Releases(Vec<Placement>),
    /// Which releases are labelled with the package, whether or not a revision records them.
    Marked,
}

/// What happens next.
#[derive(Debug, Clone, PartialEq)]
#[deprecated(note = "use `predict` or `reconcile`, which apply every rule")]
pub enum Decision {
    /// This must be known first.
    Ask(Question),
    /// This is to be done; then decide again.
    Act(Action),
    /// Nothing is to be done now.
    Settle(Settled),
}

/// One thing to do. Each is one write to the API server or one call of the backend.
#[derive(Debug, Clone, PartialEq)]
#[deprecated(note = "use `predict` or `reconcile`, which apply every rule")]
pub enum Action {
    /// Hold the package until it has been taken apart.
    AddFinalizer,
    /// Let the deleted package go.
    RemoveFinalizer,
    /// The rollback that was asked for is recorded: take the request away.
    DropRollbackRequest,
    /// The rollback that was asked for cannot be done: say why and take the request away.
    RefuseRollback {
        /// Why.
        message: String,
    },
    /// Record a revision.
    Record(NewRevision),
    /// Write down that a component of a revision is done.
    RecordComponent {
        /// The revision.
        revision: u64,
        /// The component.
        component: String,
        /// The backend revision it is done as.
        backend_revision: u64,
    },
    /// Move a revision on.
    SetPhase {
        /// The revision.
        revision: u64,
        /// Its new phase.
        phase: Phase,
        /// Why, for a person.
        message: String,
        /// It failed and another attempt cannot help.
        permanent: bool,
    },
    /// The desired state changed without changing what is applied: mark the revision with its new digest.
    Restamp {
        /// The revision.
        revision: u64,
        /// Digest of the desired state that it fits.
        desired_digest: String,
    },
    /// Remove the record of a revision.
    Prune {
        /// The revision.
        revision: u64,
    },
    /// Have the backend apply a component.
    Apply(Box<Component>),
    /// Roll a release back to this backend revision.
    Rollback {
        /// The release.
        target: Target,
        /// The backend revision to go back to.
        to: u64,
    },
    /// Have the backend remove a release.
    Uninstall(Target),
}

impl Observed {
    /// The newest revision.
    pub fn latest(&self) -> Option<&Revision> {
        self.revisions.last()
    }

    /// The number of the next revision: above every one that was ever recorded, as far as is known.
    pub fn next_number(&self) -> u64 {
        next_number(&self.package.clone().into(), self.latest())
    }

    /// The newest revision that was applied successfully, among those older than `before`.
    pub fn last_good(&self, before: u64) -> Option<&Revision> {
        self.revisions
            .iter()
            .rfind(|r| r.number < before && r.is_good())
    }

    /// The revision of this number.
    pub fn revision(&self, number: u64) -> Option<&Revision> {
        self.revisions.iter().find(|r| r.number == number)
    }
}
