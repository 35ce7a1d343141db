//! Writing an artifact to a registry: blobs that it lacks, then the manifest.
//!
//! A blob that is there is not sent again; one that stands in another repository of the registry is mounted when the
//! caller names that repository. Small blobs go in one request, large ones in chunks, and a chunk that broke off goes
//! on where the registry says it stopped. The manifest comes last, so that a reader never meets a tag whose blobs are
//! missing. Nothing is deleted; pushing the same again changes nothing.

use std::collections::BTreeMap;
use std::io::Cursor;

use bytes::Bytes;
use http::header::{CONTENT_LENGTH, CONTENT_RANGE, CONTENT_TYPE, LOCATION, RANGE};
use http::{Method, StatusCode};
use kubepkg_api::Digest;
use reqwest::Response;
use serde::Serialize;
use tokio::time::Instant;
use url::Url;

use super::registry::OciRegistry;
use super::session::{Actions, Session, content_digest};
use super::upload::{Content, Upload};
use crate::digest_reader::DigestClaim;
use crate::failure::Failure;
use crate::location::shown;
use crate::media_type::IMAGE_MANIFEST;
use crate::net::{ContentKind, Net, header};
use crate::reference::OciReference;
use crate::retry::attempts;

const BLOB_TYPE: &str = "application/octet-stream";
/// Chunks that are refused for their size, or break off, are halved down to this.
const MIN_CHUNK_BYTES: u64 = 256 << 10;

/// Bytes with a media type.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Blob {
    /// What the bytes are.
    pub media_type: String,
    /// The bytes.
    pub content: Bytes,
}

/// What is pushed: a config, layers, and annotations of the manifest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Artifact {
    /// The config.
    pub config: Blob,
    /// The layers, in the order of the manifest.
    pub layers: Vec<Blob>,
    /// Annotations of the manifest.
    pub annotations: BTreeMap<String, String>,
    /// Repositories of the same registry that may have the blobs already.
    pub mount_from: Vec<String>,
}

/// How a manifest names a blob.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Descriptor {
    /// What the bytes are.
    #[serde(rename = "mediaType")]
    pub media_type: String,
    /// Their digest.
    pub digest: Digest,
    /// How many there are.
    pub size: u64,
}

/// What was pushed.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Pushed {
    /// The reference, with its tag.
    pub reference: OciReference,
    /// The manifest.
    pub manifest: Descriptor,
    /// The config.
    pub config: Descriptor,
    /// The layers.
    pub layers: Vec<Descriptor>,
    /// How many blobs were sent; the registry had the others.
    pub uploaded: usize,
}

impl Blob {
    /// How a manifest names it.
    pub fn descriptor(&self) -> Descriptor {
        Descriptor {
            media_type: self.media_type.clone(),
            digest: Digest::of(&self.content),
            size: self.content.len() as u64,
        }
    }
}

/// The manifest with the order of fields that Go's types have.
#[derive(Serialize)]
struct ManifestText<'a> {
    #[serde(rename = "schemaVersion")]
    schema_version: u32,
    config: Descriptor,
    layers: Vec<Descriptor>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    annotations: &'a BTreeMap<String, String>,
}

impl Artifact {
    /// The manifest, byte for byte as Go's encoder writes it.
    ///
    /// # Errors
    ///
    /// Never for texts; the encoder has an error for other things.
    pub fn manifest(&self) -> Result<Vec<u8>, serde_json::Error> {
        let manifest = ManifestText {
            schema_version: 2,
            config: self.config.descriptor(),
            layers: self.layers.iter().map(Blob::descriptor).collect(),
            annotations: &self.annotations,
        };
        let mut text = Vec::new();
        let mut encoder =
            serde_json::Serializer::with_formatter(&mut text, kubepkg_yaml::GoJsonFormatter);
        manifest.serialize(&mut encoder)?;
        Ok(text)
    }
}

/// Where an upload goes on.
enum Begun {
    /// The registry has the blob now.
    Done,
    /// It waits for bytes here.
    At(Url),
}

impl OciRegistry {
    /// Pushes an artifact under the tag of a reference.
    pub(crate) async fn push(
        &self,
        reference: &OciReference,
        artifact: &Artifact,
    ) -> Result<Pushed, Failure> {
        let deadline = Instant::now() + self.limits.total_time;
        let session = self.session(reference, Actions::PullPush).await?;
        let mut uploaded = 0;
        for blob in artifact.layers.iter().chain([&artifact.config]) {
            let Descriptor { digest, size, .. } = blob.descriptor();
            let upload = Upload::new(digest, size, Cursor::new(blob.content.clone()));
            let sent = attempts(&self.limits, deadline, &reference.repository, || {
                session.upload(&upload, &artifact.mount_from)
            })
            .await?;
            uploaded += usize::from(sent);
        }
        let text = artifact.manifest().map_err(|error| Failure::Manifest {
            url: reference.to_string(),
            source: error.into(),
        })?;
        let manifest = Blob {
            media_type: IMAGE_MANIFEST.to_owned(),
            content: text.into(),
        };
        attempts(&self.limits, deadline, &reference.repository, || {
            session.put_manifest(&reference.tag, &manifest.media_type, &manifest.content)
        })
        .await?;
        Ok(Pushed {
            reference: reference.clone(),
            manifest: manifest.descriptor(),
            config: artifact.config.descriptor(),
            layers: artifact.layers.iter().map(Blob::descriptor).collect(),
            uploaded,
        })
    }
}

impl Session<'_> {
    /// Brings a blob to the registry; whether it had to be sent.
    async fn upload(
        &self,
        blob: &Upload<impl Content>,
        mount_from: &[String],
    ) -> Result<bool, Failure> {
        if self.has_blob(&blob.digest).await? {
            return Ok(false);
        }
        for from in mount_from.iter().filter(|from| **from != self.key.1) {
            if self.mount(&blob.digest, from).await? {
                return Ok(false);
            }
        }
        let chunk = self.limits().upload_chunk_bytes.max(1);
        if blob.size > chunk {
            return self.upload_in_chunks(blob).await;
        }
        let Begun::At(place) = self.begin(&[]).await? else {
            return Ok(true);
        };
        let content = blob.read(0, blob.size).await.map_err(Failure::Io)?;
        match self.complete(place, &blob.digest, &content).await {
            Err(failure) if is_too_large(&failure) => self.upload_in_chunks(blob).await,
            outcome => outcome.map(|()| true),
        }
    }

    async fn upload_in_chunks(&self, blob: &Upload<impl Content>) -> Result<bool, Failure> {
        if let Begun::At(place) = self.begin(&[]).await? {
            let chunk = self.limits().upload_chunk_bytes.max(1);
            let place = self.send_chunks(place, blob, chunk).await?;
            self.complete(place, &blob.digest, &Bytes::new()).await?;
        }
        Ok(true)
    }

    /// Uploads a blob in one streamed request, which is fastest, or else in chunks; whether it had to be sent.
    pub(crate) async fn stream(
        &self,
        blob: &Upload<impl Content>,
        net: &Net,
    ) -> Result<bool, Failure> {
        if self.has_blob(&blob.digest).await? {
            return Ok(false);
        }
        let Err(failure) = self.stream_once(blob, net).await else {
            return Ok(true);
        };
        match failure.bare() {
            // The token expired on the way. Unlike a stream, a chunk can be repeated with a new one.
            Failure::Refused { status, .. } if *status == StatusCode::UNAUTHORIZED => {
                Box::pin(self.upload_in_chunks(blob)).await
            }
            _ if is_too_large(&failure) => Box::pin(self.upload_in_chunks(blob)).await,
            // The link drops, or a proxy hangs up on large bodies. Not every registry accepts chunks.
            Failure::Interrupted { .. } if blob.size > MIN_CHUNK_BYTES => {
                Box::pin(self.upload_in_chunks(blob)).await.or(Err(failure))
            }
            _ => Err(failure),
        }
    }

    async fn stream_once(&self, blob: &Upload<impl Content>, net: &Net) -> Result<bool, Failure> {
        let Begun::At(mut place) = self.begin(&[]).await? else {
            return Ok(true);
        };
        place
            .query_pairs_mut()
            .append_pair("digest", blob.digest.as_str());
        let (chunks, mut queue) = tokio::sync::mpsc::channel(1);
        let body = futures::stream::poll_fn(move |context| queue.poll_recv(context));
        let request = net
            .request(Method::PUT, &place, ContentKind::Document)
            .header(CONTENT_TYPE, BLOB_TYPE)
            .header(CONTENT_LENGTH, blob.size)
            .body(reqwest::Body::wrap_stream(body));
        let response = tokio::select! {
            biased;
            failure = blob.feed(chunks, self.limits(), &place) => return Err(failure),
            response = net.send(self.authorized(request, &place), &place) => response?,
        };
        match response.status() {
            StatusCode::CREATED => Ok(true),
            _ => Err(self.unexpected(response, &place).await),
        }
    }

    pub(crate) async fn mount(&self, digest: &Digest, from: &str) -> Result<bool, Failure> {
        match self
            .begin(&[("mount", digest.as_str()), ("from", from)])
            .await
        {
            Ok(begun) => Ok(matches!(begun, Begun::Done)),
            // The specification says 202, but registries decline with all kinds of errors. An upload shows a real one.
            Err(failure)
                if matches!(
                    failure.bare(),
                    Failure::Refused { .. } | Failure::Status { .. }
                ) =>
            {
                Ok(false)
            }
            Err(failure) => Err(failure),
        }
    }

    /// Begins an upload, or mounts a blob.
    async fn begin(&self, query: &[(&str, &str)]) -> Result<Begun, Failure> {
        let mut url = self.url("blobs/uploads/")?;
        if !query.is_empty() {
            url.query_pairs_mut().extend_pairs(query);
        }
        let response = self
            .send_body(Method::POST, &url, BLOB_TYPE, &[], &Bytes::new())
            .await?;
        match response.status() {
            StatusCode::CREATED => Ok(Begun::Done),
            StatusCode::ACCEPTED => location(&response, &url).map(Begun::At),
            _ => Err(self.unexpected(response, &url).await),
        }
    }

    /// Sends the bytes that the registry does not have yet; gives the place where the upload ends.
    async fn send_chunks(
        &self,
        mut place: Url,
        blob: &Upload<impl Content>,
        mut chunk: u64,
    ) -> Result<Url, Failure> {
        let mut sent = 0;
        let mut broken = 0;
        while sent < blob.size {
            let end = blob.size.min(sent.saturating_add(chunk));
            let range = [(CONTENT_RANGE, format!("{sent}-{}", end - 1))];
            let body = blob.read(sent, end).await.map_err(Failure::Io)?;
            let outcome = self
                .send_body(Method::PATCH, &place, BLOB_TYPE, &range, &body)
                .await;
            let failure = match outcome {
                // The specification says 202; ECR answers 201.
                Ok(response) if response.status().is_success() => {
                    if response.headers().contains_key(LOCATION) {
                        place = location(&response, &place)?;
                    }
                    (sent, broken) = (end, 0);
                    continue;
                }
                Ok(response) if response.status() == StatusCode::RANGE_NOT_SATISFIABLE => {
                    self.unexpected(response, &place).await
                }
                Ok(response) => {
                    let failure = self.unexpected(response, &place).await;
                    if is_too_large(&failure) && end - sent > MIN_CHUNK_BYTES {
                        chunk = (end - sent).div_ceil(2);
                        continue;
                    }
                    if !failure.is_transient() {
                        return Err(failure);
                    }
                    failure
                }
                Err(failure) if failure.is_transient() => failure,
                Err(failure) => return Err(failure),
            };
            if matches!(failure, Failure::Interrupted { .. }) && end - sent > MIN_CHUNK_BYTES {
                chunk = (end - sent).div_ceil(2);
            } else {
                broken += 1;
            }
            if broken >= self.registry.limits.retry.attempts {
                return Err(failure);
            }
            tracing::debug!(%failure, sent, "asking where the upload stopped");
            tokio::time::sleep(self.registry.limits.retry.first_wait).await;
            (place, sent) = self.stopped_at(place, failure).await?;
            if sent > end {
                return Err(Failure::Upload {
                    url: shown(&place),
                    reason: "the registry has more bytes than were sent",
                });
            }
        }
        Ok(place)
    }

    /// How far an upload came that broke off. The failure stands when the registry does not know it any more.
    async fn stopped_at(&self, place: Url, failure: Failure) -> Result<(Url, u64), Failure> {
        let response = self.get(&place).await?;
        if response.status() == StatusCode::NOT_FOUND {
            return Err(failure);
        }
        let response = self.succeeded(response, &place).await?;
        let next = if response.headers().contains_key(LOCATION) {
            location(&response, &place)?
        } else {
            place
        };
        // `0-0` is what both an empty upload and one of a single byte say; the byte is sent again then.
        let last = header(response.headers(), &RANGE)
            .and_then(|range| range.trim_start_matches("bytes=").split_once('-'))
            .and_then(|(_, last)| last.parse::<u64>().ok())
            .unwrap_or(0);
        Ok((next, if last == 0 { 0 } else { last + 1 }))
    }

    /// Ends an upload with its last bytes.
    async fn complete(&self, mut place: Url, digest: &Digest, rest: &Bytes) -> Result<(), Failure> {
        place
            .query_pairs_mut()
            .append_pair("digest", digest.as_str());
        let response = self
            .send_body(Method::PUT, &place, BLOB_TYPE, &[], rest)
            .await?;
        match response.status() {
            StatusCode::CREATED => Ok(()),
            _ => Err(self.unexpected(response, &place).await),
        }
    }

    /// Writes a manifest under a tag, or under its digest when the tag is empty.
    pub(crate) async fn put_manifest(
        &self,
        tag: &str,
        media_type: &str,
        content: &Bytes,
    ) -> Result<(), Failure> {
        let expected = Digest::of(content);
        let name = if tag.is_empty() {
            expected.as_str()
        } else {
            tag
        };
        let url = self.url(&format!("manifests/{name}"))?;
        let response = self
            .send_body(Method::PUT, &url, media_type, &[], content)
            .await?;
        match content_digest(&self.succeeded(response, &url).await?) {
            Some(actual) if actual != expected => Err(Failure::Digest {
                url: shown(&url),
                claim: DigestClaim::Header,
                expected: actual,
                actual: expected,
            }),
            _ => Ok(()),
        }
    }

    /// The failure of an answer that is none of those the specification has for it.
    async fn unexpected(&self, response: Response, url: &Url) -> Failure {
        match self.succeeded(response, url).await {
            Err(failure) => failure,
            Ok(_) => Failure::Upload {
                url: shown(url),
                reason: "the response does not follow the distribution specification",
            },
        }
    }
}

fn is_too_large(failure: &Failure) -> bool {
    matches!(failure.bare(), Failure::Status { status, .. } if *status == StatusCode::PAYLOAD_TOO_LARGE)
}

/// Where an answer leads, relative to the request.
fn location(response: &Response, url: &Url) -> Result<Url, Failure> {
    let unusable = |reason| Failure::Upload {
        url: shown(url),
        reason,
    };
    let text = header(response.headers(), &LOCATION)
        .ok_or_else(|| unusable("the response has no Location header"))?;
    let url = response.url();
    let next = url
        .join(text)
        .map_err(|_| unusable("the upload location is not a URL"))?;
    if url.scheme() == "https" && next.scheme() != "https" {
        return Err(unusable("the upload location does not use https"));
    }
    Ok(next)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_manifest_is_written_as_go_writes_it() {
        let blob = |media_type: &str, content: &'static str| Blob {
            media_type: media_type.into(),
            content: Bytes::from_static(content.as_bytes()),
        };
        let artifact = Artifact {
            config: blob("c", "{}"),
            layers: vec![blob("l", "")],
            annotations: BTreeMap::from([("b".into(), "<&>".into()), ("a".into(), "1".into())]),
            mount_from: Vec::new(),
        };
        // SHA-256 of "{}" and of the empty text; Go escapes < > & and sorts maps.
        let expected = concat!(
            r#"{"schemaVersion":2,"config":{"mediaType":"c","#,
            r#""digest":"sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a","size":2},"#,
            r#""layers":[{"mediaType":"l","#,
            r#""digest":"sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855","size":0}],"#,
            r#""annotations":{"a":"1","b":"\u003c\u0026\u003e"}}"#,
        );
        assert_eq!(
            String::from_utf8(artifact.manifest().unwrap()).unwrap(),
            expected
        );
    }
}
