//! Component types that carry objects written elsewhere: `passthrough`, `manifests` and `crd`.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::context::Context;
use crate::document::Component;
use crate::error::{Error, ErrorKind, RefusalClass, Result};
use crate::format::Format;
use crate::json::Json;
use crate::kinds::{Scope, defined_by, kubernetes_scope};
use crate::object::{POD_KINDS, api_of, describe, flatten, group_of, is_list, kind_of};
use crate::source::Source;
use crate::{schema, syntax};

pub(super) fn passthrough(component: &Component, context: &mut Context<'_>) -> Result<Vec<Value>> {
    let mut object = component.properties["object"].clone();
    if is_list(&object) {
        return Err(Error::at(
            "object",
            "must be one object; use a manifests component for a list",
        ));
    }
    check_fields(&object, context, true).map_err(|error| error.under("object"))?;
    object.set_default("metadata.name", component.name.as_str());
    let kind = kind_of(&object);
    let authored = component.properties["clusterScoped"]
        .as_bool()
        .map(|cluster| {
            if cluster {
                Scope::Cluster
            } else {
                Scope::Namespace
            }
        });
    if authored
        .zip(kubernetes_scope(&kind))
        .is_some_and(|(authored, actual)| authored != actual)
    {
        return Err(Error::at(
            "clusterScoped",
            format!("contradicts the scope of {kind}"),
        ));
    }
    let scope = authored
        .or(context.kinds.scope(&kind))
        .unwrap_or(Scope::Namespace);
    place(&mut object, scope, context).map_err(|error| error.under("object"))?;
    Ok(vec![object])
}

pub(super) fn manifests(component: &Component, context: &mut Context<'_>) -> Result<Vec<Value>> {
    let mut objects = load(&component.properties, context)?;
    adopt(&mut objects, &component.properties, context, true).map(|()| objects)
}

pub(super) fn crd(component: &Component, context: &mut Context<'_>) -> Result<Vec<Value>> {
    let objects = manifests(component, context)?;
    match objects.iter().find(|object| defined_by(object).is_none()) {
        Some(other) => Err(Error::new(format!(
            "{} is not a CustomResourceDefinition; use a manifests component",
            describe(other)
        ))),
        None => Ok(objects),
    }
}

fn load(properties: &Value, context: &Context<'_>) -> Result<Vec<Value>> {
    let Some(url) = properties["url"].as_str() else {
        return parse(
            &Source::new("inline", properties.text("inline")).with_format(context.options.format),
        )
        .map_err(|error| error.under("inline"));
    };
    let download = || {
        context.policy().check_url(url)?;
        let fetcher = context
            .options
            .manifests
            .as_ref()
            .ok_or_else(|| Error::new("no manifest fetcher is configured"))?;
        parse_foreign("download", fetcher.fetch(url, context.policy())?)
    };
    download().map_err(|error| error.under("url"))
}

/// Reads manifests that were written for kubectl or Helm, and so with their conversion of keys.
pub(super) fn parse_foreign(name: &str, text: impl Into<Vec<u8>>) -> Result<Vec<Value>> {
    parse(&Source::new(name, text).with_format(Format::V1))
}

fn parse(source: &Source) -> Result<Vec<Value>> {
    let documents = source
        .documents()
        .map_err(|error| error.about("failed to read manifests"))?;
    flatten(
        documents
            .into_iter()
            .map(|(_, document)| document)
            .collect(),
    )
}

/// Checks each object and gives it a namespace. A chart's output is held to less than `authored` objects.
pub(super) fn adopt(
    objects: &mut [Value],
    properties: &Value,
    context: &mut Context<'_>,
    authored: bool,
) -> Result<()> {
    let (mut scopes, mut errors): (BTreeMap<_, _>, _) = (
        objects.iter().filter_map(defined_by).collect(),
        Error::default(),
    );
    for (path, entry) in properties.select("scopeOverrides.*") {
        let kind = kind_of(entry);
        if objects.iter().all(|object| kind_of(object) != kind) {
            context.warn(&format!("{path} has no effect: there is no {kind}"));
        } else if kubernetes_scope(&kind).is_some_and(|scope| scope != Scope::of(entry)) {
            context.warn(&format!(
                "{path} has no effect: the scope of {kind} is fixed"
            ));
        }
        if *scopes.entry(kind).or_insert(Scope::of(entry)) != Scope::of(entry) {
            errors.add(
                &path,
                "contradicts a CRD in the same source, or an earlier override",
            );
        }
    }
    for object in objects {
        let kind = kind_of(object);
        let scope = kubernetes_scope(&kind)
            .or(scopes.get(&kind).copied())
            .or(context.kinds.scope(&kind));
        let result = check_fields(object, context, authored).and_then(|()| match scope {
            Some(Scope::Cluster) | None if !authored => Ok(()),
            None if object.text("metadata.namespace").is_empty() => Err(Error::new("the scope of its kind is unknown; set its namespace, or list the kind in scopeOverrides")),
            _ => place(object, scope.unwrap_or(Scope::Namespace), context),
        });
        errors.collect(result.map_err(|error| error.about(&describe(object))));
    }
    errors.or(())
}

fn place(object: &mut Value, scope: Scope, context: &Context<'_>) -> Result<()> {
    let path = "metadata.namespace";
    match (scope, object.text(path)) {
        (Scope::Cluster, "") => {}
        (Scope::Cluster, _) => {
            return Err(Error::at(
                path,
                "must not be set on a cluster-scoped object",
            ));
        }
        (_, "") => object.set(path, context.namespace()),
        (_, namespace) => {
            syntax::namespace(namespace).map_err(|problem| Error::at(path, problem))?;
        }
    }
    Ok(())
}

/// Checks field names and types where a schema is known. The environment policy depends on being
/// able to read workloads and volumes, so those are checked even in a chart's output.
fn check_fields(object: &Value, context: &Context<'_>, authored: bool) -> Result<()> {
    let (api_version, kind) = (object.text("apiVersion"), object.text("kind"));
    let is_policed = matches!(group_of(api_version), "" | "apps" | "batch" | "extensions")
        && (POD_KINDS.iter().any(|row| row.1 == kind) || kind.starts_with("PersistentVolume"));
    let classify = |error: Error| {
        error.each(|problem| {
            let is_unknown = problem.kind == ErrorKind::UnknownField;
            problem.kind = ErrorKind::Violation(if is_unknown {
                RefusalClass::Unclassified
            } else {
                RefusalClass::UnreadableObject
            });
        })
    };
    match schema::kubernetes_kind(api_version, kind) {
        Some(schema) if is_policed => schema.check_shape(object).map_err(classify),
        None if is_policed => Err(classify(Error::at(
            "apiVersion",
            format!("a {kind} of {api_version} cannot be read"),
        ))),
        _ if !authored => Ok(()),
        Some(schema) => schema.check_shape(object),
        None => {
            schema::builtin("CustomObject")?.check_shape(&object.only(&["metadata"]))?;
            let body = || object.without(&["apiVersion", "kind", "metadata", "status"]);
            context
                .kinds
                .schemas
                .get(&api_of(object))
                .map_or(Ok(()), |schema| schema.decode(&mut body()))
        }
    }
}
