//! The trait that every delivery tool implements, with its requests and answers.
//!
//! The controller decides *what* happens next; a backend performs it and says how far it came. Three rules make a
//! package survive a killed operator:
//!
//! * every call is **idempotent**: it is repeated, with the same request, until it settles;
//! * progress is stored in the cluster, marked with the package revision that it belongs to;
//! * a call never waits for objects to become ready.

mod answer;
mod request;

use async_trait::async_trait;
use kubepkg_api::Digest;
use serde_json::Value;

pub use self::answer::{Crds, ExternalChange, ReleaseState};
pub use self::request::{
    ApplyRequest, CrdRequest, CrdSource, DriftRequest, PrepareRequest, PruneRequest,
    ReleaseRequest, ReleasesRequest, ResumeRequest, RollbackRequest, UninstallRequest,
};
use crate::{BackendError, Capabilities, Drift, Feature, Outcome, Placement, Pruned, Record};

/// Delivers the components of packages.
///
/// No method has a default, so a wrapper that compiles forwards every protection.
#[async_trait]
pub trait Backend: Send + Sync {
    /// The name it is registered and chosen under, for example `helm`.
    fn name(&self) -> &str;

    /// What it can do.
    fn capabilities(&self) -> Capabilities;

    /// Whether it has an optional feature or protection. Answer `false` for one that you do not know.
    fn supports(&self, feature: Feature) -> bool;

    /// Fetches and verifies a chart, and returns its digest. Called before a revision is recorded.
    ///
    /// # Errors
    /// [`BackendError::Chart`] if the chart cannot be fetched or read.
    async fn prepare(&self, request: PrepareRequest<'_>) -> Result<Digest, BackendError>;

    /// Installs or upgrades a release, or continues to, also in another process.
    ///
    /// An unfinished operation of the package for another revision, or for other content, is cancelled first. Once
    /// the release has settled, the same request gets the same answer and changes nothing. Deletions may be left to
    /// [`prune`](Self::prune).
    ///
    /// # Errors
    /// The call can be repeated; see [`BackendError::is_transient`]. A failed attempt is [`Outcome::Failed`].
    async fn apply(&self, request: ApplyRequest<'_>) -> Result<Outcome, BackendError>;

    /// Restores a recorded revision of a release, or continues to, like [`apply`](Self::apply).
    ///
    /// # Errors
    /// [`BackendError::Unsupported`] or [`BackendError::RevisionGone`], before anything changes.
    async fn rollback(&self, request: RollbackRequest<'_>) -> Result<Outcome, BackendError>;

    /// Continues the install, upgrade or rollback of a revision whose chart and values are no longer known. It starts
    /// nothing: the answer is `None` if no such operation has begun, or if it cannot be continued.
    ///
    /// # Errors
    /// As for [`apply`](Self::apply).
    async fn resume(&self, request: ResumeRequest<'_>) -> Result<Option<Outcome>, BackendError>;

    /// Removes a release, sparing what the rollout keeps or still wants, until the answer is [`Outcome::Gone`].
    ///
    /// # Errors
    /// As for [`apply`](Self::apply).
    async fn uninstall(&self, request: UninstallRequest<'_>) -> Result<Outcome, BackendError>;

    /// Deletes the objects that no release of the package renders any more.
    ///
    /// Called once every wanted release is ready: before the other releases are uninstalled, and again afterwards.
    ///
    /// # Errors
    /// An object could not be read or deleted.
    async fn prune(&self, request: PruneRequest<'_>) -> Result<Pruned, BackendError>;

    /// The state of a release.
    ///
    /// # Errors
    /// It could not be read.
    async fn status(&self, request: ReleaseRequest<'_>) -> Result<ReleaseState, BackendError>;

    /// Returns when something has changed that an operation on the release waits for. A backend that watches
    /// nothing never returns. The future may be dropped at any time.
    async fn changed(&self, request: ReleaseRequest<'_>);

    /// The releases that are marked with a Package's UID, sorted, so that a removal finds them without a history.
    ///
    /// # Errors
    /// They could not be listed.
    async fn releases(&self, request: ReleasesRequest<'_>) -> Result<Vec<Placement>, BackendError>;

    /// The package's finished operations on a release, oldest first, to rebuild a history after a restore.
    ///
    /// # Errors
    /// The history could not be read.
    async fn records(&self, request: ReleaseRequest<'_>) -> Result<Vec<Record>, BackendError>;

    /// The objects of a release, each with at least `apiVersion`, `kind` and `metadata.name`. An object without
    /// `metadata.namespace` is cluster-scoped or in the release's namespace.
    ///
    /// # Errors
    /// They could not be read, or [`BackendError::Unsupported`].
    async fn objects(&self, request: ReleaseRequest<'_>) -> Result<Vec<Value>, BackendError>;

    /// The objects of a release that others have changed or deleted. Writes only for [`DriftRequest::correct()`].
    ///
    /// # Errors
    /// They could not be read. [`BackendError::Unsupported`] without [`Feature::Drift`].
    async fn drift(&self, request: DriftRequest<'_>) -> Result<Vec<Drift>, BackendError>;

    /// What an operation would do to CRDs. Empty without [`Feature::CrdCheck`], or if the chart does not render,
    /// which [`apply`](Self::apply) reports.
    ///
    /// # Errors
    /// The chart, the history or the cluster could not be read.
    async fn crds(&self, request: CrdRequest<'_>) -> Result<Crds, BackendError>;
}
