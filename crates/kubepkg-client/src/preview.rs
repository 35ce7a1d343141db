//! Looks into the charts of a plan: checks new values against their schemas, and computes the changes to objects.
//!
//! The controller's own code decides what would be applied, so a preview cannot disagree with the operator.

use std::collections::BTreeSet;
use std::sync::Arc;

use kube::ResourceExt as _;
use kubepkg_api::v1::{Package, PackageSource, VolumePolicy};
use kubepkg_api::{Kind as _, chain, keys};
use kubepkg_backend::v2::Backend as _;
use kubepkg_backend::{HelmBackend, HelmBackendOptions, ObjectChange};
use kubepkg_controller::package::{
    Context, NoTelemetry, Preview, PreviewError, PreviewRequest, Settings, predict,
};
use kubepkg_plan::rollback;
use kubepkg_source::{Charts, SourceError, SourceOptions};
use serde::Serialize;

use crate::cluster::platform;
use crate::error::ClientError;
use crate::install::Installer;
use crate::operations::RemoveOptions;
use crate::plan::{Proposal, Resolved};
use crate::removal::Removed;
use crate::revisions::RollbackError;

/// What a plan would do to the objects of one package.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct PackageDiff {
    /// The package.
    pub package: String,
    /// The objects that change, in the order in which they are written.
    pub objects: Vec<ObjectChange>,
    /// Why they are unknown.
    pub error: Option<String>,
}

/// Previews the plans of an [`Installer`].
#[derive(Debug)]
pub struct Previewer<'a> {
    installer: &'a Installer,
    backend: Arc<HelmBackend>,
    context: Context,
}

impl<'a> Previewer<'a> {
    /// Charts are fetched with `options`, from the operator's mirror if it has one.
    ///
    /// # Errors
    /// The options are invalid.
    pub fn new(installer: &'a Installer, mut options: SourceOptions) -> Result<Self, SourceError> {
        let Installer {
            cluster,
            profile,
            repositories,
            ..
        } = installer;
        options.mirror = options.mirror.or_else(|| profile.mirror.clone());
        let charts = Charts::new(options)?;
        repositories.catalog().allow_plain_http(charts.remote());
        let backend = Arc::new(HelmBackend::new(
            cluster.client(),
            Arc::new(charts),
            HelmBackendOptions::default(),
        ));
        let settings = Settings::new(backend.capabilities());
        let context = Context::with_backend(
            cluster.client(),
            cluster.group().clone(),
            backend.clone(),
            settings,
            Arc::new(NoTelemetry),
        );
        Ok(Self {
            installer,
            backend,
            context: context.with_platform(platform(profile)),
        })
    }

    /// Checks the packages whose values the plan sets. Returns a warning for each one that cannot be checked, as when
    /// only the operator can reach its chart.
    ///
    /// # Errors
    /// [`ClientError::InvalidValues`].
    pub async fn check_values(&self, proposal: &Proposal) -> Result<Vec<String>, ClientError> {
        let mut warnings = Vec::new();
        for resolved in proposal
            .packages()
            .iter()
            .filter(|resolved| resolved.sets_values)
        {
            match self.invalid_values(proposal, resolved).await {
                Ok(None) => {}
                Ok(Some(error)) => return Err(error),
                Err(why) => warnings.push(format!(
                    "the values of {} were not checked: {why}",
                    resolved.name
                )),
            }
        }
        Ok(warnings)
    }

    async fn invalid_values(
        &self,
        proposal: &Proposal,
        resolved: &Resolved,
    ) -> Result<Option<ClientError>, String> {
        for (rollout, component) in self.preview(proposal, resolved).await?.components {
            if let Some(problem) = self
                .backend
                .invalid_values(&rollout, &component)
                .await
                .map_err(|error| chain(&error))?
            {
                return Ok(Some(ClientError::InvalidValues {
                    package: resolved.name.clone(),
                    component: component.target.component,
                    problem,
                }));
            }
        }
        Ok(None)
    }

    /// The changes to objects, for each package of the plan. Needs permission to patch them, although nothing is written.
    ///
    /// # Errors
    /// [`ClientError::Unsupported`] unless the operator's backend is, or wraps, the helm backend.
    pub async fn diff(&self, proposal: &Proposal) -> Result<Vec<PackageDiff>, ClientError> {
        self.check_backend()?;
        let mut diffs = Vec::new();
        for resolved in proposal.packages() {
            diffs.push(
                self.objects(&resolved.name, self.preview(proposal, resolved).await)
                    .await,
            );
        }
        crate::unserved::mark(&mut diffs, proposal);
        Ok(diffs)
    }

    /// The changes to objects, for each package of a rollback.
    ///
    /// # Errors
    /// As [`Previewer::diff`], or [`RollbackError::Blocked`] if the operator would refuse one of the packages.
    pub async fn diff_rollback(
        &self,
        plan: &rollback::Plan,
    ) -> Result<Vec<PackageDiff>, ClientError> {
        self.check_backend()?;
        let moving = plan
            .steps
            .iter()
            .map(|step| step.package.as_str())
            .collect();
        let mut diffs = Vec::new();
        for step in &plan.steps {
            let Some(package) = self.installer.view.packages.get(&step.package) else {
                continue;
            };
            let request = self.among(
                PreviewRequest::rollback(package.clone(), step.revision),
                &moving,
                &[],
            );
            let preview = match self.predict(request).await {
                // The operator may read what this user may not.
                Err(PreviewError::Refused(why)) if !why.contains("forbidden") => {
                    return Err(RollbackError::Blocked {
                        package: step.package.clone(),
                        why,
                    }
                    .into());
                }
                preview => preview.map_err(|error| chain(&error)),
            };
            diffs.push(self.objects(&step.package, preview).await);
        }
        Ok(diffs)
    }

    /// The objects that a removal deletes or keeps, for each package.
    ///
    /// # Errors
    /// As [`Previewer::diff`].
    pub async fn diff_removal(
        &self,
        plan: &[Removed],
        options: RemoveOptions,
    ) -> Result<Vec<PackageDiff>, ClientError> {
        self.check_backend()?;
        let mut diffs = Vec::new();
        for package in plan
            .iter()
            .filter_map(|step| self.installer.view.packages.get(&step.package))
        {
            let mut request = PreviewRequest::removal(package.clone());
            if options.keep_volumes {
                request.package.spec.volume_policy = Some(VolumePolicy::Retain);
            }
            let preview = self.predict(request).await;
            diffs.push(
                self.objects(&package.name_any(), preview.map_err(|error| chain(&error)))
                    .await,
            );
        }
        Ok(diffs)
    }

    async fn predict(&self, mut request: PreviewRequest) -> Result<Preview, PreviewError> {
        request.backend = Some(self.installer.profile.backend.clone());
        Box::pin(predict(&self.context, request)).await
    }

    fn check_backend(&self) -> Result<(), ClientError> {
        if self.installer.profile.previews {
            return Ok(());
        }
        Err(ClientError::Unsupported {
            backend: self.installer.profile.backend.clone(),
            what: "preview changes to objects".to_owned(),
        })
    }

    async fn objects(&self, package: &str, preview: Result<Preview, String>) -> PackageDiff {
        let objects = async {
            let Preview {
                rollout,
                components,
                rollbacks,
                ..
            } = preview?;
            let objects = if rollout.removal {
                Box::pin(self.backend.removal(&rollout)).await
            } else if rollbacks.is_empty() {
                Box::pin(self.backend.diff(&rollout, &components)).await
            } else {
                Box::pin(self.backend.diff_rollback(&rollout, &rollbacks)).await
            };
            objects.map_err(|error| rollout.secrets.redact(&chain(&error)))
        };
        let objects = kubepkg_backend::with_shared_reads(Box::pin(objects)).await;
        PackageDiff {
            package: package.to_owned(),
            error: objects.as_ref().err().cloned(),
            objects: objects.unwrap_or_default(),
        }
    }

    /// Adds the packages that may hand objects over to the previewed one, or take them from it.
    fn among(
        &self,
        mut request: PreviewRequest,
        moving: &BTreeSet<&str>,
        planned: &[Resolved],
    ) -> PreviewRequest {
        let (name, requirers) = (request.package.name_any(), self.installer.view.requirers());
        let running = requirers.iter().flat_map(|(required, all)| {
            all.iter().map(move |(requirer, _)| (*requirer, *required))
        });
        let planned = planned.iter().flat_map(|resolved| {
            resolved
                .requires
                .iter()
                .map(|required| (resolved.name.as_str(), required.as_str()))
        });
        let links = running.chain(planned).flat_map(|(a, b)| [(a, b), (b, a)]);
        request.related = links
            .filter(|(one, _)| *one == name)
            .map(|(_, other)| other.to_owned())
            .collect();
        request.moving = request
            .related
            .iter()
            .filter(|other| moving.contains(other.as_str()))
            .cloned()
            .collect();
        request
    }

    async fn preview(&self, proposal: &Proposal, resolved: &Resolved) -> Result<Preview, String> {
        let (Installer { cluster, view, .. }, name) = (self.installer, &resolved.name);
        let known = view.packages.get(name).cloned();
        let mut package =
            known.unwrap_or_else(|| Package::new(cluster.group(), name, resolved.package.clone()));
        resolved.write_to(&mut package);
        let mut source = PackageSource::new(cluster.group(), name, resolved.source.clone());
        source.metadata.annotations = view
            .sources
            .get(name)
            .map(|stored| stored.annotations().clone());
        if let Some(repository) = &resolved.repository {
            source
                .labels_mut()
                .insert(keys::REPOSITORY_LABEL.to_owned(), repository.clone());
            source
                .annotations_mut()
                .insert(keys::SPEC_DIGEST.to_owned(), resolved.digest.clone());
        }
        let moving = proposal
            .packages()
            .iter()
            .filter(|other| other.changes_indirectly)
            .map(|other| other.name.as_str());
        let request = PreviewRequest::revision(package, source, resolved.shape.clone());
        let request = self.among(request, &moving.collect(), proposal.packages());
        self.predict(request).await.map_err(|error| chain(&error))
    }
}
