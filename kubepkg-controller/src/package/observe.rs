//! Reads what a decision is made from.
//!
//! Charts and releases are asked for only when a decision wants to know.

pub(super) mod objects;

use std::collections::BTreeMap;

use kube::ResourceExt;
use kube::api::{DeleteParams, Preconditions};
use kubepkg_api::{Package, PackageRevision, revision_name};

use super::act::problem;
use super::observed::{Observed, Question, Source};
use super::revision::Revision;
use super::state::ClusterState;
use super::{Context, Error};
use objects::Objects;

/// Reads the package of this name and all that belongs to it; `None` when it is gone.
pub(super) async fn observe(ctx: &Context, name: &str) -> Result<Option<ClusterState>, Error> {
    let Some(objects) = Box::pin(objects::read(ctx, name)).await? else {
        return Ok(None);
    };
    let mut state = state_of(ctx, objects);
    let o = &mut state.observed;
    if o.package.metadata.deletion_timestamp.is_none() {
        delete_leftovers(ctx, &o.package, &mut state.stored).await?;
        o.revisions.retain(|r| state.stored.contains_key(&r.number));
    }
    newest_is_listed(ctx, &o.package, &o.revisions).await?;
    Ok(Some(state))
}

pub(super) fn state_of(ctx: &Context, objects: Objects) -> ClusterState {
    let (package, settings) = objects.package.into_parts();
    let stored: BTreeMap<u64, _> = objects
        .revisions
        .into_iter()
        .filter(|r| r.spec.package == package.name_any() && r.metadata.deletion_timestamp.is_none())
        .map(|r| (u64::try_from(r.spec.revision).unwrap_or_default(), r))
        .collect();
    let mut state = ClusterState::new(Observed {
        now: ctx.now(),
        package,
        source: match &objects.source {
            None => Source::Missing,
            Some(Ok(source)) => Source::Present(Box::new(source.spec.clone())),
            Some(Err(why)) => Source::Malformed(why.clone()),
        },
        revisions: stored.values().map(Revision::read).collect(),
        charts: BTreeMap::new(),
        releases: BTreeMap::new(),
        marked: None,
        outcomes: BTreeMap::new(),
        settings: ctx.settings.clone(),
    });
    state.stored = stored;
    state.source = objects.source.and_then(Result::ok);
    state.inputs.group = ctx.group.clone();
    state.inputs.settings = settings;
    state
}

/// Deletes the revisions of an earlier Package of this name, which the garbage collector has not reached yet.
///
/// They describe nothing that runs, and the new Package needs their names. Revisions without an owner were restored
/// from a backup and stay.
async fn delete_leftovers(
    ctx: &Context,
    package: &Package,
    stored: &mut BTreeMap<u64, PackageRevision>,
) -> Result<(), Error> {
    let uid = package.uid().unwrap_or_default();
    for (number, revision) in std::mem::take(stored) {
        let owners = revision.owner_references();
        if owners.is_empty()
            || owners
                .iter()
                .any(|owner| owner.uid == uid || owner.kind != "Package")
        {
            stored.insert(number, revision);
            continue;
        }
        let name = revision.name_any();
        let unchanged = DeleteParams::default().preconditions(Preconditions {
            resource_version: revision.resource_version(),
            uid: revision.uid(),
        });
        match ctx.revisions().delete(&name, &unchanged).await {
            Ok(_) => {}
            Err(kube::Error::Api(status)) if status.is_not_found() => {}
            Err(error) => return Err(Error::api("deleting", "PackageRevision", &name, error)),
        }
    }
    Ok(())
}

/// Looks for the newest revision that the Package's status tells of, when the list lacks it: a record that somebody
/// removed is no obstacle, one that is there shows that the list is older than the Package. To go on from it would
/// record a second revision beside one that is under way.
async fn newest_is_listed(
    ctx: &Context,
    package: &Package,
    revisions: &[Revision],
) -> Result<(), Error> {
    let told = package.status.iter().flat_map(|status| &status.history);
    let Some(newest) = told.map(|entry| entry.revision).max() else {
        return Ok(());
    };
    let listed = revisions.last().map(|r| r.number);
    if u64::try_from(newest).is_ok_and(|newest| listed.is_some_and(|listed| listed >= newest)) {
        return Ok(());
    }
    let revision = revision_name(&package.name_any(), newest);
    let found = ctx.revisions().get_opt(&revision).await;
    let found = found.map_err(|e| Error::api("reading", "PackageRevision", &revision, e))?;
    match found.filter(|r| r.metadata.deletion_timestamp.is_none()) {
        Some(_) => Err(Error::Outdated { revision }),
        None => Ok(()),
    }
}

/// Finds the answer to a question.
pub(super) async fn answer(ctx: &Context, o: &mut Observed, question: Question) {
    match question {
        Question::Charts(charts) => {
            for chart in charts {
                let digest = ctx
                    .backend
                    .prepare(kubepkg_backend::v2::PrepareRequest::new(&chart))
                    .await
                    .map_err(|e| problem(&e));
                o.charts.insert(chart.to_string(), digest);
            }
        }
        Question::Releases(placements) => {
            let package = o.package.name_any();
            for placement in placements {
                let state = ctx
                    .backend
                    .status(kubepkg_backend::v2::ReleaseRequest::new(
                        &package, &placement,
                    ))
                    .await
                    .map(|release| release.state)
                    .map_err(|e| problem(&e));
                o.releases.insert(placement, state);
            }
        }
        Question::Marked => {
            let uid = o.package.uid().unwrap_or_default();
            o.marked = Some(
                ctx.backend
                    .releases(kubepkg_backend::v2::ReleasesRequest::new(&uid))
                    .await
                    .map_err(|e| problem(&e)),
            );
        }
    }
}
