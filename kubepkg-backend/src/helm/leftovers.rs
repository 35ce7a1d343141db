//! Finds the objects that a package keeps without rendering them, even if its status and history are lost.
//!
//! Each has a label with the package's name. The same label on a release record says that there are some, so that other
//! packages do not pay for the search.

use kubepkg_helm::{ObjectId, RecordHead};
use serde_json::{Value, json};

use super::marks;
use super::outcome::api_failed;
use super::protection::{self, CLAIM, VOLUME};
use super::records::{Records, is_uninstalled};
use super::search::search;
use crate::{BackendError, Rollout};

/// Why an object is left over.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Leftover {
    /// It is a volume.
    Retained,
    /// A related package may take it over.
    Deferred,
}

impl Leftover {
    pub(super) const ALL: [Self; 2] = [Self::Retained, Self::Deferred];

    pub(super) fn label(self, rollout: &Rollout) -> String {
        let name = match self {
            Self::Retained => "retained-by",
            Self::Deferred => "deferred-by",
        };
        format!("{}/{name}", rollout.api_group())
    }

    /// Whether the status or one of the package's records says that there are some.
    pub(super) fn is_expected(self, rollout: &Rollout, heads: &[&RecordHead]) -> bool {
        let listed = match self {
            Self::Retained => &rollout.retained,
            Self::Deferred => &rollout.deferred,
        };
        !listed.is_empty()
            || heads
                .iter()
                .any(|head| head.labels.contains_key(&self.label(rollout)))
    }

    /// Records on the last of `heads` that there are some, or on all that there are none.
    pub(super) async fn announce(
        self,
        records: &Records,
        rollout: &Rollout,
        heads: &[&RecordHead],
        exist: bool,
    ) -> Result<(), BackendError> {
        let key = self.label(rollout);
        for head in heads.iter().rev().take(if exist { 1 } else { heads.len() }) {
            if head.labels.contains_key(&key) != exist {
                records
                    .label(head, json!({&key: exist.then_some(&rollout.package)}))
                    .await?;
            }
        }
        Ok(())
    }

    /// The labelled objects, with their metadata.
    pub(super) async fn find(
        self,
        records: &Records,
        rollout: &Rollout,
    ) -> Result<Vec<(ObjectId, Value)>, BackendError> {
        let selector = format!("{}={}", self.label(rollout), rollout.package);
        if self == Self::Deferred {
            let mut found = search(records.cluster(), "", &selector)
                .await
                .map_err(|error| api_failed("searching for deferred deletions", &error))?
                .objects;
            // Release records have the label too, and so do the Endpoints of a Service.
            found.retain(|(_, live)| marks::holder(live).is_some());
            return Ok(found);
        }
        let mut found = Vec::new();
        for kind in [CLAIM, VOLUME] {
            match records.list(kind, "", &selector).await {
                // The caller may be restricted to some namespaces.
                Err(BackendError::Refused { .. }) if kind == CLAIM => {
                    for release in rollout.wanted.union(&rollout.previous) {
                        found.extend(records.list(kind, &release.namespace, &selector).await?);
                    }
                }
                Err(BackendError::Refused { .. }) => {}
                listed => found.extend(listed?),
            }
        }
        Ok(found)
    }
}

/// The package that has labelled an object as left over.
pub(super) fn keeper<'a>(rollout: &Rollout, live: &'a Value) -> Option<&'a str> {
    Leftover::ALL
        .iter()
        .find_map(|kind| live["metadata"]["labels"][kind.label(rollout)].as_str())
}

/// Whether the package has labelled an object, and nothing else has taken it over since.
pub(super) async fn is_own(
    records: &Records,
    rollout: &Rollout,
    object: &ObjectId,
    live: &Value,
) -> Result<bool, BackendError> {
    // A StatefulSet may still own the claims of pods that it no longer has.
    let has_owner = super::live::items(&live["metadata"]["ownerReferences"])
        .any(|owner| owner["kind"] != "StatefulSet");
    if keeper(rollout, live) != Some(&rollout.package) || has_owner {
        return Ok(false);
    }
    let Some(holder) = marks::holder(live) else {
        return Ok(protection::is_volume(object));
    };
    let heads = records.heads(&holder).await?;
    Ok(is_uninstalled(&heads)
        || heads
            .last()
            .is_some_and(|last| marks::foreign(last, &rollout.package).is_none()))
}

/// Moves the labels that an object has to another package, or removes them.
pub(super) async fn relabel(
    records: &Records,
    rollout: &Rollout,
    object: &ObjectId,
    live: &Value,
    package: Option<&str>,
) -> Result<(), BackendError> {
    for key in Leftover::ALL.map(|kind| kind.label(rollout)) {
        if live["metadata"]["labels"][&key].is_string() {
            records.set_label(object, live, &key, package).await?;
        }
    }
    Ok(())
}
