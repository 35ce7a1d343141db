//! Gets a package's objects from the cache where that is safe, and from the API server otherwise.

use std::fmt::Debug;

use kube::ResourceExt as _;
use kube::api::ListParams;
use kubepkg_api::v1::{Package, PackageRevision, PackageSource};
use kubepkg_api::{Guarded, Kind, keys};
use serde::de::DeserializeOwned;

use super::super::cache::{LastPass, Versions, version};
use super::super::context::Context;
use super::super::error::Error;

/// An object, or why it is malformed; `None` if it does not exist.
type Found<K> = Option<Result<K, String>>;

pub(in crate::package) struct Objects {
    pub(in crate::package) package: Package,
    pub(in crate::package) source: Found<PackageSource>,
    pub(in crate::package) revisions: Vec<PackageRevision>,
}

/// `None` if the Package is gone.
pub(super) async fn read(ctx: &Context, name: &str) -> Result<Option<Objects>, Error> {
    let last = ctx.cache.begin(name);
    let (package, source) = match &last {
        LastPass::None if !ctx.cache.lock().packages.contains(name) => return Ok(None),
        // Its first write adds the finalizer, and fails if the cache shows a Package that has been removed since.
        LastPass::None
            if ctx
                .cache
                .lock()
                .packages
                .get(name, 0)
                .is_some_and(|package| is_new(&package)) =>
        {
            cached(ctx, name, &Versions::default()).await?
        }
        LastPass::Finished(versions) => cached(ctx, name, versions).await?,
        LastPass::None | LastPass::Failed => current(ctx, name).await?,
    };
    let Some(package) = package else {
        return Ok(None);
    };
    let package = package.map_err(|why| Error::Malformed {
        package: name.to_owned(),
        why,
    })?;
    let expected = match last {
        LastPass::Finished(versions) => Some(versions),
        // One that was restored from a backup has its finalizer, and revisions that the watch may not have shown yet.
        LastPass::None => is_new(&package).then(Versions::default),
        LastPass::Failed => None,
    };
    // Only current revisions show whether a deletion has orphaned them.
    let is_deleted = package.metadata.deletion_timestamp.is_some();
    let cached = expected
        .filter(|_| !is_deleted)
        .and_then(|expected| ctx.cache.lock().revisions.revisions_of(name, &expected));
    let revisions = match cached {
        Some(revisions) => revisions,
        None => match revisions(ctx, name).await {
            // Their CRD may be deleted before that of the Package.
            Err(error) if is_deleted && error.has_code(404) => Vec::new(),
            listed => listed?,
        },
    };
    Ok(Some(Objects {
        package,
        source,
        revisions,
    }))
}

fn is_new(package: &Package) -> bool {
    package.finalizers().is_empty()
}

/// A Package and a PackageSource that existed at the same time.
///
/// Their watches lag independently: alone, they could show a new source beside a Package that was suspended before it was
/// written. If the older of the two is still current, it was current when the newer one was written.
async fn cached(
    ctx: &Context,
    name: &str,
    last: &Versions,
) -> Result<(Found<Package>, Found<PackageSource>), Error> {
    let pair = {
        let cache = ctx.cache.lock();
        cache
            .packages
            .get::<Package>(name, last.package)
            .zip(cache.sources.get::<PackageSource>(name, last.source))
    };
    let Some((package, source)) = pair else {
        return current(ctx, name).await;
    };
    let versions = (version(&package), version(&source));
    // A removal cannot be undone, so it always starts from the current Package.
    let is_deleted = package.metadata.deletion_timestamp.is_some();
    if versions == (last.package, last.source) && !is_deleted {
        Ok((Some(Ok(package)), Some(Ok(source))))
    } else if versions.0 < versions.1 || is_deleted {
        confirm(ctx, name, &package, source).await
    } else {
        confirm(ctx, name, &source, package)
            .await
            .map(|(source, package)| (package, source))
    }
}

/// Reads `older`, and `newer` too if `older` has changed.
async fn confirm<A, B>(
    ctx: &Context,
    name: &str,
    older: &A,
    newer: B,
) -> Result<(Found<A>, Found<B>), Error>
where
    A: Kind + Clone + Debug + DeserializeOwned,
    B: Kind + Clone + Debug + DeserializeOwned,
{
    let found = get::<A>(ctx, name).await?;
    let edits = |object: &A| {
        (
            object.uid(),
            object.meta().generation,
            object.annotations().clone(),
        )
    };
    if matches!(&found, Some(Ok(found)) if edits(found) == edits(older)) {
        return Ok((found, Some(Ok(newer))));
    }
    Ok((found, get(ctx, name).await?))
}

async fn current(
    ctx: &Context,
    name: &str,
) -> Result<(Found<Package>, Found<PackageSource>), Error> {
    Ok((get(ctx, name).await?, get(ctx, name).await?))
}

async fn get<K: Kind + Clone + Debug + DeserializeOwned>(
    ctx: &Context,
    name: &str,
) -> Result<Found<K>, Error> {
    let found = ctx.api::<Guarded<K>>().get_opt(name).await;
    let found = found.map_err(|source| Error::api("reading", K::KIND, name, source))?;
    Ok(found.map(|found| found.0.map_err(|invalid| invalid.error)))
}

pub(in crate::package) async fn revisions(
    ctx: &Context,
    name: &str,
) -> Result<Vec<PackageRevision>, Error> {
    let by_label = ListParams::default().labels(&format!("{}={name}", keys::PACKAGE_LABEL));
    let listed = ctx.revisions().list(&by_label).await;
    Ok(listed
        .map_err(|source| Error::api("listing the revisions of", "Package", name, source))?
        .items)
}
