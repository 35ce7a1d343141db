//! Who may own a CRD.
//!
//! The `kubepkg.dev/owned-by` annotation names the owner. Until the CRD exists and has it, the revision that lists the CRD
//! is the claim.

use kubepkg_api::{PackageReason, keys};

use super::super::report::{Next, Settled};
use super::graph::{Graph, Link};
use super::node::{Declared, Node, Presence};

/// Why the package `name` cannot take `crd`, which is annotated for `owner`.
pub(crate) fn check(graph: &Graph, name: &str, crd: &str, owner: Option<&str>) -> Option<Settled> {
    let blocked = |owner: &str, next, advice: &str| {
        let message = format!("CRD {crd} is owned by package {owner}{advice}");
        let mut settled = Settled::stalled(PackageReason::CRDOwnershipConflict, message);
        settled.report.next = next;
        Some(settled)
    };
    let lists = |declared: &Declared| declared.crds.iter().any(|listed| listed == crd);
    let held_by = |holder: &Node| {
        if holder.presence == Presence::Deleting {
            blocked(holder.name(), Next::Operator, ", which is being removed")
        } else if holder.chosen().is_none_or(lists) {
            blocked(
                holder.name(),
                Next::Person,
                "; remove that package, or upgrade it to a version that does not list the CRD",
            )
        } else if holder.is_in_flight() && holder.installed().last().is_some_and(lists) {
            blocked(
                holder.name(),
                Next::Operator,
                " until its current revision finishes",
            )
        } else {
            None
        }
    };
    match owner.map(|owner| (owner, graph.node(owner))) {
        Some((owner, _)) if owner == name => None,
        Some((_, Some(holder))) => held_by(holder),
        // It may belong to an operator that serves another API group.
        Some((owner, None)) => {
            let advice = format!(
                ", which does not exist in this API group; to release it, run `kubectl annotate crd {crd} {}-`",
                keys::OWNED_BY
            );
            blocked(owner, Next::Person, &advice)
        }
        None => {
            let others = graph.linked(Link::ListsCrd, crd).into_iter();
            others
                .filter(|other| other.name() != name && other.installed().any(lists))
                .find_map(held_by)
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::fixture::{State::*, graph, source};
    use super::*;

    #[test]
    fn a_crd_moves_only_when_its_owner_no_longer_lists_it() {
        let (lists, drops) = (json!({ "crds": ["as.b.c"] }), json!({}));
        for (state, next_source, owner, blocked) in [
            (Ready, Some(&lists), Some("old"), true),
            (Ready, Some(&drops), Some("old"), false),
            (Ready, None, Some("old"), true),
            (Ready, Some(&lists), Some("new"), false),
            (Ready, Some(&drops), Some("unknown"), true),
            (Installing, Some(&lists), None, true),
            (Installing, Some(&drops), None, true),
            (Deleting, Some(&lists), None, true),
            (New, Some(&lists), None, false),
        ] {
            let mut graph = graph([("old", state, lists.clone()), ("new", New, lists.clone())]);
            graph.update("old", |node| {
                node.set_source(next_source.map(source).as_ref());
            });
            assert_eq!(
                check(&graph, "new", "as.b.c", owner).is_some(),
                blocked,
                "{next_source:?} {owner:?}"
            );
        }
    }
}
