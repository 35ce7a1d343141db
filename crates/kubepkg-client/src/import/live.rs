//! Compares a release with the cluster, to check that adopting it would change nothing.

use std::collections::BTreeMap;

use kubepkg_api::v1::ValuesKind;
use kubepkg_api::{ChartRef, Digest, chain};
use kubepkg_backend::{
    ChartSource, Component, ObjectAction, ObjectChange, Placement, Redactor, Rollout, Target,
    UpgradeCrds,
};
use kubepkg_helm::{ObjectId, Release, ReleaseStatus};
use serde_json::{Map, Value, json};

use super::declared::Declared;
use super::secrets::Split;
use super::{ImportRequest, Live};
use crate::adopt::survey::live_objects;
use crate::owner;

/// How many differences a reason names.
const MAX_NAMED: usize = 3;

impl Live {
    /// The deployed revision, if there is a release.
    pub(super) async fn running(&self, release: &Declared) -> Result<Option<Release>, String> {
        let unreadable = |error| format!("its record cannot be read: {}", chain(&error));
        let mut history = self
            .helm
            .history(&release.storage, &release.name)
            .await
            .map_err(unreadable)?;
        if history.is_empty() {
            history = self
                .helm
                .history(&release.namespace, &release.name)
                .await
                .map_err(unreadable)?;
        }
        let Some(last) = history
            .last()
            .filter(|it| it.status != ReleaseStatus::Uninstalled)
        else {
            return Ok(None);
        };
        if last.status != ReleaseStatus::Deployed {
            return Err(format!(
                "its last revision is {}; finish it or roll it back with Helm",
                last.status
            ));
        }
        let record = self
            .helm
            .get(&last.namespace, &last.name, Some(last.revision))
            .await
            .map_err(unreadable)?;
        // Reading a record gives it the namespace of its Secret, so a HelmRelease has to tell.
        let mut managed = super::flux::releases(&self.flux, &[], "default").into_iter();
        let elsewhere = managed.any(|it| {
            it.name == last.name && it.storage == last.namespace && it.namespace != it.storage
        });
        if elsewhere || last.namespace != release.namespace || record.namespace != last.namespace {
            return Err(format!(
                "its records are in namespace {}, apart from its objects, which is not supported",
                last.namespace
            ));
        }
        Ok(Some(record))
    }

    /// The values of `valuesFrom`. Those of a release that is not running may not exist yet.
    pub(super) async fn referenced(
        &self,
        release: &Declared,
        must_exist: bool,
    ) -> Result<Map<String, Value>, String> {
        let mut values = Map::new();
        for reference in &release.values_from {
            let is_secret = reference.kind == ValuesKind::Secret;
            let id = ObjectId::new(
                "",
                if is_secret { "Secret" } else { "ConfigMap" },
                &reference.namespace,
                &reference.name,
            );
            let object = self
                .helm
                .cluster()
                .read(&id)
                .await
                .map_err(|error| chain(&error))?;
            let key = Some(reference.values_key.as_str())
                .filter(|key| !key.is_empty())
                .unwrap_or("values.yaml");
            let data = object
                .as_ref()
                .and_then(|it| it["data"][key].as_str())
                .and_then(|text| {
                    if is_secret {
                        kubepkg_yaml::decode_base64(text.as_bytes()).ok()
                    } else {
                        Some(text.into())
                    }
                });
            let Some(data) = data else {
                if must_exist && !reference.optional {
                    return Err(format!("{id} is missing or has no key {key}"));
                }
                continue;
            };
            let layer = if reference.target_path.is_empty() {
                kubepkg_yaml::load_values(&data)
                    .map_err(|_| format!("{key} of {id} is not a map of values"))?
            } else {
                let path = reference.target_path.replace("\\.", "\n");
                let text = json!(String::from_utf8_lossy(&data));
                let nested = path
                    .rsplit('.')
                    .fold(text, |inner, key| json!({ key.replace('\n', "."): inner }));
                nested.as_object().cloned().unwrap_or_default()
            };
            kubepkg_yaml::merge(&mut values, layer);
        }
        Ok(values)
    }

    /// Asks the operator's backend what an adoption would do. That also finds changes made by hand and generated values.
    pub(super) async fn compare(
        &self,
        release: &Declared,
        package: &str,
        chart: &ChartRef,
        base: &Map<String, Value>,
        split: &Split,
    ) -> Result<(), String> {
        let mut values = base.clone();
        kubepkg_yaml::merge(&mut values, split.secret.clone());
        let mut secrets = Redactor::default();
        secrets.add(&values);
        kubepkg_yaml::merge(&mut values, split.open.clone());
        let placement = Placement {
            namespace: release.namespace.clone(),
            release: release.name.clone(),
        };
        let mut rollout = Rollout::default();
        (rollout.package, rollout.keep_crds) = (package.to_owned(), true);
        rollout.wanted.insert(placement.clone());
        let component = Component {
            target: Target {
                package: package.to_owned(),
                uid: String::new(),
                component: release.name.clone(),
                placement,
                revision: 1,
                timeout: std::time::Duration::ZERO,
                keep_crds: true,
            },
            chart: ChartSource::Published(chart.clone()),
            chart_digest: Digest::new(&chart.digest).map_err(|error| chain(&error))?,
            values,
            labels: BTreeMap::new(),
            upgrade_crds: match release.upgrade_crds {
                Some(kubepkg_api::UpgradeCrds::CreateReplace) => UpgradeCrds::CreateReplace,
                _ => UpgradeCrds::Skip,
            },
            adopt: true,
            history: 1,
        };
        let failed = |error| secrets.redact(&chain(&error));
        let components = [(rollout.clone(), component.clone())];
        let changes = Box::pin(self.backend.diff(&rollout, &components))
            .await
            .map_err(failed)?;
        let mut differences: Vec<_> = changes.iter().filter_map(difference).collect();
        if differences.len() > MAX_NAMED {
            let rest = differences.split_off(MAX_NAMED).len();
            differences.push(format!("{rest} more"));
        }
        if !differences.is_empty() {
            return Err(format!(
                "the chart does not render what is running: {}",
                secrets.redact(&differences.join("; "))
            ));
        }
        if !self.backend.is_running(&component).await.map_err(failed)? {
            return Err(
                "the templates or values are not those of the release, so its hooks would run"
                    .to_owned(),
            );
        }
        Ok(())
    }

    /// A warning about the tool that manages the release; an error if it would fight the operator.
    pub(super) async fn check_owner(
        &self,
        release: &Declared,
        request: &ImportRequest,
    ) -> Result<Option<String>, String> {
        let objects = live_objects(&self.helm, &release.namespace, &release.name).await;
        let managers: Vec<_> = self
            .flux
            .iter()
            .filter(|it| it["kind"] == owner::HELM_RELEASE.1)
            .cloned()
            .collect();
        match owner::find(
            &self.helm,
            &managers,
            (&release.namespace, &release.name),
            &objects,
        )
        .await
        {
            Some(owner) if owner.is_active && !request.include_managed => Err(owner.advice),
            owner => Ok(owner.map(|it| it.advice)),
        }
    }
}

/// A change that matters, without its values. The labels that Flux adds to an object, but not to its pods, do not.
fn difference(change: &ObjectChange) -> Option<String> {
    let id = ObjectId::new(&change.group, &change.kind, &change.namespace, &change.name);
    let is_mark = |path: &str| {
        let label = path.strip_prefix("metadata.labels[\"").unwrap_or_default();
        label.starts_with("helm.toolkit.fluxcd.io/") || label.starts_with("helm.sh/chart\"")
    };
    match (change.action, &change.warning) {
        (ObjectAction::Create, _) => Some(format!("{id} would be created")),
        (ObjectAction::Update, Some(warning)) => Some(format!("{id}: {warning}")),
        (ObjectAction::Update, None) => {
            let field = change.fields.iter().find(|field| !is_mark(&field.path))?;
            Some(if field.after == Some("(generated)".into()) {
                format!(
                    "{} of {id} is generated anew by every upgrade, unless you set it in the values",
                    field.path
                )
            } else {
                format!("{} of {id} would change", field.path)
            })
        }
        _ => Some(format!("{id} would be dropped")),
    }
}
