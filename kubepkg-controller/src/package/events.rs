//! What is told to people as Events, one for every change of state.
//!
//! Pure text; publishing is best effort: a cluster that refuses Events still gets its packages.

use kubepkg_api::v1::PackageStatus;
use kubepkg_api::{DriftReason, PackageReason, Phase, condition, keys};

use super::report::Report;
use super::state::State;
use super::step::Action;

/// One Event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notice {
    /// Something is wrong.
    pub warning: bool,
    /// One word for what happened.
    pub reason: &'static str,
    /// One word for what was being done.
    pub action: &'static str,
    /// The human-readable message.
    pub note: String,
}

/// The event that goes with an action, if it changes the state of the package.
pub(super) fn of(o: &State, action: &Action) -> Option<Notice> {
    let notice = |warning, reason, action, note| {
        Some(Notice {
            warning,
            reason,
            action,
            note,
        })
    };
    match action {
        Action::Record(draft) => {
            let new = &draft.revision;
            let (number, version) = (new.number, &new.version);
            match (new.restored_from, o.latest()) {
                (Some(from), _) => notice(
                    false,
                    "RollingBack",
                    "Rollback",
                    format!(
                        "revision {number}: rolling back to revision {from}, version {version}"
                    ),
                ),
                (None, None) => notice(
                    false,
                    "Installing",
                    "Install",
                    format!("revision {number}: installing version {version}"),
                ),
                (None, Some(before)) => notice(
                    false,
                    "Upgrading",
                    "Upgrade",
                    format!("revision {number}: version {} -> {version}", before.version),
                ),
            }
        }
        Action::SetPhase {
            revision,
            phase: Phase::Applied,
            message,
            ..
        } => notice(
            false,
            "Applied",
            "Apply",
            format!("revision {revision}: {message}"),
        ),
        Action::SetPhase {
            revision,
            phase: Phase::Failed,
            message,
            ..
        } => notice(
            true,
            "Failed",
            "Apply",
            format!("revision {revision}: {message}"),
        ),
        Action::RefuseRollback(message) => {
            notice(true, "RollbackFailed", "Rollback", message.clone())
        }
        Action::RemoveFinalizer(false) => {
            notice(false, "Removed", "Remove", "package removed".to_owned())
        }
        Action::RemoveFinalizer(true) => notice(
            false,
            "Orphaned",
            "Remove",
            "no longer managed; its releases keep running".to_owned(),
        ),
        _ => None,
    }
}

/// The event that goes with a new status, if it has news of drift.
pub(super) fn of_drift(s: &State, status: &PackageStatus) -> Option<Notice> {
    let drifted = condition::find(&status.conditions, keys::DRIFTED)?;
    let reason = drifted.reason.parse().ok().filter(|reason| {
        matches!(
            reason,
            DriftReason::DriftDetected | DriftReason::DriftCheckFailed
        )
    })?;
    (s.condition(keys::DRIFTED) != Some(drifted)).then(|| Notice {
        warning: true,
        reason: DriftReason::as_str(reason),
        action: "CheckDrift",
        note: drifted.message.clone(),
    })
}

/// The event that goes with a report whose reason is new; what actions tell already is left out.
pub(super) fn of_report(report: &Report) -> Option<Notice> {
    match report.reason {
        PackageReason::ReconciliationSucceeded
        | PackageReason::Progressing
        | PackageReason::RolledBack
        | PackageReason::UpgradeFailed
        | PackageReason::UpgradeRolledBack
        | PackageReason::RollbackFailed => None,
        blocked => Some(Notice {
            warning: true,
            reason: blocked.as_str(),
            action: "Reconcile",
            note: report.message.clone(),
        }),
    }
}
