//! Package with every field of its CRD.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use serde_json::{Map, Value, json};

use crate::PackageStatus;
use crate::settings::{ComponentSettings, PackageSettings};
use crate::shape::merge_values;

super::super::kinds::kind! {
    /// The desired state: this package is installed, in this variant, at a version that matches this constraint.
    Package {
        plural: "packages", singular: "package", short: ["pkg", "pkgs"],
        #[serde(default)]
        spec: PackageSpec, status: PackageStatus
    }
}

/// Desired state of a package. Both parts have fields under `components`, so their JSON is merged, not flattened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
#[deprecated(note = "use `v1::PackageSpec`")]
pub struct PackageSpec {
    /// What is installed.
    pub base: crate::PackageSpec,
    /// The remaining fields.
    pub settings: PackageSettings,
}

impl Package {
    /// Separates the settings from the rest of the object.
    pub fn into_parts(self) -> (crate::Package, PackageSettings) {
        let Self {
            api_version,
            kind,
            metadata,
            spec,
            status,
        } = self;
        (
            crate::Package {
                api_version,
                kind,
                metadata,
                spec: spec.base,
                status,
            },
            spec.settings,
        )
    }
}

impl PackageSpec {
    /// The spec without values that equal a default; the form that digests are computed over.
    #[must_use]
    pub fn without_defaults(&self) -> Self {
        Self {
            base: self.base.without_defaults(),
            settings: self.settings.clone(),
        }
    }
}

fn merged(parts: &[Value]) -> Map<String, Value> {
    let mut all = Map::new();
    for part in parts.iter().filter_map(Value::as_object) {
        merge_values(&mut all, part);
    }
    all
}

impl Serialize for PackageSpec {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.settings == PackageSettings::default() {
            return self.base.serialize(serializer);
        }
        merged(&[json!(self.base), json!(self.settings)]).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for PackageSpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let spec = Value::deserialize(deserializer)?;
        let base = Deserialize::deserialize(&spec).map_err(de::Error::custom)?;
        let mut settings = PackageSettings::deserialize(&spec).map_err(de::Error::custom)?;
        settings
            .components
            .retain(|_, component| *component != ComponentSettings::default());
        Ok(Self { base, settings })
    }
}

impl JsonSchema for PackageSpec {
    fn schema_name() -> Cow<'static, str> {
        "ExtendedPackageSpec".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let inline = generator
            .settings()
            .clone()
            .with(|settings| settings.inline_subschemas = true);
        let generator = &mut inline.into_generator();
        merged(
            &[
                PackageSettings::json_schema(generator),
                crate::PackageSpec::json_schema(generator),
            ]
            .map(Value::from),
        )
        .into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_parts_survive_a_round_trip() {
        let web = json!({"values": {"removed": null}, "valuesFrom": [{"kind": "Secret", "name": "login"}]});
        let written = json!({"version": "1", "suspend": true, "components": {"web": web, "db": {"enabled": false}}});
        let spec = PackageSpec::deserialize(&written).unwrap();
        assert!(spec.settings.components.keys().eq(["web"]));
        assert_eq!(json!(spec), written);
    }
}
