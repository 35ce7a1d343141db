//! Warns about finished objects that do not fit together: a policy without pods, a route without
//! its port, a role without a token. They are warnings because the cluster may hold the missing part.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::ownership::selects;
use crate::json::{Json, fill};
use crate::naming::component_label_value;
use crate::object::{
    describe, is_helm_release, kind_of, operator_pod_labels, running_template_path,
};
use crate::output::{Build, Unit};

const AUTOMOUNT: &str = "automountServiceAccountToken";

/// The pods of one workload.
struct Pods<'a> {
    namespace: &'a str,
    labels: Value,
    /// Null if another controller writes it, which may also add labels.
    spec: &'a Value,
}

impl<'a> Pods<'a> {
    fn of(object: &'a Value, label_key: &str) -> Option<Self> {
        let namespace = object
            .at("spec.targetNamespace")
            .as_str()
            .unwrap_or(namespace(object));
        if let Some(template) = running_template_path(object).map(|path| object.at(path)) {
            return Some(Self {
                namespace,
                labels: template.at("metadata.labels").clone(),
                spec: &template["spec"],
            });
        }
        let mut labels = if is_helm_release(object) {
            object.at("metadata.labels").only(&[label_key])
        } else if object["kind"] == "Kustomization" || object.has("spec.template.spec.containers") {
            operator_pod_labels(object).unwrap_or_default()
        } else {
            operator_pod_labels(object)?
        };
        for path in ["inheritedMetadata", "podMetadata", "template.metadata"] {
            fill(&mut labels, &object["spec"].at(path)["labels"]);
        }
        Some(Self {
            namespace,
            labels,
            spec: &Value::Null,
        })
    }
}

#[derive(Default)]
struct Index<'a> {
    label_key: &'a str,
    /// By kind, namespace and name.
    objects: BTreeMap<(String, &'a str, &'a str), &'a Value>,
    /// By namespace and each label, and by namespace alone.
    by_label: BTreeMap<(&'a str, Option<[&'a str; 2]>), Vec<&'a Pods<'a>>>,
    /// By namespace and ServiceAccount.
    by_account: BTreeMap<[&'a str; 2], Vec<&'a Pods<'a>>>,
    has_unknown_labels: bool,
}

pub(super) fn check(build: &Build, label_key: &str) -> Vec<String> {
    let workloads: Vec<_> = build
        .objects()
        .filter_map(|object| Pods::of(object, label_key))
        .collect();
    let mut index = Index {
        label_key,
        ..Index::default()
    };
    for object in build.objects() {
        index.objects.insert(
            (
                kind_of(object),
                namespace(object),
                object.text("metadata.name"),
            ),
            object,
        );
    }
    for pods in &workloads {
        for label in pairs(&pods.labels).map(Some).chain([None]) {
            index
                .by_label
                .entry((pods.namespace, label))
                .or_default()
                .push(pods);
        }
        let account = [pods.namespace, pods.spec.text("serviceAccountName")];
        index.by_account.entry(account).or_default().push(pods);
        index.has_unknown_labels |= pods.spec.is_null();
    }
    let mut warnings = Vec::new();
    for unit in build.units() {
        for object in &unit.objects {
            let problem = match kind_of(object).as_str() {
                "NetworkPolicy.networking.k8s.io" => index.policy(unit, object, "spec.podSelector"),
                "CiliumNetworkPolicy.cilium.io" => {
                    index.policy(unit, object, "spec.endpointSelector")
                }
                "PodDisruptionBudget.policy" => index.policy(unit, object, "spec.selector"),
                "OCIRepository.source.toolkit.fluxcd.io" => impossible_tag(object),
                "Ingress.networking.k8s.io" => index.ingress(object),
                "Service" => index.service(object),
                "RoleBinding.rbac.authorization.k8s.io" if !unit.is_component => {
                    index.token(object)
                }
                kind if kind.ends_with("Route.gateway.networking.k8s.io") => index.route(object),
                _ => None,
            };
            warnings.extend(
                problem
                    .map(|problem| format!("{}: {} {problem}", unit.producer(), describe(object))),
            );
        }
    }
    warnings
}

fn impossible_tag(repository: &Value) -> Option<String> {
    let tag = repository.text("spec.ref.tag");
    // Flux may substitute a variable.
    let is_possible = tag.contains("${")
        || tag
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c));
    (!is_possible).then(|| {
        format!("has the tag {tag:?}, which no artifact can have; a range belongs in ref.semver")
    })
}

fn namespace(object: &Value) -> &str {
    object.text("metadata.namespace")
}

fn pairs(labels: &Value) -> impl Iterator<Item = [&str; 2]> {
    labels.entries("").map(|(key, value)| [key, value.text("")])
}

impl Index<'_> {
    fn selected<'s>(
        &'s self,
        object: &'s Value,
        selector: &'s Value,
    ) -> impl Iterator<Item = &'s Pods<'s>> {
        let candidates = self
            .by_label
            .get(&(namespace(object), pairs(&selector["matchLabels"]).next()));
        candidates
            .into_iter()
            .flatten()
            .copied()
            .filter(|pods| selects(selector, &pods.labels))
    }

    fn policy(&self, unit: &Unit, policy: &Value, path: &str) -> Option<String> {
        // A policy without a component is for a backend outside the application.
        let (owner, selector) = (
            component_label_value(unit.component.as_ref()?),
            policy.at(path),
        );
        let labels = &selector["matchLabels"];
        let is_generated = !unit.is_component
            && ["app", self.label_key]
                .iter()
                .any(|key| *labels == json!({*key: owner}));
        // Cilium has labels of its own, which start with a source such as `k8s:`.
        let is_decidable = (is_generated || !self.has_unknown_labels)
            && pairs(labels).all(|[key, _]| !key.contains(':'));
        (is_decidable
            && !selector.select("*.*").is_empty()
            && self.selected(policy, selector).next().is_none())
        .then(|| {
            format!(
                "selects no known pod of this application in namespace {}: {selector}",
                namespace(policy)
            )
        })
    }

    fn ingress(&self, ingress: &Value) -> Option<String> {
        let patterns = [
            "spec.rules.*.http.paths.*.backend.service",
            "spec.defaultBackend.service",
        ];
        patterns
            .iter()
            .flat_map(|pattern| ingress.select(pattern))
            .find_map(|(_, backend)| {
                let port = backend["port"]
                    .get("number")
                    .unwrap_or(backend.at("port.name"));
                self.backend(namespace(ingress), backend.text("name"), port)
            })
    }

    fn route(&self, route: &Value) -> Option<String> {
        let backends = route.select("spec.rules.*.backendRefs.*").into_iter();
        backends
            .filter(|(_, backend)| matches!(backend.text("kind"), "" | "Service"))
            .find_map(|(_, backend)| {
                let namespace = backend["namespace"].as_str().unwrap_or(namespace(route));
                self.backend(namespace, backend.text("name"), &backend["port"])
            })
    }

    fn backend(&self, namespace: &str, name: &str, port: &Value) -> Option<String> {
        if port.is_null() {
            return Some(format!(
                "routes to Service {name:?} without a port; set port"
            ));
        }
        let service = self.objects.get(&("Service".to_owned(), namespace, name))?;
        let ports = service.select("spec.ports.*.port|name");
        (service.text("spec.type") != "ExternalName"
            && ports.iter().all(|(_, known)| *known != port))
        .then(|| format!("routes to port {port}, which Service {name:?} does not have"))
    }

    fn service(&self, service: &Value) -> Option<String> {
        service.entries("spec.selector").next()?;
        let selector = json!({"matchLabels": service.at("spec.selector")});
        self.selected(service, &selector).next()?;
        let lacks = |pods: &Pods<'_>, port: &Value| {
            let names = pods.spec.select("containers|initContainers.*.ports.*.name");
            !pods.spec.is_null() && names.iter().all(|(_, name)| *name != port)
        };
        let mut ports = service.select("spec.ports.*.targetPort").into_iter();
        let (_, port) = ports.find(|(_, port)| {
            port.is_string()
                && self
                    .selected(service, &selector)
                    .all(|pods| lacks(pods, port))
        })?;
        Some(format!(
            "targets port {port}, which its pods do not declare"
        ))
    }

    fn token(&self, binding: &Value) -> Option<String> {
        let (namespace, name) = (namespace(binding), binding.text("subjects.0.name"));
        let account = self
            .objects
            .get(&("ServiceAccount".to_owned(), namespace, name));
        let default = account.and_then(|account| account[AUTOMOUNT].as_bool());
        let lacks_token = |pods: &&Pods<'_>| {
            pods.spec[AUTOMOUNT].as_bool().or(default) == Some(false)
                && pods
                    .spec
                    .select("volumes.*.projected.sources.*.serviceAccountToken")
                    .is_empty()
        };
        match self.by_account.get(&[namespace, name]) {
            Some(users) => users.iter().all(lacks_token).then(|| {
                format!("is for ServiceAccount {name:?}, whose token is not mounted; set {AUTOMOUNT}: true")
            }),
            None => (account.is_none() && !self.has_unknown_labels)
                .then(|| format!("is for ServiceAccount {name:?}, which no pod of this application uses")),
        }
    }
}
