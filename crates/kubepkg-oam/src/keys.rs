//! Loads YAML with mapping keys as they were typed. kubectl reads the key `on` as `true` and `010` as `8`.

use std::collections::BTreeSet;

use kubepkg_yaml::{Limits, YamlError, load_spanned, load_strict_with};
use serde_json::Value;

use crate::json::Json;

/// Keys with one meaning, such as `on` and `yes`, hide each other and are found one per round.
/// Any that remain are reported as duplicates.
const MAX_ROUNDS: usize = 12;

pub(crate) fn load(text: &[u8], limits: &Limits) -> Result<Value, YamlError> {
    let loaded = load_strict_with(text, limits);
    let is_affected = match &loaded {
        Ok(value) => has_converted_key(value),
        Err(error) => matches!(error, YamlError::DuplicateKeys(_)),
    };
    if !is_affected {
        return loaded;
    }
    let mut text = String::from_utf8_lossy(text).into_owned();
    for _ in 0..MAX_ROUNDS {
        let quoted = quote_keys(&text, limits)?;
        if quoted == text {
            break;
        }
        text = quoted;
    }
    load_strict_with(text.as_bytes(), limits)
}

fn may_be_converted(key: &str) -> bool {
    matches!(key, "true" | "false" | ".inf" | "-.inf" | ".nan") || key.parse::<f64>().is_ok()
}

fn has_converted_key(value: &Value) -> bool {
    value.items("").iter().any(has_converted_key)
        || value
            .entries("")
            .any(|(key, member)| may_be_converted(key) || has_converted_key(member))
}

fn quote_keys(text: &str, limits: &Limits) -> Result<String, YamlError> {
    let starts: BTreeSet<_> = load_spanned(text.as_bytes(), 1, limits)?
        .iter()
        .filter(|(pointer, _)| pointer.rsplit('/').next().is_some_and(may_be_converted))
        .filter_map(|(_, span)| span.key.map(|at| (at.line, at.column)))
        .collect();
    let (mut quoted, mut is_open) = (String::with_capacity(text.len()), false);
    let lines = text.split_inclusive(['\n', '\u{85}', '\u{2028}', '\u{2029}']);
    for (line, content) in (1..).zip(lines) {
        for (column, c) in (1..).zip(content.chars()) {
            let is_word = c.is_ascii_alphanumeric() || "+-._".contains(c);
            let is_key = is_word && (is_open || starts.contains(&(line, column)));
            quoted.extend((is_key != is_open).then_some('"'));
            quoted.push(c);
            is_open = is_key;
        }
    }
    Ok(quoted)
}
