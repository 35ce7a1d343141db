//! Inputs of a component besides its inline values: referenced values and patches.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::pattern::{OPTIONAL_SUBDOMAIN, SUBDOMAIN};
use crate::serial::is_false;

/// One key of a Secret or ConfigMap.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ValuesReference {
    /// Kind of the object.
    pub kind: ValuesKind,
    /// Name of the object.
    #[schemars(length(max = 253), regex(pattern = SUBDOMAIN))]
    pub name: String,
    /// Namespace of the object; that of the component's release by default.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 63), regex(pattern = OPTIONAL_SUBDOMAIN))]
    pub namespace: String,
    /// Key to read; `values.yaml` by default.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 253))]
    pub values_key: String,
    /// Sets this value, such as `auth.password`, to the key's text. Without it, the key holds a YAML map of values.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 250))]
    pub target_path: String,
    /// Skip the reference if the object or key is missing.
    #[serde(default, skip_serializing_if = "is_false")]
    pub optional: bool,
}

/// The kinds that hold values.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[non_exhaustive]
pub enum ValuesKind {
    /// Its values are masked in messages and diffs.
    #[default]
    Secret,
    /// Its values may be shown.
    ConfigMap,
}

/// A change to rendered objects.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct ObjectPatch {
    /// The objects to patch.
    pub target: PatchTarget,
    /// YAML or JSON text: a map is a strategic merge patch, a list is a JSON patch (RFC 6902).
    #[schemars(length(min = 1, max = 65536))]
    pub patch: String,
}

/// Omits the text, which may hold secrets.
impl fmt::Debug for ObjectPatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ObjectPatch")
            .field("target", &self.target)
            .finish_non_exhaustive()
    }
}

/// Selects rendered objects.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct PatchTarget {
    /// Kind of the objects.
    #[schemars(length(max = 63), regex(pattern = "^[A-Za-z][A-Za-z0-9-]*$"))]
    pub kind: String,
    /// Their API group; any by default.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub group: String,
    /// Their exact name; any by default.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
}

impl ObjectPatch {
    /// The patch as JSON: a map or a list.
    ///
    /// # Errors
    /// What is wrong with the text.
    pub fn parse(&self) -> Result<serde_json::Value, String> {
        let patch =
            kubepkg_yaml::load_strict(self.patch.as_bytes()).map_err(|error| error.to_string())?;
        let documents =
            kubepkg_yaml::split_documents(self.patch.as_bytes(), &kubepkg_yaml::Limits::default());
        let documents = documents
            .into_iter()
            .flatten()
            .filter(|part| !kubepkg_yaml::load(&part.text).is_ok_and(|value| value.is_null()));
        if documents.count() > 1 || !(patch.is_object() || patch.is_array()) {
            return Err(
                "expected one document: a map (strategic merge patch) or a list (JSON patch)"
                    .to_owned(),
            );
        }
        Ok(patch)
    }
}
