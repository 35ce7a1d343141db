//! Publishing charts under immutable tags, and package trees.

use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use kubepkg_api::v1::PackageSource;
use kubepkg_api::{ChartRef, Digest, keys};
use kubepkg_source::tree::Tree;
use kubepkg_source::{ChartLocation, Manifest, OciReference, media_type};
use oci_spec::image::{self as oci, Descriptor, ImageManifestBuilder, MediaType};

use crate::builder::Builder;
use crate::disk;
use crate::error::{BuildError, Cause};
use crate::package::{BuiltChart, BuiltPackage};

const CONTENT_DIGEST: &str = "dev.kubepkg.content.digest";

/// A package whose charts are in a registry.
#[derive(Clone, Debug)]
pub struct PublishedPackage {
    id: String,
    source: PackageSource,
    #[allow(deprecated, reason = "the deprecated `source` returns a reference")]
    pub(crate) released: std::sync::OnceLock<Box<kubepkg_api::PackageSource>>,
    pushed: usize,
}

impl PublishedPackage {
    /// The PackageSource, with every chart pinned by digest.
    pub fn package_source(&self) -> &PackageSource {
        &self.source
    }

    /// How many charts were uploaded. The others were already published.
    pub fn pushed(&self) -> usize {
        self.pushed
    }

    /// Writes the PackageSource to `DIR/NAME-VERSION-BUILD.yaml` atomically and returns that path.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write(&self, dir: impl AsRef<Path>) -> Result<PathBuf, BuildError> {
        let name = format!("{}.yaml", self.id);
        let value =
            serde_json::to_value(&self.source).map_err(|error| BuildError::input(&name, error))?;
        let text =
            kubepkg_yaml::to_yaml(&value).map_err(|error| BuildError::input(&name, error))?;
        disk::write(dir.as_ref(), &name, &text)
    }
}

/// Where published content came from, for the annotations of its manifest.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Origin {
    /// The address of the source code.
    pub source: String,
    /// Its revision.
    pub revision: String,
}

/// An artifact with one layer, ready to upload.
struct Artifact {
    manifest: Manifest,
    config: Bytes,
    layer: Bytes,
}

impl Artifact {
    fn new(
        [config_type, layer_type]: [&str; 2],
        config: Bytes,
        files: &Tree,
        origin: &Origin,
    ) -> Result<Self, Cause> {
        let layer = Bytes::from(files.pack()?);
        let limit = kubepkg_source::Limits::default().archive_bytes;
        if layer.len() as u64 > limit {
            return Err(format!(
                "the archive exceeds the {} MiB that clusters download",
                limit >> 20
            )
            .into());
        }
        let describe = |media_type: &str, content: &[u8]| -> Result<_, Cause> {
            let digest: oci::Digest = Digest::of(content).as_str().parse()?;
            Ok(Descriptor::new(
                media_type.into(),
                content.len() as u64,
                digest,
            ))
        };
        let annotations = [
            (oci::ANNOTATION_CREATED, "1970-01-01T00:00:00Z"),
            (oci::ANNOTATION_SOURCE, &origin.source),
            (oci::ANNOTATION_REVISION, &origin.revision),
            (CONTENT_DIGEST, files.digest().as_str()),
        ]
        .map(|(key, value)| (key.to_owned(), value.to_owned()));
        let manifest = ImageManifestBuilder::default()
            .schema_version(oci::SCHEMA_VERSION)
            .media_type(MediaType::ImageManifest)
            .config(describe(config_type, &config)?)
            .layers([describe(layer_type, &layer)?])
            .annotations(HashMap::from(annotations))
            .build()?;
        // The annotations are in a hash map, and the manifest's digest must not depend on its order.
        let mut manifest = serde_json::to_value(manifest)?;
        manifest.sort_all_objects();
        Ok(Self {
            manifest: Manifest::parse(manifest.to_string().into())?,
            config,
            layer,
        })
    }

    fn of_chart(package: &BuiltPackage, chart: &BuiltChart) -> Result<Self, Cause> {
        let home = package
            .source
            .metadata
            .annotations
            .as_ref()
            .and_then(|all| all.get(keys::HOME));
        let origin = Origin {
            source: home.cloned().unwrap_or_default(),
            revision: package.source.spec.version.clone(),
        };
        let config = serde_json::to_vec(&chart.metadata)?;
        Self::new(
            [media_type::CHART_CONFIG, media_type::CHART_LAYER],
            config.into(),
            &chart.files,
            &origin,
        )
    }
}

impl Builder {
    /// Publishes each chart as `REGISTRY/PACKAGE/CHART:VERSION-BUILD`. A tag that already has the same content is reused.
    ///
    /// # Errors
    /// [`BuildError::TagExists`], before anything is uploaded, if a tag has other content; or a request fails.
    pub async fn publish(
        &self,
        package: &BuiltPackage,
        registry: &str,
    ) -> Result<PublishedPackage, BuildError> {
        let mut uploads = Vec::new();
        let published = self.prepare(package, registry, &mut uploads).await?;
        self.upload(uploads).await?;
        Ok(published)
    }

    /// Publishes several packages, after checking the tags of all of them.
    ///
    /// # Errors
    /// As [`publish`](Self::publish), or two packages have the same name, version and build.
    pub async fn publish_all(
        &self,
        packages: &[BuiltPackage],
        registry: &str,
    ) -> Result<Vec<PublishedPackage>, BuildError> {
        let (mut published, mut uploads, mut seen) =
            (Vec::new(), Vec::new(), std::collections::BTreeSet::new());
        for package in packages {
            let spec = &package.source.spec;
            if !seen.insert((
                &package.name,
                spec.version.trim_start_matches('v'),
                spec.build,
            )) {
                return Err(BuildError::input(
                    package.id(),
                    "built by more than one recipe",
                ));
            }
            published.push(self.prepare(package, registry, &mut uploads).await?);
        }
        self.upload(uploads).await?;
        Ok(published)
    }

    /// Publishes a package tree at `oci://HOST/PATH:TAG`, moving the tag if it exists. Returns the address pinned by digest.
    ///
    /// # Errors
    /// The reference is invalid, the tree is empty, or a request fails.
    pub async fn push_tree(
        &self,
        files: &Tree,
        reference: &str,
        origin: &Origin,
    ) -> Result<String, BuildError> {
        let target = OciReference::parse(reference)
            .ok()
            .filter(|target| !target.tag.is_empty() && target.digest.is_empty());
        let target = target.ok_or_else(|| {
            BuildError::input("invalid reference", "expected oci://HOST/PATH:TAG")
        })?;
        if files.is_empty() {
            return Err(BuildError::input(target, "there are no files to push"));
        }
        let artifact = Artifact::new(
            [media_type::TREE_CONFIG, media_type::TREE_LAYER],
            "{}".into(),
            files,
            origin,
        )
        .map_err(|error| BuildError::input(&target, error))?;
        let pinned = format!("oci://{target}@{}", artifact.manifest.digest());
        self.upload(vec![(target, artifact)]).await?;
        Ok(pinned)
    }

    /// Pins the charts of a package, and adds those that the registry lacks to `uploads`.
    async fn prepare(
        &self,
        package: &BuiltPackage,
        registry: &str,
        uploads: &mut Vec<(OciReference, Artifact)>,
    ) -> Result<PublishedPackage, BuildError> {
        let repository = format!("{}/{}", registry.trim_end_matches('/'), package.name);
        let Ok(ChartLocation::Oci(location)) = ChartLocation::parse(&repository) else {
            return Err(BuildError::input(
                "invalid registry",
                "expected oci://HOST/PATH",
            ));
        };
        let (mut pins, queued) = (BTreeMap::new(), uploads.len());
        for chart in &package.charts {
            let (name, version) = (chart.name().to_owned(), chart.metadata.version.clone());
            let reference = location
                .reference(&name, &version)
                .map_err(|error| BuildError::input(&repository, error))?;
            let artifact = Artifact::of_chart(package, chart)
                .map_err(|error| BuildError::input(&reference, error))?;
            let built = Digest::of(&artifact.layer);
            let published = Box::pin(self.published_layer(&reference, chart, &built)).await?;
            if published.is_none() {
                uploads.push((reference, artifact));
            }
            let digest = published.unwrap_or(built).into();
            pins.insert(
                chart.name(),
                ChartRef {
                    repository: repository.clone(),
                    name,
                    version,
                    digest,
                },
            );
        }
        let mut source = package.source.clone();
        for component in source
            .spec
            .variants
            .iter_mut()
            .flat_map(|variant| &mut variant.components)
        {
            component.chart = pins
                .get(std::mem::take(&mut component.path).as_str())
                .cloned();
        }
        Ok(PublishedPackage {
            id: package.id(),
            source,
            released: std::sync::OnceLock::new(),
            pushed: uploads.len() - queued,
        })
    }

    /// The digest of the archive under the tag, if there is one; it must have the content of `chart`.
    async fn published_layer(
        &self,
        reference: &OciReference,
        chart: &BuiltChart,
        archive: &Digest,
    ) -> Result<Option<Digest>, BuildError> {
        let remote = self.charts.remote();
        let manifest = match remote.manifest(reference).await {
            Err(error) if error.is_missing() => return Ok(None),
            result => result?,
        };
        let layer = manifest.image().and_then(|image| {
            image
                .layers()
                .iter()
                .find(|layer| *layer.media_type() == media_type::CHART_LAYER.into())
        });
        let layer = layer.and_then(|layer| Digest::new(layer.digest().as_ref()).ok());
        let layer = layer.ok_or_else(|| {
            BuildError::input(
                reference,
                "the tag exists and is not a chart; increase spec.build",
            )
        })?;
        // The layer's digest goes into a signed index, so its content is compared and the annotation is not trusted.
        if layer != *archive {
            let content = remote
                .blob(reference, &layer, disk::MAX_SOURCE_BYTES)
                .await?;
            let files = Tree::unpack(content.bytes(), "")
                .map_err(|error| BuildError::input(reference, error))?;
            if files != chart.files {
                return Err(BuildError::TagExists {
                    reference: reference.to_string(),
                    published: files.digest(),
                    built: chart.content_digest(),
                });
            }
        }
        Ok(Some(layer))
    }

    /// Uploads all blobs before the first tag, so that most failures leave nothing visible.
    async fn upload(&self, uploads: Vec<(OciReference, Artifact)>) -> Result<(), BuildError> {
        let remote = self.charts.remote();
        for (reference, artifact) in &uploads {
            for blob in [&artifact.config, &artifact.layer] {
                Box::pin(remote.put_blob(reference, blob.clone())).await?;
            }
        }
        for (reference, artifact) in &uploads {
            Box::pin(remote.put_manifest(reference, &artifact.manifest)).await?;
        }
        Ok(())
    }
}
