//! What a hub needs to know about a Package or Repository of a member.

use std::collections::BTreeMap;
use std::fmt;

use kube::ResourceExt;
use kube::core::{ApiResource, DynamicObject};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::desired::Written;
use crate::v1::{Package, PackageSpec, PackageStatus, Repository, RepositorySpec};
use crate::{ApiGroup, Digest, PackageReason, canonical, condition, keys};

/// The kinds that a set writes, in the order it writes them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum ObjectKind {
    /// A Repository.
    Repository,
    /// A Package.
    Package,
}

impl ObjectKind {
    /// Every kind.
    pub const ALL: &[Self] = &[Self::Repository, Self::Package];

    /// The API resource of this kind.
    pub fn resource(self, group: &ApiGroup) -> ApiResource {
        match self {
            Self::Repository => ApiResource::erase::<Repository>(group),
            Self::Package => ApiResource::erase::<Package>(group),
        }
    }

    /// The key of the object of this kind and name.
    pub fn key(self, name: &str) -> Key {
        Key {
            kind: self,
            name: name.to_owned(),
        }
    }

    /// A digest that is equal for specs that differ only in defaults.
    pub(super) fn digest(self, spec: &Value) -> Option<Digest> {
        match self {
            Self::Repository => {
                canonical::digest(&RepositorySpec::deserialize(spec).ok()?.without_defaults())
            }
            Self::Package => {
                canonical::digest(&Written::new(&PackageSpec::deserialize(spec).ok()?))
            }
        }
        .ok()
    }
}

/// Names an object of a member.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Key {
    /// The kind.
    pub kind: ObjectKind,
    /// The name.
    pub name: String,
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} {}", self.kind, self.name)
    }
}

/// The Packages and Repositories of one member.
pub type Objects = BTreeMap<Key, MemberObject>;

/// A summary of an object, small enough to keep for every object of every member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct MemberObject {
    /// The set that its label names; `None` for an object made by hand.
    pub owner: Option<String>,
    /// The change it carries.
    pub change: Option<String>,
    /// The number of that change; 0 if it has none.
    pub sequence: i64,
    /// The hub that wrote it.
    pub hub: Option<String>,
    /// The digest that its `spec.digest` pins.
    pub pin: String,
    /// The digest of the source that it runs, if that came from a repository.
    pub source: String,
    /// Whether one of its workloads lacks pods.
    pub unhealthy: bool,
    /// Digest of its spec.
    pub digest: Option<Digest>,
    /// Its UID and generation, which change together with the spec.
    pub generation: (Option<String>, Option<i64>),
    /// Its resource version.
    pub resource_version: Option<String>,
    /// Whether it is being deleted.
    pub terminating: bool,
    /// Whether it is ready at its current generation.
    pub ready: bool,
    /// The start of the message of its Ready condition.
    pub message: String,
    /// That message, if its current generation failed or was rolled back.
    pub failure: Option<String>,
    /// The version it runs.
    pub version: String,
}

impl MemberObject {
    /// Summarizes an object.
    pub fn new(kind: ObjectKind, object: &DynamicObject) -> Self {
        let metadata = &object.metadata;
        let status = PackageStatus::deserialize(&object.data["status"]).unwrap_or_default();
        let ready = condition::find(&status.conditions, keys::READY)
            .filter(|ready| ready.observed_generation == metadata.generation);
        let message = ready
            .map(|ready| format!("{:.300}", ready.message))
            .unwrap_or_default();
        let failed = ready.is_some_and(|ready| {
            matches!(
                ready.reason.parse(),
                Ok(PackageReason::UpgradeFailed
                    | PackageReason::UpgradeRolledBack
                    | PackageReason::RolledBack
                    | PackageReason::RollbackFailed)
            )
        });
        let annotation = |key| object.annotations().get(key);
        let healthy = condition::find(&status.conditions, keys::HEALTHY);
        Self {
            sequence: annotation(super::SEQUENCE)
                .and_then(|text| text.parse().ok())
                .unwrap_or_default(),
            hub: annotation(super::HUB).cloned(),
            pin: object.data["spec"]["digest"]
                .as_str()
                .unwrap_or_default()
                .to_owned(),
            source: status.digest.clone(),
            unhealthy: healthy.is_some_and(|healthy| healthy.status == "False"),
            owner: object.labels().get(keys::PACKAGE_SET_LABEL).cloned(),
            change: object.annotations().get(keys::PACKAGE_SET_CHANGE).cloned(),
            digest: kind.digest(object.data.get("spec").unwrap_or(&json!({}))),
            generation: (object.uid(), metadata.generation),
            resource_version: object.resource_version(),
            terminating: metadata.deletion_timestamp.is_some(),
            ready: ready.is_some_and(|ready| ready.status == "True"),
            failure: failed.then(|| message.clone()),
            message,
            version: status.version,
        }
    }
}
