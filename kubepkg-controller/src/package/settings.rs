//! How the operator was set up, and the plain answers that decisions are made from.

use std::time::Duration;

use kubepkg_api::{PackageSourceSpec, chain};
use kubepkg_backend::{BackendError, Capabilities};

/// The field manager of everything this controller writes.
pub const MANAGER: &str = "kubepkg-operator";

/// The PackageSource, as far as there is one.
#[derive(Debug, Clone)]
pub enum Source {
    /// None of this name exists.
    Missing,
    /// One exists but does not have the shape of one.
    Malformed(String),
    /// As the API server has it.
    Present(Box<PackageSourceSpec>),
}

impl Source {
    /// The spec, when there is a usable one.
    pub fn spec(&self) -> Option<&PackageSourceSpec> {
        match self {
            Self::Present(spec) => Some(spec),
            Self::Missing | Self::Malformed(_) => None,
        }
    }
}

/// Why the backend did not do what it was asked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// The human-readable message, with all causes.
    pub message: String,
    /// Trying the same again can help.
    pub transient: bool,
}

impl Problem {
    pub(super) fn of(error: &BackendError) -> Self {
        Self {
            message: chain(error),
            transient: error.is_transient(),
        }
    }
}

/// How the operator was set up.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    /// What the backend can do.
    pub backend: Capabilities,
    /// The wait after the first failure of a revision; it doubles with every further one.
    pub retry_backoff: Duration,
    /// The longest such wait.
    pub retry_backoff_max: Duration,
    /// The resync interval of unchanged packages.
    pub recheck: Duration,
}

impl Settings {
    /// The defaults of the operator's flags, for a backend that can do `backend`.
    pub fn new(backend: Capabilities) -> Self {
        Self {
            backend,
            retry_backoff: Duration::from_secs(30),
            retry_backoff_max: Duration::from_mins(10),
            recheck: Duration::from_mins(5),
        }
    }
}
