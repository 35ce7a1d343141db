//! [`Remote`]: documents, files, manifests and blobs of any kind, with the credentials, limits and retries of charts.

use std::fmt;
use std::io::{Cursor, SeekFrom};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use kubepkg_api::Digest;
use tokio::io::{AsyncRead, AsyncSeek, AsyncSeekExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::sync::Mutex;
use tokio::time::Instant;
use url::Url;

use crate::cache::{ArchiveCache, Freshness, Validators};
use crate::digest_reader::{DigestClaim, DigestReader, Verified};
use crate::failure::{Failure, Missing};
use crate::fetch::Cache;
use crate::fetch_error::FetchError;
use crate::limits::Limits;
use crate::location::{ChartLocation, shown_text, take_user_info};
use crate::lookup::Credentials;
use crate::manifest::Manifest;
use crate::media_type::TREE_LAYERS;
use crate::mirror::mirrored_reference;
use crate::net::Net;
use crate::oci::{Actions, OciRegistry, Session, Upload};
use crate::options::{SourceError, SourceOptions, parse_mirror};
use crate::plain_http::PlainHttp;
use crate::reference::{OCI_SCHEME, OciReference};
use crate::retry::attempts;
use crate::web::{Site, Web};

/// The name under which the cache records the layer of a pinned manifest.
const TREE: &str = "package tree";

/// A document read from a web server.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Document {
    /// The content.
    pub bytes: Bytes,
    /// The entity tag to pass to the next [`Remote::get`].
    pub etag: Option<String>,
}

/// A client for web servers and OCI registries. Clones share connections, tokens and settings.
///
/// Every request retries transient failures within the [`Limits`], and fails with a [`FetchError`] that names the
/// location. When reading, the digest of a reference takes precedence over its tag.
///
/// # Examples
/// ```no_run
/// # async fn digest() -> Result<(), Box<dyn std::error::Error>> {
/// use kubepkg_source::{OciReference, Remote, SourceOptions};
///
/// let remote = Remote::new(SourceOptions::default())?;
/// let manifest = remote.manifest(&OciReference::parse("oci://registry.example.org/charts/web:1.0.0")?).await?;
/// println!("{}", manifest.digest());
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct Remote {
    pub(crate) oci: Arc<OciRegistry>,
    pub(crate) web: Arc<Web>,
    pub(crate) cache: Cache,
    pub(crate) mirror: Option<ChartLocation>,
    pub(crate) offline: bool,
    pub(crate) limits: Arc<Limits>,
}

#[expect(clippy::missing_errors_doc, reason = "documented once, on the type")]
impl Remote {
    /// Creates a client. Fails if the cache directory, the mirror or the certificates are unusable.
    pub fn new(options: SourceOptions) -> Result<Self, SourceError> {
        let limits = Arc::new(options.limits);
        let cache = options.cache_dir.map(|path| {
            ArchiveCache::open(&path, options.cache_bytes, limits.archive_bytes)
                .map_err(|source| SourceError::Cache { path, source })
        });
        let web = Arc::new(Web {
            net: Net::new(&options.user_agent, &options.tls, &limits)?,
            user_agent: options.user_agent,
            tls: options.tls,
            uploads: OnceLock::new(),
            credentials: Credentials::new(options.credentials),
            plain_http: PlainHttp::new(options.plain_http),
            limits: Arc::clone(&limits),
        });
        Ok(Self {
            oci: Arc::new(OciRegistry::new(&web)),
            web,
            cache: Cache::new(cache.transpose()?),
            mirror: options.mirror.as_deref().map(parse_mirror).transpose()?,
            offline: options.offline,
            limits,
        })
    }

    /// Replaces the registries (`host` or `host:port`) that `owner` wants reached without TLS.
    /// A registry uses plain HTTP for as long as any owner lists it.
    pub fn set_plain_http(&self, owner: &str, hosts: &[String]) {
        self.web.plain_http.set(owner, hosts);
    }

    /// Whether charts and package trees come from a mirror.
    pub fn has_mirror(&self) -> bool {
        self.mirror.is_some()
    }

    /// Whether plain HTTP was requested for a registry.
    pub fn is_plain_http(&self, host: &str) -> bool {
        self.web.plain_http.requested(host)
    }

    /// Reads a document of at most `limit` bytes after decompression; `None` if it still has the entity tag.
    pub async fn get(
        &self,
        url: &str,
        limit: u64,
        etag: Option<&str>,
    ) -> Result<Option<Document>, FetchError> {
        let known = Validators {
            etag: etag.map(str::to_owned),
            last_modified: None,
        };
        let read = self.retry(shown_text(url), self.limits.total_time, || async {
            let (site, url) = self.site(url).await?;
            site.document(&url, Missing::File, limit, &known).await
        });
        Ok(read.await?.map(|(validators, content)| Document {
            bytes: content.into_parts().0,
            etag: validators.etag,
        }))
    }

    /// Downloads a file of at most `limit` bytes without decoding it. With a digest, it is verified and cached.
    pub async fn get_file(
        &self,
        url: &str,
        limit: u64,
        digest: Option<&Digest>,
    ) -> Result<Verified, FetchError> {
        let download = self.retry(shown_text(url), self.limits.total_time, || async {
            let (site, url) = self.site(url).await?;
            let mut reader = DigestReader::new(limit);
            if let Some(digest) = digest {
                reader = reader.expect(DigestClaim::Pin, digest.clone());
            }
            site.file(&url, Missing::File, reader).await
        });
        match digest {
            Some(digest) => self.cached(digest, download).await,
            None => download.await,
        }
    }

    /// Reads an image manifest or index.
    pub async fn manifest(&self, reference: &OciReference) -> Result<Manifest, FetchError> {
        self.registry(reference, Actions::Pull, |session| async move {
            let (bytes, _) = session.manifest(reference).await?.into_parts();
            Manifest::parse(bytes).map_err(|error| Failure::Manifest {
                url: reference.to_string(),
                source: error.into(),
            })
        })
        .await
    }

    /// The digest of a manifest, or `None` if it does not exist.
    pub async fn head_manifest(
        &self,
        reference: &OciReference,
    ) -> Result<Option<Digest>, FetchError> {
        self.registry(reference, Actions::Pull, |session| async move {
            session.head_manifest(reference).await
        })
        .await
    }

    /// Writes a manifest under the reference's tag, or under its own digest when there is no tag.
    pub async fn put_manifest(
        &self,
        reference: &OciReference,
        manifest: &Manifest,
    ) -> Result<(), FetchError> {
        self.registry(reference, Actions::PullPush, |session| async move {
            session
                .put_manifest(&reference.tag, manifest.media_type(), manifest.bytes())
                .await
        })
        .await
    }

    /// Lists the tags of the reference's repository.
    pub async fn tags(&self, reference: &OciReference) -> Result<Vec<String>, FetchError> {
        self.retry(location(reference), self.limits.total_time, || {
            self.oci.tags(reference)
        })
        .await
    }

    /// Whether the reference's repository has a blob.
    pub async fn has_blob(
        &self,
        reference: &OciReference,
        digest: &Digest,
    ) -> Result<bool, FetchError> {
        self.registry(reference, Actions::Pull, |session| async move {
            session.has_blob(digest).await
        })
        .await
    }

    /// Mounts a blob from another repository of the same registry; `false` if the registry declines.
    pub async fn mount_blob(
        &self,
        reference: &OciReference,
        digest: &Digest,
        from: &str,
    ) -> Result<bool, FetchError> {
        self.registry(reference, Actions::PullPush, |session| async move {
            session.mount(digest, from).await
        })
        .await
    }

    /// Reads a blob of at most `limit` bytes into memory.
    pub async fn blob(
        &self,
        reference: &OciReference,
        digest: &Digest,
        limit: u64,
    ) -> Result<Verified, FetchError> {
        self.registry(reference, Actions::Pull, |session| async move {
            session.blob(digest, limit).await
        })
        .await
    }

    /// Streams a blob of at most `size` bytes to the current position of `to`, and flushes it.
    /// After an error, what was written is unverified and must be discarded.
    pub async fn download_blob(
        &self,
        reference: &OciReference,
        digest: &Digest,
        size: u64,
        mut to: impl AsyncWrite + AsyncSeek + Unpin + Send,
    ) -> Result<(), FetchError> {
        let start = to.stream_position().await;
        let start =
            start.map_err(|error| FetchError::at(location(reference), Failure::Io(error)))?;
        let to = Mutex::new(to);
        self.retry(location(reference), self.limits.stream_time, || async {
            let mut to = to.lock().await;
            to.seek(SeekFrom::Start(start)).await.map_err(Failure::Io)?;
            let session = self.oci.session(reference, Actions::Pull).await?;
            session.read_blob(digest, size, Some(&mut *to)).await?;
            to.flush().await.map_err(Failure::Io)
        })
        .await
    }

    /// Uploads a blob from memory; `false` if the repository already had it.
    pub async fn put_blob(
        &self,
        reference: &OciReference,
        content: Bytes,
    ) -> Result<bool, FetchError> {
        let (digest, size) = (Digest::of(&content), content.len() as u64);
        self.upload_blob(reference, &digest, size, Cursor::new(content))
            .await
    }

    /// Uploads the next `size` bytes of `content` in one streamed request, or in chunks if that is too large or
    /// breaks off; `false` if the repository already had the blob. The upload is completed only if the bytes match the digest.
    pub async fn upload_blob(
        &self,
        reference: &OciReference,
        digest: &Digest,
        size: u64,
        content: impl AsyncRead + AsyncSeek + Unpin + Send,
    ) -> Result<bool, FetchError> {
        let upload = Upload::new(digest.clone(), size, content);
        self.retry(location(reference), self.limits.stream_time, || async {
            let session = self.oci.session(reference, Actions::PullPush).await?;
            session.stream(&upload, self.web.uploads()?).await
        })
        .await
    }

    /// Fetches the `tar.gz` layer of a package tree, from the mirror if one is configured.
    /// A cached tree that is pinned by digest needs no network.
    pub async fn tree(&self, reference: &OciReference) -> Result<Verified, FetchError> {
        let reference = match &self.mirror {
            Some(mirror) => mirrored_reference(mirror, reference)
                .map_err(|error| FetchError::at(location(reference), Failure::Location(error)))?,
            None => reference.clone(),
        };
        let layer = self.tree_layer(&reference).await?;
        self.cached(
            &layer,
            self.blob(&reference, &layer, self.limits.tree_bytes),
        )
        .await
    }

    async fn tree_layer(&self, reference: &OciReference) -> Result<Digest, FetchError> {
        let pin = reference.digest.clone();
        let known = self
            .cache
            .run(move |cache| cache.version("", TREE, &pin, Duration::MAX));
        if let Some(Freshness::Fresh(layer) | Freshness::Stale(layer)) = known.await {
            return Ok(layer);
        }
        let layer = self
            .registry(reference, Actions::Pull, |session| async move {
                let layer = session.layer(reference, &TREE_LAYERS).await?;
                layer.ok_or_else(|| Failure::NoTree {
                    reference: reference.to_string(),
                })
            })
            .await?;
        if !reference.digest.is_empty() {
            let (pin, layer) = (reference.digest.clone(), layer.clone());
            self.cache
                .write(move |cache| cache.remember_version("", TREE, &pin, &layer))
                .await;
        }
        Ok(layer)
    }

    async fn cached(
        &self,
        digest: &Digest,
        download: impl Future<Output = Result<Verified, FetchError>>,
    ) -> Result<Verified, FetchError> {
        if let Some(cached) = self.cache.archive(digest).await {
            return Ok(cached.archive);
        }
        let content = download.await?;
        if content.bytes().len() as u64 <= self.limits.archive_bytes {
            let content = content.clone();
            self.cache.write(move |cache| cache.keep(&content)).await;
        }
        Ok(content)
    }

    pub(crate) async fn site(&self, url: &str) -> Result<(Site, Url), Failure> {
        let mut url = Url::parse(url).map_err(|error| Failure::Location(error.into()))?;
        if !matches!(url.scheme(), "http" | "https") {
            return Err(Failure::Scheme {
                scheme: url.scheme().to_owned(),
            });
        }
        let credential = take_user_info(&mut url);
        Ok((self.web.site(&url, credential.as_ref()).await?, url))
    }

    async fn registry<'a, T, F: Future<Output = Result<T, Failure>>>(
        &'a self,
        reference: &OciReference,
        actions: Actions,
        attempt: impl Fn(Session<'a>) -> F,
    ) -> Result<T, FetchError> {
        self.retry(location(reference), self.limits.total_time, || async {
            let session = self.oci.session(reference, actions).await?;
            attempt(session).await
        })
        .await
    }

    pub(crate) async fn retry<T, F: Future<Output = Result<T, Failure>>>(
        &self,
        location: String,
        time: Duration,
        attempt: impl Fn() -> F,
    ) -> Result<T, FetchError> {
        if self.offline {
            return Err(FetchError::at(location, Failure::Offline));
        }
        let outcome = attempts(&self.limits, Instant::now() + time, &location, attempt).await;
        outcome.map_err(|failure| FetchError::at(location, failure))
    }
}

fn location(reference: &OciReference) -> String {
    format!(
        "{OCI_SCHEME}{}/{}",
        reference.registry, reference.repository
    )
}

impl fmt::Debug for Remote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Remote")
            .field("mirror", &self.mirror)
            .field("offline", &self.offline)
            .finish_non_exhaustive()
    }
}
