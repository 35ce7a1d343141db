//! Parameters of an application template.
//!
//! `${name}` is substituted in parsed values, never in text, so a value cannot add YAML structure.
//! Keys are not substituted, and substituted values are not scanned again. `$${name}` is the text `${name}`.

use std::collections::BTreeMap;

use serde_json::Value;

use super::envelope;
use crate::error::{Error, Result, suggestion};
use crate::format::Format;
use crate::json::{Json, child, plain, type_name};
use crate::source::Source;

/// The parameters that a `Package` document (`kurel.yaml`) declares, and the values supplied so far.
#[derive(Clone, Debug)]
pub struct Parameters {
    source: Source,
    declarations: Vec<Value>,
    supplied: BTreeMap<String, Value>,
}

impl Parameters {
    /// Reads a `Package` document.
    ///
    /// # Errors
    /// The document is invalid, or a default does not have its parameter's type.
    pub fn parse(package: &Source) -> Result<Self> {
        let (source, package) = envelope::read(package, "Package")?;
        let (mut declarations, mut errors) =
            (package.items("spec.parameters").to_vec(), Error::default());
        for (index, declaration) in declarations.iter_mut().enumerate() {
            let is_scalar = !matches!(declaration.text("type"), "array" | "object");
            let is_template = is_scalar && placeholder(declaration.text("default")).is_some();
            if declaration.has("default") && !is_template {
                let path = format!("spec.parameters[{index}].default");
                let default = errors.collect(coerce_written(
                    declaration,
                    &declaration["default"],
                    &source,
                    &path,
                ));
                declaration.set("default", default);
            }
        }
        source.locate(errors).or(Self {
            source,
            declarations,
            supplied: BTreeMap::new(),
        })
    }

    /// Supplies the values of a file, replacing earlier ones.
    ///
    /// # Errors
    /// The file is not a mapping, or has an undeclared parameter or a value of the wrong type.
    pub fn add_values(&mut self, values: &Source) -> Result<()> {
        let Some((source, values)) = values.optional_document()? else {
            return Ok(());
        };
        let mut errors = Error::default();
        if !values.is_object() {
            errors.add(
                "",
                format!(
                    "expected a mapping of parameter names, got {}",
                    type_name(&values)
                ),
            );
        }
        for (name, value) in values.entries("") {
            let declaration = self.declaration(name).map_err(|error| error.on_key(name));
            let value = declaration.and_then(|declaration| {
                coerce_written(declaration, value, &source, &child("", name))
            });
            self.supplied
                .extend(errors.collect(value).map(|value| (name.clone(), value)));
        }
        source.locate(errors).or(())
    }

    /// Supplies one value, replacing an earlier one. Text is converted to a declared integer or boolean.
    ///
    /// # Errors
    /// The parameter is not declared, or the value does not have its type.
    pub fn set(&mut self, name: &str, value: impl Into<Value>) -> Result<()> {
        let value = coerce(self.declaration(name)?, value.into())?;
        self.supplied.insert(name.to_owned(), value);
        Ok(())
    }

    fn declaration(&self, name: &str) -> Result<&Value> {
        self.declarations
            .iter()
            .find(|declaration| declaration["name"] == name)
            .ok_or_else(|| {
                let nearest = suggestion(
                    name,
                    self.declarations
                        .iter()
                        .map(|declaration| declaration.text("name")),
                );
                Error::new(format!(
                    "parameter {name:?} is not declared in {}{nearest}",
                    self.source.name()
                ))
            })
    }

    /// Substitutes the parameters in a parsed template.
    pub(crate) fn apply(&self, template: &mut Value) -> Result<()> {
        let mut scope = Scope {
            parameters: self,
            values: BTreeMap::new(),
            budget: Source::MAX_BYTES,
            if_unset: "only earlier parameters may be referenced in defaults",
        };
        let mut errors = Error::default();
        for (index, declaration) in self.declarations.iter().enumerate() {
            errors.collect(
                scope
                    .define(declaration)
                    .map_err(|error| error.under(&format!("spec.parameters[{index}]"))),
            );
        }
        self.source.locate(errors).or(())?;
        scope.if_unset = "set it with --values or --set";
        scope.substitute(template)
    }
}

struct Scope<'a> {
    parameters: &'a Parameters,
    /// Each value with its size in bytes.
    values: BTreeMap<&'a str, (Value, usize)>,
    /// How many more bytes may be substituted.
    budget: usize,
    if_unset: &'static str,
}

impl<'a> Scope<'a> {
    fn define(&mut self, declaration: &'a Value) -> Result<()> {
        let name = declaration.text("name");
        let value = match (
            self.parameters.supplied.get(name),
            declaration.get("default"),
        ) {
            (None, Some(Value::String(text))) => {
                coerce(declaration, self.interpolate(text)?.into())?
            }
            (Some(value), _) | (None, Some(value)) => value.clone(),
            (None, None) if declaration.is_true("required") => {
                return Err(Error::new(format!(
                    "required parameter {name:?} is not set; provide it with --values or --set"
                )));
            }
            (None, None) => return Ok(()),
        };
        let size = value.to_string().len();
        self.values.insert(name, (value, size));
        Ok(())
    }

    fn value(&mut self, name: &str) -> Result<&Value> {
        let Some((value, size)) = self.values.get(name) else {
            self.parameters.declaration(name)?;
            return Err(Error::new(format!(
                "parameter {name:?} has no value; {}",
                self.if_unset
            )));
        };
        self.budget = self
            .budget
            .checked_sub(*size)
            .ok_or_else(|| Error::new("parameters expand to more than 16 MiB"))?;
        Ok(value)
    }

    fn interpolate(&mut self, mut text: &str) -> Result<String> {
        let mut result = String::new();
        while let Some((before, name, after)) = placeholder(text) {
            if before.ends_with('$') && self.parameters.source.format() > Format::V1 {
                result.extend([before, "{"]);
                text = &text[before.len() + 2..];
                continue;
            }
            let value = self.value(name)?;
            if value.is_array() || value.is_object() {
                return Err(Error::new(format!(
                    "{} parameter {name:?} cannot be embedded in a string",
                    type_name(value)
                )));
            }
            result.extend([before, &plain(value)]);
            text = after;
        }
        Ok(result + text)
    }

    fn substitute(&mut self, value: &mut Value) -> Result<()> {
        let mut errors = Error::default();
        match value {
            Value::String(text) => match placeholder(text) {
                Some(("", name, "")) => *value = self.value(name)?.clone(),
                Some(_) => *text = self.interpolate(text)?,
                None => {}
            },
            Value::Array(items) => {
                for (index, item) in items.iter_mut().enumerate() {
                    errors.collect(
                        self.substitute(item)
                            .map_err(|error| error.under(&format!("[{index}]"))),
                    );
                }
            }
            Value::Object(map) => {
                for (key, member) in map {
                    errors.collect(
                        self.substitute(member)
                            .map_err(|error| error.under(&child("", key))),
                    );
                }
            }
            _ => {}
        }
        errors.or(())
    }
}

/// The text before the first placeholder, its name, and the text after it.
fn placeholder(text: &str) -> Option<(&str, &str, &str)> {
    let (start, _) = text
        .match_indices("${")
        .find(|(start, _)| !text[start + 2..].starts_with('}'))?;
    let (name, after) = text[start + 2..].split_once('}')?;
    Some((&text[..start], name, after))
}

/// Converts a value from a file. A string parameter gets an unquoted `1.10` or `no` as written.
fn coerce_written(
    declaration: &Value,
    value: &Value,
    source: &Source,
    path: &str,
) -> Result<Value> {
    let was_converted =
        declaration["type"] == "string" && (value.is_number() || value.is_boolean());
    let spelling = was_converted
        .then(|| source.spelling(path, value))
        .flatten();
    coerce(
        declaration,
        spelling.map_or_else(|| value.clone(), Value::from),
    )
    .map_err(|error| error.under(path))
}

fn coerce(declaration: &Value, value: Value) -> Result<Value> {
    let (kind, found) = (declaration.text("type"), type_name(&value));
    let mismatch = |hint: &str| {
        Error::new(format!(
            "parameter {}: expected {kind}, got {found}{hint}",
            declaration["name"]
        ))
    };
    match (kind, found) {
        ("integer", "int") | ("boolean", "bool") | ("array", "array") | ("object", "object") => {
            Ok(value)
        }
        ("string", "string" | "int" | "float" | "bool") => Ok(plain(&value).into()),
        ("integer", "string") => value
            .text("")
            .parse::<i64>()
            .map(Value::from)
            .map_err(|_| mismatch("")),
        ("boolean", "string") => match value.text("") {
            "1" | "t" | "T" | "true" | "True" | "TRUE" => Ok(true.into()),
            "0" | "f" | "F" | "false" | "False" | "FALSE" => Ok(false.into()),
            _ => Err(mismatch("; use true or false")),
        },
        (_, "string") => Err(mismatch(
            "; text is not parsed as YAML, so use --values for a structured value",
        )),
        _ => Err(mismatch("")),
    }
}
