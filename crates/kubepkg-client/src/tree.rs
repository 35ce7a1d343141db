//! A tree of packages and objects, and the tree of what requires a package.

use std::collections::{BTreeMap, BTreeSet};

use kubepkg_api::Requirement;
use serde::Serialize;

use crate::inventory::{Inventory, dependency_reason};

/// Packages below this depth are not expanded.
pub(crate) const MAX_DEPTH: usize = 32;

/// One line of a tree.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Node {
    /// `Package`, `Capability`, `Component`, `Condition`, or the kind of a Kubernetes object.
    pub kind: String,
    /// Its name, with the namespace if it has one.
    pub name: String,
    /// Whether it is ready, if that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ready: Option<bool>,
    /// Its state.
    pub message: String,
    /// It reports a fault, not merely work in progress.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub root_cause: bool,
    /// The last log lines of a failed container.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub log: Vec<String>,
    /// The nodes below it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub children: Vec<Node>,
}

impl Node {
    pub(crate) fn new(
        kind: &str,
        name: &str,
        ready: Option<bool>,
        message: impl Into<String>,
    ) -> Self {
        Self {
            kind: kind.to_owned(),
            name: name.to_owned(),
            ready,
            message: message.into(),
            ..Self::default()
        }
    }

    /// The root causes at and below this node.
    pub fn causes(&self) -> Vec<&Node> {
        self.root_cause
            .then_some(self)
            .into_iter()
            .chain(self.children.iter().flat_map(Self::causes))
            .collect()
    }
}

impl Inventory {
    /// Why a package is installed: its requirers, theirs, and so on. `None` if it is not installed.
    pub fn why(&self, name: &str) -> Option<Node> {
        requirers(self, &self.requirers(), name, None, 0, &mut BTreeSet::new())
    }
}

fn requirers<'a>(
    view: &'a Inventory,
    all: &BTreeMap<&'a str, Vec<(&'a str, Requirement)>>,
    name: &'a str,
    link: Option<String>,
    depth: usize,
    seen: &mut BTreeSet<&'a str>,
) -> Option<Node> {
    let is_requested = dependency_reason(view.packages.get(name)?).is_none();
    let mut children = Vec::new();
    let expand = depth < MAX_DEPTH && seen.insert(name);
    for (requirer, need) in all.get(name).into_iter().flatten().filter(|_| expand) {
        children.extend(requirers(
            view,
            all,
            requirer,
            Some(format!("requires {need}")),
            depth + 1,
            seen,
        ));
    }
    let role = if is_requested {
        Some("requested")
    } else {
        (expand && children.is_empty()).then_some("no longer required")
    };
    let parts: Vec<_> = [view.installed_version(name), link, role.map(str::to_owned)]
        .into_iter()
        .flatten()
        .collect();
    Some(Node {
        children,
        ..Node::new("Package", name, None, parts.join(", "))
    })
}
