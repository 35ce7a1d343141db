//! The first `Backend` trait, and the conversions between it and [`v2::Backend`].
#![expect(deprecated, reason = "this module implements the deprecated trait")]

mod adapter;
mod built_in;

use std::sync::Arc;

use async_trait::async_trait;
use kubepkg_api::Digest;
use serde_json::Value;

pub use self::adapter::adapt;
pub use self::built_in::adapt_back;
use self::built_in::carry;
use crate::{
    BackendError, Capabilities, ChartSource, Component, Drift, Feature, Outcome, Placement, Pruned,
    Record, Rollout, State, Target, v2,
};

/// Delivers the components of packages.
#[deprecated(note = "implement `kubepkg_backend::v2::Backend`, which a wrapper cannot weaken")]
#[async_trait]
pub trait Backend: Send + Sync {
    /// The same backend without an adapter, if it implements both traits.
    #[doc(hidden)]
    fn into_v2(self: Arc<Self>) -> Option<Arc<dyn v2::Backend>> {
        None
    }

    /// The name it is registered and chosen under, for example `helm`.
    fn name(&self) -> &str;

    /// What it can do.
    fn capabilities(&self) -> Capabilities;

    /// Whether it has an optional feature. A Package that uses a missing one is refused before anything changes.
    fn supports(&self, feature: Feature) -> bool {
        feature == Feature::SecretValues && self.capabilities().synchronous
    }

    /// Fetches the chart of a component, and returns its digest.
    ///
    /// Called before a revision is recorded, so that a failed fetch changes nothing. A chart that is cached
    /// already, verified, costs no request.
    ///
    /// # Errors
    ///
    /// [`BackendError::Chart`] when the chart cannot be fetched; it says whether a retry can help.
    async fn prepare(&self, chart: &ChartSource) -> Result<Digest, BackendError>;

    /// Starts or continues installing or upgrading the release of `component`.
    ///
    /// The first call for a [`Target::revision`] begins; later ones continue where the one before stopped, also in
    /// another process. An operation of an older revision of the same package that is still under way is cancelled
    /// first: what was wanted has changed. Once the release settled for this revision, every further call gives the
    /// same answer and changes nothing.
    ///
    /// # Errors
    ///
    /// Nothing was changed, or not all of it: the call can be made again. See [`BackendError::is_transient`].
    async fn apply(&self, component: &Component) -> Result<Outcome, BackendError>;

    /// How the release at `placement` stands. Changes nothing.
    ///
    /// # Errors
    ///
    /// The state could not be read.
    async fn status(&self, package: &str, placement: &Placement) -> Result<State, BackendError>;

    /// Returns when something that an operation at `placement` waits for has changed, so that it is worth while to call
    /// again before the time that [`Outcome::Waiting`] names.
    ///
    /// A backend without watches never returns from it, and the caller polls instead. Dropping
    /// the future changes nothing.
    async fn changed(&self, placement: &Placement) {
        let _ = placement;
        std::future::pending::<()>().await;
    }

    /// The releases that are labelled with the Package's `uid`, in any namespace, sorted by placement.
    ///
    /// Called before the finalizer is removed, to find releases whose revisions were lost.
    ///
    /// # Errors
    ///
    /// They could not be listed.
    async fn releases(&self, uid: &str) -> Result<Vec<Placement>, BackendError>;

    /// Starts or continues rolling the release back to its own revision `to`.
    ///
    /// Like [`apply`](Self::apply), on behalf of [`Target::revision`]. What is restored is what the backend recorded.
    ///
    /// # Errors
    ///
    /// [`BackendError::Unsupported`] when the backend cannot roll back, [`BackendError::RevisionGone`] before
    /// anything is changed when `to` is no longer in its history.
    async fn rollback(&self, target: &Target, to: u64) -> Result<Outcome, BackendError>;

    /// Starts or continues removing the release; returns [`Outcome::Gone`] when nothing is left.
    ///
    /// # Errors
    ///
    /// As for [`apply`](Self::apply).
    async fn uninstall(&self, target: &Target) -> Result<Outcome, BackendError>;

    /// [`apply`](Self::apply) as part of a rollout. A backend that supports it takes over objects from the package's
    /// other releases and leaves deletions to [`prune`](Self::prune). The default only passes the rollout's
    /// protections to a built-in backend that `apply` calls in the same task.
    ///
    /// # Errors
    ///
    /// As for [`apply`](Self::apply).
    async fn apply_in(
        &self,
        rollout: &Rollout,
        component: &Component,
    ) -> Result<Outcome, BackendError> {
        carry(rollout, self.apply(component)).await
    }

    /// [`rollback`](Self::rollback) as part of a rollout; see [`apply_in`](Self::apply_in).
    ///
    /// # Errors
    ///
    /// As for [`rollback`](Self::rollback).
    async fn rollback_in(
        &self,
        rollout: &Rollout,
        target: &Target,
        to: u64,
    ) -> Result<Outcome, BackendError> {
        carry(rollout, self.rollback(target, to)).await
    }

    /// [`uninstall`](Self::uninstall) as part of a rollout, sparing what the rollout keeps or still wants. See
    /// [`apply_in`](Self::apply_in) for the default.
    ///
    /// # Errors
    ///
    /// As for [`uninstall`](Self::uninstall).
    async fn uninstall_in(
        &self,
        rollout: &Rollout,
        target: &Target,
    ) -> Result<Outcome, BackendError> {
        carry(rollout, self.uninstall(target)).await
    }

    /// Deletes the objects that no release of the package renders any more.
    ///
    /// Called once every wanted release is ready: before the other releases are uninstalled, and again afterwards.
    ///
    /// # Errors
    ///
    /// An object could not be read or deleted. The call can be repeated.
    async fn prune(&self, _rollout: &Rollout) -> Result<Pruned, BackendError> {
        Ok(Pruned::default())
    }

    /// The finished operations of `package` on a release, oldest first. Used to rebuild a history that was restored
    /// from a backup without status.
    ///
    /// # Errors
    ///
    /// The history could not be read.
    async fn records(
        &self,
        _package: &str,
        _placement: &Placement,
    ) -> Result<Vec<Record>, BackendError> {
        Ok(Vec::new())
    }

    /// The objects of a release, each with at least `apiVersion`, `kind` and `metadata.name`. An object without
    /// `metadata.namespace` is cluster-scoped or in the release's namespace.
    ///
    /// # Errors
    ///
    /// [`BackendError::Unsupported`] by default.
    async fn objects(&self, _placement: &Placement) -> Result<Vec<Value>, BackendError> {
        Err(BackendError::Unsupported {
            backend: self.name().to_owned(),
            what: "list the objects of a release".to_owned(),
        })
    }

    /// The objects of a release of `package` that others have changed or deleted. With `correct`, restores them.
    ///
    /// # Errors
    ///
    /// The objects could not be read. [`BackendError::Unsupported`] without [`Feature::Drift`].
    async fn drift(
        &self,
        _package: &str,
        _placement: &Placement,
        _correct: bool,
    ) -> Result<Vec<Drift>, BackendError> {
        Err(BackendError::Unsupported {
            backend: self.name().to_owned(),
            what: "detect drift".to_owned(),
        })
    }

    /// The CRDs that applying `component` would write. Changes nothing. Empty if the backend cannot tell, or if the
    /// chart does not render, which [`apply`](Self::apply) reports.
    ///
    /// # Errors
    ///
    /// The chart or the cluster could not be read.
    async fn crds(&self, _component: &Component) -> Result<Vec<Value>, BackendError> {
        Ok(Vec::new())
    }

    /// The CRDs that rolling a release back to its own `revision` would write.
    ///
    /// # Errors
    ///
    /// The history could not be read.
    async fn recorded_crds(
        &self,
        _placement: &Placement,
        _revision: u64,
    ) -> Result<Vec<Value>, BackendError> {
        Ok(Vec::new())
    }
}
