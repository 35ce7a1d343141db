//! What follows a failed revision: a rollback where that is safe, and another attempt later.
//!
//! The wait begins at `retry_backoff` and doubles with every failure in a row up to `retry_backoff_max`. The number of
//! the attempt and the time of the failure are on the revision, so that a restarted operator keeps the schedule. A
//! failure that the same input will always produce is not tried again.

use std::time::Duration;

use kubepkg_api::{PackageReason, Phase};
use kubepkg_plan::rollback::unsafe_since;

use super::wanted::{Change, Wanted};
use super::{admission, restore};
use crate::package::relations::Graph;
use crate::package::report::{Next, Report, Retry, Settled};
use crate::package::settings::Settings;
use crate::package::state::State;
use crate::package::step::Flow;
use crate::package::stored::Stored;

/// The next step if the newest revision has failed, or is the rollback after a failure.
pub(super) fn after_failure(s: &State, graph: &Graph, wanted: &Wanted<'_>) -> Flow {
    let Some(latest) = s.latest() else {
        return Ok(());
    };
    let has_failed = matches!(latest.phase, Phase::Failed | Phase::RolledBack);
    let from = latest.restored_from.unwrap_or_default();
    let describe =
        |failed: &Stored| format!("revision {} failed ({}); ", failed.number, failed.message);
    let (failed, reason, message) = if has_failed && latest.requested {
        let message = format!(
            "the requested rollback to revision {from} failed: {}; request it again, or retry the package to move forward",
            latest.message
        );
        (latest, PackageReason::RollbackFailed, message)
    } else if has_failed {
        let why = match last_good(s, latest) {
            Ok(good) => match restore::draft(
                s,
                graph,
                good,
                latest.record.hold.as_ref(),
                &describe(latest),
            )? {
                Ok(draft) => return Err(restore::record(s, draft)),
                Err(why) => why,
            },
            Err(why) => why,
        };
        (
            latest,
            PackageReason::UpgradeFailed,
            format!("{}not rolled back: {why}", describe(latest)),
        )
    } else if latest.record.is_recovery() {
        let failed = s
            .revisions
            .iter()
            .rfind(|r| r.restored_from.is_none() && r.desired_digest == latest.desired_digest);
        let message = format!(
            "{}rolled back to revision {from}",
            failed.map(describe).unwrap_or_default()
        );
        (
            failed.unwrap_or(latest),
            PackageReason::UpgradeRolledBack,
            message,
        )
    } else {
        return Ok(());
    };
    let plan = match &wanted.change {
        Change::None(Some(plan)) => plan,
        Change::None(None) => return Err(Settled::stalled(reason, message).into()),
        Change::Revise(..) | Change::Blocked(_) => return Ok(()),
    };
    if failed.permanent {
        let message = format!("{message}; not retried until the package or its source changes");
        return Err(Settled::stalled(reason, message).into());
    }
    let since = failed.finished_at.unwrap_or(s.now);
    let at = since
        .saturating_add(wait(&s.operator.settings, failed.attempt))
        .unwrap_or(since);
    let settled = match Duration::try_from(at.duration_since(s.now))
        .ok()
        .filter(|left| !left.is_zero())
    {
        None => admission::repeat(
            s,
            graph,
            plan,
            wanted.hold.as_ref(),
            failed.attempt.saturating_add(1),
        )?,
        look_again => {
            let retry = Some(Retry {
                attempts: failed.attempt,
                at,
            });
            Settled {
                report: Report {
                    reason,
                    message,
                    next: Next::Operator,
                    retry,
                },
                look_again,
            }
        }
    };
    Err(settled.into())
}

/// The revision that `failed` may be rolled back to automatically, or why there is none.
fn last_good<'a>(s: &'a State, failed: &Stored) -> Result<&'a Stored, String> {
    if failed.restored_from.is_some() {
        return Err("the rollback failed too".to_owned());
    }
    if !s.package.spec.atomic() {
        return Err("spec.upgrade.atomic is false".to_owned());
    }
    let good = s
        .last_good(failed.number)
        .ok_or("there is no earlier revision to return to")?;
    match unsafe_since(s.revisions.iter().map(|r| &r.record), good.number).last() {
        Some(crossed) => Err(format!(
            "version {} does not declare rollback safe",
            crossed.version
        )),
        None => Ok(good),
    }
}

/// The wait after the `attempts`-th failure in a row.
fn wait(settings: &Settings, attempts: u32) -> Duration {
    let doublings = attempts.saturating_sub(1).min(31);
    settings
        .retry_backoff
        .saturating_mul(1 << doublings)
        .min(settings.retry_backoff_max)
}
