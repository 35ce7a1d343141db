//! The input of a built-in function: its configuration and the resources it may change.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use crate::resource::{Identity, items, text};
use crate::yaml::Document;

/// Annotation of a resource that is not meant for a cluster.
pub(crate) const LOCAL_CONFIG: &str = "config.kubernetes.io/local-config";
/// Name of the ConfigMap that holds the package's name.
pub(crate) const PACKAGE_CONTEXT: &str = "kptfile.kpt.dev";

/// A function fails with a reason for the user.
pub(super) type Outcome = Result<(), String>;
pub(super) type Settings = BTreeMap<String, String>;

#[derive(Clone)]
pub(super) struct Item<'a> {
    pub(super) path: String,
    /// The original, unless a function added the item.
    pub(super) document: Option<&'a Document<'a>>,
    /// The current value; null once removed.
    pub(super) value: Value,
    /// Whether a `configPath` names it.
    pub(super) is_config: bool,
}

impl Item<'_> {
    /// The original, if it still has the item's value.
    pub(super) fn unchanged(&self) -> Option<&Document<'_>> {
        self.document
            .filter(|document| document.value == self.value)
    }

    pub(super) fn spelled(&self) -> Value {
        self.unchanged()
            .map_or_else(|| self.value.clone(), Document::spelled)
    }
}

pub(super) struct Call<'a, 'd> {
    pub(super) config: Value,
    pub(super) items: Vec<&'a mut Item<'d>>,
    pub(super) kptfiles: Vec<&'a mut Item<'d>>,
}

pub(crate) fn is_resource(value: &Value) -> bool {
    value["apiVersion"].is_string() && value["kind"].is_string()
}

pub(crate) fn is_local_config(value: &Value) -> bool {
    let marked = value["metadata"]["annotations"].get(LOCAL_CONFIG);
    marked.is_some_and(|mark| *mark != "false" && *mark != false)
        || matches!(
            Identity::of(value).group,
            "fn.kpt.dev" | "kustomize.config.k8s.io"
        )
}

impl Call<'_, '_> {
    /// The `data` of a ConfigMap, or the mapping at `pointer` of the function's own kind of configuration.
    pub(super) fn pairs(&self, pointer: &str) -> Result<Settings, String> {
        let pointer = if self.config["kind"] == "ConfigMap" {
            "/data"
        } else {
            pointer
        };
        let pairs = match self.config.pointer(pointer) {
            Some(Value::Object(pairs)) => pairs,
            Some(Value::Null) => &Map::new(),
            _ => return Err(format!("the configuration needs a mapping at {pointer}")),
        };
        let is_envelope = |key: &str| {
            matches!(key, "apiVersion" | "kind" | "metadata") || key.starts_with("additional")
        };
        let pairs = pairs
            .iter()
            .filter(|(key, _)| !(pointer.is_empty() && is_envelope(key)));
        pairs
            .map(|(key, value)| match value {
                Value::String(value) => Ok((key.clone(), value.clone())),
                _ => Err(format!("the value of {key} must be a string; quote it")),
            })
            .collect()
    }

    /// Like [`pairs`](Self::pairs), for a function with a fixed set of settings. Empty values are left out.
    pub(super) fn settings(&self, pointer: &str, known: &[&str]) -> Result<Settings, String> {
        let mut settings = self.pairs(pointer)?;
        if let Some(key) = settings.keys().find(|key| !known.contains(&key.as_str())) {
            return Err(format!(
                "unknown setting {key}; the settings are [{}]",
                known.join(", ")
            ));
        }
        settings.retain(|_, value| !value.is_empty());
        Ok(settings)
    }

    /// The resources that are meant for a cluster, with the items of a `List` in its place.
    pub(super) fn deployed(&mut self) -> Vec<&mut Value> {
        let mut resources = Vec::new();
        for value in self
            .items
            .iter_mut()
            .map(|item| &mut item.value)
            .filter(|value| !is_local_config(value))
        {
            if value["kind"] == "List" {
                resources.extend(
                    value
                        .get_mut("items")
                        .and_then(Value::as_array_mut)
                        .into_iter()
                        .flatten(),
                );
            } else {
                resources.push(value);
            }
        }
        resources
    }

    /// Visits the fields that the configuration lists under `additional...Fields`.
    pub(super) fn visit_additional(&mut self, change: &mut dyn FnMut(&mut Value)) {
        let lists = self
            .config
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(key, _)| key.starts_with("additional"));
        for field in lists
            .flat_map(|(_, list)| items(list))
            .cloned()
            .collect::<Vec<_>>()
        {
            let mut path = text(&field["path"]).replace("[]", "");
            if field["create"] == true || field["create"] == "true" {
                path = path.replace('/', "+/") + "+";
            }
            for resource in self.deployed() {
                let Identity { group, kind, .. } = Identity::of(resource);
                let version = text(&resource["apiVersion"])
                    .rsplit('/')
                    .next()
                    .unwrap_or_default();
                let applies = [("group", group), ("version", version), ("kind", kind)]
                    .iter()
                    .all(|(key, actual)| field.get(key).is_none_or(|wanted| wanted == actual));
                if applies {
                    visit(resource, &path, change);
                }
            }
        }
    }
}

/// Visits the values at a path such as `spec/template/metadata+`. Lists are entered, and a step that ends with `+`
/// is created if it is missing and `change` gives it a value.
pub(super) fn visit(value: &mut Value, path: &str, change: &mut dyn FnMut(&mut Value)) {
    let (step, rest) = path.split_once('/').unwrap_or((path, ""));
    let key = step.trim_end_matches('+');
    if let Value::Array(items) = value {
        for item in items {
            visit(item, path, change);
        }
    } else if path.is_empty() {
        change(value);
    } else if let Some(field) = value.get_mut(key).filter(|field| !field.is_null()) {
        visit(field, rest, change);
    } else if key != step && (value.is_object() || value.is_null()) {
        let mut created = Value::Null;
        visit(&mut created, rest, change);
        if !created.is_null() {
            value[key] = created;
        }
    }
}

/// Visits every mapping below `value`, with the key that holds it or its list.
pub(super) fn visit_mappings(
    value: &mut Value,
    key: &str,
    change: &mut dyn FnMut(&str, &mut Map<String, Value>),
) {
    match value {
        Value::Array(items) => items
            .iter_mut()
            .for_each(|item| visit_mappings(item, key, change)),
        Value::Object(fields) => {
            change(key, fields);
            for (key, field) in fields {
                visit_mappings(field, key, change);
            }
        }
        _ => {}
    }
}
