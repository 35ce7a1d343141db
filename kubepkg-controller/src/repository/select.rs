//! Keeps a snapshot of the cluster, writes the PackageSources that `decide` asks for, and reports each result to the
//! Package controller.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::stream::BoxStream;
use futures::{FutureExt as _, StreamExt, stream};
use kube::api::{Patch, PatchParams, PostParams};
use kube::core::DeserializeGuard;
use kube::runtime::watcher::Event;
use kube::{Resource, ResourceExt};
use kubepkg_api::v1::{Package, PackageRevision, PackageSource, PackageStatus};
use kubepkg_api::{Guarded, chain};
use kubepkg_plan::{Snapshot, Supply};
use kubepkg_repo::Catalog;
use serde_json::json;
use tokio::sync::watch::Receiver;
use tokio::time::Instant;

use super::context::Context;
use super::decide::{Decision, decide};
use super::state::State;
use crate::package::Selection;

const RETRY: Duration = Duration::from_secs(5);
const SOON: Duration = Duration::from_millis(500);
/// How often discovery is repeated while a move depends on a served API.
const API_POLL: Duration = Duration::from_mins(1);
const PARALLEL_WRITES: usize = 8;
/// Selection looks at every package, so it rests this many times as long as it took.
const REST_FACTOR: u32 = 4;

/// A change of one object, or the beginning or end of a list.
enum Change {
    Package(Event<Guarded<Package>>),
    Source(Event<Guarded<PackageSource>>),
    Revision(Event<Guarded<PackageRevision>>),
}

struct Selector<'a> {
    context: &'a Context,
    view: Snapshot,
    /// The sources that exist but cannot be read; they count as hand-written.
    malformed: BTreeSet<String>,
    /// For each kind, whether it is completely listed.
    listed: [bool; 3],
    state: State,
    catalog: Catalog,
    discovered: Option<Instant>,
    /// For each Package that no index has a version for: its generation, and the demand for a refresh that it made.
    demands: BTreeMap<String, (Option<i64>, u64)>,
}

pub(super) async fn run(context: &Context, mut states: Receiver<State>) {
    let mut changes = changes(context);
    let mut selector = Selector {
        context,
        view: Snapshot::default(),
        malformed: BTreeSet::new(),
        listed: [false; 3],
        state: State::default(),
        catalog: Catalog::default(),
        discovered: None,
        demands: BTreeMap::new(),
    };
    let mut again = None;
    loop {
        let mut is_due = tokio::select! {
            // Repositories first, so that no Package selects from an outdated state.
            biased;
            Ok(()) = states.changed() => {
                states.mark_changed();
                true
            }
            Some(change) = changes.next() => selector.apply(change),
            () = tokio::time::sleep_until(again.unwrap_or_else(Instant::now)), if again.is_some() => true,
            else => return,
        };
        while let Some(Some(change)) = changes.next().now_or_never() {
            is_due |= selector.apply(change);
        }
        if states.has_changed().unwrap_or_default() {
            selector.state = states.borrow_and_update().clone();
            selector.catalog = selector.state.catalog(context.loader.admission().clone());
            is_due = true;
        }
        if is_due {
            let is_known = selector.listed == [true; 3] && selector.state.listed;
            again = if is_known {
                selector.select().await.map(|delay| Instant::now() + delay)
            } else {
                None
            };
        }
    }
}

fn changes(context: &Context) -> BoxStream<'static, Box<Change>> {
    let packages = context.watch().map(Change::Package);
    let sources = context.watch().map(Change::Source);
    let revisions = context.watch().map(Change::Revision);
    stream::select(revisions, stream::select(sources, packages))
        .map(Box::new)
        .boxed()
}

fn version(object: &impl Resource) -> u64 {
    object
        .resource_version()
        .and_then(|text| text.parse().ok())
        .unwrap_or_default()
}

impl Selector<'_> {
    /// Takes in a change, and returns whether it can affect a selection.
    fn apply(&mut self, change: Box<Change>) -> bool {
        let view = &mut self.view;
        match *change {
            Change::Package(Event::Init) => (self.listed[0], view.packages) = Default::default(),
            Change::Source(Event::Init) => {
                (self.listed[1], view.sources, self.malformed) = Default::default();
            }
            Change::Revision(Event::Init) => (self.listed[2], view.revisions) = Default::default(),
            Change::Package(Event::InitDone) => self.listed[0] = true,
            Change::Source(Event::InitDone) => self.listed[1] = true,
            Change::Revision(Event::InitDone) => self.listed[2] = true,
            Change::Package(
                Event::Apply(DeserializeGuard(Ok(package)))
                | Event::InitApply(DeserializeGuard(Ok(package))),
            ) => return self.set_package(package),
            Change::Package(Event::Apply(gone) | Event::InitApply(gone) | Event::Delete(gone)) => {
                view.packages.remove(&gone.name_any());
                self.context.selections.forget(&gone.name_any());
            }
            Change::Source(
                Event::Apply(DeserializeGuard(Ok(source)))
                | Event::InitApply(DeserializeGuard(Ok(source))),
            ) => return self.set_source(source),
            Change::Source(Event::Apply(malformed) | Event::InitApply(malformed)) => {
                view.sources.remove(&malformed.name_any());
                self.malformed.insert(malformed.name_any());
            }
            Change::Source(Event::Delete(gone)) => {
                view.sources.remove(&gone.name_any());
                self.malformed.remove(&gone.name_any());
            }
            Change::Revision(Event::Apply(revision) | Event::InitApply(revision)) => {
                revision
                    .0
                    .iter()
                    .for_each(|revision| self.set_revision(revision));
            }
            Change::Revision(Event::Delete(revision)) => revision.0.iter().for_each(|gone| {
                let all = view.revisions.entry(gone.spec.package.clone()).or_default();
                all.retain(|r| u64::try_from(gone.spec.revision) != Ok(r.number));
                view.revisions.retain(|_, all| !all.is_empty());
            }),
        }
        true
    }

    /// Keeps only what selection needs, and nothing that is older than this controller's own write.
    fn set_package(&mut self, mut package: Package) -> bool {
        let mut status = PackageStatus::default();
        status.variant = package.status.take().unwrap_or_default().variant;
        package.status = Some(status);
        package
            .spec
            .components
            .values_mut()
            .for_each(|component| component.values = None);
        let known = self.view.packages.get_mut(&package.name_any());
        if let Some(known) = known {
            if version(known) > version(&package) {
                return false;
            }
            known.metadata.resource_version = package.resource_version();
            if *known == package {
                return false;
            }
        }
        self.view.packages.insert(package.name_any(), package);
        true
    }

    fn set_source(&mut self, mut source: PackageSource) -> bool {
        (source.status, source.metadata.managed_fields) = (None, None);
        self.malformed.remove(&source.name_any());
        if let Some(known) = self.view.sources.get_mut(&source.name_any()) {
            if version(known) > version(&source) {
                return false;
            }
            known.metadata.resource_version = source.resource_version();
            if *known == source {
                return false;
            }
        }
        self.view.sources.insert(source.name_any(), source);
        true
    }

    /// Keeps the revisions since the last one that a person or the offer brought about successfully.
    fn set_revision(&mut self, revision: &PackageRevision) {
        self.view.insert_revision(revision);
        if let Some(all) = self.view.revisions.get_mut(&revision.spec.package) {
            let owner = all.last().and_then(|newest| newest.owner.clone());
            let is_single = all.iter().all(|r| r.owner == owner);
            let success = all.iter().rposition(|r| r.is_good() && !r.is_recovery());
            all.drain(..success.filter(|_| is_single).unwrap_or(0));
        }
    }

    /// Selects for every Package, and returns when to do so again without a change.
    async fn select(&mut self) -> Option<Duration> {
        let started = Instant::now();
        let (mut decisions, needs_apis) = self.decisions();
        let rest = started.elapsed() * REST_FACTOR;
        if needs_apis && self.discovered.is_none_or(|at| at.elapsed() >= RETRY) {
            if let Err(error) = self.discover().await {
                tracing::warn!(error = chain(&error), "failed to discover the served APIs");
            }
            decisions = self.decisions().0;
        }
        self.demand_refresh(&mut decisions);
        // All moves are announced before the first is written, so that none starts before the others are known.
        let (writes, others): (Vec<_>, Vec<_>) = decisions
            .into_iter()
            .partition(|(_, d)| d.source.is_some() || d.constraint.is_some());
        for (name, decision) in writes.iter().chain(&others) {
            self.report(name, decision.selection.clone());
        }
        let results = stream::iter(writes).map(|(name, decision)| self.write(name, decision));
        let results: Vec<_> = results.buffered(PARALLEL_WRITES).collect().await;
        let mut again = needs_apis.then_some(API_POLL);
        for (name, package, source) in results {
            if let Some(package) = package {
                self.set_package(package);
            }
            match source {
                Ok(None) => {}
                Ok(Some(source)) => {
                    self.set_source(source);
                }
                // The snapshot is behind.
                Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => {
                    again = Some(SOON);
                }
                Err(error) => {
                    let message =
                        format!("failed to write PackageSource {name}: {}", chain(&error));
                    self.context.count_error();
                    tracing::warn!(package = name, "{message}");
                    self.report(&name, Selection::Unavailable(message));
                    again = again.into_iter().chain([RETRY]).min();
                }
            }
        }
        if rest >= Duration::from_millis(1) {
            tokio::time::sleep(rest).await;
        }
        again
    }

    /// Has the indexes refreshed once for each request that they cannot meet, since it may be for a new release. An
    /// installed package waits for that instead of being reported as stalled.
    fn demand_refresh(&mut self, decisions: &mut [(String, Decision)]) {
        let mut earlier = std::mem::take(&mut self.demands);
        for (name, decision) in decisions {
            let (Selection::Unavailable(_), Some(package)) =
                (&decision.selection, self.view.packages.get(name))
            else {
                continue;
            };
            let generation = package.metadata.generation;
            let known = earlier
                .remove(name)
                .filter(|(known, _)| *known == generation);
            let demand = known.map_or_else(|| self.context.demand.raise(), |(_, demand)| demand);
            self.demands.insert(name.clone(), (generation, demand));
            let mut answered = self
                .state
                .subscriptions
                .values()
                .filter_map(|own| own.answered);
            if self.view.sources.contains_key(name) && answered.any(|answered| answered < demand) {
                decision.selection = Selection::Loading;
            }
        }
    }

    /// The decision for each Package, and whether one depends on the served APIs.
    fn decisions(&self) -> (Vec<(String, Decision)>, bool) {
        let outages = self.state.outages();
        let supply = Supply::new(&self.view, Some(&self.catalog), &outages);
        let forecast = supply.forecast();
        let needs_apis = forecast.values().any(|selection| selection.needs_apis);
        let decisions = forecast
            .into_iter()
            .filter(|(name, _)| !self.malformed.contains(*name))
            .filter_map(|(name, selection)| {
                let package = self.view.packages.get(name)?;
                Some((
                    name.to_owned(),
                    decide(
                        &supply,
                        &self.state,
                        package,
                        selection,
                        &self.context.group,
                    ),
                ))
            });
        (decisions.collect(), needs_apis)
    }

    async fn discover(&mut self) -> Result<(), kube::Error> {
        self.discovered = Some(Instant::now());
        let groups = self.context.client.list_api_groups().await?.groups;
        self.view.served = groups
            .into_iter()
            .flat_map(|group| group.versions)
            .map(|version| version.group_version)
            .collect();
        Ok(())
    }

    fn report(&self, name: &str, selection: Selection) {
        if let Some(package) = self.view.packages.get(name) {
            self.context.selections.report(&package.metadata, selection);
        }
    }

    /// Every request fails if someone else wrote the object first, so a hand-written source is never replaced.
    async fn write(
        &self,
        name: String,
        decision: Decision,
    ) -> (
        String,
        Option<Package>,
        Result<Option<PackageSource>, kube::Error>,
    ) {
        let mut package = None;
        if let Some(constraint) = decision.constraint {
            let version = self
                .view
                .packages
                .get(&name)
                .and_then(ResourceExt::resource_version);
            let patch = Patch::Merge(
                json!({ "metadata": { "resourceVersion": version }, "spec": { "version": constraint } }),
            );
            match self
                .context
                .api::<Package>()
                .patch(&name, &PatchParams::default(), &patch)
                .await
            {
                Ok(mut patched) => {
                    patched.metadata.managed_fields = None;
                    self.context
                        .selections
                        .report(&patched.metadata, decision.selection);
                    package = Some(patched);
                }
                Err(error) => return (name, None, Err(error)),
            }
        }
        let Some(source) = decision.source else {
            return (name, package, Ok(None));
        };
        let (api, params) = (self.context.api::<PackageSource>(), PostParams::default());
        let written = match source.metadata.resource_version {
            Some(_) => api.replace(&name, &params, &source).await,
            None => api.create(&params, &source).await,
        };
        if written.is_ok() {
            tracing::info!(
                package = name,
                version = source.spec.version,
                build = source.spec.build,
                "selected a version"
            );
        }
        (name, package, written.map(Some))
    }
}
