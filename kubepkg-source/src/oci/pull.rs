//! Reads manifests and blobs, and checks them against their digests.

use http::header::{ACCEPT, CACHE_CONTROL, RANGE};
use http::{Method, StatusCode};
use kubepkg_api::Digest;
use reqwest::Response;
use serde::Deserialize;
use url::Url;

use super::session::{Session, content_digest};
use crate::digest_reader::{DigestClaim, DigestReader, Verified};
use crate::failure::{Failure, Missing};
use crate::location::shown;
use crate::media_type::MANIFESTS;
use crate::net::{ContentKind, Sink, download, read_body};
use crate::reference::OciReference;

/// Manifests that are read while searching an image index for a layer.
const MAX_MANIFESTS: usize = 32;

/// The parts of a manifest or index that lead to a layer. Like Helm, this tolerates anything else being absent.
#[derive(Deserialize)]
struct Listing {
    #[serde(rename = "schemaVersion")]
    schema_version: u32,
    layers: Option<Vec<Entry>>,
    manifests: Option<Vec<Entry>>,
}

#[derive(Deserialize)]
struct Entry {
    #[serde(rename = "mediaType")]
    media_type: String,
    digest: String,
}

impl Listing {
    fn parse(bytes: &[u8], url: &Url) -> Result<Self, Failure> {
        let source = match serde_json::from_slice::<Self>(bytes) {
            Ok(listing) if listing.schema_version == 2 => return Ok(listing),
            Ok(listing) => format!("schema version {}", listing.schema_version).into(),
            Err(error) => error.into(),
        };
        Err(Failure::Manifest {
            url: shown(url),
            source,
        })
    }
}

impl Entry {
    fn digest(&self, url: &Url) -> Result<Digest, Failure> {
        Digest::new(&self.digest).map_err(|_| Failure::ForeignDigest {
            url: shown(url),
            text: self.digest.clone(),
        })
    }
}

/// The digest that a reference pins, if any.
fn pinned(reference: &OciReference) -> Result<Option<Digest>, Failure> {
    let digest = (!reference.digest.is_empty()).then(|| Digest::new(&reference.digest));
    digest.transpose().map_err(Failure::PinnedDigest)
}

impl Session<'_> {
    /// The URL of the reference's digest, or of its tag when it has no digest.
    pub(crate) fn manifest_url(&self, reference: &OciReference) -> Result<Url, Failure> {
        match (pinned(reference)?, reference.tag.as_str()) {
            (Some(digest), _) => self.url(&format!("manifests/{digest}")),
            (None, "") => self.url("manifests/latest"),
            (None, tag) => self.url(&format!("manifests/{tag}")),
        }
    }

    async fn request_manifest(
        &self,
        method: Method,
        url: &Url,
    ) -> Result<Option<Response>, Failure> {
        let response = self.send(method, url, ContentKind::Document, |request| {
            let request = request.header(ACCEPT, MANIFESTS.join(", "));
            if url.path().contains("/manifests/sha256:") {
                request
            } else {
                request.header(CACHE_CONTROL, "no-cache")
            }
        });
        self.found(response.await?, url).await
    }

    pub(crate) async fn manifest(&self, reference: &OciReference) -> Result<Verified, Failure> {
        let url = self.manifest_url(reference)?;
        let Some(response) = self.request_manifest(Method::GET, &url).await? else {
            return Err(Failure::Missing {
                what: Missing::Manifest,
                at: reference.to_string(),
            });
        };
        let mut reader = DigestReader::new(self.limits().manifest_bytes);
        if let Some(digest) = content_digest(&response) {
            reader = reader.expect(DigestClaim::Header, digest);
        }
        if let Some(digest) = pinned(reference)? {
            reader = reader.expect(DigestClaim::Reference, digest);
        }
        read_body(response, reader, &url).await
    }

    pub(crate) async fn head_manifest(
        &self,
        reference: &OciReference,
    ) -> Result<Option<Digest>, Failure> {
        let url = self.manifest_url(reference)?;
        let Some(response) = self.request_manifest(Method::HEAD, &url).await? else {
            return Ok(None);
        };
        // The header is optional.
        match content_digest(&response) {
            Some(digest) => Ok(Some(digest)),
            None => Ok(Some(self.manifest(reference).await?.into_parts().1)),
        }
    }

    /// Fails if the reference has a tag and a digest, and the tag points to another manifest.
    pub(crate) async fn check_tag(&self, reference: &OciReference) -> Result<(), Failure> {
        let Some(expected) = pinned(reference)?.filter(|_| !reference.tag.is_empty()) else {
            return Ok(());
        };
        let tagged = OciReference {
            digest: String::new(),
            ..reference.clone()
        };
        match self.head_manifest(&tagged).await? {
            Some(actual) if actual != expected => Err(Failure::Digest {
                url: shown(&self.manifest_url(&tagged)?),
                claim: DigestClaim::Reference,
                expected,
                actual,
            }),
            _ => Ok(()),
        }
    }

    /// The first layer of one of the media types, looking through image indexes.
    pub(crate) async fn layer(
        &self,
        reference: &OciReference,
        media_types: &[&str],
    ) -> Result<Option<Digest>, Failure> {
        let mut pending = vec![reference.clone()];
        for _ in 0..MAX_MANIFESTS {
            let Some(next) = pending.pop() else { break };
            let url = self.manifest_url(&next)?;
            let listing = Listing::parse(self.manifest(&next).await?.bytes(), &url)?;
            let mut layers = listing.layers.iter().flatten();
            if let Some(layer) =
                layers.find(|layer| media_types.contains(&layer.media_type.as_str()))
            {
                return layer.digest(&url).map(Some);
            }
            for child in listing.manifests.iter().flatten().rev() {
                pending.push(reference.clone().with_digest(&child.digest(&url)?));
            }
        }
        Ok(None)
    }

    pub(crate) async fn has_blob(&self, digest: &Digest) -> Result<bool, Failure> {
        let url = self.url(&format!("blobs/{digest}"))?;
        let response = self.send(Method::HEAD, &url, ContentKind::Archive, |request| request);
        Ok(self.found(response.await?, &url).await?.is_some())
    }

    pub(crate) async fn blob(&self, digest: &Digest, limit: u64) -> Result<Verified, Failure> {
        self.read_blob(digest, limit, None).await
    }

    /// Reads a blob into memory, or streams it to `file`.
    pub(crate) async fn read_blob(
        &self,
        digest: &Digest,
        limit: u64,
        file: Option<&mut (dyn Sink + '_)>,
    ) -> Result<Verified, Failure> {
        let url = self.url(&format!("blobs/{digest}"))?;
        let limits = self.limits();
        let time = if file.is_some() {
            limits.stream_time
        } else {
            limits.request_time
        };
        let get = |range: Option<String>| {
            self.send(
                Method::GET,
                &url,
                ContentKind::Archive,
                move |request| match &range {
                    Some(range) => request.timeout(time).header(RANGE, range),
                    None => request.timeout(time),
                },
            )
        };
        let Some(first) = self.found(get(None).await?, &url).await? else {
            return Err(Failure::Missing {
                what: Missing::Blob,
                at: shown(&url),
            });
        };
        let reader = DigestReader::new(limit).expect(DigestClaim::Manifest, digest.clone());
        download(first, reader, file, &url, limits, |range| get(Some(range))).await
    }

    /// A successful response, or `None` for 404.
    async fn found(&self, response: Response, url: &Url) -> Result<Option<Response>, Failure> {
        if response.status() == StatusCode::NOT_FOUND {
            return Ok(None);
        }
        self.succeeded(response, url).await.map(Some)
    }
}
