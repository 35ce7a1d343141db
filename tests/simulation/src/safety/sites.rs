//! The two repositories: indexes in memory, served by a transport that can be down.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use async_trait::async_trait;
use bytes::Bytes;
use jiff::Timestamp;
use kubepkg_repo::{IndexBuilder, Response, Transport, TransportError};
use serde_json::json;

use super::catalog::Known;

/// Clones share their state.
#[derive(Clone, Default)]
pub(super) struct Sites(Arc<Mutex<BTreeMap<String, Site>>>);

#[derive(Default)]
pub(super) struct Site {
    pub(super) releases: BTreeSet<Known>,
    pub(super) is_down: bool,
    index: Bytes,
}

pub(super) fn url(repository: &str) -> String {
    format!("https://{repository}.example.org/index.yaml")
}

impl Sites {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Site>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Changes a repository, and writes its index again if its releases changed.
    pub(super) fn change(
        &self,
        repository: &str,
        now: Timestamp,
        change: impl FnOnce(&mut Site),
    ) -> Result<(), TransportError> {
        let mut sites = self.lock();
        let site = sites.entry(url(repository)).or_default();
        let before = site.releases.clone();
        change(site);
        if site.index.is_empty() || site.releases != before {
            let mut builder = IndexBuilder::default();
            for release in &site.releases {
                let source = json!({"metadata": {"name": release.package}, "spec": release.spec()});
                builder.insert(repository, serde_json::from_value(source)?)?;
            }
            site.index = builder.build(now, None)?.into();
        }
        Ok(())
    }

    pub(super) fn releases(&self, repository: &str) -> BTreeSet<Known> {
        let sites = self.lock();
        let site = sites.get(&url(repository));
        site.map(|site| site.releases.clone()).unwrap_or_default()
    }
}

#[async_trait]
impl Transport for Sites {
    async fn get(&self, url: &str, _: u64, _: Option<&str>) -> Result<Response, TransportError> {
        match self.lock().get(url) {
            None => Ok(Response::NotFound),
            Some(site) if site.is_down => Err("connection refused".into()),
            Some(site) => Ok(Response::found(site.index.clone(), None)),
        }
    }
}
