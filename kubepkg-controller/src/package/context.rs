//! What the controller works with: the cluster, the backend, and what it remembers between passes.

use std::fmt::Debug;
use std::sync::Arc;

use jiff::Timestamp;
use k8s_openapi::api::core::v1::ObjectReference;
use kube::{Api, Client, Resource, ResourceExt};
use kubepkg_api::ApiGroup;
use kubepkg_api::v1::{Package, PackageRevision};
use kubepkg_backend::v2::Backend;

use super::approval::Gate;
use super::events::Notice;
use super::platform::Platform;
use super::recorder::Recorder;
use super::relations::Relations;
use super::selections::Selections;
use super::settings::Settings;
use super::telemetry::Telemetry;
use super::workloads::Workloads;
use super::{cache, checks, references};

/// What the controller works with.
pub struct Context {
    pub(super) client: Client,
    pub(super) group: ApiGroup,
    pub(super) backend: Arc<dyn Backend>,
    pub(super) settings: Settings,
    recorder: Recorder,
    pub(super) telemetry: Arc<dyn Telemetry>,
    now: Now,
    pub(super) platform: Platform,
    pub(super) relations: Relations,
    pub(super) cache: cache::Cache,
    pub(super) references: references::References,
    pub(super) drift_checks: checks::DriftChecks,
    pub(super) selections: Option<Selections>,
    pub(super) workloads: Workloads,
    pub(super) gates: Vec<Arc<dyn Gate>>,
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

impl Context {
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
            drift_checks: checks::DriftChecks::default(),
            selections: None,
            workloads: Workloads::default(),
            gates: Vec::new(),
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

    /// Adds a gate that every new revision must pass.
    #[must_use]
    pub fn with_gate(mut self, gate: Arc<dyn Gate>) -> Self {
        self.gates.push(gate);
        self
    }

    /// Drops what is remembered about a package that is gone.
    pub(super) fn forget(&self, package: &str) {
        self.cache.forget(package);
        self.references
            .set(package, std::collections::BTreeSet::new());
        self.drift_checks.forget(package);
        self.telemetry.removed(package);
    }

    /// Applies a platform's settings to every package.
    #[must_use]
    pub fn with_platform(mut self, platform: Platform) -> Self {
        self.platform = platform;
        self
    }

    pub(super) fn now(&self) -> Timestamp {
        (self.now)()
    }

    pub(super) fn api<K>(&self) -> Api<K>
    where
        K: Resource<DynamicType = ApiGroup>,
    {
        Api::all_with(self.client.clone(), &self.group)
    }

    pub(super) fn packages(&self) -> Api<Package> {
        self.api()
    }

    pub(super) fn revisions(&self) -> Api<PackageRevision> {
        self.api()
    }

    pub(super) async fn publish(&self, package: &Package, notice: &Notice) {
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
