//! Checks the capabilities of a profile, and merges them under the properties of traits.

use std::collections::BTreeMap;

use serde_json::Value;

use super::session::Session;
use crate::catalog::Catalog;
use crate::definition::{Definition, Position};
use crate::document::CapabilityDefinition;
use crate::error::{Error, ErrorKind, Result, suggestion};
use crate::json::{Json, child, fill, join};
use crate::options::Options;
use crate::schema::Schema;

/// Checks every capability, used or not, and applies its defaults. Returns warnings.
pub(crate) fn evaluate_profile(catalog: &Catalog, options: &mut Options) -> Result<Vec<String>> {
    let definitions = by_name(&options.definitions)?;
    let (mut warnings, mut errors) = (Vec::new(), Error::default());
    for (key, rendering) in &mut options.profile.renderings {
        let name = key.split('.').next().unwrap_or_default();
        let registered = catalog
            .get(Position::Trait, name)
            .map(|(definition, _)| definition);
        let declared = definitions
            .get(name)
            .copied()
            .filter(|_| registered.is_none_or(|found| !found.is_builtin));
        // Custom rules may read any key, so only a likely misspelling is worth a warning.
        let nearest = suggestion(name, catalog.at(Position::Trait).map(Definition::name));
        if registered.is_none() && declared.is_none() && !nearest.is_empty() {
            warnings.push(format!("capability {key:?} is not a trait type{nearest}"));
        }
        let blame = |error: Error| {
            error.within(
                &format!("capability {key:?}"),
                &child("spec.capabilities", key),
                "rendering",
            )
        };
        errors.collect(evaluate(rendering, registered, declared).map_err(blame));
    }
    match &options.profile.source {
        Some(source) => source.locate(errors).or(warnings),
        None => errors.or(warnings),
    }
}

fn by_name(definitions: &[CapabilityDefinition]) -> Result<BTreeMap<&str, &CapabilityDefinition>> {
    let mut named = BTreeMap::new();
    for definition in definitions {
        let first = *named.entry(definition.name.as_str()).or_insert(definition);
        if first.properties != definition.properties {
            let message = format!(
                "capability {:?} is defined differently in {}",
                first.name,
                first.source.name()
            );
            return Err(definition.source.locate(Error::new(message)));
        }
    }
    Ok(named)
}

fn evaluate(
    rendering: &mut Value,
    registered: Option<&Definition>,
    declared: Option<&CapabilityDefinition>,
) -> Result<()> {
    Schema::parse("map(any)")?.decode(rendering)?;
    if let Some((key, _)) = rendering
        .entries("")
        .find(|(_, value)| value.contains_null())
    {
        return Err(Error::at(&child("", key), "must not contain null"));
    }
    if let Some(declared) = declared {
        declared.apply(rendering)?;
    }
    match registered.map(|definition| (definition, &definition.rendering)) {
        Some((_, Some(load))) => load()?.decode(rendering),
        Some((definition, None)) => definition.schema()?.check_shape(rendering),
        None => Ok(()),
    }
}

impl Session<'_> {
    /// Merges the capability `TYPE.SCOPE`, or else `TYPE`, under a trait's properties. Returns its key.
    pub(super) fn merge_capability(
        &mut self,
        definition: &Definition,
        properties: &mut Value,
    ) -> Result<Option<String>> {
        let (name, renderings) = (&definition.name, &self.options.profile.renderings);
        let scoped = join(name, properties.text("scope"));
        let keys = || {
            renderings
                .keys()
                .map(String::as_str)
                .filter(|key| key.split('.').next() == Some(name))
        };
        if scoped != *name && !renderings.contains_key(&scoped) && keys().next().is_some() {
            let used = if renderings.contains_key(name) {
                format!("{name:?}")
            } else {
                "none".to_owned()
            };
            self.state.warnings.push(format!(
                "scope {}: the ClusterProfile has no capability {scoped:?}, so {used} is used{}",
                properties["scope"],
                suggestion(&scoped, keys().filter(|key| key != name)),
            ));
        }
        let Some((key, rendering)) = renderings
            .get_key_value(&scoped)
            .or_else(|| renderings.get_key_value(name))
        else {
            if !definition.needs_capability {
                return Ok(None);
            }
            let message = format!(
                "capability {scoped:?} not found in ClusterProfile; add it under spec.capabilities"
            );
            return Err(Error::new(message).with_kind(ErrorKind::MissingCapability));
        };
        fill(properties, rendering);
        let is_validated = definition.is_builtin
            || definition.rendering.is_some()
            || self
                .options
                .definitions
                .iter()
                .any(|declared| declared.name == *name);
        if self.state.consumed.insert(key.clone()) && !is_validated {
            let message = format!("capability {key:?} has no CapabilityDefinition to validate it");
            if self.options.strict_capabilities {
                return Err(Error::new(message));
            }
            self.state.warnings.push(message);
        }
        Ok(Some(key.clone()))
    }
}
