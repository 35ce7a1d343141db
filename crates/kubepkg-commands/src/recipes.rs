//! The flags of every command that builds a recipe.

use std::path::PathBuf;
use std::time::Duration;

use kubepkg_build::{BuildError, Builder, BuiltPackage, Recipe};

use crate::context::Context;
use crate::error::CliError;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::progress::during;

#[derive(Debug, clap::Args)]
pub(crate) struct Settings {
    /// Take pinned sources from the files in this directory, matched by SHA-256
    #[arg(long, value_name = "DIR")]
    source_dir: Vec<PathBuf>,
    /// Cache of downloaded sources [default: one in the user's cache directory]
    #[arg(long, value_name = "DIR")]
    cache_dir: Option<PathBuf>,
    /// Time limit for each run of a plugin or cosign
    #[arg(long, value_name = "DURATION", default_value = "5m", value_parser = crate::args::positive)]
    plugin_timeout: kubepkg_api::GoDuration,
    #[command(flatten, next_help_heading = "Network options")]
    pub(crate) network: Network,
}

impl Settings {
    pub(crate) fn builder(
        &self,
        extensions: &Extensions,
        context: &Context,
    ) -> Result<Builder, CliError> {
        let mut options = self.network.options(extensions)?;
        options.cache_dir = self.cache_dir.clone().or_else(default_cache);
        // A new pin must describe what the server has now.
        options.unpinned_fresh_for = Duration::ZERO;
        let builder = Builder::new(options)?
            .with_group(context.group.clone())
            .with_plugins(extensions.plugins.clone())
            .with_plugin_timeout(self.plugin_timeout.to_std().unwrap_or_default());
        Ok(self
            .source_dir
            .iter()
            .try_fold(builder, Builder::with_source_dir)?)
    }
}

/// Builds a recipe, and shows that it does.
pub(crate) async fn build(
    builder: &Builder,
    recipe: &Recipe,
    context: &mut Context,
) -> Result<BuiltPackage, CliError> {
    let label = format!("building {}", recipe.name());
    Ok(during(&label, &mut context.out, builder.build(recipe)).await?)
}

/// `None` if the user has no writable cache directory.
fn default_cache() -> Option<PathBuf> {
    let configured = std::env::var_os("XDG_CACHE_HOME")
        .map(PathBuf::from)
        .filter(|path| path.is_absolute());
    let cache = configured
        .or_else(|| Some(std::env::home_dir()?.join(".cache")))?
        .join("kubepkg/sources");
    std::fs::create_dir_all(&cache).is_ok().then_some(cache)
}

impl From<BuildError> for CliError {
    fn from(error: BuildError) -> Self {
        Self::other(error)
    }
}
