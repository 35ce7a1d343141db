//! What a backend answers to questions about a release.

use serde_json::Value;

use crate::State;

/// The state of a release, and what runs in it.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReleaseState {
    /// Its phase and revisions.
    pub state: State,
    /// The [`Rollout::version`](crate::Rollout::version) that its content was written for, if that is known. A
    /// component that an upgrade did not change keeps the earlier version.
    pub version: Option<String>,
    /// Set if another tool wrote the newest revision.
    pub external: Option<ExternalChange>,
    /// A chart hook of an unfinished install, upgrade or rollback that still runs, as `Job namespace/name`.
    /// Replacing the operation would interrupt it.
    pub running_hook: Option<String>,
}

impl From<State> for ReleaseState {
    fn from(state: State) -> Self {
        Self {
            state,
            version: None,
            external: None,
            running_hook: None,
        }
    }
}

/// An upgrade or rollback of a package's release by another tool.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ExternalChange {
    /// The package revision whose content it restored; `None` if the content is not the package's.
    pub package_revision: Option<u64>,
    /// The version of its chart.
    pub chart_version: String,
}

/// What an operation would do to CRDs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Crds {
    /// The CRDs that it would write.
    pub written: Vec<Value>,
    /// The names of the CRDs in the chart's `crds/` that it would not write, although the cluster lacks them or has
    /// another definition.
    pub outdated: Vec<String>,
}
