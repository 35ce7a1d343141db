//! One connection to a member: lists and watches its objects, and performs the writes that are decided for it.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::Duration;

use futures::stream::{BoxStream, select_all};
use futures::{StreamExt, TryStreamExt};
use kube::api::{DeleteParams, DynamicObject, PostParams, Preconditions};
use kube::runtime::watcher::{self, Event};
use kube::{Api, Client, ResourceExt};
use kubepkg_api::v1::hub::{HUB, Key, MemberObject, ObjectKind, SEQUENCE};
use kubepkg_api::{chain, keys};
use tokio::time::{Instant, sleep_until};

use super::context::{Context, cluster_uid, describe, timed};
use super::fleet::{Link, Snapshot};
use super::writes::{self, Action, Write};
use crate::package::MANAGER;

/// A watch stays silent when the network fails, so the member is asked for its version this often.
const HEARTBEAT: Duration = Duration::from_mins(1);
const RETRY_REFUSED: Duration = Duration::from_secs(10);

type Events = BoxStream<'static, kube::Result<(ObjectKind, Event<DynamicObject>)>>;

pub(super) enum Ended {
    /// A watch has to start over, which is routine.
    Expired,
    Failed(String),
}

impl From<kube::Error> for Ended {
    fn from(error: kube::Error) -> Self {
        match &error {
            kube::Error::Api(status) if status.code == 410 => Self::Expired,
            kube::Error::Api(status) if status.code == 404 => {
                Self::Failed("kubepkg is not installed in the cluster".to_owned())
            }
            _ => Self::Failed(describe(&error)),
        }
    }
}

pub(super) struct Session<'a> {
    pub(super) ctx: &'a Context,
    pub(super) name: &'a str,
    pub(super) client: Client,
}

impl Session<'_> {
    pub(super) async fn run(&self) -> Result<Infallible, Ended> {
        let mut hub_changed = self.ctx.hub_changed.subscribe();
        let mut events = timed(self.start()).await?;
        let mut heartbeat = Instant::now() + HEARTBEAT;
        let (mut postponed, mut retry) = (BTreeSet::new(), Instant::now());
        loop {
            let write = writes::next(&self.ctx.fleet(), self.name, &postponed);
            // No branch waits while a write is due, so it starts in the same poll that decided it.
            tokio::select! {
                biased;
                Some(write) = std::future::ready(write) => {
                    if !self.write(&write).await? {
                        postponed.insert(write.key);
                        retry = Instant::now() + RETRY_REFUSED;
                    }
                }
                event = events.try_next() => {
                    let (kind, event) = event?.ok_or(Ended::Expired)?;
                    self.update(|snapshot| record(snapshot, kind, &event));
                }
                () = sleep_until(retry), if !postponed.is_empty() => postponed.clear(),
                () = sleep_until(heartbeat) => {
                    let version = timed(self.client.apiserver_version()).await?.git_version;
                    self.update(|snapshot| snapshot.kubernetes_version = version);
                    heartbeat = Instant::now() + HEARTBEAT;
                }
                _ = hub_changed.changed() => {}
            }
        }
    }

    /// Lists everything, publishes the snapshot and returns the watches.
    async fn start(&self) -> kube::Result<Events> {
        let kubernetes_version = self.client.apiserver_version().await?.git_version;
        let mut snapshot = Snapshot {
            kubernetes_version,
            uid: cluster_uid(&self.client).await?,
            ..Snapshot::default()
        };
        let mut watches = Vec::new();
        for &kind in ObjectKind::ALL {
            let mut events = watcher::watcher(self.api(kind), watcher::Config::default())
                .map_err(cause)
                .boxed();
            while let Some(event @ (Event::Init | Event::InitApply(_))) = events.try_next().await? {
                record(&mut snapshot, kind, &event);
            }
            watches.push(events.map_ok(move |event| (kind, event)).boxed());
        }
        self.ctx
            .update(self.name, |link| *link = Link::Reachable(snapshot));
        Ok(select_all(watches).boxed())
    }

    fn api(&self, kind: ObjectKind) -> Api<DynamicObject> {
        Api::all_with(self.client.clone(), &kind.resource(&self.ctx.group))
    }

    fn update(&self, change: impl FnOnce(&mut Snapshot)) {
        self.ctx.update(self.name, |link| {
            if let Link::Reachable(snapshot) = link {
                change(snapshot);
            }
        });
    }

    /// Returns false if the member refused, and trying again at once is pointless.
    async fn write(&self, write: &Write) -> Result<bool, Ended> {
        self.update(|snapshot| snapshot.writing = true);
        let refusal = match timed(self.send(write)).await {
            Ok(()) => None,
            Err(error @ kube::Error::Api(_)) => {
                let found = timed(self.refresh(&write.key)).await?;
                (found.and_then(|object| object.resource_version()) == write.resource_version)
                    .then(|| describe(&error))
            }
            // Whether the write took effect is unknown until the next session lists the member.
            Err(error) => return Err(error.into()),
        };
        let accepted = refusal.is_none();
        self.update(|snapshot| {
            snapshot.writing = false;
            snapshot.refused.remove(&write.key);
            snapshot
                .refused
                .extend(refusal.map(|refusal| (write.key.clone(), refusal)));
        });
        Ok(accepted)
    }

    /// Every request is conditional on the version that the decision was about, so nothing foreign is touched.
    async fn send(
        &self,
        Write {
            key,
            resource_version,
            action,
        }: &Write,
    ) -> kube::Result<()> {
        let api = self.api(key.kind);
        let (set, put) = match action {
            Action::Put {
                set,
                change,
                sequence,
                wanted,
            } => (set, Some((change, sequence, wanted))),
            Action::HandOver { set } => (set, None),
            Action::Delete => {
                let preconditions = Preconditions {
                    resource_version: resource_version.clone(),
                    uid: None,
                };
                api.delete(
                    &key.name,
                    &DeleteParams::default().preconditions(preconditions),
                )
                .await?;
                tracing::info!(cluster = self.name, "deleted {key}");
                return self.refresh(key).await.map(drop);
            }
        };
        let mut object = match resource_version {
            Some(_) => api.get(&key.name).await?,
            None => DynamicObject::new(&key.name, &key.kind.resource(&self.ctx.group)),
        };
        object
            .metadata
            .resource_version
            .clone_from(resource_version);
        object
            .labels_mut()
            .insert(keys::PACKAGE_SET_LABEL.to_owned(), set.clone());
        let (annotations, hub) = (object.annotations_mut(), self.ctx.fleet().hub.clone());
        annotations
            .retain(|key, _| ![keys::PACKAGE_SET_CHANGE, SEQUENCE, HUB].contains(&key.as_str()));
        annotations.extend(hub.map(|hub| (HUB.to_owned(), hub)));
        if let Some((change, sequence, wanted)) = put {
            annotations.insert(keys::PACKAGE_SET_CHANGE.to_owned(), change.clone());
            annotations.insert(SEQUENCE.to_owned(), sequence.to_string());
            object.data["spec"] = wanted.spec.clone();
        }
        let params = PostParams {
            field_manager: Some(MANAGER.to_owned()),
            ..PostParams::default()
        };
        let stored = match resource_version {
            Some(_) => api.replace(&key.name, &params, &object).await?,
            None => api.create(&params, &object).await?,
        };
        let mut stored = MemberObject::new(key.kind, &stored);
        if let Some((_, _, wanted)) = put {
            // What the member made of the spec counts as that spec, or a mutating webhook would cause endless writes.
            stored.digest.clone_from(&wanted.digest);
        }
        tracing::debug!(cluster = self.name, set, "wrote {key}");
        self.update(|snapshot| drop(snapshot.objects.insert(key.clone(), stored)));
        Ok(())
    }

    /// Reads an object into the snapshot.
    async fn refresh(&self, key: &Key) -> kube::Result<Option<DynamicObject>> {
        let found = self.api(key.kind).get_opt(&key.name).await?;
        self.update(|snapshot| match &found {
            Some(object) => {
                snapshot.observe(key.clone(), MemberObject::new(key.kind, object), false);
            }
            None => drop(snapshot.objects.remove(key)),
        });
        Ok(found)
    }
}

fn record(snapshot: &mut Snapshot, kind: ObjectKind, event: &Event<DynamicObject>) {
    if let Event::InitApply(object) | Event::Apply(object) | Event::Delete(object) = event {
        snapshot.observe(
            kind.key(&object.name_any()),
            MemberObject::new(kind, object),
            matches!(event, Event::Delete(_)),
        );
    }
}

fn cause(error: watcher::Error) -> kube::Error {
    use watcher::Error::{
        InitialListFailed, NoResourceVersion, WatchError, WatchFailed, WatchStartFailed,
    };
    match error {
        InitialListFailed(error) | WatchStartFailed(error) | WatchFailed(error) => error,
        WatchError(status) => kube::Error::Api(status),
        NoResourceVersion => kube::Error::Service(chain(&error).into()),
    }
}
