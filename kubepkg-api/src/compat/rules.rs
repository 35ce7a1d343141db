//! Digests and shaping of the released types.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use crate::canonical::CanonicalError;
use crate::shape::{Member, Shape};
use crate::{Digest, PackageSetSpec, PackageSourceSpec, PackageSpec, v1};

/// Everything that decides what is installed of a package.
#[derive(Clone, Copy, Debug)]
#[deprecated(note = "use `v1::desired_digest`")]
pub struct Desired<'a> {
    /// What the user wants.
    pub package: &'a PackageSpec,
    /// The source that was chosen.
    pub source: &'a PackageSourceSpec,
    /// The value of the [`RETRY`](crate::keys::RETRY) annotation, empty without one.
    pub retry: &'a str,
    /// The variant that requiring packages chose; empty when the Package's own or the default one holds.
    pub passed_variant: &'a str,
    /// Values that requiring packages pass, by component.
    pub passed_values: &'a BTreeMap<String, Map<String, Value>>,
}

impl Desired<'_> {
    /// The desired digest, which a revision carries as
    /// [`DESIRED_DIGEST`](crate::keys::DESIRED_DIGEST).
    ///
    /// # Errors
    /// Never for values that came from JSON; see [`CanonicalError`].
    pub fn digest(&self) -> Result<Digest, CanonicalError> {
        crate::desired::base_digest(
            &self.package.clone().into(),
            self.source,
            self.retry,
            self.passed_variant,
            self.passed_values,
        )
    }
}

/// The change that a set's objects carry: the first 16 digits of the digest of what the set writes.
///
/// # Errors
/// Never for values that came from JSON; see [`CanonicalError`].
#[deprecated(note = "use `v1::PackageSetSpec::change`")]
pub fn set_change(set: &PackageSetSpec) -> Result<String, CanonicalError> {
    v1::PackageSetSpec::from(set.clone()).change()
}

impl<'a> Member<'a> {
    /// The package `name` with its Package and PackageSource.
    #[deprecated(note = "use `Member::of`")]
    pub fn new(name: &'a str, package: &'a PackageSpec, source: &'a PackageSourceSpec) -> Self {
        Self::from_parts(name, &package.variant, &package.ignore_dependencies, source)
    }
}

impl Shape {
    /// The shape of a package that nothing requires.
    #[deprecated(note = "use `Shape::of`")]
    pub fn unshaped(package: &PackageSpec) -> Self {
        Self::of(&package.clone().into())
    }

    /// The passed values of `component` with the Package's own merged over them.
    #[deprecated(note = "use `Shape::values_of`")]
    pub fn values_for(&self, component: &str, package: &PackageSpec) -> Map<String, Value> {
        self.values_of(component, &package.clone().into())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn desired_digest(package: &PackageSpec, source: &PackageSourceSpec) -> String {
        Desired {
            package,
            source,
            retry: "",
            passed_variant: "",
            passed_values: &BTreeMap::new(),
        }
        .digest()
        .unwrap()
        .to_string()
    }

    /// `printf '{"Package":{},"Retry":"","Source":{}}' | sha256sum`: adding fields must not change it.
    #[test]
    fn desired_digest_of_empty_objects_never_changes() {
        assert_eq!(
            desired_digest(&PackageSpec::default(), &PackageSourceSpec::default()),
            Digest::of(br#"{"Package":{},"Retry":"","Source":{}}"#).to_string()
        );
    }

    #[test]
    fn defaults_that_the_api_server_fills_in_change_no_digest() {
        let written: PackageSpec =
            serde_json::from_value(json!({ "version": "~1.16", "upgrade": {} })).unwrap();
        let stored: PackageSpec = serde_json::from_value(json!({
            "version": "~1.16", "upgrade": { "atomic": true, "timeout": "10m" }, "revisionHistoryLimit": 10, "crdPolicy": "Retain"
        }))
        .unwrap();
        let source = PackageSourceSpec::default();
        assert_eq!(
            desired_digest(&written, &source),
            desired_digest(&stored, &source)
        );
    }

    #[test]
    fn everything_that_shapes_a_package_changes_the_digest() {
        let (package, source) = (PackageSpec::default(), PackageSourceSpec::default());
        let none = BTreeMap::new();
        let plain = Desired {
            package: &package,
            source: &source,
            retry: "",
            passed_variant: "",
            passed_values: &none,
        };
        let values =
            BTreeMap::from([("c".to_owned(), Map::from_iter([("a".to_owned(), json!(1))]))]);
        let other = PackageSpec {
            version: "~1".into(),
            ..PackageSpec::default()
        };
        let newer = PackageSourceSpec {
            build: 1,
            ..PackageSourceSpec::default()
        };
        let digests = [
            plain,
            Desired {
                retry: "x",
                ..plain
            },
            Desired {
                passed_variant: "ha",
                ..plain
            },
            Desired {
                passed_values: &values,
                ..plain
            },
            Desired {
                package: &other,
                ..plain
            },
            Desired {
                source: &newer,
                ..plain
            },
        ]
        .map(|desired| desired.digest().unwrap());
        let distinct: std::collections::BTreeSet<_> = digests.iter().collect();
        assert_eq!(distinct.len(), digests.len());
    }

    #[test]
    fn a_set_change_is_sixteen_digits_of_what_it_writes() {
        let set: PackageSetSpec =
            serde_json::from_value(json!({ "packages": [{ "name": "a", "spec": { "crdPolicy": "Retain" } }], "rollout": { "maxInProgress": 1 } }))
                .unwrap();
        let expected = Digest::of(br#"{"Repositories":[],"Packages":[{"name":"a"}]}"#);
        assert_eq!(set_change(&set).unwrap(), expected.hex().get(..16).unwrap());
    }
}
