//! The `draft` source plugin: the manifests of a published draft package. Its options are the revision's
//! `status.selfLock.git`.

use async_trait::async_trait;
use kubepkg_draft::git::Remotes;
use kubepkg_draft::{Error, Fetch, Files, Location, manifests, omissions};
use kubepkg_source::tree::Tree;

use crate::plugin::{PluginCall, PluginError, SourceOutput, SourcePlugin};
use crate::plugins::Plugins;

pub(super) fn register(plugins: Plugins) -> Plugins {
    plugins.with_source("draft", Draft)
}

struct Draft;

#[async_trait]
impl SourcePlugin for Draft {
    async fn fetch(&self, call: &PluginCall) -> Result<SourceOutput, PluginError> {
        let mut lock: Location = call.options()?;
        if lock.repo.is_empty() || lock.reference.is_empty() {
            return Err("repo and ref are required; copy them from status.selfLock.git of the published revision".into());
        }
        if !lock.repo.contains(':') {
            lock.repo = call.recipe_dir().join(&lock.repo).display().to_string();
        }
        let format = call.format();
        tokio::task::spawn_blocking(move || read(&lock, format)).await?
    }
}

fn read(lock: &Location, format: u32) -> Result<SourceOutput, PluginError> {
    let tag = &lock.reference;
    let published = match Remotes::default().fetch(&Location::new(
        &lock.repo,
        &lock.directory,
        &format!("refs/tags/{tag}"),
    )) {
        Err(error @ Error::NoUpstream { .. }) => {
            return Err(format!("{tag} is not a published revision: {error}").into());
        }
        fetched => fetched?,
    };
    let commit = &published.lock.commit;
    if lock.commit.is_empty() {
        return Err(format!("the revision is not pinned; add `commit: {commit}`").into());
    }
    if lock.commit != *commit {
        return Err(format!(
            "{tag} is at commit {commit}, but the recipe pins {}",
            lock.commit
        )
        .into());
    }
    output(&published.files, format)
}

fn output(published: &Files, format: u32) -> Result<SourceOutput, PluginError> {
    let (mut files, mut warnings) = (Files::default(), Vec::new());
    for (path, data) in published.iter() {
        if format == 1 && path.rsplit('/').next() == Some(".krmignore") {
            warnings.push(format!("{path} has no effect without spec.format: 2"));
        } else {
            files.insert(path, data)?;
        }
    }
    let selected = manifests(&files).map_err(|error| {
        [vec![error.to_string()], warnings.clone()]
            .concat()
            .join("; ")
    })?;
    let mut tree = Tree::default();
    for (path, data) in selected.iter() {
        tree.insert(path, data.to_vec())?;
    }
    warnings.extend(omissions(&files));
    Ok(warnings
        .into_iter()
        .fold(SourceOutput::new(tree), SourceOutput::with_warning))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn krmignore_applies_from_format_2() {
        let mut files = Files::default();
        files.insert(".krmignore", "a.yaml").unwrap();
        files
            .insert("a.yaml", "{apiVersion: v1, kind: Secret}")
            .unwrap();
        let [old, new] = [1, 2].map(|format| output(&files, format).unwrap());
        assert!(old.files.get("a.yaml").is_some() && new.files.is_empty());
        assert_eq!(
            old.warnings,
            [".krmignore has no effect without spec.format: 2"]
        );
        assert_eq!(new.warnings, ["left out, listed in .krmignore: a.yaml:1"]);
    }
}
