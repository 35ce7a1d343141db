//! Making a recipe's `values` the defaults of a chart, with the effect that they would have as `helm --values`.
//!
//! The text of `values.yaml` is edited in place, because its comments are the chart's documentation. Content digests
//! depend on every byte that this module writes.

use std::fmt::Write as _;

use kubepkg_helm::Chart;
use kubepkg_source::tree::Tree;
use serde_json::{Map, Value, json};

use crate::assemble::{self, CHART_FILE, VALUES_FILE};
use crate::error::Cause;

type Values = Map<String, Value>;

/// Merges `values` over the defaults. A null removes its key, also from the defaults of subcharts.
pub(crate) fn apply(files: &mut Tree, values: &Values) -> Result<(), Cause> {
    if values.is_empty() {
        return Ok(());
    }
    let text = files.get(VALUES_FILE).cloned().unwrap_or_default();
    let old =
        kubepkg_yaml::load_values(&text).map_err(|error| format!("{VALUES_FILE}: {error}"))?;
    let mut new = old.clone();
    merge(&mut new, values);
    if !nulls(values).is_empty() {
        remove_from_subcharts(files, &nulls(values), &mut new)?;
    }
    if new != old {
        let text = rewrite(&String::from_utf8_lossy(&text), &old, &new)?;
        files.insert(VALUES_FILE, text)?;
    }
    Ok(())
}

fn merge(into: &mut Values, from: &Values) {
    for (key, value) in from {
        match (into.get_mut(key), value) {
            (_, Value::Null) => drop(into.remove(key)),
            (Some(Value::Object(old)), Value::Object(new)) => merge(old, new),
            (_, Value::Object(new)) => {
                let mut map = Values::new();
                merge(&mut map, new);
                if new.is_empty() || !map.is_empty() {
                    into.insert(key.clone(), map.into());
                }
            }
            _ => drop(into.insert(key.clone(), value.clone())),
        }
    }
}

/// Only the nulls of `values`.
pub(crate) fn nulls(values: &Values) -> Values {
    let kept = values.iter().filter_map(|(key, value)| match value {
        Value::Null => Some((key.clone(), Value::Null)),
        Value::Object(inner) => {
            let inner = nulls(inner);
            (!inner.is_empty()).then(|| (key.clone(), inner.into()))
        }
        _ => None,
    });
    kept.collect()
}

/// The keys under which a chart passes values to one of its subcharts.
pub(crate) fn keys_of<'a>(chart: &'a Chart, subchart: &'a str) -> Vec<&'a str> {
    let listed = chart.metadata.dependencies.iter().flatten();
    let mut keys: Vec<_> = listed
        .filter(|listed| listed.name == subchart)
        .map(|listed| match listed.alias.as_str() {
            "" => subchart,
            alias => alias,
        })
        .collect();
    keys.extend(keys.is_empty().then_some(subchart));
    keys
}

fn remove_from_subcharts(files: &mut Tree, nulls: &Values, own: &mut Values) -> Result<(), Cause> {
    let chart = assemble::load(files)?;
    for (path, mut subchart) in subcharts(files)? {
        let loaded = assemble::load(&subchart)?;
        let keys = keys_of(&chart, loaded.name());
        let mut removed = Values::new();
        for inner in keys.iter().filter_map(|key| nulls.get(*key)?.as_object()) {
            kubepkg_yaml::merge(&mut removed, inner.clone());
        }
        let before = subchart.clone();
        apply(&mut subchart, &removed)?;
        if subchart == before {
            continue;
        }
        // The other aliases of the subchart get the removed defaults from the parent.
        let defaults = crate::contents::default_values(&loaded);
        for key in keys {
            let mut kept = selected(&defaults, &removed);
            if let Some(Value::Object(inner)) = nulls.get(key) {
                merge(&mut kept, inner);
            }
            kept = selected(&kept.into(), &removed);
            if !kept.is_empty() {
                let set = own.get(key).and_then(Value::as_object).cloned();
                kubepkg_yaml::merge(&mut kept, set.unwrap_or_default());
                own.insert(key.to_owned(), kept.into());
            }
        }
        // Left unpacked: compressed bytes would make the digest depend on the compressor.
        let directory = path.trim_end_matches(".tgz");
        let prefix = format!("{directory}/");
        let stale: Vec<_> = files.iter().map(|(file, _)| file.to_owned()).collect();
        for file in stale {
            if file == path || file.starts_with(&prefix) {
                files.remove(&file);
            }
        }
        files.graft(directory, &subchart)?;
    }
    Ok(())
}

/// The parts of `values` at the places of the nulls.
fn selected(values: &Value, nulls: &Values) -> Values {
    let found = nulls.iter().filter_map(|(key, place)| {
        let value = values.get(key)?;
        let Some(inner) = place.as_object() else {
            return Some((key.clone(), value.clone()));
        };
        let inner = selected(value, inner);
        (!inner.is_empty()).then(|| (key.clone(), inner.into()))
    });
    found.collect()
}

/// The directories and archives in `charts/`. Helm ignores those that start with `_` or `.`.
fn subcharts(files: &Tree) -> Result<Vec<(String, Tree)>, Cause> {
    let mut found = Vec::new();
    for (path, content) in files.iter() {
        match path.split('/').collect::<Vec<_>>()[..] {
            ["charts", name, ..] if name.starts_with(['_', '.']) => {}
            ["charts", name, CHART_FILE] => {
                let directory = format!("charts/{name}");
                found.push((directory.clone(), files.subtree(&directory)?));
            }
            ["charts", name] if name.strip_suffix(".tgz").is_some() => {
                found.push((path.to_owned(), assemble::unpack_chart(content)?));
            }
            _ => {}
        }
    }
    Ok(found)
}

/// The text that means `new`. If an edit in place does not, as with anchors, the old text follows as a comment.
fn rewrite(text: &str, old: &Values, new: &Values) -> Result<String, Cause> {
    let lines: Vec<_> = text.trim_start_matches('\u{feff}').lines().collect();
    let mut edited = String::new();
    edit(&lines, old, new, &mut edited)?;
    let mut text = kubepkg_yaml::to_yaml(&new.clone().into())?;
    // Both are read back, because Helm reads every number as a float.
    let expected = kubepkg_yaml::load_values(text.as_bytes())?;
    if kubepkg_yaml::load_values(edited.as_bytes()).is_ok_and(|read| read == expected) {
        return Ok(edited);
    }
    text += "\n# The upstream values.yaml:\n";
    for line in lines {
        writeln!(text, "{}", format!("# {line}").trim_end())?;
    }
    Ok(text)
}

fn indent(line: &str) -> usize {
    line.len() - line.trim_start_matches(' ').len()
}

fn has_data(line: &str) -> bool {
    !(line.trim().is_empty() || line.trim_start().starts_with('#') || line.trim_end() == "---")
}

/// Writes the lines of a block mapping, changed from `old` to `new`.
fn edit(lines: &[&str], old: &Values, new: &Values, out: &mut String) -> Result<(), Cause> {
    let depth = lines.iter().find(|line| has_data(line));
    let depth = depth.map_or(0, |line| indent(line));
    let is_key = |line: &str| {
        has_data(line) && indent(line) == depth && line.split_whitespace().next() != Some("-")
    };
    let emit = |key: &str, value: &Value, out: &mut String| -> Result<(), Cause> {
        for line in kubepkg_yaml::to_yaml(&json!({ key: value }))?.lines() {
            writeln!(out, "{:depth$}{line}", "")?;
        }
        Ok(())
    };
    let mut rest = lines;
    while let [first, others @ ..] = rest {
        let next = others.iter().position(|line| is_key(line));
        let body = &others[..next.unwrap_or(others.len())];
        let last = body.iter().rposition(|line| has_data(line));
        let body = &body[..last.filter(|_| is_key(first)).map_or(0, |at| at + 1)];
        rest = &others[body.len()..];
        let changed = old.iter().find_map(|(key, value)| {
            let spellings = [
                format!("{key}:"),
                format!("\"{key}\":"),
                format!("'{key}':"),
            ];
            let after = spellings
                .iter()
                .find_map(|spelling| first.trim_start().strip_prefix(spelling))?;
            (is_key(first) && new.get(key) != Some(value)).then_some((key, value, after))
        });
        let Some((key, value, after)) = changed else {
            for line in std::iter::once(first).chain(body) {
                writeln!(out, "{line}")?;
            }
            continue;
        };
        if let (Value::Object(old), Some(Value::Object(new))) = (value, new.get(key))
            && !new.is_empty()
            && !has_data(after)
        {
            writeln!(out, "{first}")?;
            edit(body, old, new, out)?;
            continue;
        }
        // A `#` in a string is no comment.
        let beside = after.find(" #").map(|at| &after[at..]);
        let comments = beside.into_iter().chain(body.iter().copied());
        for comment in comments.map(str::trim).filter(|line| line.starts_with('#')) {
            if !value.as_str().is_some_and(|text| text.contains('#')) {
                writeln!(out, "{:depth$}{comment}", "")?;
            }
        }
        new.get(key).map_or(Ok(()), |value| emit(key, value, out))?;
    }
    let mut added = new.iter().filter(|(key, _)| !old.contains_key(*key));
    added.try_for_each(|(key, value)| emit(key, value, out))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn applied(text: &str, values: &Value) -> String {
        let mut files = Tree::default();
        let metadata = "apiVersion: v2\nname: a\nversion: 1.0.0\n";
        files.insert(CHART_FILE, metadata).unwrap();
        files.insert(VALUES_FILE, text.to_owned()).unwrap();
        apply(&mut files, values.as_object().unwrap()).unwrap();
        String::from_utf8(files.get(VALUES_FILE).unwrap().to_vec()).unwrap()
    }

    #[test]
    fn only_changed_entries_are_written_anew() {
        let text = "\u{feff}---\r\n# A\r\na: 1 # one\r\nm:\r\n    # L\r\n    l:\r\n    - x\r\n    k: 'v'\r\n\r\n# G\r\ngone: 1\r\ne: {}\r\n";
        let values = json!({"a": 2, "m": {"l": ["z"], "new": "1.10"}, "gone": null, "e": {"f": 1}});
        assert_eq!(
            applied(text, &values),
            "---\n# A\n# one\na: 2\nm:\n    # L\n    l:\n    - z\n    k: 'v'\n    new: \"1.10\"\n\n# G\ne:\n  f: 1\n"
        );
    }

    #[test]
    fn a_changed_anchor_does_not_change_its_aliases() {
        let text = applied("# Doc\na: &x 1\nb: *x\n", &json!({"a": 2}));
        assert!(text.starts_with("a: 2\nb: 1\n") && text.contains("# Doc"));
    }
}
