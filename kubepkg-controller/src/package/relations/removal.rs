//! Packages that are deleted together are uninstalled in reverse dependency order.

use std::collections::BTreeSet;
use std::time::Duration;

use super::super::report::Settled;
use super::graph::Graph;
use super::node::{Node, Presence};

/// How long a deleted package waits for its dependents to be deleted too: `kubectl delete` sends one request at a time.
const GRACE: Duration = Duration::from_secs(5);

/// What the package `name`, deleted `elapsed` ago, waits for before it is uninstalled.
pub(crate) fn wait(graph: &Graph, name: &str, elapsed: Duration) -> Option<Settled> {
    let node = graph
        .node(name)
        .filter(|node| !node.deployed.is_empty() || node.reported.is_some())?;
    let (deleted, staying): (Vec<_>, Vec<_>) =
        users(graph, node).partition(|user| user.presence == Presence::Deleting);
    if let Some(user) = deleted
        .into_iter()
        .find(|user| !waits_for(graph, user, name))
    {
        let message = format!(
            "waiting for dependent package {} to be removed; to stop waiting, add the requirement to its spec.ignoreDependencies",
            user.name()
        );
        return Some(Settled {
            look_again: None,
            ..Settled::progressing(message, Duration::ZERO)
        });
    }
    let left = GRACE.checked_sub(elapsed).filter(|left| !left.is_zero())?;
    Some(Settled::progressing(
        format!(
            "about to be removed; still required by {}",
            staying.first()?.name()
        ),
        left,
    ))
}

/// The installed packages that require `node`.
fn users<'a>(graph: &'a Graph, node: &'a Node) -> impl Iterator<Item = &'a Node> {
    graph.dependents(node).filter(|user| {
        let requirements = user
            .deployed
            .iter()
            .flat_map(|revision| user.requirements_of(revision));
        let mut required = requirements.flat_map(|requirement| graph.candidates(requirement));
        // After a deletion in the foreground and a restart, only the status remembers.
        let mut reported = user
            .reported
            .iter()
            .flatten()
            .filter(|_| user.deployed.is_empty());
        user.name() != node.name()
            && (required.any(|candidate| candidate.name() == node.name())
                || reported.any(|name| name == node.name()))
    })
}

/// Whether the removal of `node` would wait for that of `name`, directly or not.
fn waits_for(graph: &Graph, node: &Node, name: &str) -> bool {
    let (mut open, mut seen) = (vec![node], BTreeSet::new());
    while let Some(node) = open.pop() {
        open.extend(
            users(graph, node)
                .filter(|user| user.presence == Presence::Deleting && seen.insert(user.name())),
        );
    }
    seen.contains(name)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::fixture::{State::*, graph};
    use super::*;

    #[test]
    fn waits_for_deleted_dependents_and_briefly_for_others_but_never_in_a_cycle() {
        for (app, db_requires, waits) in [
            (Deleting, json!([]), [true, true]),
            (Ready, json!([]), [true, false]),
            (New, json!([]), [false, false]),
            (Deleting, json!([{ "package": "app" }]), [false, false]),
        ] {
            let graph = graph([
                (
                    "db",
                    Deleting,
                    json!({ "provides": ["sql"], "requires": db_requires }),
                ),
                ("app", app, json!({ "requires": [{ "capability": "sql" }] })),
            ]);
            assert_eq!(
                [Duration::ZERO, GRACE].map(|elapsed| wait(&graph, "db", elapsed).is_some()),
                waits
            );
        }
    }
}
