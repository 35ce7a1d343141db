//! What a change waits for, and how far one Package has come.
//!
//! A condition that stood there before the change says nothing about the change, even when the Package's
//! generation did not move (a PackageSource changed, or a rollback was asked for by an annotation). Such a goal
//! carries the old condition, and only another one counts.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;
use kubepkg_api::v1::{Available, Package};
use kubepkg_api::{PackageReason, condition, keys};
use kubepkg_plan::annotation;
use kubepkg_plan::intent::{Intent, Stage};

/// The end state of a change, for [`Cluster::wait`](crate::Cluster::wait).
#[derive(Clone, Debug, Default)]
pub struct Goals(pub(crate) BTreeMap<String, Goal>);

impl Goals {
    /// Adds that `package` is ready at its current generation, running `version` if given. For a change that does not
    /// raise the generation, pass the Package as it was `before`: its old condition then does not count.
    pub fn expect_ready(
        &mut self,
        package: &Package,
        version: Option<&str>,
        before: Option<&Package>,
    ) {
        let goal = Goal::Ready {
            generation: package.metadata.generation.unwrap_or_default(),
            version: version.map(str::to_owned),
            not: before.and_then(ready).cloned().map(Box::new),
        };
        self.0.insert(package.name_any(), goal);
    }

    /// Adds that the operator has answered the rollback or the plan that `package` carries, and that it is then ready.
    pub(crate) fn expect_success(&mut self, package: &Package, before: Option<&Package>) {
        self.expect_ready(package, None, before);
        if let Some(ready) = self.0.remove(&package.name_any()) {
            self.0
                .insert(package.name_any(), Goal::Granted(Box::new(ready)));
        }
    }

    /// Adds that `package` no longer exists.
    pub fn expect_gone(&mut self, package: &Package) {
        self.0
            .insert(package.name_any(), Goal::Gone { uid: package.uid() });
    }
}

/// What is waited for on one package.
#[derive(Clone, Debug)]
pub(crate) enum Goal {
    /// It is ready.
    Ready {
        /// At this generation of the Package, or a later one.
        generation: i64,
        /// With this version applied, when it is known.
        version: Option<String>,
        /// By another condition than this one.
        not: Option<Box<Condition>>,
    },
    /// Its rollback or plan has succeeded, and this goal is reached.
    Granted(Box<Goal>),
    /// The object with this uid is gone.
    Gone {
        /// The uid.
        uid: Option<String>,
    },
}

/// How far a package has come.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum State {
    /// In progress.
    Waiting(String),
    /// The goal is reached.
    Reached(String),
    /// Something that a person has to change, if it lasts: the operator may not have seen every object yet.
    Stuck(String),
    /// A revision failed, or the object is gone.
    Failed(String),
}

impl State {
    /// The description, on one line.
    pub fn text(&self) -> &str {
        let (Self::Waiting(text) | Self::Reached(text) | Self::Stuck(text) | Self::Failed(text)) =
            self;
        text
    }
}

/// Judges a Package by its goal; `None` is an object that does not exist.
pub(crate) fn judge(goal: &Goal, package: Option<&Package>) -> State {
    match (goal, package) {
        (Goal::Gone { uid }, Some(package)) if package.metadata.uid == *uid => {
            State::Waiting(match ready(package) {
                // Deleting raises the generation: what was said before it is about something else.
                Some(condition)
                    if package.metadata.deletion_timestamp.is_some()
                        && condition.observed_generation == package.metadata.generation =>
                {
                    format!("being removed: {}", one_line(&condition.message))
                }
                _ => "being removed".to_owned(),
            })
        }
        (Goal::Gone { .. }, _) => State::Reached("removed".to_owned()),
        (Goal::Granted(_), None) => State::Failed(
            "the Package is gone; if a failed plan added it, the event PlanFailed says why"
                .to_owned(),
        ),
        (Goal::Granted(goal), Some(package)) => {
            unanswered(package).unwrap_or_else(|| judge(goal, Some(package)))
        }
        (Goal::Ready { .. }, None) => State::Failed("the Package is gone".to_owned()),
        (
            Goal::Ready {
                generation,
                version,
                not,
            },
            Some(package),
        ) => judge_ready(package, *generation, version.as_deref(), not.as_deref()),
    }
}

/// The state of a package whose rollback or plan has not succeeded, so far or for good.
fn unanswered(package: &Package) -> Option<State> {
    if package.annotations().contains_key(keys::ROLLBACK_TO) {
        return None;
    }
    if let Some(intent) = Intent::of(package) {
        return Some(match intent.stage {
            Stage::Undone | Stage::Failed => State::Failed(one_line(&intent.message)),
            Stage::Undoing if intent.message.is_empty() => {
                State::Waiting("rolling back".to_owned())
            }
            Stage::Undoing => {
                State::Waiting(format!("undoing the plan: {}", one_line(&intent.message)))
            }
            _ => State::Waiting(format!(
                "applying the plan; {}",
                ready(package).map(said).unwrap_or_default()
            )),
        });
    }
    let refusal = condition::find(&package.status.as_ref()?.conditions, keys::ROLLBACK_REFUSED)?;
    Some(State::Failed(said(refusal)))
}

fn judge_ready(
    package: &Package,
    generation: i64,
    version: Option<&str>,
    not: Option<&Condition>,
) -> State {
    if package.metadata.deletion_timestamp.is_some() {
        return State::Failed("the Package is being removed".to_owned());
    }
    if package.annotations().contains_key(keys::ROLLBACK_TO) {
        return State::Waiting("the operator has not started the rollback yet".to_owned());
    }
    let Some(condition) = ready(package) else {
        return State::Waiting("waiting for the operator".to_owned());
    };
    if condition.observed_generation.unwrap_or_default() < generation || not == Some(condition) {
        return State::Waiting("waiting for the operator to observe the change".to_owned());
    }
    let text = said(condition);
    let status = package.status.clone().unwrap_or_default();
    if condition.status == "True" {
        let held_back = status
            .available
            .as_ref()
            .filter(|available| Some(available.version.as_str()) == version);
        if let Some(Available {
            version, held_by, ..
        }) = held_back.filter(|available| available.version != status.version)
        {
            return State::Stuck(format!("{version} is held back: {held_by}"));
        }
        return match version {
            Some(wanted) if wanted != status.version => State::Waiting(format!(
                "running {}, waiting for {wanted}",
                or_none(&status.version)
            )),
            _ => State::Reached(format!(
                "ready, version {}, revision {}",
                or_none(&status.version),
                status.current_revision
            )),
        };
    }
    match condition.reason.parse::<PackageReason>() {
        Ok(
            PackageReason::UpgradeFailed
            | PackageReason::UpgradeRolledBack
            | PackageReason::RollbackFailed,
        ) => State::Failed(text),
        Ok(reason) if reason.is_stalled() => State::Stuck(text),
        _ => State::Waiting(text),
    }
}

/// A Package's `Ready` condition.
pub(crate) fn ready(package: &Package) -> Option<&Condition> {
    condition::find(&package.status.as_ref()?.conditions, keys::READY)
}

pub(crate) fn reason(package: &Package) -> Option<PackageReason> {
    ready(package)?.reason.parse().ok()
}

/// Whether the package's last revision failed.
pub(crate) fn needs_retry(package: &Package) -> bool {
    use PackageReason::{RollbackFailed, UpgradeFailed, UpgradeRolledBack};
    matches!(
        reason(package),
        Some(UpgradeFailed | UpgradeRolledBack | RollbackFailed)
    )
}

/// A new value for an annotation whose every change is a request.
pub(crate) fn next_token(package: &Package, key: &str) -> String {
    let numbers = package.status.iter().flat_map(|status| {
        let history = status.history.iter().map(|entry| entry.revision);
        history.chain([status.current_revision])
    });
    let token = format!("after-revision-{}", numbers.max().unwrap_or_default());
    match annotation(package, key).strip_prefix(&token) {
        Some(suffix) => format!(
            "{token}.{}",
            suffix
                .trim_start_matches('.')
                .parse()
                .unwrap_or(1_u64)
                .saturating_add(1)
        ),
        None => token,
    }
}

/// Whether the Package is ready at its current generation.
pub(crate) fn is_ready(package: &Package) -> bool {
    ready(package).is_some_and(|condition| {
        condition.status == "True" && condition.observed_generation == package.metadata.generation
    })
}

pub(crate) fn said(condition: &Condition) -> String {
    let message = one_line(&condition.message);
    if message.is_empty() {
        condition.reason.clone()
    } else {
        format!("{}: {message}", condition.reason)
    }
}

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn or_none(version: &str) -> &str {
    if version.is_empty() { "none" } else { version }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[expect(clippy::needless_pass_by_value, reason = "call sites read json!(...)")]
    fn package(generation: i64, version: &str, ready: Value) -> Package {
        serde_json::from_value(json!({
            "metadata": { "name": "a", "uid": "u", "generation": generation },
            "status": { "version": version, "currentRevision": 3, "conditions": if ready.is_null() { json!([]) } else { json!([ready]) } }
        }))
        .unwrap()
    }

    fn condition(status: &str, reason: &str, generation: i64) -> Value {
        json!({
            "type": "Ready", "status": status, "reason": reason, "message": "m",
            "lastTransitionTime": "2026-01-02T03:04:05Z", "observedGeneration": generation
        })
    }

    fn goal(generation: i64) -> Goal {
        Goal::Ready {
            generation,
            version: Some("1.0.0".into()),
            not: None,
        }
    }

    #[test]
    fn ready_counts_at_the_generation_and_version_that_is_waited_for() {
        let ready = |generation, version, observed| {
            judge(
                &goal(2),
                Some(&package(
                    generation,
                    version,
                    condition("True", "ReconciliationSucceeded", observed),
                )),
            )
        };
        assert_eq!(
            ready(2, "1.0.0", 2),
            State::Reached("ready, version 1.0.0, revision 3".into())
        );
        assert_eq!(
            ready(3, "1.0.0", 3),
            State::Reached("ready, version 1.0.0, revision 3".into())
        );
        assert_eq!(
            ready(2, "1.0.0", 1),
            State::Waiting("waiting for the operator to observe the change".into())
        );
        assert_eq!(
            ready(2, "0.9.0", 2),
            State::Waiting("running 0.9.0, waiting for 1.0.0".into())
        );
    }

    #[test]
    fn a_condition_from_before_the_change_does_not_count() {
        let before = package(2, "1.0.0", condition("False", "UpgradeFailed", 2));
        let not = super::ready(&before).cloned().map(Box::new);
        let goal = Goal::Ready {
            generation: 2,
            version: None,
            not,
        };
        assert!(matches!(judge(&goal, Some(&before)), State::Waiting(_)));
        let after = package(2, "1.0.0", condition("False", "Progressing", 2));
        assert_eq!(
            judge(&goal, Some(&after)),
            State::Waiting("Progressing: m".into())
        );
    }

    #[test]
    fn failures_and_what_a_person_has_to_change_end_the_wait() {
        let state = |reason| {
            judge(
                &goal(1),
                Some(&package(1, "", condition("False", reason, 1))),
            )
        };
        for failed in ["UpgradeFailed", "UpgradeRolledBack", "RollbackFailed"] {
            assert_eq!(state(failed), State::Failed(format!("{failed}: m")));
        }
        for stuck in [
            "PackageSourceNotFound",
            "VariantNotFound",
            "InvalidConfiguration",
        ] {
            assert_eq!(state(stuck), State::Stuck(format!("{stuck}: m")));
        }
        for waiting in [
            "Progressing",
            "RequirementsNotMet",
            "VersionNotAvailable",
            "SomethingNew",
        ] {
            assert_eq!(state(waiting), State::Waiting(format!("{waiting}: m")));
        }
        assert!(matches!(
            judge(&goal(1), Some(&package(1, "", Value::Null))),
            State::Waiting(_)
        ));
        assert!(matches!(judge(&goal(1), None), State::Failed(_)));
    }

    #[test]
    fn a_rollback_is_waited_for_until_the_operator_took_it_up() {
        let mut asked = package(1, "1.0.0", condition("True", "ReconciliationSucceeded", 1));
        asked.metadata.annotations = Some([(keys::ROLLBACK_TO.to_owned(), "1".to_owned())].into());
        assert!(matches!(judge(&goal(1), Some(&asked)), State::Waiting(_)));
    }

    #[test]
    fn gone_is_gone_even_when_the_name_is_taken_again() {
        let goal = Goal::Gone {
            uid: Some("u".into()),
        };
        let mut package = package(1, "", Value::Null);
        assert_eq!(
            judge(&goal, Some(&package)),
            State::Waiting("being removed".into())
        );
        // Deleting raised the generation from 1 to 2.
        let mut deleted = self::package(2, "", condition("False", "UpgradeFailed", 1));
        deleted.metadata.deletion_timestamp =
            serde_json::from_value(json!("2026-01-02T03:04:05Z")).unwrap();
        assert_eq!(
            judge(&goal, Some(&deleted)),
            State::Waiting("being removed".into())
        );
        deleted = self::package(2, "", condition("False", "Progressing", 2));
        deleted.metadata.deletion_timestamp =
            serde_json::from_value(json!("2026-01-02T03:04:05Z")).unwrap();
        assert_eq!(
            judge(&goal, Some(&deleted)),
            State::Waiting("being removed: m".into())
        );
        package.metadata.uid = Some("other".into());
        assert_eq!(
            judge(&goal, Some(&package)),
            State::Reached("removed".into())
        );
        assert_eq!(judge(&goal, None), State::Reached("removed".into()));
    }
}
