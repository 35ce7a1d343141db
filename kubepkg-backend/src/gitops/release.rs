//! One chart to install, as Flux and Argo CD objects.

use std::time::Duration;

use kubepkg_api::v1::ObjectPatch;
use kubepkg_api::{ChartRef, Digest, HealthCheckExpr, WaitStrategy, keys};
use kubepkg_source::{ChartLocation, Charts, media_type};
use serde_json::{Map, Value, json};

use crate::{BackendError, Placement, UpgradeCrds};

/// Settings of the generated Flux objects.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct FluxOptions {
    /// The Secrets, in each release namespace, with which Flux logs in to chart repositories: `HOST=NAME` or `NAME`,
    /// separated by commas.
    pub secret: Option<String>,
}

impl FluxOptions {
    /// The Secret for a host, and whether it is named for that host.
    pub(super) fn secret_for(&self, host: &str) -> Option<(&str, bool)> {
        let entries = || self.secret.iter().flat_map(|all| all.split(','));
        let named = entries().find_map(|entry| entry.strip_prefix(host)?.strip_prefix('='));
        let general = || entries().find(|entry| !entry.contains('='));
        named
            .map(|name| (name, true))
            .or_else(|| Some((general()?, false)))
    }
}

/// The host and port of a URL, which may lack its scheme.
pub(super) fn host(url: &str) -> &str {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    match rest.split(['/', '?']).next().unwrap_or_default() {
        "index.docker.io" | "registry-1.docker.io" => "docker.io",
        host => host,
    }
}

/// Settings of the generated Argo CD Applications.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ArgoOptions {
    /// The namespace of the Applications; `argocd` by default.
    pub namespace: String,
    /// Their project; `default` by default.
    pub project: String,
}

impl Default for ArgoOptions {
    fn default() -> Self {
        Self {
            namespace: "argocd".to_owned(),
            project: "default".to_owned(),
        }
    }
}

/// One chart for another tool to install. It has no `Debug` because values may hold secrets.
#[derive(Clone)]
#[non_exhaustive]
pub struct Release {
    /// The package that it belongs to.
    pub package: String,
    /// Its namespace and name.
    pub placement: Placement,
    /// The chart.
    pub chart: ChartRef,
    /// The digest of the chart's OCI manifest, set by [`pin`](Self::pin). Without it the chart is selected by version.
    pub manifest: Option<Digest>,
    /// The chart's registry has no TLS.
    pub plain_http: bool,
    /// The values.
    pub values: Map<String, Value>,
    /// Flux only: what an upgrade does with `crds/`.
    pub upgrade_crds: UpgradeCrds,
    /// Flux only: the time limit of one attempt.
    pub timeout: Duration,
    /// Objects of other owners may be taken over.
    pub adopt: bool,
    /// The releases that must be ready first. Applications cannot express this.
    pub depends_on: Vec<Placement>,
    /// Flux only: how readiness is determined.
    pub wait_strategy: Option<WaitStrategy>,
    /// Flux only: readiness rules for custom resources.
    pub health_checks: Vec<HealthCheckExpr>,
    /// Flux only: patches of the rendered objects.
    pub patches: Vec<ObjectPatch>,
}

impl Release {
    /// A release with the chart's default values.
    pub fn new(package: &str, placement: Placement, chart: ChartRef) -> Self {
        Self {
            package: package.to_owned(),
            placement,
            chart,
            manifest: None,
            plain_http: false,
            values: Map::new(),
            upgrade_crds: UpgradeCrds::default(),
            timeout: Duration::from_mins(10),
            adopt: false,
            depends_on: Vec::new(),
            wait_strategy: None,
            health_checks: Vec::new(),
            patches: Vec::new(),
        }
    }

    /// Applies the mirror and, for a chart in a registry, finds the manifest that holds the pinned archive.
    ///
    /// # Errors
    /// The manifest cannot be fetched, or the tag now points to another archive.
    pub async fn pin(&mut self, charts: &Charts) -> Result<(), BackendError> {
        let chart = &self.chart;
        let location = charts
            .location(chart)
            .map_err(|error| chart_error(chart, false, error.detail()))?;
        if let ChartLocation::Oci(registry) = &location {
            let reference = registry
                .reference(&chart.name, &chart.version)
                .map_err(|error| chart_error(chart, false, error.to_string()))?;
            let manifest = charts
                .remote()
                .manifest(&reference)
                .await
                .map_err(|error| chart_error(chart, error.is_transient(), error.detail()))?;
            // Tools differ in which layer they take, so nothing but a provenance file may accompany the chart.
            let layers: Vec<_> = manifest
                .image()
                .into_iter()
                .flat_map(|image| image.layers().iter())
                .filter(|layer| *layer.media_type() != PROVENANCE_LAYER.into())
                .map(|layer| layer.digest().to_string())
                .collect();
            if layers != [chart.digest.as_str()] {
                return Err(chart_error(
                    chart,
                    false,
                    format!(
                        "pinned to {}, but the registry has [{}]",
                        chart.digest,
                        layers.join(", ")
                    ),
                ));
            }
            self.manifest = Some(manifest.digest().clone());
            self.plain_http |= charts.remote().is_plain_http(registry.registry());
            self.chart.repository = location.to_string();
        }
        Ok(())
    }

    /// `oci://HOST/PATH/CHART`, if the chart is in a registry.
    pub fn oci_url(&self) -> Option<String> {
        let ChartRef {
            repository, name, ..
        } = &self.chart;
        repository
            .starts_with("oci://")
            .then(|| format!("{}/{name}", repository.trim_end_matches('/')))
    }

    /// An OCIRepository, or a HelmRepository and a HelmChart.
    pub fn flux_sources(&self, options: &FluxOptions) -> Vec<Value> {
        let name = self.source_name();
        let source = |kind, mut spec: Value| {
            spec["interval"] = INTERVAL.into();
            if let Some((secret, _)) = options
                .secret_for(host(&self.chart.repository))
                .filter(|_| kind != "HelmChart")
            {
                spec["secretRef"] = json!({"name": secret});
            }
            self.object(
                "source.toolkit.fluxcd.io/v1",
                kind,
                &self.placement.namespace,
                &name,
                &spec,
            )
        };
        let Some(url) = self.oci_url() else {
            let chart = json!({"chart": self.chart.name, "version": self.chart.version, "sourceRef": {"kind": "HelmRepository", "name": name}});
            return vec![
                source("HelmRepository", json!({"url": self.chart.repository})),
                source("HelmChart", chart),
            ];
        };
        let mut reference = json!({"tag": self.tag()});
        set_some(&mut reference, "digest", json!(self.manifest));
        let mut spec = json!({"url": url, "ref": reference, "layerSelector": {"mediaType": media_type::CHART_LAYER, "operation": "copy"}});
        set_some(&mut spec, "insecure", self.plain_http.into());
        vec![source("OCIRepository", spec)]
    }

    /// The HelmRelease that installs the chart from [`flux_sources`](Self::flux_sources).
    pub fn flux_release(&self) -> Value {
        let Placement { namespace, release } = &self.placement;
        let action = json!({"strategy": {"name": "RetryOnFailure", "retryInterval": "1m"}, "disableTakeOwnership": !self.adopt});
        // Helm decides by the recorded manifest what an uninstall keeps, so annotating live CRDs would not protect them.
        let keep = json!({
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "metadata": {"name": "any", "annotations": {keys::HELM_RESOURCE_POLICY: keys::HELM_KEEP}},
        });
        let keep = json!({"target": {"kind": keep["kind"]}, "patch": keep.to_string()});
        let patches: Value = self
            .patches
            .iter()
            .map(kustomize_patch)
            .chain([keep])
            .collect();
        let mut spec = json!({
            "chartRef": {"kind": if self.oci_url().is_some() { "OCIRepository" } else { "HelmChart" }, "name": self.source_name()},
            "releaseName": release,
            "interval": INTERVAL,
            "timeout": format!("{}s", self.timeout.as_secs().max(1)),
            "install": action,
            "upgrade": action,
            "postRenderers": [{"kustomize": {"patches": patches}}],
        });
        // By default Flux uninstalls a release whose chart has another name.
        spec["upgrade"]["chartNameChangeStrategy"] = "InPlaceUpdate".into();
        spec["upgrade"]["crds"] = match self.upgrade_crds {
            UpgradeCrds::Skip => "Skip",
            UpgradeCrds::Create => "Create",
            UpgradeCrds::CreateReplace => "CreateReplace",
        }
        .into();
        let dependencies = self
            .depends_on
            .iter()
            .map(|other| json!({"namespace": other.namespace, "name": other.release}));
        let wait = if self.health_checks.is_empty() {
            self.wait_strategy
        } else {
            Some(WaitStrategy::Poller)
        };
        set_some(&mut spec, "dependsOn", dependencies.collect());
        set_some(&mut spec, "values", json!(self.values));
        set_some(&mut spec, "healthCheckExprs", json!(self.health_checks));
        set_some(
            &mut spec,
            "waitStrategy",
            wait.map(|name| json!({"name": name})).into(),
        );
        self.object(
            "helm.toolkit.fluxcd.io/v2",
            "HelmRelease",
            namespace,
            release,
            &spec,
        )
    }

    /// The automatically synced Application that installs the chart.
    pub fn argo_application(&self, options: &ArgoOptions) -> Value {
        let mut source = match self.oci_url() {
            Some(url) => {
                json!({"repoURL": url, "path": ".", "targetRevision": self.manifest.as_ref().map_or_else(|| self.tag(), Digest::to_string)})
            }
            None => {
                json!({"repoURL": self.chart.repository, "chart": self.chart.name, "targetRevision": self.chart.version})
            }
        };
        source["helm"] = json!({"releaseName": self.placement.release});
        set_some(&mut source["helm"], "valuesObject", json!(self.values));
        let mut sync_options = vec!["CreateNamespace=true", "ServerSideApply=true"];
        sync_options.extend((!self.adopt).then_some("FailOnSharedResource=true"));
        let spec = json!({
            "project": options.project,
            "source": source,
            "destination": {"server": "https://kubernetes.default.svc", "namespace": self.placement.namespace},
            "syncPolicy": {"automated": {"prune": true, "selfHeal": true}, "syncOptions": sync_options, "retry": {"limit": 5}},
        });
        let mut application = self.object(
            "argoproj.io/v1alpha1",
            "Application",
            &options.namespace,
            &application_name(&self.placement),
            &spec,
        );
        application["metadata"]["finalizers"] = json!(["resources-finalizer.argocd.argoproj.io"]);
        application
    }

    fn tag(&self) -> String {
        self.chart.version.replace('+', "_")
    }

    /// Each chart has its own source, so that a HelmRelease gets a new chart and new values in one step.
    fn source_name(&self) -> String {
        hashed(
            &self.placement.release,
            &format!("{} {} {}", self.placement, self.chart, self.chart.digest),
        )
    }

    fn object(
        &self,
        api_version: &str,
        kind: &str,
        namespace: &str,
        name: &str,
        spec: &Value,
    ) -> Value {
        let metadata = json!({"name": name, "namespace": namespace, "labels": {keys::PACKAGE_LABEL: self.package}});
        json!({"apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec})
    }
}

const INTERVAL: &str = "5m";
const PROVENANCE_LAYER: &str = "application/vnd.cncf.helm.chart.provenance.v1.prov";

/// Kustomize reads targets as regular expressions, and wants a strategic merge patch to look like an object.
fn kustomize_patch(patch: &ObjectPatch) -> Value {
    let mut target = json!(patch.target);
    for selector in target.as_object_mut().into_iter().flat_map(Map::values_mut) {
        *selector = format!(r"\Q{}\E", selector.as_str().unwrap_or_default()).into();
    }
    let text = match patch.parse() {
        Ok(Value::Object(fields)) => {
            let identity = [
                ("apiVersion", json!("v1")),
                ("kind", json!(patch.target.kind)),
                ("metadata", json!({"name": "any"})),
            ];
            let mut object = Map::from_iter(identity.map(|(key, value)| (key.to_owned(), value)));
            kubepkg_api::shape::merge_values(&mut object, &fields);
            Value::Object(object).to_string()
        }
        parsed => parsed.map_or_else(|_| patch.patch.clone(), |operations| operations.to_string()),
    };
    json!({"target": target, "patch": text})
}

pub(super) fn application_name(placement: &Placement) -> String {
    hashed(
        &format!("{}-{}", placement.namespace, placement.release),
        &placement.to_string(),
    )
}

/// A name of at most 63 characters that starts with `prefix` and is unique to `identity`.
fn hashed(prefix: &str, identity: &str) -> String {
    let prefix: String = prefix.chars().take(50).collect();
    format!(
        "{}-{:.12}",
        prefix.trim_end_matches(['-', '.']),
        Digest::of(identity.as_bytes()).hex()
    )
}

/// Sets a field unless the value is null, false or empty.
fn set_some(object: &mut Value, key: &str, value: Value) {
    if ![Value::Null, json!(false), json!([]), json!({})].contains(&value) {
        object[key] = value;
    }
}

pub(super) fn chart_error(chart: &ChartRef, transient: bool, message: String) -> BackendError {
    BackendError::Chart {
        chart: chart.to_string(),
        transient,
        source: message.into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn application_names_are_distinct_and_fit_a_label() {
        let name = |namespace: &str, release: &str| {
            application_name(&Placement {
                namespace: namespace.into(),
                release: release.into(),
            })
        };
        assert_ne!(name("a-b", "c"), name("a", "b-c"));
        let long = "n".repeat(63);
        assert_ne!(name(&long, "a"), name(&long, "b"));
        assert_eq!(name(&long, "a").len(), 63);
    }
}
