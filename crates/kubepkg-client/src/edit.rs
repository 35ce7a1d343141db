//! Edits a Package with a patch of only the fields that change.

use kube::api::Patch;
use kubepkg_api::v1::{Package, PackageSpec};
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::error::{ClientError, failed};

/// How often an edit is repeated because someone else wrote the Package first.
const MAX_CONFLICTS: usize = 20;

impl Cluster {
    /// Changes any field of a Package's spec or metadata, and no other. `edit` is called again if someone else writes
    /// the Package in between.
    ///
    /// # Errors
    /// [`ClientError::NoPackage`], [`ClientError::MissingField`] or [`ClientError::Request`].
    pub async fn edit_package(
        &self,
        name: &str,
        dry_run: bool,
        mut edit: impl FnMut(&mut Package),
    ) -> Result<Package, ClientError> {
        self.try_edit(name, dry_run, |package| {
            edit(package);
            Ok(())
        })
        .await
    }

    pub(crate) async fn try_edit(
        &self,
        name: &str,
        dry_run: bool,
        mut edit: impl FnMut(&mut Package) -> Result<(), ClientError>,
    ) -> Result<Package, ClientError> {
        for _ in 0..MAX_CONFLICTS {
            let before = Box::new(self.existing(name).await?);
            let mut after = before.clone();
            edit(&mut after)?;
            if after == before {
                return Ok(*before);
            }
            let patch = serde_json::from_value(patch(&before, &after))
                .map_err(kube::Error::SerdeError)
                .map_err(failed("encode a patch"))?;
            match self.change(name, &Patch::Json(patch), dry_run).await {
                Err(error) if error.status_code() == Some(409) => {}
                stored => return check_stored(&after.spec, stored?),
            }
        }
        Err(ClientError::Stale(name.to_owned()))
    }
}

/// Fails if the CRD of an older operator made the API server drop a field.
pub(crate) fn check_stored(sent: &PackageSpec, stored: Package) -> Result<Package, ClientError> {
    let dropped = [
        ("spec.suspend", sent.suspend != stored.spec.suspend),
        ("spec.digest", sent.digest != stored.spec.digest),
        (
            "spec.driftPolicy",
            sent.drift_policy.is_some() && stored.spec.drift_policy.is_none(),
        ),
        (
            "spec.volumePolicy",
            sent.volume_policy.is_some() && stored.spec.volume_policy.is_none(),
        ),
    ];
    match dropped.into_iter().find(|(_, is_dropped)| *is_dropped) {
        Some((field, _)) => Err(ClientError::MissingField(field)),
        None => Ok(stored),
    }
}

/// A JSON patch, because a merge patch cannot store a null value.
fn patch(before: &Package, after: &Package) -> Value {
    let version = &before.metadata.resource_version;
    let mut operations =
        vec![json!({"op": "add", "path": "/metadata/resourceVersion", "value": version})];
    differences("", &json!(before), &json!(after), &mut operations);
    operations.into()
}

fn differences(path: &str, before: &Value, after: &Value, operations: &mut Vec<Value>) {
    let add = |path: &str, value| json!({"op": "add", "path": path, "value": value});
    let below = |key: &str| format!("{path}/{}", key.replace('~', "~0").replace('/', "~1"));
    match (before, after) {
        _ if before == after => {}
        // An empty map may be absent from the stored object, so it is written whole.
        (Value::Object(before), Value::Object(after)) if !before.is_empty() => {
            let removed = before.keys().filter(|key| !after.contains_key(*key));
            operations.extend(removed.map(|key| json!({"op": "remove", "path": below(key)})));
            for (key, new) in after {
                match before.get(key) {
                    Some(old) => differences(&below(key), old, new, operations),
                    None => operations.push(add(&below(key), new)),
                }
            }
        }
        _ => operations.push(add(path, after)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_patch_names_only_what_changes_and_can_store_null() {
        let package = |values| -> Package {
            let spec =
                json!({"suspend": true, "future": 1, "components": {"web": {"values": values}}});
            serde_json::from_value(json!({"metadata": {"resourceVersion": "7"}, "spec": spec}))
                .unwrap()
        };
        assert_eq!(
            patch(
                &package(json!({"a/b": 1, "c": 1})),
                &package(json!({"c": 1, "d": null}))
            ),
            json!([
                {"op": "add", "path": "/metadata/resourceVersion", "value": "7"},
                {"op": "remove", "path": "/spec/components/web/values/a~1b"},
                {"op": "add", "path": "/spec/components/web/values/d", "value": null}
            ])
        );
    }
}
