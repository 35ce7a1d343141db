//! The documents of each tool, and what each cannot express.

use std::collections::{BTreeMap, BTreeSet};

use kubepkg_api::{UpgradeCrds, keys};
use kubepkg_backend::gitops::{ArgoOptions, FluxOptions};
use serde_json::{Value, json};

use super::error::RenderError;
use super::order::Unit;

/// The tool that will install the packages.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Format {
    /// Namespaces, chart sources, and HelmReleases with `dependsOn`.
    Flux(FluxOptions),
    /// Applications with sync waves, for an app of apps.
    Argo(ArgoOptions),
    /// A `helmfile.yaml` whose releases have `needs`.
    Helmfile,
}

impl Format {
    pub(super) fn documents(&self, units: &[Unit]) -> Result<Vec<Value>, RenderError> {
        match self {
            Self::Flux(options) => Ok(flux(units, options)),
            Self::Argo(options) => Ok(argo(units, options)),
            Self::Helmfile => Ok(vec![helmfile(units)?]),
        }
    }

    pub(super) fn warnings(&self, units: &[Unit]) -> Vec<String> {
        let (argo, helmfile) = (
            matches!(self, Self::Argo(_)),
            matches!(self, Self::Helmfile),
        );
        let mut warnings = Vec::new();
        for Unit {
            name,
            install,
            release,
        } in units
        {
            let crds_differ_from =
                |fixed| install.upgrade_crds.is_some_and(|wanted| wanted != fixed);
            let losses = [
                (
                    release.manifest.is_none(),
                    "the chart is selected by version; its digest is not enforced",
                ),
                (
                    !install.ready_when.is_empty(),
                    "readyWhen is left out; dependents may start early",
                ),
                (
                    (argo || helmfile) && !install.health_check_exprs.is_empty(),
                    "healthCheckExprs are left out; dependents may start early",
                ),
                (
                    (argo || helmfile) && install.wait_strategy.is_some(),
                    "waitStrategy is left out",
                ),
                (
                    argo && crds_differ_from(UpgradeCrds::CreateReplace),
                    "upgradeCRDs is left out; Argo CD always updates CRDs",
                ),
                (
                    helmfile && crds_differ_from(UpgradeCrds::Skip),
                    "upgradeCRDs is left out; Helm never updates crds/",
                ),
                (
                    helmfile && install.privileged,
                    "label its namespace pod-security.kubernetes.io/enforce=privileged yourself",
                ),
            ];
            warnings.extend(
                losses
                    .iter()
                    .filter(|(applies, _)| *applies)
                    .map(|(_, loss)| format!("{name}: {loss}")),
            );
        }
        if !(argo || helmfile || units.is_empty()) {
            warnings
                .push("the HelmReleases need Flux 2.9 (helm-controller 1.6) or later".to_owned());
        }
        if argo && units.iter().any(|unit| unit.release.plain_http) {
            warnings.push("plain HTTP must be enabled in Argo CD's repository settings".to_owned());
        }
        if argo && units.iter().any(|unit| !unit.release.depends_on.is_empty()) {
            warnings.push(
                "sync waves wait only if Argo CD has a health check for Applications".to_owned(),
            );
        }
        warnings
    }
}

/// The labels of a namespace in which any component is privileged.
fn namespace_labels(units: &[Unit], namespace: &str) -> Option<Value> {
    let privileged = units
        .iter()
        .any(|unit| unit.install.privileged && unit.install.namespace == namespace);
    privileged.then(|| json!({keys::POD_SECURITY_ENFORCE_LABEL: "privileged"}))
}

fn flux(units: &[Unit], options: &FluxOptions) -> Vec<Value> {
    let mut documents = Vec::new();
    for name in units
        .iter()
        .map(|unit| &unit.install.namespace)
        .collect::<BTreeSet<_>>()
    {
        // The namespace may hold more than these packages.
        let mut metadata =
            json!({"name": name, "annotations": {"kustomize.toolkit.fluxcd.io/prune": "disabled"}});
        if let Some(labels) = namespace_labels(units, name) {
            metadata["labels"] = labels;
        }
        documents.push(json!({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata}));
    }
    for Unit { release, .. } in units {
        documents.extend(release.flux_sources(options));
        documents.push(release.flux_release());
    }
    documents
}

fn argo(units: &[Unit], options: &ArgoOptions) -> Vec<Value> {
    let application = |(wave, unit): (usize, &Unit)| {
        let mut application = unit.release.argo_application(options);
        application["metadata"]["annotations"]["argocd.argoproj.io/sync-wave"] =
            wave.to_string().into();
        if let Some(labels) = namespace_labels(units, &unit.install.namespace) {
            application["spec"]["syncPolicy"]["managedNamespaceMetadata"]["labels"] = labels;
        }
        application
    };
    units.iter().enumerate().map(application).collect()
}

fn helmfile(units: &[Unit]) -> Result<Value, RenderError> {
    let (mut repositories, mut releases) = (BTreeMap::new(), Vec::new());
    for Unit { name, release, .. } in units {
        let chart = match (release.oci_url(), &release.manifest) {
            (Some(url), Some(digest)) => format!("{url}@{digest}"),
            (Some(url), None) => url,
            (None, _) => {
                let alias = format!("repo{}", repositories.len() + 1);
                format!(
                    "{}/{}",
                    repositories
                        .entry(&release.chart.repository)
                        .or_insert(alias),
                    release.chart.name
                )
            }
        };
        let mut entry = json!({
            "name": release.placement.release,
            "namespace": release.placement.namespace,
            "chart": chart,
            "version": release.chart.version,
            "createNamespace": true,
            "labels": {"package": release.package},
            "needs": release.depends_on.iter().map(ToString::to_string).collect::<Vec<_>>(),
        });
        let templated = entry.to_string().contains("{{");
        if !release.values.is_empty() {
            entry["values"] = json!([release.values]);
        }
        if release.plain_http {
            entry["plainHttp"] = true.into();
        }
        if templated || has_secret_reference(&format!("{entry} {}", release.chart.repository)) {
            return Err(RenderError::component(
                name,
                "helmfile would evaluate a {{ template }} in its names or a ref+ address in its values",
            ));
        }
        releases.push(entry);
    }
    let repositories: Vec<_> = repositories
        .iter()
        .map(|(url, name)| json!({"name": name, "url": url}))
        .collect();
    Ok(
        json!({"helmDefaults": {"wait": true, "timeout": 600}, "repositories": repositories, "releases": releases}),
    )
}

/// Helmfile replaces `ref+SCHEME:...` with the content of a file or secret store.
fn has_secret_reference(text: &str) -> bool {
    text.split("ref+").skip(1).any(|rest| {
        rest.trim_start_matches(char::is_alphanumeric)
            .starts_with(':')
    })
}
