//! The hub: the Cluster and PackageSet reconcilers.
//!
//! One loop watches the hub's own objects and writes their status. Each member has a loop of its own that watches the
//! member and writes to it, so a member that hangs delays no other. Both kinds of loop only carry out what three pure
//! functions decide from the shared picture of the fleet: one for a Cluster, one for a PackageSet, and one for the
//! next write to a member.
//!
//! A set's status is a write-ahead record: a member is written to only after the stored status names it. So the
//! limits of a rollout and the list of members to clean up survive a crash or a partition.

mod cluster;
mod context;
mod coordinator;
mod fleet;
mod member;
mod pace;
mod rollout;
#[cfg(test)]
mod scenarios;
mod session;
mod target;
mod writes;

use std::sync::Arc;

use futures::StreamExt;
use futures::channel::mpsc;
use kube::{Client, Config};
use kubepkg_api::ApiGroup;

use context::Context;
pub use context::Telemetry;
use coordinator::Coordinator;

/// The Cluster and PackageSet reconcilers of one API group.
pub struct Hub(Context);

impl std::fmt::Debug for Hub {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Hub")
            .field("group", &self.0.group)
            .finish_non_exhaustive()
    }
}

impl Hub {
    /// A hub on the cluster of `client`. Members must serve the same group.
    pub fn new(client: Client, group: ApiGroup) -> Self {
        Self(Context::new(client, group))
    }

    /// Replaces how a client is made from a member's configuration, for example to use a tunnel.
    #[must_use]
    pub fn connector(
        mut self,
        connect: impl Fn(Config) -> Result<Client, kube::Error> + Send + Sync + 'static,
    ) -> Self {
        self.0.connect = Box::new(connect);
        self
    }

    /// Reports reachability and rollout state to `telemetry`.
    #[must_use]
    pub fn telemetry(mut self, telemetry: Arc<dyn Telemetry>) -> Self {
        self.0.telemetry = telemetry;
        self
    }

    /// Runs until `shutdown` resolves. Stopping is safe at any point.
    pub async fn run(self, shutdown: impl Future<Output = ()>) {
        let (start, members) = mpsc::unbounded();
        tokio::select! {
            biased;
            () = shutdown => {}
            () = Box::pin(Coordinator::new(Arc::new(self.0), start).run()) => {}
            () = members.for_each_concurrent(None, std::convert::identity) => {}
        }
    }
}
