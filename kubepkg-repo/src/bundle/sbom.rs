//! A CycloneDX 1.6 bill of materials for a set of packages. The same set always gives the same bytes.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use kubepkg_api::{ChartRef, Digest, Variant};
use serde_json::{Value, json};

use super::error::BundleError;
use super::graph::parse_as_written;
use super::member::Member;

/// The namespace for ISO object identifiers in RFC 9562.
const OID_NAMESPACE: u128 = 0x6ba7_b812_9dad_11d1_80b4_00c0_4fd4_30c8;

/// Lists packages with their charts, trees and images as CycloneDX JSON.
///
/// `name` names the set; the default is the package names joined with `+`.
///
/// # Errors
/// An image or tree reference is malformed.
pub fn sbom(
    name: Option<&str>,
    members: &[Member],
    timestamp: Option<Timestamp>,
) -> Result<String, BundleError> {
    let names: BTreeSet<_> = members.iter().map(|member| member.name.as_str()).collect();
    let name = name.map_or_else(|| Vec::from_iter(names).join("+"), str::to_owned);
    let set = format!("set:{name}");
    let (mut components, mut identity) = (BTreeMap::new(), BTreeSet::new());
    let mut dependencies = BTreeMap::from([(
        set.clone(),
        members.iter().map(package_ref).collect::<BTreeSet<_>>(),
    )]);
    for member in members {
        let digest = member.digest()?;
        identity.insert(format!("{}@{digest}\n", member.name));
        let mut parts: BTreeMap<_, _> = member.charts().map(chart).collect();
        parts.extend(member.tree().map(tree).transpose()?);
        for reference in member.images() {
            parts.insert(format!("image:{reference}"), image(reference)?);
        }
        let required = members
            .iter()
            .filter(|other| requires(member, other))
            .map(package_ref);
        dependencies.insert(
            package_ref(member),
            parts.keys().cloned().chain(required).collect(),
        );
        let properties = [
            ("kind", "package"),
            ("build", &member.spec.build.to_string()),
            ("repository", &member.repository),
        ];
        components.insert(
            package_ref(member),
            component(
                &member.name,
                &member.spec.version,
                digest.as_str(),
                &properties,
            ),
        );
        components.extend(parts);
    }
    for (reference, component) in &mut components {
        component["bom-ref"] = json!(reference);
    }
    let dependencies: Value = dependencies
        .iter()
        .map(|(from, to)| json!({ "ref": from, "dependsOn": to }))
        .collect();
    let mut document = json!({
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "serialNumber": serial_number(Digest::of(String::from_iter(identity).as_bytes()).hex()),
        "version": 1,
        "metadata": {
            "tools": { "components": [{ "type": "application", "name": "kubepkg", "version": env!("CARGO_PKG_VERSION") }] },
            "component": { "type": "application", "bom-ref": set, "name": name },
        },
        "components": components.into_values().collect::<Value>(),
        "dependencies": dependencies,
    });
    if let Some(timestamp) = timestamp {
        document["metadata"]["timestamp"] = json!(timestamp);
    }
    Ok(format!("{document:#}\n"))
}

fn package_ref(member: &Member) -> String {
    format!("package:{}", member.name)
}

fn requires(member: &Member, other: &Member) -> bool {
    member.name != other.name
        && member
            .variants()
            .flat_map(Variant::requirements)
            .any(|needed| {
                needed.package == other.name
                    || needed.capability == other.name
                    || other.spec.provides.contains(&needed.capability)
            })
}

fn component(name: &str, version: &str, digest: &str, properties: &[(&str, &str)]) -> Value {
    let properties: Value = properties
        .iter()
        .filter(|(_, value)| !value.is_empty())
        .map(|(key, value)| json!({ "name": format!("kubepkg:{key}"), "value": value }))
        .collect();
    let mut component = json!({ "type": "application", "name": name, "properties": properties });
    if !version.is_empty() {
        component["version"] = version.into();
    }
    if let Some(hex) = digest.strip_prefix("sha256:") {
        component["hashes"] = json!([{ "alg": "SHA-256", "content": hex }]);
    }
    component
}

fn chart(chart: &ChartRef) -> (String, Value) {
    let repository = crate::transport::redact_url(chart.repository.trim_end_matches('/'));
    let properties = [("kind", "helm-chart"), ("chart-repository", &repository)];
    (
        format!("chart:{repository}/{}@{}", chart.name, chart.version),
        component(&chart.name, &chart.version, &chart.digest, &properties),
    )
}

fn tree(url: &str) -> Result<(String, Value), BundleError> {
    let tree = parse_as_written(url)?;
    let name = format!("{}/{}", tree.registry, tree.repository);
    Ok((
        format!("tree:{url}"),
        component(&name, &tree.tag, &tree.digest, &[("kind", "package-tree")]),
    ))
}

fn image(reference: &str) -> Result<Value, BundleError> {
    let image = parse_as_written(reference)?;
    let name = format!("{}/{}", image.registry, image.repository);
    let escape = |text: &str| text.replace(':', "%3A").replace('/', "%2F");
    let last = name.rsplit('/').next().unwrap_or_default();
    let tag = if image.tag.is_empty() {
        String::new()
    } else {
        format!("&tag={}", image.tag)
    };
    let mut component = component(
        &name,
        &image.tag,
        &image.digest,
        &[("kind", "container-image")],
    );
    component["type"] = "container".into();
    component["purl"] = format!(
        "pkg:oci/{last}@{}?repository_url={}{tag}",
        escape(&image.digest),
        escape(&name)
    )
    .into();
    Ok(component)
}

/// A version 5 UUID, as a URN.
fn serial_number(name: &str) -> String {
    let input = [&OID_NAMESPACE.to_be_bytes(), name.as_bytes()].concat();
    let hash = ring::digest::digest(&ring::digest::SHA1_FOR_LEGACY_USE_ONLY, &input);
    let mut bytes: [u8; 16] = hash.as_ref().first_chunk().copied().unwrap_or_default();
    bytes[6] = bytes[6] & 0x0f | 0x50;
    bytes[8] = bytes[8] & 0x3f | 0x80;
    let hex = format!("{:032x}", u128::from_be_bytes(bytes));
    format!(
        "urn:uuid:{}",
        [0..8, 8..12, 12..16, 16..20, 20..32]
            .map(|part| &hex[part])
            .join("-")
    )
}

#[cfg(test)]
mod tests {
    #[test]
    fn serial_number_matches_pythons_uuid5() {
        assert_eq!(
            super::serial_number("kubepkg"),
            "urn:uuid:8b039130-836f-5260-8488-fb92a2e6eb8c"
        );
    }
}
