//! Applies a plan as one change. The client stores the whole intent with one write, and the operator carries it out.

use kube::ResourceExt as _;
use kubepkg_api::v1::{Package, PackageSpec};
use kubepkg_api::{Kind as _, keys};
use kubepkg_plan::intent::{Annotations, Change, Intent, Settings};
use serde_json::json;

use crate::error::ClientError;
use crate::goal::Goals;
use crate::install::Installer;
use crate::inventory::dependency_reason;
use crate::plan::{Proposal, Resolved};

impl Installer {
    /// The first package of a plan that cannot be rolled back. An atomic plan starts it, and those after it, only when all
    /// before it are ready; a failure from then on is not undone.
    ///
    /// # Errors
    /// [`ClientError::Unsupported`] if the operator's backend cannot roll back.
    pub fn point_of_no_return(&self, proposal: &Proposal) -> Result<Option<String>, ClientError> {
        let mut changes = self.changes(proposal)?.into_iter();
        Ok(changes
            .find(|change| change.is_unsafe)
            .map(|change| change.package))
    }

    /// Like [`Installer::apply`], but if a package fails, the operator takes back all that the plan changed.
    ///
    /// # Errors
    /// As [`Installer::check`] and [`Installer::point_of_no_return`].
    pub async fn apply_atomic(&self, proposal: &Proposal) -> Result<Goals, ClientError> {
        let mut changes = self.changes(proposal)?;
        let Some(last) = changes.last_mut() else {
            return self.apply(proposal).await;
        };
        last.after.annotations.remove(keys::PLAN);
        let (leader, after) = (last.package.clone(), last.after.clone());
        self.check(proposal).await?;
        self.synchronize(proposal, false).await?;
        let planned = self.before.packages.get(&leader);
        let id = planned
            .and_then(Package::resource_version)
            .unwrap_or_else(|| format!("new-{}", jiff::Timestamp::now().as_second()));
        let intent = Intent::atomic(id, changes).text();
        let written = if let Some(planned) = planned {
            let edit = |now: &mut Package| {
                if (now.uid(), &now.spec, Intent::of(now))
                    != (planned.uid(), &planned.spec, Intent::of(planned))
                {
                    return Err(ClientError::Stale(leader.clone()));
                }
                now.annotations_mut()
                    .insert(keys::PLAN.to_owned(), intent.clone());
                Ok(())
            };
            self.cluster.try_edit(&leader, false, edit).await?
        } else {
            let mut package = Package::new(self.cluster.group(), &leader, PackageSpec::default());
            after.write_to(&mut package);
            package
                .annotations_mut()
                .insert(keys::PLAN.to_owned(), intent);
            self.cluster.create(&package, false).await?
        };
        let mut goals = Goals::default();
        goals.expect_success(&written, None);
        Ok(goals)
    }

    /// The packages that a plan changes, each after those that it requires.
    fn changes(&self, proposal: &Proposal) -> Result<Vec<Change>, ClientError> {
        if !self.profile.rollback {
            return Err(ClientError::Unsupported {
                backend: self.profile.backend.clone(),
                what: "roll back, so a plan cannot be atomic".to_owned(),
            });
        }
        let changed = proposal.packages().iter().filter(|resolved| {
            let package = self.before.packages.get(&resolved.name);
            resolved.changes_indirectly
                || !resolved.annotations.is_empty()
                || package.is_none_or(|package| package.spec != resolved.package)
        });
        Ok(changed.map(|resolved| self.change(resolved)).collect())
    }

    fn change(&self, resolved: &Resolved) -> Change {
        let (view, name) = (&self.before, &resolved.name);
        let annotations = resolved
            .annotations
            .iter()
            .map(|(key, value)| ((*key).to_owned(), value.clone()));
        let file = self
            .changed_files
            .iter()
            .find(|file| file.name.as_str() == name);
        let mut change = Change::default();
        change.package.clone_from(name);
        change.after = Settings::new(&resolved.package, annotations.collect());
        change.source = file.map(|file| {
            let mut document = file.document.clone();
            document["apiVersion"] = json!(self.cluster.group().api_version());
            document
        });
        change.version.clone_from(&resolved.source.version);
        change.digest.clone_from(&resolved.digest);
        change.newest = view
            .history(name)
            .next_back()
            .or_else(|| view.orphaned(name))
            .map_or(0, |newest| newest.number);
        change.revision = view.running(name).map_or(0, |running| running.number);
        change.is_unsafe = change.revision > 0
            && !resolved.source.rollback_safe()
            && resolved.components().next().is_some();
        change.before = view.packages.get(name).map(|package| {
            let role = dependency_reason(package).map(str::to_owned);
            Settings::new(
                &package.spec,
                Annotations::from([(keys::DEPENDENCY.to_owned(), role)]),
            )
        });
        change
    }
}
