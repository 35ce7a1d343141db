//! `draft pull`, `push`, `render` and `diff`.

use std::path::{Path, PathBuf};

use kubepkg_client::draft::{DraftError, Revisions};
use kubepkg_draft::{Files, Strategy};
use serde_json::json;

use super::report::{changed, diff, print_text};
use super::scope::Scope;
use crate::context::Context;
use crate::error::CliError;

#[derive(Debug, clap::Args)]
pub(super) struct Pull {
    /// Name of the revision
    revision: String,
    /// A new or empty directory, or one that was pulled before
    dir: PathBuf,
}

impl Pull {
    pub(super) async fn run(&self, scope: &Scope, context: &mut Context) -> Result<(), CliError> {
        scope
            .open(context)
            .await?
            .pull(&self.revision, &self.dir)
            .await?;
        context.out.message(&format!(
            "{} pulled into {}",
            self.revision,
            self.dir.display()
        ));
        Ok(())
    }
}

#[derive(Debug, clap::Args)]
pub(super) struct Push {
    /// Name of the draft
    revision: String,
    /// The directory
    dir: PathBuf,
    /// Commit message
    #[arg(short, long, default_value = "Update the draft")]
    message: String,
    /// Replace the content, discarding what others pushed since the pull
    #[arg(long)]
    force: bool,
}

impl Push {
    pub(super) async fn run(&self, scope: &Scope, context: &mut Context) -> Result<(), CliError> {
        let drafts = scope.open(context).await?;
        let revision = drafts
            .push(&self.revision, &self.dir, &self.message, self.force)
            .await?;
        changed(&revision, "pushed", context)?;
        Ok(drafts.check(&revision)?)
    }
}

#[derive(Debug, clap::Args)]
pub(super) struct Render {
    /// A directory, which is changed in place, or the name of a draft
    target: String,
}

impl Render {
    pub(super) async fn run(&self, scope: &Scope, context: &mut Context) -> Result<(), CliError> {
        let directory = Path::new(&self.target);
        if directory.is_dir() || self.target.contains('/') || !self.target.contains('.') {
            let before = Files::read(directory)?;
            let after = scope.functions.render(&before)?;
            after.write(directory, &before)?;
            context.out.message(&format!(
                "files changed: {}",
                before.differences(&after).count()
            ));
            return Ok(());
        }
        let drafts = scope.open(context).await?;
        let revision = drafts.render(&self.target).await?;
        drafts.check(&revision)?;
        changed(
            &revision,
            if scope.no_wait {
                "will be rendered"
            } else {
                "rendered"
            },
            context,
        )
    }
}

#[derive(Debug, clap::Args)]
pub(super) struct Diff {
    /// Name of the revision
    revision: String,
    /// Show what upgrading the package and its subpackages to their latest upstreams would change
    #[arg(long)]
    upstream: bool,
}

impl Diff {
    pub(super) async fn run(&self, scope: &Scope, context: &mut Context) -> Result<(), CliError> {
        let (drafts, name) = (scope.open(context).await?, &self.revision);
        let mut previews = Vec::new();
        if self.upstream {
            let (revision, all) = (drafts.revision(name).await?, drafts.revisions().await?);
            for path in Revisions::upgradable(&revision) {
                match all.upgrade(&revision, path, None, Strategy::default()) {
                    Err(error @ DraftError::UnregisteredUpstream { .. }) => {
                        context.out.warning(&format!("{path}: {error}"));
                    }
                    upgrade => previews.push(
                        drafts
                            .preview_upgrade(
                                name,
                                (path != ".").then(|| path.parse()).transpose()?,
                                &upgrade?,
                            )
                            .await?,
                    ),
                }
            }
        } else {
            previews.push(drafts.changes(name).await?);
        }
        let text: String = previews
            .iter()
            .map(|preview| diff(&preview.before, &preview.after.files))
            .collect();
        let conflicts: Vec<_> = previews
            .iter()
            .flat_map(|preview| &preview.after.conflicts)
            .collect();
        let report = json!({ "diff": text, "conflicts": conflicts });
        if context.format.is_data() {
            context.write(&report)
        } else {
            print_text(&report, context)
        }
    }
}
