//! Copies a verified bundle's artifacts into a mirror.
//!
//! Blobs go before the manifests that refer to them, and nothing is deleted. So the mirror is usable at every
//! moment, and running an interrupted import again finishes it.

use std::collections::BTreeMap;

use futures::{StreamExt, TryStreamExt, stream};
use kubepkg_api::{ChartRef, Digest};
use kubepkg_source::{Charts, OciReference, Remote};
use tokio::io::AsyncSeekExt;

use super::archive::{self, Section};
use super::chart;
use super::error::BundleError;
use super::graph::{self, Blob};
use super::mirror::Mirror;
use super::tags::{move_tag, push_manifests};
use super::transfer::{Counted, PARALLEL, Progress, in_parallel};
use super::verify::Verified;
use crate::file::FileError;

impl Verified {
    /// Pushes the charts, trees and images to a mirror with their digests unchanged, skipping what it has.
    ///
    /// # Errors
    /// The registry fails. Collisions, and omitted blobs that the mirror lacks, are found before any push.
    pub async fn push(
        &self,
        charts: &Charts,
        mirror: &Mirror,
        progress: &Progress,
    ) -> Result<(), BundleError> {
        self.push_artifacts(charts, mirror, progress)
            .await
            .map(drop)
    }

    /// Returns warnings about tags.
    pub(super) async fn push_artifacts(
        &self,
        charts: &Charts,
        mirror: &Mirror,
        progress: &Progress,
    ) -> Result<Vec<String>, BundleError> {
        let remote = charts.remote();
        mirror.check_collisions(self.contents())?;
        let absent = all(self
            .contents()
            .charts
            .iter()
            .map(|chart| if_absent(remote, mirror, chart))
            .collect())
        .await?;
        let uploads = all(graph::blobs(&self.graphs)
            .into_iter()
            .map(|blob| self.plan(remote, mirror, blob))
            .collect())
        .await?;

        progress.add_work(uploads.iter().map(|upload| upload.size).sum());
        in_parallel(
            uploads
                .into_iter()
                .map(|upload| upload.run(remote.clone(), progress.clone()))
                .collect(),
        )
        .await?;
        all(self
            .graphs
            .iter()
            .map(|graph| push_manifests(remote, mirror, graph))
            .collect())
        .await?;
        all(absent
            .into_iter()
            .flatten()
            .map(|chart| self.push_chart(charts, mirror, chart))
            .collect())
        .await?;
        // Of several images with one tag, the same one gets it in every import.
        let mut tags = BTreeMap::new();
        for graph in &self.graphs {
            let image = mirror.reference(&graph.name)?;
            if let Some(root) = graph.manifests.first().filter(|_| !image.tag.is_empty()) {
                tags.entry(image.to_string()).or_insert((image, root));
            }
        }
        let moves = tags
            .into_values()
            .map(|(image, root)| move_tag(remote, image, root));
        Ok(all(moves.collect()).await?.into_iter().flatten().collect())
    }

    async fn plan(
        &self,
        remote: &Remote,
        mirror: &Mirror,
        blob: Blob<'_>,
    ) -> Result<Upload, BundleError> {
        let targets = blob
            .users
            .iter()
            .map(|graph| mirror.reference(&graph.name))
            .collect::<Result<Vec<_>, _>>()?;
        let upload = |origin| Upload {
            digest: blob.digest.clone(),
            size: blob.size,
            targets: targets.clone(),
            origin,
        };
        let Some(earlier) = self.contents().omitted.get(blob.digest) else {
            return Ok(upload(Origin::Bundle(
                self.bundle
                    .archive
                    .section(&archive::blob_entry(blob.digest))?
                    .clone(),
            )));
        };
        for holder in [&mirror.reference(earlier)?].into_iter().chain(&targets) {
            if Box::pin(remote.has_blob(holder, blob.digest)).await? {
                return Ok(upload(Origin::Mirror(holder.clone())));
            }
        }
        Err(BundleError::NotMirrored(
            blob.digest.clone(),
            blob.users[0].name.clone(),
        ))
    }

    async fn push_chart(
        &self,
        charts: &Charts,
        mirror: &Mirror,
        chart: &ChartRef,
    ) -> Result<(), BundleError> {
        Box::pin(charts.push(
            &mirror.chart(chart)?,
            &chart::artifact(&self.bundle.archive, chart)?,
        ))
        .await?;
        Ok(())
    }
}

async fn all<T>(
    requests: Vec<impl Future<Output = Result<T, BundleError>>>,
) -> Result<Vec<T>, BundleError> {
    stream::iter(requests)
        .buffered(PARALLEL)
        .try_collect()
        .await
}

/// Returns the chart unless the mirror has it. Installed packages fetch charts by tag, so a tag never moves.
async fn if_absent<'a>(
    remote: &Remote,
    mirror: &Mirror,
    chart: &'a ChartRef,
) -> Result<Option<&'a ChartRef>, BundleError> {
    let target = mirror.chart(chart)?;
    let existing = match Box::pin(remote.manifest(&target)).await {
        Err(error) if error.is_missing() => return Ok(Some(chart)),
        existing => existing?,
    };
    if existing.image().is_some_and(|image| {
        image
            .layers()
            .iter()
            .any(|layer| layer.digest().as_ref() == chart.digest)
    }) {
        return Ok(None);
    }
    Err(BundleError::Collision {
        first: format!("chart {chart}"),
        second: "different content from an earlier import".to_owned(),
        target: target.to_string(),
    })
}

enum Origin {
    Bundle(Section),
    Mirror(OciReference),
}

/// A blob and the repositories of the mirror that need it.
struct Upload {
    digest: Digest,
    size: u64,
    targets: Vec<OciReference>,
    origin: Origin,
}

impl Upload {
    /// Sends the blob at most once if the registry can mount it into the other repositories.
    async fn run(self, remote: Remote, progress: Progress) -> Result<(), BundleError> {
        let mut holder = None;
        if let Origin::Mirror(reference) = &self.origin {
            progress.advance(self.size);
            holder = Some(reference);
        }
        for target in &self.targets {
            match holder {
                None => Box::pin(self.send(&remote, target, progress.clone())).await?,
                Some(from) if from.repository == target.repository => {}
                Some(from)
                    if Box::pin(remote.mount_blob(target, &self.digest, &from.repository))
                        .await? => {}
                Some(_) => Box::pin(self.send(&remote, target, Progress::default())).await?,
            }
            holder = Some(target);
        }
        Ok(())
    }

    async fn send(
        &self,
        remote: &Remote,
        target: &OciReference,
        progress: Progress,
    ) -> Result<(), BundleError> {
        let file = match &self.origin {
            Origin::Bundle(section) => section
                .open(false)
                .map_err(FileError::reading(&section.path))?,
            Origin::Mirror(holder) => {
                let directory = std::env::temp_dir();
                let failed = FileError::writing(&directory);
                let mut copy = tokio::fs::File::from(tempfile::tempfile().map_err(&failed)?);
                Box::pin(remote.download_blob(holder, &self.digest, self.size, &mut copy)).await?;
                copy.rewind().await.map_err(&failed)?;
                copy.into_std().await
            }
        };
        Box::pin(remote.upload_blob(
            target,
            &self.digest,
            self.size,
            Counted::new(file, self.size, progress),
        ))
        .await?;
        Ok(())
    }
}
