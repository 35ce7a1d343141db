//! Writes the result of an import: to a cluster, or as files.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Namespace, Secret};
use kube::ResourceExt as _;
use kube::api::{Api, Patch, PatchParams, PostParams};
use kubepkg_api::keys;
use kubepkg_plan::intent::{Change, Intent};
use serde_json::json;

use super::documents::{Documents, IMPORTED_FROM};
use super::{ImportAction, ImportPlan, ImportStep};
use crate::cluster::Cluster;
use crate::error::{ClientError, failed};
use crate::goal::Goals;

impl ImportPlan {
    fn written(&self) -> impl Iterator<Item = (&ImportStep, &Documents)> {
        self.steps
            .iter()
            .filter_map(|step| Some((step, step.documents.as_ref()?)))
    }

    /// The PackageSource and Package of each release as YAML, by file name. They have no secret values.
    ///
    /// # Errors
    /// The values cannot be written as YAML.
    pub fn files(&self) -> Result<BTreeMap<String, String>, ClientError> {
        let yaml = |value| {
            kubepkg_yaml::to_yaml(&value).map_err(|error| ClientError::Import(error.to_string()))
        };
        self.written()
            .map(
                |(
                    step,
                    Documents {
                        source, package, ..
                    },
                )| {
                    let text = format!("{}---\n{}", yaml(json!(source))?, yaml(json!(package))?);
                    Ok((format!("{}.yaml", step.package), text))
                },
            )
            .collect()
    }

    /// Stores the secret values in the Secrets that the Packages refer to.
    ///
    /// # Errors
    /// [`ClientError::Request`], or a Secret exists that no import of its release made.
    pub async fn store_secrets(
        &self,
        client: &kube::Client,
        dry_run: bool,
    ) -> Result<(), ClientError> {
        for (step, documents) in self.written() {
            let Some((namespace, name)) = step.secret.as_ref().and_then(|it| it.split_once('/'))
            else {
                continue;
            };
            let action = || failed(format!("write Secret {namespace}/{name}"));
            let api = Api::<Secret>::namespaced(client.clone(), namespace);
            let existing = api.get_metadata_opt(name).await.map_err(action())?;
            if existing.is_some_and(|it| it.annotations().get(IMPORTED_FROM) != Some(&step.release))
            {
                return Err(ClientError::Import(format!(
                    "Secret {namespace}/{name} already exists"
                )));
            }
            let namespaces = Api::<Namespace>::all(client.clone());
            if step.action == ImportAction::Install
                && namespaces
                    .get_opt(namespace)
                    .await
                    .map_err(action())?
                    .is_none()
            {
                if dry_run {
                    continue;
                }
                let mut new = Namespace::default();
                new.metadata.name = Some(namespace.to_owned());
                namespaces
                    .create(&PostParams::default(), &new)
                    .await
                    .map_err(action())?;
            }
            let values = k8s_openapi::ByteString(json!(documents.secret).to_string().into_bytes());
            let secret = json!({"apiVersion": "v1", "kind": "Secret", "data": {"values.yaml": values},
                "metadata": {"name": name, "annotations": {IMPORTED_FROM: step.release}}});
            let mut params = PatchParams::apply("kubepkg").force();
            params.dry_run = dry_run;
            api.patch(name, &params, &Patch::Apply(secret))
                .await
                .map_err(action())?;
        }
        Ok(())
    }

    /// Has the server validate every write, and then makes them unless `dry_run` is set. The operator hands a release
    /// back to Helm if its adoption fails. After an interruption, importing again finishes the work.
    ///
    /// # Errors
    /// [`ClientError::Unsupported`] unless the operator has the helm backend, or as [`ImportPlan::store_secrets`].
    pub async fn apply(&self, cluster: &Cluster, dry_run: bool) -> Result<Goals, ClientError> {
        let backend = cluster.profile().await.backend;
        if backend != "helm" {
            let what = "import releases without running their hooks".to_owned();
            return Err(ClientError::Unsupported { backend, what });
        }
        let checked = self.write(cluster, true).await?;
        if dry_run {
            Ok(checked)
        } else {
            self.write(cluster, false).await
        }
    }

    async fn write(&self, cluster: &Cluster, dry_run: bool) -> Result<Goals, ClientError> {
        self.store_secrets(&cluster.client(), dry_run).await?;
        let mut goals = Goals::default();
        for (
            step,
            Documents {
                source, package, ..
            },
        ) in self.written()
        {
            cluster
                .write_source(&step.package, &json!(source), dry_run)
                .await?;
            let mut package = package.clone();
            if step.action == ImportAction::Import {
                let mut change = Change::default();
                change.package.clone_from(&step.package);
                let adopt = (keys::ADOPT.to_owned(), Some("true".to_owned()));
                change.after.annotations.extend([adopt]);
                change.version.clone_from(&source.spec.version);
                let id = format!("import-{}", jiff::Timestamp::now().as_second());
                package.annotations_mut().insert(
                    keys::PLAN.to_owned(),
                    Intent::atomic(id, vec![change]).text(),
                );
            }
            goals.expect_success(&cluster.create(&package, dry_run).await?, None);
        }
        Ok(goals)
    }
}
