//! Counts the requests for a version that no index has. Each brings the next refresh forward.

use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::Notify;

/// Not a `watch` channel, which wakes its receivers in a random order that simulations could not repeat.
#[derive(Default)]
pub(super) struct Demand {
    count: AtomicU64,
    raised: Notify,
}

impl Demand {
    pub(super) fn count(&self) -> u64 {
        self.count.load(Ordering::SeqCst)
    }

    /// Adds a request, and returns the new count.
    pub(super) fn raise(&self) -> u64 {
        let before = self.count.fetch_add(1, Ordering::SeqCst);
        self.raised.notify_waiters();
        before + 1
    }

    /// Returns once the count exceeds `answered`.
    pub(super) async fn exceeds(&self, answered: u64) {
        loop {
            let raised = self.raised.notified();
            if self.count() > answered {
                return;
            }
            raised.await;
        }
    }
}
