//! Whether a package's requirements are met.
//!
//! A new revision needs them Ready. A package that runs needs them only installed, so that it stays Ready while they upgrade.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use kubepkg_api::conflict::Party;
use kubepkg_api::{DependencyStatus, PackageReason, Requirement, UNVERSIONED};

use super::super::report::{Next, Report, Settled};
use super::graph::Graph;
use super::node::{Declared, Node, Presence};

/// How often discovery is repeated for a missing API. CRDs are watched; this is for aggregated APIs.
const API_POLL: Duration = Duration::from_secs(15);

/// What a required package must be.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Level {
    Ready,
    Installed,
}

/// A requirement that no package meets. Discovery can still meet one on an API.
pub(crate) struct Unmet {
    /// `<group>/<version>` of an `api:` capability.
    pub(crate) api: Option<String>,
    message: String,
    is_cycle: bool,
    /// A package that could meet it is on its way to being ready.
    pub(crate) is_coming: bool,
}

/// The unmet requirements of a variant of the package `name`; without `declared`, as its PackageSource has them.
pub(crate) fn unmet(
    graph: &Graph,
    name: &str,
    declared: Option<&Declared>,
    variant: &str,
    level: Level,
) -> Vec<Unmet> {
    let Some(node) = graph.node(name) else {
        return Vec::new();
    };
    let unmet = node
        .requirements_in(
            declared.or(node.offer.as_ref().map(|offer| &offer.declared)),
            variant,
        )
        .into_iter()
        .filter_map(|requirement| {
            let mut why = check(graph, node, requirement, level).err()?;
            // Packages that wait for each other would wait forever, so a requirement that only orders gives way.
            let only_orders = check(graph, node, requirement, Level::Installed).is_ok();
            let cycle = cycle(
                graph,
                node,
                requirement,
                if only_orders {
                    Level::Ready
                } else {
                    Level::Installed
                },
            );
            match &cycle {
                Some(_) if only_orders => return None,
                Some(cycle) => {
                    why = format!(
                        "dependency cycle {}; add one of them to spec.ignoreDependencies",
                        cycle.join(" -> ")
                    );
                }
                None => {}
            }
            Some(Unmet {
                api: requirement
                    .capability
                    .strip_prefix("api:")
                    .map(str::to_owned),
                message: format!("{requirement}: {why}"),
                is_cycle: cycle.is_some(),
                is_coming: cycle.is_none()
                    && graph.candidates(requirement).iter().any(|c| c.is_coming()),
            })
        });
    unmet.collect()
}

/// The report on unmet requirements, if there are any.
pub(crate) fn report(unmet: &[Unmet]) -> Option<Settled> {
    let messages: Vec<&str> = unmet.iter().map(|u| u.message.as_str()).collect();
    (!unmet.is_empty()).then(|| Settled {
        report: Report {
            reason: PackageReason::RequirementsNotMet,
            message: messages.join("; "),
            next: if unmet.iter().any(|u| u.is_cycle) {
                Next::Person
            } else {
                Next::Operator
            },
            retry: None,
        },
        look_again: unmet.iter().any(|u| u.api.is_some()).then_some(API_POLL),
    })
}

/// The required packages and whether each is ready. Absent optional ones are left out.
pub(crate) fn dependencies(graph: &Graph, name: &str) -> BTreeMap<String, DependencyStatus> {
    let mut all = BTreeMap::new();
    for requirement in graph.node(name).map(Node::requirements).unwrap_or_default() {
        let required = graph.node(&requirement.package);
        if !requirement.package.is_empty() && (required.is_some() || !requirement.optional) {
            let status = all
                .entry(requirement.package.clone())
                .or_insert(DependencyStatus { ready: true });
            status.ready &=
                required.is_some_and(|required| meets(required, requirement, Level::Ready).is_ok());
        }
    }
    all
}

/// Why no package meets a requirement of `node`.
fn check(
    graph: &Graph,
    node: &Node,
    requirement: &Requirement,
    level: Level,
) -> Result<(), String> {
    let candidates = graph.candidates(requirement);
    let is_absent = candidates.iter().all(|c| c.presence == Presence::Deleting);
    let is_own = node
        .chosen()
        .is_some_and(|own| own.provides.contains(&requirement.capability));
    if is_own || (requirement.optional && (is_absent || level == Level::Installed)) {
        return Ok(());
    }
    if !requirement.package.is_empty() {
        return meets(
            candidates.first().ok_or("not installed")?,
            requirement,
            level,
        );
    }
    if candidates
        .iter()
        .any(|c| meets(c, requirement, level).is_ok())
    {
        return Ok(());
    }
    let names: Vec<&str> = candidates.iter().map(|c| c.name()).collect();
    Err(if is_absent {
        "no installed package provides it".to_owned()
    } else {
        format!("provider not ready ({})", names.join(", "))
    })
}

fn meets(candidate: &Node, requirement: &Requirement, level: Level) -> Result<(), String> {
    if candidate.presence == Presence::Deleting {
        return Err("being removed".to_owned());
    }
    let applied = candidate.applied().ok_or("not ready")?;
    let provides = candidate
        .declared_by(applied)
        .map_or(&[][..], |declared| &declared.provides);
    if !requirement.package.is_empty() {
        let version = if applied.version.is_empty() {
            UNVERSIONED
        } else {
            &applied.version
        };
        if !requirement
            .accepts(version)
            .map_err(|error| error.to_string())?
        {
            return Err(format!(
                "installed version {version} does not satisfy {}",
                requirement.version
            ));
        }
        if !requirement.variant.is_empty() && requirement.variant != applied.variant {
            return Err(format!("installed variant is {}", applied.variant));
        }
    }
    let offers = Party::new(candidate.name(), provides, &[]).offers(requirement.target());
    (offers && (level == Level::Installed || candidate.is_ready()))
        .then_some(())
        .ok_or_else(|| "not ready".to_owned())
}

/// The shortest chain of requirements unmet at `level` that leads from `start`, through `first`, back to `start`.
fn cycle<'a>(
    graph: &'a Graph,
    start: &'a Node,
    first: &'a Requirement,
    level: Level,
) -> Option<Vec<&'a str>> {
    let mut open = VecDeque::from([(vec![start.name()], first)]);
    let mut seen = BTreeSet::new();
    while let Some((path, requirement)) = open.pop_front() {
        let candidates = graph.candidates(requirement);
        // One of several providers may still become ready, so that is no proof of a deadlock.
        if level == Level::Installed && candidates.len() > 1 {
            continue;
        }
        for node in candidates
            .into_iter()
            .filter(|node| seen.insert(node.name()))
        {
            let path = [&path[..], &[node.name()]].concat();
            if node.name() == start.name() {
                return Some(path);
            }
            // A package that is being applied has passed its own check.
            if !node.is_ready() && !node.is_in_flight() {
                let unmet = node
                    .requirements()
                    .into_iter()
                    .filter(|r| check(graph, node, r, level).is_err());
                open.extend(unmet.map(|r| (path.clone(), r)));
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use kubepkg_api::Phase;
    use serde_json::{Value, json};

    use super::super::fixture::{State::*, graph, revision};
    use super::*;

    fn message(graph: &Graph, name: &str, fields: &Value, level: Level) -> String {
        let unmet = unmet(
            graph,
            name,
            revision(Phase::Applying, fields).source.as_ref(),
            "default",
            level,
        );
        report(&unmet)
            .map(|settled| settled.report.message)
            .unwrap_or_default()
    }

    #[test]
    fn new_revisions_need_requirements_ready_and_running_packages_need_them_installed() {
        // State of db, the requirement, why a new revision waits, and whether a running package stays Ready.
        for (state, requirement, why, stays_ready) in [
            (Ready, json!({ "package": "db", "version": "^1" }), "", true),
            (
                Ready,
                json!({ "package": "db", "version": "^2" }),
                "package db ^2: installed version 1.0.0 does not satisfy ^2",
                false,
            ),
            (
                Ready,
                json!({ "package": "db", "variant": "ha" }),
                "package db variant ha: installed variant is default",
                false,
            ),
            (
                Ready,
                json!({ "package": "sql" }),
                "package sql: not installed",
                false,
            ),
            (Ready, json!({ "package": "ignored" }), "", true),
            (Ready, json!({ "capability": "ignored" }), "", true),
            (
                Ready,
                json!({ "package": "other", "optional": true }),
                "",
                true,
            ),
            (Ready, json!({ "capability": "sql" }), "", true),
            (Ready, json!({ "capability": "db" }), "", true),
            (Ready, json!({ "capability": "own" }), "", true),
            (
                Ready,
                json!({ "capability": "cni" }),
                "capability cni: no installed package provides it",
                false,
            ),
            (
                New,
                json!({ "package": "db", "optional": true }),
                "package db: not ready",
                true,
            ),
            (
                Installing,
                json!({ "capability": "sql" }),
                "capability sql: provider not ready (db)",
                false,
            ),
            (
                Upgrading,
                json!({ "package": "db" }),
                "package db: not ready",
                true,
            ),
            (
                Deleting,
                json!({ "package": "db" }),
                "package db: being removed",
                false,
            ),
            (
                Deleting,
                json!({ "capability": "sql", "optional": true }),
                "",
                true,
            ),
        ] {
            let app = json!({ "requires": [requirement], "provides": ["own"], "ignoreDependencies": ["ignored"] });
            let graph = graph([
                ("db", state, json!({ "provides": ["sql"] })),
                ("app", New, app.clone()),
            ]);
            assert_eq!(message(&graph, "app", &app, Level::Ready), why);
            assert_eq!(
                message(&graph, "app", &app, Level::Installed).is_empty(),
                stays_ready,
                "{app}"
            );
        }
    }

    #[test]
    fn a_cycle_is_reported_unless_a_requirement_in_it_only_orders() {
        let needs =
            |name, optional| json!({ "requires": [{ "package": name, "optional": optional }] });
        let messages = |state, optional| {
            let all = [
                ("a", state, needs("b", optional)),
                ("b", state, needs("c", false)),
                ("c", state, needs("a", false)),
            ];
            let graph = graph(all.clone());
            all.map(|(name, _, fields)| message(&graph, name, &fields, Level::Ready))
        };
        assert!(messages(New, false)[1].contains("dependency cycle b -> c -> a -> b"));
        assert_eq!(
            messages(New, true),
            ["", "package c: not ready", "package a: not ready"]
        );
        assert_eq!(messages(Upgrading, false), ["", "", ""]);
    }
}
