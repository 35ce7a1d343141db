//! Reads, labels and deletes objects by identity, in whichever version the server serves their kind.

use super::{ApiError, Call, Cluster, ResourceKind, Verb};
use serde_json::{Value, json};

/// Identifies an object independently of its API version.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub struct ObjectId {
    /// API group; empty for the core group.
    pub group: String,
    /// Kind, such as `Deployment`.
    pub kind: String,
    /// Namespace; empty for cluster-scoped objects.
    pub namespace: String,
    /// Name.
    pub name: String,
}

impl ObjectId {
    /// The object with these coordinates.
    pub fn new(group: &str, kind: &str, namespace: &str, name: &str) -> Self {
        Self {
            group: group.to_owned(),
            kind: kind.to_owned(),
            namespace: namespace.to_owned(),
            name: name.to_owned(),
        }
    }

    /// Whether the object has this group and kind.
    pub fn is(&self, (group, kind): (&str, &str)) -> bool {
        self.group == group && self.kind == kind
    }
}

impl std::fmt::Display for ObjectId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let slash = if self.namespace.is_empty() { "" } else { "/" };
        write!(f, "{} {}{slash}{}", self.kind, self.namespace, self.name)
    }
}

impl Cluster {
    /// The live object, or `None` if it does not exist or its kind is not served.
    ///
    /// # Errors
    /// When the request fails.
    pub async fn read(&self, object: &ObjectId) -> Result<Option<Value>, ApiError> {
        self.call_on(object, Verb::Get, None).await
    }

    /// The metadata of an object, with only the `list` permission. Granting `get` on all resources would include
    /// subresources such as `nodes/proxy`.
    ///
    /// # Errors
    /// When the request fails.
    pub async fn find(&self, object: &ObjectId) -> Result<Option<Value>, ApiError> {
        let discovery = self.discovery().await?;
        let Some(kind) = discovery.preferred(&object.group, &object.kind) else {
            return Ok(None);
        };
        let name = object
            .name
            .replace('\\', r"\\")
            .replace(',', r"\,")
            .replace('=', r"\=");
        let query = [("fieldSelector", &*format!("metadata.name={name}"))];
        let call = Call::new(Verb::Get, kind.collection(&object.namespace));
        let list = self.call(call.query(&query).metadata_list()).await?.body;
        Ok(list["items"].get(0).cloned())
    }

    /// Applies a JSON merge patch to the labels of an object, if it exists.
    ///
    /// # Errors
    /// When the request fails.
    pub async fn label(&self, object: &ObjectId, labels: Value) -> Result<(), ApiError> {
        self.patch(object, &json!({"metadata": {"labels": labels}}))
            .await
    }

    /// Applies a JSON merge patch to an object, if it exists.
    ///
    /// # Errors
    /// When the request fails.
    pub async fn patch(&self, object: &ObjectId, patch: &Value) -> Result<(), ApiError> {
        self.call_on(object, Verb::MergePatch, Some(patch))
            .await
            .map(drop)
    }

    /// Deletes an object that is still as in `live`, and returns whether it is gone already.
    ///
    /// # Errors
    /// When the request fails; a conflict if the object has changed.
    pub async fn delete(&self, object: &ObjectId, live: &Value) -> Result<bool, ApiError> {
        let metadata = &live["metadata"];
        let options = json!({
            "apiVersion": "v1", "kind": "DeleteOptions", "propagationPolicy": "Background",
            "preconditions": {"uid": metadata["uid"], "resourceVersion": metadata["resourceVersion"]},
        });
        let answer = self.call_on(object, Verb::Delete, Some(&options)).await?;
        Ok(answer.is_none_or(|body| body.pointer("/metadata/deletionTimestamp").is_none()))
    }

    /// The metadata of the objects that match a label selector, in one namespace or (if empty) in all.
    ///
    /// # Errors
    /// When the request fails.
    pub async fn list(
        &self,
        kind: &ResourceKind,
        namespace: &str,
        selector: &str,
    ) -> Result<Vec<(ObjectId, Value)>, ApiError> {
        let query = [("labelSelector", selector)];
        let call = Call::new(Verb::Get, kind.collection(namespace));
        let list = self.call(call.query(&query).metadata_list()).await?.body;
        let items = list["items"].as_array().into_iter().flatten().map(|item| {
            let text = |key: &str| item["metadata"][key].as_str().unwrap_or_default();
            let id = ObjectId::new(&kind.group, &kind.kind, text("namespace"), text("name"));
            (id, item.clone())
        });
        Ok(items.collect())
    }

    async fn call_on(
        &self,
        object: &ObjectId,
        verb: Verb,
        body: Option<&Value>,
    ) -> Result<Option<Value>, ApiError> {
        let discovery = self.discovery().await?;
        let Some(kind) = discovery.preferred(&object.group, &object.kind) else {
            return Ok(None);
        };
        let mut call = Call::new(verb, kind.object(&object.namespace, &object.name));
        call.body = body;
        match self.call(call).await {
            Ok(answer) => Ok(Some(answer.body)),
            Err(error) if error.is_not_found() => Ok(None),
            Err(error) => Err(error),
        }
    }
}
