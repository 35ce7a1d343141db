//! The built-in catalogue. The properties and most rules of each type are in the `schemas` directory;
//! the code here turns checked properties into objects.

mod access;
mod carried;
mod chart;
mod config;
mod custom;
mod expose;
mod flux;
mod forward;
mod kind;
mod pod;
mod policies;
mod postgresql;
mod routing;
mod scaling;
mod security;
mod storage;
mod webservice;
mod workload;

use std::sync::Arc;

pub(crate) use custom::add_crds;
use serde_json::Value;

use crate::catalog::{Behavior, Catalog};
use crate::context::Context;
use crate::definition::{Definition, Position};
use crate::document::Component;
use crate::error::Result;
use crate::handler::{ComponentHandler, Lowered};
use crate::target::Target;
use crate::{kinds, schema};

type Carrier = fn(&Component, &mut Context<'_>) -> Result<Vec<Value>>;
type Rule = fn(&Component, &mut Context<'_>) -> Result<Lowered>;
type Apply = fn(&Value, &mut Target<'_>, &mut Context<'_>) -> Result<()>;
type Names = &'static [&'static str];

const CARRIERS: [(&str, Carrier, &str); 4] = [
    (
        "crd",
        carried::crd,
        "CustomResourceDefinitions, inline or from a URL",
    ),
    (
        "helmtemplate",
        chart::render,
        "A Helm chart, rendered at build time",
    ),
    (
        "manifests",
        carried::manifests,
        "Any objects, inline or from a URL",
    ),
    (
        "passthrough",
        carried::passthrough,
        "One object of any kind, as written",
    ),
];

/// Each rule with the component types and the trait types that it emits.
const RULES: [(&str, Rule, &str, Names, Names); 5] = [
    (
        "webservice",
        webservice::lower,
        "A Deployment with a Service and a ServiceAccount",
        &["deployment", "service", "serviceaccount"],
        &["topology-spread", "pvc"],
    ),
    (
        "worker",
        webservice::lower,
        "A Deployment with a ServiceAccount",
        &["deployment", "serviceaccount"],
        &["topology-spread", "pvc"],
    ),
    (
        "helm",
        flux::helm,
        "A Helm chart, installed by Flux or rendered at build time",
        &[
            "helmrelease",
            "helmtemplate",
            "helmrepository",
            "ocirepository",
            "gitrepository",
            "bucket",
        ],
        &["configmap", "secret"],
    ),
    (
        "oci",
        flux::oci,
        "Manifests in an OCI artifact, applied by Flux",
        &["ocirepository", "fluxcd-kustomization"],
        &[],
    ),
    (
        "postgresql",
        postgresql::lower,
        "A CloudNativePG cluster with its pooler and databases",
        &[
            "cnpg-cluster",
            "cnpg-objectstore",
            "cnpg-pooler",
            "cnpg-database",
        ],
        &[],
    ),
];

const TRAITS: [(&str, Apply, &str); 16] = [
    (
        "certificate",
        config::certificate,
        "A cert-manager Certificate",
    ),
    (
        "cilium-networkpolicy",
        access::cilium_policy,
        "A CiliumNetworkPolicy",
    ),
    (
        "configmap",
        config::config_map,
        "A ConfigMap, optionally mounted",
    ),
    (
        "external-secret",
        config::external_secret,
        "An ExternalSecret, optionally mounted or injected",
    ),
    (
        "force-replace",
        policies::force_replace,
        "Recreates objects when an immutable field changes",
    ),
    (
        "httproute",
        routing::http_route,
        "A Gateway API HTTPRoute to the component",
    ),
    ("ingress", routing::ingress, "An Ingress to the component"),
    (
        "networkpolicy",
        access::network_policy,
        "A NetworkPolicy for the component's pods",
    ),
    (
        "prune-protection",
        policies::prune_protection,
        "Keeps objects when they leave the application",
    ),
    ("pvc", storage::claim_trait, "A PersistentVolumeClaim"),
    (
        "rbac",
        access::rbac,
        "Roles and bindings for the component's ServiceAccount",
    ),
    (
        "scaler",
        scaling::scaler,
        "An autoscaler and an optional disruption budget",
    ),
    ("secret", config::secret, "A Secret"),
    (
        "security-context",
        security::security_context,
        "Sets the security contexts of the component's pods",
    ),
    (
        "topology-spread",
        scaling::topology_spread,
        "Spreads a Deployment over nodes and zones",
    ),
    (
        "volsync",
        storage::volsync,
        "Scheduled restic backups of a claim",
    ),
];

pub(crate) fn catalog() -> Catalog {
    let mut catalog = Catalog::default();
    for row in kinds::rows() {
        let handler: Arc<dyn ComponentHandler> = Arc::new(kind::Projection::of(&row));
        let description = format!("{} ({})", row.kind, row.api_version);
        let mut definition = define(Position::Component, row.type_name, &description).with_object(
            row.api_version,
            row.kind,
            row.scope,
        );
        if matches!(row.type_name, "persistentvolumeclaim" | "statefulset") {
            definition = definition.with_filler(if row.type_name == "statefulset" {
                storage::fill_templates
            } else {
                storage::fill_claim
            });
        }
        definition.properties = Some(Arc::new(move || kind::schema_of(&row)));
        catalog.insert(definition, Behavior::Component(handler));
    }
    for (name, handler, description) in CARRIERS {
        let definition = Definition {
            carries_objects: true,
            ..define(Position::Component, name, description)
        };
        catalog.insert(definition, Behavior::Component(Arc::new(handler)));
    }
    for (name, rule, description, components, traits) in RULES {
        let definition = define(Position::Component, name, description)
            .lowering_into(Position::Component, components)
            .lowering_into(Position::Trait, traits);
        catalog.insert(definition, Behavior::ComponentRule(Arc::new(rule)));
    }
    for (name, handler, description) in TRAITS {
        let definition = match define(Position::Trait, name, description) {
            definition if name == "certificate" => definition.requiring_capability(),
            definition if name == "scaler" => {
                definition.only_on(&["deployment", "webservice", "worker"])
            }
            definition => definition,
        };
        catalog.insert(definition, Behavior::Trait(Arc::new(handler)));
    }
    let expose = define(
        Position::Trait,
        "expose",
        "An Ingress or an HTTPRoute, as the profile decides",
    );
    let expose = expose
        .requiring_capability()
        .lowering_into(Position::Trait, &["ingress", "httproute"]);
    catalog.insert(expose, Behavior::TraitRule(Arc::new(expose::lower)));
    let dependency = define(
        Position::Policy,
        "dependency",
        "Orders components after others",
    );
    catalog.insert(dependency, Behavior::Policy(Arc::new(policies::dependency)));
    let placement = define(Position::Policy, "placement", "Puts a component in a tier");
    catalog.insert(placement, Behavior::Policy(Arc::new(policies::placement)));
    catalog
}

/// A definition whose schemas load from the tables on first use.
fn define(position: Position, name: &'static str, description: &str) -> Definition {
    let mut definition = Definition::new(name, description).with_version("v1alpha1");
    definition.is_builtin = true;
    definition.properties = Some(Arc::new(move || {
        schema::builtin(&format!("{position}.{name}"))
    }));
    let rendering = format!("rendering.{name}");
    if position == Position::Trait && schema::has_entry(&rendering) {
        definition.rendering = Some(Arc::new(move || schema::builtin(&rendering)));
    }
    definition
}
