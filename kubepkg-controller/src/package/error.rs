//! Why a pass ends early.

/// The most steps of one pass. A component takes about five; more is a loop, which is reported.
pub(super) const MAX_STEPS: usize = 2000;

/// Why a reconciliation failed. It is retried.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The API server refused, or did not answer.
    #[error("{doing} {kind} {name}")]
    Api {
        /// What was being done.
        doing: &'static str,
        /// The kind of the object.
        kind: &'static str,
        /// The object.
        name: String,
        /// The answer.
        #[source]
        source: Box<kube::Error>,
    },
    /// The stored Package does not have the shape of one.
    #[error("Package {package} cannot be read: {why}")]
    Malformed {
        /// The package.
        package: String,
        /// What is wrong with it.
        why: String,
    },
    /// A revision was removed while it was being written.
    #[error("PackageRevision {revision} is gone")]
    Vanished {
        /// The revision.
        revision: String,
    },
    /// A list of revisions is stale: it lacks one that exists.
    #[error("PackageRevision {revision} exists but is missing from the list of revisions")]
    Outdated {
        /// The revision.
        revision: String,
    },
    /// A pass took more steps than any package needs.
    #[error("Package {package} did not settle after {MAX_STEPS} steps")]
    Restless {
        /// The package.
        package: String,
    },
}

impl Error {
    pub(super) fn has_code(&self, code: u16) -> bool {
        matches!(self, Self::Api { source, .. } if matches!(&**source, kube::Error::Api(status) if status.code == code))
    }

    /// Whether the API server understood and said no: permissions, quotas, admission.
    pub(super) fn is_refusal(&self) -> bool {
        [400, 403, 422].into_iter().any(|code| self.has_code(code))
    }

    /// Whether a write was based on a version that is no longer current.
    pub(super) fn is_conflict(&self) -> bool {
        self.has_code(409)
    }

    pub(super) fn api(
        doing: &'static str,
        kind: &'static str,
        name: &str,
        source: kube::Error,
    ) -> Self {
        Self::Api {
            doing,
            kind,
            name: name.to_owned(),
            source: Box::new(source),
        }
    }
}
