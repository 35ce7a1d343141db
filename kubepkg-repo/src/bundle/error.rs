//! Why a bundle could not be created, verified or imported.

use kubepkg_api::Digest;
use kubepkg_source::FetchError;

use crate::admission::Refusal;
use crate::file::FileError;
use crate::load_error::LoadError;

/// A bundle operation failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BundleError {
    /// A local file could not be read or written.
    #[error(transparent)]
    File(#[from] FileError),
    /// A registry or chart repository failed.
    #[error(transparent)]
    Fetch(Box<FetchError>),
    /// A transfer was cancelled because the runtime is shutting down.
    #[error("a transfer was interrupted")]
    Interrupted(#[from] tokio::task::JoinError),
    /// A file, entry, package or reference is malformed or exceeds a limit.
    #[error("{subject}: {problem}")]
    Invalid {
        /// What is malformed.
        subject: String,
        /// What is wrong with it.
        problem: String,
    },
    /// The named repository failed the trust checks.
    #[error("repository {0} in the bundle is not trusted")]
    Repository(String, #[source] Box<LoadError>),
    /// The admission policy refuses the named package.
    #[error("the admission policy refused {0}")]
    Refused(String, #[source] Refusal),
    /// Something that the signed packages need is absent.
    #[error("{0} is missing from the bundle")]
    Missing(String),
    /// The bundle holds something that no signed package refers to.
    #[error("unexpected {0} in the bundle: no signed package refers to it")]
    Extra(String),
    /// The named entry does not have the expected digest or size.
    #[error("{0} in the bundle is corrupt or was altered: it does not match its digest")]
    Altered(String),
    /// Only the bundle vouches for this image.
    #[error("image {0} is not pinned by a signed package")]
    Unpinned(String),
    /// An incremental bundle omits a blob that the mirror does not have.
    #[error("the bundle omits blob {0} of {1}, and the mirror does not have it")]
    NotMirrored(Digest, String),
    /// Two different things map to one place in the mirror.
    #[error("{first} and {second} collide at {target} in the mirror")]
    Collision {
        /// The one.
        first: String,
        /// The other.
        second: String,
        /// The place in the mirror.
        target: String,
    },
    /// The place for a repository holds one that the trusted keys did not sign.
    #[error("{0} holds a repository of another publisher: the given keys did not sign it")]
    Foreign(String),
    /// The repository that an earlier import left at this place is unreadable, or its root is newer or different.
    #[error("cannot replace the repository at {0}")]
    Replace(String, #[source] Box<LoadError>),
    /// The repository could not be written to this place in the mirror.
    #[error("failed to push the repository to {0}")]
    Push(String, #[source] crate::transport::TransportError),
    /// Nothing vouches for this operator image.
    #[error("no signature covers the operator image {0}, and no matching digest was given")]
    OperatorImage(String),
    /// The mirror refuses the named image because some of its platforms were left out.
    #[error("the mirror refused image {0}, of which the bundle has only some platforms")]
    PartialImage(String, #[source] Box<FetchError>),
}

impl From<FetchError> for BundleError {
    fn from(error: FetchError) -> Self {
        Self::Fetch(Box::new(error))
    }
}

impl BundleError {
    /// What to do about it.
    pub fn hint(&self) -> Option<&'static str> {
        Some(match self {
            Self::Repository(_, error) | Self::Replace(_, error) => match **error {
                LoadError::IndexRollback { .. } | LoadError::RootRollback { .. } => {
                    "a newer bundle was already imported; create this one again from the current repository"
                }
                _ => return error.hint(),
            },
            Self::Missing(_) | Self::Extra(_) | Self::Altered(_) => {
                "copy or create the bundle again"
            }
            Self::Unpinned(_) => {
                "pin the image in the package, or pass --allow-unpinned-images if you trust the bundle's origin"
            }
            Self::Foreign(_) => {
                "import it under another name with --rename OLD=NEW; if the publisher changed keys, give the old one too"
            }
            Self::OperatorImage(_) => {
                "pass --operator-digest with the digest that `bundle create` printed"
            }
            Self::NotMirrored(..) => {
                "import the earlier bundle first, or create this one without --since"
            }
            Self::PartialImage(..) => {
                "allow incomplete image indexes in the registry, or create the bundle without --platform"
            }
            _ => return None,
        })
    }
}

pub(super) fn invalid(
    subject: impl std::fmt::Display,
    problem: impl std::fmt::Display,
) -> BundleError {
    BundleError::Invalid {
        subject: subject.to_string(),
        problem: problem.to_string(),
    }
}
