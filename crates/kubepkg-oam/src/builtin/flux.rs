//! Lowers `helm` and `oci` into Flux objects. Components with the same source share one object for it.

use serde_json::{Value, json};

use super::chart;
use super::forward::forward_traits;
use super::pod::extract_fields;
use crate::context::Context;
use crate::document::{Component, Trait};
use crate::error::{Error, Result};
use crate::handler::Lowered;
use crate::json::{Json, fill};
use crate::kinds::Scope;
use crate::naming::{NameRole, NameSpec, digest};
use crate::object::group_kind;

const SOURCE_GROUP: &str = "source.toolkit.fluxcd.io";
const CHART_LAYER: &str = "application/vnd.cncf.helm.chart.content.v1.tar+gzip";

fn flux_name(role: NameRole, kind: &str, component: &Component, property: &str) -> NameSpec {
    NameSpec::new(role, kind, &component.name)
        .scope(Scope::Flux)
        .authored(&component.properties, property)
}

/// Names a source of the application. Returns it too, unless another component has emitted it.
fn share_source(
    kind: &str,
    spec: Value,
    identity: &str,
    component: &Component,
    context: &mut Context<'_>,
) -> Result<(String, Option<Component>)> {
    let name = NameSpec::new(
        NameRole::HelmSource,
        &group_kind(SOURCE_GROUP, kind),
        &context.application().name,
    )
    .suffix(&format!("source-{}", digest(identity, 10)))
    .scope(Scope::Flux)
    .authored(&component.properties, "source.name");
    let (name, adopted) = context.resolve_shared_name(&name, identity)?;
    let source = (!adopted).then(|| Component::new(&name, kind.to_lowercase(), spec));
    Ok((name, source))
}

fn oci_repository(properties: &Value, is_chart: bool, context: &mut Context<'_>) -> Value {
    let mut spec = properties["source"].only(&["url"]);
    let Some(version) = properties["version"].as_str() else {
        return spec;
    };
    // `1.x` is a valid tag, but not a chart's.
    let numbers = version.split(['-', '+']).next().unwrap_or_default();
    let is_range = version.contains(|c| "<>=~^*|, ".contains(c))
        || is_chart
            && numbers
                .split('.')
                .any(|part| part.eq_ignore_ascii_case("x"));
    let mut corrects = || context.corrects(&format!("version {version:?} is not a tag"));
    if version.starts_with("sha256:") {
        spec.set("ref.digest", version);
    } else if is_range && corrects() {
        spec.set("ref.semver", version);
    } else if version.contains('+') && corrects() {
        // As `helm push` tags it.
        spec.set("ref.tag", version.replace('+', "_"));
    } else {
        spec.set("ref.tag", version);
    }
    spec
}

pub(super) fn helm(component: &Component, context: &mut Context<'_>) -> Result<Lowered> {
    let properties = &component.properties;
    if properties["delivery"] == "template" {
        return template(component);
    }
    let (kind, source) = (chart::check(properties, context)?, &properties["source"]);
    let mut release = component.member(
        "helmrelease",
        extract_fields(&mut properties.clone(), "ReleaseFields")?,
    );
    fill(
        &mut release.properties,
        &properties.only(&["releaseName", "values"]),
    );
    context.resolve_member_name(
        &mut release,
        &flux_name(
            NameRole::HelmRelease,
            "HelmRelease.helm.toolkit.fluxcd.io",
            component,
            "helmReleaseName",
        ),
    )?;
    store_values(&mut release, component, context)?;
    release.traits.extend_from_slice(&component.traits);

    let mut components = Vec::new();
    let mut reference =
        json!({"kind": kind, "name": source["name"], "namespace": source["namespace"]});
    if source.has("url") || source.has("endpoint") {
        let (spec, identity) = chart_source(kind, properties, context);
        let (name, emitted) = share_source(kind, spec, &identity, component, context)?;
        components.extend(emitted);
        release.order_after(&name);
        reference.set("name", name);
    }
    if matches!(kind, "OCIRepository" | "HelmChart") {
        release.properties.set("chartRef", reference);
    } else {
        let mut chart = properties.only(&["chart", "version"]);
        chart.set("sourceRef", reference);
        chart.set(
            "reconcileStrategy",
            (kind != "HelmRepository").then_some("Revision"),
        );
        release.properties.set("chart.spec", chart);
    }
    components.push(release);
    Ok(components.into())
}

/// The spec of a generated source, and the identity that decides which components share it.
fn chart_source(kind: &str, properties: &Value, context: &mut Context<'_>) -> (Value, String) {
    let (url, mut spec) = (
        properties.text("source.url"),
        properties["source"].without(&["kind", "name"]),
    );
    let identity = match kind {
        "GitRepository" => format!("git:{spec}"),
        "Bucket" => format!("bucket:{spec}"),
        "OCIRepository" => {
            spec = oci_repository(properties, true, context);
            spec.set(
                "layerSelector",
                json!({"mediaType": CHART_LAYER, "operation": "copy"}),
            );
            format!("oci:{url}:{}", properties.text("version"))
        }
        _ => format!("helm:{url}"),
    };
    (spec, identity)
}

/// Moves values into a ConfigMap and a Secret named by their content, so that a change upgrades the release.
fn store_values(
    release: &mut Component,
    component: &Component,
    context: &mut Context<'_>,
) -> Result<()> {
    let properties = &component.properties;
    let public = if properties["valuesMode"] == "configMap" {
        release.properties.remove("values")
    } else {
        Value::Null
    };
    let mut references = Vec::new();
    for (values, kind, role, infix, key) in [
        (
            &public,
            "ConfigMap",
            NameRole::ValuesConfigMap,
            "values",
            "data",
        ),
        (
            &properties["secretValues"],
            "Secret",
            NameRole::ValuesSecret,
            "secret-values",
            "stringData",
        ),
    ] {
        if values.entries("").next().is_some() {
            let text = format!("{values:#}");
            let name = flux_name(role, kind, component, &format!("values{kind}Name"));
            let name =
                context.resolve_name(&name.suffix(&format!("{infix}-{}", digest(&text, 10))))?;
            release.traits.push(Trait::new(
                kind.to_lowercase(),
                json!({"name": name, key: {"values.json": text}}),
            ));
            references.push(json!({"kind": kind, "name": name, "valuesKey": "values.json"}));
        }
    }
    references.extend_from_slice(properties.items("valuesFrom"));
    release
        .properties
        .set("valuesFrom", (!references.is_empty()).then_some(references));
    Ok(())
}

fn template(component: &Component) -> Result<Lowered> {
    let mut rest = component.properties.without(&["delivery", "valuesMode"]);
    let mut chart = component.member(
        "helmtemplate",
        extract_fields(&mut rest, "component.helmtemplate")?,
    );
    chart.traits.clone_from(&component.traits);
    let mut errors = Error::default();
    for (key, _) in rest.entries("") {
        errors.add(key, "requires delivery: flux");
    }
    errors.or(vec![chart].into())
}

fn artifact_identity(properties: &Value) -> String {
    let [url, version, interval] =
        ["source.url", "version", "interval"].map(|path| properties.text(path));
    format!("oci-artifact:{url}:{version}:{interval}")
}

/// The identity of a source that is shared automatically, which one with an authored name is not.
fn unnamed_identity(properties: &Value) -> String {
    format!("{}{}", artifact_identity(properties), properties["source"])
}

pub(super) fn oci(component: &Component, context: &mut Context<'_>) -> Result<Lowered> {
    let (properties, kind) = (&component.properties, "OCIRepository");
    let mut spec = oci_repository(properties, false, context);
    spec.set("interval", properties.text("interval"));
    let mut apply = component.member(
        "fluxcd-kustomization",
        properties.without(&["source", "version", "kustomizationName"]),
    );
    let name = flux_name(
        NameRole::OciKustomization,
        "Kustomization.kustomize.toolkit.fluxcd.io",
        component,
        "kustomizationName",
    );
    context.resolve_member_name(&mut apply, &name)?;

    if properties.has("source.name")
        || !properties.has("source.objectName") && context.is_shared(component, unnamed_identity)
    {
        let (name, source) = share_source(
            kind,
            spec,
            &artifact_identity(properties),
            component,
            context,
        )?;
        apply
            .properties
            .set("sourceRef", json!({"kind": kind, "name": name}));
        apply.order_after(name);
        apply.traits.clone_from(&component.traits);
        return Ok(source.into_iter().chain([apply]).collect::<Vec<_>>().into());
    }
    let mut source = component.member("ocirepository", spec);
    context.resolve_member_name(
        &mut source,
        &flux_name(
            NameRole::OciSource,
            &group_kind(SOURCE_GROUP, kind),
            component,
            "source.objectName",
        ),
    )?;
    apply.properties.set(
        "sourceRef",
        json!({"kind": kind, "name": source.object_name()}),
    );
    let mut members = vec![source, apply];
    forward_traits(component, &mut members, 1);
    Ok(members.into())
}
