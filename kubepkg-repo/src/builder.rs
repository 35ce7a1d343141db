//! Builds an index from PackageSources. Everything is pinned, and published versions never change.

use std::collections::BTreeMap;
use std::path::Path;

use futures::{StreamExt, TryStreamExt, stream};
use jiff::Timestamp;
use kubepkg_api::v1::PackageSource;
use kubepkg_api::{OciUrl, PackageName, PackageSourceSpec, SourceKind, Version, chain, keys};
use kubepkg_source::{Charts, FetchError};
use serde_json::{Map, Value, json};

use crate::delegation;
use crate::file::{self, FileError};
use crate::index::{
    Index, IndexError, IndexPackage, KIND, MAX_INDEX, Release, is_far_ahead, whole_seconds,
};
use crate::signature::{Signatures, to_yaml};
use crate::sources::{self, DocumentError};

const PARALLEL_DOWNLOADS: usize = 8;

/// An index could not be built. Each `origin` is where a PackageSource came from, such as `FILE:LINE`.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BuildError {
    /// A file or directory is unreadable.
    #[error(transparent)]
    File(#[from] FileError),
    /// A document is malformed.
    #[error(transparent)]
    Document(#[from] DocumentError),
    /// A PackageSource cannot be published.
    #[error("{origin}: {problem}")]
    Invalid {
        /// The PackageSource.
        origin: String,
        /// What is wrong with it.
        problem: String,
    },
    /// A version and build is already published with other content.
    #[error(
        "{origin}: {release} is already published with different content; published versions never change, so increase spec.build"
    )]
    Changed {
        /// The PackageSource.
        origin: String,
        /// The package, version and build.
        release: String,
    },
    /// A chart cannot be downloaded or does not match its digest.
    #[error("{origin}: failed to verify a chart")]
    Chart {
        /// The PackageSource.
        origin: String,
        /// The cause.
        source: Box<FetchError>,
    },
    /// Merging would lose this published version.
    #[error("cannot merge: the published version {0} needs a newer kubepkg")]
    Unsupported(String),
    /// The version to yank is not in the index.
    #[error("{0} is not in the index")]
    NotPublished(String),
    /// Clients would refuse the result, for example for its size.
    #[error("the resulting index would be unreadable")]
    Unreadable(#[source] IndexError),
}

/// Collects PackageSources and produces the text of an index.
#[derive(Clone, Debug, Default)]
pub struct IndexBuilder {
    published: BTreeMap<String, IndexPackage>,
    /// The date of the merged index.
    merged: Option<Timestamp>,
    added: Vec<(String, PackageSource)>,
    /// The origin of each added name, version and build.
    origins: BTreeMap<(PackageName, String, i32), String>,
}

impl IndexBuilder {
    /// Starts from a published index, all of whose versions are kept.
    ///
    /// # Errors
    /// The index has versions that this kubepkg cannot read.
    pub fn merging(published: &Index) -> Result<Self, BuildError> {
        if let Some(version) = published.unsupported().next() {
            return Err(BuildError::Unsupported(version.to_owned()));
        }
        let merged = published.generated();
        let published = published
            .packages()
            .map(|package| (package.name.clone(), package.clone()))
            .collect();
        Ok(Self {
            published,
            merged,
            ..Self::default()
        })
    }

    /// Adds one version of a package. `origin` names it in error messages.
    ///
    /// # Errors
    /// The source is invalid, has no exact version, uses an unpinned tree or was already added.
    pub fn insert(&mut self, origin: &str, source: PackageSource) -> Result<(), BuildError> {
        let invalid = invalid(origin);
        let name = PackageName::new(source.metadata.name.as_deref().unwrap_or_default())
            .map_err(|error| invalid(format!("metadata.name: {error}")))?;
        let release = Release::new(&source.spec).map_err(&invalid)?;
        source
            .spec
            .validate()
            .map_err(|error| invalid(chain(&error)))?;
        if uses_unpinned_tree(&source.spec) {
            return Err(invalid("components with a path need spec.sourceRef to be an OCIArtifact pinned by digest (oci://...@sha256:...)".to_owned()));
        }
        let key = (name.clone(), release.version().to_string(), release.build());
        if let Some(first) = self.origins.get(&key) {
            return Err(invalid(format!(
                "{name} {release} is already defined in {first}"
            )));
        }
        self.origins.insert(key, origin.to_owned());
        self.added.push((origin.to_owned(), source));
        Ok(())
    }

    /// Adds the PackageSources in all `*.yaml` and `*.yml` files under a directory.
    ///
    /// # Errors
    /// A file is unreadable or malformed, or [`IndexBuilder::insert`] refuses a source.
    pub fn add_dir(&mut self, directory: &Path) -> Result<(), BuildError> {
        for path in sources::yaml_files(directory)? {
            for (origin, source) in sources::decode(&path, &file::read(&path, MAX_INDEX)?)? {
                self.insert(&origin, source)?;
            }
        }
        Ok(())
    }

    /// Withdraws or restores a published version: one of its builds, or all.
    ///
    /// # Errors
    /// There is no such version.
    pub fn set_yanked(
        &mut self,
        package: &str,
        version: &Version,
        build: Option<i32>,
        yanked: bool,
    ) -> Result<(), BuildError> {
        let releases = self
            .published
            .get_mut(package)
            .into_iter()
            .flat_map(|package| &mut package.releases);
        let mut named = releases
            .filter(|release| {
                release.version() == version && release.version().metadata() == version.metadata()
            })
            .filter(|release| build.is_none_or(|build| build == release.build()))
            .peekable();
        if named.peek().is_none() {
            let build = build
                .map(|build| format!(" build {build}"))
                .unwrap_or_default();
            return Err(BuildError::NotPublished(format!(
                "{package} {version}{build}"
            )));
        }
        named.for_each(|release| release.yanked = yanked);
        Ok(())
    }

    /// Downloads and pins the added charts that have no digest. With `verify`, checks the pinned ones too.
    ///
    /// # Errors
    /// A chart cannot be downloaded or does not match its digest.
    pub async fn pin(&mut self, charts: &Charts, verify: bool) -> Result<(), BuildError> {
        let mut downloads = Vec::new();
        for (origin, source) in &mut self.added {
            let origin = &*origin;
            let components = source
                .spec
                .variants
                .iter_mut()
                .flat_map(|variant| &mut variant.components);
            for chart in components.filter_map(|component| component.chart.as_mut()) {
                if verify || chart.digest.is_empty() {
                    downloads.push(async move {
                        let fetched =
                            charts
                                .fetch(chart)
                                .await
                                .map_err(|error| BuildError::Chart {
                                    origin: origin.clone(),
                                    source: Box::new(error),
                                })?;
                        chart.digest = fetched.digest.into();
                        Ok(())
                    });
                }
            }
        }
        stream::iter(downloads)
            .buffered(PARALLEL_DOWNLOADS)
            .try_collect()
            .await
    }

    /// Produces the text of `index.yaml`. It is not dated before a merged index that clients may have accepted.
    ///
    /// # Errors
    /// A chart is not pinned, or a published version would change.
    pub fn build(
        self,
        generated: Timestamp,
        expires: Option<Timestamp>,
    ) -> Result<String, BuildError> {
        let ahead = self
            .merged
            .filter(|merged| !is_far_ahead(*merged, generated));
        let generated = ahead.map_or(generated, |merged| merged.max(generated));
        let mut packages = self.published;
        for (origin, source) in self.added {
            let signatures = delegation::of_source(&source).map_err(invalid(&origin))?;
            let name = source.metadata.name.unwrap_or_default();
            let package = packages.entry(name.clone()).or_default();
            package.name = name;
            insert(package, &origin, &source.spec, signatures)?;
            let mut annotations = source.metadata.annotations.unwrap_or_default();
            for (key, field) in [
                (keys::DESCRIPTION, &mut package.description),
                (keys::HOME, &mut package.home),
            ] {
                if let Some(text) = annotations.remove(key).filter(|text| !text.is_empty()) {
                    *field = text;
                }
            }
        }
        let mut document = json!({ "apiVersion": "kubepkg.dev/v1", "kind": KIND, "generated": whole_seconds(generated) });
        if let Some(expires) = expires {
            document["expires"] = json!(whole_seconds(expires));
        }
        document["packages"] = packages
            .into_iter()
            .map(|(name, package)| (name, listing(package)))
            .collect();
        let text = to_yaml(&document);
        Index::parse(text.as_bytes()).map_err(BuildError::Unreadable)?;
        Ok(text)
    }
}

fn invalid(origin: &str) -> impl Fn(String) -> BuildError {
    move |problem| BuildError::Invalid {
        origin: origin.to_owned(),
        problem,
    }
}

fn uses_unpinned_tree(spec: &PackageSourceSpec) -> bool {
    let mut components = spec.variants.iter().flat_map(|variant| &variant.components);
    let pinned = spec.source_ref.as_ref().is_some_and(|tree| {
        tree.kind == SourceKind::OCIArtifact
            && OciUrl::new(&tree.url).is_ok_and(|url| url.digest.is_some())
    });
    !pinned && components.any(|component| !component.path.is_empty())
}

fn insert(
    package: &mut IndexPackage,
    origin: &str,
    spec: &PackageSourceSpec,
    signatures: Signatures,
) -> Result<(), BuildError> {
    let components = spec.variants.iter().flat_map(|variant| &variant.components);
    if let Some(chart) = components
        .filter_map(|component| component.chart.as_ref())
        .find(|chart| chart.digest.is_empty())
    {
        return Err(invalid(origin)(format!(
            "chart {chart} is not pinned by digest"
        )));
    }
    let release = Release::new(spec).map_err(invalid(origin))?;
    let at = match package
        .releases
        .binary_search_by(|other| other.newest_first(&release))
    {
        Err(at) => {
            package.releases.insert(at, release);
            at
        }
        Ok(at) if package.releases[at].digest() == release.digest() => at,
        Ok(_) => {
            return Err(BuildError::Changed {
                origin: origin.to_owned(),
                release: format!("{} {release}", package.name),
            });
        }
    };
    if !signatures.0.is_empty() {
        let listed = &mut package.releases[at].signatures;
        let earlier = listed
            .as_deref()
            .and_then(|list| delegation::parse(list).ok())
            .unwrap_or_default();
        *listed = Some(Box::new(json!(earlier.merged(signatures).0)));
    }
    Ok(())
}

fn listing(package: IndexPackage) -> Value {
    let mut listing = Map::new();
    listing.insert(
        "versions".to_owned(),
        package.releases.iter().map(Release::to_entry).collect(),
    );
    for (key, text) in [("description", package.description), ("home", package.home)] {
        if !text.is_empty() {
            listing.insert(key.to_owned(), text.into());
        }
    }
    listing.into()
}
