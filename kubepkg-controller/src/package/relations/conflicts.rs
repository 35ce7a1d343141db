//! Conflicts with installed packages. A package is installed from its first revision until its removal is complete.

use std::collections::BTreeMap;

use kubepkg_api::conflict::Party;
use kubepkg_api::{PackageReason, PackageSourceSpec};

use super::super::report::{Next, Settled};
use super::graph::Graph;
use super::node::Presence;

/// Why `wanted` cannot be installed as the package `name`.
pub(crate) fn check(graph: &Graph, name: &str, wanted: &PackageSourceSpec) -> Option<Settled> {
    let party = Party::of(name, wanted);
    let mut found = BTreeMap::new();
    let mut next = Next::Operator;
    for other in graph.rivals(name, wanted) {
        let versions = other
            .installed()
            .map(|declared| Party::of(other.name(), declared));
        let mut versions = versions.chain([Party::new(other.name(), &[], &[])]);
        if let Some(conflict) = versions.find_map(|version| party.conflict_with(&version)) {
            found.insert(other.name(), conflict.to_string());
            let resolves = other.chosen().is_some_and(|chosen| {
                party
                    .conflict_with(&Party::of(other.name(), chosen))
                    .is_none()
            });
            if other.presence == Presence::Wanted && !resolves {
                next = Next::Person;
            }
        }
    }
    let (names, reasons): (Vec<_>, Vec<_>) = found.into_iter().unzip();
    let advice = if next == Next::Person {
        "remove one of the packages"
    } else {
        "waiting for its upgrade or removal"
    };
    let message = format!(
        "conflicts with installed {} ({}); {advice}",
        names.join(", "),
        reasons.join("; ")
    );
    let mut settled = Settled::stalled(PackageReason::Conflict, message);
    settled.report.next = next;
    (!names.is_empty()).then_some(settled)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::fixture::{State::*, graph, source};
    use super::*;

    #[test]
    fn only_installed_packages_block_in_either_direction() {
        let exclusive = json!({ "provides": ["cni"], "conflicts": ["cni"] });
        for (a, b) in [
            (json!({ "conflicts": ["b"] }), json!({})),
            (json!({}), json!({ "conflicts": ["a"] })),
            (exclusive.clone(), json!({ "provides": ["cni"] })),
            (exclusive.clone(), exclusive),
        ] {
            for (state, next) in [
                (New, None),
                (Installing, Some(Next::Person)),
                (Ready, Some(Next::Person)),
                (Deleting, Some(Next::Operator)),
            ] {
                let graph = graph([("a", state, a.clone()), ("b", New, b.clone())]);
                assert_eq!(
                    check(&graph, "b", &source(&b).spec).map(|s| s.report.next),
                    next
                );
                assert_eq!(check(&graph, "a", &source(&a).spec), None);
            }
        }
    }

    #[test]
    fn a_source_that_is_not_applied_blocks_only_its_own_package() {
        let mut graph = graph([("a", Ready, json!({})), ("b", Ready, json!({}))]);
        let next = source(&json!({ "conflicts": ["b"] }));
        graph.update("a", |node| node.set_source(Some(&next)));
        assert!(check(&graph, "a", &next.spec).is_some());
        assert_eq!(check(&graph, "b", &source(&json!({})).spec), None);
    }
}
