//! Operations that this process has under way, one for each release at most.
//!
//! They are here to save requests only: objects known to be ready are not read again, and the record is not read at
//! every call. Nothing is lost with them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use kubepkg_helm::{Advance, Operation, OperationError, OperationKind, RecordHead, Step};

use super::next::Intent;
use super::outcome::{finished, has_record, removal_hint, waiting};
use super::reads;
use crate::{Outcome, Placement, Redactor, Rollout};

/// An operation and what it is for.
pub(super) struct Running {
    pub(super) operation: Operation,
    /// The package object and its revision.
    made_for: (String, u64),
    content: Option<String>,
    /// How often it had to wait.
    waits: u32,
}

/// After so many waits, and then again after as many, the record is looked at.
const WAITS: u32 = 4;

impl Running {
    pub(super) fn new(operation: Operation, rollout: &Rollout, intent: &Intent<'_>) -> Self {
        let content = intent.content(rollout).or_else(|| {
            operation
                .release()
                .labels
                .get(super::marks::CONTENT_LABEL)
                .cloned()
        });
        Self {
            operation,
            made_for: (intent.target().uid.clone(), intent.target().revision),
            content,
            waits: 0,
        }
    }

    /// Whether it is an uninstall that runs delete hooks.
    pub(super) fn runs_delete_hooks(&self) -> bool {
        self.operation.kind() == OperationKind::Uninstall
            && self
                .operation
                .steps()
                .iter()
                .any(|step| matches!(step, Step::RunHook(_)))
    }

    /// Counts a wait; whether it is time to see that the record is still there.
    pub(super) fn doubts(&mut self) -> bool {
        self.waits = self.waits.wrapping_add(1);
        self.waits.is_multiple_of(WAITS)
    }

    /// Whether the newest record is the one that this operation works on. One that has written none yet has nothing
    /// to lose.
    pub(super) fn is_recorded(&self, last: Option<&RecordHead>) -> bool {
        !has_record(&self.operation)
            || last.is_some_and(|last| {
                last.revision == self.operation.release().revision && last.operation().is_some()
            })
    }

    /// Whether it is what is asked for.
    pub(super) fn is_for(&self, rollout: &Rollout, intent: &Intent<'_>) -> bool {
        let (uid, revision) = &self.made_for;
        intent.is(self.operation.kind())
            && *uid == intent.target().uid
            && *revision == intent.target().revision
            && intent
                .content(rollout)
                .is_none_or(|content| Some(content) == self.content)
    }
}

/// A place for the operation of one release; holding it keeps other callers away.
type Slot = Arc<tokio::sync::Mutex<Option<Running>>>;

/// The places by release.
#[derive(Default)]
pub(super) struct Slots(Mutex<BTreeMap<Placement, Slot>>);

impl Slots {
    /// The place of a release. Places that are empty and that nobody holds are given up.
    pub(super) fn of(&self, placement: &Placement) -> Slot {
        let mut slots = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        slots.retain(|known, slot| {
            known == placement
                || Arc::strong_count(slot) > 1
                || slot.try_lock().map_or(true, |running| running.is_some())
        });
        Arc::clone(slots.entry(placement.clone()).or_default())
    }
}

/// Performs steps until something has to be waited for, or the end.
pub(super) async fn drive(
    operation: &mut Operation,
    secrets: &Redactor,
) -> Result<Outcome, OperationError> {
    loop {
        match operation.advance().await? {
            Advance::Stepped(_) => {}
            Advance::Waiting {
                not_ready,
                check_after,
            } => {
                return Ok(Outcome::Waiting {
                    message: waiting(&not_ready) + removal_hint(operation),
                    check_after,
                });
            }
            Advance::Finished(end) => {
                reads::note_end(&end);
                return Ok(finished(operation, *end, secrets));
            }
        }
    }
}
