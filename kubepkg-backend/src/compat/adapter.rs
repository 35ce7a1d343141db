//! Runs an implementation of the first trait wherever the current one is needed.

use std::sync::Arc;

use async_trait::async_trait;
use kubepkg_api::Digest;
use serde_json::Value;

use crate::v2::{
    ApplyRequest, Backend, CrdRequest, CrdSource, Crds, DriftRequest, PrepareRequest, PruneRequest,
    ReleaseRequest, ReleaseState, ReleasesRequest, ResumeRequest, RollbackRequest,
    UninstallRequest,
};
use crate::{BackendError, Capabilities, Drift, Feature, Outcome, Placement, Pruned, Record};

/// Converts an implementation of the deprecated trait. It has the features that its `supports` declares, except
/// [`Feature::ExternalChanges`]. A built-in backend is returned as it is.
pub fn adapt(backend: Arc<dyn super::Backend>) -> Arc<dyn Backend> {
    Arc::clone(&backend)
        .into_v2()
        .unwrap_or_else(|| Arc::new(Adapter(backend)))
}

struct Adapter<B: ?Sized>(Arc<B>);

#[async_trait]
impl<B: super::Backend + ?Sized> Backend for Adapter<B> {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn capabilities(&self) -> Capabilities {
        self.0.capabilities()
    }

    fn supports(&self, feature: Feature) -> bool {
        feature != Feature::ExternalChanges && self.0.supports(feature)
    }

    async fn prepare(&self, request: PrepareRequest<'_>) -> Result<Digest, BackendError> {
        self.0.prepare(request.chart).await
    }

    async fn apply(&self, request: ApplyRequest<'_>) -> Result<Outcome, BackendError> {
        self.0.apply_in(request.rollout, request.component).await
    }

    async fn rollback(&self, request: RollbackRequest<'_>) -> Result<Outcome, BackendError> {
        self.0
            .rollback_in(request.rollout, request.target, request.to)
            .await
    }

    async fn resume(&self, request: ResumeRequest<'_>) -> Result<Option<Outcome>, BackendError> {
        let target = request.target;
        Ok(self
            .0
            .status(&target.package, &target.placement)
            .await?
            .outcome_of(target.revision))
    }

    async fn uninstall(&self, request: UninstallRequest<'_>) -> Result<Outcome, BackendError> {
        self.0.uninstall_in(request.rollout, request.target).await
    }

    async fn prune(&self, request: PruneRequest<'_>) -> Result<Pruned, BackendError> {
        self.0.prune(request.rollout).await
    }

    async fn status(&self, request: ReleaseRequest<'_>) -> Result<ReleaseState, BackendError> {
        Ok(self
            .0
            .status(request.package, request.placement)
            .await?
            .into())
    }

    async fn changed(&self, request: ReleaseRequest<'_>) {
        self.0.changed(request.placement).await;
    }

    async fn releases(&self, request: ReleasesRequest<'_>) -> Result<Vec<Placement>, BackendError> {
        self.0.releases(request.uid).await
    }

    async fn records(&self, request: ReleaseRequest<'_>) -> Result<Vec<Record>, BackendError> {
        self.0.records(request.package, request.placement).await
    }

    async fn objects(&self, request: ReleaseRequest<'_>) -> Result<Vec<Value>, BackendError> {
        self.0.objects(request.placement).await
    }

    async fn drift(&self, request: DriftRequest<'_>) -> Result<Vec<Drift>, BackendError> {
        self.0
            .drift(request.package, request.placement, request.correct)
            .await
    }

    async fn crds(&self, request: CrdRequest<'_>) -> Result<Crds, BackendError> {
        let written = match request.source {
            CrdSource::Chart(request) => self.0.crds(request.component).await?,
            CrdSource::Record(placement, to) => self.0.recorded_crds(placement, to).await?,
        };
        Ok(Crds {
            written,
            ..Crds::default()
        })
    }
}

#[cfg(feature = "conformance")]
impl crate::conformance::Suite {
    /// Runs the lifecycle checks of [`check`](Self::check), without those of pruning and volumes.
    ///
    /// # Errors
    /// The first rule that the backend breaks.
    #[deprecated(note = "use `Suite::check`")]
    pub async fn run<B: super::Backend>(
        &self,
        new_backend: impl Fn() -> B,
    ) -> Result<(), crate::conformance::Violation> {
        self.check_lifecycle(move || Adapter(Arc::new(new_backend())))
            .await
            .map(drop)
    }
}
