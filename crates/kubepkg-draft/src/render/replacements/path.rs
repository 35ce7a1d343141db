//! Field paths such as `spec.containers.[name=web].args.0` and `metadata.labels.[example.org/team]`.

use serde_json::{Value, json};

use crate::render::call::Outcome;

pub(super) enum Step {
    /// A key, an index, or `*` for every item.
    Key(String),
    /// The items whose field has a value. Without a field, the items that are the value.
    Match(String, String),
}

impl Step {
    pub(super) fn parse(path: &str) -> Vec<Self> {
        let mut parts: Vec<String> = Vec::new();
        for part in path.trim_start_matches('.').split('.') {
            match parts.last_mut() {
                Some(open)
                    if open.ends_with('\\') || open.starts_with('[') && !open.ends_with(']') =>
                {
                    open.truncate(open.trim_end_matches('\\').len());
                    open.extend([".", part]);
                }
                _ => parts.push(part.to_owned()),
            }
        }
        let step = |part: &String| {
            let inner = part
                .strip_prefix('[')
                .and_then(|part| part.strip_suffix(']'));
            match inner.and_then(|inner| inner.split_once('=')) {
                Some((field, value)) => Self::Match(field.to_owned(), value.to_owned()),
                None => Self::Key(inner.unwrap_or(part).to_owned()),
            }
        };
        parts.iter().map(step).collect()
    }
}

/// The text of a scalar.
pub(super) fn plain(value: &Value) -> Option<String> {
    match value {
        Value::Array(_) | Value::Object(_) => None,
        Value::Null => Some(String::new()),
        Value::String(text) => Some(text.clone()),
        _ => Some(value.to_string()),
    }
}

/// Visits the fields at a path. A missing one is skipped, or starts as null with `create`.
pub(super) fn visit(
    value: &mut Value,
    steps: &[Step],
    create: bool,
    change: &mut dyn FnMut(&mut Value) -> Outcome,
) -> Outcome {
    let Some((step, rest)) = steps.split_first() else {
        return change(value);
    };
    if create && value.is_null() {
        *value = match step {
            Step::Key(key) if key != "0" && key != "*" => json!({}),
            _ => json!([]),
        };
    }
    let mut next = |value: &mut Value| visit(value, rest, create, change);
    match (step, value) {
        (Step::Key(key), Value::Object(fields)) if create => {
            next(fields.entry(key).or_insert(Value::Null))
        }
        (Step::Key(key), Value::Object(fields)) => fields.get_mut(key).map_or(Ok(()), next),
        (Step::Key(key), Value::Array(items)) if key == "*" => items.iter_mut().try_for_each(next),
        (Step::Key(key), Value::Array(items)) => {
            let index: usize = key
                .parse()
                .map_err(|_| format!("expected an index, * or [FIELD=VALUE] in place of {key}"))?;
            if create && index > items.len() {
                return Err(format!("index {index} is beyond the end of the list"));
            }
            items.extend((create && index == items.len()).then_some(Value::Null));
            items.get_mut(index).map_or(Ok(()), next)
        }
        (Step::Match(field, wanted), Value::Array(items)) => {
            let matches = |item: &Value| {
                plain(if field.is_empty() { item } else { &item[field] }).as_ref() == Some(wanted)
            };
            if create && !items.iter().any(matches) {
                items.push(if field.is_empty() {
                    json!(wanted)
                } else {
                    json!({ field: wanted })
                });
            }
            items
                .iter_mut()
                .filter(|item| matches(item))
                .try_for_each(next)
        }
        (_, Value::Null) => Ok(()),
        (Step::Key(key) | Step::Match(key, _), _) => {
            Err(format!("the value before {key} has the wrong type"))
        }
    }
}
