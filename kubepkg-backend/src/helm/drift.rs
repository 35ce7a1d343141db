//! Finds the objects of a release whose fields others have changed, and restores them.
//!
//! Each object is read. Only one that looks different, or that another manager wrote, costs a dry run as well.

use futures::{StreamExt as _, TryStreamExt as _, stream};

use kubepkg_api::{chain, keys};
use kubepkg_helm::{ApplyError, ApplyMethod, ObjectId, ObjectWrite, Release, ReleaseStatus};
use serde_json::Value;

use super::outcome::problem;
use super::search::CONCURRENCY;
use super::{HelmBackend, delegated, fields, marks, protection, volumes};
use crate::{BackendError, Drift, Placement, Redactor};

struct Check<'a> {
    backend: &'a HelmBackend,
    package: &'a str,
    placement: &'a Placement,
    release: Release,
    correct: bool,
}

pub(super) async fn check(
    backend: &HelmBackend,
    package: &str,
    placement: &Placement,
    correct: bool,
) -> Result<Vec<Drift>, BackendError> {
    let last = backend.records.heads(placement).await?.pop();
    let Some(last) = last.filter(|last| {
        last.status == ReleaseStatus::Deployed && marks::foreign(last, package).is_none()
    }) else {
        return Ok(Vec::new());
    };
    // A client-side patch of a custom resource does not look at the live object.
    let release = Release {
        apply_method: ApplyMethod::ServerSide,
        ..backend.records.release(&last).await?
    };
    let objects = backend.records.parse(placement, &release.manifest).await?;
    let check = Check {
        backend,
        package,
        placement,
        release,
        correct,
    };
    let checks: Vec<_> = objects
        .into_iter()
        .map(|(id, object)| check.object(id, object))
        .collect();
    let found: Vec<_> = stream::iter(checks)
        .buffered(CONCURRENCY)
        .try_collect()
        .await?;
    Ok(found.into_iter().flatten().collect())
}

impl Check<'_> {
    async fn object(&self, id: ObjectId, object: Value) -> Result<Option<Drift>, BackendError> {
        let (helm, mut wanted) = (&self.backend.helm, self.release.as_applied(object));
        let live = match helm.live(&self.release, &wanted).await {
            Err(ApplyError::NoKind { .. }) => None,
            live => live.map_err(|error| problem(self.placement, error.into()))?,
        };
        if self.is_exempt(&id, &wanted, live.as_ref()) {
            return Ok(None);
        }
        let mut drift = Drift {
            object: id.to_string(),
            ..Drift::default()
        };
        if let Some(live) = &live {
            drop_placeholders(&mut wanted, live);
            volumes::accept_retention(&mut wanted, live);
            let write = ObjectWrite::new(&self.release, &id, &wanted, Some(&wanted));
            if delegated::is_autoscaled(&self.backend.records, write, live).await?
                && let Some(Value::Object(spec)) = wanted.get_mut("spec")
            {
                spec.insert("replicas".to_owned(), live["spec"]["replicas"].clone());
            }
            drift.fields = self.fields(&wanted, live).await?;
            if drift.fields.is_empty() {
                return Ok(None);
            }
            volumes::retain_when_shrinking(&mut wanted, live);
        }
        if self.correct {
            let mut secrets = Redactor::default();
            marks::add_secrets(&mut secrets, &self.release);
            drift.failure = match &live {
                Some(live) if marks::holder(live).is_none() => Some(
                    "it was replaced by an object without Helm's ownership annotations".to_owned(),
                ),
                live => helm
                    .reapply(&self.release, &wanted, live.as_ref())
                    .await
                    .err()
                    .map(|error| secrets.redact(&chain(&error))),
            };
        }
        Ok(Some(drift))
    }

    fn is_exempt(&self, id: &ObjectId, wanted: &Value, live: Option<&Value>) -> bool {
        let is_ignored =
            |object: &Value| object["metadata"]["annotations"][keys::DRIFT] == "ignore";
        let Some(live) = live else {
            // Finished Jobs and Pods are cleaned up, and must not run again.
            return is_ignored(wanted) || id.is(("batch", "Job")) || id.is(("", "Pod"));
        };
        is_ignored(wanted)
            || is_ignored(live)
            || live["metadata"]["deletionTimestamp"].is_string()
            || marks::holder(live).is_some_and(|holder| holder != *self.placement)
            || protection::crd_owner(live).is_some_and(|owner| owner != self.package)
    }

    async fn fields(&self, wanted: &Value, live: &Value) -> Result<Vec<String>, BackendError> {
        let mut changes = fields::unmet(live, wanted);
        if !changes.is_empty()
            || super::live::items(&live["metadata"]["managedFields"])
                .any(|entry| entry["manager"] != "helm" && entry["subresource"].is_null())
        {
            match self.backend.helm.dry_run(&self.release, wanted, None).await {
                Ok(after) => changes = fields::changed(live, &after, wanted, wanted),
                Err(error) if error.is_transient() => {
                    return Err(problem(self.placement, error.into()));
                }
                // The fields cannot be restored, which does not make them match.
                Err(_) => {}
            }
        }
        Ok(changes.into_iter().map(|change| change.path).collect())
    }
}

/// Removes what a chart leaves empty and a controller has filled in, such as a CA bundle or aggregated rules.
fn drop_placeholders(wanted: &mut Value, live: &Value) {
    match wanted {
        Value::Object(fields) => {
            let is_aggregated = fields.contains_key("aggregationRule");
            fields.retain(|key, value| {
                drop_placeholders(value, &live[key]);
                let is_placeholder = value.is_null()
                    || *value == ""
                    || (is_aggregated && key == "rules")
                    || (key == "caBundle" && *value == "Cg==");
                !is_placeholder || live[key].is_null() || *value == live[key]
            });
        }
        Value::Array(items) => {
            for (index, item) in items.iter_mut().enumerate() {
                drop_placeholders(item, &live[index]);
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn filled_placeholders_are_left_to_their_controllers() {
        let mut wanted = json!({"aggregationRule": {}, "rules": [], "ingress": [], "hooks": [{"caBundle": "Cg==", "key": "", "same": ""}]});
        super::drop_placeholders(
            &mut wanted,
            &json!({"rules": [1], "ingress": [1], "hooks": [{"caBundle": "a", "key": "b", "same": ""}]}),
        );
        assert_eq!(
            wanted,
            json!({"aggregationRule": {}, "ingress": [], "hooks": [{"same": ""}]})
        );
    }
}
