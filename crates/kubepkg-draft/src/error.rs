//! Why an operation on a package failed. A failed operation changes nothing.

use std::io;
use std::path::PathBuf;

use crate::conflict::Conflict;

/// An operation on a package failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "each message documents its variant and fields")]
pub enum Error {
    #[error("failed to access {}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error("invalid path {path:?}: {reason}")]
    InvalidPath { path: String, reason: &'static str },
    #[error("{path} is a symlink, submodule or special file; a package holds only regular files")]
    NotRegular { path: String },
    #[error("the package exceeds the limit of {limit} {unit}")]
    TooLarge { limit: usize, unit: &'static str },
    #[error("{path}: {reason}")]
    InvalidFile { path: String, reason: String },
    #[error("invalid {input} package")]
    InvalidInput {
        input: &'static str,
        source: Box<Error>,
    },
    #[error("in subpackage {directory:?}")]
    InSubpackage {
        directory: String,
        source: Box<Error>,
    },
    #[error("the package has no Kptfile")]
    NoKptfile,
    #[error(
        "the Kptfile has no upstreamLock, so the version to merge from is unknown; only a cloned package can be upgraded"
    )]
    NoLock,
    #[error("the old upstream is {given}, but the Kptfile is locked to {locked}")]
    WrongBase { given: String, locked: String },
    #[error(
        "unknown strategy {name:?}; use resource-merge, fast-forward, force-delete-replace or copy-merge"
    )]
    UnknownStrategy { name: String },
    #[error("cannot fast-forward: local package files have been modified: {}; use another strategy", paths.join(", "))]
    Modified { paths: Vec<String> },
    #[error(
        "subpackage {directory:?} was added in both upstream and local; move or remove the local one"
    )]
    AddedOnBothSides { directory: String },
    #[error(
        "invalid subpackageDir {directory:?}: use a relative path of lowercase letters, digits and '-', such as components/networking (at most 253 characters and 32 segments)"
    )]
    InvalidSubpackageDir { directory: String },
    #[error(
        "cannot clone subpackage: {directory:?} already exists (the parent already has content there); choose another directory, or upgrade it"
    )]
    Occupied { directory: String },
    #[error(
        "{directory:?} is inside the subpackage {enclosing:?}; operate on that subpackage instead"
    )]
    Enclosed {
        directory: String,
        enclosing: String,
    },
    #[error("subpackage {directory:?} not found: there is no {directory}/Kptfile")]
    NoSubpackage { directory: String },
    #[error("upstream {location} not found: {reason}")]
    NoUpstream {
        location: String,
        reason: &'static str,
    },
    #[error(
        "{path}: unsupported function {function}; the available functions are {supported}, and an administrator can map other images to executables"
    )]
    UnsupportedFunction {
        path: String,
        function: String,
        supported: String,
    },
    #[error("{path}: function {function} failed: {reason}")]
    Function {
        path: String,
        function: String,
        reason: String,
    },
    #[error(
        "the changes conflict with changes made in the meantime: {}",
        places(conflicts)
    )]
    Diverged { conflicts: Vec<Conflict> },
    #[error("invalid Git {what}: {reason}")]
    InvalidRemote { what: &'static str, reason: String },
    #[error("failed to run git; is it installed and on PATH?")]
    GitUnavailable(#[source] io::Error),
    #[error("git {command} failed for {url}: {message}")]
    Git {
        command: String,
        url: String,
        message: String,
    },
    #[error("the repository has no branch or tag for workspace {workspace} of package {package}")]
    NoRevision { package: String, workspace: String },
    #[error("another writer changed {reference}; try again")]
    Stale { reference: String },
    #[error("{reference} is not a draft, so its content cannot change")]
    NotDraft { reference: String },
    #[error(
        "the directory of package {package} overlaps {other} in the repository; choose another name"
    )]
    Overlap { package: String, other: String },
    #[error("the readiness gate {condition} of the Kptfile is not met")]
    NotReady { condition: String },
}

impl Error {
    pub(crate) fn file(path: &str, reason: impl Into<String>) -> Self {
        Self::InvalidFile {
            path: path.to_owned(),
            reason: reason.into(),
        }
    }

    pub(crate) fn io(path: impl Into<PathBuf>) -> impl FnOnce(io::Error) -> Self {
        |source| Self::Io {
            path: path.into(),
            source,
        }
    }

    pub(crate) fn input(input: &'static str) -> impl FnOnce(Self) -> Self {
        move |source| Self::InvalidInput {
            input,
            source: Box::new(source),
        }
    }

    pub(crate) fn within(directory: &str) -> impl FnOnce(Self) -> Self {
        |source| Self::InSubpackage {
            directory: directory.to_owned(),
            source: Box::new(source),
        }
    }
}

/// Names the conflicts without their values, which may be secret.
fn places(conflicts: &[Conflict]) -> String {
    conflicts
        .iter()
        .map(Conflict::place)
        .collect::<Vec<_>>()
        .join("; ")
}
