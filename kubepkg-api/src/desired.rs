//! The digests that tell one state of a package from another.
//!
//! A field that is added to a kind is left out while it is empty and a value equal to its default is dropped, so
//! neither a newer operator nor a default filled in by the API server makes new revisions everywhere. A test pins the digests of old objects.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::{Map, Value};

use crate::canonical::{self, CanonicalError};
use crate::digest::Digest;
use crate::inputs::{ObjectPatch, ValuesReference};
use crate::package::PackageSpec;
use crate::package_set::{PackageSetSpec, SetRepository};
use crate::shape::Shape;
use crate::source::PackageSourceSpec;

#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct DesiredDocument<'a> {
    package: &'a PackageSpec,
    retry: &'a str,
    source: &'a PackageSourceSpec,
    #[serde(skip_serializing_if = "str::is_empty")]
    variant: &'a str,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    values: &'a BTreeMap<String, Map<String, Value>>,
}

/// The digest of a Package, its retry annotation, its source, and what requiring packages pass.
///
/// Fields that only say how the package is operated, such as `suspend`, are no part of it.
///
/// # Errors
/// Never for values that came from JSON; see [`CanonicalError`].
pub fn desired_digest(
    package: &PackageSpec,
    source: &PackageSourceSpec,
    retry: &str,
    shape: &Shape,
) -> Result<String, CanonicalError> {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Inputs<'a> {
        #[serde(skip_serializing_if = "<[_]>::is_empty")]
        values_from: &'a [ValuesReference],
        #[serde(skip_serializing_if = "<[_]>::is_empty")]
        patches: &'a [ObjectPatch],
    }

    let digest = base_digest(
        package,
        source,
        retry,
        shape.passed_variant(),
        shape.values(),
    )?;
    let inputs: BTreeMap<_, _> = package
        .components
        .iter()
        .filter(|(_, own)| !(own.values_from.is_empty() && own.patches.is_empty()))
        .map(|(name, own)| {
            (
                name,
                Inputs {
                    values_from: &own.values_from,
                    patches: &own.patches,
                },
            )
        })
        .collect();
    if inputs.is_empty() {
        return Ok(digest.to_string());
    }
    Ok(canonical::digest(&(digest, inputs))?.to_string())
}

/// The desired digest without referenced values and patches.
pub(crate) fn base_digest(
    package: &PackageSpec,
    source: &PackageSourceSpec,
    retry: &str,
    variant: &str,
    values: &BTreeMap<String, Map<String, Value>>,
) -> Result<Digest, CanonicalError> {
    canonical::digest(&DesiredDocument {
        package: &base(package),
        retry,
        source,
        variant,
        values,
    })
}

/// The fields that the base digest covers, without defaults.
fn base(package: &PackageSpec) -> PackageSpec {
    let mut base = PackageSpec {
        suspend: false,
        drift_policy: None,
        volume_policy: None,
        digest: String::new(),
        ..package.clone()
    };
    for component in base.components.values_mut() {
        component.values_from.clear();
        component.patches.clear();
    }
    base.without_defaults()
}

/// A whole spec as a hub digests it: in field order if it has only base fields, else sorted by key.
pub(crate) struct Written(PackageSpec);

impl Written {
    pub(crate) fn new(spec: &PackageSpec) -> Self {
        Self(spec.without_defaults())
    }
}

impl Serialize for Written {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if base(&self.0) == self.0 {
            self.0.serialize(serializer)
        } else {
            serde_json::json!(self.0).serialize(serializer)
        }
    }
}

impl PackageSetSpec {
    /// The ID of the change that the set's objects carry: the first 16 digits of the digest of what the set writes.
    ///
    /// # Errors
    /// Never for values that came from JSON; see [`CanonicalError`].
    pub fn change(&self) -> Result<String, CanonicalError> {
        #[derive(Serialize)]
        struct SetPackage {
            name: String,
            #[serde(skip_serializing_if = "Option::is_none")]
            spec: Option<Written>,
        }

        #[derive(Serialize)]
        #[serde(rename_all = "PascalCase")]
        struct Change {
            repositories: Vec<SetRepository>,
            packages: Vec<SetPackage>,
        }

        let repositories = self
            .repositories
            .iter()
            .map(|repository| SetRepository {
                name: repository.name.clone(),
                spec: repository.spec.without_defaults(),
            })
            .collect();
        let packages = self
            .packages
            .iter()
            .map(|package| SetPackage {
                name: package.name.clone(),
                spec: package
                    .spec
                    .as_ref()
                    .map(Written::new)
                    .filter(|spec| spec.0 != PackageSpec::default()),
            })
            .collect();
        let digest = canonical::digest(&Change {
            repositories,
            packages,
        })?;
        Ok(digest.hex().chars().take(16).collect())
    }
}

/// The digest of a package version's spec, by which an index pins it.
///
/// # Errors
/// Never for values that came from JSON; see [`CanonicalError`].
///
/// # Examples
/// ```
/// use kubepkg_api::{PackageSourceSpec, spec_digest};
///
/// let spec = PackageSourceSpec { version: "1.0.0".into(), ..Default::default() };
/// let rebuilt = PackageSourceSpec { build: 2, ..spec.clone() };
/// assert_ne!(spec_digest(&spec)?, spec_digest(&rebuilt)?);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub fn spec_digest(spec: &PackageSourceSpec) -> Result<Digest, CanonicalError> {
    canonical::digest(spec)
}

/// The digest of a component's values.
///
/// # Errors
/// Never for values that came from JSON; see [`CanonicalError`].
pub fn values_digest(values: &Map<String, Value>) -> Result<Digest, CanonicalError> {
    canonical::digest(values)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Test vector A of the reference.
    #[test]
    fn spec_digest_of_vector_a() {
        let spec: PackageSourceSpec = serde_json::from_value(json!({
            "variants": [{
                "components": [{
                    "install": {
                        "readyWhen": [{ "condition": "Available", "name": "x", "kind": "X", "apiVersion": "v1" }],
                        "namespace": "cert-manager"
                    },
                    "chart": {
                        "digest": "sha256:0000000000000000000000000000000000000000000000000000000000000000",
                        "version": "v1.16.2", "name": "cert-manager", "repository": "https://charts.jetstack.io"
                    },
                    "name": "cert-manager"
                }],
                "requires": [
                    { "version": ">=1.0.0 <2.0.0", "package": "networking" },
                    { "optional": true, "capability": "api:monitoring.coreos.com/v1" }
                ],
                "name": "default"
            }],
            "rollback": { "safe": false },
            "permissions": { "rules": [{ "resources": ["*"], "apiGroups": ["*"], "verbs": ["*"] }], "clusterWide": true },
            "crds": ["issuers.cert-manager.io"],
            "provides": ["cert-manager", "api:cert-manager.io/v1"],
            "build": 1,
            "version": "1.16.2"
        }))
        .unwrap();
        let bytes = String::from_utf8(canonical::to_vec(&spec).unwrap()).unwrap();
        assert_eq!(
            bytes,
            r#"{"version":"1.16.2","build":1,"provides":["cert-manager","api:cert-manager.io/v1"],"crds":["issuers.cert-manager.io"],"permissions":{"clusterWide":true,"rules":[{"verbs":["*"],"apiGroups":["*"],"resources":["*"]}]},"rollback":{},"variants":[{"name":"default","requires":[{"package":"networking","version":"\u003e=1.0.0 \u003c2.0.0"},{"capability":"api:monitoring.coreos.com/v1","optional":true}],"components":[{"name":"cert-manager","chart":{"repository":"https://charts.jetstack.io","name":"cert-manager","version":"v1.16.2","digest":"sha256:0000000000000000000000000000000000000000000000000000000000000000"},"install":{"namespace":"cert-manager","readyWhen":[{"apiVersion":"v1","kind":"X","name":"x","condition":"Available"}]}}]}]}"#
        );
        assert_eq!(
            spec_digest(&spec).unwrap().as_str(),
            "sha256:85110e319686ca5892cbd217967eb1c01fdb757f0bce1f24c4ff5162cb394e59"
        );
    }

    /// The digest of `{}` in the reference.
    #[test]
    fn values_digest_of_no_values() {
        assert_eq!(
            values_digest(&Map::new()).unwrap().as_str(),
            "sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a"
        );
    }

    #[test]
    fn verbs_that_are_missing_are_null() {
        let rule: crate::source::PolicyRule =
            serde_json::from_value(json!({ "resources": ["pods"] })).unwrap();
        assert_eq!(
            canonical::to_vec(&rule).unwrap(),
            br#"{"verbs":null,"resources":["pods"]}"#
        );
    }

    /// All fields of a spec, to pin the order of declaration with the new fields at the end.
    #[test]
    fn field_order_is_the_order_of_the_reference() {
        let spec: PackageSourceSpec = serde_json::from_value(json!({
            "version": "1.0.0", "build": 1,
            "sourceRef": { "kind": "OCIArtifact", "name": "n", "namespace": "ns", "url": "oci://h/p", "path": "p" },
            "provides": ["a"], "conflicts": ["b"], "crds": ["c.d"],
            "permissions": { "rules": [{ "verbs": [], "apiGroups": [""], "resources": ["r"], "resourceNames": ["n"], "nonResourceURLs": ["/u"] }] },
            "rollback": { "safe": true },
            "variants": [{
                "name": "default", "dependsOn": ["x"],
                "requires": [{ "package": "p", "version": "*", "optional": true, "variant": "v", "values": { "c": {} } }],
                "libraries": [{ "name": "l", "path": "p" }],
                "components": [{
                    "name": "c", "path": "p", "libraries": ["l"], "valuesFiles": ["f"],
                    "install": {
                        "releaseName": "r", "namespace": "n", "privileged": true, "dependsOn": ["d"], "upgradeCRDs": "Skip",
                        "waitStrategy": "poller", "phase": "PreUpgrade",
                        "healthCheckExprs": [{ "apiVersion": "v1", "kind": "K", "current": "c", "inProgress": "i", "failed": "f" }],
                        "readyWhen": [{ "apiVersion": "v1", "kind": "K", "name": "n", "namespace": "ns", "condition": "c", "status": "s" }]
                    }
                }]
            }],
            "images": ["i"]
        }))
        .unwrap();
        assert_eq!(
            String::from_utf8(canonical::to_vec(&spec).unwrap()).unwrap(),
            concat!(
                r#"{"version":"1.0.0","build":1,"#,
                r#""sourceRef":{"kind":"OCIArtifact","name":"n","namespace":"ns","url":"oci://h/p","path":"p"},"#,
                r#""provides":["a"],"conflicts":["b"],"crds":["c.d"],"#,
                r#""permissions":{"rules":[{"verbs":[],"apiGroups":[""],"resources":["r"],"resourceNames":["n"],"nonResourceURLs":["/u"]}]},"#,
                r#""rollback":{"safe":true},"#,
                r#""variants":[{"name":"default","dependsOn":["x"],"#,
                r#""requires":[{"package":"p","version":"*","optional":true,"variant":"v","values":{"c":{}}}],"#,
                r#""libraries":[{"name":"l","path":"p"}],"#,
                r#""components":[{"name":"c","path":"p","install":{"releaseName":"r","namespace":"n","privileged":true,"dependsOn":["d"],"#,
                r#""upgradeCRDs":"Skip","waitStrategy":"poller","#,
                r#""healthCheckExprs":[{"apiVersion":"v1","kind":"K","current":"c","inProgress":"i","failed":"f"}],"#,
                r#""phase":"PreUpgrade","#,
                r#""readyWhen":[{"apiVersion":"v1","kind":"K","name":"n","namespace":"ns","condition":"c","status":"s"}]},"#,
                r#""libraries":["l"],"valuesFiles":["f"]}]}],"images":["i"]}"#
            )
        );
    }

    /// Stored revisions and member objects carry digests of exactly these bytes.
    #[test]
    fn later_fields_keep_their_stored_digests() {
        let inputs = r#"{"c":{"valuesFrom":[{"kind":"Secret","name":"s"}]}}"#;
        let text = format!(r#"{{"components":{inputs},"suspend":true,"version":"1"}}"#);
        let mut spec: PackageSpec = serde_json::from_str(&text).unwrap();
        assert_eq!(
            canonical::to_vec(&Written::new(&spec)).unwrap(),
            text.as_bytes()
        );
        let base = Digest::of(br#"{"Package":{"version":"1"},"Retry":"","Source":{}}"#);
        spec.digest = base.to_string();
        spec.volume_policy = Some(crate::v1::VolumePolicy::Retain);
        spec.drift_policy = Some(crate::v1::DriftPolicy::Correct);
        assert_eq!(
            desired_digest(&spec, &PackageSourceSpec::default(), "", &Shape::default()).unwrap(),
            Digest::of(format!(r#"["{base}",{inputs}]"#).as_bytes()).as_str()
        );
    }
}
