//! Lets a program that manages several releases as one unit decide which objects an operation takes over or deletes.

use crate::cluster::{ApiError, ObjectId};
use crate::release::Release;
use async_trait::async_trait;
use serde_json::Value;
use std::collections::BTreeMap;

/// What an operation does with an object that already exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Admission {
    /// Helm's ownership metadata decides.
    Default,
    /// The release takes it over, including fields that other managers own.
    Take,
    /// It is left unchanged and counts as applied.
    Skip,
}

/// An object that an operation writes.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct ObjectWrite<'a> {
    /// The revision being written.
    pub release: &'a Release,
    /// The object.
    pub id: &'a ObjectId,
    /// Its manifest.
    pub wanted: &'a Value,
    /// Its manifest in the previous revision; null if it had none.
    pub original: &'a Value,
}

impl<'a> ObjectWrite<'a> {
    /// The write of `wanted` over `original`.
    pub fn new(
        release: &'a Release,
        id: &'a ObjectId,
        wanted: &'a Value,
        original: Option<&'a Value>,
    ) -> Self {
        Self {
            release,
            id,
            wanted,
            original: original.unwrap_or(&Value::Null),
        }
    }
}

/// Decides about ownership and deletion for [`Helm::with_custodian`](crate::Helm::with_custodian).
///
/// Every method may be called more than once for the same object. Those with a default behave as Helm does.
#[async_trait]
pub trait Custodian: Send + Sync {
    /// Whether to call [`admit`](Self::admit) even if the previous revision had the object. Costs one request.
    fn inspects(&self, object: &ObjectId) -> bool;

    /// Decides about an existing object that may not belong to the release. `live` holds its metadata.
    async fn admit(&self, object: &ObjectId, live: &Value) -> Result<Admission, ApiError>;

    /// Whether an object that the operation is about to delete must stay.
    async fn spares(&self, object: &ObjectId) -> Result<bool, ApiError>;

    /// Whether the object of a hook must stay in spite of its delete policy.
    fn spares_hook(&self, object: &ObjectId) -> bool;

    /// Labels for the CRDs that the operation creates from `crds/`, which get no ownership metadata from Helm.
    fn crd_labels(&self) -> BTreeMap<String, String>;

    /// Whether the history limit must leave a revision alone.
    fn keeps_revision(&self, _revision: u32) -> bool {
        false
    }

    /// Whether a rollback replaces this CRD with the one in the recorded chart's `crds/`.
    fn restores_crd(&self, _name: &str) -> bool {
        false
    }

    /// Whether an uninstall deletes the object, and waits until it is gone, before it deletes the others.
    fn deletes_first(&self, _object: &ObjectId) -> bool {
        false
    }

    /// What to write instead of an object's manifest.
    async fn adjust(&self, _write: ObjectWrite<'_>) -> Result<Option<Value>, ApiError> {
        Ok(None)
    }

    /// Removes the cause of a failed write, and returns whether to write again.
    async fn recover(&self, _write: ObjectWrite<'_>, _error: &str) -> Result<bool, ApiError> {
        Ok(false)
    }

    /// Called at each look at an object that is not ready. May remove what blocks it; returns whether it counts as ready.
    async fn attend(
        &self,
        _release: &Release,
        _object: &ObjectId,
        _live: &Value,
    ) -> Result<bool, ApiError> {
        Ok(false)
    }

    /// Lines to add to the failure that these objects caused. Called before a failed hook is deleted.
    async fn explain(&self, _release: &Release, _objects: &[ObjectId]) -> Vec<String> {
        Vec::new()
    }
}
