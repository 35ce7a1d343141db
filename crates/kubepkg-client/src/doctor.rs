//! Checks a cluster for what needs a person: the operator, versions, repositories, expiry and stuck packages.

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::coordination::v1::Lease;
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};
use kubepkg_api::v1::{Package, Repository};
use kubepkg_api::{OperatorProfile, PackageReason, condition, keys};
use kubepkg_repo::Expiry;
use serde::Serialize;

use crate::cluster::Cluster;
use crate::error::ClientError;
use crate::goal::{is_ready, ready, reason, said};

/// How long a Lease may go without renewal, and a new object without a status.
const SILENCE: SignedDuration = SignedDuration::from_mins(1);
/// How long a package may progress or be removed before it counts as stuck; more than the default timeout.
const PATIENCE: SignedDuration = SignedDuration::from_mins(15);

/// How bad a [`Check`] is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Severity {
    /// Nothing needs doing.
    Ok,
    /// It works, but may not for long, or it could not be checked.
    Warning,
    /// It does not work.
    Error,
}

/// One result of [`Cluster::diagnose`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Check {
    /// `operator`, `version`, `repository` or `package`.
    pub subject: &'static str,
    /// The Repository or Package; empty for a summary.
    pub name: String,
    /// How bad it is.
    pub severity: Severity,
    /// What was found.
    pub message: String,
}

fn check(subject: &'static str, name: &str, (severity, message): (Severity, String)) -> Check {
    Check {
        subject,
        name: name.to_owned(),
        severity,
        message,
    }
}

impl Cluster {
    /// Checks the cluster from the statuses of its objects. `version` is that of the calling program.
    ///
    /// # Errors
    /// [`ClientError::Request`].
    pub async fn diagnose(&self, version: &str) -> Result<Vec<Check>, ClientError> {
        let packages = self.list::<Package>(ListParams::default()).await?;
        let repositories = self.list::<Repository>(ListParams::default()).await?;
        let leases = Api::<Lease>::all(self.client())
            .list(&ListParams::default())
            .await;
        let suffix = format!(".{}", self.group());
        let mut leases = leases.map(|list| list.items).unwrap_or_default();
        leases.retain(|lease| lease.name_any().ends_with(&suffix));
        let (profile, now) = (self.profile().await, Timestamp::now());
        let mut checks = vec![
            check("operator", "", operator(&leases, &profile, now)),
            check("version", "", versions(&profile.version, version)),
        ];
        for (name, object) in &repositories.objects {
            checks.push(check("repository", name, repository(object, now)));
        }
        let all = packages.objects.iter();
        checks.extend(
            all.filter_map(|(name, object)| Some(check("package", name, package(object, now)?))),
        );
        for (subject, warnings) in [
            ("repository", repositories.warnings),
            ("package", packages.warnings),
        ] {
            checks.extend(
                warnings
                    .into_iter()
                    .map(|text| check(subject, "", (Severity::Error, text))),
            );
        }
        let ready = packages
            .objects
            .values()
            .filter(|package| is_ready(package))
            .count();
        let summary = format!("{ready} of {} are ready", packages.objects.len());
        checks.push(check("package", "", (Severity::Ok, summary)));
        Ok(checks)
    }
}

fn operator(leases: &[Lease], profile: &OperatorProfile, now: Timestamp) -> (Severity, String) {
    let renewed = |lease: &Lease| Some(lease.spec.as_ref()?.renew_time.as_ref()?.0);
    let Some(lease) = leases.iter().max_by_key(|lease| renewed(lease)) else {
        let message =
            "no Lease shows whether it runs; it has no --leader-elect, or you may not list Leases";
        return (Severity::Warning, message.to_owned());
    };
    let namespace = lease.namespace().unwrap_or_default();
    let holder = lease
        .spec
        .as_ref()
        .and_then(|spec| spec.holder_identity.as_deref());
    match holder
        .and_then(|holder| holder.split('_').next())
        .filter(|pod| !pod.is_empty())
    {
        Some(pod) if renewed(lease).is_some_and(|at| now.duration_since(at) < SILENCE) => (
            Severity::Ok,
            format!(
                "{namespace}/{pod} leads, with the {} backend",
                profile.backend
            ),
        ),
        _ => (
            Severity::Error,
            format!("no replica leads; look at the pods in namespace {namespace}"),
        ),
    }
}

fn versions(operator: &str, own: &str) -> (Severity, String) {
    match operator {
        "" => (Severity::Warning, "the operator has published no version; it is older than this program, or has never run".to_owned()),
        same if same == own => (Severity::Ok, format!("the operator and this program are {own}")),
        other => (Severity::Warning, format!("the operator is {other} and this program is {own}; plans may differ from what the operator does")),
    }
}

fn repository(repository: &Repository, now: Timestamp) -> (Severity, String) {
    let status = repository.status.clone().unwrap_or_default();
    let is_expired = [&status.index_expires, &status.root_expires]
        .into_iter()
        .flatten()
        .any(|at| at.0 <= now);
    match (
        condition::find(&status.conditions, keys::READY),
        Expiry::of_status(&status, now),
    ) {
        (_, Some(expiry)) if is_expired => (Severity::Error, expiry.to_string()),
        (None, _) => unseen(&repository.metadata, now),
        (Some(ready), _) if ready.status != "True" => (Severity::Error, said(ready)),
        (_, Some(expiry)) => (Severity::Warning, expiry.to_string()),
        (_, None) => (
            Severity::Ok,
            format!("packages offered: {}", status.packages),
        ),
    }
}

fn unseen(object: &kube::core::ObjectMeta, now: Timestamp) -> (Severity, String) {
    let is_new = object
        .creation_timestamp
        .as_ref()
        .is_some_and(|at| now.duration_since(at.0) < SILENCE);
    let severity = if is_new {
        Severity::Warning
    } else {
        Severity::Error
    };
    (severity, "the operator has not reported on it".to_owned())
}

/// `None` for a package that is fine, or still within its time.
fn package(package: &Package, now: Timestamp) -> Option<(Severity, String)> {
    let is_late = |since: Timestamp| now.duration_since(since) > PATIENCE;
    let Some(condition) = ready(package) else {
        return Some(unseen(&package.metadata, now));
    };
    if let Some(deleted) = &package.metadata.deletion_timestamp {
        let message = format!("being removed since {}: {}", deleted.0, condition.message);
        return is_late(deleted.0).then_some((Severity::Error, message));
    }
    if condition.status != "True" {
        let is_moving = reason(package) == Some(PackageReason::Progressing);
        let severity = if reason(package) == Some(PackageReason::Gated) {
            Severity::Warning
        } else {
            Severity::Error
        };
        return (!is_moving || is_late(condition.last_transition_time.0))
            .then(|| (severity, said(condition)));
    }
    let conditions = &package.status.as_ref()?.conditions;
    let found = |name, status: &str| {
        condition::find(conditions, name).filter(|found| found.status == status)
    };
    let unhealthy = found(keys::HEALTHY, "False").map(|found| (Severity::Error, said(found)));
    let notable = [keys::SUSPENDED, keys::DRIFTED, keys::PLAN_FAILED]
        .into_iter()
        .find_map(|name| found(name, "True"));
    unhealthy.or(notable.map(|found| (Severity::Warning, said(found))))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::Severity::{Error, Ok, Warning};
    use super::*;

    const NOW: &str = "2026-01-01T12:00:00Z";

    fn condition(name: &str, status: &str, reason: &str, since: &str) -> Value {
        json!({"type": name, "status": status, "reason": reason, "message": "m", "observedGeneration": 1, "lastTransitionTime": format!("2026-01-01T{since}:00Z")})
    }

    fn object<K: serde::de::DeserializeOwned>(status: &Value) -> K {
        let metadata =
            json!({"name": "a", "generation": 1, "creationTimestamp": "2026-01-01T00:00:00Z"});
        serde_json::from_value(
            json!({"metadata": metadata, "spec": {"url": "u"}, "status": status}),
        )
        .unwrap()
    }

    #[test]
    fn a_package_is_stuck_when_it_fails_or_progresses_for_too_long() {
        let ready = condition("Ready", "True", "ReconciliationSucceeded", "01:00");
        for (conditions, expected) in [
            (json!([]), Some(Error)),
            (json!([ready]), None),
            (
                json!([condition("Ready", "False", "Progressing", "11:50")]),
                None,
            ),
            (
                json!([condition("Ready", "False", "Progressing", "11:40")]),
                Some(Error),
            ),
            (
                json!([condition("Ready", "False", "UpgradeFailed", "11:59")]),
                Some(Error),
            ),
            (
                json!([ready, condition("Healthy", "False", "Unavailable", "11:59")]),
                Some(Error),
            ),
            (
                json!([ready, condition("Drifted", "True", "Drifted", "11:59")]),
                Some(Warning),
            ),
        ] {
            let found = package(
                &object(&json!({"conditions": conditions})),
                NOW.parse().unwrap(),
            );
            assert_eq!(
                found.map(|(severity, _)| severity),
                expected,
                "{conditions}"
            );
        }
    }

    #[test]
    fn an_index_warns_before_it_expires_and_fails_afterwards() {
        for (expires, expected) in [
            ("2027-01-01", Ok),
            ("2026-01-03", Warning),
            ("2025-12-31", Error),
        ] {
            let status = json!({"conditions": [condition("Ready", "True", "IndexLoaded", "01:00")], "indexExpires": format!("{expires}T00:00:00Z")});
            assert_eq!(
                repository(&object(&status), NOW.parse().unwrap()).0,
                expected,
                "{expires}"
            );
        }
    }

    #[test]
    fn the_operator_runs_while_its_lease_is_held_and_renewed() {
        for (holder, renewed, expected) in [
            ("pod_1_2", "11:59:50", Ok),
            ("pod_1_2", "11:50:00", Error),
            ("", "11:59:50", Error),
        ] {
            let spec = json!({"holderIdentity": holder, "renewTime": format!("2026-01-01T{renewed}.000000Z")});
            let lease = serde_json::from_value(json!({"metadata": {}, "spec": spec})).unwrap();
            assert_eq!(
                operator(&[lease], &OperatorProfile::default(), NOW.parse().unwrap()).0,
                expected
            );
        }
    }
}
