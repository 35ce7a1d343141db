//! Reads the values that a package gets from other objects, and checks its settings against the backend.

use kube::Client;
use kubepkg_api::shape::{PassedBy, merge_values};
use kubepkg_api::v1::{DriftPolicy, PackageSpec, ValuesKind, ValuesReference, VolumePolicy};
use kubepkg_api::{ImageSettings, Variant, chain};
use kubepkg_backend::{Feature, Redactor};
use serde_json::{Map, Value};

use super::context::Context;
use super::error::Error;
use super::gates;
use super::platform::{self, Platform};
use super::references::{self, Referent, referent};
use super::state::{Operator, State};
use super::step::Basis;

/// One entry of `valuesFrom`.
struct Entry<'a> {
    component: &'a str,
    index: usize,
    reference: &'a ValuesReference,
    referent: Referent,
}

/// The entries of the components that are installed.
fn entries<'a>(spec: &'a PackageSpec, variant: Option<&Variant>) -> Vec<Entry<'a>> {
    let mut entries = Vec::new();
    for declared in variant.into_iter().flat_map(|variant| &variant.components) {
        let namespace = spec.namespace_of(declared);
        if let Some((component, own)) = spec.components.get_key_value(&declared.name)
            && spec.is_enabled(component)
            && !namespace.is_empty()
        {
            let references = own.values_from.iter().enumerate();
            entries.extend(references.map(|(index, reference)| Entry {
                component,
                index,
                reference,
                referent: referent(reference, namespace),
            }));
        }
    }
    entries
}

/// Reads the values of a basis and puts its desired state into `state`.
pub(super) async fn plan(ctx: &Context, state: &mut State, basis: Basis) -> Result<(), Error> {
    let mut secrets = state.secrets.clone();
    let plan = match gates::source(state, basis) {
        Ok((source, mut inputs)) => {
            let variant = source.variant(inputs.variant(&state.package));
            read(ctx, state, variant, &mut inputs, &mut secrets).await?;
            gates::plan(state, basis, source, inputs)
        }
        Err(blocked) => Err(blocked),
    };
    state.secrets = secrets;
    state.answers.plans.insert(basis, plan);
    Ok(())
}

async fn read(
    ctx: &Context,
    state: &State,
    variant: Option<&Variant>,
    inputs: &mut super::desired::Inputs,
    secrets: &mut Redactor,
) -> Result<(), Error> {
    if !state.offer.skips_platform_values {
        match platform::values(&ctx.client, &ctx.platform).await? {
            Ok(values) => inputs.platform_values = values,
            Err(problem) => inputs.problem = Some(problem),
        }
        secrets.add(&inputs.platform_values);
    }
    if let Err(problem) = check(&state.operator, &state.package.spec) {
        inputs.problem = Some(problem);
    }
    inputs.images.clone_from(&ctx.platform.images);
    if inputs.images != ImageSettings::default() && !ctx.backend.supports(Feature::Images) {
        let backend = &state.operator.backend;
        inputs.problem = Some(format!(
            "the {backend} backend cannot pin or check images; turn the operator's image settings off"
        ));
    }
    let entries = entries(&state.package.spec, variant);
    let referents = entries.iter().map(|entry| entry.referent.clone());
    if state.answers.plans.is_empty() {
        ctx.references.set(state.name(), referents.collect());
    } else {
        ctx.references.add(state.name(), referents);
    }
    for Entry {
        component,
        index,
        reference,
        referent,
    } in entries
    {
        match references::read(&ctx.client, reference, &referent).await? {
            Ok(values) => {
                if reference.kind == ValuesKind::Secret {
                    secrets.add(&values);
                }
                merge_values(
                    inputs.referenced.entry(component.to_owned()).or_default(),
                    &values,
                );
            }
            Err(why) => {
                inputs.problem.get_or_insert(format!(
                    "spec.components.{component}.valuesFrom[{index}]: {why}"
                ));
            }
        }
    }
    Ok(())
}

/// One source of a component's values.
#[non_exhaustive]
pub struct ValueLayer {
    /// The component.
    pub component: String,
    /// Where the values come from, such as `Secret shop/login`.
    pub origin: String,
    /// They must not be shown.
    pub is_secret: bool,
    /// The values, or why they cannot be read.
    pub values: Result<Map<String, Value>, String>,
}

/// Omits the values, which may hold secrets.
impl std::fmt::Debug for ValueLayer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ValueLayer")
            .field("origin", &self.origin)
            .finish_non_exhaustive()
    }
}

/// The sources of the values of each enabled component, as far as `client` can read them. Later ones win.
pub async fn value_layers(
    client: &Client,
    platform: &Platform,
    spec: &PackageSpec,
    variant: &Variant,
    passed: &PassedBy,
) -> Vec<ValueLayer> {
    let flat = |read: Result<_, Error>| read.unwrap_or_else(|error| Err(chain(&error)));
    let of_platform = flat(platform::values(client, platform).await);
    let (entries, mut layers) = (entries(spec, Some(variant)), Vec::new());
    for name in variant.components.iter().map(|component| &component.name) {
        if !spec.is_enabled(name) {
            continue;
        }
        let mut add = |origin: String, is_secret, values| {
            layers.push(ValueLayer {
                component: name.clone(),
                origin,
                is_secret,
                values,
            });
        };
        add("platform".to_owned(), true, of_platform.clone());
        for (requirer, passed) in passed {
            if let Some(values) = passed.values().get(name) {
                add(format!("package {requirer}"), false, Ok(values.clone()));
            }
        }
        for entry in entries.iter().filter(|entry| entry.component == name) {
            let (kind, namespace, object) = &entry.referent;
            let values = flat(references::read(client, entry.reference, &entry.referent).await);
            add(
                format!("{kind:?} {namespace}/{object}"),
                *kind == ValuesKind::Secret,
                values,
            );
        }
        if let Some(values) = spec.components.get(name).and_then(|own| own.values.clone()) {
            add("spec".to_owned(), false, Ok(values));
        }
    }
    layers
}

/// The values that a package gets from Secrets, as far as `client` can read them, for masking output.
pub async fn secret_values(
    client: &Client,
    platform: &Platform,
    spec: &PackageSpec,
    variant: Option<&Variant>,
) -> Redactor {
    let mut found = vec![platform::values(client, platform).await];
    for entry in entries(spec, variant) {
        if entry.reference.kind == ValuesKind::Secret {
            found.push(references::read(client, entry.reference, &entry.referent).await);
        }
    }
    let mut secrets = Redactor::default();
    found
        .iter()
        .flatten()
        .flatten()
        .for_each(|values| secrets.add(values));
    secrets
}

/// Refuses a malformed patch, and any setting that the backend would ignore or that would expose a secret.
fn check(backend: &Operator, settings: &PackageSpec) -> Result<(), String> {
    let require = |feature, field: &str, why: &str| {
        backend
            .supports(feature)
            .then_some(())
            .ok_or_else(|| format!("spec.{field}: the {} backend {why}", backend.backend))
    };
    if settings.volume_policy == Some(VolumePolicy::Retain) {
        require(
            Feature::KeepVolumes,
            "volumePolicy",
            "cannot keep volumes; annotate them with helm.sh/resource-policy=keep instead",
        )?;
    }
    if settings
        .drift_policy
        .is_some_and(|policy| policy != DriftPolicy::Ignore)
    {
        require(
            Feature::Drift,
            "driftPolicy",
            "does not report drift; remove the field",
        )?;
    }
    for (name, component) in &settings.components {
        if component
            .values_from
            .iter()
            .any(|reference| reference.kind == ValuesKind::Secret)
        {
            let why = "would copy the Secret into an ordinary object; use the chart's own option for an existing Secret";
            require(
                Feature::SecretValues,
                &format!("components.{name}.valuesFrom"),
                why,
            )?;
        }
        for (index, patch) in component.patches.iter().enumerate() {
            let field = format!("components.{name}.patches[{index}]");
            require(
                Feature::Patches,
                &field,
                "cannot patch rendered objects; patch the recipe instead",
            )?;
            patch
                .parse()
                .map_err(|why| format!("spec.{field}.patch: {why}"))?;
        }
    }
    Ok(())
}
