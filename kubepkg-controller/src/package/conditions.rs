//! The conditions of a Package besides Ready, computed from its state.

use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kubepkg_api::condition::{self, Status};
use kubepkg_api::reason::HealthReason;
use kubepkg_api::v1::DriftPolicy;
use kubepkg_api::{DriftReason, PackageReason, Phase, keys};
use kubepkg_backend::{Feature, Placement};
use kubepkg_plan::intent::{Intent, Stage};

use super::report::{shorten, whole_seconds};
use super::revision::RecordedComponent;
use super::state::{Drifted, State, WorkloadHealth};

/// How long a workload may lack pods, and a revision be over, before that counts. Watches lag by less.
pub(super) const HEALTH_GRACE: Duration = Duration::from_secs(3);

pub(super) fn set(
    s: &State,
    all: &mut Vec<Condition>,
    type_: &str,
    status: Status,
    reason: &str,
    message: &str,
) {
    let generation = s.package.metadata.generation.unwrap_or_default();
    condition::set(
        all,
        type_,
        status,
        reason,
        &shorten(message),
        generation,
        whole_seconds(s.now),
    );
}

/// Sets a condition that is present only while it is true.
pub(super) fn set_while(
    s: &State,
    all: &mut Vec<Condition>,
    type_: &str,
    holds: Option<(&str, &str)>,
) {
    match holds {
        Some((reason, message)) => set(s, all, type_, true.into(), reason, message),
        None => drop(condition::remove(all, type_)),
    }
}

pub(super) fn refuse_rollback(s: &State, all: &mut Vec<Condition>, why: &str) {
    set(
        s,
        all,
        keys::ROLLBACK_REFUSED,
        true.into(),
        PackageReason::RollbackFailed.as_str(),
        why,
    );
}

pub(super) fn update(s: &State, all: &mut Vec<Condition>) {
    let suspended = s
        .package
        .spec
        .suspend
        .then_some((keys::SUSPENDED, "spec.suspend is true"));
    set_while(s, all, keys::SUSPENDED, suspended);

    let ended = Intent::of(&s.package).filter(|intent| !intent.is_active());
    let reason = |intent: &Intent| {
        if intent.stage == Stage::Undone {
            "Undone"
        } else {
            "NotUndone"
        }
    };
    set_while(
        s,
        all,
        keys::PLAN_FAILED,
        ended
            .as_ref()
            .map(|intent| (reason(intent), intent.message.as_str())),
    );

    let protections = [
        (Feature::KeepVolumes, "keep volumes that an upgrade drops"),
        (Feature::CrdCheck, "check changes of CRDs"),
    ];
    let lacking: Vec<_> = protections
        .iter()
        .filter(|(feature, _)| !s.operator.supports(*feature))
        .map(|(_, what)| *what)
        .collect();
    let message = format!(
        "the {} backend cannot {}",
        s.operator.backend,
        lacking.join(" or ")
    );
    let has_releases = s
        .latest()
        .is_some_and(|latest| !latest.components.is_empty());
    set_while(
        s,
        all,
        keys::UNPROTECTED,
        (has_releases && !lacking.is_empty()).then_some(("BackendLimits", &message)),
    );

    // A refusal stays visible until the package changes, so that whoever asked can see it.
    let reported = s
        .package
        .status
        .as_ref()
        .and_then(|status| status.history.first());
    let has_new_revision =
        reported.is_some_and(|newest| u64::try_from(newest.revision) != Ok(s.newest()));
    let is_old = |refusal: &Condition| {
        refusal.observed_generation != s.package.metadata.generation || has_new_revision
    };
    all.retain(|found| found.type_ != keys::ROLLBACK_REFUSED || !is_old(found));

    if s.package.spec.drift_policy == Some(DriftPolicy::Ignore)
        || !s.operator.supports(Feature::Drift)
    {
        condition::remove(all, keys::DRIFTED);
    } else if let Some((reason, message)) = drift(s).filter(|(reason, _)| {
        *reason != DriftReason::NoDrift || s.condition(keys::DRIFTED).is_some()
    }) {
        let status = if reason == DriftReason::DriftCheckFailed {
            Status::Unknown
        } else {
            reason.status().into()
        };
        set(s, all, keys::DRIFTED, status, reason.as_str(), &message);
    }

    if let Some((reason, message)) = health(s) {
        let status = if reason == HealthReason::HealthUnknown {
            Status::Unknown
        } else {
            reason.status().into()
        };
        set(s, all, keys::HEALTHY, status, reason.as_str(), &message);
    }
}

/// The releases of the applied revision to which another tool has given other content, with the version that runs.
pub(super) fn external_changes(s: &State) -> impl Iterator<Item = (&Placement, &str)> {
    let applied = s.latest().filter(|latest| latest.phase == Phase::Applied);
    let components = applied.into_iter().flat_map(|applied| &applied.components);
    components.filter_map(|component| {
        let release = s
            .answers
            .releases
            .get(&component.placement)?
            .as_ref()
            .ok()?;
        let external = release.external.as_ref()?;
        let restored = external
            .package_revision
            .and_then(|number| s.revision(number));
        let is_same = |other: &RecordedComponent| other.is_same_state(component);
        if restored.is_some_and(|restored| restored.components.iter().any(is_same)) {
            return None;
        }
        let version = restored
            .map(|restored| &restored.version)
            .or(release.version.as_ref());
        Some((
            &component.placement,
            version.unwrap_or(&external.chart_version).as_str(),
        ))
    })
}

/// What is known of drift after this pass; `None` if nothing new is.
pub(super) fn drift(s: &State) -> Option<(DriftReason, String)> {
    let external: Vec<_> = external_changes(s)
        .map(|(at, version)| format!("release {at} was changed by another tool and runs {version}; retry the package to restore it"))
        .collect();
    let is_corrected = s.answers.is_drift_corrected;
    let (reason, message) = match s.answers.drift.as_ref()? {
        _ if !external.is_empty() => (DriftReason::DriftDetected, external.join("; ")),
        Drifted::Unknown => return None,
        Drifted::Failed(why) => (DriftReason::DriftCheckFailed, why.clone()),
        Drifted::Found(found) if found.is_empty() => (
            DriftReason::NoDrift,
            "all objects match their releases".to_owned(),
        ),
        Drifted::Found(found) => {
            let is_complete = is_corrected && found.iter().all(|drift| drift.failure.is_none());
            let named = found
                .iter()
                .filter(|drift| is_complete || !is_corrected || drift.failure.is_some());
            let reason = if is_complete {
                DriftReason::DriftCorrected
            } else {
                DriftReason::DriftDetected
            };
            (
                reason,
                named
                    .map(ToString::to_string)
                    .collect::<Vec<_>>()
                    .join("; "),
            )
        }
    };
    Some((reason, s.secrets.redact(&message)))
}

/// The workloads that have lacked pods for long enough to count.
pub(super) fn failing(s: &State) -> Vec<&str> {
    let Some(WorkloadHealth::Unavailable(workloads)) = &s.answers.workloads else {
        return Vec::new();
    };
    let applied_at = s
        .latest()
        .filter(|latest| latest.is_good())
        .and_then(|latest| latest.finished_at);
    let is_fresh =
        applied_at.is_some_and(|at| s.now.duration_since(at).unsigned_abs() < HEALTH_GRACE);
    let counted = workloads
        .iter()
        .filter(|(_, lasted)| !is_fresh && *lasted >= HEALTH_GRACE);
    counted.map(|(workload, _)| workload.as_str()).collect()
}

fn health(s: &State) -> Option<(HealthReason, String)> {
    let failing = failing(s);
    Some(match s.answers.workloads.as_ref()? {
        // Pods come and go while a revision is applied, and Ready reports on those.
        _ if s.latest()?.is_in_flight() => return None,
        WorkloadHealth::Unwatched => return None,
        WorkloadHealth::Failed(why) => (
            HealthReason::HealthUnknown,
            format!("workloads cannot be watched: {why}"),
        ),
        WorkloadHealth::Unavailable(_) if !failing.is_empty() => {
            (HealthReason::WorkloadUnavailable, failing.join("; "))
        }
        // A restarted operator has not watched them for long yet.
        WorkloadHealth::Unavailable(all)
            if !all.is_empty()
                && s.condition(keys::HEALTHY)
                    .is_some_and(|c| c.status == "False") =>
        {
            return None;
        }
        WorkloadHealth::Unavailable(_) => (
            HealthReason::WorkloadsAvailable,
            "all workloads are available".to_owned(),
        ),
    })
}
