//! Looks into the charts of a plan: checks new values against their schemas, and computes the changes to objects.
//!
//! The controller's own code decides what would be applied, so a preview cannot disagree with the operator.

use std::sync::Arc;

use kube::ResourceExt as _;
use kubepkg_api::v1::{Package, PackageSource};
use kubepkg_api::{Kind as _, chain};
use kubepkg_backend::v2::Backend as _;
use kubepkg_backend::{HelmBackend, HelmBackendOptions, ObjectChange};
use kubepkg_controller::package::{Context, NoTelemetry, Preview, Settings, preview};
use kubepkg_source::{Charts, SourceError, SourceOptions};
use serde::Serialize;

use crate::cluster::platform;
use crate::error::ClientError;
use crate::install::Installer;
use crate::plan::{Proposal, Resolved};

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
            match self.invalid_values(resolved).await {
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

    async fn invalid_values(&self, resolved: &Resolved) -> Result<Option<ClientError>, String> {
        for (rollout, component) in self.preview(resolved).await?.components {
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
    /// [`ClientError::Unsupported`] unless the operator has the helm backend.
    pub async fn diff(&self, proposal: &Proposal) -> Result<Vec<PackageDiff>, ClientError> {
        if self.installer.profile.backend != self.backend.name() {
            return Err(ClientError::Unsupported {
                backend: self.installer.profile.backend.clone(),
                what: "preview changes to objects".to_owned(),
            });
        }
        let mut diffs = Vec::new();
        for resolved in proposal.packages() {
            let objects = self.objects(resolved).await;
            diffs.push(PackageDiff {
                package: resolved.name.clone(),
                error: objects.as_ref().err().cloned(),
                objects: objects.unwrap_or_default(),
            });
        }
        Ok(diffs)
    }

    async fn objects(&self, resolved: &Resolved) -> Result<Vec<ObjectChange>, String> {
        let Preview {
            rollout,
            components,
            ..
        } = self.preview(resolved).await?;
        let objects =
            kubepkg_backend::with_shared_reads(Box::pin(self.backend.diff(&rollout, &components)))
                .await;
        objects.map_err(|error| rollout.secrets.redact(&chain(&error)))
    }

    async fn preview(&self, resolved: &Resolved) -> Result<Preview, String> {
        let (Installer { cluster, view, .. }, name) = (self.installer, &resolved.name);
        let mut package = view
            .packages
            .get(name)
            .cloned()
            .unwrap_or_else(|| Package::new(cluster.group(), name, resolved.package.clone()));
        resolved.write_to(&mut package);
        let mut source = PackageSource::new(cluster.group(), name, resolved.source.clone());
        source.metadata.annotations = view
            .sources
            .get(name)
            .map(|stored| stored.annotations().clone());
        let previewed = Box::pin(preview(
            &self.context,
            package.into(),
            source.into(),
            resolved.shape.clone(),
        ))
        .await;
        previewed.map_err(|error| chain(&error))
    }
}
