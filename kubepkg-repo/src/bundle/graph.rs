//! The manifests and blobs that make up an image or a package tree. Creating and verifying use the same walk.

use std::collections::{BTreeMap, VecDeque};
use std::str::FromStr;

use futures::{StreamExt, TryStreamExt, stream};
use kubepkg_api::Digest;
use kubepkg_source::{Manifest, OciReference, Remote};
use kubepkg_syntax::ImageRef;
use oci_spec::image::{ANNOTATION_REF_NAME, Descriptor, ImageManifest};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::archive::{Archive, OCI_INDEX, OCI_MARKER, blob_entry};
use super::error::{BundleError, invalid};
use super::transfer::PARALLEL;

const MAX_BLOB: u64 = 64 << 30;
/// Limits on the manifests of one image, which are held in memory.
const MAX_MANIFESTS: usize = 256;
const MAX_MANIFEST_BYTES: u64 = 4 << 20;

/// An image platform, `OS/ARCH[/VARIANT]`. Without a variant it matches all variants.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct Platform(String);

impl TryFrom<String> for Platform {
    type Error = BundleError;

    fn try_from(text: String) -> Result<Self, BundleError> {
        let word = |part: &str| {
            !part.is_empty() && part.chars().all(|c| c.is_ascii_alphanumeric() || c == '.')
        };
        if matches!(text.split('/').count(), 2 | 3) && text.split('/').all(word) {
            Ok(Self(text))
        } else {
            Err(invalid(
                format!("platform {text:?}"),
                "expected OS/ARCH[/VARIANT], such as linux/amd64",
            ))
        }
    }
}

impl FromStr for Platform {
    type Err = BundleError;

    fn from_str(text: &str) -> Result<Self, BundleError> {
        text.to_owned().try_into()
    }
}

impl Platform {
    /// The platform as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    fn matches(&self, descriptor: &Descriptor) -> bool {
        descriptor.platform().as_ref().is_none_or(|platform| {
            let base = format!("{}/{}", platform.os(), platform.architecture());
            let implied = if base.ends_with("/arm64") { "v8" } else { "v1" };
            self.0 == base
                || self.0
                    == format!(
                        "{base}/{}",
                        platform.variant().as_deref().unwrap_or(implied)
                    )
        })
    }
}

/// Where manifests are read from. Both check them against their digest.
#[derive(Clone, Copy)]
pub(super) enum Store<'a> {
    Registry(&'a Remote),
    Bundle(&'a Archive),
}

impl Store<'_> {
    async fn manifest(
        self,
        reference: &OciReference,
        digest: &Digest,
    ) -> Result<Manifest, BundleError> {
        match self {
            Self::Registry(remote) => {
                Ok(Box::pin(remote.manifest(&reference.clone().with_digest(digest))).await?)
            }
            Self::Bundle(archive) => {
                let name = blob_entry(digest);
                Manifest::parse(archive.read_verified(&name, MAX_MANIFEST_BYTES, digest)?)
                    .map_err(|error| invalid(name, error))
            }
        }
    }

    pub(super) async fn graphs(
        self,
        references: Vec<&str>,
        platforms: &[Platform],
    ) -> Result<Vec<Graph>, BundleError> {
        let walks: Vec<_> = references
            .into_iter()
            .map(|name| Graph::walk(self, name, platforms))
            .collect();
        stream::iter(walks).buffered(PARALLEL).try_collect().await
    }
}

/// Parses a reference as its client does: a node applies Docker Hub's aliases to an image.
pub(super) fn parse_reference(text: &str) -> Result<OciReference, BundleError> {
    let written = parse_as_written(text)?;
    if matches!(written.registry.as_str(), "docker.io" | "index.docker.io")
        && !text.starts_with("oci://")
    {
        return parse_as_written(&ImageRef::split(text).qualified());
    }
    Ok(written)
}

pub(super) fn parse_as_written(text: &str) -> Result<OciReference, BundleError> {
    // The registry becomes a directory name in the node configuration.
    match OciReference::parse(text) {
        Ok(reference) if !reference.registry.starts_with('.') => Ok(reference),
        Ok(_) => Err(invalid(text.escape_debug(), "invalid registry")),
        Err(error) => Err(invalid(text.escape_debug(), error)),
    }
}

/// An image or a package tree.
#[derive(Debug)]
pub(super) struct Graph {
    /// The reference as the package writes it.
    pub(super) name: String,
    pub(super) reference: OciReference,
    /// Each index comes before the manifests it lists.
    pub(super) manifests: Vec<Manifest>,
    /// The manifests of the platforms whose blobs are left out.
    pub(super) other_platforms: Vec<Manifest>,
    pub(super) blobs: BTreeMap<Digest, u64>,
}

impl Graph {
    async fn walk(
        store: Store<'_>,
        name: &str,
        platforms: &[Platform],
    ) -> Result<Self, BundleError> {
        let reference = parse_reference(name)?;
        let root = Digest::new(&reference.digest)
            .map_err(|_| invalid(name.escape_debug(), "not pinned by a sha256 digest"))?;
        let mut graph = Self {
            name: name.to_owned(),
            reference,
            manifests: Vec::new(),
            other_platforms: Vec::new(),
            blobs: BTreeMap::new(),
        };
        let (mut pending, mut bytes) = (VecDeque::from([(root, true)]), 0);
        while let Some((digest, wanted)) = pending.pop_front() {
            let manifest = store.manifest(&graph.reference, &digest).await?;
            bytes += manifest.bytes().len() as u64;
            if bytes > MAX_MANIFEST_BYTES
                || graph.all_manifests().count() + pending.len() >= MAX_MANIFESTS
            {
                return Err(invalid(
                    name,
                    format!(
                        "exceeds the limit of {MAX_MANIFESTS} manifests or {MAX_MANIFEST_BYTES} bytes of manifests"
                    ),
                ));
            }
            if !wanted {
                graph.other_platforms.push(manifest);
                continue;
            }
            if let Some(index) = manifest.index() {
                for child in index.manifests() {
                    let wanted = platforms.is_empty()
                        || platforms.iter().any(|platform| platform.matches(child));
                    pending.push_back((graph.digest_of(child)?, wanted));
                }
            }
            if let Some(image) = manifest.image() {
                graph.add_blobs(image)?;
            }
            graph.manifests.push(manifest);
        }
        if graph.blobs.is_empty() {
            return Err(invalid(name, "has no image for the requested platforms"));
        }
        Ok(graph)
    }

    fn add_blobs(&mut self, image: &ImageManifest) -> Result<(), BundleError> {
        for blob in image.layers().iter().chain([image.config()]) {
            let (digest, size) = (self.digest_of(blob)?, blob.size());
            if size > MAX_BLOB {
                return Err(invalid(
                    &self.name,
                    format!(
                        "blob {digest} claims {size} bytes, more than the limit of {} GiB",
                        MAX_BLOB >> 30
                    ),
                ));
            }
            // Foreign layers, such as those of Windows base images, are not stored in registries.
            let media_type = blob.media_type().to_string();
            if !media_type.contains(".foreign.") && !media_type.contains(".nondistributable.") {
                self.blobs.insert(digest, size);
            }
        }
        Ok(())
    }

    /// The requested platforms that this image has nothing for.
    pub(super) async fn missing_platforms<'a>(
        &self,
        remote: &Remote,
        platforms: &'a [Platform],
    ) -> Result<Vec<&'a str>, BundleError> {
        let indexes = self.manifests.iter().filter_map(Manifest::index);
        let mut offered: Vec<_> = indexes
            .flat_map(|index| index.manifests().clone())
            .collect();
        if let [only] = self.manifests.as_slice()
            && let Some(image) = only.image().filter(|_| !platforms.is_empty())
        {
            let mut config = image.config().clone();
            let blob = Box::pin(remote.blob(
                &self.reference,
                &self.digest_of(&config)?,
                MAX_MANIFEST_BYTES,
            ))
            .await?;
            // An image's configuration names its platform with the same fields as a descriptor.
            config.set_platform(serde_json::from_slice(blob.bytes()).ok());
            offered.push(config);
        }
        let missing = platforms
            .iter()
            .filter(|platform| !offered.iter().any(|child| platform.matches(child)));
        Ok(missing.map(Platform::as_str).collect())
    }

    fn digest_of(&self, descriptor: &Descriptor) -> Result<Digest, BundleError> {
        Digest::new(descriptor.digest().as_ref()).map_err(|error| invalid(&self.name, error))
    }

    pub(super) fn all_manifests(&self) -> impl Iterator<Item = &Manifest> {
        self.manifests.iter().chain(&self.other_platforms)
    }
}

/// The two files that make `oci/` an image layout for other tools.
pub(super) fn layout(graphs: &[Graph]) -> [(&'static str, Value); 2] {
    let roots = graphs.iter().filter_map(|graph| {
        let root = graph.manifests.first()?;
        Some(json!({
            "mediaType": root.media_type(),
            "digest": root.digest(),
            "size": root.bytes().len(),
            "annotations": { ANNOTATION_REF_NAME: graph.name },
        }))
    });
    [
        (OCI_MARKER, json!({ "imageLayoutVersion": "1.0.0" })),
        (
            OCI_INDEX,
            json!({ "schemaVersion": 2, "manifests": roots.collect::<Vec<_>>() }),
        ),
    ]
}

/// A layer or configuration, however many images share it.
pub(super) struct Blob<'a> {
    pub(super) digest: &'a Digest,
    pub(super) size: u64,
    /// Never empty.
    pub(super) users: Vec<&'a Graph>,
}

/// The distinct blobs, largest first so that parallel transfers end together.
pub(super) fn blobs(graphs: &[Graph]) -> Vec<Blob<'_>> {
    let mut users = BTreeMap::<_, Vec<_>>::new();
    for graph in graphs {
        for (digest, size) in &graph.blobs {
            users.entry((*size, digest)).or_default().push(graph);
        }
    }
    users
        .into_iter()
        .rev()
        .map(|((size, digest), users)| Blob {
            digest,
            size,
            users,
        })
        .collect()
}
