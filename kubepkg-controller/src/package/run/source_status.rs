//! The Ready condition of a PackageSource: whether every variant is valid. No chart is fetched for it.

use jiff::Timestamp;
use kube::api::{Patch, PatchParams};
use kubepkg_api::v1::{Package, PackageSource, PackageSpec};
use kubepkg_api::{
    ApiGroup, Kind as _, PackageSourceReason, PackageSourceSpec, SourceKind, condition, keys,
};
use serde_json::{Value, json};

use crate::package::context::Context;
use crate::package::desired::desired_state;
use crate::package::error::Error;
use crate::package::report::{shorten, whole_seconds};
use crate::package::settings::MANAGER;

/// The patch that brings the status up to date, unless it is.
pub(super) fn patch(source: &PackageSource, now: Timestamp) -> Option<Value> {
    let (reason, message) = match validate(&source.spec) {
        Ok(message) => (PackageSourceReason::Valid, message),
        Err(message) => (PackageSourceReason::InvalidConfiguration, message),
    };
    let mut conditions = source.status.clone().unwrap_or_default().conditions;
    let generation = source.metadata.generation.unwrap_or_default();
    let changed = condition::set(
        &mut conditions,
        keys::READY,
        reason.status().into(),
        reason.as_str(),
        &shorten(&message),
        generation,
        whole_seconds(now),
    );
    changed.then(|| json!({ "status": { "conditions": conditions } }))
}

fn validate(spec: &PackageSourceSpec) -> Result<String, String> {
    spec.validate().map_err(|error| format!("spec.{error}"))?;
    if spec
        .source_ref
        .as_ref()
        .is_some_and(|tree| tree.kind != SourceKind::OCIArtifact)
    {
        return Err("spec.sourceRef.kind: only OCIArtifact is supported".to_owned());
    }
    if spec.variants.is_empty() {
        return Err("spec.variants: at least one variant is required".to_owned());
    }
    let package = Package::new(&ApiGroup::default(), "", PackageSpec::default());
    for variant in &spec.variants {
        desired_state(&package, spec, variant)
            .map_err(|error| format!("variant {}: {error}", variant.name))?;
    }
    let names: Vec<&str> = spec
        .variants
        .iter()
        .map(|variant| variant.name.as_str())
        .collect();
    Ok(format!(
        "version {}, variants: {}",
        spec.version_or_unversioned(),
        names.join(", ")
    ))
}

pub(super) async fn write(ctx: &Context, name: &str, patch: Value) -> Result<(), Error> {
    let params = PatchParams {
        field_manager: Some(MANAGER.to_owned()),
        ..PatchParams::default()
    };
    match ctx
        .api::<PackageSource>()
        .patch_status(name, &params, &Patch::Merge(patch))
        .await
    {
        Err(kube::Error::Api(status)) if status.is_not_found() => Ok(()),
        result => result
            .map(drop)
            .map_err(|error| Error::api("writing the status of", PackageSource::KIND, name, error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_the_invalid_field_and_is_written_once() {
        let chart = json!({ "repository": "oci://host/charts", "name": "c", "version": "1.0.0" });
        for (variants, status, message) in [
            (
                json!([{ "name": "a" }, { "name": "b" }]),
                "True",
                "version 1.0.0, variants: a, b",
            ),
            (json!([]), "False", "spec.variants:"),
            (
                json!([{ "name": "a", "requires": [{ "package": "b", "version": "new" }] }]),
                "False",
                "spec.variants[0].requires[0].version:",
            ),
            (
                json!([{ "name": "a", "components": [{ "name": "c", "chart": chart, "install": {} }] }]),
                "False",
                "install.namespace",
            ),
        ] {
            let spec = json!({ "version": "1.0.0", "variants": variants });
            let patch_of = |object| {
                patch(
                    &serde_json::from_value(object).unwrap(),
                    Timestamp::UNIX_EPOCH,
                )
            };
            let written = patch_of(json!({ "spec": spec })).unwrap();
            let ready = &written["status"]["conditions"][0];
            assert_eq!(ready["status"], status);
            assert!(
                ready["message"].as_str().unwrap().contains(message),
                "{ready}"
            );
            assert_eq!(
                patch_of(json!({ "spec": spec, "status": written["status"] })),
                None
            );
        }
    }
}
