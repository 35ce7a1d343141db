//! The status of a package as a tree: its requirements, its components, and their unready objects down to the cause.

mod object;
mod pod;

use std::collections::{BTreeMap, BTreeSet};

use futures::{FutureExt as _, StreamExt as _};
use kubepkg_api::v1::Package;
use kubepkg_api::{Component, Requirement, chain, keys};
use kubepkg_backend::Redactor;
use kubepkg_helm::{Helm, HelmOptions, HookPhase, OperationError, Reading, ReleaseStatus};

use crate::cluster::{Cluster, platform};
use crate::error::ClientError;
use crate::goal::{is_ready, ready, said};
use crate::inventory::Inventory;
use crate::tree::{MAX_DEPTH, Node};

/// Components inspected at once.
const CONCURRENCY: usize = 4;

/// The state of a pre-upgrade hook without a release.
const NOT_RUNNING: &str = "is not running";

impl Cluster {
    /// The status tree of a package. Whatever cannot be read, such as a release for lack of permission, is reported
    /// in its node.
    ///
    /// # Errors
    /// [`ClientError::NoPackage`] or [`ClientError::Request`].
    pub async fn status(&self, name: &str) -> Result<Node, ClientError> {
        let (view, _) = self.inventory().await?;
        if !view.packages.contains_key(name) {
            return Err(ClientError::NoPackage(name.to_owned()));
        }
        let helm = Helm::new(self.client(), HelmOptions::default());
        let mut seen = BTreeSet::new();
        let mut tree = requirements(&view, name, 0, &mut seen);
        attach(&mut tree, &mut inspect(self, &helm, &view, &seen).await);
        Ok(tree)
    }

    /// The status of the cluster: how many packages are ready, and the tree of each one that is not, or that has something to report.
    ///
    /// # Errors
    /// [`ClientError::Request`].
    pub async fn overview(&self) -> Result<Node, ClientError> {
        let (view, warnings) = self.inventory().await?;
        let (helm, names) = (
            Helm::new(self.client(), HelmOptions::default()),
            view.packages.keys().map(String::as_str).collect::<Vec<_>>(),
        );
        let mut children = pending(self, &helm, &view, &names).await;
        let ready: Vec<_> = view
            .packages
            .iter()
            .filter(|(_, package)| is_ready(package))
            .collect();
        let unexpanded = ready
            .iter()
            .map(|(name, _)| requirements(&view, name, MAX_DEPTH, &mut BTreeSet::new()));
        children.extend(unexpanded.filter(|node| !node.children.is_empty()));
        children.extend(
            warnings
                .iter()
                .map(|warning| Node::new("Warning", "unreadable", Some(false), warning)),
        );
        let message = format!("{} of {} packages are ready", ready.len(), names.len());
        let is_ready = ready.len() == names.len() && warnings.is_empty();
        Ok(Node {
            children,
            ..Node::new("Cluster", self.group().as_str(), Some(is_ready), message)
        })
    }
}

impl Inventory {
    /// The trees of what these packages require; without names, those of the packages that nothing requires.
    /// A package is expanded only once.
    pub fn requirement_trees(&self, names: &[&str]) -> Vec<Node> {
        fn prune(node: &mut Node) {
            node.children
                .retain(|child| matches!(child.kind.as_str(), "Package" | "Capability"));
            node.children.iter_mut().for_each(prune);
        }
        let all = self.requirers_first(self.packages.keys().map(String::as_str));
        let (mut seen, mut trees) = (BTreeSet::new(), Vec::new());
        for name in if names.is_empty() { &all } else { names } {
            if !names.is_empty() || !seen.contains(name) {
                trees.push(requirements(self, name, 0, &mut seen));
            }
        }
        trees.iter_mut().for_each(prune);
        trees
    }
}

/// The trees of the unready ones among `names`. Each package is expanded once, and ready ones are not inspected.
pub(crate) async fn pending(
    cluster: &Cluster,
    helm: &Helm,
    view: &Inventory,
    names: &[&str],
) -> Vec<Node> {
    let is_pending = |name: &&str| {
        view.packages
            .get(*name)
            .is_some_and(|package| !is_ready(package))
    };
    let mut names: Vec<&str> = names.iter().copied().filter(is_pending).collect();
    let requirers = view.requirers();
    names.sort_by_key(|name| requirers.get(name).map_or(0, Vec::len));
    let (mut seen, mut trees) = (BTreeSet::new(), Vec::new());
    for name in names {
        if !seen.contains(name) {
            trees.push(requirements(view, name, 0, &mut seen));
        }
    }
    seen.retain(is_pending);
    let mut components = inspect(cluster, helm, view, &seen).await;
    for tree in &mut trees {
        attach(tree, &mut components);
    }
    trees
}

fn requirements<'a>(
    view: &'a Inventory,
    name: &str,
    depth: usize,
    seen: &mut BTreeSet<&'a str>,
) -> Node {
    let Some((name, package)) = view.packages.get_key_value(name) else {
        return Node::new("Package", name, Some(false), "not installed");
    };
    let message = match &package.status {
        Some(status) if is_ready(package) => format!(
            "ready, version {}, revision {}",
            status.version, status.current_revision
        ),
        _ => ready(package)
            .filter(|condition| condition.status != "True")
            .map_or_else(|| "waiting for the operator".to_owned(), said),
    };
    let mut node = Node::new("Package", name, Some(is_ready(package)), message);
    let conditions = package.status.iter().flat_map(|status| &status.conditions);
    let notable = conditions.filter(|c| match c.type_.as_str() {
        keys::READY | keys::RECONCILING | keys::STALLED => false,
        keys::HEALTHY => c.status != "True",
        _ => c.status != "False",
    });
    node.children
        .extend(notable.map(|c| Node::new("Condition", &c.type_, None, &c.message)));
    let available = package
        .status
        .iter()
        .filter_map(|status| status.available.as_ref());
    node.children.extend(available.map(|a| {
        Node::new(
            "Available",
            &a.version,
            None,
            format!("held back: {}", a.held_by),
        )
    }));
    let retained = package
        .status
        .iter()
        .flat_map(|status| &status.retained_volumes);
    node.children
        .extend(retained.map(|volume| Node::new("Retained", volume, None, "no longer rendered")));
    if depth < MAX_DEPTH && seen.insert(name) {
        let mut needs = view
            .installed_variant(name)
            .map(kubepkg_api::Variant::requirements)
            .unwrap_or_default();
        // What it is waiting for may be needed only by its next version.
        let next: Vec<_> = view
            .installed_needs(name)
            .into_iter()
            .filter(|need| !needs.contains(need))
            .collect();
        needs.retain(|need| next.iter().all(|new| new.target() != need.target()));
        needs.extend(next);
        let needs = needs.iter().filter(|need| !package.spec.ignores(need));
        node.children
            .extend(needs.filter_map(|need| requirement(view, need, depth + 1, seen)));
    }
    node
}

fn requirement<'a>(
    view: &'a Inventory,
    need: &Requirement,
    depth: usize,
    seen: &mut BTreeSet<&'a str>,
) -> Option<Node> {
    if need.capability.is_empty() {
        return (!need.optional || view.is_installed(&need.package))
            .then(|| requirements(view, &need.package, depth, seen));
    }
    let providers = view
        .packages
        .keys()
        .filter(|name| view.provides(name, &need.capability));
    let children: Vec<_> = providers
        .map(|name| requirements(view, name, depth, seen))
        .collect();
    let (ready, message) = match &children[..] {
        _ if view.serves(&need.capability) => (true, "served"),
        [] if need.optional => return None,
        [] => (false, "no provider is installed"),
        providers
            if providers
                .iter()
                .any(|provider| provider.ready == Some(true)) =>
        {
            (true, "provided")
        }
        _ => (false, "no provider is ready"),
    };
    Some(Node {
        children,
        ..Node::new("Capability", &need.capability, Some(ready), message)
    })
}

/// Adds each package's components at its first occurrence.
fn attach(node: &mut Node, components: &mut BTreeMap<String, Vec<Node>>) {
    let own = if node.kind == "Package" {
        components.remove(&node.name)
    } else {
        None
    };
    for child in &mut node.children {
        attach(child, components);
    }
    node.children.extend(own.into_iter().flatten());
}

async fn inspect(
    cluster: &Cluster,
    helm: &Helm,
    view: &Inventory,
    names: &BTreeSet<&str>,
) -> BTreeMap<String, Vec<Node>> {
    let mut reads = Vec::new();
    for (name, package) in view
        .packages
        .iter()
        .filter(|(name, _)| names.contains(name.as_str()))
    {
        for one in view
            .installed_variant(name)
            .into_iter()
            .flat_map(|variant| &variant.components)
        {
            reads.push(async move { (name.clone(), component(helm, package, one).await) }.boxed());
        }
    }
    let mut results = futures::stream::iter(reads).buffered(CONCURRENCY);
    let mut components: BTreeMap<_, Vec<_>> = BTreeMap::new();
    while let Some((name, node)) = results.next().await {
        components.entry(name).or_default().extend(node);
    }
    let profile = tokio::sync::OnceCell::new();
    // Pods and hooks may print the values that they were given.
    for (name, nodes) in &mut components {
        if nodes.iter().any(|node| !node.children.is_empty())
            && let Some(package) = view.packages.get(name)
        {
            let platform = platform(profile.get_or_init(|| cluster.profile()).await);
            let secrets = kubepkg_controller::package::secret_values(
                &cluster.client(),
                &platform,
                &package.spec,
                view.installed_variant(name),
            )
            .await;
            redact(nodes, &secrets);
        }
    }
    components
}

fn redact(nodes: &mut [Node], secrets: &Redactor) {
    for node in nodes {
        for text in node.log.iter_mut().chain([&mut node.message]) {
            *text = secrets.redact(text);
        }
        redact(&mut node.children, secrets);
    }
}

/// `None` for a disabled component, and for a pre-upgrade hook that is not running and has not just failed.
async fn component(helm: &Helm, package: &Package, component: &Component) -> Option<Node> {
    component
        .install
        .as_ref()
        .filter(|_| package.spec.is_enabled(&component.name))?;
    let own = package
        .spec
        .components
        .get(&component.name)
        .cloned()
        .unwrap_or_default();
    let namespace = package.spec.namespace_of(component);
    let name = if own.release_name.is_empty() {
        component.release_name()?
    } else {
        &own.release_name
    };
    let (ready, state, mut children) = match release(helm, namespace, name, is_ready(package)).await
    {
        Ok(Some((status, children))) => (
            Some(status == ReleaseStatus::Deployed && children.is_empty()),
            format!("is {status}"),
            children,
        ),
        Ok(None) if component.is_hook() => (None, NOT_RUNNING.to_owned(), Vec::new()),
        Ok(None) => (None, "has no Helm record".to_owned(), Vec::new()),
        Err(error) => (
            None,
            format!("cannot be read: {}", chain(&error)),
            Vec::new(),
        ),
    };
    let history = package.status.iter().flat_map(|status| &status.history);
    if !is_ready(package)
        && let Some(newest) = history
            .filter_map(|entry| u64::try_from(entry.revision).ok())
            .max()
    {
        let placement = kubepkg_backend::Placement {
            namespace: namespace.to_owned(),
            release: name.to_owned(),
        };
        children
            .extend(pod::recorded(helm.cluster().client(), &placement, newest, &children).await);
    }
    if state == NOT_RUNNING && children.is_empty() {
        return None;
    }
    Some(Node {
        children,
        ..Node::new(
            "Component",
            &component.name,
            ready,
            format!("release {namespace}/{name} {state}"),
        )
    })
}

/// The status of a release with its unfinished hooks, or else its unready objects.
async fn release(
    helm: &Helm,
    namespace: &str,
    name: &str,
    package_ready: bool,
) -> Result<Option<(ReleaseStatus, Vec<Node>)>, OperationError> {
    let history = helm.history(namespace, name).await?;
    let Some((latest, earlier)) = history.split_last() else {
        return Ok(None);
    };
    let record = helm.get(namespace, name, Some(latest.revision)).await?;
    let hooks = match earlier.last() {
        // After a rollback, the hook that failed is in the previous record.
        Some(head)
            if !package_ready
                && head.status == ReleaseStatus::Failed
                && latest.status == ReleaseStatus::Deployed =>
        {
            helm.get(namespace, name, Some(head.revision)).await?.hooks
        }
        _ => record.hooks,
    };
    let mut nodes = Vec::new();
    for hook in hooks {
        if matches!(hook.last_run.phase, HookPhase::Failed | HookPhase::Running) {
            nodes.extend(object::unready(helm, namespace, &hook.manifest, Reading::Hook).await);
        }
    }
    if nodes.is_empty() {
        nodes = object::unready(helm, namespace, &record.manifest, Reading::ReleaseWithJobs).await;
    }
    Ok(Some((latest.status.clone(), nodes)))
}
