//! What is known about the cluster's repositories: the input of selection.

use std::collections::BTreeMap;

use kubepkg_plan::Outage;
use kubepkg_repo::{Accepted, Admission, Catalog};

#[derive(Clone, Debug, Default)]
pub(super) struct State {
    /// Whether the Repositories have been listed since the operator started.
    pub(super) listed: bool,
    pub(super) subscriptions: BTreeMap<String, Subscription>,
}

/// One Repository.
#[derive(Clone, Debug, Default)]
pub(super) struct Subscription {
    pub(super) priority: i32,
    /// No fetch has finished since the operator started or the Repository changed.
    pub(super) pending: bool,
    /// The status records an accepted index, possibly from before a restart.
    pub(super) established: bool,
    pub(super) accepted: Option<Accepted>,
    /// The demand that the last refresh has answered; `None` if it failed, and is not repeated early.
    pub(super) answered: Option<u64>,
}

impl State {
    /// The repositories whose content is unknown. Indexes are lost on restart, so one that used to work still shadows.
    pub(super) fn outages(&self) -> Vec<Outage> {
        let unknown = self
            .subscriptions
            .iter()
            .filter(|(_, s)| s.pending || s.accepted.is_none());
        let mut outages: Vec<_> = unknown.collect();
        outages.sort_by_key(|(_, s)| !s.pending);
        let outages = outages.into_iter();
        outages
            .map(|(name, s)| Outage::new(name, s.priority, s.pending || s.established))
            .collect()
    }

    pub(super) fn catalog(&self, admission: Admission) -> Catalog {
        let loaded = self.subscriptions.values().filter_map(|subscription| {
            Some(
                subscription
                    .accepted
                    .clone()?
                    .with_priority(subscription.priority),
            )
        });
        Catalog::new(loaded, admission)
    }
}

impl Subscription {
    /// Records the index that is usable after a refresh, and returns whether packages must select again.
    pub(super) fn finish(&mut self, usable: Option<Accepted>) -> bool {
        let mut changed = std::mem::take(&mut self.pending);
        changed |= match (&self.accepted, &usable) {
            (Some(old), Some(new)) => !old.offers_the_same(new),
            (old, new) => old.is_some() || new.is_some(),
        };
        self.established |= usable.is_some();
        self.accepted = usable;
        changed
    }
}
