//! What a build produces: units of objects, in groups that are applied in order.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use serde_json::Value;

use crate::document::Origin;
use crate::error::{Error, Result};
use crate::json::Json;
use crate::kinds::{defined_by, kubernetes_scope};
use crate::object::{describe, kind_of};
use crate::peers::Endpoint;

pub(crate) const FLUX_FORCE: &str = "kustomize.toolkit.fluxcd.io/force";
/// Identifies the warning that a volume may be recreated, which holds only for Flux.
pub(crate) const FORCED_BY_INTENT: &str = "is covered by the force-replace delivery intent";

/// What a unit asks of the tool that applies it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct DeliveryIntent {
    /// Keep the objects when they leave the application.
    pub prune_protection: bool,
    /// Delete and recreate an object when an immutable field changes.
    pub force_replace: bool,
}

/// The objects of one component, one trait or one synthesized NetworkPolicy.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Unit {
    /// The name, unique in its group.
    pub name: String,
    /// The authored component that owns the objects, unless the whole application does.
    pub component: Option<String>,
    /// The objects.
    pub objects: Vec<Value>,
    /// What the unit asks of the tool that applies it.
    pub intent: DeliveryIntent,
    /// Where the component accepts connections.
    pub endpoints: Vec<Endpoint>,
    /// For a rendered chart with hooks: the name of each phase and its part of `objects`.
    pub hook_groups: Vec<(String, Range<usize>)>,
    /// For a rendered chart: the name of its Kustomization.
    pub layout_name: Option<String>,
    pub(crate) origin: Arc<Origin>,
    pub(crate) is_component: bool,
    /// Whether the objects were written elsewhere.
    pub(crate) is_carried: bool,
    /// The lowered component that the objects were generated for.
    pub(crate) entry: String,
    /// Annotations that came from the profile, and may use reserved keys.
    pub(crate) platform_annotations: Value,
}

impl Unit {
    pub(crate) fn producer(&self) -> String {
        match &self.component {
            Some(owner) if self.is_component && *owner == self.name => {
                format!("component {owner:?}")
            }
            Some(owner) => format!("sub-application {:?} of component {owner:?}", self.name),
            None => format!("application {:?}", self.name),
        }
    }
}

/// Units that can be applied together.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Group {
    /// The name: the application's for its own bundle, otherwise `APPLICATION-TIER` or `APPLICATION-NN`.
    pub name: String,
    /// Each component, followed by what its traits added.
    pub units: Vec<Unit>,
}

/// A compiled application.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Build {
    /// The application's name.
    pub name: String,
    /// The application's namespace.
    pub namespace: String,
    /// Applied first: everything if nothing is ordered, otherwise only the generated Flux sources.
    pub bundle: Group,
    /// The ordered groups. Each depends on the one before it.
    pub groups: Vec<Group>,
    /// Problems that did not stop the build.
    pub warnings: Vec<String>,
    /// The keys of the profile's capabilities that were used.
    pub consumed_capabilities: BTreeSet<String>,
    /// What custom policy handlers recorded.
    pub extensions: BTreeMap<String, Value>,
}

impl Build {
    /// All units, in the order in which to apply them.
    pub fn units(&self) -> impl Iterator<Item = &Unit> {
        std::iter::once(&self.bundle)
            .chain(&self.groups)
            .flat_map(|group| &group.units)
    }

    pub(crate) fn units_mut(&mut self) -> impl Iterator<Item = &mut Unit> {
        std::iter::once(&mut self.bundle)
            .chain(&mut self.groups)
            .flat_map(|group| &mut group.units)
    }

    /// All objects, in the order in which to apply them.
    pub fn objects(&self) -> impl Iterator<Item = &Value> {
        self.units().flat_map(|unit| &unit.objects)
    }

    /// Keeps only one ordered group. The first group keeps the generated sources too.
    ///
    /// # Errors
    /// There is no such group.
    pub fn retain_group(&mut self, name: &str) -> Result<()> {
        let names: Vec<_> = self
            .groups
            .iter()
            .map(|group| group.name.as_str())
            .collect();
        match names.iter().position(|group| *group == name) {
            None => {
                return Err(Error::new(format!(
                    "no group {name:?}; the ordered groups are {names:?}"
                )));
            }
            Some(0) => {}
            Some(_) => self.bundle.units.clear(),
        }
        self.groups.retain(|group| group.name == name);
        Ok(())
    }

    /// The objects as one YAML stream.
    ///
    /// # Errors
    /// An object has text that Kubernetes' YAML cannot carry, such as certain control characters.
    pub fn to_yaml(&self) -> Result<String> {
        to_yaml(self.objects())
    }

    /// The name and YAML stream of each ordered group that has objects. The first has the generated sources too.
    ///
    /// # Errors
    /// As [`Self::to_yaml`].
    pub fn groups_to_yaml(&self) -> Result<Vec<(&str, String)>> {
        let (mut sources, mut streams) = (self.bundle.units.iter(), Vec::new());
        for group in &self.groups {
            let units = sources.by_ref().chain(&group.units);
            let stream = to_yaml(units.flat_map(|unit| &unit.objects))?;
            streams.extend((!stream.is_empty()).then_some((group.name.as_str(), stream)));
        }
        Ok(streams)
    }

    /// The `group/version` of each API that neither Kubernetes nor the build's own CRDs provide.
    pub fn required_apis(&self) -> BTreeSet<String> {
        let defined: BTreeMap<_, _> = self.objects().filter_map(defined_by).collect();
        let is_missing =
            |kind: &str| kubernetes_scope(kind).is_none() && !defined.contains_key(kind);
        self.objects()
            .filter(|object| is_missing(&kind_of(object)))
            .map(|object| object.text("apiVersion").to_owned())
            .collect()
    }
}

pub(crate) fn to_yaml<'a>(objects: impl Iterator<Item = &'a Value>) -> Result<String> {
    let encode = |object| {
        kubepkg_yaml::to_yaml(object)
            .map_err(|error| Error::new(format!("{}: {error}", describe(object))))
    };
    Ok(objects
        .map(encode)
        .collect::<Result<Vec<_>>>()?
        .join("---\n"))
}
