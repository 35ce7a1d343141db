//! The controller's event loop: watches feed the graph and the queue, and workers take jobs from the queue.

mod load;
mod queue;
mod source_status;
mod watches;

use std::collections::HashMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use kubepkg_api::chain;
use kubepkg_api::v1::ValuesKind;
use kubepkg_backend::Feature;
use tokio::task::JoinSet;

use super::context::Context;
use super::error::Error;
use super::pass::pass;
use super::wake::Wakes;
use super::{intent, platform, references};
use queue::{Job, Queue};
use watches::Watches;

/// How soon a job that could not read or write is retried.
const AFTER_ERROR: Duration = Duration::from_secs(5);
const AFTER_CONFLICT: Duration = Duration::from_millis(50);

/// Reconciles the package of this name as far as possible without waiting, and returns when to call again.
///
/// Each call lists all packages to check the relations between them; [`run`] watches them instead. Calls on one
/// `Context` must not overlap if their packages may conflict.
///
/// # Errors
///
/// The API server could not be read or written. Completed steps are kept, and the call can be repeated.
pub async fn reconcile(ctx: &Context, name: &str) -> Result<Option<Duration>, Error> {
    load::everything(ctx).await?;
    let look_again = pass(ctx, name).await?.look_again;
    if ctx
        .relations
        .with(|graph| graph.node(name).is_none_or(|node| node.led.is_none()))
    {
        return Ok(look_again);
    }
    Ok(look_again
        .into_iter()
        .chain(intent::advance(ctx, name).await?)
        .min())
}

/// Runs the controller until `shutdown` resolves; passes in progress are finished first.
///
/// Up to `workers` packages are reconciled at once; 0 means no limit. A package that waits holds no worker.
pub async fn run(
    ctx: Arc<Context>,
    workers: u16,
    shutdown: impl Future<Output = ()> + Send + Sync + 'static,
) {
    let mut tasks = JoinSet::new();
    tokio::select! {
        // A fixed order keeps simulated runs reproducible.
        biased;
        () = shutdown => {}
        () = platform::watch(&ctx.client, &ctx.platform, &ctx.relations) => {}
        () = references::watch(&ctx.client, &ctx.references, &ctx.relations, ValuesKind::Secret) => {}
        () = references::watch(&ctx.client, &ctx.references, &ctx.relations, ValuesKind::ConfigMap) => {}
        () = watch_workloads(&ctx) => {}
        () = Box::pin(dispatch(&ctx, workers, &mut tasks)) => {}
    }
    *ctx.cache.lock() = super::cache::Content::default();
    while tasks.join_next().await.is_some() {}
}

/// Never returns.
async fn watch_workloads(ctx: &Context) {
    if ctx.backend.supports(Feature::HelmOwnership) {
        Box::pin(ctx.workloads.watch(&ctx.client, &ctx.relations)).await;
    }
    std::future::pending::<()>().await;
}

/// Starts jobs as they become due. Never returns.
async fn dispatch(ctx: &Arc<Context>, workers: u16, tasks: &mut JoinSet<Option<Duration>>) {
    while let Err(error) = load::revisions(ctx).await {
        tracing::warn!(error = %chain(&error), "failed to load revisions; retrying");
        tokio::time::sleep(AFTER_ERROR).await;
    }
    let (wakes, changed_releases) = Wakes::new();
    let (wakes, mut changed_releases) = (Arc::new(wakes), pin!(changed_releases));
    let selections = ctx.selections.clone().unwrap_or_default();
    let mut watches = Watches::new(ctx);
    let mut queue = Queue::default();
    let mut running = HashMap::new();
    loop {
        let can_start =
            watches.is_synced() && (workers == 0 || running.len() < usize::from(workers));
        tokio::select! {
            // Events come first, so that a job starts from the latest graph.
            biased;
            event = watches.next() => watches.apply(event, &mut queue),
            names = ctx.relations.due() => queue.add_packages(names),
            names = selections.changed() => queue.add_packages(ctx.relations.selected(names)),
            Some(name) = changed_releases.next() => queue.add(Job::Package(name)),
            Some(done) = tasks.join_next_with_id() => {
                let (id, again) = done.unwrap_or_else(|panic| (panic.id(), Some(AFTER_ERROR)));
                if let Some(job) = running.remove(&id) {
                    // The resync interval covers missed events.
                    let resync = watches.is_package(&job).then_some(ctx.settings.recheck);
                    queue.finish(job, again.or(resync));
                }
            }
            job = queue.start(), if can_start => {
                let ctx = Arc::clone(ctx);
                let task = match &job {
                    Job::Package(name) => tasks.spawn(package(ctx, Arc::clone(&wakes), name.clone())),
                    Job::Intent(name) => tasks.spawn(lead(ctx, name.clone())),
                    Job::Source(name) => tasks.spawn(source(ctx, name.clone(), watches.source_patch(name))),
                };
                running.insert(task.id(), job);
            }
        }
    }
}

async fn package(ctx: Arc<Context>, wakes: Arc<Wakes>, name: String) -> Option<Duration> {
    ctx.telemetry.started(&name);
    let result = Box::pin(pass(&ctx, &name)).await;
    ctx.telemetry.finished(&name);
    match result {
        Ok(rest) => {
            wakes.wait(
                &ctx.backend,
                &name,
                rest.awaited,
                rest.look_again.unwrap_or_default(),
            );
            rest.look_again
        }
        Err(error) => {
            tracing::warn!(package = %name, error = %chain(&error), "reconciliation failed; retrying");
            ctx.telemetry.reconcile_error(&name, &error);
            Some(AFTER_ERROR)
        }
    }
}

async fn lead(ctx: Arc<Context>, leader: String) -> Option<Duration> {
    match Box::pin(intent::advance(&ctx, &leader)).await {
        Ok(again) => again,
        Err(error) if error.is_conflict() => Some(AFTER_CONFLICT),
        Err(error) => {
            tracing::warn!(package = %leader, error = %chain(&error), "failed to advance its plan; retrying");
            ctx.telemetry.reconcile_error(&leader, &error);
            Some(AFTER_ERROR)
        }
    }
}

async fn source(
    ctx: Arc<Context>,
    name: String,
    patch: Option<serde_json::Value>,
) -> Option<Duration> {
    let error = source_status::write(&ctx, &name, patch?).await.err()?;
    tracing::warn!(package = %name, error = %chain(&error), "failed to update the PackageSource status; retrying");
    Some(if error.is_refusal() {
        ctx.settings.recheck
    } else {
        AFTER_ERROR
    })
}
