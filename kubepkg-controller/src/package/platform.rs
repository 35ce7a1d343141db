//! Settings that a platform applies to every package: default values from a Secret, labels for new namespaces, and
//! what happens to images.

use std::collections::BTreeMap;

use futures::StreamExt as _;
use k8s_openapi::api::core::v1::Secret;
use kube::api::{Api, PartialObjectMeta};
use kube::runtime::{WatchStreamExt as _, watcher};
use kubepkg_api::{ImageSettings, chain};
use serde_json::{Map, Value};

use super::error::Error;
use super::relations::Relations;

/// The key of the values Secret that holds the values.
const VALUES_KEY: &str = "values.yaml";

/// Settings that apply to every package. The default has none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Platform {
    values_secret: Option<(String, String)>,
    pub(super) namespace_labels: BTreeMap<String, String>,
    pub(super) images: ImageSettings,
}

impl Platform {
    /// Layers the `values.yaml` key of this Secret under the values of every component.
    #[must_use]
    pub fn with_values_secret(
        mut self,
        namespace: impl Into<String>,
        name: impl Into<String>,
    ) -> Self {
        self.values_secret = Some((namespace.into(), name.into()));
        self
    }

    /// Sets what happens to the images of rendered workloads.
    #[must_use]
    pub fn with_images(mut self, images: ImageSettings) -> Self {
        self.images = images;
        self
    }

    /// Adds a label to every namespace that is created for a release.
    #[must_use]
    pub fn with_namespace_label(
        mut self,
        key: impl Into<String>,
        value: impl Into<String>,
    ) -> Self {
        self.namespace_labels.insert(key.into(), value.into());
        self
    }
}

/// The platform values, or the reason that no package can be configured with them.
pub(super) async fn values(
    client: &kube::Client,
    platform: &Platform,
) -> Result<Result<Map<String, Value>, String>, Error> {
    let Some((namespace, name)) = &platform.values_secret else {
        return Ok(Ok(Map::new()));
    };
    let values = match Api::<Secret>::namespaced(client.clone(), namespace)
        .get_opt(name)
        .await
    {
        Ok(Some(secret)) => parse(&secret),
        Ok(None) => Err(
            "not found; create it, or annotate the PackageSource with kubepkg.dev/skip-platform-values=true",
        ),
        Err(kube::Error::Api(status)) if status.code == 403 => {
            Err("cannot be read: access is forbidden")
        }
        Err(error) => return Err(Error::api("reading", "Secret", name, error)),
    };
    Ok(values.map_err(|reason| format!("platform values Secret {namespace}/{name} {reason}")))
}

fn parse(secret: &Secret) -> Result<Map<String, Value>, &'static str> {
    let text = secret.data.as_ref().and_then(|data| data.get(VALUES_KEY));
    let text = text.ok_or("has no key values.yaml; add it")?;
    // The parser's message can quote the secret, so it is not passed on.
    kubepkg_yaml::load_values(&text.0)
        .map_err(|_| "has a values.yaml that is not a valid YAML map; correct it")
}

/// Reconciles every package whenever the values Secret changes. Never returns.
pub(super) async fn watch(client: &kube::Client, platform: &Platform, relations: &Relations) {
    if let Some((namespace, name)) = &platform.values_secret {
        let secrets = Api::<PartialObjectMeta<Secret>>::namespaced(client.clone(), namespace);
        let config = watcher::Config::default().fields(&format!("metadata.name={name}"));
        let mut events = watcher(secrets, config).default_backoff().boxed();
        while let Some(event) = events.next().await {
            match event {
                Ok(watcher::Event::Init | watcher::Event::InitApply(_)) => {}
                Ok(_) => relations.wake_all(),
                Err(error) => {
                    tracing::warn!(error = %chain(&error), "failed to watch the platform values Secret");
                }
            }
        }
    }
    std::future::pending::<()>().await;
}
