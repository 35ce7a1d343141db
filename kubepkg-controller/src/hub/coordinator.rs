//! The loop over the hub's own objects: keeps the picture of the fleet current, starts and stops the members'
//! loops, and writes what is decided for each Cluster and PackageSet.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use futures::channel::mpsc::UnboundedSender;
use futures::future::{BoxFuture, RemoteHandle, ready};
use futures::stream::BoxStream;
use futures::{FutureExt, StreamExt};
use jiff::Timestamp;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{ListParams, ObjectMeta, Patch, PatchParams, PostParams};
use kube::core::object::HasStatus;
use kube::runtime::{WatchStreamExt, watcher};
use kube::{Api, Resource, ResourceExt};
use kubepkg_api::v1::hub::{CLUSTER_FINALIZER, KEEP_PACKAGES, Set};
use kubepkg_api::v1::{Cluster, PackageSet, PackageSetSpec};
use kubepkg_api::{Guarded, Kind, chain, condition, keys};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use tokio::time::{Instant, sleep_until};

use super::context::{Context, cluster_uid, describe, timed};
use super::fleet::{Decision, Link, Member, is_older, keeps_packages};
use super::{cluster, member, pace, rollout};

/// Changes are collected for this long per member, since a pass and a set's status grow with the fleet.
const BATCH_PER_MEMBER: Duration = Duration::from_millis(5);
/// How long sets and clusters must stay unchanged before anything is deleted. Within this time, one `kubectl apply`
/// can move a package from one set to another in either order.
const GRACE: Duration = Duration::from_secs(2);
const AFTER_ERROR: Duration = Duration::from_secs(2);

pub(super) struct Coordinator {
    ctx: Arc<Context>,
    start: UnboundedSender<BoxFuture<'static, ()>>,
    /// Dropping a handle stops the member's loop.
    running: BTreeMap<String, RemoteHandle<()>>,
    /// Sets that do not parse, and so cannot be written back.
    malformed: BTreeSet<String>,
    pass_at: Option<Instant>,
    confirm_at: Option<Instant>,
}

/// Objects that a watch reports, and the names that it no longer has.
struct Update<K> {
    changed: Vec<K>,
    gone: BTreeSet<String>,
}

impl Coordinator {
    pub(super) fn new(ctx: Arc<Context>, start: UnboundedSender<BoxFuture<'static, ()>>) -> Self {
        Self {
            ctx,
            start,
            running: BTreeMap::new(),
            malformed: BTreeSet::new(),
            pass_at: None,
            confirm_at: None,
        }
    }

    pub(super) async fn run(mut self) {
        let hub = loop {
            match cluster_uid(&self.ctx.client).await {
                Ok(uid) => break uid,
                Err(error) => tracing::warn!(
                    error = describe(&error),
                    "failed to identify the hub's cluster"
                ),
            }
            tokio::time::sleep(AFTER_ERROR).await;
        };
        self.ctx.fleet().hub = hub;
        let (mut sets, mut clusters) = (watch(self.ctx.api()), watch(self.ctx.api()));
        // Nothing is decided before both lists are complete.
        if let (Some(first_sets), Some(first_clusters)) = (sets.next().await, clusters.next().await)
        {
            self.update_sets(first_sets);
            self.update_clusters(first_clusters);
        }
        loop {
            tokio::select! {
                biased;
                Some(update) = sets.next() => self.update_sets(update),
                Some(update) = clusters.next() => self.update_clusters(update),
                () = due(self.confirm_at) => self.confirm().await,
                () = due(self.pass_at) => self.pass().await,
                () = self.ctx.member_changed.notified() => self.schedule(),
            }
        }
    }

    fn schedule(&mut self) {
        let members = u32::try_from(self.running.len())
            .unwrap_or(u32::MAX)
            .clamp(4, 400);
        let due = Instant::now() + BATCH_PER_MEMBER * members;
        self.pass_at = Some(self.pass_at.map_or(due, |planned| planned.min(due)));
    }

    /// Notes that an object changed; returns false if `after` is older than what is known.
    fn accept(&mut self, before: Option<&ObjectMeta>, after: Option<&ObjectMeta>) -> bool {
        if before.zip(after).is_some_and(|(before, after)| {
            is_older(
                after.resource_version.as_deref(),
                before.resource_version.as_deref(),
            )
        }) {
            return false;
        }
        if before.map(intent) != after.map(intent) {
            self.ctx.fleet().confirmed = false;
            self.confirm_at = Some(Instant::now() + GRACE);
        }
        self.schedule();
        true
    }

    fn update_sets(&mut self, update: Update<Guarded<PackageSet>>) {
        for name in update.gone {
            let gone = self.ctx.fleet().sets.remove(&name);
            self.accept(gone.as_ref().map(|set| &set.object().metadata), None);
            self.malformed.remove(&name);
            self.ctx.telemetry.set_status(&name, None);
        }
        for guarded in update.changed {
            let name = guarded.name_any();
            self.malformed.remove(&name);
            let set = guarded.0.map_or_else(
                |invalid| {
                    tracing::warn!(
                        set = name,
                        error = invalid.error,
                        "the PackageSet is malformed and left as it is"
                    );
                    let mut blank =
                        PackageSet::new(&self.ctx.group, &name, PackageSetSpec::default());
                    self.malformed.insert(name);
                    blank.metadata = invalid.metadata;
                    Set::new(blank).with_problem(invalid.error)
                },
                Set::new,
            );
            self.store_set(set);
        }
    }

    fn store_set(&mut self, mut set: Set) {
        // The garbage collector removes the finalizer of an orphaning delete at once.
        let was_orphaned = self.ctx.fleet().sets.get(set.name()).is_some_and(|known| {
            keeps_packages(known.object()) && known.object().uid() == set.object().uid()
        });
        if was_orphaned && !keeps_packages(set.object()) {
            let mut object = set.object().clone();
            object
                .annotations_mut()
                .insert(KEEP_PACKAGES.to_owned(), "true".to_owned());
            set = Set::new(object);
        }
        let known = self
            .ctx
            .fleet()
            .sets
            .get(set.name())
            .map(|known| known.object().metadata.clone());
        if self.accept(known.as_ref(), Some(&set.object().metadata)) {
            self.ctx
                .telemetry
                .set_status(set.name(), set.object().status.as_ref());
            self.ctx.fleet().sets.insert(set.name().to_owned(), set);
        }
    }

    fn update_clusters(&mut self, update: Update<Cluster>) {
        for name in update.gone {
            let gone = self.ctx.fleet().members.remove(&name);
            self.accept(gone.as_ref().map(|member| &member.cluster.metadata), None);
            self.running.remove(&name);
            self.ctx.telemetry.cluster(&name, None);
        }
        for cluster in update.changed {
            self.store_cluster(cluster);
        }
    }

    fn store_cluster(&mut self, mut cluster: Cluster) {
        let name = cluster.name_any();
        let known = self
            .ctx
            .fleet()
            .members
            .get(&name)
            .map(|known| known.cluster.metadata.clone());
        if !self.accept(known.as_ref(), Some(&cluster.metadata)) {
            return;
        }
        self.ctx.telemetry.cluster(
            &name,
            cluster
                .status
                .as_ref()
                .map(|status| condition::is_true(&status.conditions, keys::READY)),
        );
        let mut fleet = self.ctx.fleet();
        match fleet.members.get_mut(&name) {
            Some(member) if member.cluster.spec == cluster.spec => {
                if keeps_packages(&member.cluster) && member.cluster.uid() == cluster.uid() {
                    cluster
                        .annotations_mut()
                        .insert(KEEP_PACKAGES.to_owned(), "true".to_owned());
                }
                member.cluster = cluster;
            }
            _ => {
                let (task, handle) = member::run(
                    Arc::clone(&self.ctx),
                    name.clone(),
                    cluster.spec.kubeconfig_secret_ref.clone(),
                )
                .remote_handle();
                // The receiver lives as long as this loop.
                let _ = self.start.unbounded_send(task.boxed());
                self.running.insert(name.clone(), handle);
                fleet.members.insert(
                    name,
                    Member {
                        cluster,
                        link: Link::Connecting,
                    },
                );
            }
        }
    }

    async fn pass(&mut self) {
        self.pass_at = None;
        let now = Timestamp::now();
        let clusters: Vec<_> = {
            let fleet = self.ctx.fleet();
            fleet
                .members
                .values()
                .filter_map(|member| {
                    Some((
                        cluster::decide(member, &fleet, now)?,
                        member.cluster.clone(),
                    ))
                })
                .collect()
        };
        for (decision, cluster) in clusters {
            if let Some(stored) = self.write(cluster, decision, CLUSTER_FINALIZER).await {
                self.store_cluster(stored);
            }
        }
        let names: Vec<String> = self
            .ctx
            .fleet()
            .sets
            .keys()
            .filter(|name| !self.malformed.contains(*name))
            .cloned()
            .collect();
        for name in names {
            let decided = {
                let fleet = self.ctx.fleet();
                fleet.sets.get(&name).and_then(|set| {
                    Some((rollout::decide(set, &fleet, now)?, set.object().clone()))
                })
            };
            if let Some((decision, set)) = decided
                && let Some(stored) = self
                    .write(set, decision, keys::PACKAGE_SET_CLEANUP_FINALIZER)
                    .await
            {
                self.store_set(Set::new(stored));
            }
        }
        let soaks = self
            .ctx
            .fleet()
            .sets
            .values()
            .filter_map(|set| pace::soak_left(set, now))
            .min();
        self.pass_at = self
            .pass_at
            .into_iter()
            .chain(soaks.map(|left| Instant::now() + left))
            .min();
        self.ctx.hub_changed.send_replace(());
    }

    /// Writes a decision on the condition that the object is unchanged. Returns the stored object, if there is one.
    async fn write<K>(
        &mut self,
        mut object: K,
        decision: Decision<<K as HasStatus>::Status>,
        finalizer: &str,
    ) -> Option<K>
    where
        K: Kind + HasStatus + Clone + Debug + Serialize + DeserializeOwned,
    {
        let (api, name) = (self.ctx.api::<K>(), object.name_any());
        let releases = matches!(decision, Decision::RemoveFinalizer);
        let written = if let Decision::WriteStatus(status) = decision {
            *object.status_mut() = Some(status);
            timed(api.replace_status(&name, &PostParams::default(), &object)).await
        } else if let Decision::Annotate(key, value) = decision {
            let patch = json!({ "metadata": { "resourceVersion": object.resource_version(), "annotations": { key: value } } });
            timed(api.patch(&name, &PatchParams::default(), &Patch::Merge(patch))).await
        } else {
            object.finalizers_mut().retain(|held| held != finalizer);
            object
                .finalizers_mut()
                .extend((!releases).then(|| finalizer.to_owned()));
            let patch = json!({ "metadata": { "resourceVersion": object.resource_version(), "finalizers": object.finalizers() } });
            timed(api.patch(&name, &PatchParams::default(), &Patch::Merge(patch))).await
        };
        match written {
            Ok(stored) => return (!releases).then_some(stored),
            // The watch is about to deliver the newer state.
            Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => {}
            Err(error) => {
                tracing::warn!(
                    error = describe(&error),
                    "failed to update {} {name}",
                    K::KIND
                );
                self.ctx.telemetry.reconcile_error();
            }
        }
        self.pass_at
            .get_or_insert_with(|| Instant::now() + AFTER_ERROR);
        None
    }

    /// Allows deletions if fresh lists agree with what the watches delivered.
    async fn confirm(&mut self) {
        let (sets, clusters) = (
            list(self.ctx.api::<PackageSet>()).await,
            list(self.ctx.api::<Cluster>()).await,
        );
        let is_deleting = sets
            .iter()
            .chain(&clusters)
            .flatten()
            .any(|object| object.deletion_timestamp.is_some());
        let is_letting_go = if is_deleting {
            is_crd_deleted(&self.ctx).await
        } else {
            Some(false)
        };
        let mut fleet = self.ctx.fleet();
        let known_sets = fleet
            .sets
            .values()
            .map(|set| intent(&set.object().metadata));
        let known_clusters = fleet
            .members
            .values()
            .map(|member| intent(&member.cluster.metadata));
        let agrees = sets.zip(clusters).is_some_and(|(sets, clusters)| {
            sets.iter().map(intent).eq(known_sets) && clusters.iter().map(intent).eq(known_clusters)
        });
        fleet.confirmed = agrees && is_letting_go.is_some();
        fleet.is_letting_go = is_letting_go.unwrap_or(fleet.is_letting_go);
        self.confirm_at = (!fleet.confirmed).then(|| Instant::now() + GRACE);
        self.ctx.member_changed.notify_one();
        self.ctx.hub_changed.send_replace(());
    }
}

/// Whether the CRD of sets or clusters is being deleted; `None` if that is unknown.
async fn is_crd_deleted(ctx: &Context) -> Option<bool> {
    let (api, group) = (
        Api::<CustomResourceDefinition>::all(ctx.client.clone()),
        &ctx.group,
    );
    for name in [PackageSet::crd_name(group), Cluster::crd_name(group)] {
        match timed(api.get_metadata_opt(&name)).await {
            Ok(Some(crd)) if crd.metadata.deletion_timestamp.is_none() => {}
            Err(kube::Error::Api(status)) if status.code == 403 => {}
            found => return found.ok().map(|_| true),
        }
    }
    Some(false)
}

/// What changes when a user changes where packages should be. Deleting an object raises its generation.
fn intent(metadata: &ObjectMeta) -> impl PartialEq + use<> {
    (
        metadata.uid.clone(),
        metadata.generation,
        metadata.labels.clone().unwrap_or_default(),
    )
}

async fn list<K: Resource + Clone + Debug + DeserializeOwned>(
    api: Api<K>,
) -> Option<Vec<ObjectMeta>> {
    let listed = timed(api.list_metadata(&ListParams::default())).await;
    let listed = listed
        .inspect_err(|error| {
            tracing::warn!(
                error = describe(error),
                "failed to list sets and clusters; removals wait"
            );
        })
        .ok()?;
    let mut objects: Vec<_> = listed.into_iter().map(|object| object.metadata).collect();
    objects.sort_by(|a, b| a.name.cmp(&b.name));
    Some(objects)
}

async fn due(at: Option<Instant>) {
    match at {
        Some(at) => sleep_until(at).await,
        None => std::future::pending().await,
    }
}

/// Watches a kind. A list arrives as one update, and only if it is complete.
fn watch<K: Resource + Clone + Debug + DeserializeOwned + Send + 'static>(
    api: Api<K>,
) -> BoxStream<'static, Update<K>> {
    let (mut listed, mut known) = (Vec::new(), BTreeSet::new());
    let mut translate = move |event| {
        let mut update = Update::<K> {
            changed: Vec::new(),
            gone: BTreeSet::new(),
        };
        match event {
            Ok(watcher::Event::Apply(object)) => update.changed.push(object),
            Ok(watcher::Event::Delete(object)) => {
                update.gone.extend(known.take(&object.name_any()));
            }
            Ok(watcher::Event::InitDone) => {
                update = Update {
                    changed: std::mem::take(&mut listed),
                    gone: std::mem::take(&mut known),
                }
            }
            Ok(watcher::Event::Init) => {
                listed.clear();
                return None;
            }
            Ok(watcher::Event::InitApply(object)) => {
                listed.push(object);
                return None;
            }
            Err::<_, watcher::Error>(error) => {
                tracing::warn!(error = chain(&error), "failed to watch sets and clusters");
                return None;
            }
        }
        for name in update.changed.iter().map(ResourceExt::name_any) {
            update.gone.remove(&name);
            known.insert(name);
        }
        Some(update)
    };
    watcher(api, watcher::Config::default())
        .default_backoff()
        .filter_map(move |event| ready(translate(event)))
        .boxed()
}
