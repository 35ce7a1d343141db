//! Applies a plan: writes PackageSources from files, then one Package for each step.

use kube::ResourceExt as _;
use kubepkg_api::v1::{Package, PackageSpec};
use kubepkg_api::{Kind as _, OperatorProfile};

use crate::cluster::Cluster;
use crate::edit::check_stored;
use crate::error::ClientError;
use crate::files::SourceFile;
use crate::goal::Goals;
use crate::inventory::{Inventory, dependency_reason, repository_of};
use crate::plan::{Planner, Proposal, Resolved};
use crate::repositories::Repositories;

/// A snapshot of a cluster and its repositories, to make a plan from and then apply it.
#[derive(Debug)]
pub struct Installer {
    pub(crate) cluster: Cluster,
    pub(crate) repositories: Repositories,
    pub(crate) before: Inventory,
    /// With the sources from files.
    pub(crate) view: Inventory,
    pub(crate) profile: OperatorProfile,
    pub(crate) changed_files: Vec<SourceFile>,
    warnings: Vec<String>,
    is_forced: bool,
}

impl Installer {
    /// Reads the cluster's Packages and PackageSources.
    ///
    /// # Errors
    /// [`ClientError::Request`].
    pub async fn new(cluster: &Cluster, repositories: Repositories) -> Result<Self, ClientError> {
        let (view, mut warnings) = cluster.inventory().await?;
        warnings.extend_from_slice(repositories.warnings());
        Ok(Self {
            cluster: cluster.clone(),
            repositories,
            before: view.clone(),
            view,
            profile: cluster.profile().await,
            changed_files: Vec::new(),
            warnings,
            is_forced: false,
        })
    }

    /// Lets plans change Packages that a PackageSet manages, although its hub changes them back.
    pub fn force(&mut self) {
        self.is_forced = true;
    }

    /// Adds a hand-written PackageSource. The server validates it now; [`Installer::apply`] writes it.
    ///
    /// # Errors
    /// [`ClientError::FromRepository`], or the server's refusal.
    pub async fn add_source(&mut self, file: SourceFile) -> Result<(), ClientError> {
        let name = file.name.to_string();
        let current = self.view.sources.get(&name);
        if let Some(repository) = current.and_then(repository_of) {
            return Err(ClientError::FromRepository {
                package: name,
                repository: repository.to_owned(),
            });
        }
        let checked = self
            .cluster
            .write_source(&name, &file.document, true)
            .await?;
        if current.is_none_or(|source| {
            (&source.spec, source.annotations(), source.labels())
                != (&checked.spec, checked.annotations(), checked.labels())
        }) {
            self.changed_files.push(file);
        }
        self.view.sources.insert(name, checked);
        Ok(())
    }

    /// The added sources that differ from the cluster's.
    pub fn changed_sources(&self) -> Vec<&str> {
        self.changed_files
            .iter()
            .map(|file| file.name.as_str())
            .collect()
    }

    /// Whether applying the plan writes a Package or makes the operator record a revision.
    pub fn changes_anything(&self, proposal: &Proposal) -> bool {
        let reselected = |package: &Resolved| {
            package.changes_indirectly && self.before.sources.contains_key(&package.name)
        };
        proposal.plan().changes_anything()
            || !self.changed_files.is_empty()
            || proposal.packages().iter().any(reselected)
    }

    /// The cluster.
    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// Objects and repositories that were left out.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// A planner for this snapshot.
    pub fn planner(&self) -> Planner<'_> {
        Planner::of(&self.view)
            .before(&self.before)
            .operator(&self.profile)
            .outages(&self.repositories.outages)
            .catalog(self.repositories.catalog())
    }

    /// Has the server validate every write of a plan from [`Installer::planner`], without changing anything.
    ///
    /// # Errors
    /// [`ClientError::Suspended`], [`ClientError::ManagedBySet`], [`ClientError::PlanInProgress`],
    /// [`ClientError::Request`] or [`ClientError::Stale`].
    pub async fn check(&self, proposal: &Proposal) -> Result<(), ClientError> {
        for Resolved {
            name,
            package: spec,
            changes_indirectly,
            ..
        } in proposal.packages()
        {
            let changes = *changes_indirectly
                || self
                    .view
                    .packages
                    .get(name)
                    .is_some_and(|package| package.spec != *spec);
            let edited = self
                .view
                .packages
                .get(name)
                .filter(|package| package.spec != *spec && !self.is_forced);
            edited.map_or(Ok(()), crate::operations::refuse_managed)?;
            if changes && spec.suspend {
                return Err(ClientError::Suspended(name.clone()));
            }
            if let Some(leader) = self.view.leader_of(name).filter(|_| changes) {
                return Err(ClientError::PlanInProgress {
                    package: name.clone(),
                    leader: leader.to_owned(),
                });
            }
        }
        self.write(proposal, true).await.map(drop)
    }

    /// Checks a plan and then writes it. After an interruption, planning and applying again finishes the work.
    ///
    /// # Errors
    /// As [`Installer::check`].
    pub async fn apply(&self, proposal: &Proposal) -> Result<Goals, ClientError> {
        self.check(proposal).await?;
        self.write(proposal, false).await
    }

    pub(crate) async fn synchronize(
        &self,
        proposal: &Proposal,
        dry_run: bool,
    ) -> Result<(), ClientError> {
        if proposal
            .packages()
            .iter()
            .any(|package| package.release.is_some())
        {
            self.repositories
                .synchronize(&self.cluster, dry_run)
                .await?;
        }
        Ok(())
    }

    async fn write(&self, proposal: &Proposal, dry_run: bool) -> Result<Goals, ClientError> {
        self.synchronize(proposal, dry_run).await?;
        for file in &self.changed_files {
            self.cluster
                .write_source(file.name.as_str(), &file.document, dry_run)
                .await?;
        }
        // Packages that shape others go first, so that those get their shape in their first revision. The rest go in
        // dependency order, because an optional requirement is waited for only if it exists.
        let (shaping, rest): (Vec<_>, Vec<_>) = proposal
            .packages()
            .iter()
            .partition(|package| package.shapes_others);
        let mut goals = Goals::default();
        for resolved in shaping.into_iter().rev().chain(rest) {
            let before = self.view.packages.get(&resolved.name);
            let written = match before {
                Some(package) => self.update(package, resolved, dry_run).await?,
                None => self.create(resolved, dry_run).await?,
            };
            goals.expect_ready(
                &written,
                Some(resolved.source.version_or_unversioned()),
                before.filter(|_| resolved.changes_indirectly),
            );
        }
        Ok(goals)
    }

    async fn create(&self, resolved: &Resolved, dry_run: bool) -> Result<Package, ClientError> {
        let mut package =
            Package::new(self.cluster.group(), &resolved.name, PackageSpec::default());
        resolved.write_to(&mut package);
        check_stored(&package.spec, self.cluster.create(&package, dry_run).await?)
    }

    async fn update(
        &self,
        package: &Package,
        resolved: &Resolved,
        dry_run: bool,
    ) -> Result<Package, ClientError> {
        if package.spec == resolved.package && resolved.annotations.is_empty() {
            return Ok(package.clone());
        }
        let edit = |now: &mut Package| {
            // The operator moves a dependency's constraint along with its requirers, which are written first.
            let mut expected = package.spec.clone();
            if dependency_reason(now).is_some() {
                expected.version.clone_from(&now.spec.version);
            }
            if (now.uid(), &now.spec) != (package.uid(), &expected) {
                return Err(ClientError::Stale(resolved.name.clone()));
            }
            resolved.write_to(now);
            Ok(())
        };
        self.cluster.try_edit(&resolved.name, dry_run, edit).await
    }
}
