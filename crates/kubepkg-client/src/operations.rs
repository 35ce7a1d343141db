//! Operations on installed packages: history, rollback, suspension and removal.

use kube::ResourceExt as _;
use kubepkg_api::keys;
use kubepkg_api::v1::{Package, PackageRevision};

use crate::cluster::Cluster;
use crate::error::ClientError;
use crate::goal::Goals;
use crate::inventory::Inventory;
use crate::removal::Removed;
use crate::revisions;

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
}

/// How packages are removed.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct RemoveOptions {
    /// Validate on the server without deleting.
    pub dry_run: bool,
    /// Skip the charts' delete hooks, also for a removal that has already started.
    pub no_hooks: bool,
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

    /// Asks the operator to restore a revision: by default the newest applied one before the current.
    ///
    /// # Errors
    /// [`ClientError::Rollback`], or as [`Cluster::revision_history`].
    pub async fn rollback(
        &self,
        name: &str,
        to: Option<i64>,
        dry_run: bool,
    ) -> Result<Rollback, ClientError> {
        let package = self.existing(name).await?;
        let (history, warnings) = self.revision_history(name).await?;
        let from = package
            .status
            .as_ref()
            .map_or(0, |status| status.current_revision);
        let to = revisions::target(name, &history, from, to)?;
        let profile = self.profile().await;
        if !profile.rollback {
            return Err(ClientError::Unsupported {
                backend: profile.backend,
                what: "roll back; install the earlier version instead".to_owned(),
            });
        }
        let patched = self
            .annotate(name, keys::ROLLBACK_TO, &to.to_string(), dry_run)
            .await?;
        let mut goals = Goals::default();
        goals.expect_ready(&patched, None, Some(&package));
        Ok(Rollback {
            from,
            to,
            goals,
            warnings,
        })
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
            if let Some(set) = package.labels().get(keys::PACKAGE_SET_LABEL) {
                return Err(ClientError::ManagedBySet {
                    package: package.name_any(),
                    set: set.clone(),
                });
            }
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
        for (name, package) in plan
            .iter()
            .filter_map(|step| view.packages.get_key_value(&step.package))
        {
            if options.no_hooks {
                self.annotate::<Package>(name, keys::NO_HOOKS, "true", options.dry_run)
                    .await?;
            }
            match self.delete_package(package, None, options.dry_run).await {
                Err(error) if error.status_code() != Some(404) => return Err(error),
                _ => goals.expect_gone(package),
            }
        }
        Ok(goals)
    }
}
