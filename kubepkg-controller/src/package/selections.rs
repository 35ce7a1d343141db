//! What the Repository controller tells the Package controller about selecting PackageSources.
//!
//! Only the Package controller writes a Package's status, so the reason why no source was selected travels through here.
//! Nothing is lost on restart: selection runs again for every Package.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use kube::api::ObjectMeta;
use kubepkg_api::v1::Available;
use tokio::sync::Notify;
use tokio::time::Instant;

/// Connects the Repository controller to the Package controller. Clones share their state.
#[derive(Clone, Debug, Default)]
pub struct Selections(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    state: Mutex<State>,
    changed: Notify,
}

#[derive(Debug, Default)]
struct State {
    results: BTreeMap<String, ((Identity, Selection), Instant)>,
    unread: BTreeSet<String>,
}

/// The UID and generation of a Package.
type Identity = (Option<String>, Option<i64>);

/// The result of selecting a source for one Package.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Selection {
    /// There is no result for this generation of the Package yet.
    Pending,
    /// The PackageSource has, or is about to have, this digest; a newer version may be held back.
    Selected(String, Option<Available>),
    /// The package stays at the version that it was rolled back to.
    Held(Option<Available>),
    /// The cluster has no repositories.
    NoRepositories,
    /// A repository has not been fetched yet.
    Loading,
    /// No repository offers a matching version, for this reason.
    Unavailable(String),
}

impl Selections {
    /// Records the result for this generation of a Package.
    pub(crate) fn report(&self, package: &ObjectMeta, selection: Selection) {
        let name = package.name.clone().unwrap_or_default();
        let result = (identity(package), selection);
        let mut state = self.state();
        if state.results.get(&name).map(|(known, _)| known) != Some(&result) {
            state.results.insert(name.clone(), (result, Instant::now()));
            state.unread.insert(name);
            self.0.changed.notify_one();
        }
    }

    /// The result for this generation of a Package.
    pub(crate) fn get(&self, package: &ObjectMeta) -> Selection {
        let state = self.state();
        let result = package
            .name
            .as_ref()
            .and_then(|name| state.results.get(name));
        match result {
            Some(((of, selection), _)) if *of == identity(package) => selection.clone(),
            _ => Selection::Pending,
        }
    }

    /// How long ago the package's result changed.
    pub(super) fn age(&self, package: &str) -> Duration {
        self.state()
            .results
            .get(package)
            .map_or(Duration::ZERO, |(_, at)| at.elapsed())
    }

    /// Drops the result of a Package that is gone.
    pub(crate) fn forget(&self, package: &str) {
        self.state().results.remove(package);
    }

    /// Waits for new results and returns the names of their packages.
    pub(super) async fn changed(&self) -> BTreeSet<String> {
        self.0.changed.notified().await;
        std::mem::take(&mut self.state().unread)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn identity(package: &ObjectMeta) -> Identity {
    (package.uid.clone(), package.generation)
}
