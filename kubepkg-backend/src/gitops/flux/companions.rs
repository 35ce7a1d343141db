//! What a HelmRelease needs besides its source: a namespace, a login, a Secret for its values, and a Flux that knows its fields.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use kubepkg_helm::{Chart, ChartLimits};
use serde_json::{Value, json};

use super::FluxBackend;
use crate::gitops::handoff::{CRD, Kind};
use crate::gitops::owned::{items, text};
use crate::gitops::release::{FluxOptions, Release, chart_error, host};
use crate::{BackendError, Component};

pub(super) const SECRET: Kind = Kind::core("secrets");
const NAMESPACE: Kind = Kind::core("namespaces");

/// Moves the values of a HelmRelease into a Secret. Its name follows the content, so chart and values change in one step.
pub(super) fn move_values(release: &mut Value, component: &Component) -> Value {
    let placement = &component.target.placement;
    let name = format!(
        "kubepkg.values.{}.{}",
        placement.release,
        component.content(&[])
    );
    release["spec"]["valuesFrom"] = json!([{"kind": "Secret", "name": name}]);
    release["spec"]
        .as_object_mut()
        .map(|spec| spec.remove("values"));
    let data = json!({"values.yaml": STANDARD.encode(json!(component.values).to_string())});
    json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "namespace": placement.namespace}, "data": data})
}

/// Whether a Secret is a Docker config with a login for this host.
fn logs_in_to(secret: &Value, wanted: &str) -> bool {
    let config = STANDARD
        .decode(text(&secret["data"][".dockerconfigjson"]))
        .unwrap_or_default();
    let config: Value = serde_json::from_slice(&config).unwrap_or_default();
    let mut logins = config["auths"].as_object().into_iter().flatten();
    logins.any(|(server, _)| host(server) == wanted)
}

/// Whether a CRD describes the spec of a HelmRelease without the field at this path.
fn lacks(crd: &Value, path: &[&str]) -> bool {
    let mut served = items(&crd["spec"]["versions"]).filter(|version| version["name"] == "v2");
    served.any(|version| {
        let spec = &version["schema"]["openAPIV3Schema"]["properties"]["spec"];
        spec["properties"].is_object()
            && path
                .iter()
                .fold(spec, |schema, field| &schema["properties"][field])
                .is_null()
    })
}

impl FluxBackend {
    pub(super) async fn ensure_namespace(&self, name: &str) -> Result<(), BackendError> {
        if self.handoff.get(NAMESPACE, "", name).await?.is_none() {
            let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": {"name": name}}});
            self.handoff.write(NAMESPACE, &namespace).await?;
        }
        Ok(())
    }

    /// The options with a login only if it is meant for the chart's host.
    pub(super) async fn options_for(&self, release: &Release) -> Result<FluxOptions, BackendError> {
        let (host, mut options) = (host(&release.chart.repository), self.options.clone());
        if let Some((name, false)) = self.options.secret_for(host) {
            let secret = self
                .handoff
                .get(SECRET, &release.placement.namespace, name)
                .await?;
            options
                .secret
                .take_if(|_| !secret.is_some_and(|secret| logs_in_to(&secret, host)));
        }
        Ok(options)
    }

    /// Refuses what an older helm-controller would ignore, or would answer by uninstalling the release.
    pub(super) async fn check_version(
        &self,
        release: &Release,
        live: Option<&Value>,
    ) -> Result<(), BackendError> {
        let mut needs: Vec<(&[&str], String)> = Vec::new();
        if release.wait_strategy.is_some() {
            needs.push((&["waitStrategy"], "install.waitStrategy".to_owned()));
        }
        if let Some(old) = live.and_then(|live| live["status"]["history"][0]["chartName"].as_str())
        {
            let chart = &release.chart;
            let fetched = self.handoff.charts.fetch(chart).await;
            let fetched = fetched
                .map_err(|error| chart_error(chart, error.is_transient(), error.detail()))?;
            let new = Chart::load_archive(&fetched.bytes, &ChartLimits::default());
            let new = new.map_err(|error| chart_error(chart, false, error.to_string()))?;
            if new.name() != old {
                let what = format!(
                    "changing the chart from {old} to {} without uninstalling it",
                    new.name()
                );
                needs.push((&["upgrade", "chartNameChangeStrategy"], what));
            }
        }
        if needs.is_empty() {
            return Ok(());
        }
        let crd = self
            .handoff
            .get(CRD, "", "helmreleases.helm.toolkit.fluxcd.io")
            .await?
            .unwrap_or_default();
        needs
            .iter()
            .find(|(path, _)| lacks(&crd, path))
            .map_or(Ok(()), |(path, what)| {
                Err(BackendError::Refused {
                    what: format!("release {}", release.placement),
                    message: format!(
                        "{what} needs the field spec.{} of HelmRelease; upgrade Flux",
                        path.join(".")
                    ),
                })
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_goes_only_to_its_own_host() {
        let config =
            json!({"auths": {"https://index.docker.io/v1/": {}, "registry.example:5000": {}}});
        let secret = json!({"data": {".dockerconfigjson": STANDARD.encode(config.to_string())}});
        for (url, expected) in [
            ("oci://docker.io/a", true),
            ("oci://registry.example:5000/a", true),
            ("https://registry.example/a", false),
        ] {
            assert_eq!(logs_in_to(&secret, host(url)), expected, "{url}");
        }
        let options = FluxOptions {
            secret: Some("a.example=own,shared".to_owned()),
        };
        assert_eq!(options.secret_for("a.example"), Some(("own", true)));
        assert_eq!(options.secret_for("a.exam"), Some(("shared", false)));
    }

    #[test]
    fn a_field_is_missing_only_from_a_schema_that_lists_others() {
        let crd = |spec: Value| json!({"spec": {"versions": [{"name": "v2", "schema": {"openAPIV3Schema": {"properties": {"spec": spec}}}}]}});
        let old = crd(json!({"properties": {"upgrade": {"properties": {"crds": {}}}}}));
        assert!(lacks(&old, &["upgrade", "chartNameChangeStrategy"]));
        assert!(!lacks(&old, &["upgrade", "crds"]));
        assert!(!lacks(&crd(Value::Null), &["waitStrategy"]));
    }
}
