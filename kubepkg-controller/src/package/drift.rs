//! Checks a package for drift once per resync interval, and keeps its `Drifted` condition.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;
use kubepkg_api::condition::{self, Status};
use kubepkg_api::settings::DriftPolicy;
use kubepkg_api::{DriftReason, Phase, chain, keys};
use kubepkg_backend::Feature;
use tokio::time::Instant;

use super::Context;
use super::events::Notice;
use super::state::{ClusterState, note};
use super::status::{shorten, whole_seconds};

/// A change of these brings a check forward: the policy, suspension and the `requested-at` annotation.
type Triggers = (Option<DriftPolicy>, bool, Option<String>);

/// When each package was last checked, or first seen.
#[derive(Default)]
pub(super) struct Checks(Mutex<BTreeMap<String, (Instant, Triggers)>>);

impl Checks {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, (Instant, Triggers)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn forget(&self, package: &str) {
        self.lock().remove(package);
    }
}

fn take_turn(ctx: &Context, state: &ClusterState) -> bool {
    let (package, settings) = (&state.observed.package, &state.inputs.settings);
    let triggers = (
        settings.drift_policy,
        settings.suspend,
        package.annotations().get(keys::REQUESTED_AT).cloned(),
    );
    let mut checks = ctx.drift_checks.lock();
    let last = checks
        .entry(package.name_any())
        .or_insert_with(|| (Instant::now(), Triggers::default()));
    let is_due = last.1 != triggers || last.0.elapsed() >= ctx.settings.recheck;
    if is_due {
        *last = (Instant::now(), triggers);
    }
    is_due
}

/// Brings the `Drifted` condition up to date, if a check is due.
pub(super) async fn update(ctx: &Context, state: &ClusterState, conditions: &mut Vec<Condition>) {
    let (o, settings) = (&state.observed, &state.inputs.settings);
    let is_applied = o
        .latest()
        .is_some_and(|latest| latest.phase == Phase::Applied)
        && o.package.metadata.deletion_timestamp.is_none();
    let is_ours = state
        .note(state.newest(), note::BACKEND)
        .is_none_or(|backend| backend == ctx.backend.name());
    let is_due = is_applied
        && is_ours
        && (take_turn(ctx, state) || condition::is_true(conditions, keys::DRIFTED));
    if settings.drift_policy == Some(DriftPolicy::Ignore) || !ctx.backend.supports(Feature::Drift) {
        condition::remove(conditions, keys::DRIFTED);
        return;
    }
    let generation = o.package.metadata.generation.unwrap_or_default();
    let found = if is_due && !settings.suspend {
        check(ctx, state).await
    } else {
        None
    };
    let Some((reason, message)) = found.filter(|(reason, _)| {
        *reason != DriftReason::NoDrift || condition::find(conditions, keys::DRIFTED).is_some()
    }) else {
        return;
    };
    let note = shorten(&state.inputs.secrets.redact(&message));
    let status = if reason == DriftReason::DriftCheckFailed {
        Status::Unknown
    } else {
        reason.status().into()
    };
    let is_news = condition::set(
        conditions,
        keys::DRIFTED,
        status,
        reason.as_str(),
        &note,
        generation,
        whole_seconds(o.now),
    );
    if reason == DriftReason::DriftCorrected || (is_news && reason != DriftReason::NoDrift) {
        ctx.publish(
            &o.package,
            &Notice {
                warning: true,
                reason: reason.as_str(),
                action: "CheckDrift",
                note,
            },
        )
        .await;
    }
}

/// `None` after a transient error, which leaves the condition as it is.
async fn check(ctx: &Context, state: &ClusterState) -> Option<(DriftReason, String)> {
    let (o, correct) = (
        &state.observed,
        state.inputs.settings.drift_policy == Some(DriftPolicy::Correct),
    );
    let (package, mut found) = (o.package.name_any(), Vec::new());
    for component in &o.latest()?.components {
        match ctx
            .backend
            .drift(if correct {
                kubepkg_backend::v2::DriftRequest::correct(&package, &component.placement)
            } else {
                kubepkg_backend::v2::DriftRequest::check(&package, &component.placement)
            })
            .await
        {
            Ok(drift) => found.extend(drift),
            Err(error) if error.is_transient() => {
                tracing::warn!(
                    package,
                    error = state.inputs.secrets.redact(&chain(&error)),
                    "failed to check for drift"
                );
                return None;
            }
            Err(error) => return Some((DriftReason::DriftCheckFailed, chain(&error))),
        }
    }
    if found.is_empty() {
        return Some((
            DriftReason::NoDrift,
            "all objects match their releases".to_owned(),
        ));
    }
    let is_corrected = correct && found.iter().all(|drift| drift.failure.is_none());
    found.retain(|drift| is_corrected || !correct || drift.failure.is_some());
    let objects: Vec<_> = found.iter().map(ToString::to_string).collect();
    Some((
        if is_corrected {
            DriftReason::DriftCorrected
        } else {
            DriftReason::DriftDetected
        },
        objects.join("; "),
    ))
}
