//! The answers that a pass has got so far.

use std::collections::BTreeMap;
use std::time::Duration;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::PartialObjectMeta;
use kubepkg_api::Digest;
use kubepkg_backend::v2::ReleaseState;
use kubepkg_backend::{Drift, Outcome, Phase, Placement, Pruned, Record, Redactor};
use kubepkg_plan::rollback;

use crate::package::desired::Plan;
use crate::package::report::Settled;
use crate::package::settings::Problem;
use crate::package::step::{Basis, CrdQuestion, PruneStage, Question};

pub(crate) type Crd = PartialObjectMeta<CustomResourceDefinition>;

#[derive(Default)]
pub(in crate::package) struct Answers {
    pub(in crate::package) plans: BTreeMap<Basis, Result<Plan, Settled>>,
    /// By the chart's source, as printed.
    pub(in crate::package) charts: BTreeMap<String, Result<Digest, Problem>>,
    pub(in crate::package) releases: BTreeMap<Placement, Result<ReleaseState, Problem>>,
    pub(in crate::package) marked: Option<Result<Vec<Placement>, Problem>>,
    /// The results of the backend's operations, until they are recorded.
    pub(in crate::package) outcomes: BTreeMap<Placement, Result<Outcome, Problem>>,
    /// By revision and stage.
    pub(in crate::package) pruned: BTreeMap<(u64, PruneStage), Result<Pruned, Problem>>,
    pub(in crate::package) records: BTreeMap<Placement, Result<Vec<Record>, Problem>>,
    /// By revision and component.
    pub(in crate::package) checks: BTreeMap<(u64, String), Result<(), Unhealthy>>,
    /// Whether a group version is served; `None` while its server does not answer.
    pub(in crate::package) apis: BTreeMap<String, Option<bool>>,
    /// `None` for a CRD that does not exist.
    pub(in crate::package) crds: BTreeMap<String, Option<Crd>>,
    /// The API server refused to annotate a CRD.
    pub(in crate::package) is_crd_refused: bool,
    /// By package and release; `None` if it cannot be read.
    pub(in crate::package) other_releases: BTreeMap<(String, Placement), Option<Phase>>,
    pub(in crate::package) crd_changes: Vec<(CrdQuestion, Result<CrdChanges, String>)>,
    pub(in crate::package) peers: Option<Peers>,
    pub(in crate::package) platform: Option<Result<rollback::Plan, rollback::Refusal>>,
    pub(in crate::package) is_own_crd_deleted: Option<bool>,
    pub(in crate::package) drift: Option<Drifted>,
    pub(in crate::package) is_drift_corrected: bool,
    pub(in crate::package) workloads: Option<WorkloadHealth>,
    /// By the number and desired digest of a revision.
    pub(in crate::package) gates: BTreeMap<(u64, String), Result<(), Settled>>,
}

/// Why a component is not healthy, naming the object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Unhealthy {
    Waiting(String),
    Failed(String),
}

/// What a revision would do to CRDs.
#[derive(Default)]
pub(crate) struct CrdChanges {
    /// The CRDs that would lose data or cannot be checked, each with the reason.
    pub(crate) risks: Vec<(String, String)>,
    /// The components and names of the CRDs in `crds/` that would not be upgraded.
    pub(crate) outdated: Vec<(String, String)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Peers {
    Settled,
    /// A source is being selected, or a requirer's other members are being created.
    Arriving,
}

/// The result of a check for drift.
pub(crate) enum Drifted {
    /// No check is due, or it failed for the moment.
    Unknown,
    Failed(String),
    Found(Vec<Drift>),
}

/// The workloads of a package that lack pods.
#[derive(Clone, Default)]
pub(crate) enum WorkloadHealth {
    /// Nothing watches them, or the watch has not listed them yet.
    #[default]
    Unwatched,
    /// They cannot be watched, for this reason.
    Failed(String),
    /// Each with how long it has lacked them.
    Unavailable(Vec<(String, Duration)>),
}

impl Answers {
    /// Answers a question as a cluster without other packages, CRDs or history would. Returns false for the questions
    /// about the package's own plan, charts and releases.
    pub(in crate::package) fn assume(&mut self, question: &Question, newest: u64) -> bool {
        match question.clone() {
            Question::Plan(_) | Question::Charts(_) | Question::Releases(_) | Question::Marked => {
                return false;
            }
            Question::Records(placement) => drop(self.records.insert(placement, Ok(Vec::new()))),
            Question::Checks(component, ..) => {
                drop(self.checks.insert((newest, component), Ok(())));
            }
            Question::Api(api) => self.apis.extend([(api, Some(true))]),
            Question::Crds(names) => self.crds.extend(names.into_iter().map(|name| (name, None))),
            Question::ReleaseOf(package, placement) => {
                self.other_releases.extend([((package, placement), None)]);
            }
            Question::CrdChanges(question) => {
                self.crd_changes.push((question, Ok(CrdChanges::default())));
            }
            Question::Peers => self.peers = Some(Peers::Settled),
            Question::Platform(_) => self.platform = Some(Ok(rollback::Plan::default())),
            Question::OwnCrd => self.is_own_crd_deleted = Some(false),
            Question::Drift => self.drift = Some(Drifted::Unknown),
            Question::Gates(revision, _) => {
                self.gates
                    .insert((revision.number, revision.desired_digest), Ok(()));
            }
            Question::Workloads => self.workloads = Some(WorkloadHealth::Unwatched),
        }
        true
    }

    /// Masks secrets in what the backend and the readiness checks said, which statuses and events are made from.
    pub(in crate::package) fn redact(&mut self, secrets: &Redactor) {
        let outcomes = self
            .outcomes
            .values_mut()
            .filter_map(|outcome| match outcome {
                Ok(Outcome::Waiting { message, .. } | Outcome::Failed { message, .. })
                | Err(Problem { message, .. }) => Some(message),
                Ok(Outcome::Ready { .. } | Outcome::Gone) => None,
            });
        let releases = self
            .releases
            .values_mut()
            .flatten()
            .map(|release| &mut release.state.message);
        let unhealthy = self
            .checks
            .values_mut()
            .filter_map(|health| health.as_mut().err());
        let unhealthy = unhealthy.map(|(Unhealthy::Waiting(what) | Unhealthy::Failed(what))| what);
        for message in outcomes.chain(releases).chain(unhealthy) {
            *message = secrets.redact(message);
        }
    }
}
