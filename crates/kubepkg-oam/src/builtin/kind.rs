//! Kind components: the checked properties become the object, with the few adjustments listed here.

use serde_json::{Value, json};

use super::{chart, config, pod, storage, workload};
use crate::context::Context;
use crate::document::Component;
use crate::error::{Error, Result};
use crate::handler::ComponentHandler;
use crate::json::{Json, object};
use crate::kinds::Row;
use crate::naming::component_label_value;
use crate::peers::Endpoint;
use crate::schema::{self, Schema};
use crate::syntax::{self, Syntax};

const POSTGRESQL_PORT: u16 = 5432;

/// The types whose objects have the `app` label.
const LABELED: [&str; 11] = [
    "deployment",
    "statefulset",
    "daemonset",
    "job",
    "cronjob",
    "pod",
    "service",
    "serviceaccount",
    "configmap",
    "secret",
    "persistentvolumeclaim",
];

pub(super) fn schema_of(row: &Row) -> Result<Schema> {
    let own = format!("component.{}", row.type_name);
    if schema::has_entry(&own) {
        schema::builtin(&own)
    } else {
        Ok(body_of(&schema::builtin(row.schema)?, row.has_spec))
    }
}

/// The part of an object's schema that a component's properties stand for.
pub(super) fn body_of(object: &Schema, has_spec: bool) -> Schema {
    object
        .field("spec")
        .filter(|_| has_spec)
        .cloned()
        .unwrap_or_else(|| object.without_envelope())
}

pub(super) struct Projection {
    /// The built-in type whose adjustments apply; empty for a type from a CRD.
    pub type_name: &'static str,
    pub has_spec: bool,
}

impl Projection {
    pub(super) fn of(row: &Row) -> Self {
        Self {
            type_name: row.type_name,
            has_spec: row.has_spec,
        }
    }

    fn name_syntax(&self) -> Syntax {
        match self.type_name {
            "namespace" => syntax::namespace,
            "service" | "cnpg-pooler" => syntax::service_name,
            "cnpg-cluster" => syntax::cluster_name,
            "job" => {
                |name| syntax::require(name.len() <= 63, name, "Job name (at most 63 characters)")
            }
            "cronjob" => |name| {
                syntax::require(
                    name.len() <= 52,
                    name,
                    "CronJob name (at most 52 characters)",
                )
            },
            _ => syntax::subdomain,
        }
    }

    /// Empty blocks that Go serializers write. Matching them keeps a migration from launcher free of diffs.
    fn empty_blocks(&self) -> &'static [&'static str] {
        match self.type_name {
            "deployment" => &["strategy"],
            "statefulset" | "daemonset" => &["updateStrategy"],
            "cnpg-cluster" => &["affinity", "resources"],
            "cnpg-objectstore" => &["instanceSidecarConfiguration.resources"],
            _ => &[],
        }
    }

    fn adjust(
        &self,
        body: &mut Value,
        component: &Component,
        context: &mut Context<'_>,
    ) -> Result<()> {
        let policy = context.policy();
        match self.type_name {
            "deployment" => workload::deployment(body, component, policy)?,
            "statefulset" => workload::stateful_set(body, component, policy)?,
            "daemonset" => workload::daemon_set(body, component, policy)?,
            "job" => workload::job(body, component, policy)?,
            "cronjob" => workload::cron_job(body, component, policy)?,
            "replicaset" | "replicationcontroller" => workload::label_template(body, component)?,
            "service" => service(body, component, context)?,
            "secret" => config::encode_secret(body),
            "persistentvolumeclaim" => storage::claim_spec(body, policy)?,
            "helmrelease" => helm_release(body, component, context),
            "helmrepository" if body.text("type") != "oci" => {
                body.set_default("interval", "1h0m0s");
            }
            "cnpg-cluster" => database_cluster(body, component, context)?,
            "cnpg-pooler" if body.text("cluster.name") == component.object_name() => {
                return Err(Error::at(
                    "cluster.name",
                    "a Pooler cannot have the name of its Cluster",
                ));
            }
            "cnpg-pooler" => context.declare_endpoint(Endpoint::new(
                [("cnpg.io/poolerName", component.object_name())],
                [POSTGRESQL_PORT],
            )),
            _ => {}
        }
        Ok(())
    }
}

impl ComponentHandler for Projection {
    fn build(&self, component: &Component, context: &mut Context<'_>) -> Result<Vec<Value>> {
        self.name_syntax()(component.object_name())
            .map_err(|problem| Error::new(format!("object name: {problem}")))?;
        let mut body = component.properties.clone();
        self.adjust(&mut body, component, context)?;
        let pod = match self.type_name {
            "pod" => "",
            "cronjob" => "jobTemplate.spec.template.spec",
            _ => "template.spec",
        };
        if body.at(pod).has("volumes") {
            pod::merge_claim_volumes(body.slot(pod), context);
        }
        for path in self.empty_blocks() {
            body.set_default(path, object());
        }
        let mut object = object();
        object.set(if self.has_spec { "spec" } else { "" }, body);
        if LABELED.contains(&self.type_name) {
            object.set(
                "metadata.labels.app",
                component_label_value(&component.name),
            );
        }
        Ok(vec![object])
    }
}

fn service(spec: &mut Value, component: &Component, context: &mut Context<'_>) -> Result<()> {
    let mut errors = Error::default();
    for (path, port) in spec.select("ports.*") {
        if !port.has("name") && spec.has("ports.1") {
            errors.add(&path, "\"name\" is required when there are several ports");
        }
        if port.has("nodePort") && !matches!(spec.text("type"), "NodePort" | "LoadBalancer") {
            errors.add(&path, "nodePort requires type NodePort or LoadBalancer");
        }
    }
    for port in spec.items_mut("ports") {
        port.set_default("targetPort", port.int("port"));
    }
    if spec.text("type") != "ExternalName" {
        spec.set_default(
            "selector",
            json!({"app": component_label_value(&component.name)}),
        );
        let tcp = spec
            .items("ports")
            .iter()
            .filter(|port| port["protocol"] == "TCP");
        let labels = spec
            .entries("selector")
            .map(|(key, value)| (key.as_str(), value.text("")));
        let endpoint = Endpoint::new(labels, tcp.map(|port| port["targetPort"].clone()));
        if !endpoint.ports.is_empty() {
            context.declare_endpoint(endpoint);
        }
    }
    errors.or(())
}

fn helm_release(spec: &mut Value, component: &Component, context: &Context<'_>) {
    spec.set("releaseName", chart::release_name(component));
    if context.options.flux_namespace.is_some() {
        spec.set_default("targetNamespace", context.namespace());
        spec.set_default("storageNamespace", context.namespace());
    }
}

fn database_cluster(
    spec: &mut Value,
    component: &Component,
    context: &mut Context<'_>,
) -> Result<()> {
    let policy = context.policy();
    spec.set_default("instances", policy.default_replicas.unwrap_or(1).max(1));
    if !spec.has("storage.pvcTemplate.resources.requests.storage") {
        spec.set_default("storage.size", policy.default_storage_size.as_deref());
    }
    context.declare_endpoint(Endpoint::new(
        [("cnpg.io/cluster", component.object_name())],
        [POSTGRESQL_PORT],
    ));
    pod::apply_policy_resources(spec, policy);
    pod::check_resources(spec)
}
