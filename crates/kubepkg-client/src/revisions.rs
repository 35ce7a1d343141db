//! Which revision a rollback restores.

use kubepkg_api::Phase;
use kubepkg_api::v1::PackageRevision;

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
}

/// The revision to restore: the one that is named, else the newest one before the current that was applied.
///
/// # Errors
/// [`RollbackError`] when there is none.
pub(crate) fn target(
    package: &str,
    revisions: &[PackageRevision],
    current: i64,
    named: Option<i64>,
) -> Result<i64, RollbackError> {
    let number = |revision: &PackageRevision| revision.spec.revision;
    let mut restorable: Vec<i64> = revisions
        .iter()
        .filter(|revision| revision.phase().was_applied())
        .map(number)
        .collect();
    restorable.sort_unstable_by(|a, b| b.cmp(a));
    let package = package.to_owned();
    let Some(named) = named else {
        return restorable
            .into_iter()
            .find(|revision| *revision < current)
            .ok_or(RollbackError::NoEarlier { package });
    };
    match revisions.iter().find(|revision| number(revision) == named) {
        None => Err(RollbackError::Unknown {
            package,
            revision: named,
            available: restorable,
        }),
        Some(found) if found.phase().was_applied() => Ok(named),
        Some(found) => Err(RollbackError::NotRestorable {
            package,
            revision: named,
            phase: found.phase(),
        }),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn history() -> Vec<PackageRevision> {
        let revision = |(number, phase)| json!({ "metadata": {}, "spec": { "package": "a", "revision": number, "version": "1.0.0" }, "status": { "phase": phase } });
        serde_json::from_value(
            (1..)
                .zip(["Superseded", "Failed", "Applied"])
                .map(revision)
                .collect(),
        )
        .unwrap()
    }

    #[test]
    fn rollback_goes_to_the_newest_earlier_revision_that_was_applied() {
        assert_eq!(target("a", &history(), 3, None), Ok(1));
        assert_eq!(
            target("a", &history(), 1, None),
            Err(RollbackError::NoEarlier {
                package: "a".into()
            })
        );
        assert_eq!(target("a", &history(), 3, Some(1)), Ok(1));
    }

    #[test]
    fn a_named_revision_must_have_been_applied() {
        assert_eq!(
            target("a", &history(), 3, Some(2)),
            Err(RollbackError::NotRestorable {
                package: "a".into(),
                revision: 2,
                phase: Phase::Failed
            })
        );
        assert_eq!(
            target("a", &history(), 3, Some(9)),
            Err(RollbackError::Unknown {
                package: "a".into(),
                revision: 9,
                available: vec![3, 1]
            })
        );
    }
}
