//! Signatures of single versions by delegated keys: how they are made, and which versions an index loses without them.

use std::sync::Arc;

use kubepkg_api::v1::PackageSource;
use kubepkg_api::{chain, keys};
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::index::{Index, Release};
use crate::key::Signer;
use crate::publish::PublishError;
use crate::root::Delegation;
use crate::signature::Signatures;

/// The signed text. The order of its fields is part of the format.
fn message(package: &str, release: &Release) -> String {
    format!(
        r#"{{"type":"kubepkg.dev/package-version","package":{},"version":{},"build":{},"digest":"{}"}}"#,
        json!(package),
        json!(release.version().original()),
        release.build(),
        release.digest()
    )
}

pub(crate) fn parse(list: &Value) -> Result<Signatures, String> {
    let entries =
        Vec::deserialize(list).map_err(|_| "expected a JSON list of {keyid, sig}".to_owned())?;
    Signatures::new(entries).map_err(|error| error.to_string())
}

/// The signatures in a PackageSource's annotation.
pub(crate) fn of_source(source: &PackageSource) -> Result<Signatures, String> {
    let text = source
        .metadata
        .annotations
        .as_ref()
        .and_then(|all| all.get(keys::SIGNATURES));
    let signatures = text
        .map(|text| parse(&serde_json::from_str(text).unwrap_or_default()))
        .transpose();
    Ok(signatures
        .map_err(|problem| format!("annotation {}: {problem}", keys::SIGNATURES))?
        .unwrap_or_default())
}

/// Adds a delegated key's signature to the annotations of a PackageSource. Returns `NAME VERSION build N`.
///
/// # Errors
/// The source cannot be published as it is, or the signer fails.
pub async fn sign_source(
    source: &mut PackageSource,
    signer: &dyn Signer,
) -> Result<String, PublishError> {
    let name = source.metadata.name.clone().unwrap_or_default();
    let invalid = |problem| PublishError::Source(name.clone(), problem);
    source
        .spec
        .validate()
        .map_err(|error| invalid(chain(&error)))?;
    let components = source
        .spec
        .variants
        .iter()
        .flat_map(|variant| &variant.components);
    // Pinning it later would change the digest that is signed.
    if let Some(chart) = components
        .filter_map(|component| component.chart.as_ref())
        .find(|chart| chart.digest.is_empty())
    {
        return Err(invalid(format!("chart {chart} is not pinned by digest")));
    }
    let release = Release::new(&source.spec).map_err(invalid)?;
    let mut signatures = of_source(source).map_err(invalid)?;
    signatures
        .sign(message(&name, &release).as_bytes(), signer)
        .await?;
    let annotations = source.metadata.annotations.get_or_insert_default();
    annotations.insert(
        keys::SIGNATURES.to_owned(),
        json!(Signatures::default().merged(signatures).0).to_string(),
    );
    Ok(format!(
        "{name} {} build {}",
        release.version().original(),
        release.build()
    ))
}

/// The index without the versions that their delegation has not signed.
pub(crate) fn apply(index: &Arc<Index>, delegations: &[Delegation]) -> Arc<Index> {
    let mut index = Arc::clone(index);
    if delegations.is_empty() {
        return index;
    }
    for package in &mut Arc::make_mut(&mut index).packages {
        let Some(team) = delegations.iter().find(|team| team.covers(&package.name)) else {
            continue;
        };
        package.releases.retain(|release| {
            let signatures = release
                .signatures
                .as_deref()
                .and_then(|list| parse(list).ok())
                .unwrap_or_default();
            let missing = team
                .role()
                .shortfall(message(&package.name, release).as_bytes(), &signatures);
            let needed = team.role().threshold();
            if missing > 0 {
                let count = format!(
                    "{} of {needed} signatures of delegation {}",
                    needed - missing,
                    team.name()
                );
                package
                    .unsigned
                    .push(format!("{} {release} ({count})", package.name));
            }
            missing == 0
        });
    }
    index
}
