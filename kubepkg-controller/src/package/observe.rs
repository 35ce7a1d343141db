//! Reads the objects that a pass starts from.

mod objects;

use std::collections::BTreeSet;
use std::fmt::Debug;

use kube::ResourceExt;
use kube::api::ListParams;
use kubepkg_api::v1::{Package, PackageRevision, PackageSource};
use kubepkg_api::{Guarded, Kind, keys, revision_name};
use kubepkg_plan::Snapshot;
use serde::de::DeserializeOwned;

pub(super) use self::objects::{Objects, revisions};
use super::context::Context;
use super::error::Error;
use super::settings::Source;
use super::state::{Offer, Operator, State};
use super::stored::Stored;
use super::write;

const PAGE: u32 = 500;

/// Reads the package of this name and all that belongs to it; `None` when it is gone.
pub(super) async fn observe(ctx: &Context, name: &str) -> Result<Option<Objects>, Error> {
    let Some(mut objects) = Box::pin(objects::read(ctx, name)).await? else {
        return Ok(None);
    };
    let Objects {
        package, revisions, ..
    } = &mut objects;
    revisions.retain(|r| r.spec.package == name && r.metadata.deletion_timestamp.is_none());
    if package.metadata.deletion_timestamp.is_none() {
        // They describe nothing that runs, and the new Package needs their names.
        for leftover in revisions.iter().filter(|r| is_leftover(package, r)) {
            write::delete_revision(ctx, leftover).await?;
        }
        revisions.retain(|r| !is_leftover(package, r));
    }
    newest_is_listed(ctx, package, revisions).await?;
    Ok(Some(objects))
}

pub(super) fn state_of(ctx: &Context, objects: Objects) -> State {
    let offer = match objects.source {
        None => Offer::new(Source::Missing),
        Some(Ok(source)) => Offer::of(&source),
        Some(Err(why)) => Offer::new(Source::Malformed(why)),
    };
    let mut revisions: Vec<_> = objects.revisions.into_iter().map(Stored::read).collect();
    revisions.sort_by_key(|revision| revision.number);
    let operator = Operator {
        has_gates: !ctx.gates.is_empty(),
        ..Operator::of(&ctx.group, &ctx.settings, &*ctx.backend)
    };
    State::new(ctx.now(), operator, objects.package, offer, revisions)
}

/// Whether a revision belongs to an earlier Package of this name, and the garbage collector has not reached it yet.
/// One without an owner was restored from a backup, or orphaned.
fn is_leftover(package: &Package, revision: &PackageRevision) -> bool {
    let owners = revision.owner_references();
    !owners.is_empty()
        && owners.iter().all(|owner| {
            owner.kind == "Package" && Some(&owner.uid) != package.metadata.uid.as_ref()
        })
}

/// Looks for the newest revision that the Package's status tells of, when the list lacks it: a record that somebody
/// removed is no obstacle, one that is there shows that the list is older than the Package. To go on from it would
/// record a second revision beside one that is under way.
async fn newest_is_listed(
    ctx: &Context,
    package: &Package,
    revisions: &[PackageRevision],
) -> Result<(), Error> {
    let told = package.status.iter().flat_map(|status| &status.history);
    let Some(newest) = told.map(|entry| entry.revision).max() else {
        return Ok(());
    };
    if revisions
        .iter()
        .any(|listed| listed.spec.revision >= newest)
    {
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

/// Lists the Packages and revisions of `only` these packages, or everything. No revision is older than its Package.
pub(super) async fn snapshot(
    ctx: &Context,
    only: Option<&BTreeSet<&str>>,
) -> Result<Snapshot, Error> {
    let mut view = Snapshot::default();
    list(ctx, ListParams::default(), |package: Package| {
        if only.is_none_or(|only| only.contains(package.name_any().as_str())) {
            view.packages.insert(package.name_any(), package);
        }
    })
    .await?;
    let mut params = ListParams::default();
    if let Some(only) = only {
        params = params.labels(&format!(
            "{} in ({})",
            keys::PACKAGE_LABEL,
            only.iter().copied().collect::<Vec<_>>().join(",")
        ));
    } else {
        list(ctx, params.clone(), |source: PackageSource| {
            drop(view.sources.insert(source.name_any(), source));
        })
        .await?;
    }
    list(ctx, params, |revision: PackageRevision| {
        view.insert_revision(&revision);
    })
    .await?;
    Ok(view)
}

/// Visits every well-formed object of a kind, a page at a time.
pub(super) async fn list<K: Kind + Clone + Debug + DeserializeOwned>(
    ctx: &Context,
    params: ListParams,
    mut visit: impl FnMut(K),
) -> Result<(), Error> {
    let mut params = params.limit(PAGE);
    loop {
        let page = ctx.api::<Guarded<K>>().list(&params).await;
        let page = page.map_err(|error| Error::api("listing", K::KIND, "objects", error))?;
        page.items
            .into_iter()
            .filter_map(|item| item.0.ok())
            .for_each(&mut visit);
        params.continue_token = page.metadata.continue_.filter(|token| !token.is_empty());
        if params.continue_token.is_none() {
            return Ok(());
        }
    }
}
