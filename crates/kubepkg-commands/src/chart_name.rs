//! A published chart as a person names it: by its address, or by the alias of a Helm repository.

use kubepkg_api::ChartRef;

use crate::error::CliError;
use crate::network::Network;

/// Parses `REPOSITORY/NAME[@VERSION]`. The version may be a constraint, and is empty if none is given.
pub(crate) fn parse(text: &str, network: &Network) -> Result<ChartRef, CliError> {
    const FORMS: &str = "expected ALIAS/NAME, https://HOST/PATH/NAME or oci://HOST/PATH/NAME, each with an optional @VERSION";
    let parts = text.rsplit_once('/').filter(|(_, name)| !name.is_empty());
    let (repository, name) =
        parts.ok_or_else(|| CliError::other(format!("invalid chart: {FORMS}")))?;
    let repository = if repository.contains("://") {
        repository.to_owned()
    } else {
        let known = network.repositories().map_err(Box::new)?;
        let found = known.named(repository).ok_or_else(|| {
            CliError::other(format!(
                "there is no Helm repository named {repository:?}; {FORMS}"
            ))
        })?;
        found.url.clone()
    };
    let (name, version) = name.split_once(['@', ':']).unwrap_or((name, ""));
    Ok(ChartRef {
        repository,
        name: name.to_owned(),
        version: version.to_owned(),
        digest: String::new(),
    })
}
