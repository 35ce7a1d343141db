//! The settings shared by every kind of fetch.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use crate::credentials::CredentialSource;
use crate::limits::Limits;
use crate::location::{ChartLocation, LocationError, shown_text};
use crate::net::NetError;
use crate::tls::Tls;

/// How charts are fetched.
#[derive(Clone)]
#[non_exhaustive]
pub struct SourceOptions {
    /// The cache directory; without one, nothing is cached.
    pub cache_dir: Option<PathBuf>,
    /// Bytes that cached archives may take together. Default: 2 GiB.
    pub cache_bytes: u64,
    /// How long a version without a pinned digest is taken from the cache before its repository is
    /// asked again. Default: 10 min.
    pub unpinned_fresh_for: Duration,
    /// Uses the cache alone.
    pub offline: bool,
    /// A registry (`oci://…`) that is asked in place of every other one.
    pub mirror: Option<String>,
    /// Speaks plain HTTP to every registry; to loopback it is spoken anyway.
    pub plain_http: bool,
    /// Where credentials come from, asked in this order.
    pub credentials: Vec<Arc<dyn CredentialSource>>,
    /// Certificates: which authorities are trusted, and who this client is.
    pub tls: Tls,
    /// Sent with every request. Default: `kubepkg/<version>`.
    pub user_agent: String,
    /// Sizes, times and attempts.
    pub limits: Limits,
}

impl Default for SourceOptions {
    fn default() -> Self {
        Self {
            cache_dir: None,
            cache_bytes: 2 << 30,
            unpinned_fresh_for: Duration::from_mins(10),
            offline: false,
            mirror: None,
            plain_http: false,
            credentials: Vec::new(),
            tls: Tls::default(),
            user_agent: concat!("kubepkg/", env!("CARGO_PKG_VERSION")).to_owned(),
            limits: Limits::default(),
        }
    }
}

/// The options can't be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SourceError {
    /// The cache directory cannot be created.
    #[error("failed to create the cache directory {}", path.display())]
    Cache {
        /// The folder.
        path: PathBuf,
        /// What went wrong.
        #[source]
        source: io::Error,
    },
    /// The mirror is no `oci://` location.
    #[error("the mirror {mirror:?} is not an oci:// location")]
    Mirror {
        /// What was given, without user information.
        mirror: String,
        /// Why.
        #[source]
        source: LocationError,
    },
    /// The HTTP clients can't be made.
    #[error(transparent)]
    Net(#[from] NetError),
}

pub(crate) fn parse_mirror(text: &str) -> Result<ChartLocation, SourceError> {
    let error = |source| SourceError::Mirror {
        mirror: shown_text(text),
        source,
    };
    match ChartLocation::parse(text).map_err(error)? {
        mirror @ ChartLocation::Oci(_) => Ok(mirror),
        _ => Err(error(LocationError::Mirror)),
    }
}
