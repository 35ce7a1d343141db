//! The `git` source: the files of one commit, fetched with the `git` program.

use async_trait::async_trait;
use kubepkg_source::tree::Tree;
use serde::Deserialize;
use tempfile::TempDir;

use crate::disk::MAX_SOURCE_BYTES;
use crate::plugin::{PluginCall, PluginError, SourceOutput, SourcePlugin};
use crate::process::{self, ProcessError};
use crate::version;

/// Turns off every conversion, so that the files do not depend on the user's Git configuration.
const ATTRIBUTES: &str =
    "* -text -eol -filter -ident -export-ignore -export-subst !working-tree-encoding\n";

pub(super) struct Git;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Options {
    url: String,
    commit: String,
    #[serde(rename = "ref")]
    reference: Option<String>,
    #[serde(default)]
    path: String,
}

#[async_trait]
impl SourcePlugin for Git {
    async fn fetch(&self, call: &PluginCall) -> Result<SourceOutput, PluginError> {
        let Options {
            url,
            commit,
            reference,
            path,
        } = call.options()?;
        if commit.len() != 40 || !commit.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(
                "commit must be a full 40-digit commit ID, in quotes if it has only digits".into(),
            );
        }
        let repository = Repository::create(call).await?;
        if let Err(error) = repository.fetch(&url, &commit).await {
            // Some servers serve only commits that a ref points to, and only by that name.
            repository.fetch(&url, &reference.ok_or(error)?).await?;
        }
        let archive = repository
            .git(&["archive", "--format=tar.gz", "-1", &commit])
            .await?;
        Ok(SourceOutput::new(Tree::unpack(&archive, &path)?))
    }

    async fn repin(
        &self,
        call: &PluginCall,
        new: &str,
    ) -> Result<Vec<(String, String)>, PluginError> {
        let Options { url, reference, .. } = call.options()?;
        let Some(reference) =
            reference.and_then(|name| version::replace(&name, call.version(), new))
        else {
            return Ok(Vec::new());
        };
        let repository = Repository::create(call).await?;
        repository.fetch(&url, &reference).await?;
        let commit = String::from_utf8(
            repository
                .git(&["rev-parse", "FETCH_HEAD^{commit}"])
                .await?,
        )?;
        Ok(vec![
            ("ref".to_owned(), reference),
            ("commit".to_owned(), commit.trim().to_owned()),
        ])
    }
}

/// A temporary bare repository.
struct Repository<'a> {
    call: &'a PluginCall,
    directory: TempDir,
}

impl<'a> Repository<'a> {
    async fn create(call: &'a PluginCall) -> Result<Self, PluginError> {
        let repository = Self {
            call,
            directory: tempfile::tempdir()?,
        };
        repository
            .git(&["init", "--bare", "--template=", "--object-format=sha1"])
            .await?;
        crate::disk::write(
            &repository.directory.path().join("info"),
            "attributes",
            ATTRIBUTES,
        )?;
        Ok(repository)
    }

    async fn fetch(&self, url: &str, revision: &str) -> Result<(), ProcessError> {
        self.git(&[
            "fetch",
            "--quiet",
            "--depth=1",
            "--no-tags",
            "--",
            url,
            revision,
        ])
        .await
        .map(drop)
    }

    async fn git(&self, arguments: &[&str]) -> Result<Vec<u8>, ProcessError> {
        let mut command = kubepkg_host::git::command(self.directory.path());
        command.args(arguments).current_dir(self.call.recipe_dir());
        process::run(&mut command, &[], self.call.timeout, MAX_SOURCE_BYTES).await
    }
}
