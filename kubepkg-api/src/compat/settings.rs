//! The fields of a Package that [`crate::PackageSpec`] lacks: suspension, drift, referenced values and patches.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::serial::is_false;
pub use crate::v1::{DriftPolicy, ObjectPatch, PatchTarget, ValuesKind, ValuesReference};

/// How an installed package is operated.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
#[deprecated(note = "use `v1::PackageSpec`")]
pub struct PackageSettings {
    /// Stops installs, upgrades, retries and drift checks. Rollback and removal still work.
    #[serde(skip_serializing_if = "is_false")]
    pub suspend: bool,
    /// What happens when a field that the package set is changed; Warn by default, if the backend detects drift.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drift_policy: Option<DriftPolicy>,
    /// Settings by component name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub components: BTreeMap<String, ComponentSettings>,
}

/// Inputs of one component besides its inline values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
#[deprecated(note = "use `v1::ComponentOverride`")]
pub struct ComponentSettings {
    /// Values from Secrets and ConfigMaps, merged in order below the inline values.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub values_from: Vec<ValuesReference>,
    /// Patches of the rendered objects, applied in order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub patches: Vec<ObjectPatch>,
}
