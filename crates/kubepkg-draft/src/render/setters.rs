//! `apply-setters`: fills the fields that carry a `# kpt-set: PATTERN` comment.

use serde_json::Value;

use super::call::{Call, Outcome, Settings};

const MARKER: &str = "kpt-set:";

pub(super) fn apply(call: &mut Call) -> Outcome {
    let setters = call.pairs("/data")?;
    for item in &mut call.items {
        for (pointer, comment) in item
            .document
            .into_iter()
            .flat_map(|document| document.line_comments(MARKER))
        {
            if let (Some(pattern), Some(field)) = (
                comment.strip_prefix(MARKER),
                item.value.pointer_mut(&pointer),
            ) {
                set(field, pattern.trim(), &setters)
                    .map_err(|reason| format!("{}: {pointer}: {reason}", item.path))?;
            }
        }
    }
    Ok(())
}

fn set(field: &mut Value, pattern: &str, setters: &Settings) -> Outcome {
    let mut pieces = pattern.split("${");
    let start = pieces.next().unwrap_or_default();
    let slots: Vec<_> = pieces
        .map(|piece| piece.split_once('}'))
        .collect::<Option<_>>()
        .ok_or("the pattern has an unclosed ${")?;
    if !slots.iter().any(|(name, _)| setters.contains_key(*name)) {
        return Ok(());
    }
    // A setter that is not configured keeps its part of the current value.
    let current = field
        .as_str()
        .map_or_else(|| field.to_string(), str::to_owned);
    let mut unread = slots
        .last()
        .and_then(|(_, end)| current.strip_prefix(start)?.strip_suffix(end));
    let mut text = String::new();
    for (index, (name, after)) in slots.iter().enumerate().rev() {
        let split = unread.and_then(|unread| {
            if index == 0 {
                Some(("", unread))
            } else {
                unread.rsplit_once(slots[index - 1].1)
            }
        });
        unread = split.map(|(before, _)| before);
        let value = setters
            .get(*name)
            .map(String::as_str)
            .or(split.map(|(_, own)| own));
        text = [
            value.ok_or_else(|| format!("the setter {name} needs a value"))?,
            after,
            &text,
        ]
        .concat();
    }
    text.insert_str(0, start);
    *field = match (&*field, kubepkg_yaml::load(text.as_bytes())) {
        (Value::Array(_), Ok(Value::Null)) => Value::Array(Vec::new()),
        (Value::Array(_), Ok(typed @ Value::Array(_)))
        | (
            Value::Null | Value::Number(_) | Value::Bool(_),
            Ok(typed @ (Value::Number(_) | Value::Bool(_))),
        ) => typed,
        (Value::Array(_), _) => {
            return Err("the field is a list, so the value must be a YAML list".to_owned());
        }
        (Value::Object(_), _) => return Err("a setter cannot replace a mapping".to_owned()),
        _ => text.into(),
    };
    Ok(())
}
