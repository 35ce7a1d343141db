//! The interfaces of source and step plugins.

use std::path::{Path, PathBuf};
use std::time::Duration;

use async_trait::async_trait;
use kubepkg_api::Capability;
use kubepkg_source::SourceOptions;
use kubepkg_source::tree::Tree;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::disk;

/// Any error of a plugin. It fails the build.
pub type PluginError = Box<dyn std::error::Error + Send + Sync>;

/// A step found nothing to change. Of a chart that is built in stages, one stage must match.
#[derive(Debug, thiserror::Error)]
#[error("no {0} matched")]
pub(crate) struct NoMatch(pub &'static str);

/// Fetches a source `{plugin: NAME, with: {...}}`. The same options must always give the same files.
#[async_trait]
pub trait SourcePlugin: Send + Sync {
    /// The files of the source: a chart if `Chart.yaml` is at their root, otherwise manifests.
    async fn fetch(&self, call: &PluginCall) -> Result<SourceOutput, PluginError>;

    /// The string options to change, as names and values, when the recipe moves to `version`. By default, none.
    async fn repin(
        &self,
        _call: &PluginCall,
        _version: &str,
    ) -> Result<Vec<(String, String)>, PluginError> {
        Ok(Vec::new())
    }
}

/// Changes a finished chart. The same chart and options must always give the same result.
#[async_trait]
pub trait StepPlugin: Send + Sync {
    /// Edits the files of the chart; `Chart.yaml` is at their root.
    async fn run(&self, call: &PluginCall, chart: &mut Tree) -> Result<(), PluginError>;
}

/// One use of a plugin in a recipe.
#[derive(Clone)]
pub struct PluginCall {
    pub(crate) options: Value,
    pub(crate) package: String,
    pub(crate) version: String,
    pub(crate) recipe_dir: PathBuf,
    pub(crate) namespace: Option<String>,
    pub(crate) format: u32,
    pub(crate) timeout: Duration,
    pub(crate) source_options: SourceOptions,
}

impl std::fmt::Debug for PluginCall {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PluginCall")
            .field("package", &self.package)
            .finish_non_exhaustive()
    }
}

impl PluginCall {
    /// Decodes the `with` block.
    ///
    /// # Errors
    /// The options do not fit `T`.
    pub fn options<T: DeserializeOwned>(&self) -> Result<T, PluginError> {
        serde_path_to_error::deserialize(&self.options)
            .map_err(|error| format!("invalid with: {error}").into())
    }

    /// The network settings of the build.
    pub fn source_options(&self) -> &SourceOptions {
        &self.source_options
    }

    /// The name of the package.
    pub fn package(&self) -> &str {
        &self.package
    }

    /// The version of the package, as the recipe writes it.
    pub fn version(&self) -> &str {
        &self.version
    }

    /// The recipe's `spec.format`. A plugin's output for a format never changes.
    pub fn format(&self) -> u32 {
        self.format
    }

    /// The absolute path of the recipe directory.
    pub fn recipe_dir(&self) -> &Path {
        &self.recipe_dir
    }

    /// The install namespace of the first component that uses this source or chart.
    pub fn namespace(&self) -> Option<&str> {
        self.namespace.as_deref()
    }

    /// The absolute path of a file or directory in the recipe directory.
    ///
    /// # Errors
    /// It does not exist, or it is outside the recipe directory.
    pub fn path(&self, relative: impl AsRef<Path>) -> Result<PathBuf, PluginError> {
        disk::confine(&self.recipe_dir, relative.as_ref())
    }

    /// Reads a file in the recipe directory.
    ///
    /// # Errors
    /// As [`path`](Self::path), or the file is unreadable or larger than 256 MiB.
    pub fn read(&self, relative: impl AsRef<Path>) -> Result<Vec<u8>, PluginError> {
        Ok(disk::read(&self.path(relative)?, disk::MAX_SOURCE_BYTES)?)
    }

    /// Cancels `work` at the time limit.
    pub(crate) async fn limit<T>(
        &self,
        work: impl Future<Output = Result<T, PluginError>>,
    ) -> Result<T, PluginError> {
        let finished = tokio::time::timeout(self.timeout, work).await;
        finished.map_err(|_| format!("the plugin timed out after {:?}", self.timeout))?
    }
}

/// The files of a source, and what they need from a cluster.
#[derive(Clone, Debug)]
pub struct SourceOutput {
    pub(crate) files: Tree,
    /// Named manifests that must be ready, one after another, before `files` is applied.
    pub(crate) stages: Vec<(String, Tree)>,
    pub(crate) requires: Vec<Capability>,
    pub(crate) warnings: Vec<String>,
}

impl SourceOutput {
    /// Files without requirements.
    pub fn new(files: Tree) -> Self {
        Self {
            files,
            stages: Vec::new(),
            requires: Vec::new(),
            warnings: Vec::new(),
        }
    }

    /// Adds a requirement to every variant that uses the source, unless the package provides it or the variant lists it.
    #[must_use]
    pub fn requiring(mut self, capability: Capability) -> Self {
        self.requires.push(capability);
        self
    }

    /// Adds a warning for the recipe's author.
    #[must_use]
    pub fn with_warning(mut self, warning: impl Into<String>) -> Self {
        self.warnings.push(warning.into());
        self
    }
}
