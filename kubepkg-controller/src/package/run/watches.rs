//! Watches Packages, PackageSources, revisions and the metadata of CRDs. Their events update the cache and the graph,
//! and queue jobs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::BoxStream;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::PartialObjectMeta;
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Api, Resource, ResourceExt as _};
use kubepkg_api::v1::{Package, PackageRevision, PackageSource};
use kubepkg_api::{Guarded, chain, keys};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::super::cache::Store;
use super::super::context::Context;
use super::queue::{Job, Queue};
use super::source_status;

/// How long discovery may lag behind a change of a CRD.
const DISCOVERY_LAG: Duration = Duration::from_secs(1);

type Crd = PartialObjectMeta<CustomResourceDefinition>;

pub(super) struct Change<K> {
    name: String,
    /// `None` if it was deleted.
    object: Option<Box<K>>,
    /// More than its status changed.
    is_edit: bool,
}

impl<K: Resource + serde::Serialize> Change<Guarded<K>> {
    fn store_in(&mut self, store: &mut Store) {
        store.set(
            &self.name,
            self.object
                .as_mut()
                .map(|object| object.0.as_mut().map_err(drop)),
        );
    }
}

pub(super) enum Event {
    Package(Change<Guarded<Package>>),
    Source(Change<Guarded<PackageSource>>),
    Revision(Change<Guarded<PackageRevision>>),
    Crd(Change<Crd>),
    /// A list is complete.
    Synced,
}

pub(super) struct Watches<'a> {
    ctx: &'a Context,
    packages: Watch<Guarded<Package>>,
    sources: Watch<Guarded<PackageSource>>,
    revisions: Watch<Guarded<PackageRevision>>,
    crds: Watch<Crd>,
    /// The CRD watch starts when the first package needs it.
    needs_crds: bool,
    source_patches: BTreeMap<String, Value>,
}

impl<'a> Watches<'a> {
    pub(super) fn new(ctx: &'a Context) -> Self {
        Self {
            ctx,
            packages: Watch::new(ctx.api()),
            sources: Watch::new(ctx.api()),
            revisions: Watch::new(ctx.api()),
            crds: Watch::new(Api::all(ctx.client.clone())),
            needs_crds: false,
            source_patches: BTreeMap::new(),
        }
    }

    /// Whether the graph has every package.
    pub(super) fn is_synced(&self) -> bool {
        self.packages.is_synced && self.sources.is_synced
    }

    /// Whether the job is for a Package that exists.
    pub(super) fn is_package(&self, job: &Job) -> bool {
        matches!(job, Job::Package(name) if self.packages.known.contains_key(name) || self.ctx.relations.with(|graph| graph.node(name).is_some()))
    }

    /// The status patch that a PackageSource needs.
    pub(super) fn source_patch(&self, name: &str) -> Option<Value> {
        self.source_patches.get(name).cloned()
    }

    /// Waits for the next event. Cancel safe.
    pub(super) async fn next(&mut self) -> Event {
        self.needs_crds = self.needs_crds || self.ctx.relations.with(|graph| graph.uses_crds());
        let event = tokio::select! {
            biased;
            change = self.revisions.next() => change.map(Event::Revision),
            change = self.sources.next() => change.map(Event::Source),
            change = self.packages.next() => change.map(Event::Package),
            change = self.crds.next(), if self.needs_crds => change.map(Event::Crd),
        };
        event.unwrap_or(Event::Synced)
    }

    fn cache(&self, event: &mut Event) {
        let mut cache = self.ctx.cache.lock();
        match event {
            Event::Package(change) => change.store_in(&mut cache.packages),
            Event::Source(change) => change.store_in(&mut cache.sources),
            Event::Revision(change) => change.store_in(&mut cache.revisions),
            Event::Synced => cache.is_synced = self.is_synced() && self.revisions.is_synced,
            Event::Crd(_) => {}
        }
    }

    pub(super) fn apply(&mut self, mut event: Event, queue: &mut Queue) {
        self.cache(&mut event);
        let relations = &self.ctx.relations;
        match event {
            Event::Package(Change {
                name,
                object,
                is_edit,
            }) => {
                // Adding the finalizer needs no second pass, but its removal by someone else does.
                let is_edit = is_edit
                    || object.as_ref().is_some_and(|object| {
                        object
                            .finalizers()
                            .iter()
                            .all(|f| f != keys::CLEANUP_FINALIZER)
                    });
                // A malformed Package keeps its place in the graph; its pass reports it.
                if let Ok(package) = object.map(|object| object.0.map_err(drop)).transpose() {
                    relations.with(|graph| {
                        graph.update(&name, |node| node.set_package(package.as_ref()));
                    });
                }
                if is_edit {
                    if relations
                        .with(|graph| graph.node(&name).is_some_and(|node| node.led.is_some()))
                    {
                        queue.add(Job::Intent(name.clone()));
                    }
                    queue.add(Job::Package(name));
                }
            }
            Event::Source(Change {
                name,
                object,
                is_edit,
            }) => {
                let source = object.and_then(|object| object.0.ok());
                relations
                    .with(|graph| graph.update(&name, |node| node.set_source(source.as_ref())));
                self.source_patches.remove(&name);
                if let Some(patch) =
                    source.and_then(|source| source_status::patch(&source, self.ctx.now()))
                {
                    self.source_patches.insert(name.clone(), patch);
                    queue.add(Job::Source(name.clone()));
                }
                let job = Job::Package(name);
                if is_edit && self.is_package(&job) {
                    queue.add(job);
                }
            }
            Event::Crd(Change { name, object, .. }) => {
                for package in relations
                    .with(|graph| graph.set_crd(&name, object.as_ref().map(|crd| &crd.metadata)))
                {
                    queue.add(Job::Package(package.clone()));
                    queue.add_after(Job::Package(package), DISCOVERY_LAG);
                }
            }
            Event::Revision(_) | Event::Synced => {}
        }
    }
}

/// A watch that keeps a hash of each object, not the object.
struct Watch<K> {
    events: BoxStream<'static, watcher::Result<watcher::Event<K>>>,
    known: BTreeMap<String, u64>,
    /// The known objects that the list in progress has not shown yet.
    unlisted: BTreeSet<String>,
    /// Deletions that are yet to be reported.
    deleted: BTreeSet<String>,
    is_synced: bool,
}

impl<K: Resource + Clone + Debug + DeserializeOwned + Send + 'static> Watch<K> {
    fn new(api: Api<K>) -> Self {
        Self {
            events: watcher(api, watcher::Config::default())
                .default_backoff()
                .boxed(),
            known: BTreeMap::new(),
            unlisted: BTreeSet::new(),
            deleted: BTreeSet::new(),
            is_synced: false,
        }
    }

    /// The next change; `None` at the end of a list.
    async fn next(&mut self) -> Option<Change<K>> {
        loop {
            if let Some(name) = self.deleted.pop_first() {
                self.known.remove(&name);
                return Some(Change {
                    name,
                    object: None,
                    is_edit: true,
                });
            }
            match self.events.next().await {
                Some(Ok(watcher::Event::Init)) => {
                    self.unlisted = self.known.keys().cloned().collect();
                }
                Some(Ok(watcher::Event::InitApply(object) | watcher::Event::Apply(object))) => {
                    return Some(self.seen(object));
                }
                Some(Ok(watcher::Event::Delete(object))) => {
                    self.deleted.extend([object.name_any()]);
                }
                Some(Ok(watcher::Event::InitDone)) => {
                    self.deleted.append(&mut self.unlisted);
                    self.is_synced = true;
                    return None;
                }
                Some(Err(error)) => {
                    tracing::warn!(error = %chain(&error), "watch failed; retrying");
                }
                None => std::future::pending().await,
            }
        }
    }

    fn seen(&mut self, object: K) -> Change<K> {
        let (name, meta) = (object.name_any(), object.meta());
        let mut hasher = DefaultHasher::new();
        (
            &meta.uid,
            meta.generation,
            &meta.labels,
            &meta.annotations,
            meta.deletion_timestamp.is_some(),
        )
            .hash(&mut hasher);
        let hash = hasher.finish();
        self.unlisted.remove(&name);
        let is_edit = self.known.insert(name.clone(), hash) != Some(hash);
        Change {
            name,
            object: Some(Box::new(object)),
            is_edit,
        }
    }
}
