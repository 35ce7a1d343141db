//! Traits that decide how many pods a Deployment has, and where.

use serde_json::{Value, json};

use super::pod::exclusive_volume;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::format::Format;
use crate::json::Json;
use crate::naming::{NameRole, NameSpec};
use crate::object::{describe, kind_of};
use crate::target::Target;

fn no_deployment() -> Error {
    Error::new("the component has no Deployment")
}

pub(super) fn scaler(
    properties: &Value,
    target: &mut Target<'_>,
    context: &mut Context<'_>,
) -> Result<()> {
    let (component, namespace) = (&target.component().name, Some(context.namespace()));
    let (min, max) = replica_range(properties, target, context)?;
    if let Some(replicas) = target.component().properties.int("replicas")
        && replicas > min
        && context.options.format > Format::V1
    {
        context.warn(&format!(
            "the autoscaler overrides replicas: {replicas}; raise minReplicas to keep that many"
        ));
    }
    let deployment = target.own("Deployment.apps").ok_or_else(no_deployment)?;
    let mut body = json!({"spec": {
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": deployment.at("metadata.name")},
        "minReplicas": min,
        "maxReplicas": max,
    }});
    let memory = properties.int("memoryUtilization");
    let cpu = properties
        .int("cpuUtilization")
        .or(memory.is_none().then_some(80));
    for (name, percent) in [("cpu", cpu), ("memory", memory)]
        .into_iter()
        .filter(|(_, percent)| percent.is_some())
    {
        let goal = json!({"type": "Utilization", "averageUtilization": percent});
        body.push(
            "spec.metrics",
            json!({"type": "Resource", "resource": {"name": name, "target": goal}}),
        );
    }
    let name = NameSpec::new(
        NameRole::Hpa,
        "HorizontalPodAutoscaler.autoscaling",
        component,
    );
    let name = context.resolve_name(&name.suffix("hpa").authored(properties, "hpaName"))?;
    let mut objects = vec![target.object(
        "autoscaling/v2",
        "HorizontalPodAutoscaler",
        namespace,
        &name,
        body,
    )];
    if properties.is_true("enablePDB") {
        let name = NameSpec::new(NameRole::Pdb, "PodDisruptionBudget.policy", component);
        let name = context.resolve_name(&name.suffix("pdb").authored(properties, "pdbName"))?;
        let body =
            json!({"spec": {"minAvailable": "50%", "selector": {"matchLabels": target.labels()}}});
        objects.push(target.object("policy/v1", "PodDisruptionBudget", namespace, &name, body));
    }
    target.emit(format!("{component}-scaler"), objects);
    Ok(())
}

fn replica_range(
    properties: &Value,
    target: &Target<'_>,
    context: &Context<'_>,
) -> Result<(i64, i64)> {
    let (policy, mut errors) = (context.policy(), Error::default());
    let mut read = |key, default: Option<u32>| {
        let value = properties
            .int(key)
            .or(default.filter(|count| *count > 0).map(i64::from));
        errors.collect(value.ok_or_else(|| {
            Error::at(
                key,
                "is required unless the environment policy has a default",
            )
        }))
    };
    let (Some(min), Some(max)) = (
        read("minReplicas", policy.default_scaler_min_replicas),
        read("maxReplicas", policy.default_scaler_max_replicas),
    ) else {
        return Err(errors);
    };
    if max < min {
        errors.add(
            "maxReplicas",
            format!("must be at least minReplicas ({min}), got {max}"),
        );
    }
    if min < 2 && properties.is_true("enablePDB") {
        errors.add("enablePDB", "requires minReplicas of at least 2");
    }
    if let Some(volume) = exclusive_volume(target.component()).filter(|_| max > 1) {
        errors.add(
            "maxReplicas",
            format!("must be 1, because volume {volume:?} is not ReadWriteMany"),
        );
    }
    errors.or((min, max))
}

pub(super) fn topology_spread(
    _: &Value,
    target: &mut Target<'_>,
    _: &mut Context<'_>,
) -> Result<()> {
    const PATH: &str = "spec.template.spec.topologySpreadConstraints";
    const LEVELS: [(i64, &str, &str); 2] = [
        (2, "kubernetes.io/hostname", "DoNotSchedule"),
        (3, "topology.kubernetes.io/zone", "ScheduleAnyway"),
    ];
    // The constraints are of no concern to the environment policy, so the target is not marked as edited.
    let mut deployments = target
        .objects
        .iter_mut()
        .filter(|object| kind_of(object) == "Deployment.apps")
        .peekable();
    deployments.peek().ok_or_else(no_deployment)?;
    for deployment in deployments {
        let (selector, replicas) = (
            deployment.at("spec.selector").clone(),
            deployment.int("spec.replicas").unwrap_or(1),
        );
        if !deployment.items(PATH).is_empty() {
            return Err(Error::new(format!(
                "{} already has topologySpreadConstraints",
                describe(deployment)
            )));
        }
        if selector.has("matchExpressions.0") || selector.entries("matchLabels").next().is_none() {
            return Err(Error::new(format!(
                "{} must select its pods by matchLabels only",
                describe(deployment)
            )));
        }
        for (_, key, action) in LEVELS.iter().filter(|(minimum, ..)| replicas >= *minimum) {
            deployment.push(PATH, json!({"maxSkew": 1, "topologyKey": key, "whenUnsatisfiable": action, "labelSelector": selector}));
        }
    }
    Ok(())
}
