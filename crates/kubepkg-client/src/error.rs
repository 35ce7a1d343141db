//! Errors of operations on a cluster and on input files.

use std::path::PathBuf;

use kubepkg_api::ApiGroup;

use crate::plan::PlanError;
use crate::revisions::RollbackError;

/// Why an operation failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ClientError {
    /// A request to the cluster failed.
    #[error("cannot {action}")]
    Request {
        /// The attempted action, such as `list packages`.
        action: String,
        /// The cause.
        source: Box<kube::Error>,
    },
    /// The cluster does not serve the API group.
    #[error("the cluster does not serve {group}")]
    NotInstalled {
        /// The group.
        group: ApiGroup,
    },
    /// The cluster serves only older versions of the API group.
    #[error("the cluster serves {group} {}, not v1", served.join(", "))]
    TooOld {
        /// The group.
        group: ApiGroup,
        /// The served versions.
        served: Vec<String>,
    },
    /// Planning failed.
    #[error(transparent)]
    Plan(#[from] PlanError),
    /// There is no revision to roll back to.
    #[error(transparent)]
    Rollback(#[from] RollbackError),
    /// The package does not exist.
    #[error("package {0} is not installed")]
    NoPackage(String),
    /// The package has no revisions.
    #[error("{0} has no revisions yet")]
    NoRevisions(String),
    /// Someone else changed the Package after the plan was made.
    #[error("package {0} changed after the plan was made; run the command again")]
    Stale(String),
    /// A file cannot be read.
    #[error("cannot read {}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: std::io::Error,
    },
    /// A file has no documents.
    #[error("{} contains no PackageSource", .0.display())]
    EmptyFile(PathBuf),
    /// A document is invalid.
    #[error("{}, document {number}: {problem}", path.display())]
    Document {
        /// The file.
        path: PathBuf,
        /// The document's position, starting at 1.
        number: usize,
        /// What is wrong with it.
        problem: String,
    },
    /// A value assignment is malformed. The text never contains the value.
    #[error(
        "invalid assignment to {0:?}: expected COMPONENT.KEY=VALUE, with commas in the value escaped as \\,"
    )]
    Assignment(String),
    /// A chart's schema rejects the values.
    #[error(
        "the values of {package}/{component} do not match the chart's schema; nothing was written\n{problem}"
    )]
    InvalidValues {
        /// The package.
        package: String,
        /// The component.
        component: String,
        /// What the schema rejects.
        problem: String,
    },
    /// The operator's backend lacks a feature.
    #[error("the operator's {backend} backend cannot {what}")]
    Unsupported {
        /// The backend.
        backend: String,
        /// What was requested.
        what: String,
    },
    /// The API server dropped a field that its CRD does not have.
    #[error("the cluster's Package CRD has no {0}; upgrade the operator and its CRDs")]
    MissingField(&'static str),
    /// The plan changes a suspended package.
    #[error("package {0} is suspended; resume it first")]
    Suspended(String),
    /// The hub would undo the change.
    #[error("package {package} is managed by PackageSet {set}; change it there")]
    ManagedBySet {
        /// The package.
        package: String,
        /// The set.
        set: String,
    },
    /// A file would overwrite a PackageSource that a repository manages.
    #[error("PackageSource {package} is managed by repository {repository}")]
    FromRepository {
        /// The package.
        package: String,
        /// The repository.
        repository: String,
    },
    /// A package cannot be adopted.
    #[error("cannot adopt {package}: {problem}")]
    Adopt {
        /// The package.
        package: String,
        /// The obstacle.
        problem: String,
    },
    /// The releases to import cannot be determined, or their result cannot be written.
    #[error("{0}")]
    Import(String),
    /// An upstream chart cannot become the source of a package.
    #[error("cannot install the chart as {package}: {problem}")]
    #[non_exhaustive]
    Chart {
        /// The package.
        package: String,
        /// The obstacle.
        problem: String,
    },
    /// A package cannot be written to a lock file.
    #[error("cannot lock {package}: {problem}")]
    Lock {
        /// The package.
        package: String,
        /// The obstacle.
        problem: String,
    },
    /// Packages failed during a wait: each name with its state.
    #[error("packages failed: {}", listed(.0))]
    Failed(Vec<(String, String)>),
    /// A wait timed out: each pending package with its state.
    #[error("timed out waiting for {}", listed(.0))]
    NotReady(Vec<(String, String)>),
    /// An atomic plan or a platform rollback that has not ended changes the package.
    #[error(
        "package {package} is part of a plan in progress, led by {leader}; wait for it, or cancel it by rolling {leader} back"
    )]
    #[non_exhaustive]
    PlanInProgress {
        /// The package.
        package: String,
        /// The package that carries the plan.
        leader: String,
    },
    /// There is no usable kubeconfig, or a client cannot be created.
    #[error("cannot connect")]
    Connect(#[source] Box<dyn std::error::Error + Send + Sync>),
}

pub(crate) fn failed(action: impl Into<String>) -> impl FnOnce(kube::Error) -> ClientError {
    let action = action.into();
    move |source| ClientError::Request {
        action,
        source: Box::new(source),
    }
}

fn listed(packages: &[(String, String)]) -> String {
    packages
        .iter()
        .map(|(package, state)| format!("{package} ({state})"))
        .collect::<Vec<_>>()
        .join(", ")
}

impl ClientError {
    /// The HTTP status with which the API server refused a request.
    pub(crate) fn status_code(&self) -> Option<u16> {
        let Self::Request { source, .. } = self else {
            return None;
        };
        let kube::Error::Api(status) = source.as_ref() else {
            return None;
        };
        Some(status.code)
    }
}
