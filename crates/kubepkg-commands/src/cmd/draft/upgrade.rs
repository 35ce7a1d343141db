//! `draft upgrade`.

use std::path::{Path, PathBuf};

use kubepkg_api::draft::{DraftRevisionSpec, SubpackageOperation};
use kubepkg_draft::git::Remotes;
use kubepkg_draft::{Files, Strategy, SubpackageDir};

use super::report::Report;
use super::scope::Scope;
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;

#[derive(Debug, clap::Args)]
pub(super) struct Upgrade {
    /// The published revision to upgrade; with --subpackage-dir, the draft
    #[arg(required_unless_present = "local")]
    name: Option<String>,
    /// Work on this directory instead of a revision
    #[arg(long, value_name = "DIR", conflicts_with = "name")]
    local: Option<PathBuf>,
    /// Upgrade only the subpackage in this directory
    #[arg(long, value_name = "DIR")]
    subpackage_dir: Option<String>,
    /// Workspace of the draft that gets the result
    #[arg(long, required_unless_present_any = ["local", "subpackage_dir", "dry_run"], conflicts_with_all = ["local", "subpackage_dir"])]
    workspace: Option<String>,
    /// Number of the upstream revision [default: the latest]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    revision: Option<u32>,
    /// With --local: upstream branch, tag or commit
    #[arg(long = "ref", value_name = "REF", conflicts_with_all = ["name", "revision"])]
    reference: Option<String>,
    /// resource-merge, fast-forward, force-delete-replace or copy-merge [default: resource-merge; with --local, the Kptfile's]
    #[arg(long)]
    strategy: Option<Strategy>,
    #[command(flatten)]
    report: Report,
}

impl Upgrade {
    pub(super) async fn run(&self, scope: &Scope, context: &mut Context) -> Result<Exit, CliError> {
        let directory: Option<SubpackageDir> =
            self.subpackage_dir.as_deref().map(str::parse).transpose()?;
        if let Some(local) = &self.local {
            return self.run_locally(local, directory, scope, context);
        }
        let (drafts, name) = (
            scope.open(context).await?,
            self.name.as_deref().unwrap_or_default(),
        );
        let current = if directory.is_some() {
            drafts.draft(name).await
        } else {
            drafts.revision(name).await
        }?;
        let path = self.subpackage_dir.as_deref().unwrap_or(".");
        let upgrade = drafts.revisions().await?.upgrade(
            &current,
            path,
            self.revision,
            self.strategy.unwrap_or_default(),
        )?;
        if self.report.dry_run {
            let preview = drafts.preview_upgrade(name, directory, &upgrade).await?;
            return self
                .report
                .computed(&preview.before, &preview.after, context);
        }
        let target = upgrade.new_upstream.name.clone();
        let (done, revision, summary) = if let Some(workspace) = &self.workspace {
            let mut spec = DraftRevisionSpec::new(
                &current.spec.repository,
                &current.spec.package_name,
                workspace,
            );
            spec.source.get_or_insert_default().upgrade = Some(upgrade);
            let summary = format!("{} created, upgraded to {target}", spec.object_name());
            let revision = drafts.create(spec).await?;
            (revision.status.source.clone(), revision, summary)
        } else {
            let mut operation = SubpackageOperation::default();
            (operation.subpackage_dir, operation.upgrade) = (path.to_owned(), Some(upgrade));
            let summary = format!(
                "independent subpackage in directory \"{path}\" in package \"{name}\" upgraded to {target}"
            );
            let revision = drafts.operate(name, &operation).await?;
            (
                revision.status.subpackage_operation.clone(),
                revision,
                summary,
            )
        };
        let exit = self
            .report
            .performed(done.as_ref(), &summary, scope, context)?;
        Ok(drafts.check(&revision).map(|()| exit)?)
    }

    fn run_locally(
        &self,
        local: &Path,
        directory: Option<SubpackageDir>,
        scope: &Scope,
        context: &mut Context,
    ) -> Result<Exit, CliError> {
        let reference = self
            .revision
            .map(|number| format!("v{number}"))
            .or_else(|| self.reference.clone());
        let before = Files::read(local)?;
        let after = kubepkg_draft::Upgrade::new(&before, &Remotes::default())
            .subpackage(directory)
            .strategy(self.strategy)
            .functions(scope.functions.clone())
            .to(reference.as_deref())?;
        self.report.apply(local, &before, &after, context)
    }
}
