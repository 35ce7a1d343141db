//! Selects the resources of a replacement by identity, labels and annotations.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use crate::resource::{Identity, text};

#[derive(Deserialize)]
#[serde(try_from = "BTreeMap<String, String>")]
pub(super) struct Selector(Vec<Requirement>);

struct Requirement {
    /// The map in `metadata` that has the key, unless the key is a part of the identity.
    map: Option<&'static str>,
    key: String,
    /// Empty if the key only has to exist.
    values: Vec<String>,
    is_negated: bool,
}

impl TryFrom<BTreeMap<String, String>> for Selector {
    type Error = String;

    fn try_from(fields: BTreeMap<String, String>) -> Result<Self, String> {
        let mut requirements = Vec::new();
        for (key, value) in fields.into_iter().filter(|(_, value)| !value.is_empty()) {
            match key.as_str() {
                "apiVersion" | "group" | "version" | "kind" | "name" | "namespace" => {
                    requirements.push(Requirement {
                        map: None,
                        key,
                        values: vec![value],
                        is_negated: false,
                    });
                }
                "labelSelector" => requirements.extend(parse("labels", &value)?),
                "annotationSelector" => requirements.extend(parse("annotations", &value)?),
                _ => return Err(format!("unknown field `{key}`")),
            }
        }
        Ok(Self(requirements))
    }
}

/// Reads a Kubernetes label selector.
fn parse(map: &'static str, selector: &str) -> Result<Vec<Requirement>, String> {
    let mut is_in_set = false;
    let terms = selector.split(|c| {
        is_in_set = c == '(' || is_in_set && c != ')';
        c == ',' && !is_in_set
    });
    let requirement = |term: &str| {
        let operators = [
            ("!=", true),
            ("==", false),
            ("=", false),
            (" notin", true),
            (" in", false),
        ];
        let split = operators
            .iter()
            .find_map(|(operator, is_negated)| Some((term.split_once(operator)?, *is_negated)));
        let (key, values, is_negated) = match split {
            Some(((key, values), is_negated)) => {
                let values = values.trim_matches([' ', '(', ')']).split(',');
                (
                    key.trim(),
                    values.map(|value| value.trim().to_owned()).collect(),
                    is_negated,
                )
            }
            None => (
                term.trim_start_matches('!'),
                Vec::new(),
                term.starts_with('!'),
            ),
        };
        if key.is_empty() || key.contains(|c: char| !c.is_alphanumeric() && !"-_./".contains(c)) {
            return Err(format!("invalid selector {selector:?}"));
        }
        Ok(Requirement {
            map: Some(map),
            key: key.to_owned(),
            values,
            is_negated,
        })
    };
    terms.map(str::trim).map(requirement).collect()
}

impl Selector {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn matches(&self, resource: &Value) -> bool {
        let identity = Identity::of(resource);
        self.0.iter().all(
            |Requirement {
                 map,
                 key,
                 values,
                 is_negated,
             }| {
                let actual = match (map, key.as_str()) {
                    (Some(map), _) => resource["metadata"][map][key].as_str(),
                    (_, "group") => Some(identity.group),
                    (_, "version") => text(&resource["apiVersion"]).rsplit('/').next(),
                    (_, "name") => Some(&*identity.name),
                    (_, "namespace") => resource["metadata"][key].as_str().or(Some("default")),
                    _ => resource[key].as_str(),
                };
                *is_negated
                    != actual.is_some_and(|actual| {
                        values.is_empty() || values.iter().any(|value| value == actual)
                    })
            },
        )
    }
}
