//! A vendor's wrapper that forwards only the required methods of the released trait.
#![expect(deprecated, reason = "the released trait is under test")]

use std::sync::Arc;

use kubepkg_api::Digest;
// A released caller's glob import must not bring a second `apply` into scope.
use kubepkg_backend::*;

use super::site::{Site, charts};
use crate::stage::{ready, settle};

struct Wrapper(HelmBackend);

#[async_trait::async_trait]
impl Backend for Wrapper {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn capabilities(&self) -> Capabilities {
        self.0.capabilities()
    }

    async fn prepare(&self, chart: &ChartSource) -> Result<Digest, BackendError> {
        self.0.prepare(chart).await
    }

    async fn apply(&self, component: &Component) -> Result<Outcome, BackendError> {
        self.0.apply(component).await
    }

    async fn status(&self, package: &str, placement: &Placement) -> Result<State, BackendError> {
        self.0.status(package, placement).await
    }

    async fn releases(&self, uid: &str) -> Result<Vec<Placement>, BackendError> {
        self.0.releases(uid).await
    }

    async fn rollback(&self, target: &Target, to: u64) -> Result<Outcome, BackendError> {
        self.0.rollback(target, to).await
    }

    async fn uninstall(&self, target: &Target) -> Result<Outcome, BackendError> {
        self.0.uninstall(target).await
    }
}

fn helm(site: &Site) -> HelmBackend {
    HelmBackend::new(site.client.clone(), charts(), HelmBackendOptions::default())
}

#[tokio::test]
async fn a_wrapper_conforms_and_claims_no_protection_that_it_does_not_forward() {
    let site = Site::embedded();
    site.suite(site.server.registry_url())
        .run(|| Wrapper(helm(&site)))
        .await
        .unwrap();
    for feature in [
        Feature::KeepVolumes,
        Feature::CrdCheck,
        Feature::ExternalChanges,
    ] {
        assert!(!adapt(Arc::new(Wrapper(helm(&site)))).supports(feature));
        assert!(adapt(Arc::new(helm(&site))).supports(feature));
    }
}

#[tokio::test]
async fn a_wrapper_keeps_volumes_and_deletes_the_rest() {
    let site = Site::embedded();
    let backend = adapt(Arc::new(Wrapper(helm(&site))));
    let mut component = site.component(1);
    let mut rollout = Rollout::standalone(&component.target);
    (rollout.standalone, rollout.keep_volumes) = (false, true);
    rollout.wanted.insert(component.target.placement.clone());
    component
        .values
        .extend(["claim", "extra"].map(|key| (key.to_owned(), true.into())));
    backend
        .apply(v2::ApplyRequest::new(&rollout, &component))
        .await
        .unwrap();
    let bound = kube::api::Patch::Merge(serde_json::json!({"status": {"phase": "Bound"}}));
    site.api("PersistentVolumeClaim")
        .patch_status("web", &kube::api::PatchParams::default(), &bound)
        .await
        .unwrap();
    ready(&settle(|| backend.apply(v2::ApplyRequest::new(&rollout, &component))).await);

    let mut component = site.component(1);
    component.target.revision = 2;
    ready(&settle(|| backend.apply(v2::ApplyRequest::new(&rollout, &component))).await);
    assert!(site.list("PersistentVolumeClaim").await[0]["metadata"]["deletionTimestamp"].is_null());
    assert!(
        site.api("ConfigMap")
            .get_opt("web-extra")
            .await
            .unwrap()
            .is_none()
    );
}
