//! Differences between a package and the cluster: what a revision would change, and what others have changed.

use std::fmt;

use serde::Serialize;
use serde_json::Value;

/// The most fields that the description of one drifted object names.
const MAX_NAMED_FIELDS: usize = 5;

/// What a revision would do to one object. Secret and generated values are masked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ObjectChange {
    /// What happens to it.
    pub action: ObjectAction,
    /// Its API group.
    pub group: String,
    /// Its kind.
    pub kind: String,
    /// Its namespace; empty if it is cluster-scoped.
    pub namespace: String,
    /// Its name.
    pub name: String,
    /// The fields that change, by path.
    pub fields: Vec<FieldChange>,
    /// What deserves attention: loss of data, or why the change would fail.
    pub warning: Option<String>,
    /// The change would fail, as the warning explains.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub fails: bool,
    /// Its `apiVersion`, if the cluster does not serve its kind in that version now.
    #[serde(skip)]
    pub unserved: Option<String>,
}

impl ObjectChange {
    /// Whether it changes the template of a workload that then replaces its pods.
    pub fn restarts_pods(&self) -> bool {
        let is_workload = self.group == "apps" || self.kind == "Rollout";
        let mut paths = self.fields.iter().map(|field| &field.path);
        is_workload
            && self.action == ObjectAction::Update
            && paths.any(|path| path.starts_with("spec.template."))
    }
}

/// What happens to an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum ObjectAction {
    /// It is created.
    Create,
    /// Some of its fields change.
    Update,
    /// It is deleted.
    Delete,
    /// It leaves the package but stays in the cluster.
    Keep,
}

/// One changed field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct FieldChange {
    /// Its path, such as `spec.template.spec.containers[name=web].image`.
    pub path: String,
    /// Its value now; `None` if it is added.
    pub before: Option<Value>,
    /// Its new value; `None` if it is removed.
    pub after: Option<Value>,
}

/// An object that is no longer as its release left it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Drift {
    /// The object, as `Kind namespace/name`.
    pub object: String,
    /// The paths of the changed fields; empty if the object is missing.
    pub fields: Vec<String>,
    /// Why a requested correction failed.
    pub failure: Option<String>,
}

impl fmt::Display for Drift {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (named, rest) = self
            .fields
            .split_at(self.fields.len().min(MAX_NAMED_FIELDS));
        match (named, rest.len()) {
            ([], _) => write!(f, "{}: deleted", self.object),
            (_, 0) => write!(f, "{}: {}", self.object, named.join(", ")),
            (_, more) => write!(f, "{}: {} and {more} more", self.object, named.join(", ")),
        }?;
        self.failure
            .iter()
            .try_for_each(|why| write!(f, " (not corrected: {why})"))
    }
}
