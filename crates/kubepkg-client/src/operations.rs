//! Operations on installed packages: history, rollback, retry, suspension and removal.

use std::collections::BTreeSet;

use kube::ResourceExt as _;
use kube::api::PropagationPolicy;
use kubepkg_api::keys;
use kubepkg_api::v1::{Package, PackageRevision, VolumePolicy};
use kubepkg_plan::intent::{Intent, Stage};
use kubepkg_plan::rollback::Plan;

use crate::cluster::Cluster;
use crate::error::ClientError;
use crate::goal::{Goals, needs_retry, next_token};
use crate::inventory::Inventory;
use crate::removal::Removed;
use crate::revisions::RollbackError;

/// A requested rollback.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Rollback {
    /// The current revision.
    pub from: i64,
    /// The revision to restore.
    pub to: i64,
    /// What to wait for.
    pub goals: Goals,
    /// One line for each revision that could not be read.
    pub warnings: Vec<String>,
    /// The packages that go back, and the risks.
    pub plan: Plan,
    /// It undoes an atomic plan in progress.
    pub undoes_plan: bool,
}

/// How packages are removed.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "the options are independent")]
pub struct RemoveOptions {
    /// Validate on the server without deleting.
    pub dry_run: bool,
    /// Skip the charts' delete hooks, also for a removal that has already started.
    pub no_hooks: bool,
    /// Keep the packages' volumes.
    pub keep_volumes: bool,
    /// Stop managing the packages, and leave everything running.
    pub orphan: bool,
    /// Also remove packages that a PackageSet manages.
    pub force: bool,
}

impl Cluster {
    /// Like [`Cluster::list_revisions`], but an empty history is an error.
    ///
    /// # Errors
    /// [`ClientError::NoPackage`], [`ClientError::NoRevisions`] or [`ClientError::Request`].
    pub async fn revision_history(
        &self,
        name: &str,
    ) -> Result<(Vec<PackageRevision>, Vec<String>), ClientError> {
        let (revisions, warnings) = self.list_revisions(name).await?;
        if revisions.is_empty() {
            self.existing(name).await?;
            return Err(ClientError::NoRevisions(name.to_owned()));
        }
        Ok((revisions, warnings))
    }

    /// Asks the operator to restore a revision: by default the last state that worked. A meta package takes its
    /// members along. Without `to`, an atomic plan in progress that changes the package is undone.
    ///
    /// # Errors
    /// [`ClientError::Rollback`], or as [`Cluster::revision_history`].
    pub async fn rollback(
        &self,
        name: &str,
        to: Option<i64>,
        dry_run: bool,
    ) -> Result<Rollback, ClientError> {
        let (view, warnings) = self.inventory().await?;
        let package = view
            .packages
            .get(name)
            .ok_or_else(|| ClientError::NoPackage(name.to_owned()))?;
        let leader = view
            .leader_of(name)
            .and_then(|leader| view.packages.get(leader));
        let intent = leader
            .and_then(Intent::of)
            .filter(|intent| to.is_none() && intent.stage != Stage::Undoing);
        let plan = match &intent {
            Some(intent) => view.undo(intent),
            None if view.history(name).next().is_none() => {
                return Err(ClientError::NoRevisions(name.to_owned()));
            }
            None => {
                let plan = view.rollback(name, to.map(|to| u64::try_from(to).unwrap_or_default()));
                plan.map_err(|refusal| RollbackError::of(&view, name, refusal))?
            }
        };
        let profile = self.profile().await;
        if !profile.rollback {
            return Err(ClientError::Unsupported {
                backend: profile.backend,
                what: "roll back; install the earlier version instead".to_owned(),
            });
        }
        let own = plan.steps.iter().find(|step| step.package == name);
        let to = own
            .and_then(|step| i64::try_from(step.revision).ok())
            .unwrap_or_default();
        let (mut goals, undoes_plan) = (Goals::default(), intent.is_some());
        if let Some((leader, intent)) = leader.zip(intent) {
            let undoing = intent.at(Stage::Undoing, String::new()).text();
            let patched = self
                .annotate::<Package>(&leader.name_any(), keys::PLAN, &undoing, dry_run)
                .await?;
            if plan.removed.contains(&leader.name_any()) {
                goals.expect_gone(&patched);
            } else {
                goals.expect_success(&patched, None);
            }
        } else {
            let request = |package: &mut Package| {
                forget_ended_plan(package);
                package
                    .annotations_mut()
                    .insert(keys::ROLLBACK_TO.to_owned(), to.to_string());
            };
            goals.expect_success(
                &self.edit_package(name, dry_run, request).await?,
                Some(package),
            );
        }
        Ok(Rollback {
            from: package
                .status
                .as_ref()
                .map_or(0, |status| status.current_revision),
            to,
            goals,
            warnings,
            plan,
            undoes_plan,
        })
    }

    /// Asks the operator to apply packages again at once, along with those of their requirements that have failed. That
    /// ends a rollback, and restores a release that another tool has changed.
    ///
    /// # Errors
    /// [`ClientError::NoPackage`], [`ClientError::Suspended`] or [`ClientError::Request`].
    pub async fn retry(&self, names: &[&str], dry_run: bool) -> Result<Goals, ClientError> {
        let (view, _) = self.inventory().await?;
        let (mut open, mut seen, mut retried) = (Vec::new(), BTreeSet::new(), Vec::new());
        for name in names {
            let package = view
                .packages
                .get(*name)
                .ok_or_else(|| ClientError::NoPackage((*name).to_owned()))?;
            if package.spec.suspend {
                return Err(ClientError::Suspended((*name).to_owned()));
            }
            open.push(package);
        }
        while let Some(package) = open.pop() {
            let name = package.name_any();
            if seen.insert(name.clone()) {
                let has_failed = needs_retry(package) && view.hold(&name).is_none();
                retried.extend((has_failed || names.contains(&name.as_str())).then_some(package));
                open.extend(
                    view.installed_needs(&name)
                        .iter()
                        .filter_map(|need| view.packages.get(&need.package)),
                );
            }
        }
        let mut goals = Goals::default();
        for before in retried.into_iter().rev() {
            let request = |package: &mut Package| {
                let token = next_token(package, keys::RETRY);
                forget_ended_plan(package);
                package
                    .annotations_mut()
                    .insert(keys::RETRY.to_owned(), token);
            };
            let after = self
                .edit_package(&before.name_any(), dry_run, request)
                .await?;
            // Retrying a package that is as it should be changes nothing, not even its condition.
            let changes = needs_retry(before) || view.hold(&before.name_any()).is_some();
            goals.expect_ready(&after, None, changes.then_some(before));
        }
        Ok(goals)
    }

    /// Suspends or resumes packages, after checking that all of them exist. Returns those that changed, and the goal
    /// that all are ready.
    ///
    /// # Errors
    /// [`ClientError::NoPackage`], [`ClientError::ManagedBySet`] or [`ClientError::Request`].
    pub async fn set_suspended(
        &self,
        names: &[&str],
        suspend: bool,
        dry_run: bool,
    ) -> Result<(Vec<String>, Goals), ClientError> {
        let mut packages = Vec::new();
        for name in names {
            let package = self.existing(name).await?;
            refuse_managed(&package)?;
            packages.push(package);
        }

        let (mut changed, mut goals) = (Vec::new(), Goals::default());
        for before in packages {
            let after = self
                .edit_package(&before.name_any(), dry_run, |package| {
                    package.spec.suspend = suspend;
                })
                .await?;
            changed.extend(
                (after.metadata.generation != before.metadata.generation).then(|| after.name_any()),
            );
            goals.expect_ready(&after, None, None);
        }
        Ok((changed, goals))
    }

    /// Deletes the Packages of a [`removal`](Inventory::removal) plan for `view`. The operator uninstalls them.
    ///
    /// # Errors
    /// [`ClientError::Request`].
    pub async fn uninstall(
        &self,
        view: &Inventory,
        plan: &[Removed],
        options: RemoveOptions,
    ) -> Result<Goals, ClientError> {
        let mut goals = Goals::default();
        let removed = plan
            .iter()
            .filter_map(|step| view.packages.get_key_value(&step.package));
        if !options.force {
            removed
                .clone()
                .try_for_each(|(_, package)| refuse_managed(package))?;
        }
        for (name, package) in removed {
            if options.no_hooks {
                self.annotate::<Package>(name, keys::NO_HOOKS, "true", options.dry_run)
                    .await?;
            }
            if options.keep_volumes {
                let retain =
                    |package: &mut Package| package.spec.volume_policy = Some(VolumePolicy::Retain);
                self.edit_package(name, options.dry_run, retain).await?;
            }
            let propagation = options.orphan.then_some(PropagationPolicy::Orphan);
            match self
                .delete_package(package, propagation, options.dry_run)
                .await
            {
                Err(error) if error.status_code() != Some(404) => return Err(error),
                _ => goals.expect_gone(package),
            }
        }
        Ok(goals)
    }
}

/// Refuses to change a Package that a hub would change back.
pub(crate) fn refuse_managed(package: &Package) -> Result<(), ClientError> {
    let set = package.labels().get(keys::PACKAGE_SET_LABEL);
    set.filter(|_| kubepkg_plan::stays(package))
        .map_or(Ok(()), |set| {
            Err(ClientError::ManagedBySet {
                package: package.name_any(),
                set: set.clone(),
            })
        })
}

fn forget_ended_plan(package: &mut Package) {
    if Intent::of(package).is_some_and(|intent| !intent.is_active()) {
        package.annotations_mut().remove(keys::PLAN);
    }
}
