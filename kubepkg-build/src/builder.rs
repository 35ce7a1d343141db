//! The settings that all operations on recipes share.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use kubepkg_api::{ApiGroup, Component, Digest};
use kubepkg_source::{Charts, SourceOptions};

use crate::disk;
use crate::error::{BuildError, Cause};
use crate::image::Image;
use crate::plugin::PluginCall;
use crate::plugins::Plugins;
use crate::recipe::Recipe;
use crate::recipe::format::PluginUse;

/// How many sources or images are fetched at once.
pub(crate) const CONCURRENCY: usize = 8;

/// Builds, checks, updates and publishes recipes.
///
/// Its methods read files and compress on the calling task, so a server should run them on a thread that may block.
pub struct Builder {
    pub(crate) charts: Charts,
    pub(crate) options: SourceOptions,
    pub(crate) group: ApiGroup,
    pub(crate) plugins: Plugins,
    pub(crate) timeout: Duration,
    pub(crate) cosign: PathBuf,
    pub(crate) local_sources: BTreeMap<Digest, PathBuf>,
}

impl std::fmt::Debug for Builder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Builder")
            .field("plugins", &self.plugins)
            .finish_non_exhaustive()
    }
}

impl Builder {
    /// A builder with the built-in plugins that reaches servers as `options` says.
    ///
    /// # Errors
    /// The cache or the HTTP client cannot be set up.
    pub fn new(options: SourceOptions) -> Result<Self, BuildError> {
        Ok(Self {
            charts: Charts::new(options.clone())?,
            options,
            group: ApiGroup::default(),
            plugins: Plugins::default(),
            timeout: Duration::from_mins(5),
            cosign: "cosign".into(),
            local_sources: BTreeMap::new(),
        })
    }

    /// Sets the API group of the documents written.
    #[must_use]
    pub fn with_group(self, group: ApiGroup) -> Self {
        Self { group, ..self }
    }

    /// Replaces the plugins.
    #[must_use]
    pub fn with_plugins(self, plugins: Plugins) -> Self {
        Self { plugins, ..self }
    }

    /// Sets the time limit of each run of a plugin or of cosign. The default is five minutes.
    #[must_use]
    pub fn with_plugin_timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// Sets the cosign program. By default it is looked up on `PATH`.
    #[must_use]
    pub fn with_cosign(self, program: impl Into<PathBuf>) -> Self {
        Self {
            cosign: program.into(),
            ..self
        }
    }

    /// Uses the files below `dir`, whatever their names, for `url` and `chart` sources with the same SHA-256.
    ///
    /// # Errors
    /// The directory or one of its files is unreadable.
    pub fn with_source_dir(mut self, dir: impl AsRef<Path>) -> Result<Self, BuildError> {
        let mut pending = vec![dir.as_ref().to_owned()];
        while let Some(dir) = pending.pop() {
            let unreadable = |error| BuildError::input(dir.display(), error);
            for entry in dir.read_dir().map_err(unreadable)? {
                let path = entry.map_err(unreadable)?.path();
                if path.is_dir() && !path.is_symlink() {
                    pending.push(path);
                } else if path
                    .metadata()
                    .is_ok_and(|file| file.is_file() && file.len() <= disk::MAX_SOURCE_BYTES)
                {
                    self.local_sources.insert(
                        Digest::of(&disk::read(&path, disk::MAX_SOURCE_BYTES)?),
                        path,
                    );
                }
            }
        }
        Ok(self)
    }

    /// Pins images, keeping their order.
    pub(crate) async fn pin_all(&self, images: Vec<Image>) -> Result<Vec<Image>, Cause> {
        let pins: Vec<_> = images
            .into_iter()
            .map(|image| image.pin(self.charts.remote()))
            .collect();
        futures::stream::iter(pins)
            .buffered(CONCURRENCY)
            .try_collect()
            .await
    }

    /// The call of a plugin whose result goes to the components for which `is_user` is true.
    pub(crate) fn call(
        &self,
        recipe: &Recipe,
        used: &PluginUse,
        is_user: impl Fn(&Component) -> bool,
    ) -> Result<PluginCall, Cause> {
        Ok(PluginCall {
            options: used.with.clone().into(),
            package: recipe.name().to_owned(),
            version: recipe.spec.version.clone(),
            recipe_dir: std::path::absolute(&recipe.dir)?,
            namespace: recipe.namespace(is_user).map(str::to_owned),
            format: recipe.format(),
            timeout: self.timeout,
            source_options: self.options.clone(),
        })
    }
}
