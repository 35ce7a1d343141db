//! What the loops of a hub share.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use k8s_openapi::api::core::v1::Namespace;
use kube::{Api, Client, Config, Resource};
use kubepkg_api::v1::PackageSetStatus;
use kubepkg_api::{ApiGroup, chain};
use tokio::sync::{Notify, watch};

use super::fleet::{Fleet, Link};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// What the operator learns about the fleet, for its metrics. `None` means that the object is gone.
pub trait Telemetry: Send + Sync {
    /// Whether a member is reachable.
    fn cluster(&self, name: &str, reachable: Option<bool>) {
        let _ = (name, reachable);
    }

    /// The status of a set.
    #[allow(deprecated, reason = "released implementations keep being called")]
    fn set_status(&self, name: &str, status: Option<&PackageSetStatus>) {
        self.set(name, status.cloned().map(Into::into).as_ref());
    }

    /// [`Self::set_status`] with the released type.
    #[deprecated(note = "implement `set_status`")]
    #[allow(deprecated, reason = "released signature")]
    fn set(&self, name: &str, status: Option<&kubepkg_api::PackageSetStatus>) {
        let _ = (name, status);
    }

    /// A Cluster or PackageSet could not be updated.
    fn reconcile_error(&self) {}
}

struct Silent;

impl Telemetry for Silent {}

pub(super) struct Context {
    pub(super) client: Client,
    pub(super) group: ApiGroup,
    pub(super) connect: Box<dyn Fn(Config) -> Result<Client, kube::Error> + Send + Sync>,
    pub(super) telemetry: Arc<dyn Telemetry>,
    fleet: Mutex<Fleet>,
    /// Wakes the coordinator.
    pub(super) member_changed: Notify,
    /// Wakes every member's loop.
    pub(super) hub_changed: watch::Sender<()>,
}

impl Context {
    pub(super) fn new(client: Client, group: ApiGroup) -> Self {
        Self {
            client,
            group,
            connect: Box::new(kubepkg_connect::client),
            telemetry: Arc::new(Silent),
            fleet: Mutex::default(),
            member_changed: Notify::new(),
            hub_changed: watch::Sender::new(()),
        }
    }

    pub(super) fn api<K: Resource<DynamicType = ApiGroup>>(&self) -> Api<K> {
        Api::all_with(self.client.clone(), &self.group)
    }

    pub(super) fn fleet(&self) -> MutexGuard<'_, Fleet> {
        self.fleet.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Changes what is known about a member and wakes the coordinator.
    pub(super) fn update(&self, name: &str, change: impl FnOnce(&mut Link)) {
        if let Some(member) = self.fleet().members.get_mut(name) {
            change(&mut member.link);
        }
        self.member_changed.notify_one();
    }
}

/// Gives a request a deadline, whatever client a connector made.
pub(super) async fn timed<T>(request: impl Future<Output = kube::Result<T>>) -> kube::Result<T> {
    let late = |_| {
        kube::Error::Service(format!("no response within {} s", REQUEST_TIMEOUT.as_secs()).into())
    };
    tokio::time::timeout(REQUEST_TIMEOUT, request)
        .await
        .map_err(late)?
}

/// What identifies a cluster: the UID of its `kube-system` namespace. `None` if the client may not read it.
pub(super) async fn cluster_uid(client: &Client) -> kube::Result<Option<String>> {
    match timed(Api::<Namespace>::all(client.clone()).get("kube-system")).await {
        Err(kube::Error::Api(status)) if matches!(status.code, 403 | 404) => Ok(None),
        found => Ok(found?.metadata.uid),
    }
}

/// An error as a status message.
pub(super) fn describe(error: &kube::Error) -> String {
    match error {
        kube::Error::Api(status) => format!("{:.500}", status.message),
        kube::Error::Service(source) => chain(&**source),
        other => chain(other),
    }
}
