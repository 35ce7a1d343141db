//! Watches whether the Deployments, StatefulSets and DaemonSets of releases have their pods.
//!
//! Only a few fields of each object are decoded, and only the workloads that lack pods are remembered.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use futures::StreamExt as _;
use kube::api::{Api, ApiResource, GroupVersionKind, ObjectMeta};
use kube::core::DynamicResourceScope;
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Client, Resource, ResourceExt as _};
use kubepkg_api::chain;
use kubepkg_backend::Placement;
use serde::Deserialize;
use tokio::time::Instant;

use super::conditions::HEALTH_GRACE;
use super::relations::{Link, Relations, names};
use super::state::WorkloadHealth;

const KINDS: [&str; 3] = ["Deployment", "StatefulSet", "DaemonSet"];
const PAGE: u32 = 100;

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Workload {
    metadata: ObjectMeta,
    spec: Counts,
    status: Counts,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Counts {
    replicas: Option<u32>,
    available_replicas: u32,
    desired_number_scheduled: u32,
    number_available: u32,
}

impl Resource for Workload {
    type DynamicType = ApiResource;
    type Scope = DynamicResourceScope;

    fn kind(resource: &ApiResource) -> Cow<'_, str> {
        resource.kind.as_str().into()
    }

    fn group(resource: &ApiResource) -> Cow<'_, str> {
        resource.group.as_str().into()
    }

    fn version(resource: &ApiResource) -> Cow<'_, str> {
        resource.version.as_str().into()
    }

    fn plural(resource: &ApiResource) -> Cow<'_, str> {
        resource.plural.as_str().into()
    }

    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut self.metadata
    }
}

impl Workload {
    /// Its release as `namespace/name`, and its own name for messages.
    fn key(&self, kind: &str) -> Option<Key> {
        let annotation = |key: &str| self.annotations().get(key);
        let release = format!(
            "{}/{}",
            annotation("meta.helm.sh/release-namespace")?,
            annotation("meta.helm.sh/release-name")?
        );
        Some((
            release,
            format!("{kind} {}/{}", self.namespace()?, self.name_any()),
        ))
    }

    /// How many pods it lacks, in words; `None` if it has all.
    fn shortfall(&self) -> Option<String> {
        let (available, wanted) = match self.spec.replicas {
            Some(replicas) => (self.status.available_replicas, replicas),
            None => (
                self.status.number_available,
                self.status.desired_number_scheduled,
            ),
        };
        (available < wanted && self.metadata.deletion_timestamp.is_none())
            .then(|| format!("{available} of {wanted} pods are available"))
    }
}

type Key = (String, String);

struct Shortfall {
    since: Instant,
    text: String,
    /// Its package has been told.
    is_reported: bool,
}

#[derive(Default)]
struct Content {
    unavailable: BTreeMap<Key, Shortfall>,
    /// By kind, once it has been listed or that has been refused.
    listed: BTreeMap<&'static str, Result<(), String>>,
}

/// The workloads that lack pods.
#[derive(Default)]
pub(super) struct Workloads(Mutex<Content>);

impl Workloads {
    fn lock(&self) -> MutexGuard<'_, Content> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn health<'a>(
        &self,
        releases: impl Iterator<Item = &'a Placement>,
    ) -> WorkloadHealth {
        let content = self.lock();
        if let Some(why) = content
            .listed
            .values()
            .find_map(|listed| listed.as_ref().err())
        {
            return WorkloadHealth::Failed(why.clone());
        }
        if content.listed.len() < KINDS.len() {
            return WorkloadHealth::Unwatched;
        }
        let mut found = Vec::new();
        for release in releases.map(ToString::to_string) {
            let all = content
                .unavailable
                .range((release.clone(), String::new())..);
            let own = all.take_while(|((of, _), _)| *of == release);
            found.extend(
                own.map(|((_, name), lack)| {
                    (format!("{name}: {}", lack.text), lack.since.elapsed())
                }),
            );
        }
        WorkloadHealth::Unavailable(found)
    }

    /// Watches all workloads, and wakes a package when the health of one of its own changes. Never returns.
    pub(super) async fn watch(&self, client: &Client, relations: &Relations) {
        let watches = KINDS.map(|kind| {
            let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("apps", "v1", kind));
            let config = watcher::Config::default()
                .labels("app.kubernetes.io/managed-by=Helm")
                .page_size(PAGE);
            let events = watcher(Api::<Workload>::all_with(client.clone(), &resource), config);
            events
                .default_backoff()
                .map(move |event| (kind, event))
                .boxed()
        });
        let [first, second, third] = watches;
        let mut events = futures::stream::select(first, futures::stream::select(second, third));
        // By kind, the remembered workloads that a list in progress has not shown yet.
        let mut unlisted = BTreeMap::<&str, Vec<Key>>::new();
        loop {
            let pending = self
                .lock()
                .unavailable
                .values()
                .filter(|lack| !lack.is_reported)
                .map(|lack| lack.since)
                .min();
            let changed = tokio::select! {
                biased;
                Some((kind, event)) = events.next() => self.apply(kind, event, unlisted.entry(kind).or_default(), relations),
                () = tokio::time::sleep_until(pending.unwrap_or_else(Instant::now) + HEALTH_GRACE), if pending.is_some() => self.overdue(),
                else => std::future::pending().await,
            };
            for release in changed {
                relations.wake(relations.with(|graph| names(graph.linked(Link::Runs, &release))));
            }
        }
    }

    /// Returns the releases whose reported health has changed.
    fn apply(
        &self,
        kind: &'static str,
        event: watcher::Result<watcher::Event<Workload>>,
        unlisted: &mut Vec<Key>,
        relations: &Relations,
    ) -> Vec<String> {
        let mut content = self.lock();
        let mut changes = Vec::new();
        let mut listed = None;
        match event {
            Ok(watcher::Event::Init) => {
                *unlisted = content
                    .unavailable
                    .keys()
                    .filter(|(_, name)| name.starts_with(kind))
                    .cloned()
                    .collect();
            }
            Ok(watcher::Event::InitApply(workload) | watcher::Event::Apply(workload)) => {
                let key = workload.key(kind);
                unlisted.retain(|other| Some(other) != key.as_ref());
                changes.extend(key.map(|key| (key, workload.shortfall())));
            }
            Ok(watcher::Event::Delete(workload)) => {
                changes.extend(workload.key(kind).map(|key| (key, None)));
            }
            Ok(watcher::Event::InitDone) => {
                changes.extend(unlisted.drain(..).map(|key| (key, None)));
                listed = Some(Ok(()));
            }
            Err(watcher::Error::InitialListFailed(kube::Error::Api(status)))
                if status.code == 403 =>
            {
                listed = Some(Err(status.message));
            }
            Err(error) => {
                tracing::warn!(kind, error = %chain(&error), "failed to watch workloads; retrying");
            }
        }
        if let Some(listed) = listed
            && content.listed.insert(kind, listed.clone()) != Some(listed)
            && content.listed.len() == KINDS.len()
        {
            relations.wake_all();
        }
        let affected = changes.into_iter().filter_map(|(key, shortfall)| {
            let before = content.unavailable.remove(&key);
            let is_news = before
                .as_ref()
                .is_some_and(|lack| Some(&lack.text) != shortfall.as_ref() && lack.is_reported);
            let (since, is_reported) = before.map_or((Instant::now(), false), |lack| {
                (lack.since, lack.is_reported)
            });
            content.unavailable.extend(shortfall.map(|text| {
                (
                    key.clone(),
                    Shortfall {
                        since,
                        text,
                        is_reported,
                    },
                )
            }));
            is_news.then_some(key.0)
        });
        affected.collect()
    }

    /// The releases whose workloads have now lacked pods for long enough.
    fn overdue(&self) -> Vec<String> {
        let mut content = self.lock();
        let due = content
            .unavailable
            .iter_mut()
            .filter(|(_, lack)| !lack.is_reported && lack.since.elapsed() >= HEALTH_GRACE);
        let releases = due.map(|((release, _), lack)| {
            lack.is_reported = true;
            release.clone()
        });
        releases.collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn deployment(available: u32) -> watcher::Event<Workload> {
        let annotations =
            json!({"meta.helm.sh/release-namespace": "shop", "meta.helm.sh/release-name": "web"});
        let metadata = json!({"name": "web", "namespace": "shop", "annotations": annotations});
        let object = json!({"metadata": metadata, "spec": {"replicas": 2}, "status": {"availableReplicas": available}});
        watcher::Event::Apply(serde_json::from_value(object).unwrap())
    }

    #[tokio::test(start_paused = true)]
    async fn a_package_is_told_once_a_shortfall_has_lasted_and_when_it_ends() {
        let (workloads, relations) = (Workloads::default(), Relations::default());
        let apply = |event| workloads.apply("Deployment", event, &mut Vec::new(), &relations);
        assert!(
            apply(Ok(deployment(0))).is_empty() && apply(Ok(deployment(2))).is_empty(),
            "a quick start is no news"
        );
        apply(Ok(deployment(1)));
        assert!(workloads.overdue().is_empty());
        tokio::time::advance(HEALTH_GRACE).await;
        assert_eq!(workloads.overdue(), ["shop/web"]);
        assert_eq!(apply(Ok(deployment(2))), ["shop/web"]);
        assert!(workloads.lock().unavailable.is_empty());
    }
}
