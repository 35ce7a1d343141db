//! The packages around one package: those that it shares objects with, its members, and who leads it.

use std::collections::BTreeMap;
use std::time::Duration;

use kubepkg_plan::{MemberState, Terms};

use super::graph::{Graph, Link};
use super::node::{Node, Presence};

/// The packages that `name` requires or is required by, in any version that may run.
pub(crate) fn related<'a>(graph: &'a Graph, name: &str) -> Vec<&'a Node> {
    let Some(node) = graph.node(name) else {
        return Vec::new();
    };
    let deployed = node
        .deployed
        .iter()
        .flat_map(|revision| node.requirements_of(revision));
    let required = deployed
        .chain(node.requirements())
        .flat_map(|need| graph.candidates(need));
    let all = required.chain(graph.dependents(node));
    all.filter(|other| other.name() != name).collect()
}

/// What the packages that `name` requires by name run, transitively.
pub(crate) fn members(graph: &Graph, name: &str) -> BTreeMap<String, MemberState> {
    let mut members = BTreeMap::new();
    let mut open = graph.node(name).map(Node::requirements).unwrap_or_default();
    while let Some(need) = open.pop() {
        let member = graph
            .node(&need.package)
            .filter(|member| member.name() != name);
        if let Some((member, running)) = member.and_then(|member| Some((member, member.applied()?)))
        {
            let state = running.as_member(Terms::of(&member.spec));
            if members.insert(need.package.clone(), state).is_none() {
                open.extend(member.requirements_of(running));
            }
        }
    }
    members
}

/// The leader of the intent that changes `name`, and whether it keeps the package from starting a revision.
pub(crate) fn leader<'a>(graph: &'a Graph, name: &str) -> Option<(&'a str, bool)> {
    let mut leaders = graph.linked(Link::Leads, name).into_iter();
    let leader = leaders.find(|leader| leader.presence == Presence::Wanted)?;
    Some((leader.name(), leader.led.as_ref()?.frozen.contains(name)))
}

/// Whether a requirer that would shape `name` has only just been requested, and lacks other members so far.
pub(crate) fn awaits_requirer(graph: &Graph, name: &str, patience: Duration) -> bool {
    graph
        .linked(Link::Shapes, name)
        .into_iter()
        .any(|requirer| {
            requirer
                .heading_since
                .is_some_and(|since| since.elapsed() < patience)
                && requirer.is_moving()
                && !requirer.is_held
                && !graph.is_admitted(requirer)
        })
}
