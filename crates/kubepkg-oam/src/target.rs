//! The component that a trait is applied to.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::document::Component;
use crate::error::{Error, Result};
use crate::json::{Json, compact};
use crate::kinds::Scope;
use crate::naming::component_label_value;
use crate::object::{kind_of, running_template_path};
use crate::output::{DeliveryIntent, Unit};

/// Where a routing trait sends traffic.
#[derive(Clone, Debug)]
pub(crate) struct Backend {
    pub service: String,
    /// A number or a name.
    pub port: Value,
    /// Whether the Service is the routing component's own.
    pub is_own: bool,
    /// The authored selector of an external Service's pods, or null.
    pub selector: Value,
}

/// The traffic that a routing trait lets in.
#[derive(Clone, Debug)]
pub(crate) struct Route {
    pub sources: Vec<Value>,
    pub backends: Vec<Backend>,
}

/// A built component. A trait may edit its objects, add objects and set the delivery intent.
#[derive(Debug)]
pub struct Target<'a> {
    pub(crate) component: &'a Component,
    pub(crate) objects: Vec<Value>,
    /// Whether the objects were written elsewhere, so that none of them stands for the component.
    pub(crate) is_carried: bool,
    pub(crate) is_edited: bool,
    pub(crate) intent: DeliveryIntent,
    pub(crate) emitted: Vec<Unit>,
    /// The roles given to [`Self::emit_as`] so far.
    pub(crate) roles: BTreeSet<&'static str>,
    pub(crate) routes: Vec<Route>,
}

impl<'a> Target<'a> {
    /// The component after lowering: for a `webservice`, one of its members.
    pub fn component(&self) -> &'a Component {
        self.component
    }

    /// The component's objects.
    pub fn objects(&self) -> &[Value] {
        &self.objects
    }

    /// The component's objects, for editing. The environment policy applies to the result.
    pub fn objects_mut(&mut self) -> &mut [Value] {
        self.is_edited = true;
        &mut self.objects
    }

    /// The pod templates of the component's workloads, each with `metadata` and `spec`.
    pub fn pod_templates(&mut self) -> impl Iterator<Item = &mut Value> {
        self.objects_mut()
            .iter_mut()
            .filter_map(|object| running_template_path(object).map(|path| object.slot(path)))
    }

    /// The delivery intent of the component and of everything its traits add.
    pub fn intent_mut(&mut self) -> &mut DeliveryIntent {
        &mut self.intent
    }

    /// The labels that select the component's pods: `app: COMPONENT`.
    pub fn labels(&self) -> Value {
        json!({"app": component_label_value(&self.component.name)})
    }

    /// A new object with the component's labels and the top-level fields of `body`, less its nulls.
    pub fn object(
        &self,
        api_version: &str,
        kind: &str,
        namespace: Option<&str>,
        name: &str,
        body: Value,
    ) -> Value {
        let mut object = compact(body);
        object.set("apiVersion", api_version);
        object.set("kind", kind);
        object.set("metadata.name", name);
        object.set("metadata.namespace", namespace);
        object.insert(
            "metadata.labels",
            "app",
            component_label_value(&self.component.name),
        );
        object
    }

    /// Adds a unit of objects after the component. `name` is the unit's default name.
    pub fn emit(&mut self, name: impl Into<String>, objects: Vec<Value>) {
        self.emitted.push(Unit {
            name: name.into(),
            objects,
            ..Unit::default()
        });
    }

    /// Adds the unit `COMPONENT-ROLE`. Further units of a role also get their first object's name.
    pub(crate) fn emit_as(&mut self, role: &'static str, objects: Vec<Value>) {
        let mut name = format!("{}-{role}", self.component.name);
        if !self.roles.insert(role)
            && let Some(object) = objects.first()
        {
            name.extend(["-", object.text("metadata.name")]);
        }
        self.emit(name, objects);
    }

    /// Where a `ConfigMap` or `Secret` belongs: with the component's Flux object if that reads it by name.
    pub fn scope_of_input(&self, kind: &str, name: &str) -> Scope {
        const SECRETS: [&str; 5] = [
            "secretRef|certSecretRef|proxySecretRef",
            "verify|sts|kubeConfig|decryption.secretRef|certSecretRef",
            "chart.spec.verify.secretRef",
            "git.commit.signingKey.secretRef",
            "verify.trustedRootSecretRef",
        ];
        let implied: &[&str] = if kind == "Secret" {
            &SECRETS
        } else {
            &["kubeConfig.configMapRef"]
        };
        let mut flux = self
            .own_objects()
            .filter(|object| object.text("apiVersion").contains("fluxcd."));
        let is_read = flux.any(|object| {
            let patterns = implied
                .iter()
                .chain(&["valuesFrom.*", "postBuild.substituteFrom.*"]);
            let mut references = patterns.flat_map(|pattern| object["spec"].select(pattern));
            references.any(|(_, reference)| {
                reference["name"] == name && reference.get("kind").is_none_or(|found| found == kind)
            })
        });
        if is_read {
            Scope::Flux
        } else {
            Scope::Namespace
        }
    }

    /// The pod specs that `property` acts on, of which there must be at least one.
    pub(crate) fn pod_specs(&mut self, property: &str) -> Result<Vec<&mut Value>> {
        let pods: Vec<_> = self
            .pod_templates()
            .map(|template| template.slot("spec"))
            .collect();
        if pods.is_empty() {
            return Err(Error::at(property, "requires a component that runs pods"));
        }
        Ok(pods)
    }

    fn own_objects(&self) -> impl Iterator<Item = &Value> {
        self.objects.iter().filter(|_| !self.is_carried)
    }

    /// The component's own object of a `Kind.group`.
    pub(crate) fn own(&self, kind: &str) -> Option<&Value> {
        self.own_objects().find(|object| kind_of(object) == kind)
    }

    pub(crate) fn own_template(&self) -> Option<&Value> {
        self.own_objects()
            .find_map(|object| Some(object.at(running_template_path(object)?)))
    }
}
