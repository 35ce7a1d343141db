//! Delivery by Helm, in this process: [`HelmBackend`].
//!
//! A component is a Helm release that Helm itself can list, read and go on with. Each record carries the package it
//! belongs to and the package revision it was made for, as labels; they are what makes a call idempotent, and what
//! tells an operation of an older revision, which is cancelled, from the present one, which is continued. Operations
//! advance step by step (`kubepkg_helm::Operation`) and no call waits for objects. An operation that this process has
//! under way is kept in memory to save requests; after a restart it is resumed from its record.
//!
//! Refused is every release whose label names another package or none, unless adoption was asked for.
//! A release that another process left pending is waited for until it is
//! older than the component's timeout, then it is given up.

mod adoption;
mod begin;
mod chart;
mod compose;
mod crds;
mod custody;
mod delegated;
mod diff;
mod drift;
mod evidence;
mod fields;
mod handover;
mod images;
mod inspect;
mod leftovers;
mod live;
mod marks;
mod mask;
mod namespaces;
mod next;
mod obstacles;
mod outcome;
mod patches;
mod protection;
mod prune;
mod reads;
mod records;
mod running;
mod schema;
mod search;
mod volumes;
#[cfg(feature = "werf")]
pub mod werf;

use std::sync::Arc;

use async_trait::async_trait;
use kubepkg_api::{Digest, keys};
use kubepkg_helm::{
    ChartLimits, Clock, Cluster, Helm, HelmOptions, Operation, RecordHead, ReleaseStatus, Secrets,
    Storage, SystemClock,
};
use kubepkg_source::Charts;
use serde_json::{Value, json};

use self::begin::Begun;
use self::chart::ChartStore;
pub use self::chart::load_chart;
use self::namespaces::Namespaces;
use self::next::{Intent, Next, next};
use self::outcome::{failed_before, problem, unavailable};
use self::reads::SharedSecrets;
pub use self::reads::with_shared_reads;
use self::records::{Records, is_uninstalled, placement_of};
use self::running::{Running, Slots};
use crate::v2::{
    ApplyRequest, Backend, CrdRequest, CrdSource, Crds, DriftRequest, PrepareRequest, PruneRequest,
    ReleaseRequest, ReleaseState, ReleasesRequest, ResumeRequest, RollbackRequest,
    UninstallRequest,
};
use crate::{
    BackendError, Capabilities, Drift, Feature, Outcome, Placement, Pruned, Record, Rollout, Target,
};

/// Field manager of CRDs that this backend applies from a chart's `crds/` on upgrades, and of the annotation that
/// keeps a CRD.
const MANAGER: &str = "kubepkg";
/// Leftovers of earlier operations that one call clears away before it begins its own.
const ROUNDS: usize = 4;

/// Choices of a [`HelmBackend`].
#[derive(Clone)]
pub struct HelmBackendOptions {
    /// `User-Agent` of requests to the API server; the client's own when none.
    pub user_agent: Option<String>,
    /// How much of a chart is read.
    pub chart_limits: ChartLimits,
    /// The clock that the age of records and deadlines are measured by.
    pub clock: Arc<dyn Clock>,
    /// Reads charts and renders where it is called from, as [`HelmOptions::inline`] says.
    pub inline: bool,
}

impl Default for HelmBackendOptions {
    fn default() -> Self {
        Self {
            user_agent: None,
            chart_limits: ChartLimits::default(),
            clock: Arc::new(SystemClock),
            inline: false,
        }
    }
}

/// Delivers components as Helm releases.
///
/// # Examples
/// ```no_run
/// # async fn read(client: kube::Client) -> Result<(), Box<dyn std::error::Error>> {
/// use kubepkg_backend::v2::{Backend, ReleaseRequest};
/// use kubepkg_backend::{HelmBackend, Placement};
/// use kubepkg_source::Charts;
///
/// let helm = HelmBackend::new(client, Charts::new(Default::default())?.into(), Default::default());
/// let placement = Placement { namespace: "shop".into(), release: "web".into() };
/// println!("{:?}", helm.status(ReleaseRequest::new("shop", &placement)).await?.state.phase);
/// # Ok(())
/// # }
/// ```
pub struct HelmBackend {
    helm: Helm,
    records: Records,
    charts: ChartStore,
    clock: Arc<dyn Clock>,
    slots: Slots,
    namespaces: Namespaces,
    /// Gives up the releases of a package that moves here.
    #[cfg(feature = "flux")]
    flux: crate::gitops::FluxBackend,
}

/// The label of the volumes that a package keeps without rendering them.
#[cfg(feature = "flux")]
pub(crate) fn retained_label(rollout: &Rollout) -> String {
    leftovers::Leftover::Retained.label(rollout)
}

impl HelmBackend {
    /// The backend for the cluster behind `client`, with charts from `charts`.
    pub fn new(client: kube::Client, charts: Arc<Charts>, options: HelmBackendOptions) -> Self {
        Self::with_storage(client, charts, options, SharedSecrets)
    }

    fn with_storage<S: Storage + 'static>(
        client: kube::Client,
        charts: Arc<Charts>,
        options: HelmBackendOptions,
        storage: fn(Secrets) -> S,
    ) -> Self {
        let helm = HelmOptions {
            crd_field_manager: Some(MANAGER.to_owned()),
            user_agent: options.user_agent,
            clock: Arc::clone(&options.clock),
            inline: options.inline,
            ..HelmOptions::default()
        };
        #[cfg(feature = "flux")]
        let flux = crate::gitops::FluxBackend::new(
            client.clone(),
            Arc::clone(&charts),
            crate::gitops::FluxOptions::default(),
        );
        let cluster = Arc::new(Cluster::new(client, helm.user_agent.as_deref()));
        let secrets = Secrets::new(
            Arc::clone(&cluster),
            helm.record_limits,
            &helm.field_manager,
        );
        let helm = Helm::with_storage(cluster, Arc::new(storage(secrets)), helm);
        Self {
            #[cfg(feature = "flux")]
            flux,
            records: Records(helm.clone()),
            helm,
            charts: ChartStore::new(charts, options.chart_limits, options.inline),
            clock: options.clock,
            slots: Slots::default(),
            namespaces: Namespaces::default(),
        }
    }

    /// Clears away what is left of other operations, then begins, resumes or reports the one that is asked for.
    async fn carry_on(
        &self,
        rollout: &Rollout,
        intent: Intent<'_>,
    ) -> Result<Outcome, BackendError> {
        let target = intent.target();
        let slot = self.slots.of(&target.placement);
        let running = &mut *slot.lock().await;
        running.take_if(|running| rollout.skip_delete_hooks && running.runs_delete_hooks());
        if running
            .as_ref()
            .is_some_and(|running| running.is_for(rollout, &intent))
        {
            return self.advance(rollout, target, running).await;
        }
        for _ in 0..ROUNDS {
            let heads = if target.revision > 1 && rollout.wanted.contains(&target.placement) {
                self.records.unarchived(rollout, &target.placement).await?
            } else {
                self.records.heads(&target.placement).await?
            };
            let last = heads.last();
            if let Some(last) = last
                && !intent.adopts()
                && let Some(why) = marks::foreign(last, &target.package)
            {
                let placement = target.placement.clone();
                return Err(BackendError::Foreign { placement, why });
            }
            if let Some(finished) =
                Box::pin(self.one_move(rollout, &intent, &heads, running)).await?
            {
                return Ok(finished);
            }
        }
        // Somebody else keeps changing the release.
        Err(unavailable(
            format!("release {}", target.placement),
            "another process keeps changing it".to_owned(),
        ))
    }

    /// Makes the next move; `None` when the records are to be read again.
    async fn one_move(
        &self,
        rollout: &Rollout,
        intent: &Intent<'_>,
        heads: &[RecordHead],
        running: &mut Option<Running>,
    ) -> Result<Option<Outcome>, BackendError> {
        let target = intent.target();
        let Placement { namespace, release } = &target.placement;
        let removes = matches!(intent, Intent::Uninstall(_));
        let has_content = self.has_content(rollout, intent, heads).await?;
        match next(heads, intent, has_content, self.clock.now()) {
            Next::Begin if removes && !rollout.standalone && is_uninstalled(heads) => {
                Ok(Some(Outcome::Gone))
            }
            Next::Absent => Ok(Some(Outcome::Gone)),
            Next::Settled { revision } => Ok(Some(Outcome::Ready {
                revision: u64::from(revision),
            })),
            Next::FailedBefore { revision } => {
                let recorded = self.helm.get(namespace, release, Some(revision)).await;
                let recorded = recorded.map_err(|error| problem(&target.placement, error))?;
                Ok(Some(failed_before(&recorded)))
            }
            Next::WaitForOther {
                message,
                check_after,
            } => Ok(Some(Outcome::Waiting {
                message,
                check_after,
            })),
            Next::RevisionGone { revision } => Err(BackendError::RevisionGone {
                placement: target.placement.clone(),
                revision,
            }),
            Next::GiveUp => {
                let given_up = self
                    .helm
                    .recover_interrupted(namespace, release, target.timeout)
                    .await;
                given_up.map_err(|error| problem(&target.placement, error))?;
                Ok(None)
            }
            Next::Cancel => {
                let mut old = match running.take() {
                    Some(running) => running.operation,
                    None => self.resumed(rollout, intent, heads).await?,
                };
                let reason = format!(
                    "cancelled: revision {} of package {} is wanted now",
                    target.revision, target.package
                );
                let cancelled = old.cancel(&reason).await;
                cancelled.map_err(|error| problem(&target.placement, error))?;
                Ok(None)
            }
            Next::AbandonRemoval => {
                *running = None;
                self.abandon_removal(heads).await.map(|()| None)
            }
            // A recorded plan includes its hooks, so skipping them takes a new one.
            Next::Resume if !(removes && rollout.skip_delete_hooks) => {
                let operation = self.resumed(rollout, intent, heads).await?;
                *running = Some(Running::new(operation, rollout, intent));
                self.advance(rollout, target, running).await.map(Some)
            }
            Next::Resume | Next::Begin => {
                let operation = match self.begin(rollout, intent, heads).await? {
                    Begun::Operation(operation) => *operation,
                    Begun::Settled(outcome) => return Ok(Some(outcome)),
                };
                *running = Some(Running::new(operation, rollout, intent));
                self.advance(rollout, target, running).await.map(Some)
            }
        }
    }

    /// Records a release as uninstalled without deleting what is left of it.
    async fn abandon_removal(&self, heads: &[RecordHead]) -> Result<(), BackendError> {
        let Some(last) = heads.last() else {
            return Ok(());
        };
        let mut release = self.records.release(last).await?;
        release.info.status = ReleaseStatus::Uninstalled;
        "Uninstall cancelled".clone_into(&mut release.info.description);
        let written = self
            .helm
            .storage()
            .update(&release, None, &last.resource_version, self.clock.now())
            .await;
        written
            .map(drop)
            .map_err(|error| problem(&placement_of(last), error.into()))
    }

    /// Undoes the adoption of a release: rolls it back to `before` and restores that record's ownership labels.
    async fn hand_back(
        &self,
        rollout: &Rollout,
        target: &Target,
        before: &RecordHead,
    ) -> Result<Outcome, BackendError> {
        // No package revision has the number 0, so this is never mistaken for the operation that it undoes.
        let target = &Target {
            revision: 0,
            ..target.clone()
        };
        let rollout = Rollout {
            standalone: true,
            keep_volumes: true,
            keep_adopted: true,
            keep_crds: true,
            ..rollout.clone()
        };
        let to = before.revision.into();
        let outcome = self
            .carry_on(&rollout, Intent::Rollback { target, to })
            .await?;
        if matches!(outcome, Outcome::Waiting { .. }) {
            return Ok(outcome);
        }
        // The release is handed back even if it is unhealthy; it may have been before.
        let mut restored = vec![
            keys::PACKAGE_LABEL,
            marks::REVISION_LABEL,
            marks::UID_LABEL,
            marks::CONTENT_LABEL,
            marks::VERSION_LABEL,
        ];
        restored.extend(
            marks::package_revision(before)
                .is_none()
                .then_some(marks::RECORD_LABEL),
        );
        let labels: Value = restored
            .into_iter()
            .map(|key| (key, json!(before.labels.get(key))))
            .collect();
        self.records.label_newest(&target.placement, labels).await?;
        Ok(Outcome::Gone)
    }

    /// Performs steps until something has to be waited for, or the end.
    async fn advance(
        &self,
        rollout: &Rollout,
        target: &Target,
        running: &mut Option<Running>,
    ) -> Result<Outcome, BackendError> {
        let Some(operation) = running.as_mut().map(|running| &mut running.operation) else {
            return Err(unavailable(
                format!("release {}", target.placement),
                "no operation is in progress".to_owned(),
            ));
        };
        operation.set_timeout(target.timeout);
        let driven = running::drive(operation, &rollout.secrets).await;
        self.namespaces.note(
            &target.placement.namespace,
            matches!(driven, Ok(Outcome::Ready { .. })),
        );
        match driven {
            Ok(outcome @ Outcome::Waiting { .. }) => {
                if running.as_mut().is_some_and(Running::doubts) {
                    self.check_record(target, running).await?;
                }
                Ok(outcome)
            }
            Ok(outcome) => {
                *running = None;
                Ok(outcome)
            }
            Err(error) => {
                if !error.is_transient() {
                    *running = None;
                }
                Err(problem(&target.placement, error))
            }
        }
    }

    /// Forgets an operation whose record somebody else has removed or replaced; the next call looks afresh.
    async fn check_record(
        &self,
        target: &Target,
        running: &mut Option<Running>,
    ) -> Result<(), BackendError> {
        let heads = self.records.heads(&target.placement).await?;
        if running
            .as_ref()
            .is_some_and(|running| !running.is_recorded(heads.last()))
        {
            *running = None;
        }
        Ok(())
    }

    async fn resumed(
        &self,
        rollout: &Rollout,
        intent: &Intent<'_>,
        heads: &[RecordHead],
    ) -> Result<Operation, BackendError> {
        let target = intent.target();
        let helm = self
            .helm
            .with_custodian(self.custody(rollout, intent, heads).await?);
        let resumed = helm
            .resume(&target.placement.namespace, &target.placement.release)
            .await;
        resumed.map_err(|error| problem(&target.placement, error))
    }
}

#[async_trait]
impl Backend for HelmBackend {
    fn name(&self) -> &'static str {
        "helm"
    }

    fn capabilities(&self) -> Capabilities {
        Capabilities {
            rollback: true,
            trees: true,
            synchronous: true,
        }
    }

    fn supports(&self, _: Feature) -> bool {
        true
    }

    async fn prepare(&self, request: PrepareRequest<'_>) -> Result<Digest, BackendError> {
        self.charts.prepare(request.chart).await
    }

    async fn apply(&self, request: ApplyRequest<'_>) -> Result<Outcome, BackendError> {
        #[cfg(feature = "flux")]
        self.flux
            .withdraw(request.rollout, request.component)
            .await?;
        self.carry_on(request.rollout, Intent::Apply(request.component))
            .await
    }

    async fn rollback(&self, request: RollbackRequest<'_>) -> Result<Outcome, BackendError> {
        let RollbackRequest {
            rollout,
            target,
            to,
        } = request;
        self.carry_on(rollout, Intent::Rollback { target, to })
            .await
    }

    async fn resume(&self, request: ResumeRequest<'_>) -> Result<Option<Outcome>, BackendError> {
        let outcome = self
            .carry_on(request.rollout, Intent::Resume(request.target))
            .await?;
        Ok(Some(outcome).filter(|outcome| *outcome != Outcome::Gone))
    }

    async fn uninstall(&self, request: UninstallRequest<'_>) -> Result<Outcome, BackendError> {
        let UninstallRequest { rollout, target } = request;
        if let Some(revision) = rollout.undo_adoptions_after {
            let heads = self.records.heads(&target.placement).await?;
            if let Some(before) = marks::adopted_after(&heads, &target.package, revision) {
                return self.hand_back(rollout, target, before).await;
            }
        }
        self.carry_on(rollout, Intent::Uninstall(target)).await
    }

    async fn prune(&self, request: PruneRequest<'_>) -> Result<Pruned, BackendError> {
        prune::prune(&self.records, request.rollout, self.clock.now()).await
    }

    async fn status(&self, request: ReleaseRequest<'_>) -> Result<ReleaseState, BackendError> {
        self.release_state(request.package, request.placement).await
    }

    async fn changed(&self, request: ReleaseRequest<'_>) {
        let slot = self.slots.of(request.placement);
        let changes = {
            let running = slot.lock().await;
            let operation = running.as_ref().map(|running| &running.operation);
            operation.and_then(Operation::changes)
        };
        match changes {
            Some(changes) => changes.next().await,
            None => std::future::pending().await,
        }
    }

    async fn releases(&self, request: ReleasesRequest<'_>) -> Result<Vec<Placement>, BackendError> {
        self.records.marked(request.uid).await
    }

    async fn records(&self, request: ReleaseRequest<'_>) -> Result<Vec<Record>, BackendError> {
        self.finished(request.package, request.placement).await
    }

    async fn objects(&self, request: ReleaseRequest<'_>) -> Result<Vec<Value>, BackendError> {
        let ReleaseRequest { placement, .. } = request;
        let release = self
            .helm
            .status(&placement.namespace, &placement.release)
            .await;
        let release = release.map_err(|error| problem(placement, error))?;
        let objects = self.records.parse(placement, &release.manifest).await?;
        Ok(objects.into_iter().map(|(_, object)| object).collect())
    }

    async fn drift(&self, request: DriftRequest<'_>) -> Result<Vec<Drift>, BackendError> {
        drift::check(self, request.package, request.placement, request.correct).await
    }

    async fn crds(&self, request: CrdRequest<'_>) -> Result<Crds, BackendError> {
        match request.source {
            CrdSource::Chart(request) => {
                self.rendered_crds(request.rollout, request.component).await
            }
            CrdSource::Record(placement, to) => self.restored_crds(placement, to).await,
        }
    }
}

impl std::fmt::Debug for HelmBackend {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("HelmBackend")
            .field("helm", &self.helm)
            .finish_non_exhaustive()
    }
}
