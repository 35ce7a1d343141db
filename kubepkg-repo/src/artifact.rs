//! A repository in an OCI registry: one manifest whose layers are the files that a web server would serve.
//!
//! Moving the tag replaces all files at once, so a reader never sees half a release.

use std::collections::BTreeMap;

use async_trait::async_trait;
use bytes::Bytes;
use kubepkg_api::Digest;
use kubepkg_source::{FetchError, Manifest, OciReference, Remote, media_type};
use oci_spec::image::ANNOTATION_TITLE;
use serde_json::json;

use crate::download::{HOLDINGS_FILE, MAX_FILES, size_limit};
use crate::load_error::LoadError;
use crate::transport::{FileSet, Response, Transport, TransportError, redact_url};

/// Below the location, because many registries have no repository directly at a project's path.
const NAME: &str = "kubepkg-index:latest";
const CONFIG_TYPE: &str = "application/vnd.kubepkg.repository.config.v1+json";
const FILE_TYPE: &str = "application/vnd.kubepkg.repository.file.v1";
/// Where a mirror refuses to move the tag, imports count up under this prefix.
const IMPORT_TAG: &str = "import-";

pub(crate) fn is_oci(url: &str) -> bool {
    url.starts_with("oci://")
}

/// The repository at an `oci://` location as it was at one moment. It may not exist yet.
#[derive(Debug)]
pub(crate) struct Artifact {
    remote: Remote,
    /// Without a trailing slash.
    pub(crate) url: String,
    reference: OciReference,
    /// The number in the tag that was read; 0 for the usual tag.
    import: u32,
    pub(crate) digest: Option<Digest>,
    layers: BTreeMap<String, Digest>,
}

impl Artifact {
    pub(crate) async fn open(remote: &Remote, url: &str) -> Result<Self, LoadError> {
        let url = url.trim_end_matches('/');
        let failed = |cause| LoadError::Fetch(redact_url(url), cause);
        let reference = OciReference::parse(&format!("{url}/{NAME}"))
            .ok()
            .filter(|reference| is_oci(url) && reference.digest.is_empty())
            .ok_or_else(|| {
                failed("expected oci://HOST/PATH in lowercase, without a tag or digest".into())
            })?;
        let mut artifact = Self {
            remote: remote.clone(),
            url: url.to_owned(),
            reference,
            import: 0,
            digest: None,
            layers: BTreeMap::new(),
        };
        Box::pin(artifact.read_newest()).await.map_err(failed)?;
        Ok(artifact)
    }

    async fn read_newest(&mut self) -> Result<(), TransportError> {
        self.read().await?;
        if self.layers.contains_key(HOLDINGS_FILE) {
            let tags = self.remote.tags(&self.reference).await.map_err(cause)?;
            let numbers = tags
                .iter()
                .filter_map(|tag| tag.strip_prefix(IMPORT_TAG)?.parse().ok());
            self.import = numbers.max().unwrap_or_default();
            if self.import > 0 {
                self.read().await?;
            }
        }
        Ok(())
    }

    fn tagged(&self, import: u32) -> OciReference {
        let mut reference = self.reference.clone();
        if import > 0 {
            reference.tag = format!("{IMPORT_TAG}{import}");
        }
        reference
    }

    async fn read(&mut self) -> Result<(), TransportError> {
        let reference = self.tagged(self.import);
        let manifest = match self.remote.manifest(&reference).await {
            Err(error) if error.is_missing() && self.import == 0 => return Ok(()),
            manifest => manifest.map_err(cause)?,
        };
        let image = manifest
            .image()
            .filter(|image| image.config().media_type().to_string() == CONFIG_TYPE)
            .ok_or_else(|| format!("{reference} is not a package repository"))?;
        if image.layers().len() > MAX_FILES {
            return Err(format!("{reference} has more than {MAX_FILES} files").into());
        }
        self.layers.clear();
        for layer in image.layers() {
            let title = layer
                .annotations()
                .as_ref()
                .and_then(|all| all.get(ANNOTATION_TITLE));
            if let Some(title) = title {
                self.layers
                    .insert(title.clone(), Digest::new(layer.digest().as_ref())?);
            }
        }
        self.digest = Some(manifest.digest().clone());
        Ok(())
    }

    /// Downloads the repository's files. They are not verified.
    pub(crate) async fn files(&self) -> Result<FileSet, LoadError> {
        let mut files = FileSet::default();
        for (name, digest) in self
            .layers
            .iter()
            .filter(|(name, _)| FileSet::is_standard(name))
        {
            let blob = Box::pin(self.remote.blob(&self.reference, digest, size_limit(name))).await;
            let blob = blob
                .map_err(|error| LoadError::Fetch(format!("{}/{name}", self.url), cause(error)))?;
            files.0.insert(name.clone(), blob.bytes().clone());
        }
        Ok(files)
    }

    /// Uploads files, and returns the manifest that would publish them.
    pub(crate) async fn stage(&self, files: &FileSet) -> Result<Manifest, TransportError> {
        let upload = async |kind: &str, bytes: &Bytes| {
            Box::pin(self.remote.put_blob(&self.reference, bytes.clone())).await?;
            Ok::<_, FetchError>(
                json!({ "mediaType": kind, "digest": Digest::of(bytes), "size": bytes.len() }),
            )
        };
        let config = upload(CONFIG_TYPE, &Bytes::from_static(b"{}")).await?;
        let mut layers = Vec::new();
        for (name, bytes) in &files.0 {
            let mut layer = upload(FILE_TYPE, bytes).await?;
            layer["annotations"] = json!({ ANNOTATION_TITLE: name });
            layers.push(layer);
        }
        let manifest = json!({ "schemaVersion": 2, "mediaType": media_type::IMAGE_MANIFEST, "config": config, "layers": layers });
        Ok(Manifest::parse(manifest.to_string().into())?)
    }

    /// Moves the tag, unless someone else has done so since it was read. Registries have no conditional write, so
    /// a short gap remains between the check and the move.
    pub(crate) async fn replace(&self, manifest: &Manifest) -> Result<bool, TransportError> {
        let put =
            async |import| Box::pin(self.remote.put_manifest(&self.tagged(import), manifest)).await;
        let current = Self::open(&self.remote, &self.url).await?.digest;
        if current != self.digest {
            return Ok(false);
        }
        if self.import > 0 {
            put(self.import.saturating_add(1)).await?;
            return Ok(true);
        }
        match put(0).await {
            Err(error) if !error.is_transient() && self.layers.contains_key(HOLDINGS_FILE) => {
                put(1).await?;
            }
            outcome => outcome?,
        }
        Ok(true)
    }
}

fn cause(error: FetchError) -> TransportError {
    error.failure.into()
}

#[async_trait]
impl Transport for Artifact {
    async fn get(
        &self,
        url: &str,
        limit: u64,
        etag: Option<&str>,
    ) -> Result<Response, TransportError> {
        let name = url
            .strip_prefix(&self.url)
            .unwrap_or(url)
            .trim_start_matches('/');
        let Some(digest) = self.layers.get(name) else {
            return Ok(Response::NotFound);
        };
        if etag == Some(digest.as_str()) {
            return Ok(Response::NotModified);
        }
        let blob = self
            .remote
            .blob(&self.reference, digest, limit)
            .await
            .map_err(cause)?;
        Ok(Response::found(
            blob.bytes().clone(),
            Some(digest.to_string()),
        ))
    }
}
