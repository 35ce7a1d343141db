//! Implements the first trait for the built-in backends, and for any implementation of the current one.

use std::sync::Arc;

use async_trait::async_trait;
use kubepkg_api::Digest;
use serde_json::Value;

use crate::{
    BackendError, Capabilities, ChartSource, Component, Drift, Feature, Outcome, Placement, Pruned,
    Record, Rollout, State, Target, v2,
};

tokio::task_local! {
    /// The rollout of a call that passes through a wrapper's methods without one.
    static CARRIED: Rollout;
}

pub(super) async fn carry<T>(rollout: &Rollout, call: impl Future<Output = T>) -> T {
    CARRIED.scope(rollout.clone(), call).await
}

/// The rollout of a call without one. It is standalone, because such a caller does not prune.
fn carried(target: &Target) -> Rollout {
    let own = Rollout::standalone(target);
    let Ok(outer) = CARRIED.try_with(Rollout::clone) else {
        return own;
    };
    Rollout {
        package: own.package,
        uid: own.uid,
        standalone: true,
        keep_crds: own.keep_crds || outer.keep_crds,
        wanted: own.wanted,
        ..outer
    }
}

macro_rules! implement {
    ($backend:ty) => {
        #[async_trait]
        impl super::Backend for $backend {
            fn into_v2(self: Arc<Self>) -> Option<Arc<dyn v2::Backend>> {
                Some(self.shared())
            }

            fn name(&self) -> &str {
                self.current().name()
            }

            fn capabilities(&self) -> Capabilities {
                self.current().capabilities()
            }

            fn supports(&self, feature: Feature) -> bool {
                self.current().supports(feature)
            }

            async fn prepare(&self, chart: &ChartSource) -> Result<Digest, BackendError> {
                self.current().prepare(v2::PrepareRequest::new(chart)).await
            }

            async fn apply(&self, component: &Component) -> Result<Outcome, BackendError> {
                self.apply_in(&carried(&component.target), component).await
            }

            async fn apply_in(
                &self,
                rollout: &Rollout,
                component: &Component,
            ) -> Result<Outcome, BackendError> {
                self.current()
                    .apply(v2::ApplyRequest::new(rollout, component))
                    .await
            }

            async fn rollback(&self, target: &Target, to: u64) -> Result<Outcome, BackendError> {
                self.rollback_in(&carried(target), target, to).await
            }

            async fn rollback_in(
                &self,
                rollout: &Rollout,
                target: &Target,
                to: u64,
            ) -> Result<Outcome, BackendError> {
                self.current()
                    .rollback(v2::RollbackRequest::new(rollout, target, to))
                    .await
            }

            async fn uninstall(&self, target: &Target) -> Result<Outcome, BackendError> {
                self.uninstall_in(&carried(target), target).await
            }

            async fn uninstall_in(
                &self,
                rollout: &Rollout,
                target: &Target,
            ) -> Result<Outcome, BackendError> {
                self.current()
                    .uninstall(v2::UninstallRequest::new(rollout, target))
                    .await
            }

            async fn prune(&self, rollout: &Rollout) -> Result<Pruned, BackendError> {
                self.current().prune(v2::PruneRequest::new(rollout)).await
            }

            async fn status(
                &self,
                package: &str,
                placement: &Placement,
            ) -> Result<State, BackendError> {
                Ok(self
                    .current()
                    .status(v2::ReleaseRequest::new(package, placement))
                    .await?
                    .state)
            }

            async fn changed(&self, placement: &Placement) {
                self.current()
                    .changed(v2::ReleaseRequest::new("", placement))
                    .await;
            }

            async fn releases(&self, uid: &str) -> Result<Vec<Placement>, BackendError> {
                self.current().releases(v2::ReleasesRequest::new(uid)).await
            }

            async fn records(
                &self,
                package: &str,
                placement: &Placement,
            ) -> Result<Vec<Record>, BackendError> {
                self.current()
                    .records(v2::ReleaseRequest::new(package, placement))
                    .await
            }

            async fn objects(&self, placement: &Placement) -> Result<Vec<Value>, BackendError> {
                self.current()
                    .objects(v2::ReleaseRequest::new("", placement))
                    .await
            }

            async fn drift(
                &self,
                package: &str,
                placement: &Placement,
                correct: bool,
            ) -> Result<Vec<Drift>, BackendError> {
                self.current()
                    .drift(v2::DriftRequest {
                        package,
                        placement,
                        correct,
                    })
                    .await
            }

            async fn crds(&self, component: &Component) -> Result<Vec<Value>, BackendError> {
                Ok(self
                    .current()
                    .crds(v2::CrdRequest::apply(
                        &carried(&component.target),
                        component,
                    ))
                    .await?
                    .written)
            }

            async fn recorded_crds(
                &self,
                placement: &Placement,
                revision: u64,
            ) -> Result<Vec<Value>, BackendError> {
                Ok(self
                    .current()
                    .crds(v2::CrdRequest::rollback(placement, revision))
                    .await?
                    .written)
            }
        }
    };
}

#[cfg(feature = "argo")]
implement!(crate::gitops::ArgoBackend);
#[cfg(feature = "flux")]
implement!(crate::gitops::FluxBackend);
#[cfg(feature = "helm")]
implement!(crate::HelmBackend);
#[cfg(feature = "werf")]
implement!(crate::werf::WerfBackend);
implement!(Shared);

struct Shared(Arc<dyn v2::Backend>);

/// The inverse of [`adapt`](super::adapt), for functions that return the deprecated trait.
#[doc(hidden)]
pub fn adapt_back(backend: Arc<dyn v2::Backend>) -> Arc<dyn super::Backend> {
    Arc::new(Shared(backend))
}

/// Access to the implementation that the calls go to.
trait Current {
    fn current(&self) -> &dyn v2::Backend;
    fn shared(self: Arc<Self>) -> Arc<dyn v2::Backend>;
}

impl<B: v2::Backend + 'static> Current for B {
    fn current(&self) -> &dyn v2::Backend {
        self
    }

    fn shared(self: Arc<Self>) -> Arc<dyn v2::Backend> {
        self
    }
}

impl Current for Shared {
    fn current(&self) -> &dyn v2::Backend {
        &*self.0
    }

    fn shared(self: Arc<Self>) -> Arc<dyn v2::Backend> {
        Arc::clone(&self.0)
    }
}
