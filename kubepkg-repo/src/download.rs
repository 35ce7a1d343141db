//! The downloads of one refresh: where each file is, conditional requests, and a record of what was fetched.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use tokio::time::{Instant, timeout_at};

use crate::index::MAX_INDEX;
use crate::load_error::LoadError;
use crate::signature::MAX_METADATA;
use crate::transport::{Response, Transport, redact_url};

pub(crate) const INDEX_FILE: &str = "index.yaml";
pub(crate) const SIGNATURE_FILE: &str = "index.yaml.sig";
pub(crate) const ROOT_FILE: &str = "root.yaml";
pub(crate) const HOLDINGS_FILE: &str = "mirror.yaml";
/// The longest chain of roots, and the other files.
pub(crate) const MAX_FILES: usize = 1024 + 4;
/// The time allowed for all files together, whatever the transport.
const TIME_LIMIT: Duration = Duration::from_mins(5);

pub(crate) fn root_file(version: i32) -> String {
    format!("root/{version}.yaml")
}

pub(crate) fn size_limit(name: &str) -> u64 {
    match name {
        INDEX_FILE => MAX_INDEX,
        HOLDINGS_FILE => 8 << 20,
        _ => MAX_METADATA,
    }
}

/// Content and ETag by standard file name.
pub(crate) type Files = BTreeMap<String, (Bytes, Option<String>)>;

pub(crate) struct Downloads<'a> {
    transport: &'a dyn Transport,
    index_url: &'a str,
    cached: Option<&'a Files>,
    deadline: Instant,
    pub(crate) files: Files,
}

impl<'a> Downloads<'a> {
    pub(crate) fn new(
        transport: &'a dyn Transport,
        index_url: &'a str,
        cached: Option<&'a Files>,
    ) -> Self {
        Self {
            transport,
            index_url,
            cached,
            deadline: Instant::now() + TIME_LIMIT,
            files: Files::new(),
        }
    }

    fn url(&self, name: &str) -> String {
        let url = self.index_url;
        let query = url.find('?').filter(|_| url.contains("://"));
        let (index, query) = url.split_at(query.unwrap_or(url.len()));
        let directory = &index[..index.rfind(std::path::is_separator).map_or(0, |at| at + 1)];
        match name.strip_prefix(INDEX_FILE) {
            Some(suffix) if index != directory => format!("{index}{suffix}{query}"),
            _ => format!("{directory}{name}{query}"),
        }
    }

    /// The location of a file, for messages.
    pub(crate) fn location(&self, name: &str) -> String {
        redact_url(&self.url(name))
    }

    pub(crate) async fn get(&mut self, name: &str) -> Result<Option<Bytes>, LoadError> {
        let limit = size_limit(name);
        let cached = self.cached.and_then(|files| files.get(name));
        let etag = cached.and_then(|(_, etag)| etag.as_deref());
        let failed = |source| LoadError::Fetch(self.location(name), source);
        let response = timeout_at(
            self.deadline,
            self.transport.get(&self.url(name), limit, etag),
        )
        .await;
        let (bytes, etag) = match response
            .map_err(|_| failed("timed out".into()))?
            .map_err(failed)?
        {
            Response::NotFound => return Ok(None),
            Response::Found { bytes, etag } => (bytes, etag),
            Response::NotModified => cached
                .cloned()
                .ok_or_else(|| failed("unexpected \"not modified\" response".into()))?,
        };
        if bytes.len() as u64 > limit {
            return Err(failed(
                format!("larger than the limit of {limit} bytes").into(),
            ));
        }
        self.files.insert(name.to_owned(), (bytes.clone(), etag));
        Ok(Some(bytes))
    }
}
