//! The work queue: first in, first out, each job at most once, and never one job twice at the same time.
//!
//! kube's controller takes waiting objects in the order of a hash map, which would make the winner of a conflict, and
//! every simulated run with several packages, irreproducible.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use tokio::time::Instant;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Job {
    /// Reconcile a Package.
    Package(String),
    /// Carry out the intent that a Package leads.
    Intent(String),
    /// Write the status of a PackageSource.
    Source(String),
}

#[derive(Default)]
pub(super) struct Queue {
    /// The due jobs that are not running, in order.
    waiting: VecDeque<Job>,
    due: BTreeSet<Job>,
    running: BTreeSet<Job>,
    timers: BTreeSet<(Instant, Job)>,
    /// The timer that each job set when it finished; its next run cancels that.
    requeued: BTreeMap<Job, Instant>,
}

impl Queue {
    pub(super) fn add(&mut self, job: Job) {
        if self.due.insert(job.clone()) && !self.running.contains(&job) {
            self.waiting.push_back(job);
        }
    }

    pub(super) fn add_packages(&mut self, names: BTreeSet<String>) {
        for name in names {
            self.add(Job::Package(name));
        }
    }

    /// Adds a job after `delay`, even if it runs in between.
    pub(super) fn add_after(&mut self, job: Job, delay: Duration) {
        self.timers.insert((Instant::now() + delay, job));
    }

    /// Waits for the next job and marks it as running. Cancel safe.
    pub(super) async fn start(&mut self) -> Job {
        loop {
            while self
                .timers
                .first()
                .is_some_and(|(at, _)| *at <= Instant::now())
                && let Some((_, job)) = self.timers.pop_first()
            {
                self.add(job);
            }
            if let Some(job) = self.waiting.pop_front() {
                self.due.remove(&job);
                self.running.insert(job.clone());
                if let Some(at) = self.requeued.remove(&job) {
                    self.timers.remove(&(at, job.clone()));
                }
                return job;
            }
            match self.timers.first() {
                Some((at, _)) => tokio::time::sleep_until(*at).await,
                None => std::future::pending().await,
            }
        }
    }

    /// Ends a run. The job is due again after `again`, or at once if it was added while it ran.
    pub(super) fn finish(&mut self, job: Job, again: Option<Duration>) {
        self.running.remove(&job);
        if self.due.contains(&job) {
            self.waiting.push_back(job);
        } else if let Some(at) = again.and_then(|delay| Instant::now().checked_add(delay)) {
            self.requeued.insert(job.clone(), at);
            self.timers.insert((at, job));
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn jobs_run_in_order_without_overlap_and_an_early_run_cancels_the_timer() {
        let job = |name: &str| Job::Package(name.to_owned());
        let mut queue = Queue::default();
        for name in ["b", "a", "b"] {
            queue.add(job(name));
        }
        assert_eq!(
            [queue.start().await, queue.start().await],
            [job("b"), job("a")]
        );
        queue.add(job("b"));
        assert_eq!(queue.start().now_or_never(), None);
        queue.finish(job("b"), None);
        queue.finish(job("a"), Some(Duration::from_secs(1)));
        queue.add(job("a"));
        assert_eq!(
            [queue.start().await, queue.start().await],
            [job("b"), job("a")]
        );
        queue.finish(job("a"), None);
        queue.finish(job("b"), Some(Duration::from_secs(2)));
        assert_eq!(queue.start().await, job("b"));
    }
}
