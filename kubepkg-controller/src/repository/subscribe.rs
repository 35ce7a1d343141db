//! Keeps one refresh task running per Repository, so that a slow server delays no other repository.

use std::collections::BTreeMap;

use futures::StreamExt;
use kube::api::ObjectMeta;
use kube::runtime::reflector::store::Writer;
use kube::runtime::watcher::Event;
use kube::{Resource, ResourceExt};
use kubepkg_api::Guarded;
use kubepkg_api::v1::Repository;
use tokio::sync::watch::Sender;
use tokio::task::JoinSet;

use super::context::Context;
use super::refresh;
use super::state::{State, Subscription};

struct Worker {
    /// The Repository as it was when the task started.
    metadata: ObjectMeta,
    /// Holds one task, which ends when the set is dropped.
    task: JoinSet<()>,
}

pub(super) async fn run(context: &Context, state: &Sender<State>) {
    let mut writer = Writer::new(context.group.clone());
    let (store, mut events) = (writer.as_reader(), context.watch::<Guarded<Repository>>());
    let mut workers = BTreeMap::<String, Worker>::new();
    while let Some(event) = events.next().await {
        writer.apply_watcher_event(&event);
        if matches!(event, Event::Init | Event::InitApply(_)) {
            continue;
        }
        let current: BTreeMap<_, _> = store
            .state()
            .into_iter()
            .map(|object| (object.name_any(), object))
            .collect();
        let mut deleted = Vec::new();
        for (name, mut worker) in std::mem::take(&mut workers) {
            let started = &worker.metadata;
            match current
                .get(&name)
                .map(|object| object.meta())
                .filter(|now| now.uid == started.uid)
            {
                Some(now)
                    if now.generation == started.generation
                        && now.annotations == started.annotations =>
                {
                    workers.insert(name, worker);
                    continue;
                }
                Some(_) => {}
                None => deleted.push(name),
            }
            worker.task.shutdown().await;
        }
        // One update, so that selection never sees half of a relist.
        state.send_if_modified(|known| {
            let changed = !known.listed || !deleted.is_empty() || workers.len() != current.len();
            known.listed = true;
            for name in &deleted {
                known.subscriptions.remove(name);
                forget(context, name);
            }
            for (name, object) in &current {
                let subscription = known.subscriptions.entry(name.clone()).or_default();
                workers
                    .entry(name.clone())
                    .or_insert_with(|| start(context, state, object, subscription));
            }
            changed
        });
    }
}

fn forget(context: &Context, name: &str) {
    context.loader.remote().set_plain_http(name, &[]);
    if let Some(observer) = &context.observer {
        observer.removed(name);
    }
}

fn start(
    context: &Context,
    state: &Sender<State>,
    object: &Guarded<Repository>,
    subscription: &mut Subscription,
) -> Worker {
    let (name, mut task) = (object.name_any(), JoinSet::new());
    subscription.pending = object.0.is_ok();
    match &object.0 {
        Ok(repository) => {
            subscription.priority = repository.spec.priority;
            subscription.established = repository
                .status
                .as_ref()
                .is_some_and(|status| status.index_digest.is_some());
            context
                .loader
                .remote()
                .set_plain_http(&name, &repository.spec.plain_http_registries);
            task.spawn(refresh::run(context.clone(), state.clone(), name));
        }
        Err(invalid) => tracing::warn!(
            repository = name,
            error = invalid.error,
            "ignoring malformed Repository"
        ),
    }
    Worker {
        metadata: object.meta().clone(),
        task,
    }
}
