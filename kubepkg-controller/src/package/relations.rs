//! Rules that involve more than one package: requirements, shaping, conflicts and CRD ownership.
//!
//! The watches and the passes keep a [`Graph`] of all packages, and the rules are pure functions of it. The graph is a
//! cache: a restarted operator rebuilds it from the API server.

pub(super) mod conflicts;
#[cfg(test)]
mod fixture;
mod graph;
pub(super) mod neighbours;
mod node;
pub(super) mod ownership;
pub(super) mod removal;
pub(super) mod requirements;
pub(super) mod selection;

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use tokio::sync::Notify;

pub(super) use graph::{Graph, Link, names};
pub(super) use node::{Basis, Node, Offer};

/// The graph, shared by the watches and all passes.
#[derive(Default)]
pub(super) struct Relations {
    graph: Mutex<Graph>,
    woken: Notify,
}

impl Relations {
    /// Reads or changes the graph atomically.
    pub(super) fn with<T>(&self, access: impl FnOnce(&mut Graph) -> T) -> T {
        let mut graph = self.graph.lock().unwrap_or_else(PoisonError::into_inner);
        let result = access(&mut graph);
        if !graph.due.is_empty() {
            self.woken.notify_one();
        }
        result
    }

    /// Schedules a pass of every package.
    pub(super) fn wake_all(&self) {
        self.with(Graph::wake_all);
    }

    /// Schedules a pass of these packages.
    pub(super) fn wake(&self, names: impl IntoIterator<Item = String>) {
        self.with(|graph| graph.due.extend(names));
    }

    /// Waits until changes concern some packages, and returns their names.
    pub(super) async fn due(&self) -> BTreeSet<String> {
        self.woken.notified().await;
        self.with(|graph| std::mem::take(&mut graph.due))
    }

    /// Those among `names` whose source is not hand-written.
    pub(super) fn selected(&self, mut names: BTreeSet<String>) -> BTreeSet<String> {
        self.with(|graph| names.retain(|name| graph.node(name).is_some_and(Node::is_selected)));
        names
    }
}
