//! Builds a pod template from the flat properties that all workload types share.

use serde_json::{Value, json};

use crate::context::Context;
use crate::document::{Component, EnvironmentPolicy};
use crate::error::{Error, Result};
use crate::json::{Json, compact, join, object};
use crate::naming::component_label_value;
use crate::{schema, syntax};

/// Moves the fields of the named schema out of `properties`.
pub(super) fn extract_fields(properties: &mut Value, schema: &str) -> Result<Value> {
    let (schema, mut moved) = (schema::builtin(schema)?, object());
    if let Some(map) = properties.as_object_mut() {
        map.retain(|key, value| {
            schema
                .field(key)
                .map(|_| moved.set(key, value.take()))
                .is_none()
        });
    }
    Ok(moved)
}

/// Replaces the container and pod properties of `spec` by a `template`.
pub(super) fn build_template(
    spec: &mut Value,
    component: &Component,
    policy: &EnvironmentPolicy,
) -> Result<()> {
    let mut errors = check_containers(component);
    let mut pod = extract_fields(spec, "PodFields")?;
    for (property, field) in [
        ("podSecurityContext", "securityContext"),
        ("podResources", "resources"),
        ("podActiveDeadlineSeconds", "activeDeadlineSeconds"),
        ("restartPolicy", "restartPolicy"),
    ] {
        pod.set(field, spec.remove(property));
    }
    if !pod.has("serviceAccountName") {
        pod.set_default("automountServiceAccountToken", false);
    }

    let mut main = extract_fields(spec, "Container")?;
    main.set("name", component.name.as_str());
    main.set("ports", spec.remove("ports"));
    let volumes = spec.remove("volumes");
    for volume in spec
        .items("volumeClaimTemplates")
        .iter()
        .chain(volumes.items(""))
    {
        match volume.get("devicePath") {
            Some(path) => main.push("volumeDevices", json!({"name": volume["name"], "devicePath": path})),
            None => main.push("volumeMounts", compact(json!({"name": volume["name"], "mountPath": volume["mountPath"], "readOnly": read_only(volume)}))),
        }
    }
    for volume in volumes.items("") {
        pod.push("volumes", pod_volume(volume));
    }
    errors.collect(finish_container(&mut main, policy));
    pod.push("containers", main);

    for (property, field) in [
        ("initContainers", "initContainers"),
        ("sidecars", "containers"),
    ] {
        for (path, container) in spec.remove(property).select("*") {
            let mut container = container.clone();
            errors.collect(
                finish_container(&mut container, policy)
                    .map_err(|error| error.under(&join(property, &path))),
            );
            pod.push(field, container);
        }
    }
    spec.set(
        "template.metadata.labels.app",
        component_label_value(&component.name),
    );
    spec.set("template.spec", pod);
    errors.or(())
}

fn check_containers(component: &Component) -> Error {
    let (properties, mut errors) = (&component.properties, Error::default());
    if let Err(problem) = syntax::label(&component.name) {
        errors.add(
            "",
            format!("the component name is also the container name: {problem}"),
        );
    }
    for (path, name) in properties.select("initContainers|sidecars.*.name") {
        if *name == component.name {
            errors.add(&path, "is the name of the main container");
        }
    }
    let volumes = properties.select("volumes|volumeClaimTemplates.*");
    for (path, mount) in properties.select("initContainers|sidecars.*.volumeMounts|volumeDevices.*")
    {
        // A trait may add a mounted volume later, but never a block device.
        let is_block = volumes
            .iter()
            .any(|(_, volume)| volume["name"] == mount["name"] && volume.has("devicePath"));
        if is_block != mount.has("devicePath") {
            errors.add(
                &path,
                "Block volumes, and only those, go under volumeDevices",
            );
        }
    }
    errors
}

fn read_only(volume: &Value) -> Option<bool> {
    volume.is_true("readOnly").then_some(true)
}

fn pod_volume(volume: &Value) -> Value {
    let (key, source) = match volume.text("type") {
        "emptyDir" => (
            "emptyDir",
            json!({"sizeLimit": volume["sizeLimit"], "medium": volume["medium"]}),
        ),
        "hostPath" => ("hostPath", json!({"path": volume["path"]})),
        "configMap" => ("configMap", json!({"name": volume["configMapName"]})),
        "secret" => ("secret", json!({"secretName": volume["secretName"]})),
        _ => (
            "persistentVolumeClaim",
            json!({"claimName": volume["claimName"], "readOnly": read_only(volume)}),
        ),
    };
    json!({"name": volume["name"], key: compact(source)})
}

/// Gives each claim one volume. The kubelet never starts a pod that has two volumes for one claim.
pub(super) fn merge_claim_volumes(pod: &mut Value, context: &mut Context<'_>) {
    const CLAIM: &str = "persistentVolumeClaim.claimName";
    const READ_ONLY: &str = "persistentVolumeClaim.readOnly";
    let mut kept: Vec<Value> = Vec::new();
    for volume in pod.remove("volumes").items("") {
        let claim = volume.at(CLAIM);
        if claim.is_string()
            && let Some(first) = kept.iter_mut().find(|first| first.at(CLAIM) == claim)
        {
            let problem = format!("the pod cannot start with two volumes for claim {claim}");
            let devices = pod.select("*.*.volumeDevices.*.name");
            if devices
                .iter()
                .any(|(_, name)| **name == volume["name"] || **name == first["name"])
            {
                context.warn(&problem);
            } else if context.corrects(&problem) {
                for list in ["containers", "initContainers"] {
                    let containers = pod.items_mut(list).iter_mut();
                    for mount in
                        containers.flat_map(|container| container.items_mut("volumeMounts"))
                    {
                        if let Some(used) = [&*first, volume]
                            .iter()
                            .find(|used| used["name"] == mount["name"])
                        {
                            mount.set("readOnly", used.is_true(READ_ONLY).then_some(true));
                            mount.set("name", first.text("name"));
                        }
                    }
                }
                if !volume.is_true(READ_ONLY) {
                    first.slot("persistentVolumeClaim").remove("readOnly");
                }
                continue;
            }
        }
        kept.push(volume.clone());
    }
    pod.set("volumes", kept);
}

fn finish_container(container: &mut Value, policy: &EnvironmentPolicy) -> Result<()> {
    for (name, probe) in container.remove("probes").entries("") {
        container.set(&format!("{name}Probe"), probe.clone());
    }
    apply_policy_resources(container, policy);
    let resources = container.slot("resources");
    resources.set_default("requests.cpu", "100m");
    resources.set_default("requests.memory", "128Mi");
    resources.set_default("limits.memory", resources.at("requests.memory").clone());
    check_resources(container)
}

pub(super) fn apply_policy_resources(owner: &mut Value, policy: &EnvironmentPolicy) {
    owner.set_default(
        "resources.requests.cpu",
        policy.default_cpu_request.as_deref(),
    );
    owner.set_default(
        "resources.requests.memory",
        policy.default_memory_request.as_deref(),
    );
    owner.set_default("resources.limits.cpu", policy.default_cpu_limit.as_deref());
    owner.set_default(
        "resources.limits.memory",
        policy.default_memory_limit.as_deref(),
    );
}

/// Checks `resources` again, since a default may contradict an authored value.
pub(super) fn check_resources(owner: &mut Value) -> Result<()> {
    let Some(resources) = owner.get_mut("resources") else {
        return Ok(());
    };
    let result = schema::builtin("core.v1.ResourceRequirements")?.decode(resources);
    result.map_err(|error| {
        error
            .under("resources")
            .noting(" once defaults are applied; set both")
    })
}

/// The name of a volume that only one pod can mount.
pub(super) fn exclusive_volume(component: &Component) -> Option<&str> {
    let is_exclusive = |volume: &&Value| {
        let modes = volume.texts("accessModes");
        volume["type"] == "pvc" && !modes.contains(&"ReadWriteMany") && modes != ["ReadOnlyMany"]
    };
    component
        .properties
        .items("volumes")
        .iter()
        .find(is_exclusive)
        .map(|volume| volume.text("name"))
}
