//! Passes resources to a [`Function`] and finds the document that each result belongs to.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::call::{Call, Item, is_resource, visit};
use crate::files::check_path;
use crate::function::{Function, ResourceList};
use crate::kptfile::{is_kptfile, remove};
use crate::resource::{Identity, text};
use crate::yaml::is_yaml;

/// Each annotation has a current and an older name, and a function may change either.
const PATH: [&str; 2] = [
    "internal.config.kubernetes.io/path",
    "config.kubernetes.io/path",
];
const INDEX: [&str; 2] = [
    "internal.config.kubernetes.io/index",
    "config.kubernetes.io/index",
];
const ID: [&str; 2] = ["internal.config.kubernetes.io/id", "config.k8s.io/id"];

/// Updates the items of `call`, which are in the directory `prefix`, and returns the new ones.
pub(super) fn run<'d>(
    function: &dyn Function,
    call: Call<'_, 'd>,
    prefix: &str,
) -> Result<Vec<Item<'d>>, String> {
    let mut items: Vec<_> = call.kptfiles.into_iter().chain(call.items).collect();
    let mut list = ResourceList::new(annotated(&items, prefix), call.config);
    function
        .run(&mut list)
        .map_err(|error| match error.source() {
            Some(cause) => format!("{error}: {cause}"),
            None => error.to_string(),
        })?;
    // A generated resource replaces the one of an earlier run.
    let key = |value: &Value| {
        (
            Identity::of(value).group.to_owned(),
            Identity::of(value).to_string(),
        )
    };
    let known: BTreeMap<_, _> = items
        .iter()
        .enumerate()
        .map(|(id, item)| ((item.path.clone(), key(&item.value)), id))
        .collect();
    let (mut results, mut added) = (BTreeMap::new(), Vec::new());
    for mut value in list.items {
        if !is_resource(&value) {
            return Err("it returned an item without apiVersion and kind".to_owned());
        }
        let id = text(&value["metadata"]["annotations"][ID[0]])
            .parse::<usize>()
            .ok()
            .filter(|id| *id < items.len());
        let path = [
            prefix,
            &file_of(&value, id.map(|id| &items[id].path[prefix.len()..])),
        ]
        .concat();
        let id = id
            .filter(|id| items[*id].path == path && !results.contains_key(id))
            .or_else(|| known.get(&(path.clone(), key(&value))).copied());
        remove_annotations(&mut value, id.map_or(&Value::Null, |id| &items[id].value));
        if let Some(id) = id {
            results.insert(id, value);
        } else if is_yaml(&path) && check_path(&path).is_ok() {
            added.push(Item {
                path,
                document: None,
                value,
                is_config: false,
            });
        } else {
            return Err(format!("{path:?} is not a YAML file inside the package"));
        }
    }
    for (id, item) in items.iter_mut().enumerate() {
        match results.remove(&id) {
            None if item.is_config || is_kptfile(&item.path) => {}
            result => item.value = result.unwrap_or_default(),
        }
    }
    Ok(added)
}

fn annotated(items: &[&mut Item], prefix: &str) -> Vec<Value> {
    let mut counts = BTreeMap::new();
    let annotate = |(id, item): (usize, &&mut Item)| {
        let index = *counts
            .entry(item.path.clone())
            .and_modify(|count| *count += 1)
            .or_insert(0);
        let mut value = item.value.clone();
        visit(&mut value, "metadata+/annotations+", &mut |map| {
            for (keys, text) in [
                (PATH, &item.path[prefix.len()..]),
                (INDEX, &index.to_string()),
                (ID, &id.to_string()),
            ] {
                if map.is_object() || map.is_null() {
                    for key in keys {
                        map[key] = text.into();
                    }
                }
            }
        });
        value
    };
    items.iter().enumerate().map(annotate).collect()
}

fn file_of(value: &Value, original: Option<&str>) -> String {
    let mut stated = PATH
        .iter()
        .filter_map(|key| value["metadata"]["annotations"][key].as_str());
    if let Some(path) = stated.find(|path| Some(*path) != original).or(original) {
        return path.to_owned();
    }
    let Identity {
        kind,
        namespace,
        name,
        ..
    } = Identity::of(value);
    let path = format!("{namespace}/{}_{name}.yaml", kind.to_lowercase());
    path.trim_start_matches('/').to_owned()
}

/// Restores what [`annotated`] changed.
fn remove_annotations(value: &mut Value, original: &Value) {
    let mut restore = |parent: &str, key: &str, only_if_empty: bool| {
        let map = value.pointer_mut(parent).filter(|map| map.is_object());
        if let Some(map) = map.filter(|map| !only_if_empty || map[key] == json!({})) {
            match original.pointer(parent).and_then(|map| map.get(key)) {
                Some(Value::Object(_)) => {}
                Some(old) => map[key] = old.clone(),
                None => remove(map, key),
            }
        }
    };
    for key in [PATH, INDEX, ID].concat() {
        restore("/metadata/annotations", key, false);
    }
    restore("/metadata", "annotations", true);
    restore("", "metadata", true);
}
