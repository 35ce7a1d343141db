//! Why a repository was not accepted.

use std::time::Duration;

use jiff::Timestamp;
use kubepkg_api::RepositoryReason;

use crate::admission::Refusal;
use crate::index::IndexError;
use crate::root::RootError;
use crate::signature::SignatureError;
use crate::transport::TransportError;

/// A repository could not be loaded. Unnamed strings are the URL of the file, without credentials.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LoadError {
    /// No transport handles the URL; these schemes have one.
    #[error("unsupported URL {:?}: the scheme must be one of {}", .0, .1.join(", "))]
    Scheme(String, Vec<String>),
    /// The transport failed.
    #[error("failed to fetch {0}")]
    Fetch(String, #[source] TransportError),
    /// The index does not exist.
    #[error("index {0} not found")]
    NoIndex(String),
    /// A root does not exist.
    #[error("root {0} not found")]
    NoRoot(String),
    /// The index is malformed.
    #[error("invalid index {0}")]
    Index(String, #[source] IndexError),
    /// A root is malformed.
    #[error("invalid root {0}")]
    Root(String, #[source] RootError),
    /// The Repository names no keys and does not allow unsigned indexes.
    #[error("no keys to verify the index with")]
    NoKeys,
    /// The Repository's keys or threshold are unusable.
    #[error("invalid trust settings: {problem}")]
    Trust {
        /// The field and what is wrong with it.
        problem: String,
    },
    /// The signature file does not exist.
    #[error("the index is not signed: signature file {0} not found")]
    Unsigned(String),
    /// The signature file is malformed.
    #[error("invalid signature file {0}")]
    Signatures(String, #[source] SignatureError),
    /// Too few trusted keys signed a file.
    #[error(
        "signature verification failed for {url}: signed by {valid} of {keys}, {needed} required"
    )]
    Untrusted {
        /// The file.
        url: String,
        /// Which keys were expected to sign.
        keys: String,
        /// How many did.
        valid: i32,
        /// How many must.
        needed: i32,
    },
    /// The index or the current root has expired.
    #[error("{0} expired at {1}")]
    Expired(String, Timestamp),
    /// The index is dated more than a day ahead.
    #[error("index {0} was generated at {1}, which is in the future")]
    Future(String, Timestamp),
    /// A mirror's record of what it holds is malformed, for the given reason.
    #[error("invalid mirror record {0}: {1}")]
    Holdings(String, String),
    /// The index does not say when it was generated.
    #[error("index {0} has no `generated` time")]
    Undated(String),
    /// The index never expires, although the repository has a root of trust.
    #[error("index {0} has no `expires` time, which a root of trust requires")]
    NoExpiry(String),
    /// The index is older than the accepted one.
    #[error(
        "rollback refused: the index generated at {offered} is older than the accepted one, generated at {accepted}"
    )]
    IndexRollback {
        /// When the fetched index was generated.
        offered: Timestamp,
        /// When the accepted index was generated.
        accepted: Timestamp,
    },
    /// The root is older than the accepted one.
    #[error(
        "rollback refused: root version {offered} is older than the accepted version {accepted}"
    )]
    RootRollback {
        /// The fetched version.
        offered: i32,
        /// The accepted version.
        accepted: i32,
    },
    /// The root differs from the accepted root of this version.
    #[error("fork refused: root version {0} differs from the accepted root of that version")]
    Fork(i32),
    /// A file of the chain holds this version instead of the one in its name.
    #[error("broken root chain: {0} holds version {1}")]
    Sequence(String, i32),
    /// The chain is too long to follow.
    #[error("the root claims version {version}, which is more than {limit} versions ahead")]
    ChainTooLong {
        /// The claimed version.
        version: i32,
        /// How many versions are followed at most.
        limit: i32,
    },
    /// An admission policy refused the index.
    #[error("the admission policy refused the index")]
    Refused(#[from] Refusal),
}

impl LoadError {
    /// The reason for the Repository's `Ready` condition.
    pub fn reason(&self) -> RepositoryReason {
        match self {
            Self::Scheme(..) | Self::Fetch(..) | Self::NoIndex(_) | Self::NoRoot(_) => {
                RepositoryReason::FetchFailed
            }
            Self::Index(..) | Self::Root(..) | Self::Holdings(..) => RepositoryReason::InvalidIndex,
            _ => RepositoryReason::IndexRefused,
        }
    }

    /// How long the server asked clients to wait.
    pub fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::Fetch(_, source) => source
                .downcast_ref::<kubepkg_source::Failure>()?
                .retry_after(),
            _ => None,
        }
    }

    /// Whether a release in progress can cause it, by replacing one file before another.
    pub(crate) fn may_be_torn(&self) -> bool {
        matches!(
            self,
            Self::Untrusted { .. } | Self::Unsigned(_) | Self::Signatures(..) | Self::NoRoot(_)
        )
    }

    /// What to do about it.
    pub fn hint(&self) -> Option<&'static str> {
        Some(match self {
            Self::NoIndex(url) if url.starts_with("oci://") => {
                "give the location that `publish --to` was given, or that `bundle import` printed"
            }
            Self::Future(..) => "check this machine's clock and the publisher's",
            Self::NoIndex(_) => {
                "give the location of the index file, usually ending in /index.yaml"
            }
            Self::NoRoot(_) => "publish root.yaml and every root/VERSION.yaml next to the index",
            Self::NoKeys => {
                "set --public-key, --root-key or --allow-unsigned (in a Repository: publicKeys, trust or allowUnsigned)"
            }
            Self::Unsigned(_) => "publish the .sig file next to the index",
            Self::Untrusted { .. } => {
                "check that the keys are the repository's, and that the file was not changed or truncated after signing"
            }
            Self::Expired(..) => {
                "check the clock, or ask the maintainers to publish and sign a new one"
            }
            Self::NoExpiry(_) => "build the index with --expires",
            Self::IndexRollback { .. } | Self::RootRollback { .. } | Self::Fork(_) => {
                "the server may be stale or compromised; to trust it anyway, remove the repository and add it again"
            }
            _ => return None,
        })
    }
}
