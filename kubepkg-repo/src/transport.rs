//! How repository files are fetched: a [`Transport`] per URL scheme. Transports are never trusted.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use kubepkg_source::Remote;

use crate::download::{
    HOLDINGS_FILE, INDEX_FILE, ROOT_FILE, SIGNATURE_FILE, root_file, size_limit,
};
use crate::file::{self, FileError};

/// The error of a [`Transport`]. It is shown in the Repository's status, so it must not contain secrets.
pub type TransportError = Box<dyn std::error::Error + Send + Sync>;

/// The answer to [`Transport::get`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Response {
    /// The file; see [`Response::found`].
    #[non_exhaustive]
    Found {
        /// Its content.
        bytes: Bytes,
        /// A token for this content, passed to the next request.
        etag: Option<String>,
    },
    /// The file still has the ETag of the request.
    NotModified,
    /// There is no such file.
    NotFound,
}

impl Response {
    /// A response with content.
    pub fn found(bytes: impl Into<Bytes>, etag: Option<String>) -> Self {
        Self::Found {
            bytes: bytes.into(),
            etag,
        }
    }
}

/// Fetches the index, signatures and roots for one URL scheme.
#[async_trait]
pub trait Transport: Send + Sync {
    /// Fetches a file, failing once it exceeds `limit` bytes. Support for `etag` is optional.
    async fn get(
        &self,
        url: &str,
        limit: u64,
        etag: Option<&str>,
    ) -> Result<Response, TransportError>;
}

/// Index transports by URL scheme, in addition to the built-in `http`, `https` and `oci`.
#[derive(Clone, Default)]
pub struct Transports(BTreeMap<String, Arc<dyn Transport>>);

impl Transports {
    /// Registers a transport, replacing any other for the scheme, including a built-in one.
    #[must_use]
    pub fn with(mut self, scheme: &str, transport: impl Transport + 'static) -> Self {
        self.0
            .insert(scheme.to_ascii_lowercase(), Arc::new(transport));
        self
    }

    pub(crate) fn or(mut self, scheme: &str, transport: impl Transport + 'static) -> Self {
        self.0
            .entry(scheme.to_owned())
            .or_insert_with(|| Arc::new(transport));
        self
    }

    /// The transport for a URL. Text without a scheme is a path.
    pub(crate) fn for_url(&self, url: &str) -> Option<&dyn Transport> {
        let scheme = url.split_once("://").map_or("file", |(scheme, _)| scheme);
        self.0
            .get(&scheme.to_ascii_lowercase())
            .map(|transport| &**transport)
    }

    pub(crate) fn schemes(&self) -> Vec<String> {
        let oci = (!self.0.contains_key("oci")).then(|| "oci".to_owned());
        self.0.keys().cloned().chain(oci).collect()
    }
}

impl fmt::Debug for Transports {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

#[async_trait]
impl Transport for Remote {
    async fn get(
        &self,
        url: &str,
        limit: u64,
        etag: Option<&str>,
    ) -> Result<Response, TransportError> {
        match Remote::get(self, url, limit, etag).await {
            Ok(Some(document)) => Ok(Response::found(document.bytes, document.etag)),
            Ok(None) => Ok(Response::NotModified),
            Err(error) if error.is_missing() => Ok(Response::NotFound),
            Err(error) => Err(error.failure.into()),
        }
    }
}

pub(crate) struct LocalFiles;

#[async_trait]
impl Transport for LocalFiles {
    async fn get(
        &self,
        url: &str,
        limit: u64,
        _etag: Option<&str>,
    ) -> Result<Response, TransportError> {
        let path = PathBuf::from(url.strip_prefix("file://").unwrap_or(url));
        match tokio::task::spawn_blocking(move || file::read(&path, limit)).await? {
            Ok(bytes) => Ok(Response::found(bytes, None)),
            Err(error) if error.is_missing() => Ok(Response::NotFound),
            Err(error) => Err(error.source.into()),
        }
    }
}

/// The unverified files of one repository, by standard name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct FileSet(pub(crate) BTreeMap<String, Bytes>);

impl FileSet {
    pub(crate) fn is_standard(name: &str) -> bool {
        let version = name
            .trim_start_matches("root/")
            .trim_end_matches(".yaml")
            .parse();
        [INDEX_FILE, SIGNATURE_FILE, ROOT_FILE, HOLDINGS_FILE].contains(&name)
            || version.is_ok_and(|version| root_file(version) == name)
    }

    /// Reads the files that exist around a local index.
    pub(crate) fn read(index: &Path) -> Result<Self, FileError> {
        let mut files = Self::roots(&index.with_file_name(ROOT_FILE))?;
        files.add(INDEX_FILE, index)?;
        files.add(SIGNATURE_FILE, &file::with_suffix(index, ".sig"))?;
        files.add(HOLDINGS_FILE, &index.with_file_name(HOLDINGS_FILE))?;
        Ok(files)
    }

    /// Reads a root and the chain next to it.
    pub(crate) fn roots(root: &Path) -> Result<Self, FileError> {
        let (mut files, mut version) = (Self::default(), 1);
        files.add(ROOT_FILE, root)?;
        while files.add(
            &root_file(version),
            &root.with_file_name(root_file(version)),
        )? {
            version += 1;
        }
        Ok(files)
    }

    fn add(&mut self, name: &str, path: &Path) -> Result<bool, FileError> {
        match file::read(path, size_limit(name)) {
            Err(error) if error.is_missing() => return Ok(false),
            bytes => self.0.insert(name.to_owned(), bytes?.into()),
        };
        Ok(true)
    }
}

#[async_trait]
impl Transport for FileSet {
    async fn get(
        &self,
        url: &str,
        _limit: u64,
        _etag: Option<&str>,
    ) -> Result<Response, TransportError> {
        Ok(self.0.get(url).map_or(Response::NotFound, |bytes| {
            Response::found(bytes.clone(), None)
        }))
    }
}

/// Removes the user information and the query from a URL, since either may hold a secret.
pub fn redact_url(url: &str) -> String {
    let Some((scheme, rest)) = url.split_once("://") else {
        return url.to_owned();
    };
    let authority = rest.split('/').next().unwrap_or_default();
    let rest = &rest[authority.rfind('@').map_or(0, |at| at + 1)..];
    format!("{scheme}://{}", rest.split('?').next().unwrap_or_default())
}
