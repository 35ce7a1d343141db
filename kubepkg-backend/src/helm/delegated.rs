//! The fields that a chart leaves to controllers: injected certificates, aggregated rules and autoscaled replica counts.
//!
//! A write repeats their live values. Omitting a field would delete it wherever the release is its only owner.

use k8s_openapi::api::autoscaling::v2::HorizontalPodAutoscaler;
use kube::api::{Api, ListParams};
use kubepkg_helm::ObjectWrite;
use serde_json::{Value, json};

use super::live::items;
use super::outcome::request_failed;
use super::protection::{self, CRD, GATES, STATEFUL_SET};
use super::records::Records;
use super::{marks, volumes};
use crate::{BackendError, Placement, Rollout};

fn is_placeholder(value: &Value) -> bool {
    value.is_null() || *value == "" || *value == "Cg=="
}

/// Whether a write can depend on the live object, which then has to be read.
pub(super) fn may_apply(write: ObjectWrite<'_>) -> bool {
    let ObjectWrite { id, wanted, .. } = write;
    protection::is_any(id, &[("apps", "Deployment"), STATEFUL_SET])
        || protection::is_any(id, &GATES)
        || wanted["spec"]["replicas"].is_number()
        || wanted["aggregationRule"].is_object()
        || (id.is(CRD) && wanted["spec"]["conversion"]["webhook"].is_object())
        || (id.is(("", "Secret"))
            && wanted["data"]
                .as_object()
                .is_some_and(|data| data.values().any(is_placeholder)))
}

/// What to write over `live`.
pub(super) async fn adjusted(
    records: &Records,
    rollout: &Rollout,
    write: ObjectWrite<'_>,
    live: &Value,
) -> Result<Value, BackendError> {
    let mut wanted = write.wanted.clone();
    if !may_apply(write) {
        return Ok(wanted);
    }
    keep_injected(&mut wanted, write.original, live, false);
    if write.id.is(("", "Secret"))
        && let Some(data) = wanted.get_mut("data")
    {
        keep_injected(data, &write.original["data"], &live["data"], true);
    }
    if wanted["aggregationRule"].is_object()
        && let Some(rules) = wanted.get_mut("rules")
    {
        rules.clone_from(&live["rules"]);
    }
    if is_autoscaled(records, write, live).await?
        && let Some(Value::Object(spec)) = wanted.get_mut("spec")
    {
        spec.insert("replicas".to_owned(), live["spec"]["replicas"].clone());
    }
    if rollout.keep_volumes {
        volumes::retain_when_shrinking(&mut wanted, live);
    }
    Ok(wanted)
}

/// Fills placeholders with what someone else has written: those of `caBundle`, or of `any_key`.
fn keep_injected(wanted: &mut Value, original: &Value, live: &Value, any_key: bool) {
    match wanted {
        Value::Object(fields) => {
            for (key, value) in fields {
                let is_injected = live[key].is_string() && live[key] != original[key];
                if (any_key || key == "caBundle") && is_placeholder(value) && is_injected {
                    value.clone_from(&live[key]);
                } else {
                    keep_injected(value, &original[key], &live[key], any_key);
                }
            }
        }
        Value::Array(list) => {
            for item in list {
                let [original, live] = [original, live].map(|list| {
                    items(list)
                        .find(|other| other["name"] == item["name"])
                        .unwrap_or(&Value::Null)
                });
                keep_injected(item, original, live, any_key);
            }
        }
        _ => {}
    }
}

/// Whether a write would change a replica count that a controller sets. `kubectl scale` is no controller.
pub(super) async fn is_autoscaled(
    records: &Records,
    write: ObjectWrite<'_>,
    live: &Value,
) -> Result<bool, BackendError> {
    let ObjectWrite { id, release, .. } = write;
    let [wanted, original, current] =
        [write.wanted, write.original, live].map(|object| object["spec"]["replicas"].as_u64());
    // Zero switches an autoscaler off, so a chart's change to or from it is deliberate.
    let switches =
        wanted != original && (wanted == Some(0) || (original, current) == (Some(0), Some(0)));
    if current.is_none()
        || wanted == current
        || switches
        || (wanted.is_none() && !volumes::has_applied_replicas(live))
    {
        return Ok(false);
    }
    let placement = Placement {
        namespace: release.namespace.clone(),
        release: release.name.clone(),
    };
    let rendered = records.parse(&placement, &release.manifest).await?;
    let targets_it = |scaler: &Value| {
        let target = &scaler["spec"]["scaleTargetRef"];
        target["name"] == id.name && target["kind"].as_str().unwrap_or("Deployment") == id.kind
    };
    if rendered
        .iter()
        .any(|(other, scaler)| other.namespace == id.namespace && targets_it(scaler))
    {
        return Ok(true);
    }
    if !id.namespace.is_empty() {
        let api = Api::<HorizontalPodAutoscaler>::namespaced(
            records.cluster().client().clone(),
            &id.namespace,
        );
        let scalers = api.list(&ListParams::default()).await.map_err(|error| {
            request_failed(format!("looking for an autoscaler of {id}"), &error)
        })?;
        if let Some(scaler) = scalers.iter().map(|scaler| json!(scaler)).find(targets_it) {
            // The release's own is no longer rendered, and is about to be pruned.
            return Ok(marks::holder(&scaler) != Some(placement));
        }
    }
    Ok(wanted == original
        && items(&live["metadata"]["managedFields"]).any(|entry| {
            entry["subresource"] == "scale"
                && entry["manager"]
                    .as_str()
                    .is_some_and(|name| !name.starts_with("kubectl"))
        }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_bundle_that_someone_else_wrote_fills_a_placeholder() {
        let hook = |name, bundle| json!({"name": name, "clientConfig": {"caBundle": bundle}});
        let original = json!([
            hook("injected", "Cg=="),
            hook("cleared", "b2xk"),
            hook("set", "")
        ]);
        let live = json!([
            hook("injected", "YWJj"),
            hook("cleared", "b2xk"),
            hook("set", "YWJj")
        ]);
        let mut wanted = json!([
            hook("new", ""),
            hook("injected", "Cg=="),
            hook("cleared", ""),
            hook("set", "bmV3")
        ]);
        keep_injected(&mut wanted, &original, &live, false);
        assert_eq!(
            wanted,
            json!([
                hook("new", ""),
                hook("injected", "YWJj"),
                hook("cleared", ""),
                hook("set", "bmV3")
            ])
        );
    }
}
