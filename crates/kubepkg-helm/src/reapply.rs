//! Applies single objects of a release outside an operation: as a dry run for a diff, or for real to correct drift.

use serde_json::Value;

use crate::apply::{ApplyError, Existing, Owner, Target, converge};
use crate::helm::Helm;
use crate::objects::ManifestObject;
use crate::release::Release;
use crate::{TemplatePlace, guard};

fn manifest_object(value: &Value) -> ManifestObject {
    let text = |field: &Value| field.as_str().unwrap_or_default().to_owned();
    ManifestObject {
        api_version: text(&value["apiVersion"]),
        kind: text(&value["kind"]),
        name: text(&value["metadata"]["name"]),
        namespace: text(&value["metadata"]["namespace"]),
        value: value.clone(),
        place: TemplatePlace::default(),
    }
}

fn owner(release: &Release) -> Owner<'_> {
    Owner {
        release: &release.name,
        namespace: &release.namespace,
        operation: "update",
    }
}

impl Release {
    /// An object of the manifest as an operation with a [`Custodian`](crate::Custodian) sends it to the server.
    pub fn as_applied(&self, mut object: Value) -> Value {
        converge::normalize(&mut object);
        guard::mark(&mut object, &self.name, &self.namespace);
        object
    }
}

impl Helm {
    /// The live counterpart of an object of a release, in the object's API version.
    ///
    /// # Errors
    /// The kind is not served, or the request fails.
    pub async fn live(
        &self,
        release: &Release,
        object: &Value,
    ) -> Result<Option<Value>, ApplyError> {
        let object = manifest_object(object);
        let target = Target::resolve(self.cluster(), &object, &release.namespace).await?;
        Ok(self.writer().read(&target).await?)
    }

    /// What an upgrade with a [`Custodian`](crate::Custodian) would make of an object, by a dry run on the server.
    /// `original` is the object in the previous revision. Ownership is not checked.
    ///
    /// # Errors
    /// The server would refuse it, or the request fails.
    pub async fn dry_run(
        &self,
        release: &Release,
        object: &Value,
        original: Option<&Value>,
    ) -> Result<Value, ApplyError> {
        let (writer, owner, wanted) = (self.writer(), owner(release), manifest_object(object));
        let original = original.map(manifest_object);
        let existing = original.as_ref().map_or(Existing::Take, |_| Existing::Ours);

        let target = Target::resolve(self.cluster(), &wanted, &release.namespace).await?;
        let mut after = writer
            .dry_run(
                &target,
                owner,
                &release.apply_method,
                original.as_ref(),
                true,
            )
            .await;
        if after.as_ref().is_err_and(ApplyError::is_invalid)
            && let Some(patched) = writer
                .patch_without_alternatives(&target, owner, existing, original.as_ref(), true)
                .await?
        {
            after = Ok(patched);
        }
        let mut after = after?;
        if let Some(original) =
            original.filter(|original| original.api_version == wanted.api_version)
        {
            converge::remove_dropped(&original.value, object, &mut after);
        }
        Ok(after)
    }

    /// Applies an object of a release again, taking its fields back from other managers. No revision is recorded.
    ///
    /// # Errors
    /// The object is no longer as in `live`, the server refuses it, or the request fails.
    pub async fn reapply(
        &self,
        release: &Release,
        object: &Value,
        live: Option<&Value>,
    ) -> Result<(), ApplyError> {
        let mut object = manifest_object(object);
        if let (Some(live), Some(Value::Object(metadata))) =
            (live, object.value.get_mut("metadata"))
        {
            metadata.insert(
                "resourceVersion".to_owned(),
                live["metadata"]["resourceVersion"].clone(),
            );
        }
        let target = Target::resolve(self.cluster(), &object, &release.namespace).await?;
        let existing = live.map_or(Existing::Check, |_| Existing::Ours);
        self.writer()
            .apply(&target, owner(release), existing, true)
            .await
            .map(drop)
    }
}
