//! Admission policies: a distribution's own checks on indexes and versions, and the built-in registry allowlist.

use std::fmt;
use std::sync::Arc;

use kubepkg_syntax::ImageRef;

use crate::index::{Index, Release};

/// Why a [`Policy`] refuses an index or a version.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Refusal(String);

impl Refusal {
    /// A refusal with a message for the user.
    pub fn new(message: impl Into<String>) -> Self {
        Self(message.into())
    }
}

/// Decides what may be installed from repositories. It runs after the signature checks and must not block.
pub trait Policy: Send + Sync {
    /// Checks a whole index. When it is refused, the index accepted before stays in use.
    ///
    /// # Errors
    /// The reason for refusing it.
    fn admit_index(&self, repository: &str, index: &Index) -> Result<(), Refusal> {
        let _ = (repository, index);
        Ok(())
    }

    /// Checks one version. A refused version is never selected.
    ///
    /// # Errors
    /// The reason for refusing it.
    fn admit_release(
        &self,
        repository: &str,
        package: &str,
        release: &Release,
    ) -> Result<(), Refusal> {
        let _ = (repository, package, release);
        Ok(())
    }
}

/// The policies in force, all of which must agree. The default admits everything.
#[derive(Clone, Default)]
pub struct Admission(Vec<Arc<dyn Policy>>);

impl Admission {
    /// Adds a policy.
    #[must_use]
    pub fn with(mut self, policy: impl Policy + 'static) -> Self {
        self.0.push(Arc::new(policy));
        self
    }

    pub(crate) fn admit_index(&self, repository: &str, index: &Index) -> Result<(), Refusal> {
        self.0
            .iter()
            .try_for_each(|policy| policy.admit_index(repository, index))
    }

    pub(crate) fn admit_release(
        &self,
        repository: &str,
        package: &str,
        release: &Release,
    ) -> Result<(), Refusal> {
        self.0
            .iter()
            .try_for_each(|policy| policy.admit_release(repository, package, release))
    }
}

impl fmt::Debug for Admission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Admission")
            .field("policies", &self.0.len())
            .finish()
    }
}

/// Admits only versions whose charts, package tree and listed images all come from the given locations.
#[derive(Clone, Debug)]
pub struct AllowedRegistries(Vec<String>);

impl AllowedRegistries {
    /// Takes `HOST[:PORT][/PATH]` prefixes, which match whole path segments. An empty list allows everything.
    pub fn new(prefixes: impl IntoIterator<Item: AsRef<str>>) -> Self {
        Self(
            prefixes
                .into_iter()
                .map(|prefix| normalize(prefix.as_ref()))
                .collect(),
        )
    }

    fn allows(&self, location: &str) -> bool {
        let location = normalize(location);
        // URL parsers and servers resolve these, which could lead out of an allowed path.
        let ambiguous = location.contains(['%', '\\'])
            || location.contains("/..")
            || location.contains(char::is_control);
        !ambiguous
            && self.0.iter().any(|prefix| {
                location.strip_prefix(prefix).is_some_and(|rest| {
                    let tag_or_digest =
                        prefix.contains('/') && rest.starts_with([':', '@']) && !rest.contains('/');
                    rest.is_empty() || rest.starts_with('/') || tag_or_digest
                })
            })
    }
}

impl Policy for AllowedRegistries {
    fn admit_release(
        &self,
        _repository: &str,
        _package: &str,
        release: &Release,
    ) -> Result<(), Refusal> {
        if self.0.is_empty() {
            return Ok(());
        }
        let spec = release.spec();
        let charts = spec
            .variants
            .iter()
            .flat_map(|variant| &variant.components)
            .filter_map(|component| component.chart.as_ref());
        let charts = charts.map(|chart| {
            (
                "chart",
                format!("{}/{}", chart.repository.trim_end_matches('/'), chart.name),
            )
        });
        let tree = spec
            .source_ref
            .iter()
            .map(|tree| ("package tree", tree.url.clone()));
        let images = spec.images.iter().map(|image| ("image", image.clone()));
        match charts.chain(tree).chain(images).find(|(kind, location)| {
            let qualified = (*kind == "image").then(|| ImageRef::split(location).qualified());
            !self.allows(location) && !qualified.is_some_and(|image| self.allows(&image))
        }) {
            Some((kind, location)) => Err(Refusal(format!(
                "{kind} {location} is not in an allowed registry ({})",
                self.0.join(", ")
            ))),
            None => Ok(()),
        }
    }
}

/// Drops the scheme and trailing slashes, lowercases the host, and gives Docker Hub one name.
fn normalize(location: &str) -> String {
    let rest = ["oci://", "https://", "http://"]
        .iter()
        .find_map(|scheme| location.strip_prefix(scheme));
    let rest = rest.unwrap_or(location).trim_end_matches('/');
    let (host, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    match host.to_ascii_lowercase().as_str() {
        "index.docker.io" | "registry-1.docker.io" => format!("docker.io{path}"),
        host => format!("{host}{path}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefixes_match_whole_hosts_and_path_segments() {
        let policy = AllowedRegistries::new(["a.example", "oci://B.example/team/"]);
        for allowed in [
            "oci://A.example/x",
            "https://b.example/team/x",
            "b.example/team:1@sha256:00",
        ] {
            assert!(policy.allows(allowed), "{allowed}");
        }
        for refused in [
            "a.example.evil.example/x",
            "a.example:5000/x",
            "https://a.example@evil.example/x",
            "evil.example/a.example",
            "evil.example/oci://a.example/x",
            "b.example/team-b/x",
            "https://b.example/team/../x",
            "https://b.example/team/%2e%2e/x",
            "",
        ] {
            assert!(!policy.allows(refused), "{refused}");
        }
    }
}
