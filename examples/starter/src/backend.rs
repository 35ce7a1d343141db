//! A backend: Helm, with an audit log. To deliver in another way, replace the calls.

use std::sync::Arc;

use async_trait::async_trait;
use kubepkg_api::Digest;
use kubepkg_backend::v2::{
    ApplyRequest, Backend, CrdRequest, Crds, DriftRequest, PrepareRequest, PruneRequest,
    ReleaseRequest, ReleaseState, ReleasesRequest, ResumeRequest, RollbackRequest,
    UninstallRequest,
};
use kubepkg_backend::{
    BackendError, Capabilities, Drift, Feature, HelmBackend, HelmBackendOptions, Outcome,
    Placement, Pruned, Record,
};
use kubepkg_distribution::BackendContext;
use serde_json::Value;

pub(crate) struct Audited(HelmBackend);

impl Audited {
    pub(crate) fn new(context: &BackendContext<'_>) -> Self {
        let (client, charts) = (context.client.clone(), Arc::clone(&context.charts));
        Self(HelmBackend::new(
            client,
            charts,
            HelmBackendOptions::default(),
        ))
    }
}

#[async_trait]
impl Backend for Audited {
    fn name(&self) -> &'static str {
        "nimbus"
    }

    fn capabilities(&self) -> Capabilities {
        self.0.capabilities()
    }

    fn supports(&self, feature: Feature) -> bool {
        self.0.supports(feature)
    }

    async fn prepare(&self, request: PrepareRequest<'_>) -> Result<Digest, BackendError> {
        self.0.prepare(request).await
    }

    async fn apply(&self, request: ApplyRequest<'_>) -> Result<Outcome, BackendError> {
        let target = &request.component.target;
        let outcome = self.0.apply(request).await?;
        if matches!(outcome, Outcome::Ready { .. }) {
            tracing::info!(
                "audit: {} runs revision {}",
                target.placement,
                target.revision
            );
        }
        Ok(outcome)
    }

    async fn rollback(&self, request: RollbackRequest<'_>) -> Result<Outcome, BackendError> {
        self.0.rollback(request).await
    }

    async fn resume(&self, request: ResumeRequest<'_>) -> Result<Option<Outcome>, BackendError> {
        self.0.resume(request).await
    }

    async fn uninstall(&self, request: UninstallRequest<'_>) -> Result<Outcome, BackendError> {
        self.0.uninstall(request).await
    }

    async fn prune(&self, request: PruneRequest<'_>) -> Result<Pruned, BackendError> {
        self.0.prune(request).await
    }

    async fn status(&self, request: ReleaseRequest<'_>) -> Result<ReleaseState, BackendError> {
        self.0.status(request).await
    }

    async fn changed(&self, request: ReleaseRequest<'_>) {
        self.0.changed(request).await;
    }

    async fn releases(&self, request: ReleasesRequest<'_>) -> Result<Vec<Placement>, BackendError> {
        self.0.releases(request).await
    }

    async fn records(&self, request: ReleaseRequest<'_>) -> Result<Vec<Record>, BackendError> {
        self.0.records(request).await
    }

    async fn objects(&self, request: ReleaseRequest<'_>) -> Result<Vec<Value>, BackendError> {
        self.0.objects(request).await
    }

    async fn drift(&self, request: DriftRequest<'_>) -> Result<Vec<Drift>, BackendError> {
        self.0.drift(request).await
    }

    async fn crds(&self, request: CrdRequest<'_>) -> Result<Crds, BackendError> {
        self.0.crds(request).await
    }
}
