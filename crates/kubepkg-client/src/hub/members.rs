//! Registers a member with a hub and removes it, and controls the rollout of a set.

use std::collections::BTreeMap;
use std::time::Duration;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::api::{DeleteParams, ListParams, Patch};
use kube::runtime::wait::{await_condition, conditions};
use kube::{Api, ResourceExt};
use kubepkg_api::v1::hub::{KEEP_PACKAGES, PAUSED, Set, TAKE_OVER};
use kubepkg_api::v1::{Cluster as Member, PackageSet};
use kubepkg_api::{ClusterSpec, DEFAULT_KUBECONFIG_KEY, Kind, SecretKeyRef};
use serde_json::json;

use super::account;
use super::error::HubError;
use super::kubeconfig::MemberConfig;
use crate::cluster::Cluster;
use crate::error::failed;

/// A member to register.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Registration {
    /// Name of the Cluster.
    pub name: String,
    /// How to reach it.
    pub config: MemberConfig,
    /// Labels to set. Other labels of an existing Cluster stay.
    pub labels: BTreeMap<String, String>,
    /// Namespace of the Secret on the hub, and of the service account on the member.
    pub namespace: String,
    /// Use `config` only to create a service account on the member, and store that account's token.
    pub create_service_account: bool,
}

impl Registration {
    /// A member without labels whose kubeconfig is stored in `kubepkg-system`.
    pub fn new(name: &str, config: MemberConfig) -> Self {
        Self {
            name: name.to_owned(),
            config,
            labels: BTreeMap::new(),
            namespace: "kubepkg-system".to_owned(),
            create_service_account: false,
        }
    }

    /// Stores the kubeconfig in the Secret `cluster-NAME`, and creates or updates the Cluster.
    ///
    /// # Errors
    /// The kubeconfig needs a plugin, the name or a label is invalid, or a request fails.
    pub async fn apply(self, hub: &Cluster) -> Result<Member, HubError> {
        let Self {
            name,
            mut config,
            labels,
            namespace,
            create_service_account,
        } = self;
        let secret = secret_name(&name);
        let kubeconfig_secret_ref = SecretKeyRef {
            namespace: namespace.clone(),
            name: secret.clone(),
            key: DEFAULT_KUBECONFIG_KEY.to_owned(),
        };
        let mut member = Member::new(
            hub.group(),
            &name,
            ClusterSpec {
                kubeconfig_secret_ref,
            },
        );
        member.metadata.labels = Some(labels);
        let exists = find(hub, &name).await?.is_some();
        let write = async |dry_run| {
            if exists {
                hub.change(&name, &Patch::Merge(json!(member)), dry_run)
                    .await
            } else {
                hub.create(&member, dry_run).await
            }
        };
        write(true).await?;
        if create_service_account {
            let (user, token) =
                account::create(config.client().await?, hub.group(), &namespace).await?;
            config = config.with_token(&user, token);
        }
        let data = json!({ "data": { DEFAULT_KUBECONFIG_KEY: ByteString(config.stored().await?.into_bytes()) } });
        account::ensure_namespace(&hub.client(), &namespace).await?;
        account::apply(
            &Api::<Secret>::namespaced(hub.client(), &namespace),
            &secret,
            data,
        )
        .await?;
        Ok(write(false).await?)
    }
}

/// Deletes a Cluster, waits until the hub has removed what its sets wrote there, and deletes the Secret that
/// [`Registration::apply`] made. With `keep_packages` the member is left as it is and need not be reachable.
///
/// # Errors
/// There is no such Cluster, the cleanup takes longer than `timeout`, or a request fails.
pub async fn unregister(
    hub: &Cluster,
    name: &str,
    keep_packages: bool,
    timeout: Duration,
) -> Result<(), HubError> {
    let member = find(hub, name).await?.ok_or_else(|| HubError::NoCluster {
        name: name.to_owned(),
    })?;
    if keep_packages {
        hub.annotate::<Member>(name, KEEP_PACKAGES, "true", false)
            .await?;
    }
    if member.metadata.deletion_timestamp.is_none() {
        hub.api::<Member>()
            .delete(name, &DeleteParams::default())
            .await
            .map_err(failed(format!("delete cluster {name}")))?;
    }
    let uid = member.uid().unwrap_or_default();
    let gone = async {
        while await_condition(hub.api::<Member>(), name, conditions::is_deleted(&uid))
            .await
            .is_err()
        {
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    };
    tokio::time::timeout(timeout, gone)
        .await
        .map_err(|_| HubError::Timeout {
            name: name.to_owned(),
        })?;
    let (secrets, secret) = (
        Api::<Secret>::namespaced(hub.client(), &member.spec.kubeconfig_secret_ref.namespace),
        secret_name(name),
    );
    if secrets
        .get_opt(&secret)
        .await
        .map_err(failed(format!("get Secret {secret}")))?
        .as_ref()
        .is_some_and(account::is_ours)
    {
        secrets
            .delete(&secret, &DeleteParams::default())
            .await
            .map_err(failed(format!("delete Secret {secret}")))?;
    }
    Ok(())
}

/// The sets that may have packages on a member.
///
/// # Errors
/// The request fails.
pub async fn sets_on(hub: &Cluster, member: &str) -> Result<Vec<String>, HubError> {
    let sets = hub
        .list(ListParams::default())
        .await?
        .objects
        .into_values()
        .map(Set::new);
    Ok(sets
        .filter(|set| set.recorded().any(|name| name == member))
        .map(|set| set.name().to_owned())
        .collect())
}

/// Pauses the rollout of a set, or ends that pause.
///
/// # Errors
/// There is no such set, or the request fails.
pub async fn pause(hub: &Cluster, set: &str, is_paused: bool) -> Result<(), HubError> {
    let patch = json!({ "metadata": { "annotations": { PAUSED: is_paused.then_some("true") } } });
    hub.change::<PackageSet>(set, &Patch::Merge(patch), false)
        .await?;
    Ok(())
}

/// Lets a set overwrite what another hub, a set that is gone or a later change has written to its members so far.
///
/// # Errors
/// There is no such set, or the request fails.
pub async fn take_over(hub: &Cluster, set: &str) -> Result<(), HubError> {
    let now = jiff::Timestamp::now().to_string();
    hub.annotate::<PackageSet>(set, TAKE_OVER, &now, false)
        .await?;
    Ok(())
}

fn secret_name(cluster: &str) -> String {
    format!("cluster-{cluster}")
}

async fn find(hub: &Cluster, name: &str) -> Result<Option<Member>, HubError> {
    Ok(hub
        .api()
        .get_opt(name)
        .await
        .map_err(failed(format!("get cluster {name}")))?)
}
