//! The lock file: a set of packages with exact versions and spec digests.

use std::collections::BTreeMap;

use kubepkg_api::{DEFAULT_VARIANT, Digest, PackageSourceSpec, spec_digest};
use serde::{Deserialize, Serialize};

/// The packages of a cluster or of a resolution, for [`Planner::locked`](crate::Planner::locked). It holds no values.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Lock {
    pub(crate) lock_version: u32,
    pub(crate) packages: BTreeMap<String, Locked>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct Locked {
    pub(crate) version: String,
    pub(crate) build: i32,
    pub(crate) digest: Digest,
    /// The variant it runs.
    pub(crate) variant: String,
    /// Its requirers select the variant, not its own Package.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) variant_from_requirers: bool,
    /// Why it is installed, unless it was requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) dependency: Option<String>,
}

impl Lock {
    pub(crate) const VERSION: u32 = 1;

    /// The names of the packages.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.packages.keys().map(String::as_str)
    }

    /// The name, spec digest and variant of each package.
    pub fn releases(&self) -> impl Iterator<Item = (&str, &Digest, &str)> {
        let packages = self.packages.iter();
        packages.map(|(name, locked)| (name.as_str(), &locked.digest, locked.variant.as_str()))
    }
}

impl Locked {
    /// The constraint that only this version satisfies.
    pub(crate) fn constraint(&self) -> String {
        kubepkg_plan::versions::exactly(&self.version)
    }

    /// The value of `spec.variant`.
    pub(crate) fn own_variant(&self) -> &str {
        if self.variant_from_requirers || self.variant == DEFAULT_VARIANT {
            ""
        } else {
            &self.variant
        }
    }

    /// How the source that the operator would select differs from the locked one.
    pub(crate) fn difference(
        &self,
        name: &str,
        source: Option<&PackageSourceSpec>,
    ) -> Option<String> {
        let Self {
            version,
            build,
            digest,
            ..
        } = self;
        let Some(source) = source.filter(|source| source.version_or_unversioned() == version)
        else {
            return Some(format!("{name} {version} is not available"));
        };
        if source.build != *build {
            return Some(format!(
                "{name} {version} is locked at build {build}, but build {} would be installed",
                source.build
            ));
        }
        let actual =
            spec_digest(source).map_or_else(|error| error.to_string(), |digest| digest.to_string());
        (actual != digest.to_string())
            .then(|| format!("{name} {version} is locked with digest {digest}, but has {actual}"))
    }
}
