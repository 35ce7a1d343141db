//! Reads the values that a package gets from other objects, and checks its settings against the backend.

use kube::{Client, ResourceExt as _};
use kubepkg_api::settings::{DriftPolicy, PackageSettings, ValuesKind, ValuesReference};
use kubepkg_api::shape::merge_values;
use kubepkg_api::{PackageSpec, Variant, extended, keys};
use kubepkg_backend::v2::Backend;
use kubepkg_backend::{Feature, Redactor};

use super::desired::is_requested;
use super::references::{self, Referent, referent};
use super::state::ClusterState;
use super::{Context, Error, Platform, platform};

/// One entry of `valuesFrom`.
struct Entry<'a> {
    component: &'a str,
    index: usize,
    reference: &'a ValuesReference,
    referent: Referent,
}

/// The entries of the components that are installed.
fn entries<'a>(
    spec: &PackageSpec,
    settings: &'a PackageSettings,
    variant: Option<&Variant>,
) -> Vec<Entry<'a>> {
    let mut entries = Vec::new();
    for declared in variant.into_iter().flat_map(|variant| &variant.components) {
        let namespace = spec.namespace_of(declared);
        if let Some((component, own)) = settings.components.get_key_value(&declared.name)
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

/// Completes the inputs of a package whose shape is known.
pub(super) async fn read(ctx: &Context, state: &mut ClusterState) -> Result<(), Error> {
    let (package, inputs) = (&state.observed.package, &mut state.inputs);
    let Some(source) = &state.source else {
        return Ok(());
    };
    if !is_requested(source, keys::SKIP_PLATFORM_VALUES) {
        match platform::values(&ctx.client, &ctx.platform).await? {
            Ok(values) => inputs.platform_values = values,
            Err(problem) => inputs.problem = Some(problem),
        }
        inputs.secrets.add(&inputs.platform_values);
    }
    if let Err(problem) = check(&*ctx.backend, &inputs.settings) {
        inputs.problem = Some(problem);
    }
    let entries = entries(
        &package.spec,
        &inputs.settings,
        source.spec.variant(inputs.variant(package)),
    );
    ctx.references.set(
        &package.name_any(),
        entries.iter().map(|entry| entry.referent.clone()).collect(),
    );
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
                    inputs.secrets.add(&values);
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

/// The values that a package gets from Secrets, as far as `client` can read them, for masking output.
pub async fn secrets(
    client: &Client,
    platform: &Platform,
    spec: &extended::PackageSpec,
    variant: Option<&Variant>,
) -> Redactor {
    let mut found = vec![platform::values(client, platform).await];
    for entry in entries(spec, &spec.settings, variant) {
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
fn check(backend: &dyn Backend, settings: &PackageSettings) -> Result<(), String> {
    let require = |feature, field: &str, why: &str| {
        backend
            .supports(feature)
            .then_some(())
            .ok_or_else(|| format!("spec.{field}: the {} backend {why}", backend.name()))
    };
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
