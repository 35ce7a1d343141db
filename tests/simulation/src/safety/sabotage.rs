//! Switches a safety rule off from outside the product, to show that the simulation notices.

use std::sync::Arc;

use async_trait::async_trait;
use http::Method;
use kubepkg_api::Digest;
use kubepkg_backend::v2::{
    ApplyRequest, Backend, CrdRequest, Crds, DriftRequest, PrepareRequest, PruneRequest,
    ReleaseRequest, ReleaseState, ReleasesRequest, ResumeRequest, RollbackRequest,
    UninstallRequest,
};
use kubepkg_backend::{
    BackendError, Capabilities, Drift, Feature, Outcome, Placement, Pruned, Record, Rollout,
};
use serde_json::{Value, json};

use super::catalog::{MAIN, satisfies};
use super::sites::Sites;
use crate::state::items;
use crate::world::{Stuck, World};

/// A fault that breaks one rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Sabotage {
    /// Rule 1: the backend is never told to keep volumes.
    DeleteVolumes,
    /// Rule 3: removals are planned from what is offered, not from the revisions that run.
    IgnoreRevisions,
    /// Rule 4: every package gets the newest offer that matches its constraint.
    SelectNewest,
    /// Rule 5: setting a value also runs a bare `install`.
    InstallOnSet,
}

/// Replaces the PackageSource of each Package with the newest matching release. The operator obeys, because the source
/// loses its repository label.
pub(super) async fn select_newest(world: &World, sites: &Sites) -> Result<(), Stuck> {
    let offered = sites.releases(MAIN);
    for package in items(world, &world.path("packages", "")).await? {
        let constraint = package["spec"]["version"].as_str().unwrap_or_default();
        let newest = offered.iter().rfind(|release| {
            package["metadata"]["name"] == release.package && satisfies(release.version, constraint)
        });
        let Some(release) = newest else { continue };
        let body = json!([
            {"op": "add", "path": "/metadata/labels", "value": {}},
            {"op": "add", "path": "/spec", "value": release.spec()},
        ]);
        let path = world.path("packagesources", release.package);
        if world.get(&path).await?.is_some() {
            let content = "application/json-patch+json";
            world.ask(Method::PATCH, &path, content, &body).await?;
        }
    }
    Ok(())
}

/// A backend that clears [`Rollout::keep_volumes`] in every request that writes.
pub(super) struct Careless(pub(super) Arc<dyn Backend>);

fn careless(rollout: &Rollout) -> Rollout {
    let mut rollout = rollout.clone();
    rollout.keep_volumes = false;
    rollout
}

type Answer<T> = Result<T, BackendError>;

#[async_trait]
impl Backend for Careless {
    async fn apply(&self, request: ApplyRequest<'_>) -> Answer<Outcome> {
        let rollout = careless(request.rollout);
        (self.0.apply(ApplyRequest::new(&rollout, request.component))).await
    }

    async fn rollback(&self, request: RollbackRequest<'_>) -> Answer<Outcome> {
        let rollout = careless(request.rollout);
        let request = RollbackRequest::new(&rollout, request.target, request.to);
        self.0.rollback(request).await
    }

    async fn resume(&self, request: ResumeRequest<'_>) -> Answer<Option<Outcome>> {
        let rollout = careless(request.rollout);
        (self.0.resume(ResumeRequest::new(&rollout, request.target))).await
    }

    async fn uninstall(&self, request: UninstallRequest<'_>) -> Answer<Outcome> {
        let rollout = careless(request.rollout);
        let request = UninstallRequest::new(&rollout, request.target);
        self.0.uninstall(request).await
    }

    async fn prune(&self, request: PruneRequest<'_>) -> Answer<Pruned> {
        let rollout = careless(request.rollout);
        self.0.prune(PruneRequest::new(&rollout)).await
    }

    fn name(&self) -> &str {
        self.0.name()
    }

    fn capabilities(&self) -> Capabilities {
        self.0.capabilities()
    }

    fn supports(&self, feature: Feature) -> bool {
        self.0.supports(feature)
    }

    async fn prepare(&self, request: PrepareRequest<'_>) -> Answer<Digest> {
        self.0.prepare(request).await
    }

    async fn status(&self, request: ReleaseRequest<'_>) -> Answer<ReleaseState> {
        self.0.status(request).await
    }

    async fn changed(&self, request: ReleaseRequest<'_>) {
        self.0.changed(request).await;
    }

    async fn releases(&self, request: ReleasesRequest<'_>) -> Answer<Vec<Placement>> {
        self.0.releases(request).await
    }

    async fn records(&self, request: ReleaseRequest<'_>) -> Answer<Vec<Record>> {
        self.0.records(request).await
    }

    async fn objects(&self, request: ReleaseRequest<'_>) -> Answer<Vec<Value>> {
        self.0.objects(request).await
    }

    async fn drift(&self, request: DriftRequest<'_>) -> Answer<Vec<Drift>> {
        self.0.drift(request).await
    }

    async fn crds(&self, request: CrdRequest<'_>) -> Answer<Crds> {
        self.0.crds(request).await
    }
}
