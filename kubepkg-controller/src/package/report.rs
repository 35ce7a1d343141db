//! What a decision says about the package: its conditions, in words.
//!
//! Beside `Ready`, the two conditions of kstatus tell tools that know no package what to make of it: `Reconciling` while
//! the operator goes on by itself, `Stalled` when only a person's change helps. Both are there only while true.

use std::time::Duration;

use jiff::Timestamp;
use kubepkg_api::PackageReason;

/// What is reported of a package.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Report {
    /// The reason of the `Ready` condition; it also says whether the package is ready.
    pub reason: PackageReason,
    /// The message of the `Ready` condition.
    pub message: String,
    /// Who has to act next.
    pub next: Next,
    /// The attempt that is due, when the newest one failed.
    pub retry: Option<Retry>,
}

/// Who has to act next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Next {
    /// Nothing needs doing.
    Nobody,
    /// The operator continues by itself.
    Operator,
    /// A user must change something.
    Person,
}

/// When a failed state is tried again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Retry {
    /// How many attempts have failed in a row.
    pub attempts: u32,
    /// When the next one is due.
    pub at: Timestamp,
}

/// A report, and when to requeue the package.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settled {
    /// What is reported.
    pub report: Report,
    /// When to requeue it; `None` waits for a change or the next resync.
    pub look_again: Option<Duration>,
}

impl Settled {
    /// Work is under way.
    pub(super) fn progressing(message: String, look_again: Duration) -> Self {
        Self {
            report: Report {
                reason: PackageReason::Progressing,
                message,
                next: Next::Operator,
                retry: None,
            },
            look_again: Some(look_again),
        }
    }

    /// Nothing more happens until a person changes something that the operator is told of.
    pub(super) fn stalled(reason: PackageReason, message: String) -> Self {
        Self {
            report: Report {
                reason,
                message,
                next: Next::Person,
                retry: None,
            },
            look_again: None,
        }
    }
}

/// The longest message that is stored, in bytes. A release that cannot be rendered can have much to say; what helps
/// stands at the beginning.
const LONGEST_MESSAGE: usize = 4096;

/// The API stores whole seconds; what is compared with it must be whole too.
pub(super) fn whole_seconds(time: Timestamp) -> Timestamp {
    Timestamp::from_second(time.as_second()).unwrap_or(time)
}

/// Cuts a message that is too long, at a character, and says so.
pub(super) fn shorten(message: &str) -> String {
    if message.len() <= LONGEST_MESSAGE {
        return message.to_owned();
    }
    let mut end = LONGEST_MESSAGE;
    while !message.is_char_boundary(end) {
        end -= 1;
    }
    format!(
        "{} ... ({} more bytes)",
        &message[..end],
        message.len() - end
    )
}
