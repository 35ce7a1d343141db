//! Checks a component's `readyWhen` conditions and `healthCheckExprs` against live objects, for any backend.

use kube::api::{Api, DynamicObject};
use kube::core::GroupVersionKind;
use kube::discovery::{Scope, pinned_kind};
use kubepkg_api::{HealthCheckExpr, Install, ReadyWhen, chain};
use kubepkg_backend::Placement;
use serde_json::Value;

use super::cel::{self, CelError};
use super::checks::expressions;
use super::context::Context;
use super::state::Unhealthy;

impl Unhealthy {
    fn about(self, object: &str) -> Self {
        match self {
            Self::Waiting(why) => Self::Waiting(format!("{object} ({why})")),
            Self::Failed(why) => Self::Failed(format!("{object} ({why})")),
        }
    }
}

/// Runs every check. A failure is reported in preference to anything that is still awaited.
pub(super) async fn check(
    ctx: &Context,
    placement: &Placement,
    install: &Install,
) -> Result<(), Unhealthy> {
    let namespace = |given: &str| {
        if given.is_empty() {
            placement.namespace.clone()
        } else {
            given.to_owned()
        }
    };
    let mut health = Ok(());
    for rule in &install.ready_when {
        let (object, live) = read(
            ctx,
            &rule.api_version,
            &rule.kind,
            &namespace(&rule.namespace),
            &rule.name,
        )
        .await;
        health = health.and(
            live.and_then(|live| condition(rule, &live))
                .map_err(|why| why.about(&object)),
        );
    }
    if install.health_check_exprs.is_empty() {
        return health;
    }
    let rendered = ctx
        .backend
        .objects(kubepkg_backend::v2::ReleaseRequest::new("", placement))
        .await
        .map_err(|error| {
            let verdict = if error.is_transient() {
                Unhealthy::Waiting
            } else {
                Unhealthy::Failed
            };
            verdict(chain(&error)).about("healthCheckExprs")
        })?;
    for rule in &install.health_check_exprs {
        for manifest in rendered.iter().filter(|manifest| applies(rule, manifest)) {
            let text = |key: &str| manifest["metadata"][key].as_str().unwrap_or_default();
            let (object, live) = read(
                ctx,
                &rule.api_version,
                &rule.kind,
                &namespace(text("namespace")),
                text("name"),
            )
            .await;
            match live
                .and_then(|live| evaluate(rule, &live))
                .map_err(|why| why.about(&object))
            {
                failed @ Err(Unhealthy::Failed(_)) => return failed,
                verdict => health = health.and(verdict),
            }
        }
    }
    health
}

fn group_and_version(api_version: &str) -> (&str, &str) {
    api_version.split_once('/').unwrap_or(("", api_version))
}

/// A rule covers its kind in every version, so that a chart cannot escape it by moving to another one.
fn applies(rule: &HealthCheckExpr, manifest: &Value) -> bool {
    let (group, _) = group_and_version(manifest["apiVersion"].as_str().unwrap_or_default());
    manifest["kind"] == rule.kind && group == group_and_version(&rule.api_version).0
}

/// The name of an object for messages, and the live object.
async fn read(
    ctx: &Context,
    api_version: &str,
    kind: &str,
    namespace: &str,
    name: &str,
) -> (String, Result<Value, Unhealthy>) {
    let waiting = |why: &str| Err(Unhealthy::Waiting(why.to_owned()));
    let unscoped = format!("{kind} {name}");
    if [namespace, name]
        .iter()
        .any(|part| part.contains(['/', '?', '%', '#']))
    {
        return (
            unscoped,
            Err(Unhealthy::Failed("invalid name or namespace".to_owned())),
        );
    }
    let (group, version) = group_and_version(api_version);
    let client = ctx.client.clone();
    let (object, api) =
        match pinned_kind(&client, &GroupVersionKind::gvk(group, version, kind)).await {
            Ok((resource, served)) if served.scope == Scope::Cluster => {
                (unscoped, Api::<DynamicObject>::all_with(client, &resource))
            }
            Ok((resource, _)) => (
                format!("{kind} {namespace}/{name}"),
                Api::namespaced_with(client, namespace, &resource),
            ),
            Err(kube::Error::Api(status)) if status.code != 404 => {
                return (unscoped, waiting(&status.message));
            }
            Err(kube::Error::Api(_) | kube::Error::Discovery(_)) => {
                return (unscoped, waiting("its kind is not served yet"));
            }
            Err(error) => return (unscoped, waiting(&chain(&error))),
        };
    let live = match api.get_opt(name).await {
        Ok(Some(live)) => Ok(serde_json::to_value(live).unwrap_or_default()),
        Ok(None) => waiting("not created yet"),
        Err(error) => waiting(&chain(&error)),
    };
    (object, live)
}

/// Rejects a status or condition that describes an older generation of the object.
fn require_current(status: &Value, live: &Value) -> Result<(), Unhealthy> {
    match (
        status["observedGeneration"].as_i64(),
        live["metadata"]["generation"].as_i64(),
    ) {
        (Some(observed), Some(generation)) if (1..generation).contains(&observed) => Err(
            Unhealthy::Waiting(format!("generation {generation} is not observed yet")),
        ),
        _ => Ok(()),
    }
}

fn condition(rule: &ReadyWhen, live: &Value) -> Result<(), Unhealthy> {
    let (name, wanted) = (&rule.condition, rule.wanted_status());
    require_current(&live["status"], live)?;
    let mut conditions = live["status"]["conditions"]
        .as_array()
        .into_iter()
        .flatten();
    let found = conditions.find(|condition| condition["type"] == *name);
    let found =
        found.ok_or_else(|| Unhealthy::Waiting(format!("condition {name} is not reported yet")))?;
    require_current(found, live)?;
    let status = found["status"].as_str().unwrap_or("Unknown");
    if status == wanted {
        return Ok(());
    }
    let summary = format!("condition {name} is {status}, expected {wanted}");
    let parts = [
        Some(summary.as_str()),
        found["reason"].as_str(),
        found["message"].as_str(),
    ];
    let parts: Vec<_> = parts
        .into_iter()
        .flatten()
        .filter(|part| !part.is_empty())
        .collect();
    Err(Unhealthy::Waiting(parts.join(": ")))
}

fn evaluate(rule: &HealthCheckExpr, live: &Value) -> Result<(), Unhealthy> {
    require_current(&live["status"], live)?;
    for (field, source) in expressions(rule) {
        let (fatal, why) = match cel::evaluate(source, live) {
            Ok(result) if result == (field == "current") => continue,
            Ok(result) => (field == "failed", format!("is {result}")),
            Err(error) => (error == CelError::TooCostly, error.to_string()),
        };
        let verdict = if fatal {
            Unhealthy::Failed
        } else {
            Unhealthy::Waiting
        };
        return Err(verdict(format!("{field} expression `{source}` {why}")));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn evaluates_failed_then_in_progress_then_current() {
        let rule = HealthCheckExpr {
            failed: "f".into(),
            in_progress: "p".into(),
            current: "c".into(),
            ..HealthCheckExpr::default()
        };
        let waiting = |why: &str| Err(Unhealthy::Waiting(why.into()));
        for (live, expected) in [
            (
                json!({"f": true, "p": true, "c": true}),
                Err(Unhealthy::Failed("failed expression `f` is true".into())),
            ),
            (
                json!({"f": false, "p": true, "c": true}),
                waiting("inProgress expression `p` is true"),
            ),
            (
                json!({"f": false, "p": false, "c": false}),
                waiting("current expression `c` is false"),
            ),
            (json!({"f": false, "p": false, "c": true}), Ok(())),
            (
                json!({}),
                waiting("failed expression `f` reads f, which is not set"),
            ),
        ] {
            assert_eq!(evaluate(&rule, &live), expected);
        }
    }

    #[test]
    fn a_condition_of_an_older_generation_does_not_count() {
        let rule = ReadyWhen {
            condition: "Degraded".into(),
            status: "False".into(),
            ..ReadyWhen::default()
        };
        let live = |observed: i64| {
            json!({"metadata": {"generation": 2},
            "status": {"conditions": [{"type": "Degraded", "status": "False", "observedGeneration": observed}]}})
        };
        assert_eq!(condition(&rule, &live(2)), Ok(()));
        assert_eq!(
            condition(&rule, &live(1)),
            Err(Unhealthy::Waiting(
                "generation 2 is not observed yet".into()
            ))
        );
    }
}
