//! Creates the service account with which a hub reaches a member.

use std::fmt::Debug;
use std::time::Duration;

use k8s_openapi::api::core::v1::{Namespace, Secret, ServiceAccount};
use k8s_openapi::api::rbac::v1::{ClusterRole, ClusterRoleBinding};
use kube::api::{ObjectMeta, Patch, PatchParams, PostParams};
use kube::runtime::wait::await_condition;
use kube::{Api, Client, Resource, ResourceExt};
use kubepkg_api::ApiGroup;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::error::HubError;
use crate::error::failed;

const MANAGED_BY: &str = "app.kubernetes.io/managed-by";
const MANAGER: &str = "kubepkg";
const TOKEN_TIMEOUT: Duration = Duration::from_mins(1);

/// Creates an account that can manage Packages and Repositories, list PackageSources, which planning needs, and
/// identify the cluster. Returns its name and token.
pub(super) async fn create(
    member: Client,
    group: &ApiGroup,
    namespace: &str,
) -> Result<(String, String), HubError> {
    let name = format!("hub.{group}");
    ensure_namespace(&member, namespace).await?;
    apply(
        &Api::<ServiceAccount>::namespaced(member.clone(), namespace),
        &name,
        json!({ "automountServiceAccountToken": false }),
    )
    .await?;
    let role = json!({ "rules": [{
        "apiGroups": [group.as_str()],
        "resources": ["packages", "repositories"],
        "verbs": ["get", "list", "watch", "create", "update", "delete"],
    }, {
        "apiGroups": [group.as_str()],
        "resources": ["packagesources"],
        "verbs": ["list"],
    }, {
        "apiGroups": [""],
        "resources": ["namespaces"],
        "resourceNames": ["kube-system"],
        "verbs": ["get"],
    }]});
    apply(&Api::<ClusterRole>::all(member.clone()), &name, role).await?;
    let binding = json!({
        "roleRef": { "apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": name },
        "subjects": [{ "kind": "ServiceAccount", "namespace": namespace, "name": name }],
    });
    apply(
        &Api::<ClusterRoleBinding>::all(member.clone()),
        &name,
        binding,
    )
    .await?;
    // Managed clusters cap the lifetime of requested tokens; this kind lasts until its Secret is deleted.
    let secrets = Api::<Secret>::namespaced(member, namespace);
    let secret = json!({ "type": "kubernetes.io/service-account-token", "metadata": { "annotations": { "kubernetes.io/service-account.name": name } } });
    apply(&secrets, &name, secret).await?;
    let issued = tokio::time::timeout(
        TOKEN_TIMEOUT,
        await_condition(secrets, &name, |secret: Option<&Secret>| {
            token(secret).is_some()
        }),
    )
    .await;
    let token = issued
        .ok()
        .and_then(|secret| token(secret.ok()?.as_ref()))
        .ok_or(HubError::NoToken)?;
    Ok((name, token))
}

fn token(secret: Option<&Secret>) -> Option<String> {
    String::from_utf8(secret?.data.as_ref()?.get("token")?.0.clone()).ok()
}

/// A user who may not create namespaces may still use one that exists.
pub(super) async fn ensure_namespace(client: &Client, name: &str) -> Result<(), HubError> {
    let namespace = Namespace {
        metadata: ObjectMeta {
            name: Some(name.to_owned()),
            ..ObjectMeta::default()
        },
        ..Namespace::default()
    };
    match Api::all(client.clone())
        .create(&PostParams::default(), &namespace)
        .await
    {
        Err(kube::Error::Api(status)) if matches!(status.code, 403 | 409) => Ok(()),
        created => Ok(created
            .map(drop)
            .map_err(failed(format!("create namespace {name}")))?),
    }
}

pub(super) fn is_ours(object: &impl ResourceExt) -> bool {
    object
        .labels()
        .get(MANAGED_BY)
        .is_some_and(|manager| manager == MANAGER)
}

/// Creates or updates an object, unless someone else made one of that name.
pub(super) async fn apply<K>(api: &Api<K>, name: &str, mut object: Value) -> Result<K, HubError>
where
    K: Resource<DynamicType = ()> + Clone + Debug + DeserializeOwned,
{
    let what = format!("{} {name}", K::kind(&()));
    if api
        .get_opt(name)
        .await
        .map_err(failed(format!("get {what}")))?
        .is_some_and(|existing| !is_ours(&existing))
    {
        return Err(HubError::Foreign { what });
    }
    object["apiVersion"] = K::api_version(&()).into();
    object["kind"] = K::kind(&()).into();
    object["metadata"]["name"] = name.into();
    object["metadata"]["labels"] = json!({ MANAGED_BY: MANAGER });
    Ok(api
        .patch(
            name,
            &PatchParams::apply(MANAGER).force(),
            &Patch::Apply(object),
        )
        .await
        .map_err(failed(format!("apply {what}")))?)
}
