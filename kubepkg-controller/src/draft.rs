//! The DraftRepository and DraftRevision reconcilers.
//!
//! Git is the record of what has happened, and the status is derived from it. A pass over a revision repeats a pure
//! decision (create, run the subpackage operation, render, change the lifecycle) and one push until nothing is left.

mod content;
mod context;
mod decide;
mod inputs;
mod repository;
mod revision;
mod status;

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join, ready};
use futures::{Stream, StreamExt, stream};
use kube::runtime::controller::{Action, Config, Controller};
use kube::runtime::reflector::store::{Store, Writer};
use kube::runtime::reflector::{ObjectRef, reflector};
use kube::runtime::{Predicate, PredicateConfig, WatchStreamExt, predicates, watcher};
use kube::{Api, Client, Resource, ResourceExt};
use kubepkg_api::draft::{DraftRepository, DraftRevision};
use kubepkg_api::{ApiGroup, chain, condition, keys};
use kubepkg_draft::Functions;
use serde::de::DeserializeOwned;

use context::{Context, Error};

const WORKERS: u16 = 16;
const AFTER_ERROR: Duration = Duration::from_secs(2);

trait Watched:
    Resource<DynamicType = ApiGroup> + Clone + Debug + DeserializeOwned + Send + Sync + 'static
{
}

impl Watched for DraftRepository {}
impl Watched for DraftRevision {}

/// Runs both reconcilers, in all namespaces, until `shutdown` resolves. Stopping is safe at any point.
///
/// `group` is the main API group. The CRDs of [`kubepkg_api::draft::crds`] and the `git` program must be installed.
pub async fn run(client: Client, group: ApiGroup, shutdown: impl Future<Output = ()>) {
    Drafts::new(client, group).run(shutdown).await;
}

/// The draft controller, for an operator with custom pipeline functions.
#[must_use]
pub struct Drafts(Context);

impl Drafts {
    /// A controller with the built-in functions.
    pub fn new(client: Client, group: ApiGroup) -> Self {
        Self(Context::new(client, group))
    }

    /// Sets the functions that pipelines may use.
    pub fn functions(mut self, functions: Functions) -> Self {
        self.0.functions = functions;
        self
    }

    /// Runs as [`run`] does.
    pub async fn run(self, shutdown: impl Future<Output = ()>) {
        reconcile(Arc::new(self.0), shutdown).await;
    }
}

async fn reconcile(ctx: Arc<Context>, shutdown: impl Future<Output = ()>) {
    let repositories = controller::<DraftRepository>(&ctx);
    let revisions = controller::<DraftRevision>(&ctx);
    let forgetful = Arc::clone(&ctx);
    let repository_events = watch::<DraftRepository>(&ctx).inspect(move |event| {
        if let Ok(watcher::Event::Delete(repository)) = event {
            forgetful.forget(repository);
        }
    });
    let by_repository = affected(
        &ctx,
        revisions.store(),
        repository_events,
        |repository, revision| revision.spec.repository == repository.name_any(),
    );
    let by_revision = affected(&ctx, revisions.store(), watch(&ctx), concerns);
    let revisions = revisions.reconcile_on(stream::select(by_repository, by_revision));
    let both = join(
        repositories
            .run(repository::reconcile, retry, Arc::clone(&ctx))
            .count(),
        revisions.run(revision::reconcile, retry, ctx).count(),
    );
    tokio::select! {
        () = shutdown => {}
        _ = Box::pin(both) => {}
    }
}

/// Whether a change of one revision may let another make progress, or change which one is the latest.
fn concerns(changed: &DraftRevision, other: &DraftRevision) -> bool {
    let is_published = |revision: &DraftRevision| revision.status.revision > 0;
    let is_settled = condition::is_true(&changed.status.conditions, keys::READY)
        || changed.metadata.deletion_timestamp.is_some();
    let is_awaited = other
        .pending_references()
        .contains(&changed.name_any().as_str());
    is_settled
        && changed.metadata.name != other.metadata.name
        && (is_published(changed)
            && (is_awaited || (is_published(other) && other.is_same_package(changed)))
            || (changed.metadata.deletion_timestamp.is_some() && changed.depends_on(other)))
}

fn affected<K: Watched, S: Stream<Item = watcher::Result<watcher::Event<K>>> + Send>(
    ctx: &Context,
    revisions: Store<DraftRevision>,
    events: S,
    concerns: fn(&K, &DraftRevision) -> bool,
) -> impl Stream<Item = ObjectRef<DraftRevision>> + Send + use<K, S> {
    let group = ctx.group.clone();
    events
        .touched_objects()
        .flat_map(stream::iter)
        .flat_map(move |changed| {
            let concerned = revisions.state().into_iter().filter(|revision| {
                revision.metadata.namespace == changed.meta().namespace
                    && concerns(&changed, revision)
            });
            stream::iter(
                concerned
                    .map(|revision| ObjectRef::from_obj_with(&*revision, group.clone()))
                    .collect::<Vec<_>>(),
            )
        })
}

/// A controller that its own status writes do not trigger.
fn controller<K: Watched>(ctx: &Context) -> Controller<K> {
    let writer = Writer::<K>::new(ctx.group.clone());
    let reader = writer.as_reader();
    let changes = predicates::generation.combine(predicates::annotations);
    let objects = reflector(writer, watch(ctx))
        .applied_objects()
        .predicate_filter(changes, PredicateConfig::default());
    Controller::for_stream_with(objects, reader, ctx.group.clone())
        .with_config(Config::default().concurrency(WORKERS))
}

/// Errors are logged and dropped, because kube's controller can stall on one that directly follows an object.
fn watch<K: Watched>(
    ctx: &Context,
) -> impl Stream<Item = watcher::Result<watcher::Event<K>>> + Send + use<K> {
    let events = watcher(
        Api::all_with(ctx.client.clone(), &ctx.group),
        watcher::Config::default(),
    )
    .default_backoff();
    events.filter(|event| {
        ready(
            event
                .as_ref()
                .inspect_err(|error| tracing::warn!(error = chain(error), "failed to watch drafts"))
                .is_ok(),
        )
    })
}

#[expect(
    clippy::needless_pass_by_value,
    reason = "the signature that kube requires"
)]
fn retry<K: Watched>(object: Arc<K>, error: &Error, _: Arc<Context>) -> Action {
    if matches!(error, Error::Api(source) if matches!(&**source, kube::Error::Api(status) if status.code == 409))
    {
        return Action::requeue(Duration::from_millis(100));
    }
    tracing::warn!(
        name = object.name_any(),
        error = chain(error),
        "failed to reconcile a draft object"
    );
    Action::requeue(AFTER_ERROR)
}
