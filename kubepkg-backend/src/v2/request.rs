//! What a backend is asked. Requests can gain fields, so a wrapper changes a copy instead of building a new one.

use crate::{ChartSource, Component, Placement, Rollout, Target};

/// A chart to fetch and verify.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct PrepareRequest<'a> {
    /// Where it comes from.
    pub chart: &'a ChartSource,
}

impl<'a> PrepareRequest<'a> {
    /// Prepares `chart`.
    pub fn new(chart: &'a ChartSource) -> Self {
        Self { chart }
    }
}

/// An install or upgrade.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct ApplyRequest<'a> {
    /// The package's other releases, and what must not be deleted.
    pub rollout: &'a Rollout,
    /// What to deliver.
    pub component: &'a Component,
}

impl<'a> ApplyRequest<'a> {
    /// Applies `component` as part of `rollout`.
    pub fn new(rollout: &'a Rollout, component: &'a Component) -> Self {
        Self { rollout, component }
    }
}

/// A return to a recorded revision.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct RollbackRequest<'a> {
    /// The package's other releases, and what must not be deleted.
    pub rollout: &'a Rollout,
    /// The release, and on whose behalf it changes.
    pub target: &'a Target,
    /// The backend's own revision to restore.
    pub to: u64,
}

impl<'a> RollbackRequest<'a> {
    /// Restores revision `to` of `target` as part of `rollout`.
    pub fn new(rollout: &'a Rollout, target: &'a Target, to: u64) -> Self {
        Self {
            rollout,
            target,
            to,
        }
    }
}

/// An operation that may have begun.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct ResumeRequest<'a> {
    /// The package's other releases, and what must not be deleted.
    pub rollout: &'a Rollout,
    /// The release, and on whose behalf it changes.
    pub target: &'a Target,
}

impl<'a> ResumeRequest<'a> {
    /// Continues the operation on `target` as part of `rollout`.
    pub fn new(rollout: &'a Rollout, target: &'a Target) -> Self {
        Self { rollout, target }
    }
}

/// The removal of a release.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct UninstallRequest<'a> {
    /// The package's other releases, and what must not be deleted.
    pub rollout: &'a Rollout,
    /// The release, and on whose behalf it changes.
    pub target: &'a Target,
}

impl<'a> UninstallRequest<'a> {
    /// Uninstalls `target` as part of `rollout`.
    pub fn new(rollout: &'a Rollout, target: &'a Target) -> Self {
        Self { rollout, target }
    }
}

/// The deletion of what a package no longer renders.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct PruneRequest<'a> {
    /// The package's releases, and what must not be deleted.
    pub rollout: &'a Rollout,
}

impl<'a> PruneRequest<'a> {
    /// Prunes after `rollout`.
    pub fn new(rollout: &'a Rollout) -> Self {
        Self { rollout }
    }
}

/// A question about one release.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct ReleaseRequest<'a> {
    /// The name of the package that asks.
    pub package: &'a str,
    /// The release.
    pub placement: &'a Placement,
}

impl<'a> ReleaseRequest<'a> {
    /// Asks about the release of `package` at `placement`.
    pub fn new(package: &'a str, placement: &'a Placement) -> Self {
        Self { package, placement }
    }
}

/// A search for the releases of a package.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct ReleasesRequest<'a> {
    /// The UID of the Package object.
    pub uid: &'a str,
}

impl<'a> ReleasesRequest<'a> {
    /// Searches for the releases that are marked with `uid`.
    pub fn new(uid: &'a str) -> Self {
        Self { uid }
    }
}

/// A comparison of a release with the cluster.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct DriftRequest<'a> {
    /// The name of the package that asks.
    pub package: &'a str,
    /// The release.
    pub placement: &'a Placement,
    /// Restore the objects that differ.
    pub correct: bool,
}

impl<'a> DriftRequest<'a> {
    /// Only reads.
    pub fn check(package: &'a str, placement: &'a Placement) -> Self {
        Self {
            package,
            placement,
            correct: false,
        }
    }

    /// Also restores the objects that differ.
    pub fn correct(package: &'a str, placement: &'a Placement) -> Self {
        Self {
            package,
            placement,
            correct: true,
        }
    }
}

/// A question about the CRDs of an operation.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct CrdRequest<'a> {
    /// Where the operation takes them from.
    pub source: CrdSource<'a>,
}

impl<'a> CrdRequest<'a> {
    /// The CRDs of applying `component`.
    pub fn apply(rollout: &'a Rollout, component: &'a Component) -> Self {
        Self {
            source: CrdSource::Chart(ApplyRequest::new(rollout, component)),
        }
    }

    /// The CRDs of rolling a release back to the backend's own revision `to`.
    pub fn rollback(placement: &'a Placement, to: u64) -> Self {
        Self {
            source: CrdSource::Record(placement, to),
        }
    }
}

/// Where an operation takes CRDs from.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub enum CrdSource<'a> {
    /// The chart of an install or upgrade.
    Chart(ApplyRequest<'a>),
    /// A release and the backend's own revision that a rollback restores.
    Record(&'a Placement, u64),
}
