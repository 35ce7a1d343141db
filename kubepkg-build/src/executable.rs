//! Plugins that are programs on `PATH`.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use async_trait::async_trait;
use kubepkg_source::tree::{self, Tree, TreeError};

use crate::plugin::{PluginCall, PluginError, SourceOutput, SourcePlugin, StepPlugin};
use crate::process;

/// A plugin by the name of its program.
pub(crate) struct Executable(pub String);

impl Executable {
    /// Runs the program on a directory, named by `variable`, that starts with `files`. Returns what it holds afterwards.
    async fn transform(
        &self,
        call: &PluginCall,
        variable: &str,
        files: &Tree,
    ) -> Result<Tree, PluginError> {
        let scratch = tempfile::tempdir()?;
        let directory = scratch.path().canonicalize()?;
        files.write_dir(&directory)?;
        let mut command = Command::new(self.locate()?);
        command
            .current_dir(call.recipe_dir())
            .env("KUBEPKG_RECIPE_DIR", call.recipe_dir())
            .env("KUBEPKG_PACKAGE", call.package())
            .env("KUBEPKG_VERSION", call.version())
            .envs([("KUBEPKG_OUT", ""), ("KUBEPKG_CHART", "")])
            .env(variable, &directory);
        let input = call.options.to_string();
        tokio::select! {
            result = process::run(&mut command, input.as_bytes(), call.timeout, process::MAX_MESSAGE_BYTES) => result?,
            error = overflow(&directory) => return Err(error.into()),
        };
        Ok(Tree::read_dir(&directory, |_, _| false)?)
    }

    /// Searches `PATH` before the working directory changes, so that a relative entry cannot select a file of the recipe.
    fn locate(&self) -> Result<PathBuf, PluginError> {
        let name = format!("{}{}", self.0, std::env::consts::EXE_SUFFIX);
        let path = std::env::var_os("PATH").unwrap_or_default();
        let found = std::env::split_paths(&path)
            .map(|directory| directory.join(&name))
            .find(|file| file.is_file());
        let found = found.ok_or_else(|| {
            format!("unknown plugin: it is not built in, and {name} was not found on PATH")
        })?;
        Ok(std::path::absolute(found)?)
    }
}

/// Completes when a directory grows beyond the limits of a tree.
async fn overflow(directory: &Path) -> TreeError {
    loop {
        tokio::time::sleep(Duration::from_millis(250)).await;
        let listed = tree::list_files(directory, |name, _| directory.join(name).is_symlink());
        if let Err(error @ (TreeError::TooLarge | TreeError::TooManyEntries)) = listed {
            return error;
        }
    }
}

#[async_trait]
impl SourcePlugin for Executable {
    async fn fetch(&self, call: &PluginCall) -> Result<SourceOutput, PluginError> {
        self.transform(call, "KUBEPKG_OUT", &Tree::default())
            .await
            .map(SourceOutput::new)
    }
}

#[async_trait]
impl StepPlugin for Executable {
    async fn run(&self, call: &PluginCall, chart: &mut Tree) -> Result<(), PluginError> {
        *chart = self.transform(call, "KUBEPKG_CHART", chart).await?;
        Ok(())
    }
}
