//! The state that a Package and its PackageSource ask for, before any chart was fetched.
//!
//! Refused here, each with the field at fault: a component without a namespace, two components in one place, a
//! dependency on a component that is not there, a cycle, an override of a component that does not exist. Rules from the
//! design document ("PackageSource", "Applying a revision").

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kube::ResourceExt;
use kubepkg_api::shape::{Shape, merge_values};
use kubepkg_api::v1::{ComponentOverride, ObjectPatch, Package, desired_digest};
use kubepkg_api::{
    ApiGroup, CrdPolicy, DEFAULT_UPGRADE_TIMEOUT, Digest, ImagePolicy, ImageSettings, Install,
    PackageSourceSpec, Variant, canonical::CanonicalError, keys, values_digest,
};
use kubepkg_backend::{
    ChartSource, Component, ImageRules, InvalidChartSource, Placement, Target, UpgradeCrds,
};
use kubepkg_plan::{Provenance, annotation};
use serde_json::{Map, Value};

use super::checks;
use super::revision::RecordedComponent;

/// The fewest revisions of its own a backend keeps: what Helm's own default is doubled to, so that attempts and
/// rollbacks between two good revisions never push out the one to go back to.
const BACKEND_HISTORY: u32 = 20;

/// What a package should be.
#[derive(Debug, Clone, PartialEq)]
pub struct Desired {
    /// Digest of all that was asked for.
    pub digest: String,
    /// The version of the package.
    pub version: String,
    /// The variant of the package.
    pub variant: String,
    /// Whether the version declares that rolling it back loses nothing.
    pub rollback_safe: bool,
    /// The components, each after those it depends on; ties in the order of the source.
    pub components: Vec<DesiredComponent>,
}

/// The desired state, with the parts that a revision does not record.
pub(super) struct Plan {
    pub(super) desired: Desired,
    /// The pre-upgrade hooks, in order.
    pub(super) hooks: Vec<DesiredComponent>,
    /// The install settings of components and hooks, by name.
    pub(super) installs: BTreeMap<String, Install>,
    pub(super) source: PackageSourceSpec,
    pub(super) inputs: Inputs,
}

/// What determines a package besides its own Package and PackageSource.
#[derive(Default)]
pub(super) struct Inputs {
    /// The variant and values that requiring packages pass.
    pub(super) shape: Shape,
    pub(super) group: ApiGroup,
    pub(super) platform_values: Map<String, Value>,
    pub(super) images: ImageSettings,
    /// Where the source comes from, for the revision.
    pub(super) provenance: Provenance,
    /// The values of `valuesFrom`, by component.
    pub(super) referenced: BTreeMap<String, Map<String, Value>>,
    /// Why some values are unknown, or a setting cannot take effect.
    pub(super) problem: Option<String>,
}

impl Inputs {
    pub(super) fn variant<'a>(&'a self, package: &'a Package) -> &'a str {
        match package.spec.variant.as_str() {
            "" => self.shape.variant(),
            named => named,
        }
    }

    /// The values above the platform's: passed, then referenced, then inline.
    fn own_values(&self, component: &str, package: &Package) -> Map<String, Value> {
        let inline = package
            .spec
            .components
            .get(component)
            .and_then(|own| own.values.as_ref());
        let mut values = Map::new();
        for layer in [
            self.shape.values().get(component),
            self.referenced.get(component),
            inline,
        ]
        .into_iter()
        .flatten()
        {
            merge_values(&mut values, layer);
        }
        values
    }

    /// The top-level keys of a component's values that only the platform sets.
    pub(super) fn platform_only_keys(
        &self,
        component: &str,
        package: &Package,
    ) -> BTreeSet<String> {
        let own = self.own_values(component, package);
        self.platform_values
            .keys()
            .filter(|key| !own.contains_key(*key))
            .cloned()
            .collect()
    }
}

pub(super) fn patches<'a>(package: &'a Package, component: &str) -> &'a [ObjectPatch] {
    package
        .spec
        .components
        .get(component)
        .map_or(&[], |own| &own.patches)
}

/// Whether an annotation is set to `"true"`.
pub(super) fn is_requested(object: &impl ResourceExt, annotation: &str) -> bool {
    object
        .annotations()
        .get(annotation)
        .is_some_and(|value| value == "true")
}

/// Whether the next revision may take over what exists.
pub(super) fn is_adopting(package: &Package) -> bool {
    is_requested(package, keys::ADOPT) && !is_requested(package, keys::ADOPTED)
}

/// One component of it.
#[derive(Debug, Clone, PartialEq)]
pub struct DesiredComponent {
    /// Its name.
    pub name: String,
    /// Its release.
    pub placement: Placement,
    /// Where its chart comes from.
    pub chart: ChartSource,
    /// Its values.
    pub values: Map<String, Value>,
    /// The digest of its values.
    pub values_digest: String,
    /// The components before it.
    pub depends_on: Vec<String>,
    /// What happens to the chart's `crds/`.
    pub upgrade_crds: UpgradeCrds,
    /// Labels of its release.
    pub labels: BTreeMap<String, String>,
}

/// Why a Package and its source have no valid desired state.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ConfigurationError {
    /// A component does not say where it goes.
    #[error("component {component} has no install.namespace; set it in the PackageSource")]
    NoNamespace {
        /// The component.
        component: String,
    },
    /// Two components would be one release.
    #[error(
        "components {first} and {second} are both release {placement}; give one another install.releaseName or namespace"
    )]
    SamePlace {
        /// The one that comes first.
        first: String,
        /// The other.
        second: String,
        /// The release.
        placement: Placement,
    },
    /// Two components have one name.
    #[error("component {component} is defined twice in variant {variant}")]
    Twice {
        /// The component.
        component: String,
        /// The variant.
        variant: String,
    },
    /// A dependency is not among the components that are installed.
    #[error("component {component} has install.dependsOn {dependency}, {why}")]
    UnknownDependency {
        /// The component that depends.
        component: String,
        /// What it depends on.
        dependency: String,
        /// What is wrong with it.
        why: &'static str,
    },
    /// Components depend on each other.
    #[error("components depend on each other: {}; remove one install.dependsOn", .cycle.join(" -> "))]
    Cycle {
        /// The components, the first one again at the end.
        cycle: Vec<String>,
    },
    /// An override names no component.
    #[error(
        "spec.components.{component} of the Package names no component of variant {variant}; it has {}",
        .known.join(", ")
    )]
    UnknownOverride {
        /// The name.
        component: String,
        /// The variant.
        variant: String,
        /// The names there are.
        known: Vec<String>,
    },
    /// A component has no chart, or one that cannot be used.
    #[error("component {component}: {why}")]
    NoChart {
        /// The component.
        component: String,
        /// What is wrong.
        why: &'static str,
    },
    /// The desired state has no canonical form.
    #[error("the desired state has no digest")]
    Digest(#[from] CanonicalError),
    /// A field of a component is invalid.
    #[error("component {component}: {why}")]
    Invalid {
        /// The component.
        component: String,
        /// The field, and what is wrong with it.
        why: String,
    },
    /// The deprecated `decide` does not run pre-upgrade hooks.
    #[error(
        "component {component} has install.phase PreUpgrade, which only the full reconciler runs"
    )]
    Hook {
        /// The component.
        component: String,
    },
}

/// The state that `package` asks for of `variant` of `source`. Pre-upgrade hooks are not part of it.
///
/// # Errors
///
/// [`ConfigurationError`] with the component and the field at fault.
pub fn desired_state(
    package: &Package,
    source: &PackageSourceSpec,
    variant: &Variant,
) -> Result<Desired, ConfigurationError> {
    plan(package, source, variant, Inputs::default()).map(|plan| plan.desired)
}

pub(super) fn plan(
    package: &Package,
    source: &PackageSourceSpec,
    variant: &Variant,
    inputs: Inputs,
) -> Result<Plan, ConfigurationError> {
    let known: Vec<String> = variant.components.iter().map(|c| c.name.clone()).collect();
    for name in package.spec.components.keys() {
        if !known.contains(name) {
            return Err(ConfigurationError::UnknownOverride {
                component: name.clone(),
                variant: variant.name.clone(),
                known,
            });
        }
    }
    let mut components: Vec<DesiredComponent> = Vec::new();
    let mut installs = BTreeMap::new();
    let images = ImageRules::new(inputs.images.clone(), source.images.clone());
    let rewrites = images.rewrites();
    for component in &variant.components {
        let Some(install) = &component.install else {
            continue;
        };
        let overrides = package.spec.components.get(&component.name);
        if !package.spec.is_enabled(&component.name) {
            continue;
        }
        validate(component, install, variant)?;
        if installs
            .insert(component.name.clone(), install.clone())
            .is_some()
        {
            return Err(ConfigurationError::Twice {
                component: component.name.clone(),
                variant: variant.name.clone(),
            });
        }
        let placement = placement(package, component, install, overrides)?;
        if let Some(other) = components.iter().find(|c| c.placement == placement) {
            return Err(ConfigurationError::SamePlace {
                first: other.name.clone(),
                second: component.name.clone(),
                placement,
            });
        }
        let mut values = inputs.platform_values.clone();
        merge_values(&mut values, &inputs.own_values(&component.name, package));
        let privileged = install
            .privileged
            .then(|| (keys::privileged(&inputs.group), "true".to_owned()));
        components.push(DesiredComponent {
            name: component.name.clone(),
            placement,
            chart: chart(component, source, variant)?,
            values_digest: extend(
                extend(values_digest(&values)?.to_string(), &rewrites)?,
                patches(package, &component.name),
            )?,
            values,
            depends_on: install.depends_on.clone(),
            upgrade_crds: match install.upgrade_crds {
                None | Some(kubepkg_api::UpgradeCrds::Skip) => UpgradeCrds::Skip,
                Some(kubepkg_api::UpgradeCrds::Create) => UpgradeCrds::Create,
                Some(kubepkg_api::UpgradeCrds::CreateReplace) => UpgradeCrds::CreateReplace,
            },
            labels: privileged.into_iter().collect(),
        });
    }
    let is_hook = |c: &DesiredComponent| {
        installs
            .get(&c.name)
            .is_some_and(|install| install.phase.is_some())
    };
    let (hooks, components) = in_order(components, variant)?
        .into_iter()
        .partition(is_hook);
    let digest = extend(digest(package, source, &inputs.shape)?, &rewrites)?;
    // So that a revision which the policy refused is tried again once the policy is lifted.
    let digest = extend(
        digest,
        (inputs.images.policy == ImagePolicy::Enforce).then_some("enforce"),
    )?;
    let desired = Desired {
        digest: extend(extend(digest, &inputs.platform_values)?, &inputs.referenced)?,
        version: source.version.clone(),
        variant: variant.name.clone(),
        rollback_safe: source.rollback.as_ref().is_some_and(|r| r.safe),
        components,
    };
    Ok(Plan {
        desired,
        hooks,
        installs,
        source: source.clone(),
        inputs,
    })
}

fn validate(
    component: &kubepkg_api::Component,
    install: &Install,
    variant: &Variant,
) -> Result<(), ConfigurationError> {
    let mut dependencies = variant
        .components
        .iter()
        .filter(|other| install.depends_on.contains(&other.name));
    if let Some(other) = dependencies.find(|other| other.is_hook() != component.is_hook()) {
        return Err(ConfigurationError::UnknownDependency {
            component: component.name.clone(),
            dependency: other.name.clone(),
            why: "but only one of them is a pre-upgrade hook; hooks always run first, so remove the dependency",
        });
    }
    checks::validate(install).map_err(|why| ConfigurationError::Invalid {
        component: component.name.clone(),
        why,
    })
}

/// The digest of the Package, its retry annotation, its source, and what requiring packages pass.
pub(super) fn digest(
    package: &Package,
    source: &PackageSourceSpec,
    shape: &Shape,
) -> Result<String, CanonicalError> {
    desired_digest(
        &package.spec,
        source,
        annotation(package, keys::RETRY),
        shape,
    )
}

/// A digest that covers `more` too. An empty collection changes nothing, so that unused features create no revisions.
fn extend(
    digest: String,
    more: impl serde::Serialize + IntoIterator + Copy,
) -> Result<String, CanonicalError> {
    if more.into_iter().next().is_none() {
        return Ok(digest);
    }
    Ok(kubepkg_api::canonical::digest(&(digest, more))?.to_string())
}

fn placement(
    package: &Package,
    component: &kubepkg_api::Component,
    install: &Install,
    overrides: Option<&ComponentOverride>,
) -> Result<Placement, ConfigurationError> {
    let namespace = package.spec.namespace_of(component).to_owned();
    if namespace.is_empty() {
        return Err(ConfigurationError::NoNamespace {
            component: component.name.clone(),
        });
    }
    let mut names = overrides
        .map(|own| &own.release_name)
        .into_iter()
        .chain([&install.release_name]);
    let release = names
        .find(|name| !name.is_empty())
        .unwrap_or(&component.name)
        .clone();
    Ok(Placement { namespace, release })
}

fn chart(
    component: &kubepkg_api::Component,
    source: &PackageSourceSpec,
    variant: &Variant,
) -> Result<ChartSource, ConfigurationError> {
    ChartSource::of(source, variant, component).map_err(|error| {
        let component = component.name.clone();
        match error {
            InvalidChartSource::Fields(why) => ConfigurationError::NoChart { component, why },
            error => ConfigurationError::Invalid {
                component,
                why: error.to_string(),
            },
        }
    })
}

/// Sorts components behind those they depend on. Stable: what does not depend on each other keeps the source's order.
fn in_order(
    components: Vec<DesiredComponent>,
    variant: &Variant,
) -> Result<Vec<DesiredComponent>, ConfigurationError> {
    let names: BTreeSet<String> = components.iter().map(|c| c.name.clone()).collect();
    for component in &components {
        for dependency in &component.depends_on {
            if names.contains(dependency) {
                continue;
            }
            let why = if variant.components.iter().any(|c| c.name == *dependency) {
                "which is not installed: it is disabled or has no install"
            } else {
                "which is not a component of the variant"
            };
            return Err(ConfigurationError::UnknownDependency {
                component: component.name.clone(),
                dependency: dependency.clone(),
                why,
            });
        }
    }
    let mut waiting = components;
    let mut sorted: Vec<DesiredComponent> = Vec::with_capacity(waiting.len());
    while !waiting.is_empty() {
        let ready = waiting.iter().position(|c| {
            c.depends_on
                .iter()
                .all(|d| sorted.iter().any(|s| s.name == *d))
        });
        match ready {
            Some(index) => sorted.push(waiting.remove(index)),
            None => {
                return Err(ConfigurationError::Cycle {
                    cycle: cycle(&waiting),
                });
            }
        }
    }
    Ok(sorted)
}

/// A cycle among components of which each depends on another one of them.
fn cycle(waiting: &[DesiredComponent]) -> Vec<String> {
    let mut path: Vec<String> = Vec::new();
    let mut at = waiting.first();
    while let Some(component) = at {
        if let Some(start) = path.iter().position(|name| *name == component.name) {
            path.drain(..start);
            path.push(component.name.clone());
            break;
        }
        path.push(component.name.clone());
        at = component
            .depends_on
            .iter()
            .find_map(|d| waiting.iter().find(|c| c.name == *d));
    }
    path
}

impl DesiredComponent {
    /// What is recorded of it.
    pub(super) fn record(&self, chart: &Digest) -> RecordedComponent {
        RecordedComponent {
            name: self.name.clone(),
            placement: self.placement.clone(),
            depends_on: self.depends_on.clone(),
            chart_digest: chart.to_string(),
            values_digest: self.values_digest.clone(),
            backend_revision: None,
        }
    }

    /// What the backend is handed, on behalf of revision `revision`.
    pub(super) fn component(
        &self,
        package: &Package,
        chart_digest: Digest,
        revision: u64,
    ) -> Component {
        Component {
            target: target(package, &self.name, &self.placement, revision),
            chart: self.chart.clone(),
            chart_digest,
            values: self.values.clone(),
            labels: self.labels.clone(),
            upgrade_crds: self.upgrade_crds,
            adopt: is_adopting(package),
            history: backend_history(package),
        }
    }
}

/// The release of `component` of `package`, for an operation on behalf of revision `revision`.
pub(super) fn target(
    package: &Package,
    component: &str,
    placement: &Placement,
    revision: u64,
) -> Target {
    Target {
        package: package.metadata.name.clone().unwrap_or_default(),
        uid: package.metadata.uid.clone().unwrap_or_default(),
        component: component.to_owned(),
        placement: placement.clone(),
        revision,
        timeout: timeout(package),
        keep_crds: package.spec.crd_policy() != CrdPolicy::Delete,
    }
}

/// How long each component may take.
pub(super) fn timeout(package: &Package) -> Duration {
    package
        .spec
        .upgrade_timeout()
        .to_std()
        .filter(|timeout| !timeout.is_zero())
        .or_else(|| DEFAULT_UPGRADE_TIMEOUT.to_std())
        .unwrap_or_default()
}

/// How many revisions of its own a backend keeps for the package.
fn backend_history(package: &Package) -> u32 {
    let wanted = u32::try_from(package.spec.history_limit()).unwrap_or(u32::MAX);
    BACKEND_HISTORY.max(wanted.saturating_mul(2))
}
