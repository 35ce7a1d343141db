//! What a replica does once when it becomes the leader: publish its profile, apply default objects and migrate stored objects.

use std::time::Duration;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{
    Api, ApiResource, DynamicObject, GroupVersionKind, ListParams, Patch, PatchParams,
};
use kube::{Client, ResourceExt as _};
use kubepkg_api::v1::{Package, Repository, RepositorySpec};
use kubepkg_api::{ApiGroup, Kind as _, OperatorProfile, VERSION, chain, crd};
use serde_json::json;

/// Separate from the controllers' field manager, so that an apply here never removes their fields.
const MANAGER: &str = "kubepkg-default-repositories";
const RETRY: Duration = Duration::from_secs(10);

/// Applies a Repository, unless somebody has changed one of the fields that it sets.
pub(crate) async fn apply_repository(
    client: Client,
    group: ApiGroup,
    name: String,
    spec: RepositorySpec,
) {
    let repositories = Api::<Repository>::all_with(client, &group);
    let patch = Patch::Apply(Repository::new(&group, &name, spec));
    while let Err(error) = repositories
        .patch_metadata(&name, &PatchParams::apply(MANAGER), &patch)
        .await
    {
        tracing::warn!(repository = name, error = %chain(&error), "the default Repository was not applied");
        if matches!(error, kube::Error::Api(status) if matches!(status.code, 409 | 422)) {
            return;
        }
        tokio::time::sleep(RETRY).await;
    }
}

/// Tells clients the settings that their plans depend on.
pub(crate) async fn publish_profile(client: Client, group: ApiGroup, profile: OperatorProfile) {
    let (definitions, name) = (
        Api::<CustomResourceDefinition>::all(client),
        Package::crd_name(&group),
    );
    let patch = Patch::Merge(
        json!({"metadata": {"annotations": {OperatorProfile::ANNOTATION: json!(profile).to_string()}}}),
    );
    loop {
        let published = match definitions.get_metadata(&name).await {
            Ok(crd) if OperatorProfile::of(&crd.metadata) != profile => {
                definitions
                    .patch_metadata(&name, &PatchParams::default(), &patch)
                    .await
            }
            read => read,
        };
        let Err(error) = published else { return };
        tracing::warn!(crd = name, error = %chain(&error), "failed to publish the operator's profile; plans assume default flags");
        if matches!(error, kube::Error::Api(status) if status.code == 403) {
            return;
        }
        tokio::time::sleep(RETRY).await;
    }
}

/// Applies the CRDs of the optional draft controller, retrying until that succeeds.
#[cfg(feature = "drafts")]
pub(crate) async fn install_draft_crds(client: &Client, group: &ApiGroup) {
    let definitions = Api::<CustomResourceDefinition>::all(client.clone());
    let params = PatchParams::apply(kubepkg_controller::package::MANAGER).force();
    for definition in kubepkg_api::draft::crds(group) {
        let (name, patch) = (definition.name_any(), Patch::Apply(definition));
        while let Err(error) = definitions.patch_metadata(&name, &params, &patch).await {
            tracing::warn!(crd = name, error = %chain(&error), "failed to install the CRD");
            tokio::time::sleep(RETRY).await;
        }
    }
}

/// Rewrites objects stored under an older API version, so that a later CRD can drop that version.
pub(crate) async fn migrate_storage(client: Client, group: ApiGroup) {
    for definition in crd::crds(&group) {
        let name = definition.name_any();
        if let Err(error) = migrate(&client, &name).await {
            tracing::warn!(crd = name, error = %chain(&error), "storage migration failed; it runs again at the next start");
        }
    }
}

async fn migrate(client: &Client, name: &str) -> Result<(), kube::Error> {
    let definitions = Api::<CustomResourceDefinition>::all(client.clone());
    let Some(CustomResourceDefinition { spec, status, .. }) = definitions.get_opt(name).await?
    else {
        return Ok(());
    };
    if status
        .and_then(|status| status.stored_versions)
        .is_none_or(|stored| stored == [VERSION])
    {
        return Ok(());
    }
    let kind = GroupVersionKind::gvk(&spec.group, VERSION, &spec.names.kind);
    let objects = Api::<DynamicObject>::all_with(
        client.clone(),
        &ApiResource::from_gvk_with_plural(&kind, &spec.names.plural),
    );
    let params = PatchParams::default();
    for object in objects.list_metadata(&ListParams::default()).await? {
        // An empty patch stores the object in the current version.
        objects
            .patch_metadata(&object.name_any(), &params, &Patch::Merge(json!({})))
            .await?;
    }
    let stored = Patch::Merge(json!({"status": {"storedVersions": [VERSION]}}));
    definitions
        .patch_status(name, &params, &stored)
        .await
        .map(drop)
}
