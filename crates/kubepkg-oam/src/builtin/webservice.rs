//! Lowers `webservice` and `worker` into a sibling group. A worker is a webservice without a port.

use serde_json::{Value, json};

use super::forward::forward_traits;
use super::storage::default_class;
use crate::context::Context;
use crate::document::{Component, Trait};
use crate::error::Result;
use crate::format::Format;
use crate::handler::Lowered;
use crate::json::{Json, object};
use crate::naming::{NameRole, NameSpec, component_label_value};

pub(super) fn lower(component: &Component, context: &mut Context<'_>) -> Result<Lowered> {
    let mut deployment = component.member("deployment", component.properties.clone());
    let own = deployment.properties.extract(&[
        "port",
        "affinity",
        "topologySpread",
        "deploymentObjectName",
        "serviceObjectName",
        "serviceAccountObjectName",
    ]);
    let name =
        |role, kind, property| NameSpec::new(role, kind, &component.name).authored(&own, property);
    context.resolve_member_name(
        &mut deployment,
        &name(
            NameRole::WorkloadDeployment,
            "Deployment.apps",
            "deploymentObjectName",
        ),
    )?;
    deployment
        .properties
        .set("affinity", affinity(&own["affinity"], &component.name));
    if own.is_true("topologySpread") {
        deployment
            .traits
            .push(Trait::new("topology-spread", object()));
    }
    create_claims(&mut deployment, context)?;

    let mut members = Vec::new();
    if let Some(port) = own.int("port") {
        deployment
            .properties
            .set("ports", json!([{"name": "http", "containerPort": port}]));
        let mut service = component.member(
            "service",
            json!({"ports": [{"name": "http", "port": port}]}),
        );
        context.resolve_member_name(
            &mut service,
            &name(NameRole::WorkloadService, "Service", "serviceObjectName"),
        )?;
        members.push(service);
    }
    if !deployment.properties.has("serviceAccountName") {
        let mut account = component.member(
            "serviceaccount",
            json!({"automountServiceAccountToken": false}),
        );
        context.resolve_member_name(
            &mut account,
            &name(
                NameRole::WorkloadServiceAccount,
                "ServiceAccount",
                "serviceAccountObjectName",
            ),
        )?;
        deployment
            .properties
            .set("serviceAccountName", account.object_name());
        members.push(account);
        let has_rules = component
            .traits
            .iter()
            .any(|attached| attached.type_name() == "rbac");
        if has_rules && context.options.format > Format::V1 {
            deployment
                .properties
                .set_default("automountServiceAccountToken", true);
        }
    }
    members.insert(0, deployment);
    forward_traits(component, &mut members, 0);
    Ok(members.into())
}

/// Turns each volume with a `size` into a `pvc` trait and a reference to its claim.
fn create_claims(deployment: &mut Component, context: &mut Context<'_>) -> Result<()> {
    // Doubled hyphens keep component a-b with volume c apart from component a with volume b-c.
    let escape = |name: &str| name.replace('-', "--");
    for (index, volume) in deployment
        .properties
        .items_mut("volumes")
        .iter_mut()
        .enumerate()
        .filter(|(_, volume)| volume.has("size"))
    {
        let mut own = volume.extract(&["size", "storageClass", "claimObjectName"]);
        let spec = NameSpec::new(
            NameRole::WorkloadVolumeClaim,
            "PersistentVolumeClaim",
            &escape(&deployment.name),
        );
        let spec = spec
            .suffix(&escape(volume.text("name")))
            .authored(&own, "claimObjectName")
            .in_entry("volumes", index);
        volume.set("claimName", context.resolve_name(&spec)?);
        default_class(&mut own, "storageClass", context);
        let claim = json!({
            "name": volume["claimName"],
            "size": own["size"],
            "storageClassName": own["storageClass"],
            "accessModes": volume["accessModes"],
            "volumeMode": volume["volumeMode"],
        });
        deployment.traits.push(Trait::new("pvc", claim));
    }
    Ok(())
}

fn affinity(shorthand: &Value, name: &str) -> Value {
    const REQUIRED: &str = "requiredDuringSchedulingIgnoredDuringExecution";
    const PREFERRED: &str = "preferredDuringSchedulingIgnoredDuringExecution";
    let mut affinity = Value::Null;
    if shorthand.is_true("enablePodAntiAffinity") {
        let selector = json!({"matchLabels": {"app": component_label_value(name)}});
        let term = json!({"labelSelector": selector, "topologyKey": shorthand["topologyKey"]});
        let rules = match shorthand.text("podAntiAffinityType") {
            "required" => json!({REQUIRED: [term]}),
            _ => json!({PREFERRED: [{"weight": 100, "podAffinityTerm": term}]}),
        };
        affinity.set("podAntiAffinity", rules);
    }
    let nodes: Vec<_> = shorthand
        .entries("nodeSelector")
        .map(|(key, value)| json!({"key": key, "operator": "In", "values": [value]}))
        .collect();
    if !nodes.is_empty() {
        affinity.set(
            "nodeAffinity",
            json!({REQUIRED: {"nodeSelectorTerms": [{"matchExpressions": nodes}]}}),
        );
    }
    affinity
}
