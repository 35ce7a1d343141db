//! The Package controller: installs, upgrades, rolls back and removes packages.
//!
//! One pass is a loop of three: [`decide()`] says what is next from what is [`Observed`]; a question is answered by the
//! backend; an action is performed and its answer observed. The loop ends when there is nothing to do, with at most one
//! write of the Package's status. Everything that must outlive the process is in the API server after every step.

mod act;
mod cache;
mod cel;
mod decide;
mod desired;
mod drift;
mod events;
mod health;
mod inputs;
mod namespaces;
mod observe;
mod observed;
mod pass;
mod perform;
mod platform;
mod preview;
mod recorder;
mod references;
mod relations;
mod report;
mod revision;
mod rollout;
mod run;
mod selections;
mod state;
mod status;
mod step;
mod wake;
#[cfg(test)]
mod world;

use std::fmt::Debug;
use std::sync::Arc;

use jiff::Timestamp;
use k8s_openapi::api::core::v1::ObjectReference;
use kube::{Api, Client, Resource, ResourceExt};
use kubepkg_api::{ApiGroup, Package, PackageRevision};
use kubepkg_backend::v2::Backend;

pub use decide::{Action, Decision, decide};
pub use desired::{ConfigurationError, Desired, DesiredComponent, desired};
pub use events::Notice;
pub use inputs::secrets;
pub use observed::{Observed, Problem, Question, Settings, Source};
pub use platform::Platform;
pub use preview::{Preview, PreviewError, preview};
pub use report::{Next, Report, Retry, Settled};
pub use revision::{ATTEMPT, NewRevision, RecordedComponent, Revision};
pub use run::{reconcile, run};
pub(crate) use selections::Selection;
pub use selections::Selections;
pub use status::status;

use recorder::Recorder;
use relations::Relations;

/// The field manager of everything this controller writes.
pub const MANAGER: &str = "kubepkg-operator";

/// The most steps of one pass. A package of a hundred components takes two a component; more is a loop that does not
/// end, which is reported instead of kept up.
const MOST_STEPS: usize = 1000;

/// What the operator learns of packages, for its metrics.
pub trait Telemetry: Send + Sync {
    /// A pass over a package begins.
    fn started(&self, package: &str) {
        let _ = package;
    }

    /// That pass has ended, successfully or not.
    fn finished(&self, package: &str) {
        let _ = package;
    }

    /// A revision settled.
    fn revision(&self, package: &str, revision: &Revision) {
        let _ = (package, revision);
    }

    /// A package's status was written, or found to be right as it is.
    fn package(&self, package: &Package) {
        let _ = package;
    }

    /// A package is gone.
    fn removed(&self, package: &str) {
        let _ = package;
    }

    /// A pass ended with an error.
    fn reconcile_error(&self, package: &str, error: &Error) {
        let _ = (package, error);
    }
}

/// Tells nobody.
#[derive(Debug, Clone, Copy, Default)]
pub struct NoTelemetry;

impl Telemetry for NoTelemetry {}

/// What the controller works with.
pub struct Context {
    client: Client,
    group: ApiGroup,
    backend: Arc<dyn Backend>,
    settings: Settings,
    recorder: Recorder,
    telemetry: Arc<dyn Telemetry>,
    now: Now,
    platform: Platform,
    relations: Relations,
    cache: cache::Cache,
    references: references::References,
    drift_checks: drift::Checks,
    selections: Option<Selections>,
}

/// Where the time comes from.
type Now = Arc<dyn Fn() -> Timestamp + Send + Sync>;

impl Debug for Context {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Context")
            .field("group", &self.group)
            .field("backend", &self.backend.name())
            .field("settings", &self.settings)
            .finish_non_exhaustive()
    }
}

/// Why a pass did not come to its end. It is made again.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The API server refused, or did not answer.
    #[error("{doing} {kind} {name}")]
    Api {
        /// What was being done.
        doing: &'static str,
        /// The kind of the object.
        kind: &'static str,
        /// The object.
        name: String,
        /// The answer.
        #[source]
        source: Box<kube::Error>,
    },
    /// The stored Package does not have the shape of one.
    #[error("Package {package} cannot be read: {why}")]
    Malformed {
        /// The package.
        package: String,
        /// What is wrong with it.
        why: String,
    },
    /// A revision was removed while it was being written.
    #[error("PackageRevision {revision} is gone")]
    Vanished {
        /// The revision.
        revision: String,
    },
    /// A list of revisions lacks one that is there: it was answered from the past.
    #[error("PackageRevision {revision} exists but is missing from the list of revisions")]
    Outdated {
        /// The revision.
        revision: String,
    },
    /// A pass took more steps than any package needs.
    #[error("Package {package} did not settle after {MOST_STEPS} steps")]
    Restless {
        /// The package.
        package: String,
    },
}

impl Error {
    /// Whether the API server understood and said no: permissions, quotas, admission.
    fn is_refusal(&self) -> bool {
        let Self::Api { source, .. } = self else {
            return false;
        };
        matches!(&**source, kube::Error::Api(status) if matches!(status.code, 400 | 403 | 422))
    }

    /// Whether a write was based on a version that is no longer current.
    fn is_conflict(&self) -> bool {
        matches!(self, Self::Api { source, .. } if matches!(&**source, kube::Error::Api(status) if status.code == 409))
    }

    fn api(doing: &'static str, kind: &'static str, name: &str, source: kube::Error) -> Self {
        Self::Api {
            doing,
            kind,
            name: name.to_owned(),
            source: Box::new(source),
        }
    }
}

impl Context {
    /// Like [`with_backend`](Self::with_backend), for the deprecated backend trait.
    #[deprecated(note = "use `Context::with_backend`")]
    #[expect(deprecated, reason = "it takes the deprecated trait")]
    pub fn new(
        client: Client,
        group: ApiGroup,
        backend: Arc<dyn kubepkg_backend::Backend>,
        settings: Settings,
        telemetry: Arc<dyn Telemetry>,
    ) -> Self {
        Self::with_backend(
            client,
            group,
            kubepkg_backend::adapt(backend),
            settings,
            telemetry,
        )
    }

    /// What the controller of packages in `group` works with.
    pub fn with_backend(
        client: Client,
        group: ApiGroup,
        backend: Arc<dyn Backend>,
        settings: Settings,
        telemetry: Arc<dyn Telemetry>,
    ) -> Self {
        Self {
            recorder: Recorder::new(client.clone()),
            client,
            group,
            backend,
            settings,
            telemetry,
            now: Arc::new(Timestamp::now),
            platform: Platform::default(),
            relations: Relations::default(),
            cache: cache::Cache::default(),
            references: references::References::default(),
            drift_checks: drift::Checks::default(),
            selections: None,
        }
    }

    /// Another clock than the machine's. It is what records, conditions and events are dated by and retries are
    /// counted from; waits themselves are those of the tokio runtime.
    #[must_use]
    pub fn with_clock(mut self, now: impl Fn() -> Timestamp + Send + Sync + 'static) -> Self {
        self.now = Arc::new(now);
        self
    }

    /// Connects the controller to the one that selects PackageSources from repositories.
    #[must_use]
    pub fn with_selections(mut self, selections: Selections) -> Self {
        self.selections = Some(selections);
        self
    }

    /// Drops what is remembered about a package that is gone.
    fn forget(&self, package: &str) {
        self.cache.forget(package);
        self.references
            .set(package, std::collections::BTreeSet::new());
        self.drift_checks.forget(package);
        self.telemetry.removed(package);
    }

    /// Schedules a pass of every package.
    fn wake_all(&self) {
        self.relations.wake_all();
    }

    /// Applies a platform's settings to every package.
    #[must_use]
    pub fn with_platform(mut self, platform: Platform) -> Self {
        self.platform = platform;
        self
    }

    fn now(&self) -> Timestamp {
        (self.now)()
    }

    fn api<K>(&self) -> Api<K>
    where
        K: Resource<DynamicType = ApiGroup>,
    {
        Api::all_with(self.client.clone(), &self.group)
    }

    fn packages(&self) -> Api<Package> {
        self.api()
    }

    fn revisions(&self) -> Api<PackageRevision> {
        self.api()
    }

    async fn publish(&self, package: &Package, notice: &Notice) {
        let (name, reason, note) = (package.name_any(), notice.reason, &notice.note);
        if notice.warning {
            tracing::warn!(package = %name, reason, "{note}");
        } else {
            tracing::info!(package = %name, reason, "{note}");
        }
        let reference: ObjectReference = package.object_ref(&self.group);
        let published = self.recorder.publish(notice, reference, self.now());
        if let Err(error) = published.await {
            tracing::warn!(package = %name, %error, "the event could not be published");
        }
    }
}
