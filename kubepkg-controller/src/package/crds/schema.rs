//! Compares two schemas of a CRD version, and finds the fields of an object that the change would break.
//!
//! Recursion is bounded by the JSON parser's nesting limit of 128.

use std::fmt;

use serde_json::Value;

/// A field that an object uses and the new schema removes or retypes.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Breakage {
    path: String,
    /// The old and the new type; `None` if the field is removed.
    types: Option<(String, String)>,
}

impl fmt::Display for Breakage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = self.path.trim_start_matches('.');
        match &self.types {
            None => write!(f, "remove field {path}"),
            Some((old, new)) => write!(f, "change the type of field {path} from {old} to {new}"),
        }
    }
}

/// Whether any object could be affected. If not, none needs to be listed. Null stands for a schema that accepts anything.
pub(super) fn may_break(old: &Value, new: &Value) -> bool {
    if new.is_null() || old == new {
        return false;
    }
    let named = [old, new]
        .into_iter()
        .filter_map(|schema| schema["properties"].as_object());
    // The empty key stands for every field that neither schema names.
    let mut keys = named
        .flat_map(|properties| properties.keys().map(String::as_str))
        .chain([""])
        .collect::<std::collections::BTreeSet<_>>()
        .into_iter();
    type_of(old) != type_of(new)
        || may_break(&old["items"], &new["items"])
        || keys.any(|key| {
            field(old, key).is_some_and(|old| field(new, key).is_none_or(|new| may_break(old, new)))
        })
}

/// The first field of a custom resource that the change would break.
pub(super) fn breakage(object: &Value, old: &Value, new: &Value) -> Option<Breakage> {
    walk(object, old, new, true)
}

fn walk(value: &Value, old: &Value, new: &Value, is_root: bool) -> Option<Breakage> {
    if new.is_null() || !fits(value, old) {
        return None;
    }
    if !fits(value, new) {
        return Some(Breakage {
            path: String::new(),
            types: Some((type_of(old).to_owned(), type_of(new).to_owned())),
        });
    }
    let below = |step: String, found: Breakage| Breakage {
        path: step + &found.path,
        ..found
    };
    let is_resource = is_root || new["x-kubernetes-embedded-resource"] == true;
    match value {
        Value::Array(items) => items.iter().enumerate().find_map(|(index, item)| {
            walk(item, &old["items"], &new["items"], false)
                .map(|found| below(format!("[{index}]"), found))
        }),
        Value::Object(fields) => fields.iter().find_map(|(key, value)| {
            if is_resource && matches!(key.as_str(), "apiVersion" | "kind" | "metadata") {
                return None;
            }
            let old = field(old, key)?;
            let found = match field(new, key) {
                Some(new) => walk(value, old, new, false)?,
                // The API server fills in defaults, so no user could take such a field out.
                None if is_default(value, old) => return None,
                None => Breakage {
                    path: String::new(),
                    types: None,
                },
            };
            Some(below(format!(".{key}"), found))
        }),
        _ => None,
    }
}

/// Whether the value is the schema's default, with the defaults of its own fields filled in.
fn is_default(value: &Value, schema: &Value) -> bool {
    match (value, &schema["default"]) {
        (Value::Object(fields), Value::Object(default)) => fields.iter().all(|(key, value)| {
            default.get(key) == Some(value) || is_default(value, &schema["properties"][key])
        }),
        (value, default) => value == default,
    }
}

/// The schema of a field; `None` if the API server prunes it.
fn field<'a>(schema: &'a Value, key: &str) -> Option<&'a Value> {
    let additional = &schema["additionalProperties"];
    let keeps_unknown = schema.is_null()
        || *additional == true
        || schema["x-kubernetes-preserve-unknown-fields"] == true;
    schema["properties"]
        .get(key)
        .or(additional.is_object().then_some(additional))
        .or(keeps_unknown.then_some(&Value::Null))
}

fn type_of(schema: &Value) -> &str {
    if schema["x-kubernetes-int-or-string"] == true {
        return "int-or-string";
    }
    schema["type"].as_str().unwrap_or("any")
}

fn fits(value: &Value, schema: &Value) -> bool {
    match (value, type_of(schema)) {
        (Value::Null, _)
        | (_, "any")
        | (Value::Bool(_), "boolean")
        | (Value::Number(_), "number")
        | (Value::String(_), "string" | "int-or-string")
        | (Value::Array(_), "array")
        | (Value::Object(_), "object") => true,
        (Value::Number(number), "integer" | "int-or-string") => !number.is_f64(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn object(properties: &Value) -> Value {
        json!({ "type": "object", "properties": properties })
    }

    #[test]
    fn only_fields_that_an_object_uses_break() {
        let with = |kind: &str| object(&json!({ "size": { "type": kind } }));
        let (sized, empty) = (with("integer"), object(&json!({})));
        let open = json!({ "type": "object", "x-kubernetes-preserve-unknown-fields": true });
        let list = |items: &Value| json!({ "type": "array", "items": items });
        let map = |values: &Value| json!({ "type": "object", "additionalProperties": values });
        let defaulted = object(&json!({ "size": { "type": "integer", "default": 3 } }));
        let either = object(&json!({ "size": { "x-kubernetes-int-or-string": true } }));
        let used = json!({ "size": 3 });
        for (old, new, spec, expected) in [
            (&sized, &empty, &used, "remove field spec.size"),
            (&sized, &empty, &json!({}), ""),
            (&sized, &open, &used, ""),
            (&open, &empty, &used, "remove field spec.size"),
            (&open, &sized, &used, ""),
            (
                &sized,
                &with("string"),
                &used,
                "change the type of field spec.size from integer to string",
            ),
            (&sized, &with("number"), &used, ""),
            (&sized, &either, &used, ""),
            (&defaulted, &empty, &used, ""),
            (
                &defaulted,
                &empty,
                &json!({ "size": 4 }),
                "remove field spec.size",
            ),
            (
                &list(&sized),
                &list(&empty),
                &json!([{}, used]),
                "remove field spec[1].size",
            ),
            (
                &map(&sized),
                &map(&empty),
                &json!({ "a": used }),
                "remove field spec.a.size",
            ),
        ] {
            let old = object(&json!({ "kind": { "type": "string" }, "spec": old }));
            let new = object(&json!({ "spec": new }));
            let found = breakage(&json!({ "kind": "Box", "spec": spec }), &old, &new);
            assert_eq!(
                found.map(|found| found.to_string()).unwrap_or_default(),
                expected
            );
            assert!(
                expected.is_empty()
                    || may_break(&old["properties"]["spec"], &new["properties"]["spec"])
            );
        }
    }

    #[test]
    fn added_fields_and_descriptions_need_no_objects_listed() {
        let old = object(&json!({ "a": { "type": "string" } }));
        let new = object(
            &json!({ "a": { "type": "string", "description": "A." }, "b": { "type": "string" } }),
        );
        assert!(!may_break(&old, &new));
    }
}
