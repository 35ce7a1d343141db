//! All packages, indexed by what they declare, so that a change wakes only the packages that it concerns.

use std::collections::{BTreeMap, BTreeSet};

use kube::api::ObjectMeta;
use kubepkg_api::conflict::Party;
use kubepkg_api::shape::{Member, Shape, shapes};
use kubepkg_api::{PackageSourceSpec, Requirement, keys};

use tokio::time::Instant;

use super::node::{Node, Presence};

/// How a package refers to a name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Link {
    Provides,
    Requires,
    /// Requires an `api:` capability of this API group.
    RequiresGroup,
    Shapes,
    /// Its newest revision was shaped by this package.
    ShapedBy,
    Conflicts,
    ListsCrd,
    /// Runs this release, as `namespace/name`.
    Runs,
    /// Was rolled back with this package.
    Follows,
    /// Leads an intent that changes this package.
    Leads,
}

/// All packages, and the owners of CRDs.
#[derive(Default)]
pub(crate) struct Graph {
    nodes: BTreeMap<String, Node>,
    /// Link, target and package.
    links: BTreeSet<(Link, String, String)>,
    /// The owner of every CRD as last watched. Only a hint: writes are based on fresh reads.
    pub(crate) crds: BTreeMap<String, Option<String>>,
    /// The group versions that passes have found to be served.
    served: BTreeSet<String>,
    /// Packages that need a pass.
    pub(crate) due: BTreeSet<String>,
}

impl Graph {
    /// The package of this name, if its Package exists.
    pub(crate) fn node(&self, name: &str) -> Option<&Node> {
        self.nodes
            .get(name)
            .filter(|node| node.presence != Presence::Absent)
    }

    pub(crate) fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.nodes
            .values()
            .filter(|node| node.presence != Presence::Absent)
    }

    /// The packages whose chosen or installed version has this link, in any variant; by name.
    pub(crate) fn linked(&self, link: Link, target: &str) -> Vec<&Node> {
        let all = self
            .links_from(link, target)
            .take_while(|(_, found, _)| found == target);
        all.filter_map(|(_, _, name)| self.node(name)).collect()
    }

    fn links_from(
        &self,
        link: Link,
        target: &str,
    ) -> impl Iterator<Item = &(Link, String, String)> {
        self.links
            .range((link, target.to_owned(), String::new())..)
            .take_while(move |(found, ..)| *found == link)
    }

    /// The packages that could meet a requirement.
    pub(crate) fn candidates(&self, requirement: &Requirement) -> Vec<&Node> {
        if requirement.package.is_empty() {
            self.linked(Link::Provides, &requirement.capability)
        } else {
            self.node(&requirement.package).into_iter().collect()
        }
    }

    /// Whether any package lists a CRD or requires an API.
    pub(crate) fn uses_crds(&self) -> bool {
        [Link::ListsCrd, Link::RequiresGroup]
            .into_iter()
            .any(|link| self.links_from(link, "").next().is_some())
    }

    pub(crate) fn names(&self) -> BTreeSet<String> {
        self.nodes.keys().cloned().collect()
    }

    pub(crate) fn wake_all(&mut self) {
        self.due = names(self.nodes());
    }

    /// Changes one package and marks the others that the change concerns as due.
    pub(crate) fn update(&mut self, name: &str, change: impl FnOnce(&mut Node)) {
        let node = self.nodes.entry(name.to_owned()).or_default();
        let before = node.clone();
        change(node);
        let is_held = self.is_held(name);
        let node = self.nodes.entry(name.to_owned()).or_default();
        node.is_held = is_held;
        let is_redirected = before.presence != node.presence || before.chosen() != node.chosen();
        if is_redirected {
            node.heading_since = Some(Instant::now());
        }
        let restructured = is_redirected
            || before.spec != node.spec
            || before.deployed != node.deployed
            || before.last_shape() != node.last_shape()
            || before.is_held != is_held
            || before.led != node.led;
        let modernised = before.is_legacy() && !node.is_legacy();
        let changed = restructured
            || modernised
            || before.is_ready() != node.is_ready()
            || before.is_coming() != node.is_coming();
        let links = changed.then(|| (links(&before), links(node)));
        let has_new_intent = before.led != node.led;
        if node.meta.uid.is_none() && node.offer.is_none() && node.deployed.is_empty() {
            self.nodes.remove(name);
        }
        let Some((old, new)) = links else {
            return;
        };
        for (link, target) in old.difference(&new) {
            self.links.remove(&(*link, target.clone(), name.to_owned()));
        }
        for (link, target) in new.difference(&old) {
            self.links.insert((*link, target.clone(), name.to_owned()));
        }
        let mut due = BTreeSet::new();
        for (link, target) in old.union(&new) {
            due.extend(match link {
                Link::Shapes if modernised => names(self.node(target)),
                Link::Leads if has_new_intent => names(self.node(target)),
                _ if restructured => self.neighbours(*link, target),
                Link::Provides => names(self.linked(Link::Requires, target)),
                _ => continue,
            });
        }
        if old != new || self.node(name).is_some_and(|node| node.spec != before.spec) {
            due.extend(self.waiting_behind(name));
        }
        due.remove(name);
        // A requirer may be admitted to its move, or no longer be, because of this package.
        let takes_part = |name: &str| {
            self.node(name)
                .is_some_and(|node| node.requirements().iter().any(|r| r.is_shaping()))
        };
        let reshapes = restructured
            && (old
                .union(&new)
                .any(|(link, _)| matches!(link, Link::Shapes | Link::ShapedBy))
                || [Link::Shapes, Link::ShapedBy]
                    .iter()
                    .any(|link| !self.linked(*link, name).is_empty())
                || due.iter().any(|other| takes_part(other)));
        self.due.extend(due);
        if reshapes {
            self.reshape();
        }
        for follower in names(self.linked(Link::Follows, name)) {
            if self
                .node(&follower)
                .is_some_and(|node| node.is_held != self.is_held(&follower))
            {
                self.update(&follower, keep);
                self.due.insert(follower);
            }
        }
    }

    fn is_held(&self, name: &str) -> bool {
        let hold = self.node(name).and_then(Node::hold);
        hold.is_some_and(|hold| hold.lasts(name, |name| self.node(name).map(Node::stands)))
    }

    /// Whether a package may move to its source, so that it passes that version's variants and values.
    pub(crate) fn is_admitted(&self, node: &Node) -> bool {
        let Some(source) = node
            .accepted()
            .filter(|_| !node.is_held && !node.spec.suspend)
        else {
            return false;
        };
        let party = Party::of(node.name(), source);
        let is_present = |need: &&Requirement| {
            let api = need.capability.strip_prefix("api:");
            need.optional
                || api.is_some_and(|api| self.served.contains(api))
                || self
                    .candidates(need)
                    .iter()
                    .any(|other| other.presence == Presence::Wanted)
        };
        node.requirements().iter().all(is_present)
            && self.rivals(node.name(), source).all(|other| {
                let theirs = other.chosen().map(|chosen| Party::of(other.name(), chosen));
                theirs.is_none_or(|theirs| party.conflict_with(&theirs).is_none())
            })
    }

    /// The installed packages that a source may conflict with, in either direction.
    pub(crate) fn rivals<'a>(
        &'a self,
        name: &'a str,
        source: &'a PackageSourceSpec,
    ) -> impl Iterator<Item = &'a Node> {
        let excluded = source
            .conflicts
            .iter()
            .flat_map(|entry| self.linked(Link::Provides, entry));
        let provided = source.provides.iter().map(String::as_str).chain([name]);
        let excluding = provided.flat_map(|entry| self.linked(Link::Conflicts, entry));
        excluded
            .chain(excluding)
            .filter(|other| !other.deployed.is_empty())
    }

    /// Takes in whether a group version is served.
    pub(crate) fn set_served(&mut self, api: &str, is_served: bool) {
        let has_changed = if is_served {
            self.served.insert(api.to_owned())
        } else {
            self.served.remove(api)
        };
        if has_changed {
            self.reshape();
        }
    }

    /// The packages at the other end of a link.
    fn neighbours(&self, link: Link, target: &str) -> BTreeSet<String> {
        let linked = |link| self.linked(link, target).into_iter();
        match link {
            Link::Provides => names(linked(Link::Requires).chain(linked(Link::Conflicts))),
            Link::Requires => {
                names(linked(Link::Provides).filter(|node| node.presence == Presence::Deleting))
            }
            Link::Conflicts => names(linked(Link::Provides)),
            Link::ListsCrd => names(linked(Link::ListsCrd)),
            Link::Shapes
            | Link::ShapedBy
            | Link::RequiresGroup
            | Link::Runs
            | Link::Follows
            | Link::Leads => BTreeSet::new(),
        }
    }

    /// The unready packages that require `name`, directly or not. A new link may have closed or opened a cycle of them.
    fn waiting_behind(&self, name: &str) -> BTreeSet<String> {
        let mut found = BTreeSet::new();
        let mut open: Vec<&Node> = self.node(name).into_iter().collect();
        while let Some(node) = open.pop() {
            let waiting = self.dependents(node).filter(|d| !d.is_ready());
            open.extend(waiting.filter(|d| found.insert(d.name().to_owned())));
        }
        found
    }

    /// The packages that require `node` or one of its capabilities, in any variant. May repeat a package.
    pub(crate) fn dependents<'a>(&'a self, node: &'a Node) -> impl Iterator<Item = &'a Node> {
        let provided = node
            .installed()
            .chain(node.chosen())
            .flat_map(|d| &d.provides);
        provided
            .map(String::as_str)
            .chain([node.name()])
            .flat_map(|name| self.linked(Link::Requires, name))
    }

    /// Recomputes the shapes of the packages that take part in shaping.
    fn reshape(&mut self) {
        let links = self
            .links_from(Link::Shapes, "")
            .chain(self.links_from(Link::ShapedBy, ""));
        let involved: BTreeSet<&String> = links.flat_map(|(_, to, from)| [to, from]).collect();
        let mut shapes = shapes(involved.into_iter().filter_map(|name| {
            let node = self
                .node(name)
                .filter(|node| node.presence == Presence::Wanted)?;
            let member = Member::of(name, &node.spec, node.chosen()?)
                .running(node.applied().map_or("", |r| &r.variant))
                .keeping(node.last_shape());
            Some(if self.is_admitted(node) {
                member
            } else {
                member.staying_at(node.running_variant())
            })
        }));
        for (name, node) in &mut self.nodes {
            let shape = shapes
                .remove(name)
                .filter(|shape| *shape != Ok(Shape::of(&node.spec)));
            if node.shape != shape {
                node.shape = shape;
                self.due.insert(name.clone());
            }
        }
    }

    /// Takes in a changed or deleted CRD. Returns the packages that should check their `api:` requirements again.
    pub(crate) fn set_crd(&mut self, name: &str, meta: Option<&ObjectMeta>) -> BTreeSet<String> {
        let owner = meta.map(|meta| {
            meta.annotations
                .as_ref()
                .and_then(|all| all.get(keys::OWNED_BY))
                .cloned()
        });
        let before = match &owner {
            Some(owner) => self.crds.insert(name.to_owned(), owner.clone()),
            None => self.crds.remove(name),
        };
        if before != owner {
            let mut due = names(self.linked(Link::ListsCrd, name));
            due.extend(before.flatten());
            due.remove(&owner.flatten().unwrap_or_default());
            self.due.extend(due);
        }
        let group = name.split_once('.').map_or("", |(_, group)| group);
        names(
            self.linked(Link::RequiresGroup, group)
                .into_iter()
                .filter(|node| meta.is_none() || !node.is_ready()),
        )
    }
}

pub(crate) fn names<'a>(nodes: impl IntoIterator<Item = &'a Node>) -> BTreeSet<String> {
    nodes
        .into_iter()
        .map(|node| node.name().to_owned())
        .collect()
}

fn keep(_: &mut Node) {}

fn links(node: &Node) -> BTreeSet<(Link, String)> {
    if node.presence == Presence::Absent {
        return BTreeSet::new();
    }
    let mut links = BTreeSet::from([(Link::Provides, node.name().to_owned())]);
    let shapers = node.last_shape().into_iter().flat_map(BTreeMap::keys);
    links.extend(shapers.map(|requirer| (Link::ShapedBy, requirer.clone())));
    let releases = node.deployed.iter().flat_map(|revision| &revision.releases);
    links.extend(releases.map(|(namespace, name)| (Link::Runs, format!("{namespace}/{name}"))));
    links.extend(node.hold().map(|hold| (Link::Follows, hold.leader.clone())));
    let led = node.led.iter().flat_map(|led| &led.packages);
    links.extend(led.map(|package| (Link::Leads, package.clone())));
    let reported = node
        .reported
        .iter()
        .flatten()
        .filter(|_| node.presence == Presence::Deleting);
    links.extend(reported.map(|package| (Link::Requires, package.clone())));
    for declared in node.installed().chain(node.chosen()) {
        for (link, targets) in [
            (Link::Provides, &declared.provides),
            (Link::Conflicts, &declared.conflicts),
            (Link::ListsCrd, &declared.crds),
        ] {
            links.extend(targets.iter().map(|target| (link, target.clone())));
        }
        for requirement in declared
            .variants
            .iter()
            .flat_map(|variant| &variant.requires)
        {
            links.insert((Link::Requires, requirement.target().to_owned()));
            if requirement.is_shaping() {
                links.insert((Link::Shapes, requirement.package.clone()));
            }
            let api = requirement
                .capability
                .strip_prefix("api:")
                .and_then(|api| api.split_once('/'));
            links.extend(api.map(|(group, _)| (Link::RequiresGroup, group.to_owned())));
        }
    }
    links
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::fixture::{State::*, graph, put};

    #[test]
    fn a_change_wakes_only_the_packages_it_concerns() {
        let cilium = json!({ "provides": ["cni"], "requires": [{ "package": "base" }] });
        let mut graph = graph([
            ("base", Ready, json!({})),
            ("cilium", Installing, cilium.clone()),
            ("app", New, json!({ "requires": [{ "capability": "cni" }] })),
            ("rival", New, json!({ "conflicts": ["cilium"] })),
            (
                "unrelated",
                New,
                json!({ "requires": [{ "package": "base" }] }),
            ),
        ]);
        put(&mut graph, "cilium", Ready, &cilium);
        assert_eq!(
            Vec::from_iter(std::mem::take(&mut graph.due)),
            ["app", "rival"]
        );
        put(&mut graph, "cilium", Ready, &cilium);
        assert!(graph.due.is_empty());
    }

    #[test]
    fn a_requirer_keeps_shaping_while_its_source_is_missing() {
        let mut graph = graph([
            ("db", Ready, json!({})),
            (
                "app",
                Ready,
                json!({ "requires": [{ "package": "db", "variant": "ha" }] }),
            ),
        ]);
        graph.update("app", |node| node.set_source(None));
        assert_eq!(
            graph
                .node("db")
                .unwrap()
                .shape
                .clone()
                .unwrap()
                .unwrap()
                .variant(),
            "ha"
        );
        // No revision of db has recorded the shape, so there is none to keep.
        graph.update("app", |node| node.set_package(None));
        assert_eq!(graph.node("db").unwrap().shape, None);
        assert!(graph.due.contains("db"));
    }
}
