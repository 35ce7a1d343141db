//! Decides whether the operator is stuck, for the liveness probe.
//!
//! An API server that refuses connections or returns errors does not count: a restart would not help.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use kube::Client;
use tokio::time::Instant;

/// No reconcile waits for a workload, and a fetch gives up after five minutes.
const MAX_RECONCILE: Duration = Duration::from_mins(15);
/// API requests in a row that may time out.
const MAX_TIMEOUTS: u32 = 2;

#[derive(Default)]
pub(crate) struct Health {
    timeouts: AtomicU32,
    reconciling: Mutex<BTreeMap<String, Instant>>,
}

impl Health {
    /// The client with its timeouts counted here.
    pub(crate) fn observe(self: &Arc<Self>, client: Client) -> Client {
        let (health, namespace) = (Arc::clone(self), client.default_namespace().to_owned());
        let service = tower::service_fn(move |request| {
            let (health, client) = (Arc::clone(&health), client.clone());
            async move {
                let response = client.send(request).await;
                health.requested(response.as_ref().is_err_and(kubepkg_connect::is_timeout));
                response
            }
        });
        Client::new(service, namespace)
    }

    fn requested(&self, timed_out: bool) {
        if timed_out {
            self.timeouts.fetch_add(1, Ordering::Relaxed);
        } else {
            self.timeouts.store(0, Ordering::Relaxed);
        }
    }

    pub(crate) fn started(&self, package: &str) {
        self.reconciling()
            .insert(package.to_owned(), Instant::now());
    }

    pub(crate) fn finished(&self, package: &str) {
        self.reconciling().remove(package);
    }

    /// Why the operator should be restarted.
    pub(crate) fn problem(&self) -> Option<String> {
        let timeouts = self.timeouts.load(Ordering::Relaxed);
        if timeouts > MAX_TIMEOUTS {
            return Some(format!("the last {timeouts} API requests timed out"));
        }
        let reconciling = self.reconciling();
        let (package, since) = reconciling
            .iter()
            .find(|(_, since)| since.elapsed() > MAX_RECONCILE)?;
        Some(format!(
            "package {package} has been reconciling for {} s",
            since.elapsed().as_secs()
        ))
    }

    fn reconciling(&self) -> MutexGuard<'_, BTreeMap<String, Instant>> {
        self.reconciling
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_reconcile_that_never_returns_is_a_problem() {
        let health = Health::default();
        health.started("web");
        tokio::time::advance(MAX_RECONCILE).await;
        assert_eq!(health.problem(), None);
        tokio::time::advance(Duration::from_secs(1)).await;
        assert_eq!(
            health.problem().unwrap(),
            "package web has been reconciling for 901 s"
        );
        health.finished("web");
        assert_eq!(health.problem(), None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_api_server_is_a_problem_until_it_responds() {
        let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let mut config = kube::Config::new(
            format!("http://{}", silent.local_addr().unwrap())
                .parse()
                .unwrap(),
        );
        config.connect_timeout = None;
        let health = Arc::new(Health::default());
        let client = health.observe(kubepkg_connect::client(config).unwrap());
        for _ in 0..3 {
            assert_eq!(health.problem(), None);
            client.apiserver_version().await.unwrap_err();
        }
        assert_eq!(
            health.problem().unwrap(),
            "the last 3 API requests timed out"
        );
        health.requested(false);
        assert_eq!(health.problem(), None);
    }
}
