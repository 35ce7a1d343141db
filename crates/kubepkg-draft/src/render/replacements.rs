//! `apply-replacements`: copies a field of one resource to fields of others, as kustomize's `replacements` do.

mod path;
mod selector;

use serde::Deserialize;
use serde_json::Value;

use super::call::{Call, Item, Outcome};
use crate::files::MAX_BYTES;
use crate::yaml::MAX_DEPTH;
use path::{Step, plain};
use selector::Selector;

const DEFAULT_FIELD: &str = "metadata.name";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Replacement {
    source: Source,
    targets: Vec<Target>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Source {
    #[serde(flatten)]
    select: Selector,
    field_path: Option<String>,
    #[serde(default)]
    options: Options,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Target {
    select: Selector,
    #[serde(default)]
    reject: Vec<Selector>,
    #[serde(default)]
    field_paths: Vec<String>,
    #[serde(default)]
    options: Options,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Options {
    delimiter: String,
    #[serde(deserialize_with = "typed")]
    index: isize,
    #[serde(deserialize_with = "typed")]
    create: bool,
}

/// The configuration has numbers and booleans as text.
fn typed<'de, D: serde::Deserializer<'de>, T: serde::de::DeserializeOwned>(
    input: D,
) -> Result<T, D::Error> {
    let value = kubepkg_yaml::load(
        plain(&Value::deserialize(input)?)
            .unwrap_or_default()
            .as_bytes(),
    );
    T::deserialize(value.unwrap_or_default()).map_err(serde::de::Error::custom)
}

pub(super) fn apply(call: &mut Call) -> Outcome {
    let replacements = call.config["replacements"]
        .as_array()
        .ok_or("configPath must name an ApplyReplacements with a list of replacements")?;
    call.items.append(&mut call.kptfiles);
    let mut budget = MAX_BYTES / 16;
    for (index, replacement) in replacements.iter().enumerate() {
        Replacement::deserialize(replacement)
            .map_err(|error| error.to_string())
            .and_then(|replacement| replacement.apply(&mut call.items, &mut budget))
            .map_err(|reason| format!("replacements[{index}]: {reason}"))?;
    }
    Ok(())
}

impl Replacement {
    fn apply(mut self, items: &mut [&mut Item], budget: &mut usize) -> Outcome {
        let (value, text) = self.source.read(items)?;
        let size = value.to_string().len();
        for target in &mut self.targets {
            if target.field_paths.is_empty() {
                target.field_paths.push(DEFAULT_FIELD.to_owned());
            }
            for item in items.iter_mut().filter(|item| target.selects(&item.value)) {
                for field in &target.field_paths {
                    let steps = Step::parse(field);
                    if steps.len() + depth(&value) > MAX_DEPTH {
                        return Err(format!("the result has more than {MAX_DEPTH} levels"));
                    }
                    path::visit(
                        &mut item.value,
                        &steps,
                        target.options.create,
                        &mut |slot| {
                            *budget = budget
                                .checked_sub(size)
                                .ok_or("the replacements copy more than 4 MiB")?;
                            target.options.write(slot, &value, text.as_deref())
                        },
                    )
                    .map_err(|reason| format!("{}: {field}: {reason}", item.path))?;
                }
            }
        }
        Ok(())
    }
}

impl Source {
    /// The value and, for a scalar, its text.
    fn read(&self, items: &[&mut Item]) -> Result<(Value, Option<String>), String> {
        let selected: Vec<_> = items
            .iter()
            .filter(|item| self.select.matches(&item.value))
            .collect();
        let [item] = selected[..] else {
            return Err(format!(
                "the source must select one resource, but selects {}",
                selected.len()
            ));
        };
        let field = self.field_path.as_deref().unwrap_or(DEFAULT_FIELD);
        let read = |mut resource| {
            let mut found = None;
            path::visit(&mut resource, &Step::parse(field), false, &mut |value| {
                found.get_or_insert(value.take());
                Ok(())
            })?;
            found
                .filter(|value| !value.is_null())
                .ok_or_else(|| format!("the source in {} has no field {field}", item.path))
        };
        let text = plain(&read(item.spelled())?);
        let Options {
            delimiter, index, ..
        } = &self.options;
        if delimiter.is_empty() {
            return Ok((read(item.value.clone())?, text));
        }
        let part = text
            .as_ref()
            .and_then(|text| text.split(delimiter).nth(usize::try_from(*index).ok()?));
        let part =
            part.ok_or_else(|| format!("the source field {field} has no part with index {index}"))?;
        Ok((part.into(), Some(part.to_owned())))
    }
}

impl Target {
    fn selects(&self, resource: &Value) -> bool {
        self.select.matches(resource)
            && !self
                .reject
                .iter()
                .any(|reject| !reject.is_empty() && reject.matches(resource))
    }
}

impl Options {
    /// A scalar keeps its type where the text allows it.
    fn write(&self, slot: &mut Value, value: &Value, text: Option<&str>) -> Outcome {
        let text = match (text, plain(slot)) {
            (Some(text), Some(old)) if !self.delimiter.is_empty() => {
                let mut parts: Vec<_> = old.split(&self.delimiter).collect();
                match usize::try_from(self.index) {
                    Err(_) => parts.insert(0, text),
                    Ok(index) if index < parts.len() => parts[index] = text,
                    Ok(_) => parts.push(text),
                }
                parts.join(&self.delimiter)
            }
            _ if !self.delimiter.is_empty() => {
                return Err("delimiter applies only to scalars".to_owned());
            }
            (Some(text), Some(_)) if !slot.is_null() => text.to_owned(),
            _ => {
                slot.clone_from(value);
                return Ok(());
            }
        };
        *slot = match (&*slot, serde_json::from_str(&text)) {
            (Value::Number(_), Ok(typed @ Value::Number(_)))
            | (Value::Bool(_), Ok(typed @ Value::Bool(_))) => typed,
            _ => text.into(),
        };
        Ok(())
    }
}

fn depth(value: &Value) -> usize {
    let deepest = match value {
        Value::Array(items) => items.iter().map(depth).max(),
        Value::Object(fields) => fields.values().map(depth).max(),
        _ => None,
    };
    deepest.map_or(0, |depth| depth + 1)
}
