//! Finds the requirements of an index that nothing in it meets, which are often misspelt.

use std::collections::BTreeSet;

use kubepkg_api::Requirement;
use kubepkg_repo::Index;

/// A warning for each such requirement of each package's newest release. A cluster itself may serve an `api:` capability.
pub(super) fn unknown(index: &Index) -> Vec<String> {
    let mut warnings = BTreeSet::new();
    for package in index.packages() {
        let releases = package.releases().iter();
        let newest = releases.max_by_key(|release| (release.version(), release.build()));
        let variants = newest.iter().flat_map(|release| &release.spec().variants);
        for need in variants.flat_map(kubepkg_api::Variant::requirements) {
            if !need.optional && !need.capability.starts_with("api:") && !is_met(index, &need) {
                let wanted = format!("{} {}", need.target(), need.version);
                warnings.insert(format!(
                    "{} requires {}, which is not in this index; clusters need it from elsewhere",
                    package.name(),
                    wanted.trim_end()
                ));
            }
        }
    }
    warnings.into_iter().collect()
}

fn is_met(index: &Index, need: &Requirement) -> bool {
    index.packages().any(|package| {
        package.releases().iter().any(|release| {
            release.provides().contains(&need.capability)
                || package.name() == need.target()
                    && need.accepts(release.version().original()) == Ok(true)
        })
    })
}
