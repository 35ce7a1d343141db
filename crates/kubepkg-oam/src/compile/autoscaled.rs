//! Leaves the replica count of an autoscaled workload to its autoscaler. Every apply would reset it otherwise.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::format::Format;
use crate::json::Json;
use crate::object::describe;
use crate::output::Build;

pub(super) fn release_replicas(build: &mut Build, format: Format) {
    let identity = |object: &Value, kind, name| {
        ["metadata.namespace", kind, name].map(|path| object.text(path).to_owned())
    };
    let scaled: BTreeSet<_> = build
        .objects()
        .filter(|object| object["kind"] == "HorizontalPodAutoscaler")
        .map(|scaler| {
            identity(
                scaler,
                "spec.scaleTargetRef.kind",
                "spec.scaleTargetRef.name",
            )
        })
        .collect();
    let mut warnings = Vec::new();
    for unit in build.units_mut() {
        // Zero replicas pause an autoscaler.
        for object in unit.objects.iter_mut().filter(|object| {
            object.int("spec.replicas") > Some(0)
                && scaled.contains(&identity(object, "kind", "metadata.name"))
        }) {
            let problem = format!(
                "{} is autoscaled, and each upgrade resets its replicas",
                describe(object)
            );
            if unit.is_carried {
                warnings.push(format!("{problem}; remove spec.replicas"));
            } else if format.corrects(&problem, &mut warnings) {
                object.slot("spec").remove("replicas");
            }
        }
    }
    build.warnings.extend(warnings);
}
