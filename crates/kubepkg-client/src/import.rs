//! Import: turns Helm releases into Packages, each with a hand-written PackageSource that pins its upstream chart.
//!
//! A release is imported only if the operator can adopt it without changing an object or running a hook.

mod declared;
mod documents;
mod examine;
mod flux;
mod helmfile;
mod live;
mod secrets;
mod write;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use kube::ResourceExt as _;
use kubepkg_api::v1::{Package, PackageSource};
use kubepkg_api::{ApiGroup, ChartRef, PackageName, chain, keys};
use kubepkg_backend::{HelmBackend, HelmBackendOptions};
use kubepkg_helm::{Helm, HelmOptions, ReleaseStatus};
use kubepkg_source::Charts;
use serde::Serialize;
use serde_json::Value;

use self::declared::Declared;
pub use self::documents::chart_source;
use self::documents::{Documents, IMPORTED_FROM};
use crate::cluster::Cluster;
use crate::error::ClientError;
use crate::inventory::Inventory;

/// Which releases to import, and where their charts are.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ImportRequest {
    /// Releases, each as `NAME` or `NAMESPACE/NAME`; all if empty.
    pub releases: Vec<String>,
    /// Only releases of this namespace.
    pub namespace: Option<String>,
    /// Charts by release, named likewise. An empty version means the running one.
    pub charts: BTreeMap<String, ChartRef>,
    /// The addresses of Helm repositories to search for the other charts.
    pub repositories: Vec<String>,
    /// Files with Flux objects or the output of `helmfile build`. With any, their releases replace the cluster's.
    pub files: Vec<PathBuf>,
    /// Also take releases that Flux or Argo CD still reconciles, because the result is not applied yet.
    pub include_managed: bool,
}

/// What an import does with one release.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum ImportAction {
    /// A new Package adopts it.
    Import,
    /// It is declared in a file and not running; a new Package installs it.
    Install,
    /// It belongs to a package already.
    Keep,
    /// It cannot be reproduced.
    Skip,
}

/// One release of an [`ImportPlan`].
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ImportStep {
    /// What happens.
    pub action: ImportAction,
    /// The release, as `NAMESPACE/NAME`.
    pub release: String,
    /// Its package; empty if it is skipped.
    pub package: String,
    /// The pinned chart.
    pub chart: Option<ChartRef>,
    /// Why it is skipped.
    pub reason: Option<String>,
    /// The Secret that takes its secret values, as `NAMESPACE/NAME`.
    pub secret: Option<String>,
    /// The paths of those values.
    pub secret_values: Vec<String>,
    /// What a person should know.
    pub warnings: Vec<String>,
    #[serde(skip)]
    documents: Option<Documents>,
}

/// The releases of an import, each after those that it needs.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct ImportPlan {
    /// One step for each release.
    pub steps: Vec<ImportStep>,
}

/// Plans imports.
pub struct Importer {
    group: ApiGroup,
    charts: Arc<Charts>,
    live: Option<Live>,
}

/// A cluster, which need not have kubepkg.
struct Live {
    helm: Helm,
    backend: HelmBackend,
    /// Its HelmReleases and their sources.
    flux: Vec<Value>,
    inventory: Inventory,
}

impl std::fmt::Debug for Importer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Importer").finish_non_exhaustive()
    }
}

impl Importer {
    /// Without a client, files are converted without comparing them with what runs.
    ///
    /// # Errors
    /// [`ClientError::Request`].
    pub async fn new(
        client: Option<kube::Client>,
        group: ApiGroup,
        charts: Charts,
    ) -> Result<Self, ClientError> {
        let (charts, mut live) = (Arc::new(charts), None);
        if let Some(client) = client {
            let inventory = match Cluster::open(client.clone(), group.clone()).await {
                Err(ClientError::NotInstalled { .. }) => Inventory::default(),
                cluster => cluster?.offered().await?.0,
            };
            let helm = Helm::new(client.clone(), HelmOptions::default());
            live = Some(Live {
                flux: flux::objects(&helm).await,
                backend: HelmBackend::new(client, charts.clone(), HelmBackendOptions::default()),
                helm,
                inventory,
            });
        }
        Ok(Self {
            group,
            charts,
            live,
        })
    }

    /// Finds each release's chart and compares its rendering with the cluster. Writes nothing.
    ///
    /// # Errors
    /// A file is invalid, the releases cannot be listed, or a name matches no release or several.
    pub async fn plan(&self, request: &ImportRequest) -> Result<ImportPlan, ClientError> {
        let releases = declared::ordered(select(self.releases(request).await?, request)?)?;
        let (mut steps, mut packages) = (Vec::new(), BTreeMap::new());
        for release in &releases {
            let mut step = ImportStep {
                action: ImportAction::Skip,
                release: release.place(),
                package: String::new(),
                chart: None,
                reason: None,
                secret: None,
                secret_values: Vec::new(),
                warnings: Vec::new(),
                documents: None,
            };
            let examined = async {
                step.package = self.name(release, &releases, &packages)?;
                Box::pin(self.examine(release, request, &packages, &mut step)).await
            };
            match examined.await {
                Ok(()) => drop(packages.insert(release.id.clone(), step.package.clone())),
                Err(reason) => (step.package, step.reason) = (String::new(), Some(reason)),
            }
            steps.push(step);
        }
        Ok(ImportPlan { steps })
    }

    async fn releases(&self, request: &ImportRequest) -> Result<Vec<Declared>, ClientError> {
        let Some(live) = self.live.as_ref().filter(|_| request.files.is_empty()) else {
            let (known, default) = match &self.live {
                Some(live) => (
                    &live.flux[..],
                    live.helm.cluster().client().default_namespace(),
                ),
                None => (&[][..], "default"),
            };
            return declared::read(
                &request.files,
                known,
                request.namespace.as_deref().unwrap_or(default),
            );
        };
        let heads = live
            .helm
            .list(request.namespace.as_deref().unwrap_or_default())
            .await;
        let heads = heads.map_err(|error| {
            ClientError::Import(format!("failed to list releases: {}", chain(&error)))
        })?;
        let managed = flux::releases(&live.flux, &live.flux, "default");
        let heads = heads
            .into_iter()
            .filter(|head| head.status != ReleaseStatus::Uninstalled);
        let releases = heads.map(|head| {
            let mut release = Declared::new(&head.namespace, &head.name);
            if let Some(found) = managed
                .iter()
                .find(|it| it.storage == head.namespace && it.name == head.name)
            {
                (release.id, release.needs) = (found.id.clone(), found.needs.clone());
                release.chart = found.chart.clone().map(|chart| ChartRef {
                    version: String::new(),
                    ..chart
                });
            }
            release
        });
        Ok(releases.collect())
    }

    /// The release's name, or with its namespace if that is taken or not unique.
    fn name(
        &self,
        release: &Declared,
        all: &[Declared],
        named: &BTreeMap<String, String>,
    ) -> Result<String, String> {
        let is_free = |name: &String| {
            let inventory = self.live.as_ref().map(|live| &live.inventory);
            let is_own = |source: &PackageSource| {
                source.annotations().get(IMPORTED_FROM) == Some(&release.place())
            };
            PackageName::new(name).is_ok()
                && !named.values().any(|taken| taken == name)
                && inventory.is_none_or(|it| match it.sources.get(name) {
                    Some(source) => is_own(source),
                    None => !it.packages.contains_key(name),
                })
        };
        let is_unique = all
            .iter()
            .filter(|other| other.name == release.name)
            .count()
            == 1;
        let long = format!("{}-{}", release.namespace, release.name);
        let mut candidates = is_unique
            .then(|| release.name.clone())
            .into_iter()
            .chain([long.clone()]);
        candidates
            .find(is_free)
            .ok_or(format!("the package name {long} is taken or invalid"))
    }
}

impl Live {
    /// The existing package that has the release.
    async fn package_of(&self, release: &Declared) -> Option<&Package> {
        let head = self
            .helm
            .latest(&release.storage, &release.name)
            .await
            .ok()
            .flatten();
        let labelled = head.and_then(|head| head.labels.get(keys::PACKAGE_LABEL).cloned());
        let mut sources = self.inventory.sources.iter();
        let imported =
            sources.find(|(_, it)| it.annotations().get(IMPORTED_FROM) == Some(&release.place()));
        let mut names = labelled.iter().chain(imported.map(|(name, _)| name));
        names.find_map(|name| self.inventory.packages.get(name))
    }
}

fn select(
    mut releases: Vec<Declared>,
    request: &ImportRequest,
) -> Result<Vec<Declared>, ClientError> {
    releases.retain(|it| {
        request
            .namespace
            .as_ref()
            .is_none_or(|wanted| *wanted == it.namespace)
    });
    let mut places = BTreeSet::new();
    if let Some(twice) = releases.iter().find(|it| !places.insert(it.place())) {
        return Err(ClientError::Import(format!(
            "release {} is declared twice",
            twice.place()
        )));
    }
    for name in request.releases.iter().chain(request.charts.keys()) {
        let found: Vec<_> = releases
            .iter()
            .filter(|it| it.is(name))
            .map(Declared::place)
            .collect();
        if found.is_empty() {
            return Err(ClientError::Import(format!("there is no release {name}")));
        } else if found.len() > 1 && request.releases.contains(name) {
            return Err(ClientError::Import(format!(
                "{name} is ambiguous; write {}",
                found.join(" or ")
            )));
        }
    }
    releases.retain(|it| {
        request.releases.is_empty() || request.releases.iter().any(|name| it.is(name))
    });
    Ok(releases)
}
