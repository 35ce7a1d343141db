//! Carries out the intent that a Package leads: an atomic plan, or the rollback of a platform.
//!
//! [`Intent::next_task`] decides. It is asked about the watch caches first, and again about the API server before
//! anything is written.

use std::collections::BTreeSet;
use std::time::Duration;

use kube::ResourceExt as _;
use kube::api::{DeleteParams, Patch, PatchParams, PostParams, Preconditions};
use kubepkg_api::v1::{Package, PackageSource, PackageSpec, VolumePolicy};
use kubepkg_api::{Kind as _, PackageReason, chain, condition, keys};
use kubepkg_plan::Snapshot;
use kubepkg_plan::intent::{Change, Intent, Stage, Task};

use super::context::Context;
use super::desired::timeout;
use super::error::Error;
use super::events::Notice;
use super::observe;
use super::relations::Node;
use super::settings::MANAGER;

const POLL: Duration = Duration::from_millis(250);
/// How long a package must have needed a person before its plan gives up.
const STALLED_FOR: Duration = Duration::from_secs(10);

/// Takes the next step of the intent that `leader` has, and returns when to call again.
pub(super) async fn advance(ctx: &Context, leader: &str) -> Result<Option<Duration>, Error> {
    if let Some((view, intent)) = cached(ctx, leader)
        && next_task(ctx, leader, &intent, &view) == Task::Wait
    {
        return Ok(Some(POLL));
    }
    let found = ctx.packages().get_opt(leader).await;
    let found = found.map_err(|error| Error::api("reading", "Package", leader, error))?;
    let Some(names) = found.as_ref().and_then(active).map(|intent| intent.changes) else {
        return Ok(None);
    };
    let names: BTreeSet<&str> = names
        .iter()
        .map(|change| change.package.as_str())
        .chain([leader])
        .collect();
    let view = observe::snapshot(ctx, Some(&names)).await?;
    let Some(intent) = view.packages.get(leader).and_then(active) else {
        return Ok(None);
    };
    if intent
        .changes
        .iter()
        .any(|change| !names.contains(change.package.as_str()))
    {
        return Ok(Some(POLL));
    }
    view.packages
        .values()
        .for_each(|package| publish(ctx, package));
    match next_task(ctx, leader, &intent, &view) {
        Task::Write => {
            let next = match write_all(ctx, &intent).await {
                Ok(()) => intent.at(Stage::Applying, String::new()),
                Err(error) if error.is_refusal() => intent.at(Stage::Undoing, chain(&error)),
                Err(error) => return Err(error),
            };
            store(ctx, leader, &intent, Some(next)).await?;
        }
        Task::Edit(name, settings) => {
            drop(edit(ctx, name, |package| settings.write_to(package)).await?);
        }
        Task::Store(next) => store(ctx, leader, &intent, Some(next)).await?,
        Task::Finish => store(ctx, leader, &intent, None).await?,
        Task::Remove(names) => {
            for name in names {
                remove(ctx, name, &intent).await?;
            }
        }
        _ => return Ok(Some(POLL)),
    }
    Ok(Some(Duration::ZERO))
}

fn active(package: &Package) -> Option<Intent> {
    Intent::of(package).filter(|intent| intent.is_active() && kubepkg_plan::stays(package))
}

fn cached(ctx: &Context, leader: &str) -> Option<(Snapshot, Intent)> {
    let (cache, mut view) = (ctx.cache.lock(), Snapshot::default());
    let intent = active(&cache.packages.get(leader, 0).filter(|_| cache.is_synced)?)?;
    for name in intent.changes.iter().map(|change| &change.package) {
        view.packages.extend(
            cache
                .packages
                .get(name, 0)
                .map(|package| (name.clone(), package)),
        );
        cache
            .revisions
            .revisions(name)?
            .iter()
            .for_each(|revision| view.insert_revision(revision));
    }
    Some((view, intent))
}

fn next_task<'a>(ctx: &Context, leader: &str, intent: &'a Intent, view: &Snapshot) -> Task<'a> {
    let is_settled = |name: &str| {
        ctx.relations
            .with(|graph| graph.node(name).is_some_and(Node::is_ready))
    };
    let now = ctx.now().as_second();
    intent.next_task(leader, view, now, is_settled, |package| {
        is_stuck(ctx, package)
    })
}

/// Whether a package has been unable to start its revision for too long.
fn is_stuck(ctx: &Context, package: &Package) -> bool {
    use PackageReason::{
        FetchFailed, RollbackFailed, UpgradeFailed, UpgradeRolledBack, VersionNotAvailable,
    };
    let conditions = package
        .status
        .as_ref()
        .map_or(&[][..], |status| &status.conditions);
    let has_lasted = |type_, limit| {
        let since = condition::find(conditions, type_).map(|found| found.last_transition_time.0);
        since.is_some_and(|since| ctx.now().duration_since(since).unsigned_abs() >= limit)
    };
    match condition::find(conditions, keys::READY).and_then(|ready| ready.reason.parse().ok()) {
        // These may be about a revision from before the plan.
        Some(UpgradeFailed | UpgradeRolledBack | RollbackFailed) | None => false,
        Some(FetchFailed | VersionNotAvailable) => has_lasted(keys::READY, timeout(package)),
        Some(_) => has_lasted(keys::STALLED, STALLED_FOR),
    }
}

/// Tells the graph at once, so that no package acts on an intent that has moved on.
fn publish(ctx: &Context, package: &Package) {
    ctx.relations
        .with(|graph| graph.update(&package.name_any(), |node| node.set_package(Some(package))));
}

fn parameters() -> PostParams {
    PostParams {
        field_manager: Some(MANAGER.to_owned()),
        ..PostParams::default()
    }
}

/// Changes a Package, if it exists.
async fn edit(
    ctx: &Context,
    name: &str,
    change: impl FnOnce(&mut Package),
) -> Result<Option<Package>, Error> {
    let failed = |error| Error::api("changing", "Package", name, error);
    let Some(before) = ctx.packages().get_opt(name).await.map_err(failed)? else {
        return Ok(None);
    };
    let mut after = before.clone();
    change(&mut after);
    if after != before {
        after = ctx
            .packages()
            .replace(name, &parameters(), &after)
            .await
            .map_err(failed)?;
    }
    publish(ctx, &after);
    Ok(Some(after))
}

async fn write_all(ctx: &Context, intent: &Intent) -> Result<(), Error> {
    for Change {
        package: name,
        after,
        source,
        ..
    } in &intent.changes
    {
        if let Some(source) = source {
            // The field manager of the CLI, which applies such a source when the plan is not atomic.
            let params = PatchParams::apply("kubepkg").force();
            let applied = ctx
                .api::<PackageSource>()
                .patch(name, &params, &Patch::Apply(source))
                .await;
            let applied =
                applied.map_err(|error| Error::api("applying", "PackageSource", name, error))?;
            ctx.relations
                .with(|graph| graph.update(name, |node| node.set_source(Some(&applied))));
        }
        if edit(ctx, name, |package| after.write_to(package))
            .await?
            .is_none()
        {
            let mut package = Package::new(&ctx.group, name, PackageSpec::default());
            after.write_to(&mut package);
            let created = ctx.packages().create(&parameters(), &package).await;
            publish(
                ctx,
                &created.map_err(|error| Error::api("creating", "Package", name, error))?,
            );
        }
    }
    Ok(())
}

/// Replaces or removes the intent, unless somebody else has.
async fn store(
    ctx: &Context,
    leader: &str,
    old: &Intent,
    mut new: Option<Intent>,
) -> Result<(), Error> {
    if let Some(new) = &mut new {
        new.since = ctx.now().as_second();
    }
    let new = new.as_ref();
    let stored = edit(ctx, leader, |package| {
        if Intent::of(package).as_ref() == Some(old) {
            package.annotations_mut().remove(keys::PLAN);
            package
                .annotations_mut()
                .extend(new.map(|new| (keys::PLAN.to_owned(), new.text())));
        }
    })
    .await?;
    if let Some((package, ended)) = stored.zip(new.filter(|new| !new.is_active())) {
        announce(ctx, &package, &ended.message).await;
    }
    Ok(())
}

async fn announce(ctx: &Context, package: &Package, message: &str) {
    let notice = Notice {
        warning: true,
        reason: keys::PLAN_FAILED,
        action: "Plan",
        note: message.to_owned(),
    };
    ctx.publish(package, &notice).await;
}

/// Removes a package that a failed plan added. Nobody asked for its volumes to be deleted.
async fn remove(ctx: &Context, name: &str, intent: &Intent) -> Result<(), Error> {
    let keeps_volumes = ctx.backend.supports(kubepkg_backend::Feature::KeepVolumes);
    let retain = |package: &mut Package| {
        package.spec.volume_policy = keeps_volumes.then_some(VolumePolicy::Retain);
    };
    let Some(package) = edit(ctx, name, retain).await? else {
        return Ok(());
    };
    announce(
        ctx,
        &package,
        &format!("{}; removing what the plan added", intent.message),
    )
    .await;
    let same = DeleteParams::default().preconditions(Preconditions {
        uid: package.uid(),
        resource_version: None,
    });
    let deleted = ctx.packages().delete(name, &same).await;
    deleted
        .map(drop)
        .map_err(|error| Error::api("removing", "Package", name, error))
}
