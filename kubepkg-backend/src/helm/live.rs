//! Reads and writes single objects, with errors that name them.

use kubepkg_helm::ObjectId;
use serde_json::{Value, json};

use super::outcome::api_failed;
use super::records::Records;
use crate::BackendError;

/// The items of a list that may be absent.
pub(super) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

impl Records {
    pub(super) async fn read(&self, object: &ObjectId) -> Result<Option<Value>, BackendError> {
        self.cluster()
            .read(object)
            .await
            .map_err(|error| api_failed(&format!("reading {object}"), &error))
    }

    pub(super) async fn patch(&self, object: &ObjectId, patch: Value) -> Result<(), BackendError> {
        self.cluster()
            .patch(object, &patch)
            .await
            .map_err(|error| api_failed(&format!("updating {object}"), &error))
    }

    /// Sets or removes a label, unless `live` is already so.
    pub(super) async fn set_label(
        &self,
        object: &ObjectId,
        live: &Value,
        key: &str,
        value: Option<&str>,
    ) -> Result<(), BackendError> {
        if live["metadata"]["labels"][key].as_str() == value {
            return Ok(());
        }
        self.patch(object, json!({"metadata": {"labels": {key: value}}}))
            .await
    }

    /// Deletes an object that is still as in `live`, and returns whether it is gone already.
    pub(super) async fn remove(
        &self,
        object: &ObjectId,
        live: &Value,
    ) -> Result<bool, BackendError> {
        self.cluster()
            .delete(object, live)
            .await
            .map_err(|error| api_failed(&format!("deleting {object}"), &error))
    }

    /// The metadata of the objects of a kind, in one namespace or (if empty) in all.
    pub(super) async fn list(
        &self,
        (group, kind): (&str, &str),
        namespace: &str,
        selector: &str,
    ) -> Result<Vec<(ObjectId, Value)>, BackendError> {
        let failed = |error| api_failed(&format!("listing {kind} objects"), &error);
        match self
            .cluster()
            .discovery()
            .await
            .map_err(failed)?
            .preferred(group, kind)
        {
            Some(kind) => self
                .cluster()
                .list(kind, namespace, selector)
                .await
                .map_err(failed),
            None => Ok(Vec::new()),
        }
    }
}
