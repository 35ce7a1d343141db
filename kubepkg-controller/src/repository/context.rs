//! What the Repository controller is configured with.

use std::fmt::{self, Debug};
use std::sync::Arc;

use futures::stream::BoxStream;
use futures::{StreamExt, future};
use jiff::Timestamp;
use kube::runtime::{WatchStreamExt, watcher};
use kube::{Api, Client, Resource};
use kubepkg_api::v1::RepositoryStatus;
use kubepkg_api::{ApiGroup, chain};
use kubepkg_repo::Loader;
use serde::de::DeserializeOwned;

use super::demand::Demand;
use crate::package::Selections;

/// Receives the state of each Repository, for metrics.
pub trait Observer: Send + Sync {
    /// A refresh finished, successfully or not.
    fn refreshed(&self, name: &str, status: &RepositoryStatus) {
        #[expect(deprecated, reason = "existing implementations keep working")]
        self.updated(name, &status.clone().into());
    }

    /// Called by the default [`refreshed`](Self::refreshed).
    #[deprecated(note = "implement `refreshed`")]
    #[expect(deprecated, reason = "it takes the deprecated type")]
    fn updated(&self, name: &str, status: &kubepkg_api::extended::RepositoryStatus) {
        let _ = (name, status);
    }

    /// The Repository was deleted.
    fn removed(&self, name: &str);

    /// A request to the API server failed and will be retried.
    fn reconcile_error(&self) {}
}

/// The configuration of the Repository controller.
#[derive(Clone)]
pub struct Context {
    pub(super) client: Client,
    pub(super) now: Arc<dyn Fn() -> Timestamp + Send + Sync>,
    pub(super) group: ApiGroup,
    pub(super) loader: Loader,
    pub(super) selections: Selections,
    pub(super) observer: Option<Arc<dyn Observer>>,
    pub(super) demand: Arc<Demand>,
}

impl Context {
    /// Creates a context. Give the Package controller a clone of `selections`, and build `loader` on the
    /// `Remote` that fetches charts, so that `plainHTTPRegistries` applies to them.
    pub fn new(client: Client, group: ApiGroup, loader: Loader, selections: Selections) -> Self {
        Self {
            client,
            group,
            loader,
            selections,
            observer: None,
            demand: Arc::default(),
            now: Arc::new(Timestamp::now),
        }
    }

    /// Sets the observer.
    #[must_use]
    pub fn with_observer(mut self, observer: Arc<dyn Observer>) -> Self {
        self.observer = Some(observer);
        self
    }

    /// Sets the clock by which indexes expire and statuses are dated.
    #[must_use]
    pub fn with_clock(mut self, now: impl Fn() -> Timestamp + Send + Sync + 'static) -> Self {
        self.now = Arc::new(now);
        self
    }

    pub(super) fn count_error(&self) {
        if let Some(observer) = &self.observer {
            observer.reconcile_error();
        }
    }

    pub(super) fn api<K: Resource<DynamicType = ApiGroup>>(&self) -> Api<K> {
        Api::all_with(self.client.clone(), &self.group)
    }

    /// Watches a kind. Errors are logged and retried.
    pub(super) fn watch<K>(&self) -> BoxStream<'static, watcher::Event<K>>
    where
        K: Resource<DynamicType = ApiGroup> + Clone + Debug + DeserializeOwned + Send + 'static,
    {
        let kind = K::kind(&self.group).into_owned();
        let events = watcher(self.api::<K>(), watcher::Config::default())
            .default_backoff()
            .modify(|object| object.meta_mut().managed_fields = None)
            .filter_map(move |event| {
                let log = |error: &watcher::Error| {
                    tracing::warn!(kind, error = chain(error), "watch failed");
                };
                future::ready(event.inspect_err(log).ok())
            });
        events.boxed()
    }
}

impl Debug for Context {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Context")
            .field("group", &self.group)
            .finish_non_exhaustive()
    }
}
