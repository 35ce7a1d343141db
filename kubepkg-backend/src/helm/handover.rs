//! Moves objects between packages that are related by a requirement, whichever of them changes first.
//!
//! While both render an object, one holds it and an annotation names the other's release. If the holder then drops the
//! object, as in a rollback, it goes to that release instead of being deleted.

use kubepkg_api::keys;
use kubepkg_helm::{Admission, ObjectId, Release};
use serde_json::{Value, json};

use super::outcome::unavailable;
use super::records::{Records, is_uninstalled, since};
use super::{leftovers, marks};
use crate::{BackendError, Placement, Rollout};

const ALSO_RENDERED_BY: &str = "kubepkg.dev/also-rendered-by";

/// The related package that an object belongs to.
pub(super) async fn giver(
    records: &Records,
    rollout: &Rollout,
    live: &Value,
) -> Result<Option<String>, BackendError> {
    let Some(holder) = marks::holder(live).filter(|_| !rollout.related.is_empty()) else {
        return Ok(None);
    };
    let package = match records.heads(&holder).await?.pop() {
        Some(mut last) => last.labels.remove(keys::PACKAGE_LABEL),
        None => leftovers::keeper(rollout, live).map(str::to_owned),
    };
    Ok(package.filter(|package| rollout.related.contains(package)))
}

/// Decides about an object that the release `receiver` renders; `None` unless a related package gives or shares it.
///
/// A release `may_share` if it returns to, or stays at, a version from before the object moved away.
pub(super) async fn admit(
    records: &Records,
    rollout: &Rollout,
    receiver: &Placement,
    may_share: bool,
    object: &ObjectId,
    live: &Value,
) -> Result<Option<Admission>, BackendError> {
    let Some((package, holder)) = giver(records, rollout, live)
        .await?
        .zip(marks::holder(live))
    else {
        return Ok(None);
    };
    let heads = records.heads(&holder).await?;
    let (mut is_rendered, mut is_staying) = (false, !rollout.moving.contains(&package));
    for head in since(&heads, |_| false) {
        if !is_uninstalled(&heads) && records.object_ids(head).await?.contains(object) {
            is_rendered = true;
            is_staying |= head.status.is_pending();
        }
    }
    let note = |other: &Placement| {
        records.patch(
            object,
            json!({"metadata": {"annotations": {ALSO_RENDERED_BY: other.to_string()}}}),
        )
    };
    if is_rendered && is_staying {
        if !may_share {
            return Ok(None);
        }
        note(receiver).await?;
        return Ok(Some(Admission::Skip));
    }
    if is_rendered {
        records.mark_incomplete(&holder).await?;
        note(&holder).await?;
    }
    // Without records, only the label admits the object when the write is repeated.
    leftovers::relabel(
        records,
        rollout,
        object,
        live,
        heads.is_empty().then_some(&*rollout.package),
    )
    .await?;
    Ok(Some(Admission::Take))
}

/// The release that rendered an object when another one took or kept it.
pub(super) fn sharer(live: &Value) -> Option<Placement> {
    let (namespace, release) = live["metadata"]["annotations"][ALSO_RENDERED_BY]
        .as_str()?
        .split_once('/')?;
    let sharer = Placement {
        namespace: namespace.to_owned(),
        release: release.to_owned(),
    };
    (marks::holder(live)? != sharer).then_some(sharer)
}

/// The other release that still renders an object, and its manifest there.
pub(super) async fn heir(
    records: &Records,
    object: &ObjectId,
    live: &Value,
) -> Result<Option<(Release, Value)>, BackendError> {
    let Some(sharer) = sharer(live) else {
        return Ok(None);
    };
    let Some(head) = records.deployed(&sharer).await? else {
        return Ok(None);
    };
    let release = records.release(&head).await?;
    let found = records
        .parse(&sharer, &release.manifest)
        .await?
        .into_iter()
        .find(|(id, _)| id == object);
    Ok(found.map(|(_, manifest)| (release, manifest)))
}

/// Gives an object to its [`heir`], and returns whether it has one.
pub(super) async fn give_back(
    records: &Records,
    object: &ObjectId,
    live: &Value,
) -> Result<bool, BackendError> {
    let Some((release, manifest)) = heir(records, object, live).await? else {
        return Ok(false);
    };
    match records
        .0
        .reapply(&release, &release.as_applied(manifest), Some(live))
        .await
    {
        Ok(()) => {}
        Err(error) if error.is_transient() => {
            return Err(unavailable(
                format!("returning {object}"),
                kubepkg_api::chain(&error),
            ));
        }
        // Its content may be unable to go back, as with a claim that has grown.
        Err(_) => records.patch(object, release.as_applied(json!({}))).await?,
    }
    Ok(true)
}
