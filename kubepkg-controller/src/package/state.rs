//! Everything that one pass knows about a package, with what is requested, what is offered and what runs kept apart.
//!
//! Nothing here outlives the pass. A question that has not been asked has no entry, which differs from the answer that
//! something is absent.

mod answers;

use std::ops::Range;
use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;
use kubepkg_api::shape::{Shape, ShapeError};
use kubepkg_api::v1::{Package, PackageRevision, PackageSource};
use kubepkg_api::{ApiGroup, PackageReason, condition, keys};
use kubepkg_backend::v2::{Backend, ReleaseState};
use kubepkg_backend::{Feature, Outcome, Placement, Redactor};
use kubepkg_plan::{Hold, Record, repository_of};

pub(super) use self::answers::{
    Answers, Crd, CrdChanges, Drifted, Peers, Unhealthy, WorkloadHealth,
};
use super::desired::{Plan, is_requested};
use super::report::{Settled, shorten, whole_seconds};
use super::revision::{Revision, next_number};
use super::selections::Selection;
use super::settings::{Problem, Settings, Source};
use super::step::{Action, Basis, Call, Flow, Question};
use super::stored::{Stored, note};

/// The shortest wait after an error that may pass by itself.
const SHORTEST: Duration = Duration::from_secs(2);
const LONGEST: Duration = Duration::from_mins(5);
/// The longest such wait in the middle of an operation, which has lasted for a while already.
const LONGEST_UNDER_WAY: Duration = Duration::from_secs(15);

pub(super) struct State {
    pub(super) now: Timestamp,
    pub(super) operator: Operator,
    /// Requested.
    pub(super) package: Package,
    /// Offered by a repository, or requested if it is hand-written.
    pub(super) offer: Offer,
    /// Requested by other packages; `None` if none shapes this one.
    pub(super) shape: Option<Result<Shape, ShapeError>>,
    /// The shape is not applied, because neither the package nor its requirers changed since an older operator ran.
    pub(super) is_shape_deferred: bool,
    /// What runs and what ran, oldest first.
    pub(super) revisions: Vec<Stored>,
    /// The revision that other packages already count as installed.
    pub(super) reserved: Option<Record>,
    /// The revision whose progress has not been written to its status yet.
    pub(super) unsaved: Option<u64>,
    pub(super) answers: Answers,
    pub(super) secrets: Redactor,
}

/// How the operator is set up.
#[derive(Clone)]
pub(super) struct Operator {
    pub(super) group: ApiGroup,
    pub(super) settings: Settings,
    pub(super) backend: String,
    pub(super) features: Vec<Feature>,
    pub(super) has_gates: bool,
}

impl Operator {
    /// The features that decisions ask about.
    const FEATURES: [Feature; 8] = [
        Feature::SecretValues,
        Feature::Patches,
        Feature::Drift,
        Feature::KeepVolumes,
        Feature::CrdCheck,
        Feature::SpareCrds,
        Feature::Handover,
        Feature::HelmOwnership,
    ];

    pub(super) fn of(group: &ApiGroup, settings: &Settings, backend: &dyn Backend) -> Self {
        Self {
            group: group.clone(),
            settings: settings.clone(),
            backend: backend.name().to_owned(),
            features: Self::FEATURES
                .into_iter()
                .filter(|feature| backend.supports(*feature))
                .collect(),
            has_gates: false,
        }
    }

    /// An operator whose backend has every feature.
    pub(super) fn ideal(settings: Settings) -> Self {
        Self {
            group: ApiGroup::default(),
            settings,
            backend: "helm".to_owned(),
            features: Self::FEATURES.into(),
            has_gates: false,
        }
    }

    pub(super) fn supports(&self, feature: Feature) -> bool {
        self.features.contains(&feature)
    }
}

/// The PackageSource.
pub(super) struct Offer {
    pub(super) source: Source,
    /// The digest of its spec.
    pub(super) digest: String,
    /// `None` if it is hand-written or missing.
    pub(super) repository: Option<String>,
    pub(super) skips_platform_values: bool,
    /// The result of selecting it; `None` if it is hand-written, or no Repository controller runs.
    pub(super) selection: Option<Selection>,
}

impl Offer {
    pub(super) fn new(source: Source) -> Self {
        Self {
            source,
            digest: String::new(),
            repository: None,
            skips_platform_values: false,
            selection: None,
        }
    }

    pub(super) fn of(source: &PackageSource) -> Self {
        Self {
            digest: kubepkg_plan::Source::of(source).digest(),
            repository: repository_of(source).map(str::to_owned),
            skips_platform_values: is_requested(source, keys::SKIP_PLATFORM_VALUES),
            ..Self::new(Source::Present(Box::new(source.spec.clone())))
        }
    }

    pub(super) fn is_hand_written(&self) -> bool {
        self.repository.is_none() && !matches!(self.source, Source::Missing)
    }
}

impl State {
    pub(super) fn new(
        now: Timestamp,
        operator: Operator,
        package: Package,
        offer: Offer,
        revisions: Vec<Stored>,
    ) -> Self {
        Self {
            now,
            operator,
            package,
            offer,
            shape: None,
            is_shape_deferred: false,
            revisions,
            reserved: None,
            unsaved: None,
            answers: Answers::default(),
            secrets: Redactor::default(),
        }
    }

    pub(super) fn name(&self) -> &str {
        self.package.metadata.name.as_deref().unwrap_or_default()
    }

    /// The backend that applied a revision, if the backend revisions that it recorded mean nothing to the operator's.
    pub(super) fn foreign_numbering<'a>(&self, revision: &'a Stored) -> Option<&'a str> {
        let used = revision.note(note::BACKEND)?;
        (used != self.operator.backend && matches!(used, "flux" | "argo")).then_some(used)
    }

    pub(super) fn is_deleted(&self) -> bool {
        self.package.metadata.deletion_timestamp.is_some()
    }

    pub(super) fn has_finalizer(&self, finalizer: &str) -> bool {
        self.package.finalizers().iter().any(|f| f == finalizer)
    }

    pub(super) fn condition(&self, type_: &str) -> Option<&Condition> {
        condition::find(&self.package.status.as_ref()?.conditions, type_)
    }

    /// A hold on the package as it is requested now.
    pub(super) fn request(&self) -> Hold {
        let digest = Some(self.offer.digest.as_str()).filter(|digest| !digest.is_empty());
        Hold::of(
            &self.package,
            digest.filter(|_| self.offer.is_hand_written()),
        )
    }

    pub(super) fn latest(&self) -> Option<&Stored> {
        self.revisions.last()
    }

    /// The number of the newest revision; 0 if there is none.
    pub(super) fn newest(&self) -> u64 {
        self.latest().map_or(0, |revision| revision.number)
    }

    pub(super) fn next_number(&self) -> u64 {
        next_number(&self.package, self.latest().map(|latest| &**latest))
    }

    /// The last revision that was applied.
    pub(super) fn running(&self) -> Option<&Stored> {
        self.last_good(u64::MAX)
    }

    /// The newest revision that was applied successfully, among those older than `before`.
    pub(super) fn last_good(&self, before: u64) -> Option<&Stored> {
        self.revisions
            .iter()
            .rfind(|r| r.number < before && r.is_good())
    }

    pub(super) fn revision(&self, number: u64) -> Option<&Stored> {
        self.revisions.iter().find(|r| r.number == number)
    }

    pub(super) fn revision_mut(&mut self, number: u64) -> Option<&mut Stored> {
        self.revisions.iter_mut().find(|r| r.number == number)
    }

    /// The components that revisions with these numbers have and `wanted` lacks: newest revision and last component
    /// first, each release once.
    pub(super) fn left_by(
        &self,
        numbers: Range<u64>,
        wanted: Option<&Stored>,
    ) -> Vec<(&str, &Placement)> {
        let mut found: Vec<(&str, &Placement)> = Vec::new();
        let earlier = self
            .revisions
            .iter()
            .rev()
            .filter(|r| numbers.contains(&r.number));
        for component in earlier.flat_map(|r| r.components.iter().rev()) {
            let placement = &component.placement;
            let is_wanted = wanted.is_some_and(|wanted| wanted.owns(placement));
            if !is_wanted && found.iter().all(|(_, known)| *known != placement) {
                found.push((&component.name, placement));
            }
        }
        found
    }

    /// False only if every revision since the last good one is on record, and none made a namespace privileged.
    pub(super) fn may_have_privileges(&self) -> bool {
        self.running().is_none_or(|good| {
            (good.number..self.next_number()).any(|number| {
                self.revision(number)
                    .is_none_or(|r| r.note(note::PRIVILEGED).is_some())
            })
        })
    }

    /// The desired state on a basis, or why there is none.
    pub(super) fn plan(&self, basis: Basis) -> Flow<Result<&Plan, &Settled>> {
        let plan = self.answers.plans.get(&basis);
        Ok(plan.ok_or(Question::Plan(basis))?.as_ref())
    }

    /// Asks for the states of all of these releases at once.
    pub(super) fn know_releases<'a>(
        &self,
        wanted: impl IntoIterator<Item = &'a Placement>,
    ) -> Flow {
        let mut missing: Vec<Placement> = Vec::new();
        for placement in wanted {
            if !self.answers.releases.contains_key(placement) && !missing.contains(placement) {
                missing.push(placement.clone());
            }
        }
        if missing.is_empty() {
            return Ok(());
        }
        Err(Question::Releases(missing).into())
    }

    pub(super) fn release(&self, placement: &Placement) -> Flow<Result<&ReleaseState, &Problem>> {
        let found = self.answers.releases.get(placement);
        Ok(found
            .ok_or_else(|| Question::Releases(vec![placement.clone()]))?
            .as_ref())
    }

    /// How long the Ready condition has been false with this reason.
    pub(super) fn lasted(&self, reason: PackageReason) -> Option<Duration> {
        let ready = self
            .condition(keys::READY)
            .filter(|ready| ready.reason == reason.as_str())?;
        Duration::try_from(self.now.duration_since(ready.last_transition_time.0)).ok()
    }

    /// How long to wait for something that may pass by itself: as long as it has lasted, so that the wait doubles.
    pub(super) fn growing(&self, reason: PackageReason) -> Duration {
        let longest = match reason {
            PackageReason::Progressing => LONGEST_UNDER_WAY,
            _ => LONGEST,
        };
        self.lasted(reason)
            .unwrap_or(SHORTEST)
            .clamp(SHORTEST, longest)
    }

    /// Waits longer the longer the package has been progressing.
    pub(super) fn back_off(&self, message: String) -> Settled {
        Settled::progressing(message, self.growing(PackageReason::Progressing))
    }

    /// Puts the result of a call of the backend into the state.
    pub(super) fn observe(&mut self, call: &Call, outcome: Result<Outcome, Problem>) {
        let placement = match call {
            Call::Apply(component) => &component.target.placement,
            Call::Resume(target) | Call::Rollback(target, _) | Call::Uninstall(target) => {
                &target.placement
            }
            Call::Prune(_) => return,
        };
        // Any other operation may have taken objects from other releases.
        let is_removal = matches!(call, Call::Uninstall(_));
        self.answers
            .releases
            .retain(|other, _| is_removal && other != placement);
        self.answers.outcomes.insert(placement.clone(), outcome);
    }

    /// Changes the state as an action does when it succeeds. Calls of the backend are [`observe`](Self::observe)d.
    pub(super) fn assume(&mut self, action: &Action) {
        let (now, newest) = (self.now, self.newest());
        match action {
            Action::AddFinalizer => self
                .package
                .finalizers_mut()
                .push(keys::CLEANUP_FINALIZER.into()),
            Action::RemoveFinalizer(_) => self
                .package
                .finalizers_mut()
                .retain(|f| f != keys::CLEANUP_FINALIZER),
            Action::EndAdoption => {
                let (key, value) = super::adoption::end(&self.package);
                self.package.annotations_mut().remove(key);
                self.package
                    .annotations_mut()
                    .extend(value.map(|value| (key.to_owned(), value.to_owned())));
            }
            Action::AcceptRollback | Action::RefuseRollback(_) => {
                self.package.annotations_mut().remove(keys::ROLLBACK_TO);
            }
            Action::Lead(intent) => {
                self.package.annotations_mut().remove(keys::ROLLBACK_TO);
                self.package
                    .annotations_mut()
                    .insert(keys::PLAN.to_owned(), intent.text());
            }
            Action::Reserve(draft) => {
                self.reserved =
                    Some(Stored::read(draft.object(&self.operator.group, &self.package)).summary());
            }
            Action::Record(draft) => self.record(draft.object(&self.operator.group, &self.package)),
            Action::RecordComponent {
                revision,
                component,
                backend_revision,
            } => {
                let done = self
                    .revision(*revision)
                    .and_then(|r| r.component(component));
                if let Some(placement) = done.map(|done| done.placement.clone()) {
                    self.answers.outcomes.remove(&placement);
                }
                self.update(*revision, |r| {
                    let done = r.components.iter_mut().filter(|c| c.name == *component);
                    done.for_each(|c| c.backend_revision = Some(*backend_revision));
                });
            }
            Action::SetPhase {
                revision,
                phase,
                message,
                permanent,
            } => {
                self.update(*revision, |r| {
                    (r.phase, r.permanent) = (*phase, *permanent);
                    if !message.is_empty() {
                        r.message = shorten(message);
                    }
                    r.finished_at = r.finished_at.or(Some(whole_seconds(now)));
                });
                // The next decision looks at the cluster afresh.
                self.answers.outcomes.clear();
                self.answers.releases.clear();
            }
            Action::Note(revision, notes) => {
                self.revision_mut(*revision)
                    .into_iter()
                    .for_each(|r| r.annotate(notes));
                self.reserved
                    .take_if(|reserved| reserved.number == *revision);
            }
            Action::Privileged(namespaces) => {
                self.assume(&Action::note(
                    newest,
                    note::PRIVILEGED,
                    Some(namespaces.join(",")),
                ));
            }
            Action::Forget(revision) => self.revisions.retain(|r| r.number != *revision),
            Action::Rebuild(rebuilt) => self.update(rebuilt.number, |r| r.clone_from(rebuilt)),
            Action::Own(revision) => {
                let owner =
                    kube::Resource::controller_owner_ref(&self.package, &self.operator.group);
                if let Some(stored) = self.revision_mut(*revision) {
                    stored.object.owner_references_mut().extend(owner);
                }
            }
            Action::CorrectDrift => self.answers.is_drift_corrected = true,
            Action::AnnotateCrd { .. } | Action::DeleteCrd(_) | Action::Backend(..) => {}
        }
    }

    /// Takes in a new revision.
    pub(super) fn record(&mut self, revision: PackageRevision) {
        self.revisions.push(Stored::read(revision));
        self.reserved = None;
        self.answers.outcomes.clear();
    }

    fn update(&mut self, number: u64, change: impl FnOnce(&mut Revision)) {
        if let Some(stored) = self.revision_mut(number) {
            stored.update(change);
        }
    }
}
