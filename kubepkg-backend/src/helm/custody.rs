//! Decides, during one operation, which existing objects a release takes over and which ones it must not delete.

use std::collections::{BTreeMap, BTreeSet};

use async_trait::async_trait;
use kubepkg_api::keys;
use kubepkg_helm::{
    Admission, ApiError, Custodian, HOOK_ANNOTATION, ObjectId, ObjectWrite, RecordHead, Release,
    ReleaseStatus,
};
use serde_json::{Value, json};
use tokio::sync::Mutex;
use tokio::time::{Duration, Instant};

use super::obstacles::{Obstacles, Start};
use super::outcome::{as_api_error, is_immutable, problem};
use super::protection::{self, CRD, NAMESPACE, STATEFUL_SET, WORKLOADS};
use super::records::Records;
use super::{delegated, evidence, handover, leftovers, marks, volumes};
use crate::{BackendError, Placement, Rollout, Target, diagnosis};

/// How often the pods of an unready workload are examined.
const POD_INTERVAL: Duration = Duration::from_secs(2);

/// What an operation may delete.
pub(super) enum Deletions {
    /// Nothing: a later component may still take the object over.
    Deferred,
    /// Unprotected objects other than these, which the package still has.
    Except(BTreeSet<ObjectId>),
}

/// The package's say in an operation on one of its releases.
pub(super) struct Custody {
    pub(super) records: Records,
    pub(super) rollout: Rollout,
    pub(super) target: Target,
    /// The finished records of the release, oldest first.
    pub(super) history: Vec<RecordHead>,
    /// The revision that a rollback restores.
    pub(super) restores: Option<u64>,
    pub(super) deletions: Deletions,
    /// The operation may take over objects from outside the package.
    pub(super) adopts: bool,
    /// When the pods of each unready workload were last examined.
    pub(super) examined: Mutex<BTreeMap<ObjectId, Instant>>,
    /// What other releases render, once read; `None` for those outside the package.
    pub(super) siblings: Mutex<BTreeMap<Placement, Option<BTreeSet<ObjectId>>>>,
}

impl Custody {
    pub(super) fn obstacles<'a>(&'a self, release: &'a Release) -> Obstacles<'a> {
        Obstacles {
            records: &self.records,
            rollout: &self.rollout,
            placement: &self.target.placement,
            release,
        }
    }

    fn deployed(&self) -> Option<&RecordHead> {
        self.history
            .iter()
            .rfind(|head| head.status == ReleaseStatus::Deployed)
    }

    fn start(&self) -> Start {
        let failed = |head: &RecordHead| head.status == ReleaseStatus::Failed;
        if self.deployed().is_none() && self.history.iter().any(failed) {
            Start::FailedInstall
        } else if self.restores.is_some() || self.history.last().is_some_and(failed) {
            Start::Broken
        } else {
            Start::Healthy
        }
    }

    /// Whether other releases may hold some objects of the last record.
    fn may_be_incomplete(&self) -> bool {
        let lost = |head: &RecordHead| head.labels.contains_key(marks::INCOMPLETE_LABEL);
        let went_back = |head: &RecordHead| {
            head.labels
                .get(marks::CONTENT_LABEL)
                .is_some_and(|content| content.starts_with(marks::ROLLBACK))
        };
        self.deployed().is_some_and(lost)
            || (!self.rollout.related.is_empty()
                && self
                    .history
                    .iter()
                    .any(|head| lost(head) || went_back(head)))
    }

    /// Decides about an object that is left over from the package, or belongs to a related one.
    async fn receive(
        &self,
        object: &ObjectId,
        live: &Value,
    ) -> Result<Option<Admission>, BackendError> {
        let (records, rollout, placement) = (&self.records, &self.rollout, &self.target.placement);
        if leftovers::is_own(records, rollout, object, live).await? {
            return Ok(Some(Admission::Take));
        }
        let keeps_version =
            self.deployed().and_then(marks::version).as_ref() == Some(&rollout.version);
        let may_share = self.restores.is_some()
            || (keeps_version && handover::sharer(live).as_ref() == Some(placement));
        handover::admit(records, rollout, placement, may_share, object, live).await
    }

    /// Whether an object must stay. One that may go is prepared for that: its claims and an added keep are taken off it.
    async fn protect(&self, object: &ObjectId) -> Result<bool, BackendError> {
        let (records, rollout) = (&self.records, &self.rollout);
        let Some(live) = records.read(object).await? else {
            return Ok(false);
        };
        if protection::reason(rollout, object, &live).is_some()
            || (rollout.keep_volumes && protection::holds_data(object, &live))
            || handover::heir(records, object, &live).await?.is_some()
        {
            return Ok(true);
        }
        // The operation itself spares these.
        if marks::holder(&live).as_ref() != Some(&self.target.placement)
            || protection::has_keep_policy(&live)
        {
            return Ok(false);
        }
        if protection::has_added_keep(&live) {
            records.patch(object, json!({"metadata": {"annotations": {keys::ADDED_KEEP: null, keys::HELM_RESOURCE_POLICY: null}}})).await?;
        }
        Ok(volumes::must_detach(records, rollout, object, &live).await?
            && !volumes::detach(records, rollout, object, &live).await?)
    }

    /// Whether the object belongs to one of the releases that the package keeps, while this one leaves.
    fn is_wanted_elsewhere(&self, object: &ObjectId) -> bool {
        matches!(&self.deletions, Deletions::Except(wanted) if wanted.contains(object))
    }

    /// Whether a hook of one of the package's releases created the object. Helm gives hooks no ownership metadata.
    async fn was_hook(&self, object: &ObjectId) -> Result<bool, BackendError> {
        for placement in self.rollout.wanted.union(&self.rollout.previous) {
            for head in self.records.heads(placement).await?.iter().rev() {
                if marks::foreign(head, &self.rollout.package).is_some() {
                    break;
                }
                let release = self.records.release(head).await?;
                if self
                    .records
                    .hook_ids(placement, &release)
                    .await?
                    .contains(object)
                {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// What a release of the same package renders; `None` if it is not one.
    async fn rendered_by(
        &self,
        holder: &Placement,
    ) -> Result<Option<BTreeSet<ObjectId>>, BackendError> {
        let package = &self.rollout.package;
        Ok(
            match self.records.with_archived(package, holder).await?.last() {
                None => self.rollout.installed.contains(holder).then(BTreeSet::new),
                Some(last) if marks::foreign(last, package).is_some() => None,
                Some(last) if last.status == ReleaseStatus::Deployed => {
                    Some(self.records.object_ids(last).await?)
                }
                Some(_) => Some(BTreeSet::new()),
            },
        )
    }

    /// Decides about an object that another release holds; `None` if that release is outside the package.
    async fn hand_over(
        &self,
        holder: &Placement,
        object: &ObjectId,
    ) -> Result<Option<Admission>, BackendError> {
        let mut siblings = self.siblings.lock().await;
        if !siblings.contains_key(holder) {
            siblings.insert(holder.clone(), self.rendered_by(holder).await?);
        }
        let Some(Some(rendered)) = siblings.get_mut(holder) else {
            return Ok(None);
        };
        if rendered.contains(object) {
            if self.rollout.done.contains(holder) {
                // Two components of one revision render it, which Helm's ownership check reports.
                return Ok(Some(if object.is(NAMESPACE) {
                    Admission::Skip
                } else {
                    Admission::Default
                }));
            }
            self.records
                .label_newest(holder, json!({ marks::INCOMPLETE_LABEL: "true" }))
                .await?;
            rendered.clear();
        }
        Ok(Some(Admission::Take))
    }
}

#[async_trait]
impl Custodian for Custody {
    fn inspects(&self, object: &ObjectId) -> bool {
        self.may_be_incomplete()
            || self.is_wanted_elsewhere(object)
            || protection::is_container(object)
    }

    async fn admit(&self, object: &ObjectId, live: &Value) -> Result<Admission, ApiError> {
        let package = self.rollout.package.as_str();
        let owner = protection::crd_owner(live).filter(|_| object.is(CRD));
        let is_spared = self.restores.is_some() && self.rollout.spared_crds.contains(&object.name);
        if (object.is(CRD) && (is_spared || protection::is_claimed_by_other(&self.rollout, live)))
            || self.is_wanted_elsewhere(object)
        {
            return Ok(Admission::Skip);
        }
        let holder = marks::holder(live);
        if holder.as_ref() == Some(&self.target.placement) {
            return Ok(Admission::Default);
        }
        if let Some(holder) = holder.as_ref().filter(|_| !self.rollout.standalone)
            && let Some(admission) = self
                .hand_over(holder, object)
                .await
                .map_err(|e| as_api_error(&e))?
        {
            return Ok(admission);
        }
        if owner.is_some()
            || (object.is(CRD) && live["metadata"]["labels"][keys::PACKAGE_LABEL] == package)
        {
            return Ok(Admission::Take);
        }
        let mut releases = self.rollout.wanted.iter().chain([&self.target.placement]);
        if object.is(NAMESPACE) && releases.any(|release| release.namespace == object.name) {
            return Ok(if holder.is_some() {
                Admission::Skip
            } else {
                Admission::Take
            });
        }
        if !self.rollout.standalone
            && let Some(admission) = self
                .receive(object, live)
                .await
                .map_err(|e| as_api_error(&e))?
        {
            return Ok(admission);
        }
        if holder.is_none()
            && live["metadata"]["annotations"][HOOK_ANNOTATION].is_string()
            && self.was_hook(object).await.map_err(|e| as_api_error(&e))?
        {
            return Ok(Admission::Take);
        }
        if self.adopts {
            super::adoption::check_unheld(&self.records, &self.rollout, object, live).await?;
            self.records
                .cluster()
                .label(object, json!({ marks::ADOPTED_LABEL: "true" }))
                .await?;
        }
        Ok(Admission::Default)
    }

    async fn spares(&self, object: &ObjectId) -> Result<bool, ApiError> {
        let rollout = &self.rollout;
        let deferred = matches!(self.deletions, Deletions::Deferred)
            || protection::is_deferred(rollout, object);
        // Namespaces are left to pruning, which checks that they are empty.
        if deferred || self.is_wanted_elsewhere(object) || object.is(NAMESPACE) {
            return Ok(true);
        }
        if !(rollout.keep_volumes
            || rollout.keep_adopted
            || object.is(CRD)
            || volumes::may_own_claims(object))
            && rollout.related.is_empty()
        {
            return Ok(false);
        }
        self.protect(object).await.map_err(|e| as_api_error(&e))
    }

    fn spares_hook(&self, object: &ObjectId) -> bool {
        object.is(NAMESPACE)
            || ((self.start() == Start::FailedInstall || self.rollout.keep_volumes)
                && protection::is_volume(object))
    }

    fn keeps_revision(&self, revision: u32) -> bool {
        self.rollout.protected.contains(&revision.into())
    }

    fn restores_crd(&self, name: &str) -> bool {
        self.restores
            .is_some_and(|to| marks::restores_crds(&self.history, to))
            && !self.rollout.spared_crds.contains(name)
    }

    fn deletes_first(&self, object: &ObjectId) -> bool {
        // Their finalizers need the controller, its permissions and its webhook.
        protection::is_custom(object) || object.is(CRD)
    }

    async fn adjust(&self, write: ObjectWrite<'_>) -> Result<Option<Value>, ApiError> {
        let is_first = self.history.is_empty()
            && self.target.revision <= 1
            && !self.adopts
            && self.rollout.related.is_empty();
        if is_first || !delegated::may_apply(write) {
            return Ok(None);
        }
        let adjusted = match self.records.0.live(write.release, write.wanted).await {
            Ok(Some(live)) => delegated::adjusted(&self.records, &self.rollout, write, &live).await,
            Ok(None) | Err(kubepkg_helm::ApplyError::NoKind { .. }) => return Ok(None),
            Err(error) => Err(problem(&self.target.placement, error.into())),
        };
        adjusted.map(Some).map_err(|e| as_api_error(&e))
    }

    async fn recover(&self, write: ObjectWrite<'_>, error: &str) -> Result<bool, ApiError> {
        let obstacles = self.obstacles(write.release);
        let recovered = if is_immutable(error) {
            obstacles.replace(write).await
        } else if [
            "failed calling webhook",
            "admission webhook",
            "ValidatingAdmissionPolicy",
        ]
        .iter()
        .any(|text| error.contains(text))
        {
            obstacles.remove_gates(true).await
        } else {
            Ok(false)
        };
        recovered.map_err(|e| as_api_error(&e))
    }

    async fn attend(
        &self,
        release: &Release,
        object: &ObjectId,
        live: &Value,
    ) -> Result<bool, ApiError> {
        if !protection::is_any(object, &WORKLOADS) {
            return Ok(diagnosis::awaits_consumer(self.records.cluster().client(), live).await);
        }
        let mut examined = self.examined.lock().await;
        let last = examined.entry(object.clone()).or_insert_with(Instant::now);
        if last.elapsed() >= POD_INTERVAL {
            *last = Instant::now();
            let obstacles = self.obstacles(release);
            let mut removed = obstacles.remove_predecessors(live).await;
            if object.is(STATEFUL_SET) {
                removed = removed.and(obstacles.remove_stuck_pods(live, self.start()).await);
            }
            // The next look tries again, and the workload may become ready anyway.
            if let Err(error) = removed {
                tracing::warn!(%object, %error, "failed to remove what blocks a workload");
            }
        }
        Ok(false)
    }

    async fn explain(&self, release: &Release, objects: &[ObjectId]) -> Vec<String> {
        evidence::collect(&self.records, &self.rollout, &self.target, release, objects).await
    }

    fn crd_labels(&self) -> BTreeMap<String, String> {
        BTreeMap::from([
            (keys::PACKAGE_LABEL.to_owned(), self.rollout.package.clone()),
            (
                marks::NAMESPACE_LABEL.to_owned(),
                self.target.placement.namespace.clone(),
            ),
        ])
    }
}
