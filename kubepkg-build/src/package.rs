//! The result of a build, before it is published.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use kubepkg_api::Digest;
use kubepkg_api::v1::PackageSource;
use kubepkg_helm::{Chart, Metadata};
use kubepkg_source::tree::Tree;

use crate::contents::Contents;
use crate::error::{BuildError, Diagnostic, Location};
use crate::recipe::Recipe;

/// A built package. Its components still name their charts by `path`.
#[derive(Clone, Debug)]
pub struct BuiltPackage {
    pub(crate) name: String,
    pub(crate) source: PackageSource,
    #[allow(deprecated, reason = "the deprecated `source` returns a reference")]
    pub(crate) released: std::sync::OnceLock<Box<kubepkg_api::PackageSource>>,
    pub(crate) charts: Vec<BuiltChart>,
    pub(crate) warnings: Vec<Diagnostic>,
}

impl BuiltPackage {
    /// The PackageSource, without chart locations.
    pub fn package_source(&self) -> &PackageSource {
        &self.source
    }

    /// The charts, sorted by name. A meta package has none.
    pub fn charts(&self) -> &[BuiltChart] {
        &self.charts
    }

    /// Problems that did not stop the build.
    pub fn warnings(&self) -> &[Diagnostic] {
        &self.warnings
    }

    /// What each chart installs by default.
    pub(crate) fn contents(&self, recipe: &Recipe) -> Result<Vec<Contents>, BuildError> {
        let of = |chart: &BuiltChart| {
            Contents::of(&chart.chart, &chart.origins)
                .map_err(|error| chart.location(recipe).error(error))
        };
        self.charts.iter().map(of).collect()
    }

    /// `NAME-VERSION-BUILD`.
    pub fn id(&self) -> String {
        let spec = &self.source.spec;
        format!("{}-{}-{}", self.name, spec.version, spec.build)
    }

    /// Writes the unpacked charts to the directory [`id`](Self::id) below `dir`, replacing it, and returns its path.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn write_charts(&self, dir: impl AsRef<Path>) -> Result<PathBuf, BuildError> {
        let dir = dir.as_ref().join(self.id());
        if dir.exists() {
            std::fs::remove_dir_all(&dir)
                .map_err(|error| BuildError::input(dir.display(), error))?;
        }
        for chart in &self.charts {
            chart.files.write_dir(&dir)?;
        }
        Ok(dir)
    }
}

/// One chart of a built package.
#[derive(Clone, Debug)]
pub struct BuiltChart {
    pub(crate) name: String,
    /// `Chart.yaml` as it is published.
    pub(crate) metadata: Metadata,
    /// The chart as the helm backend renders it.
    pub(crate) chart: Chart,
    /// The source, if it is a chart.
    pub(crate) upstream: Option<Chart>,
    pub(crate) files: Tree,
    /// The upstream file and line of wrapped objects.
    pub(crate) origins: BTreeMap<String, String>,
}

impl BuiltChart {
    pub(crate) fn location(&self, recipe: &Recipe) -> Location {
        recipe.at(&format!("/spec/charts/{}", self.name()))
    }

    /// The templates without any action, by the paths that rendering gives them.
    pub(crate) fn static_templates(&self) -> impl Iterator<Item = String> {
        let templates = self.chart.templates.iter();
        templates
            .filter(|file| !file.data.windows(2).any(|pair| pair == b"{{"))
            .map(|file| format!("{}/{}", self.chart.name(), file.name))
    }

    /// The name of the chart in the recipe and in the registry.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The content of the chart archive: every path starts with the chart's name.
    pub fn files(&self) -> &Tree {
        &self.files
    }

    /// The identity of the chart: the digest of its uncompressed archive.
    pub fn content_digest(&self) -> Digest {
        self.files.digest()
    }
}
