//! Decides about one release: finds its chart, and describes its package.

use std::collections::BTreeMap;

use kube::ResourceExt as _;
use kubepkg_api::v1::{Package, PackageSpec, Upgrade, ValuesReference};
use kubepkg_api::{ChartRef, Install, Kind as _, Requirement, chain, keys};
use kubepkg_helm::{Capabilities, Chart, ChartLimits, Release, ReleaseFacts};
use serde_json::Map;

use super::declared::Declared;
use super::documents::{self, Documents, IMPORTED_FROM};
use super::secrets::{Probe, Split};
use super::{ImportAction, ImportRequest, ImportStep, Importer};

impl Importer {
    /// Fills in the step, or says why the release is skipped. `packages` has those planned so far, by [`Declared::id`].
    pub(super) async fn examine(
        &self,
        release: &Declared,
        request: &ImportRequest,
        packages: &BTreeMap<String, String>,
        step: &mut ImportStep,
    ) -> Result<(), String> {
        let (mut running, mut base, mut capabilities) = (None, Map::new(), Capabilities::default());
        if let Some(live) = &self.live {
            if let Some(package) = live.package_of(release).await {
                (step.action, step.package) = (ImportAction::Keep, package.name_any());
                return Ok(());
            }
            running = live.running(release).await?;
            base = live.referenced(release, running.is_some()).await?;
            let discovery = live.helm.cluster().discovery().await.ok();
            capabilities = discovery
                .and_then(|it| it.capabilities().ok())
                .unwrap_or_default();
        }
        release.problem.clone().map_or(Ok(()), Err)?;
        kubepkg_helm::validate_release_name(&release.name).map_err(|error| chain(&error))?;
        let recorded = running.as_ref().and_then(|it| it.config.as_object());
        let values = release
            .values
            .as_ref()
            .or(recorded)
            .cloned()
            .unwrap_or_default();
        let (mut missing, mut different) = (Vec::new(), None);
        for wanted in candidates(release, running.as_ref(), request)? {
            let (chart, archive) = match self.fetch(wanted).await {
                Ok(found) => found,
                Err(why) => {
                    missing.push(why);
                    continue;
                }
            };
            let loaded = Chart::load_archive(&archive, &ChartLimits::default())
                .map_err(|error| chain(&error))?;
            let facts = ReleaseFacts::upgrade(&release.name, &release.namespace, 2);
            let probe = Probe {
                chart: &loaded,
                release: &facts,
                capabilities: &capabilities,
                base: &base,
            };
            let split = probe.split(&values, &release.secret);
            if let Some(live) = self.live.as_ref().filter(|_| running.is_some()) {
                if let Err(why) =
                    Box::pin(live.compare(release, &step.package, &chart, &base, &split)).await
                {
                    different.get_or_insert(why);
                    continue;
                }
                step.chart = Some(chart.clone());
                step.warnings
                    .extend(live.check_owner(release, request).await?);
            }
            self.describe(release, running.as_ref(), chart, split, packages, step)
                .await;
            return Ok(());
        }
        Err(different.unwrap_or_else(|| {
            let chart = running.map(|it| format!("chart {} {}", it.chart_name(), it.chart_version()));
            let tried = missing.first().map(|why| format!(" ({why})")).unwrap_or_default();
            format!(
                "{} was not found{tried}; add its Helm repository, or name the chart for this release",
                chart.unwrap_or_else(|| "its chart".to_owned())
            )
        }))
    }

    async fn fetch(&self, mut chart: ChartRef) -> Result<(ChartRef, Vec<u8>), String> {
        let found = documents::pin(&self.charts, &chart).await;
        // Flux appends the digest of an OCI artifact to the version.
        let Some(plus) = chart.version.find('+').filter(|_| found.is_err()) else {
            return found;
        };
        chart.version.truncate(plus);
        documents::pin(&self.charts, &chart).await
    }

    async fn describe(
        &self,
        release: &Declared,
        running: Option<&Release>,
        chart: ChartRef,
        split: Split,
        packages: &BTreeMap<String, String>,
        step: &mut ImportStep,
    ) {
        let install = Install {
            namespace: release.namespace.clone(),
            upgrade_crds: release.upgrade_crds,
            ..Install::default()
        };
        let mut source =
            documents::source(&self.group, &step.package, &chart, &release.name, install);
        // Platform values would change what the release renders.
        let annotations = [
            (IMPORTED_FROM, release.place()),
            (keys::SKIP_PLATFORM_VALUES, "true".to_owned()),
        ];
        source
            .annotations_mut()
            .extend(annotations.map(|(key, value)| (key.to_owned(), value)));
        if let Some((live, running)) = self.live.as_ref().zip(running) {
            let objects = live
                .helm
                .objects(&running.manifest, &release.namespace)
                .await;
            let ids = objects.into_iter().flatten().map(|(id, _)| id);
            source.spec.crds = ids
                .filter(|id| id.kind == "CustomResourceDefinition")
                .map(|id| id.name)
                .collect();
        }
        for need in &release.needs {
            match (packages.get(need), source.spec.variants.first_mut()) {
                (Some(package), Some(variant)) => variant.requires.push(Requirement {
                    package: package.clone(),
                    ..Requirement::default()
                }),
                _ => step.warnings.push(format!(
                    "it needs {need}, which is not imported with it; that order is lost"
                )),
            }
        }
        if !release.dropped.is_empty() {
            step.warnings.push(format!(
                "settings not carried over: {}",
                release.dropped.join(", ")
            ));
        }
        let mut spec = PackageSpec::default();
        spec.upgrade = release.timeout.map(|timeout| Upgrade {
            atomic: None,
            timeout: Some(timeout),
        });
        let mut references = release.values_from.clone();
        if !split.secret.is_empty() {
            let mut reference = ValuesReference::default();
            reference.name = format!("kubepkg-values-{}", release.name);
            step.secret = Some(format!("{}/{}", release.namespace, reference.name));
            references.push(reference);
        }
        if !(references.is_empty() && split.open.is_empty()) {
            let component = spec.components.entry(release.name.clone()).or_default();
            (component.values, component.values_from) =
                (Some(split.open).filter(|it| !it.is_empty()), references);
        }
        let mut package = Package::new(&self.group, &step.package, spec);
        // Without a cluster to ask, a declared release is taken to be running.
        step.action = if running.is_some() || self.live.is_none() {
            package
                .annotations_mut()
                .insert(keys::ADOPT.to_owned(), "true".to_owned());
            ImportAction::Import
        } else {
            ImportAction::Install
        };
        (step.chart, step.secret_values) = (Some(chart), split.paths);
        step.documents = Some(Documents {
            source,
            package,
            secret: split.secret,
        });
    }
}

/// Where the chart may be. A running release keeps its version, if the declared constraint allows that.
fn candidates(
    release: &Declared,
    running: Option<&Release>,
    request: &ImportRequest,
) -> Result<Vec<ChartRef>, String> {
    let named = request
        .charts
        .get(&release.place())
        .or(request.charts.get(&release.name));
    let mut found = Vec::from_iter(named.or(release.chart.as_ref()).cloned());
    if let (Some(chart), Some(declared)) = (
        found.first_mut().filter(|it| it.version.is_empty()),
        &release.chart,
    ) {
        chart.version.clone_from(&declared.version);
    }
    let Some(running) = running else {
        return Ok(found);
    };
    let version = running.chart_version();
    if let Some(chart) = found.first_mut() {
        if !chart.version.is_empty()
            && kubepkg_resolve::satisfies(version, &chart.version) == Ok(false)
        {
            return Err(format!(
                "it runs chart version {version}, not {}",
                chart.version
            ));
        }
        version.clone_into(&mut chart.version);
    }
    let searched = request.repositories.iter().filter(|_| named.is_none());
    found.extend(searched.map(|repository| ChartRef {
        repository: repository.clone(),
        name: running.chart_name().to_owned(),
        version: version.to_owned(),
        digest: String::new(),
    }));
    Ok(found)
}
