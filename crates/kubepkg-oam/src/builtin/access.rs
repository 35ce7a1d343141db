//! Traits that decide what a component may do and who may reach it.

use serde_json::{Value, json};

use crate::context::Context;
use crate::error::{Error, Result};
use crate::json::Json;
use crate::kinds::Scope;
use crate::naming::{NameRole, NameSpec, component_label_value};
use crate::object::{group_kind, is_helm_release, operator_pod_labels, running_template_path};
use crate::target::Target;

pub(super) fn network_policy(
    properties: &Value,
    target: &mut Target<'_>,
    context: &mut Context<'_>,
) -> Result<()> {
    let component = &target.component().name;
    let name = NameSpec::new(
        NameRole::NetworkPolicy,
        "NetworkPolicy.networking.k8s.io",
        component,
    );
    let name = context.resolve_name(&name.suffix("allow").authored(properties, "name"))?;
    let labels = other_pod_labels(target, context).filter(|_| {
        context.corrects("the policy selects by the label app, which the pods may not have")
    });
    let mut spec =
        json!({"podSelector": {"matchLabels": labels.unwrap_or_else(|| target.labels())}});
    for (key, direction) in [("ingress", "Ingress"), ("egress", "Egress")] {
        if let Some(rules) = properties.get(key) {
            spec.push("policyTypes", direction.into());
            spec.set(key, rules.has("0").then(|| rules.clone()));
        }
    }
    let policy = target.object(
        "networking.k8s.io/v1",
        "NetworkPolicy",
        Some(context.namespace()),
        &name,
        json!({"spec": spec}),
    );
    target.emit_as("networkpolicy", vec![policy]);
    Ok(())
}

/// The labels of the component's pods, where [`Target::labels`] would miss some.
fn other_pod_labels(target: &Target<'_>, context: &mut Context<'_>) -> Option<Value> {
    let (objects, app) = (target.objects(), target.labels());
    let templates: Vec<_> = objects
        .iter()
        .filter_map(|object| Some(object.at(running_template_path(object)?)))
        .collect();
    let mut operated = objects.iter().filter_map(operator_pod_labels);
    let labels = if objects.iter().any(is_helm_release)
        || templates
            .iter()
            .any(|pod| *pod.at("metadata.labels.app") != app["app"])
    {
        Some(
            json!({context.options.label_key(): component_label_value(target.component().owner())}),
        )
    } else if templates.is_empty() {
        let selector = || {
            target.own("Service")?["spec"]
                .get("selector")
                .filter(|labels| labels.entries("").next().is_some())
                .cloned()
        };
        operated.next().or_else(selector)
    } else {
        None
    };
    for missed in operated {
        context.warn(&format!(
            "the policy does not select the pods with {missed}; give them a component of their own"
        ));
    }
    labels.filter(|labels| *labels != app)
}

pub(super) fn cilium_policy(
    properties: &Value,
    target: &mut Target<'_>,
    context: &mut Context<'_>,
) -> Result<()> {
    let name = context.resolve_generated_name(&NameSpec::required(
        "CiliumNetworkPolicy.cilium.io",
        properties,
        "name",
    ))?;
    let body = json!({"spec": properties.without(&["name", "scope"])});
    target.emit(
        &name,
        vec![target.object(
            "cilium.io/v2",
            "CiliumNetworkPolicy",
            Some(context.namespace()),
            &name,
            body,
        )],
    );
    Ok(())
}

pub(super) fn rbac(
    properties: &Value,
    target: &mut Target<'_>,
    context: &mut Context<'_>,
) -> Result<()> {
    const GROUP: &str = "rbac.authorization.k8s.io";
    let component = &target.component().name;
    let subject = json!({"kind": "ServiceAccount", "name": account(target)?, "namespace": context.namespace()});
    let cluster_wide = properties
        .is_true("clusterWide")
        .then_some(("ClusterRole", Scope::Cluster));
    let mut objects = Vec::new();
    for (kind, scope) in [("Role", Scope::Namespace)].into_iter().chain(cluster_wide) {
        let mut add = |kind: &str, body| -> Result<String> {
            let spec = NameSpec::new(NameRole::Rbac, &group_kind(GROUP, kind), component);
            let name = context.resolve_name(&spec.scope(scope).authored(properties, "name"))?;
            objects.push(target.object(
                &format!("{GROUP}/v1"),
                kind,
                context.namespace_of(scope),
                &name,
                body,
            ));
            Ok(name)
        };
        let role = add(kind, properties.only(&["rules"]))?;
        add(
            &format!("{kind}Binding"),
            json!({"roleRef": {"apiGroup": GROUP, "kind": kind, "name": role}, "subjects": [subject]}),
        )?;
    }
    target.emit_as("rbac", objects);
    Ok(())
}

fn account<'a>(target: &'a Target<'_>) -> Result<&'a str> {
    match (
        target
            .own_template()
            .map(|pod| pod.text("spec.serviceAccountName")),
        target.own("ServiceAccount"),
    ) {
        (Some(""), _) => Err(Error::new(
            "the component runs as no ServiceAccount of its own; \
             set serviceAccountName to the existing ServiceAccount the rules are granted to",
        )),
        (Some(name), _) => Ok(name),
        (None, Some(account)) => Ok(account.text("metadata.name")),
        (None, None) => Ok(&target.component().name),
    }
}
