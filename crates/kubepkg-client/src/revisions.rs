//! Why a rollback is refused.

use kubepkg_api::Phase;
use kubepkg_plan::Snapshot;
use kubepkg_plan::rollback::Refusal;

/// Why there is nothing to roll back to.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RollbackError {
    /// No earlier revision was ever applied.
    #[error("{package} has no earlier revision that was applied")]
    NoEarlier {
        /// The package.
        package: String,
    },
    /// The revision that was named does not exist.
    #[error("{package} has no revision {revision}")]
    Unknown {
        /// The package.
        package: String,
        /// The number that was given.
        revision: i64,
        /// The ones that can be restored, newest first.
        available: Vec<i64>,
    },
    /// The revision that was named never held.
    #[error(
        "revision {revision} of {package} is {phase}; only one that was applied can be restored"
    )]
    NotRestorable {
        /// The package.
        package: String,
        /// The number that was given.
        revision: i64,
        /// What became of it.
        phase: Phase,
    },
    /// The rollback cannot succeed, or would break a package that stays.
    #[error("cannot roll {package} back: {why}; nothing was changed")]
    #[non_exhaustive]
    Blocked {
        /// The package.
        package: String,
        /// The obstacle.
        why: String,
    },
}

impl RollbackError {
    pub(crate) fn of(view: &Snapshot, name: &str, refusal: Refusal) -> Self {
        let (package, signed) = (name.to_owned(), |number| {
            i64::try_from(number).unwrap_or(i64::MAX)
        });
        match refusal {
            Refusal::NoEarlier => Self::NoEarlier { package },
            Refusal::Unknown(revision) => Self::Unknown {
                package,
                revision: signed(revision),
                available: view
                    .history(name)
                    .rev()
                    .filter(|r| r.is_good())
                    .map(|r| signed(r.number))
                    .collect(),
            },
            Refusal::NotRestorable(revision, phase) => Self::NotRestorable {
                package,
                revision: signed(revision),
                phase,
            },
            other => Self::Blocked {
                package,
                why: other.to_string(),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    fn target(phases: &[&str], named: Option<u64>) -> Result<u64, RollbackError> {
        let mut view = Snapshot::default();
        view.packages
            .insert("a".to_owned(), from_value(json!({})).unwrap());
        for (number, phase) in (1..).zip(phases) {
            let spec = json!({ "package": "a", "revision": number, "version": "1.0.0" });
            view.insert_revision(
                &from_value(json!({ "spec": spec, "status": { "phase": phase } })).unwrap(),
            );
        }
        let plan = view.rollback("a", named);
        plan.map(|plan| plan.steps[0].revision)
            .map_err(|refusal| RollbackError::of(&view, "a", refusal))
    }

    const HISTORY: [&str; 3] = ["Superseded", "Failed", "Applied"];

    #[test]
    fn rollback_goes_to_the_last_state_that_worked() {
        assert_eq!(target(&HISTORY, None), Ok(1));
        assert_eq!(
            target(&["Applied"], None),
            Err(RollbackError::NoEarlier {
                package: "a".into()
            })
        );
        assert_eq!(target(&HISTORY, Some(1)), Ok(1));
        assert_eq!(target(&["Superseded", "Superseded", "Failed"], None), Ok(2));
        assert_eq!(target(&["Failed", "Applied", "Applying"], None), Ok(2));
    }

    #[test]
    fn a_named_revision_must_have_been_applied() {
        assert_eq!(
            target(&HISTORY, Some(2)),
            Err(RollbackError::NotRestorable {
                package: "a".into(),
                revision: 2,
                phase: Phase::Failed
            })
        );
        assert_eq!(
            target(&HISTORY, Some(9)),
            Err(RollbackError::Unknown {
                package: "a".into(),
                revision: 9,
                available: vec![3, 1]
            })
        );
    }
}
