//! Questions about versions that plans ask, answered by `kubepkg-resolve`.

use std::cmp::Ordering;

use kubepkg_resolve::{UNVERSIONED, Version};

/// A constraint that holds when all of these do. `||` binds more weakly than the comma, so it is multiplied out;
/// `None` if the result has too many alternatives.
pub fn all_of<'a>(constraints: impl IntoIterator<Item = &'a str>) -> Option<String> {
    let constraints: std::collections::BTreeSet<&str> = constraints
        .into_iter()
        .map(str::trim)
        .filter(|text| !text.is_empty())
        .collect();
    let mut groups = vec![Vec::new()];
    for constraint in constraints {
        groups = groups
            .iter()
            .flat_map(|group| {
                constraint
                    .split("||")
                    .map(|part| [&group[..], &[part.trim()]].concat())
            })
            .collect();
        if groups.len() > kubepkg_resolve::MAX_CONSTRAINT_GROUPS {
            return None;
        }
    }
    Some(
        groups
            .iter()
            .map(|group| group.join(", "))
            .collect::<Vec<_>>()
            .join(" || "),
    )
}

/// The constraint that only this version satisfies; empty for a missing or invalid version.
pub fn exactly(version: &str) -> String {
    Version::parse(version)
        .ok()
        .filter(|_| version != UNVERSIONED)
        .map(|version| version.to_string())
        .unwrap_or_default()
}

/// Which of two versions is newer. Versions that cannot be read stand before all others, by their text.
pub fn compare(a: &str, b: &str) -> Ordering {
    match (Version::parse(a), Version::parse(b)) {
        (Ok(version), Ok(other)) => version.cmp(&other),
        (Ok(_), Err(_)) => Ordering::Greater,
        (Err(_), Ok(_)) => Ordering::Less,
        (Err(_), Err(_)) => a.cmp(b),
    }
}

/// The constraint that follows the patch releases of a version, `~<major>.<minor>`; everything for a version
/// that cannot be read. A pre-release is named in full, because a constraint without one admits none.
pub fn patch_releases(version: &str) -> String {
    match Version::parse(version) {
        Ok(_) if version == UNVERSIONED => String::new(),
        Ok(version) if version.is_prerelease() => format!(
            "~{}.{}.{}-{}",
            version.major(),
            version.minor(),
            version.patch(),
            version.prerelease()
        ),
        Ok(version) => format!("~{}.{}", version.major(), version.minor()),
        Err(_) => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_package_follows_patch_releases() {
        for version in ["1.16.2", "v1.16.2", "1.16.2-rc.1", "0.3.0"] {
            let constraint = patch_releases(version);
            assert_eq!(
                kubepkg_resolve::satisfies(version, &constraint),
                Ok(true),
                "{version} {constraint}"
            );
        }
        assert_eq!(patch_releases("1.16.2"), "~1.16");
        assert_eq!(patch_releases("odd"), "");
    }

    #[test]
    fn unreadable_versions_are_old() {
        assert_eq!(compare("1.0.0-2", "1.0.0-10"), Ordering::Less);
        assert_eq!(compare("odd", "0.0.1"), Ordering::Less);
        assert_eq!(compare("1.0.0", "v1.0.0"), Ordering::Equal);
    }

    #[test]
    fn alternatives_are_multiplied_out() {
        assert_eq!(
            all_of(["^1 || ^3", "", "<3.2"]).unwrap(),
            "<3.2, ^1 || <3.2, ^3"
        );
        assert_eq!(all_of([]).unwrap(), "");
    }
}
