//! Talking to a cluster: whether kubepkg is there, and the few requests that commands make.
//!
//! Every request names what it was for in its error. Objects that cannot be read are reported and left out, so
//! that one of them does not stop a command over the others.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{
    DeleteParams, ListParams, Patch, PatchParams, PostParams, Preconditions, PropagationPolicy,
    ValidationDirective,
};
use kube::{Api, Client, Resource, ResourceExt as _};
use kubepkg_api::v1::{Package, PackageRevision, PackageSource};
use kubepkg_api::{ApiGroup, Guarded, Kind as _, OperatorProfile, VERSION, keys};
use kubepkg_controller::package::Platform;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::error::{ClientError, failed};
use crate::inventory::Inventory;

/// The name under which writes are recorded.
const FIELD_MANAGER: &str = "kubepkg";
/// Objects asked for in one request.
const PAGE: u32 = 500;

/// A cluster that serves kubepkg's kinds.
#[derive(Clone)]
pub struct Cluster {
    client: Client,
    group: ApiGroup,
    served: BTreeSet<String>,
}

impl Debug for Cluster {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Cluster")
            .field("group", &self.group)
            .finish_non_exhaustive()
    }
}

/// Objects of a kind by name, and what to warn about.
pub struct Listed<K> {
    /// The objects.
    pub objects: BTreeMap<String, K>,
    /// One sentence for each object that cannot be read.
    pub warnings: Vec<String>,
}

impl Cluster {
    /// Asks a cluster which APIs it serves, and refuses one without kubepkg. A cluster that does not answer this
    /// question, to this user, is taken at its word when the real request follows.
    ///
    /// # Errors
    /// [`ClientError::NotInstalled`], [`ClientError::TooOld`], or the error of the request.
    pub async fn open(client: Client, group: ApiGroup) -> Result<Self, ClientError> {
        let groups = match client.list_api_groups().await {
            Ok(groups) => groups,
            Err(kube::Error::Api(_)) => {
                let served = BTreeSet::new();
                return Ok(Self {
                    client,
                    group,
                    served,
                });
            }
            Err(error) => return Err(failed("ask the cluster which APIs it serves")(error)),
        };
        let mut served = BTreeSet::new();
        let mut ours = None;
        for found in groups.groups {
            let versions: Vec<String> = found
                .versions
                .iter()
                .map(|version| version.version.clone())
                .collect();
            served.extend(
                versions
                    .iter()
                    .map(|version| format!("{}/{version}", found.name)),
            );
            if found.name == group.as_str() {
                ours = Some(versions);
            }
        }
        match ours {
            None => Err(ClientError::NotInstalled { group }),
            Some(served) if !served.iter().any(|version| version == VERSION) => {
                Err(ClientError::TooOld { group, served })
            }
            Some(_) => Ok(Self {
                client,
                group,
                served,
            }),
        }
    }

    /// The client, for commands of a distribution.
    pub fn client(&self) -> Client {
        self.client.clone()
    }

    /// The group whose kinds are used.
    pub fn group(&self) -> &ApiGroup {
        &self.group
    }

    /// The objects of a kind of kubepkg's.
    pub fn api<K: Resource<DynamicType = ApiGroup>>(&self) -> Api<K> {
        Api::all_with(self.client.clone(), &self.group)
    }

    /// Reads what a plan is made from.
    ///
    /// # Errors
    /// [`ClientError::Request`].
    pub async fn inventory(&self) -> Result<(Inventory, Vec<String>), ClientError> {
        let (mut inventory, mut warnings) = self.offered().await?;
        let revisions = self.list::<PackageRevision>(ListParams::default()).await?;
        warnings.extend(revisions.warnings);
        revisions
            .objects
            .values()
            .for_each(|revision| inventory.insert_revision(revision));
        Ok((inventory, warnings))
    }

    /// The settings of the cluster's operator; the defaults if this user cannot read them.
    pub async fn profile(&self) -> OperatorProfile {
        let crd = Api::<CustomResourceDefinition>::all(self.client())
            .get_metadata(&Package::crd_name(&self.group))
            .await;
        crd.map(|crd| OperatorProfile::of(&crd.metadata))
            .unwrap_or_default()
    }

    /// An inventory without revisions.
    pub(crate) async fn offered(&self) -> Result<(Inventory, Vec<String>), ClientError> {
        let packages = self.list::<Package>(ListParams::default()).await?;
        let sources = self.list::<PackageSource>(ListParams::default()).await?;
        let inventory = Inventory::of(packages.objects, sources.objects, self.served.clone());
        Ok((inventory, [packages.warnings, sources.warnings].concat()))
    }

    /// All objects of a kind.
    ///
    /// # Errors
    /// [`ClientError::Request`].
    pub async fn list<K>(&self, params: ListParams) -> Result<Listed<K>, ClientError>
    where
        K: Resource<DynamicType = ApiGroup> + Clone + Debug + DeserializeOwned,
    {
        let plural = K::plural(&self.group).into_owned();
        let api = self.api::<Guarded<K>>();
        let mut listed = Listed {
            objects: BTreeMap::new(),
            warnings: Vec::new(),
        };
        let mut params = params.limit(PAGE);
        loop {
            let page = api
                .list(&params)
                .await
                .map_err(failed(format!("list {plural}")))?;
            for object in page.items {
                let name = object.name_any();
                match object.0 {
                    Ok(object) => {
                        listed.objects.insert(name, object);
                    }
                    Err(invalid) => {
                        let kind = K::kind(&self.group);
                        listed.warnings.push(format!(
                            "{kind} {name} cannot be read and is left out: {}",
                            invalid.error
                        ));
                    }
                }
            }
            match page.metadata.continue_.filter(|token| !token.is_empty()) {
                Some(token) => params = params.continue_token(&token),
                None => return Ok(listed),
            }
        }
    }

    /// A Package, or none.
    ///
    /// # Errors
    /// [`ClientError::Request`].
    pub async fn get_package(&self, name: &str) -> Result<Option<Package>, ClientError> {
        self.api()
            .get_opt(name)
            .await
            .map_err(failed(format!("get package {name}")))
    }

    pub(crate) async fn existing(&self, name: &str) -> Result<Package, ClientError> {
        self.get_package(name)
            .await?
            .ok_or_else(|| ClientError::NoPackage(name.to_owned()))
    }

    /// The revisions of a package, oldest first.
    ///
    /// # Errors
    /// [`ClientError::Request`].
    pub async fn list_revisions(
        &self,
        package: &str,
    ) -> Result<(Vec<PackageRevision>, Vec<String>), ClientError> {
        let selector = format!("{}={package}", keys::PACKAGE_LABEL);
        let listed = self
            .list::<PackageRevision>(ListParams::default().labels(&selector))
            .await?;
        let mut revisions: Vec<PackageRevision> = listed.objects.into_values().collect();
        revisions.sort_by_key(|revision| revision.spec.revision);
        Ok((revisions, listed.warnings))
    }

    /// Creates an object; a dry run lets the server check it and writes nothing.
    ///
    /// # Errors
    /// [`ClientError::Request`].
    pub async fn create<K>(&self, object: &K, dry_run: bool) -> Result<K, ClientError>
    where
        K: Resource<DynamicType = ApiGroup> + Clone + Debug + Serialize + DeserializeOwned,
    {
        let params = PostParams {
            dry_run,
            field_manager: Some(FIELD_MANAGER.to_owned()),
        };
        let (kind, name) = (K::kind(&self.group).to_lowercase(), object.name_any());
        self.api()
            .create(&params, object)
            .await
            .map_err(failed(format!("create {kind} {name}")))
    }

    /// Sets one annotation, whatever else has changed.
    pub(crate) async fn annotate<K>(
        &self,
        name: &str,
        key: &str,
        value: &str,
        dry_run: bool,
    ) -> Result<K, ClientError>
    where
        K: Resource<DynamicType = ApiGroup> + Clone + Debug + DeserializeOwned,
    {
        self.change(
            name,
            &Patch::Merge(json!({ "metadata": { "annotations": { key: value } } })),
            dry_run,
        )
        .await
    }

    pub(crate) async fn change<K>(
        &self,
        name: &str,
        patch: &Patch<Value>,
        dry_run: bool,
    ) -> Result<K, ClientError>
    where
        K: Resource<DynamicType = ApiGroup> + Clone + Debug + DeserializeOwned,
    {
        let params = PatchParams {
            dry_run,
            field_manager: Some(FIELD_MANAGER.to_owned()),
            ..PatchParams::default()
        };
        let kind = K::kind(&self.group).to_lowercase();
        self.api()
            .patch(name, &params, patch)
            .await
            .map_err(failed(format!("change {kind} {name}")))
    }

    /// Deletes the very Package that was read.
    ///
    /// # Errors
    /// [`ClientError::Request`].
    pub async fn delete_package(
        &self,
        package: &Package,
        propagation_policy: Option<PropagationPolicy>,
        dry_run: bool,
    ) -> Result<(), ClientError> {
        let name = package.name_any();
        let preconditions = package.metadata.uid.clone().map(|uid| Preconditions {
            uid: Some(uid),
            resource_version: None,
        });
        let params = DeleteParams {
            dry_run,
            preconditions,
            propagation_policy,
            ..DeleteParams::default()
        };
        let deleted = self.api::<Package>().delete(&name, &params).await;
        deleted
            .map(|_| ())
            .map_err(failed(format!("remove package {name}")))
    }

    /// Applies a PackageSource as it stands in a file. Fields that the kind does not have are refused.
    ///
    /// # Errors
    /// [`ClientError::Request`].
    pub async fn write_source(
        &self,
        name: &str,
        document: &Value,
        dry_run: bool,
    ) -> Result<PackageSource, ClientError> {
        let params = PatchParams {
            dry_run,
            force: true,
            field_manager: Some(FIELD_MANAGER.to_owned()),
            field_validation: Some(ValidationDirective::Strict),
        };
        // A document in a deprecated version has the same schema.
        let mut document = document.clone();
        if let Some(version) = document.get_mut("apiVersion") {
            *version = json!(self.group.api_version());
        }
        let applied = self
            .api()
            .patch(name, &params, &Patch::Apply(document))
            .await;
        applied.map_err(failed(format!("apply PackageSource {name}")))
    }
}

/// The platform settings of an operator, as far as they change what is rendered.
pub(crate) fn platform(profile: &OperatorProfile) -> Platform {
    let platform = Platform::default().with_images(profile.images.clone());
    match &profile.values_secret {
        Some((namespace, name)) => platform.with_values_secret(namespace, name),
        None => platform,
    }
}
