//! Runs the handlers: each component, then its traits in authored order.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::Value;

use super::enforce;
use super::order::{Node, Plan};
use super::ownership::check_labels_property;
use super::session::{Session, trait_site};
use crate::catalog::Behavior;
use crate::claims::Space;
use crate::context::{Context, Site};
use crate::definition::{DeclaredObject, Position};
use crate::document::{Application, Component, Trait};
use crate::error::{Claimant, Error, Result};
use crate::handler::ComponentHandler;
use crate::json::{Json, child};
use crate::naming::{NameRole, NameSpec};
use crate::object::{describe, flatten, kind_of, qualified_name};
use crate::output::{DeliveryIntent, Group, Unit};
use crate::target::{Route, Target};

/// What NetworkPolicy synthesis needs to know about a component.
pub(super) struct Built<'a> {
    pub component: &'a Component,
    pub group: usize,
    pub service: Option<Value>,
    pub pod_labels: Value,
    pub routes: Vec<Route>,
}

impl Session<'_> {
    pub(super) fn generate<'a>(
        &mut self,
        application: &Application,
        plan: &Plan<'a>,
    ) -> (Vec<Group>, Vec<Built<'a>>) {
        let mut groups: Vec<_> = plan
            .groups
            .iter()
            .map(|name| Group {
                name: name.clone(),
                units: Vec::new(),
            })
            .collect();
        let mut components = Vec::new();
        for node in plan.nodes.iter().filter(|node| {
            node.members
                .iter()
                .all(|member| member.provenance.is_valid())
        }) {
            let result = self.build_node(application, node, &plan.groups[node.group]);
            components.extend(
                self.report(node.first.origin(), result)
                    .map(|(unit, targets)| (node, unit, targets)),
            );
        }
        let mut built = Vec::new();
        for (node, mut unit, mut targets) in components {
            let group = &mut groups[node.group];
            let added = self.apply_traits(application, &mut targets, &group.name);
            built.push(Built {
                component: node.first,
                group: node.group,
                service: targets
                    .iter()
                    .find_map(|target| target.own("Service"))
                    .cloned(),
                pod_labels: targets
                    .iter()
                    .find_map(Target::own_template)
                    .map(|pod| pod.at("metadata.labels").clone())
                    .unwrap_or_default(),
                routes: targets
                    .iter_mut()
                    .flat_map(|target| target.routes.drain(..))
                    .collect(),
            });
            let intent = DeliveryIntent {
                prune_protection: targets.iter().any(|target| target.intent.prune_protection),
                force_replace: targets.iter().any(|target| target.intent.force_replace),
            };
            if self.errors.diagnostics().is_empty() {
                // After any failure, the trait that adds a volume may be missing.
                self.report(
                    node.first.origin(),
                    targets.iter().try_for_each(check_mounts),
                );
            }
            unit.objects = interleave(targets);
            let owner = (!node.is_shared_source).then(|| node.first.owner().to_owned());
            let own = |unit| Unit {
                intent,
                component: owner.clone(),
                entry: node.first.name.clone(),
                ..unit
            };
            group
                .units
                .extend(std::iter::once(unit).chain(added).map(own));
        }
        (groups, built)
    }

    fn build_node<'a>(
        &mut self,
        application: &Application,
        node: &Node<'a>,
        group: &str,
    ) -> Result<(Unit, Vec<Target<'a>>)> {
        let (name, catalog) = (&node.first.name, self.catalog);
        let mut context = self.context(application, Site::component(name));
        let claimant = Claimant {
            component: Some(name.clone()),
            description: context.site.description.clone(),
            ..Claimant::default()
        };
        context
            .state
            .claims
            .claim(Space::Units(group.to_owned()), name, claimant, false)?;
        let mut targets = Vec::new();
        for &component in &node.members {
            let Some((definition, Behavior::Component(handler))) =
                catalog.get(Position::Component, &component.type_name)
            else {
                continue;
            };
            let mut objects = match &definition.object {
                Some(declared) => build_declared(component, declared, &**handler, &mut context)?,
                None => handler.build(component, &mut context)?,
            };
            for step in &component.steps {
                step.0(&mut objects, context.policy())?;
            }
            targets.push(Target {
                component,
                objects: flatten(objects)?,
                is_carried: definition.carries_objects,
                is_edited: false,
                intent: DeliveryIntent::default(),
                emitted: Vec::new(),
                roles: BTreeSet::new(),
                routes: Vec::new(),
            });
        }
        let unit = Unit {
            name: name.clone(),
            origin: Arc::clone(&node.first.provenance.origin),
            is_component: true,
            is_carried: targets.iter().any(|target| target.is_carried),
            ..context.unit
        };
        if targets.len() > 1 {
            check_siblings(&unit, &targets)?;
        }
        for target in &targets {
            self.enforce_target(target);
        }
        Ok((unit, targets))
    }

    fn enforce_target(&mut self, target: &Target<'_>) {
        // A Secret that a chart renders is not a secret value in the document.
        let result = self.enforce(
            &target.objects,
            target.component.type_name == "helmtemplate",
        );
        self.report(target.component.origin(), result);
    }

    fn enforce(&self, objects: &[Value], is_rendered: bool) -> Result<()> {
        let mut errors = Error::default();
        for object in objects.iter().filter(|_| self.enforces) {
            errors.collect(enforce::check(
                object,
                &self.options.policy,
                &self.catalog.kinds,
                is_rendered,
            ));
        }
        errors.or(())
    }

    /// Applies a rule's own traits first, then the authored ones in their order, across all members.
    fn apply_traits(
        &mut self,
        application: &Application,
        targets: &mut [Target<'_>],
        group: &str,
    ) -> Vec<Unit> {
        let mut traits = Vec::new();
        for (member, target) in targets.iter().enumerate() {
            traits.extend(
                target
                    .component
                    .traits
                    .iter()
                    .filter(|t| t.provenance.is_valid())
                    .map(|attached| (member, attached)),
            );
        }
        traits.sort_by_key(|(_, attached)| attached.origin().trait_index);
        let mut units = Vec::new();
        for (member, attached) in traits {
            let result = self.apply_trait(application, &mut targets[member], attached, group);
            units.extend(self.report(attached.origin(), result).unwrap_or_default());
        }
        targets
            .iter()
            .filter(|target| target.is_edited)
            .for_each(|target| self.enforce_target(target));
        units
    }

    fn apply_trait(
        &mut self,
        application: &Application,
        target: &mut Target<'_>,
        attached: &Trait,
        group: &str,
    ) -> Result<Vec<Unit>> {
        let Some((definition, Behavior::Trait(handler))) =
            self.catalog.get(Position::Trait, &attached.type_name)
        else {
            return Ok(Vec::new());
        };
        definition.check_supports(&target.component.type_name)?;
        let mut context = self.context(
            application,
            Site {
                group: group.to_owned(),
                ..trait_site(target.component, attached)
            },
        );
        let result = handler.apply(&attached.effective, target, &mut context);
        let mut units = std::mem::take(&mut target.emitted);
        result?;
        for unit in &mut units {
            unit.name =
                context.resolve_name(&NameSpec::new(NameRole::SubApplication, "", &unit.name))?;
            unit.objects = flatten(std::mem::take(&mut unit.objects))?;
            unit.origin = Arc::clone(&attached.provenance.origin);
        }
        units
            .iter()
            .try_for_each(|unit| self.enforce(&unit.objects, false))?;
        Ok(units)
    }
}

/// Builds a kind component: the compiler owns the object's identity and authored metadata.
fn build_declared(
    original: &Component,
    declared: &DeclaredObject,
    handler: &dyn ComponentHandler,
    context: &mut Context<'_>,
) -> Result<Vec<Value>> {
    let (authored, mut component) = (&original.properties, Cow::Borrowed(original));
    check_labels_property(original, context.options)?;
    if original.invocation.is_none() && original.object_name.is_none() {
        let spec = NameSpec::new(NameRole::Object, &declared.group_kind(), &original.name);
        context.resolve_member_name(
            component.to_mut(),
            &spec.scope(declared.scope).authored(authored, "objectName"),
        )?;
    }
    for key in ["objectName", "labels", "annotations"]
        .into_iter()
        .filter(|key| authored.has(key))
    {
        component.to_mut().properties.remove(key);
    }
    let mut objects = handler.build(&component, context)?;
    let object = objects
        .first_mut()
        .ok_or_else(|| Error::new(format!("the handler returned no {}", declared.kind)))?;
    object.set("apiVersion", declared.api_version.as_str());
    object.set("kind", declared.kind.as_str());
    object.set("metadata.name", component.object_name());
    object.set("metadata.namespace", context.namespace_of(declared.scope));
    let metadata = object.slot("metadata");
    for map in ["labels", "annotations"] {
        for (key, value) in authored.entries(map) {
            if let Some(generated) = metadata
                .at(map)
                .get(key)
                .filter(|generated| *generated != value)
            {
                return Err(Error::at(
                    &child(map, key),
                    format!("the component type sets this key to {generated}"),
                ));
            }
            metadata.insert(map, key, value.clone());
        }
    }
    Ok(objects)
}

/// A sibling group acts as one component, so it has at most one Service and one workload.
fn check_siblings(unit: &Unit, members: &[Target<'_>]) -> Result<()> {
    let refuse = |problem: &str| {
        Err(Error::new(format!(
            "sibling group {:?}: {problem}",
            unit.name
        )))
    };
    let mut seen = BTreeSet::new();
    if let Some(object) = members
        .iter()
        .flat_map(Target::objects)
        .find(|object| !seen.insert((kind_of(object), qualified_name(object))))
    {
        return refuse(&format!("two members generate {}", describe(object)));
    }
    if unit.layout_name.is_some() {
        return refuse("a rendered chart cannot be a member");
    }
    if members
        .iter()
        .filter_map(|member| member.own("Service"))
        .count()
        > 1
    {
        return refuse("two members have a Service");
    }
    if members.iter().filter_map(Target::own_template).count() > 1 {
        return refuse("two members run pods");
    }
    Ok(())
}

/// Every mount names a volume. Traits add volumes, so this is known only after they ran.
fn check_mounts(target: &Target<'_>) -> Result<()> {
    let Some(pod) = target.own_template() else {
        return Ok(());
    };
    let mut volumes = pod.select("spec.volumes.*.name");
    volumes.extend(
        target
            .objects
            .iter()
            .flat_map(|object| object.select("spec.volumeClaimTemplates.*.metadata.name")),
    );
    let mut errors = Error::default();
    for (_, name) in pod.select("spec.containers|initContainers.*.volumeMounts.*.name") {
        if volumes.iter().all(|(_, volume)| *volume != name) {
            errors.add(
                "volumes",
                format!("a container mounts {name}, but there is no such volume"),
            );
        }
    }
    errors.or(())
}

/// Each member's first object, then the members' remaining objects.
fn interleave(members: Vec<Target<'_>>) -> Vec<Value> {
    let mut rest: Vec<_> = members
        .into_iter()
        .map(|member| member.objects.into_iter())
        .collect();
    let mut objects: Vec<_> = rest.iter_mut().filter_map(Iterator::next).collect();
    objects.extend(rest.into_iter().flatten());
    objects
}
