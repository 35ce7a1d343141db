//! Creates a bundle. Manifests give every blob's size, so blobs download in parallel straight into the file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use futures::{StreamExt, TryStreamExt, stream};
use jiff::Timestamp;
use kubepkg_api::{Digest, PackageName};
use kubepkg_source::{Charts, Failure, FetchError, Remote};
use serde_json::json;
use tokio::io::{AsyncSeekExt, BufWriter};

use super::archive::{self, ArchiveWriter};
use super::chart::pinned_digest;
use super::contents::{Contents, RepositoryEntry};
use super::error::{BundleError, invalid};
use super::graph::{self, Graph, Platform, Store, parse_reference};
use super::member::Member;
use super::open::Bundle;
use super::sbom::sbom;
use super::transfer::{Counted, PARALLEL, Progress, in_parallel};
use crate::catalog::Catalog;
use crate::file::FileError;
use crate::signature::to_yaml;

const WRITE_BUFFER: usize = 512 << 10;

/// Writes packages and everything they need into one file.
#[derive(Debug)]
pub struct BundleWriter<'a> {
    catalog: &'a Catalog,
    members: Vec<Member>,
    platforms: Vec<Platform>,
    earlier: Vec<Bundle>,
    operator_image: Option<String>,
}

impl<'a> BundleWriter<'a> {
    /// Bundles `members`, whose repositories were loaded into `catalog` by [`Loader::fetch`](crate::Loader::fetch).
    pub fn new(catalog: &'a Catalog, members: impl IntoIterator<Item = Member>) -> Self {
        let mut members: Vec<_> = members.into_iter().collect();
        members.sort_by(|a, b| a.name.cmp(&b.name));
        Self {
            catalog,
            members,
            platforms: Vec::new(),
            earlier: Vec::new(),
            operator_image: None,
        }
    }

    /// Includes only these platforms of multi-platform images. Image digests do not change.
    #[must_use]
    pub fn platforms(mut self, platforms: impl IntoIterator<Item = Platform>) -> Self {
        self.platforms.extend(platforms);
        self
    }

    /// Omits the image and tree blobs that a mirror has once it has imported `earlier`.
    #[must_use]
    pub fn since(mut self, earlier: Bundle) -> Self {
        self.earlier.push(earlier);
        self
    }

    /// Includes the operator's image, given as `REGISTRY/PATH[:TAG][@DIGEST]`.
    #[must_use]
    pub fn operator_image(mut self, image: Option<String>) -> Self {
        self.operator_image = image;
        self
    }

    /// Downloads everything and writes the bundle.
    ///
    /// # Errors
    /// An artifact is unavailable or does not match its digest, or the file cannot be written. A file
    /// that was already at `path` is then unchanged.
    pub async fn write(
        mut self,
        path: &Path,
        charts: &Charts,
        created: Timestamp,
        progress: &Progress,
    ) -> Result<Contents, BundleError> {
        let (remote, mut file) = (charts.remote(), ArchiveWriter::create(path)?);

        for member in &mut self.members {
            pin_images(remote, &mut member.unpinned_images).await?;
        }
        pin_images(remote, self.operator_image.as_mut_slice()).await?;
        let mut contents = Contents::of(&self.members, self.operator_image.as_ref(), created)?;
        let graphs = Store::Registry(remote)
            .graphs(contents.references(), &self.platforms)
            .await?;
        let trees = contents.trees().len();
        for graph in graphs.iter().skip(trees) {
            for platform in graph.missing_platforms(remote, &self.platforms).await? {
                contents
                    .notes
                    .push(format!("image {} has nothing for {platform}", graph.name));
            }
        }
        contents.omitted = self.delivered().await?;
        contents
            .omitted
            .retain(|digest, _| graphs.iter().any(|graph| graph.blobs.contains_key(digest)));
        contents.repositories = self.add_repositories(&mut file)?;
        contents.platforms = self.platforms;

        file.add(archive::CONTENTS, to_yaml(&json!(contents)).as_bytes())?;
        file.add(archive::SBOM, sbom(None, &self.members, None)?.as_bytes())?;
        add_charts(&mut file, charts, &contents).await?;
        add_manifests(&mut file, &graphs)?;
        add_blobs(&mut file, remote, &graphs, &contents, progress).await?;
        file.finish()?;
        Ok(contents)
    }

    /// The blobs of the earlier bundles, including those that they omitted in turn.
    async fn delivered(&self) -> Result<BTreeMap<Digest, String>, BundleError> {
        let mut delivered = BTreeMap::new();
        for Bundle { archive, contents } in &self.earlier {
            for graph in Store::Bundle(archive)
                .graphs(contents.references(), &contents.platforms)
                .await?
            {
                delivered.extend(
                    graph
                        .blobs
                        .into_keys()
                        .map(|digest| (digest, graph.name.clone())),
                );
            }
        }
        Ok(delivered)
    }

    fn add_repositories(
        &self,
        file: &mut ArchiveWriter<'_>,
    ) -> Result<Vec<RepositoryEntry>, BundleError> {
        let mut entries = Vec::new();
        for name in self
            .members
            .iter()
            .map(|member| &member.repository)
            .collect::<BTreeSet<_>>()
        {
            let subject = format!("repository {name:?}");
            let accepted = self
                .catalog
                .repository(name)
                .filter(|accepted| !accepted.files.is_empty());
            let accepted = accepted.ok_or_else(|| invalid(&subject, "was not loaded"))?;
            let files = accepted.published_files();
            entries.push(RepositoryEntry {
                name: PackageName::new(name).map_err(|error| invalid(&subject, error))?,
                url: accepted.url(),
                priority: accepted.priority(),
                files: files.keys().cloned().collect(),
            });
            for (path, bytes) in &files {
                file.add(&archive::repository_entry(name, path), bytes)?;
            }
        }
        Ok(entries)
    }
}

async fn pin_images(remote: &Remote, images: &mut [String]) -> Result<(), BundleError> {
    for image in images {
        let reference = parse_reference(image)?;
        if reference.digest.is_empty() {
            let manifest = Box::pin(remote.manifest(&reference)).await?;
            *image = format!("{image}@{}", manifest.digest());
        }
    }
    Ok(())
}

async fn add_charts(
    file: &mut ArchiveWriter<'_>,
    charts: &Charts,
    contents: &Contents,
) -> Result<(), BundleError> {
    let mut downloads = BTreeMap::new();
    for chart in &contents.charts {
        downloads.insert(pinned_digest(chart)?, Box::pin(charts.fetch(chart)));
    }
    let mut downloads = stream::iter(downloads.into_values()).buffered(PARALLEL);
    while let Some(chart) = downloads.try_next().await? {
        file.add(&archive::chart_entry(&chart.digest), &chart.bytes)?;
    }
    Ok(())
}

/// Adds the manifests, and the two files that make `oci/` an image layout for other tools.
fn add_manifests(file: &mut ArchiveWriter<'_>, graphs: &[Graph]) -> Result<(), FileError> {
    for (name, document) in graph::layout(graphs) {
        file.add(name, document.to_string().as_bytes())?;
    }
    let manifests: BTreeMap<_, _> = graphs
        .iter()
        .flat_map(Graph::all_manifests)
        .map(|manifest| (manifest.digest(), manifest.bytes()))
        .collect();
    manifests
        .into_iter()
        .try_for_each(|(digest, bytes)| file.add(&archive::blob_entry(digest), bytes))
}

async fn add_blobs(
    file: &mut ArchiveWriter<'_>,
    remote: &Remote,
    graphs: &[Graph],
    contents: &Contents,
    progress: &Progress,
) -> Result<(), BundleError> {
    let mut downloads = Vec::new();
    for blob in graph::blobs(graphs) {
        if contents.omitted.contains_key(blob.digest) {
            continue;
        }
        let section = file.reserve(&archive::blob_entry(blob.digest), blob.size)?;
        progress.add_work(blob.size);
        let (remote, progress, path) = (remote.clone(), progress.clone(), file.path.to_owned());
        let (from, digest) = (blob.users[0].reference.clone(), blob.digest.clone());
        downloads.push(async move {
            let failed = FileError::writing(&path);
            let file = Counted::new(section.open(true).map_err(&failed)?, section.size, progress);
            let mut to = BufWriter::with_capacity(WRITE_BUFFER, file);
            match Box::pin(remote.download_blob(&from, &digest, section.size, &mut to)).await {
                Err(FetchError {
                    failure: Failure::Io(error),
                    ..
                }) => return Err(failed(error).into()),
                result => result?,
            }
            if to.stream_position().await.map_err(&failed)? != section.end() {
                return Err(invalid(
                    from,
                    format!("blob {digest} is smaller than its manifest claims"),
                ));
            }
            Ok(())
        });
    }
    in_parallel(downloads).await
}
