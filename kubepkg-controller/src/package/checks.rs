//! Which checks a component has, and when a package's next check for drift is due.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use kube::ResourceExt as _;
use kubepkg_api::v1::{DriftPolicy, Package};
use kubepkg_api::{HealthCheckExpr, Install, keys};
use tokio::time::Instant;

use super::cel;

pub(super) fn has_checks(install: &Install) -> bool {
    !install.ready_when.is_empty() || !install.health_check_exprs.is_empty()
}

/// The expressions that are set, by field name, in the order of evaluation.
pub(super) fn expressions(
    check: &HealthCheckExpr,
) -> impl Iterator<Item = (&'static str, &String)> {
    let all = [
        ("failed", &check.failed),
        ("inProgress", &check.in_progress),
        ("current", &check.current),
    ];
    all.into_iter().filter(|(_, source)| !source.is_empty())
}

/// Describes the first expression that cannot be compiled.
pub(super) fn validate(install: &Install) -> Result<(), String> {
    for (index, check) in install.health_check_exprs.iter().enumerate() {
        for (field, source) in expressions(check) {
            cel::check(source)
                .map_err(|error| format!("install.healthCheckExprs[{index}].{field} {error}"))?;
        }
    }
    Ok(())
}

/// A change of these brings a check forward: the policy, suspension and the `requested-at` annotation.
type Triggers = (Option<DriftPolicy>, bool, Option<String>);

/// When each package was last checked for drift, or first seen.
#[derive(Default)]
pub(super) struct DriftChecks(Mutex<BTreeMap<String, (Instant, Triggers)>>);

impl DriftChecks {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, (Instant, Triggers)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn forget(&self, package: &str) {
        self.lock().remove(package);
    }

    /// Whether a check is due. If so, the next one is due after `interval`.
    pub(super) fn take_turn(&self, package: &Package, interval: Duration) -> bool {
        let requested_at = package.annotations().get(keys::REQUESTED_AT).cloned();
        let triggers = (
            package.spec.drift_policy,
            package.spec.suspend,
            requested_at,
        );
        let mut checks = self.lock();
        let last = checks
            .entry(package.name_any())
            .or_insert_with(|| (Instant::now(), Triggers::default()));
        let is_due = last.1 != triggers || last.0.elapsed() >= interval;
        if is_due {
            *last = (Instant::now(), triggers);
        }
        is_due
    }
}
