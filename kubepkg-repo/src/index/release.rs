//! One version of a package in an index, and the checks of its entry.

use std::cmp::Ordering;
use std::fmt;
use std::sync::{Arc, OnceLock};

use kubepkg_api::{Digest, PackageSourceSpec, Version, spec_digest};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::error::decode;

/// One build of one version of a package. Displayed as `1.2.3 build 2`.
#[derive(Clone, Debug)]
pub struct Release {
    version: Version,
    build: i32,
    digest: Digest,
    provides: Box<[String]>,
    /// The spec as JSON, which is a fraction of the decoded size. Most versions are never looked at again.
    json: Box<str>,
    spec: OnceLock<Arc<PackageSourceSpec>>,
    /// Signatures by delegated keys. They are checked only if the root delegates the package.
    pub(crate) signatures: Option<Box<Value>>,
    pub(crate) yanked: bool,
}

impl Release {
    /// Makes the entry for a spec, with the same checks that readers apply.
    pub(crate) fn new(spec: &PackageSourceSpec) -> Result<Self, String> {
        let entry = Entry {
            version: spec.version.clone(),
            build: spec.build,
            digest: spec_digest(spec).map_err(|error| error.to_string())?.into(),
            spec: &serde_json::value::to_raw_value(spec).map_err(|error| error.to_string())?,
            signatures: None,
            yanked: false,
        };
        entry
            .check()
            .map_err(|(Unusable::Newer(problem) | Unusable::Invalid(problem))| problem)
    }

    /// The upstream version.
    pub fn version(&self) -> &Version {
        &self.version
    }

    /// The build number; 0 when there is none.
    pub fn build(&self) -> i32 {
        self.build
    }

    /// The digest of the spec.
    pub fn digest(&self) -> &Digest {
        &self.digest
    }

    /// Whether its publisher withdrew it. Only a pin selects it then.
    pub fn is_yanked(&self) -> bool {
        self.yanked
    }

    /// Whether a constraint that matches it may select it: it is not yanked, or the constraint names its exact version.
    pub fn is_selectable_by(&self, constraint: &str) -> bool {
        let is_exact = |part: &str| {
            Version::parse_published(part.trim().trim_start_matches('=').trim_start())
                .is_ok_and(|pin| pin == self.version)
        };
        !self.yanked
            || constraint
                .split("||")
                .flat_map(|any| any.split(','))
                .any(is_exact)
    }

    /// The spec's `provides`, without decoding the spec.
    pub fn provides(&self) -> &[String] {
        &self.provides
    }

    /// The PackageSource spec, decoded on first use.
    pub fn spec(&self) -> &PackageSourceSpec {
        // This very text was decoded when the entry was checked, so decoding cannot fail.
        self.spec
            .get_or_init(|| Arc::new(serde_json::from_str(&self.json).unwrap_or_default()))
    }

    /// Orders by version, then build. Versions that differ only in `+metadata` are distinct.
    pub(crate) fn newest_first(&self, other: &Self) -> Ordering {
        (&other.version, other.build, other.version.metadata()).cmp(&(
            &self.version,
            self.build,
            self.version.metadata(),
        ))
    }

    pub(crate) fn to_entry(&self) -> Value {
        let mut entry =
            json!({ "version": self.spec().version, "digest": self.digest, "spec": self.spec() });
        if self.build != 0 {
            entry["build"] = self.build.into();
        }
        if self.yanked {
            entry["yanked"] = true.into();
        }
        if let Some(signatures) = &self.signatures {
            entry["signatures"] = Value::clone(signatures);
        }
        entry
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        label(f, self.version.original(), self.build)
    }
}

/// An entry of `versions` as it is written.
#[derive(Deserialize)]
#[serde(expecting = "a version entry")]
pub(super) struct Entry<'a> {
    version: String,
    #[serde(default)]
    build: i32,
    digest: String,
    #[serde(borrow)]
    spec: &'a RawValue,
    #[serde(default)]
    yanked: bool,
    signatures: Option<Box<Value>>,
}

pub(super) enum Unusable {
    /// The entry uses something that a newer kubepkg added; the rest of the index is fine.
    Newer(String),
    /// The entry is wrong, which makes the whole index invalid.
    Invalid(String),
}

impl Entry<'_> {
    pub(super) fn check(&self) -> Result<Release, Unusable> {
        let version = Version::parse_published(&self.version).map_err(|_| {
            Unusable::Invalid(format!(
                "version {:?} is not an exact semantic version such as 1.2.3",
                self.version
            ))
        })?;
        let spec: PackageSourceSpec = decode(self.spec.get()).map_err(|problem| {
            if problem.contains(": unknown variant `") {
                Unusable::Newer(problem)
            } else {
                Unusable::Invalid(format!("spec: {problem}"))
            }
        })?;
        if (&spec.version, spec.build) != (&self.version, self.build) {
            return Err(Unusable::Invalid(format!(
                "its spec is for version {:?} build {}",
                spec.version, spec.build
            )));
        }
        let digest = spec_digest(&spec).map_err(|error| Unusable::Invalid(error.to_string()))?;
        if digest.as_str() != self.digest {
            return Err(match self.unknown_field() {
                Some(field) => Unusable::Newer(format!("unknown field {field}")),
                None => Unusable::Invalid(format!(
                    "its spec has digest {digest}, but the entry lists {:?}",
                    self.digest
                )),
            });
        }
        Ok(Release {
            version,
            build: self.build,
            digest,
            provides: spec.provides.as_slice().into(),
            json: self.spec.get().into(),
            spec: OnceLock::new(),
            signatures: self.signatures.clone(),
            yanked: self.yanked,
        })
    }

    fn unknown_field(&self) -> Option<String> {
        let mut unknown = None;
        let note =
            |path: serde_ignored::Path<'_>| unknown = Some(path.to_string().replace(".?", ""));
        serde_ignored::deserialize::<_, _, PackageSourceSpec>(self.spec, note).ok()?;
        unknown
    }
}

impl fmt::Display for Entry<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        label(f, &self.version, self.build)
    }
}

fn label(f: &mut fmt::Formatter<'_>, version: &str, build: i32) -> fmt::Result {
    match build {
        0 => f.write_str(version),
        _ => write!(f, "{version} build {build}"),
    }
}
