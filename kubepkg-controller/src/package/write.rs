//! Writes to Packages and PackageRevisions.
//!
//! The server's answer goes back into the state, so that the next decision is made from what is stored. Every write is
//! safe to repeat, and conditional on the resource version that was read.

use kube::api::{DeleteParams, Patch, PatchParams, PostParams, Preconditions};
use kube::{Resource as _, ResourceExt as _};
use kubepkg_api::v1::{Package, PackageRevision, PackageStatus};
use kubepkg_api::{Kind, keys};
use serde_json::{Value, json};

use super::context::Context;
use super::error::Error;
use super::events;
use super::relations::requirements;
use super::report::Report;
use super::settings::MANAGER;
use super::state::State;
use super::stored::{Draft, Stored};

/// Writes a status that was made from `report`, unless it is stored already.
pub(super) async fn status(
    ctx: &Context,
    s: &mut State,
    report: &Report,
    mut wanted: PackageStatus,
) -> Result<(), Error> {
    // A deleted package's revisions may be gone, so its status is what remembers the order of removal.
    if !s.is_deleted() {
        wanted.dependencies = ctx
            .relations
            .with(|graph| requirements::dependencies(graph, s.name()));
    }
    if s.package.status.as_ref() != Some(&wanted) {
        let name = s.name().to_owned();
        let is_news = s
            .condition(keys::READY)
            .is_none_or(|ready| ready.reason != report.reason.as_str());
        let drift = events::of_drift(s, &wanted);
        let body = json!({
            "apiVersion": ctx.group.api_version(),
            "kind": Package::KIND,
            "metadata": { "name": name, "resourceVersion": s.package.resource_version() },
            "status": wanted,
        });
        let params = PatchParams::apply(MANAGER).force();
        let stored = ctx
            .packages()
            .patch_status(&name, &params, &Patch::Apply(body))
            .await;
        s.package = stored
            .map_err(|source| Error::api("writing the status of", "Package", &name, source))?;
        for event in events::of_report(report)
            .filter(|_| is_news)
            .into_iter()
            .chain(drift)
        {
            ctx.publish(&s.package, &event).await;
        }
    }
    // Also without a write: an operator that was just started has not told anybody yet.
    ctx.telemetry.reported(&s.package);
    Ok(())
}

/// Merges `metadata` into that of the Package.
pub(super) async fn metadata(
    ctx: &Context,
    s: &mut State,
    mut metadata: Value,
) -> Result<(), Error> {
    let name = s.name().to_owned();
    metadata["resourceVersion"] = json!(s.package.resource_version());
    let patch = Patch::Merge(json!({ "metadata": metadata }));
    let stored = ctx
        .packages()
        .patch(&name, &PatchParams::default(), &patch)
        .await;
    s.package = stored
        .map_err(|source| Error::api("changing the metadata of", "Package", &name, source))?;
    Ok(())
}

pub(super) async fn revision(ctx: &Context, s: &mut State, draft: &Draft) -> Result<(), Error> {
    let object = draft.object(&ctx.group, &s.package);
    let params = PostParams {
        field_manager: Some(MANAGER.into()),
        ..PostParams::default()
    };
    let created = ctx.revisions().create(&params, &object).await;
    let created = created
        .map_err(|source| Error::api("recording", "PackageRevision", &object.name_any(), source))?;
    s.record(created);
    Ok(())
}

fn stored(s: &mut State, number: u64) -> Result<&mut Stored, Error> {
    let revision = format!("{}-{number}", s.name());
    s.revision_mut(number).ok_or(Error::Vanished { revision })
}

/// Writes the status of a revision as the state has it.
pub(super) async fn revision_status(
    ctx: &Context,
    s: &mut State,
    number: u64,
) -> Result<(), Error> {
    let revision = stored(s, number)?;
    let name = revision.object.name_any();
    let body = json!({
        "apiVersion": ctx.group.api_version(),
        "kind": PackageRevision::KIND,
        "metadata": { "name": name, "resourceVersion": revision.resource_version },
        "status": revision.status(),
    });
    let params = PatchParams::apply(MANAGER).force();
    let written = ctx
        .revisions()
        .patch_status(&name, &params, &Patch::Apply(body))
        .await;
    *revision =
        Stored::read(written.map_err(|source| {
            Error::api("writing the status of", "PackageRevision", &name, source)
        })?);
    Ok(())
}

/// Merges `metadata` into that of a revision.
pub(super) async fn revision_metadata(
    ctx: &Context,
    s: &mut State,
    number: u64,
    mut metadata: Value,
) -> Result<(), Error> {
    let revision = stored(s, number)?;
    let name = revision.object.name_any();
    metadata["resourceVersion"] = json!(revision.resource_version);
    let patch = Patch::Merge(json!({ "metadata": metadata }));
    let written = ctx
        .revisions()
        .patch(&name, &PatchParams::default(), &patch)
        .await;
    *revision = Stored::read(
        written.map_err(|source| Error::api("marking", "PackageRevision", &name, source))?,
    );
    Ok(())
}

/// Makes the Package the owner of a revision that has none.
pub(super) async fn owner(ctx: &Context, s: &mut State, number: u64) -> Result<(), Error> {
    // An orphaning delete removes owners too, and the Package may have been read before it.
    let now = ctx.packages().get(s.name()).await;
    let now = now.map_err(|source| Error::api("reading", "Package", s.name(), source))?;
    if now.uid() != s.package.uid() || now.metadata.deletion_timestamp.is_some() {
        return Err(Error::Vanished {
            revision: format!("{}-{number}", s.name()),
        });
    }
    let owners = json!({ "ownerReferences": [s.package.controller_owner_ref(&ctx.group)] });
    revision_metadata(ctx, s, number, owners).await
}

/// Deletes a revision as it was read.
pub(super) async fn delete_revision(
    ctx: &Context,
    revision: &PackageRevision,
) -> Result<(), Error> {
    let name = revision.name_any();
    let unchanged = DeleteParams::default().preconditions(Preconditions {
        resource_version: revision.resource_version(),
        uid: revision.uid(),
    });
    match ctx.revisions().delete(&name, &unchanged).await {
        Err(kube::Error::Api(status)) if status.is_not_found() => Ok(()),
        deleted => deleted
            .map(drop)
            .map_err(|source| Error::api("deleting", "PackageRevision", &name, source)),
    }
}
