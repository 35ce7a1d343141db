//! The released spec and status of a Repository.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::schema::rules;
use crate::serial::{is_false, is_zero, is_zero_64};
use crate::{Digest, GoDuration, POSITIVE_DURATION_RULE, Trust, v1};

/// Location of the index and the keys that are trusted to sign it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[deprecated(note = "use `v1::RepositorySpec`")]
pub struct RepositorySpec {
    /// URL of the index.
    #[schemars(length(min = 1))]
    pub url: String,
    /// Of the repositories that carry a package the one with the highest priority shadows the others.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub priority: i32,
    /// How often the index is fetched, as a duration such as 90s; 10m by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend(
        "default" = "10m",
        "x-kubernetes-validations" = rules(&[POSITIVE_DURATION_RULE])
    ))]
    pub interval: Option<GoDuration>,
    /// Public keys in PEM, any one of which signs the index.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub public_keys: Vec<String>,
    /// A pinned root of trust.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trust: Option<Trust>,
    /// Accept an unsigned index.
    #[serde(default, skip_serializing_if = "is_false")]
    pub allow_unsigned: bool,
}

/// The most recently accepted index and root.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[deprecated(note = "use `v1::RepositoryStatus`")]
pub struct RepositoryStatus {
    /// Generation of the Repository most recently observed by the operator.
    #[serde(skip_serializing_if = "is_zero_64")]
    pub observed_generation: i64,
    /// The Ready condition and related conditions.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// Packages in the accepted index.
    #[serde(skip_serializing_if = "is_zero")]
    pub packages: i32,
    /// Digest of the accepted index.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index_digest: Option<Digest>,
    /// When the index was last fetched.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_fetched: Option<Time>,
    /// When the accepted index was generated; an older one is refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index_generated: Option<Time>,
    /// Version of the accepted root; an older one is refused.
    #[serde(skip_serializing_if = "is_zero")]
    pub root_version: i32,
    /// Digest of the accepted root; another one of the same version is refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub root_digest: Option<Digest>,
}

impl RepositorySpec {
    /// How often the index is fetched.
    pub fn interval(&self) -> GoDuration {
        v1::RepositorySpec::from(self.clone()).interval()
    }

    /// The spec without what is equal to a default; the form that digests are taken over.
    #[must_use]
    pub fn without_defaults(&self) -> Self {
        v1::RepositorySpec::from(self.clone())
            .without_defaults()
            .into()
    }
}
