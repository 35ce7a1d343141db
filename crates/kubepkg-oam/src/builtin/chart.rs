//! The `helmtemplate` component: a chart rendered at build time, with its objects in hook order.

use std::collections::BTreeMap;

use serde_json::Value;

use super::carried;
use crate::context::Context;
use crate::document::Component;
use crate::error::{Error, ErrorKind, Result};
use crate::json::{Json, child, fill, object, plain};
use crate::naming::{NameRole, NameSpec, digest, shorten_name};
use crate::object::describe;
use crate::remote::ChartRequest;

const PHASES: [&str; 5] = [
    "pre-install",
    "pre-upgrade",
    "main",
    "post-install",
    "post-upgrade",
];

/// Hooks that would do harm if they were applied together with the rest.
const SKIPPED_HOOKS: [&str; 7] = [
    "pre-delete",
    "post-delete",
    "pre-rollback",
    "post-rollback",
    "test",
    "test-success",
    "test-failure",
];

/// The authored release name, or the component name shortened as Flux shortens it.
pub(super) fn release_name(component: &Component) -> String {
    match (
        component.properties["releaseName"].as_str(),
        component.name.as_str(),
    ) {
        (None, name) if name.len() > 53 => format!("{name:.40}-{}", digest(name, 12)),
        (Some(name), _) | (None, name) => name.to_owned(),
    }
}

/// Checks what `helm` and `helmtemplate` have in common, and returns the kind of the source.
pub(super) fn check<'a>(properties: &'a Value, context: &Context<'_>) -> Result<&'a str> {
    let (url, mut errors) = (properties.text("source.url"), Error::default());
    let is_oci = url.starts_with("oci://");
    let kind = properties.at("source.kind").as_str().unwrap_or(if is_oci {
        "OCIRepository"
    } else {
        "HelmRepository"
    });
    if !url.is_empty() && is_oci != (kind == "OCIRepository") {
        errors.add(
            "source.kind",
            format!("{kind} does not match the scheme of url"),
        );
    }
    match (kind, properties["chart"].as_str()) {
        ("OCIRepository" | "HelmChart", Some(chart)) if url.rsplit('/').next() != Some(chart) => {
            errors.add("chart", format!("is determined by a source of kind {kind}; an oci:// url ends with the chart name"));
        }
        ("HelmRepository" | "GitRepository" | "Bucket", None) => {
            errors.add("chart", format!("is required for a {kind}"));
        }
        _ => {}
    }
    if properties.entries("secretValues").next().is_some() {
        errors.collect(context.policy().check_secret("secretValues"));
        check_secret_values(
            &properties["secretValues"],
            &properties["values"],
            "secretValues",
            &mut errors,
        );
    }
    errors.or(kind)
}

fn check_secret_values(secret: &Value, public: &Value, parent: &str, errors: &mut Error) {
    for (key, value) in secret.entries("") {
        let path = child(parent, key);
        if key == "global" && parent != "secretValues" {
            errors.add(&path, "global is only allowed at the top level");
        } else if public
            .get(key)
            .is_some_and(|other| !other.is_object() || !value.is_object())
        {
            errors.add(&path, "is also set in values");
        } else {
            check_secret_values(value, &public[key], &path, errors);
        }
    }
}

pub(super) fn render(component: &Component, context: &mut Context<'_>) -> Result<Vec<Value>> {
    let properties = &component.properties;
    if check(properties, context)? == "OCIRepository" && !properties.has("version") {
        return Err(Error::at(
            "version",
            "is required to render a chart from a registry",
        ));
    }
    let url = properties.text("source.url");
    context
        .policy()
        .check_url(url)
        .map_err(|error| error.under("source.url"))?;
    let renderer = context
        .options
        .charts
        .as_ref()
        .ok_or_else(|| Error::new("no chart renderer is configured"))?;
    let mut values = object();
    fill(&mut values, &properties["values"]);
    fill(&mut values, &properties["secretValues"]);
    let request = ChartRequest {
        url,
        chart: properties["chart"].as_str(),
        version: properties["version"].as_str(),
        release: &release_name(component),
        namespace: context.namespace(),
        values: &values,
        kube_version: properties["kubeVersion"].as_str(),
        api_versions: &properties.texts("apiVersions"),
    };
    let objects = renderer
        .render(&request)
        .and_then(|text| carried::parse_foreign("chart output", text));
    let objects = objects.map_err(|error| redact(error, &properties["secretValues"]))?;
    let mut objects = order_hooks(objects, context);
    carried::adopt(&mut objects, properties, context, false)?;
    name_groups(component, context).map(|()| objects)
}

/// A template or a values schema may quote a value in its error.
fn redact(error: Error, secret: &Value) -> Error {
    match secret {
        Value::Object(map) => map.values().fold(error, redact),
        Value::Array(items) => items.iter().fold(error, redact),
        Value::Null | Value::Bool(_) => error,
        _ => error
            .hiding(&plain(secret))
            .hiding(secret.to_string().trim_matches('"')),
    }
}

/// Sorts by phase and weight, and records each group with the suffix of its name.
fn order_hooks(objects: Vec<Value>, context: &mut Context<'_>) -> Vec<Value> {
    let mut groups: BTreeMap<_, Vec<Value>> = BTreeMap::new();
    for object in objects {
        let annotations = object.at("metadata.annotations");
        let hook = annotations["helm.sh/hook"]
            .as_str()
            .filter(|hook| !hook.is_empty());
        let weight = hook
            .and_then(|_| {
                plain(&annotations["helm.sh/hook-weight"])
                    .parse::<i64>()
                    .ok()
            })
            .unwrap_or(0);
        let events = hook
            .unwrap_or("main")
            .split(',')
            .map(str::trim)
            .filter(|event| !SKIPPED_HOOKS.contains(event));
        let rank = |event: &str| {
            (
                PHASES
                    .iter()
                    .position(|phase| *phase == event)
                    .unwrap_or(PHASES.len()),
                event.to_owned(),
            )
        };
        match events.map(rank).min() {
            Some(phase) => groups.entry((phase, weight)).or_default().push(object),
            None => context.warn(&format!(
                "{} is left out: it is a {} hook",
                describe(&object),
                hook.unwrap_or_default()
            )),
        }
    }
    let (mut ordered, has_hooks) = (Vec::new(), groups.len() > 1);
    for (index, (((_, phase), _), objects)) in groups.into_iter().enumerate() {
        let range = ordered.len()..ordered.len() + objects.len();
        let phase = phase
            .to_lowercase()
            .replace(|c: char| !c.is_ascii_alphanumeric(), "-");
        context
            .unit
            .hook_groups
            .extend(has_hooks.then(|| (format!("-{index:02}-{phase}"), range)));
        ordered.extend(objects);
    }
    ordered
}

fn name_groups(component: &Component, context: &mut Context<'_>) -> Result<()> {
    let spec = |role, base: &str, property| {
        NameSpec::new(role, "", &format!("{base}-{}", component.name))
            .authored(&component.properties, property)
    };
    let layout = spec(
        NameRole::Layout,
        &context.state.bundle_name,
        "layoutKustomizationName",
    );
    context.unit.layout_name = Some(context.resolve_name(&layout)?);
    let hooks = spec(
        NameRole::HookGroup,
        &context.application().name,
        "hookGroupNamePrefix",
    );
    let (prefix, from_hook) = context.choose(&hooks, Some(&component.name))?;
    context.claim(&hooks, &prefix, from_hook)?;
    let groups = &mut context.unit.hook_groups;
    let longest = groups
        .iter()
        .map(|(suffix, _)| format!("{prefix}{suffix}"))
        .max_by_key(String::len);
    if let Some(name) =
        longest.filter(|name| name.len() > 63 && (from_hook || hooks.authored.is_some()))
    {
        let message = format!(
            "hook-group name {name:?} has {} characters, more than 63; use a shorter prefix",
            name.len()
        );
        return Err(Error::at("hookGroupNamePrefix", message)
            .with_kind(ErrorKind::HookGroupNameTooLong { name, prefix }));
    }
    for (name, _) in groups {
        *name = shorten_name(&prefix, name, 253);
    }
    Ok(())
}
