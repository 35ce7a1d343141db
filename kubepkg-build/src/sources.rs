//! Fetching the sources of a recipe and checking their pins.

use std::collections::BTreeMap;

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt};
use kubepkg_api::{ChartRef, Digest};
use kubepkg_source::tree::Tree;

use crate::assemble::unpack_chart;
use crate::builder::{Builder, CONCURRENCY};
use crate::disk::{self, MAX_SOURCE_BYTES};
use crate::error::{BuildError, Cause};
use crate::manifest::is_yaml;
use crate::plugin::SourceOutput;
use crate::pointer::child;
use crate::recipe::Recipe;
use crate::recipe::format::{FileUrl, Source};

/// Fetched sources by name.
pub(crate) type Sources<'a> = BTreeMap<&'a str, SourceOutput>;

impl Builder {
    pub(crate) async fn fetch_sources<'a>(
        &self,
        recipe: &'a Recipe,
    ) -> Result<Sources<'a>, BuildError> {
        let fetches: Vec<_> = recipe
            .spec
            .sources
            .iter()
            .map(|(name, source)| async move {
                match Box::pin(self.fetch_source(recipe, name, source)).await {
                    Ok(output) => Ok((name.as_str(), output)),
                    Err(error) => Err(recipe.at(&child("/spec/sources", name)).error(error)),
                }
            })
            .collect();
        futures::stream::iter(fetches)
            .buffered(CONCURRENCY)
            .try_collect()
            .await
    }

    async fn fetch_source(
        &self,
        recipe: &Recipe,
        name: &str,
        source: &Source,
    ) -> Result<SourceOutput, Cause> {
        let files = match source {
            Source::Url { url, sha256, path } => {
                files_of(url, self.download(url, sha256).await?, path)?
            }
            Source::Chart(chart) => unpack_chart(&self.chart_archive(chart).await?)?,
            Source::Dir(dir) => {
                let root = disk::confine(&recipe.dir, dir.as_ref())?;
                return crate::local::read_dir(&root, &recipe.dir);
            }
            Source::Plugin(used) => {
                let call = self.call(recipe, used, |component| recipe.uses(component, name))?;
                return call
                    .limit(self.plugins.source(&used.plugin).fetch(&call))
                    .await;
            }
        };
        Ok(SourceOutput::new(files))
    }

    async fn download(&self, url: &FileUrl, sha256: &Digest) -> Result<Bytes, Cause> {
        if let Some(bytes) = self.local_source(sha256)? {
            return Ok(bytes);
        }
        let error = match self
            .charts
            .remote()
            .get_file(&url.text, MAX_SOURCE_BYTES, Some(sha256))
            .await
        {
            Ok(file) => return Ok(file.bytes().clone()),
            Err(error) => error,
        };
        Err(match self.local_sources.iter().find(|(_, path)| path.ends_with(&url.file_name)) {
            Some((found, path)) => format!("the recipe pins {sha256}, but {} has {found}, and the download failed: {error}", path.display()).into(),
            None => error.into(),
        })
    }

    pub(crate) async fn chart_archive(&self, chart: &ChartRef) -> Result<Bytes, Cause> {
        match self.local_source(&Digest::new(&chart.digest)?)? {
            Some(bytes) => Ok(bytes),
            None => Ok(self.charts.fetch(chart).await?.bytes),
        }
    }

    fn local_source(&self, digest: &Digest) -> Result<Option<Bytes>, BuildError> {
        let Some(path) = self.local_sources.get(digest) else {
            return Ok(None);
        };
        let bytes = disk::read(path, MAX_SOURCE_BYTES)?;
        Ok((Digest::of(&bytes) == *digest).then(|| bytes.into()))
    }
}

/// The files of a download. A file that is named directly holds manifests, whatever its extension.
pub(crate) fn files_of(url: &FileUrl, content: Bytes, path: &str) -> Result<Tree, Cause> {
    let (name, content) = if url.is_archive() {
        let files = Tree::unpack(&content, path)?;
        let name = path.rsplit('/').next().unwrap_or(path);
        match files.get(name).filter(|_| files.iter().count() == 1) {
            Some(content) => (name, content.clone()),
            None => return Ok(files),
        }
    } else {
        (url.file_name.as_str(), content)
    };
    let mut files = Tree::default();
    files.insert(
        &format!("{name}{}", if is_yaml(name) { "" } else { ".yaml" }),
        content,
    )?;
    Ok(files)
}
