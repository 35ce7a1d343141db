//! What must hold at every moment, checked on the members' own events and independently of the hub's code.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures::{StreamExt, future, stream};
use kube::ResourceExt;
use kube::api::DynamicObject;
use kube::runtime::watcher::Event;
use kubepkg_api::keys;
use kubepkg_api::v1::{Package, Repository};
use kubepkg_sandbox::ApiServer;

use super::network::CANARY;
use super::servers::events;

/// The set with a canary and `maxInProgress: 1`, and its packages.
pub(super) const PACED: &str = "base";
pub(super) const PACKAGES: [&str; 2] = ["db", "web"];
/// A Package made by hand.
pub(super) const FOREIGN: &str = "own";

#[derive(Default)]
struct Seen {
    /// By change and member that has begun it: the packages that have been ready with it.
    progress: BTreeMap<String, BTreeMap<&'static str, BTreeSet<String>>>,
    /// As `member/name`.
    present: BTreeSet<String>,
    deletable: Vec<&'static str>,
    broken: Vec<String>,
}

#[derive(Clone, Default)]
pub(super) struct Monitor(Arc<Mutex<Seen>>);

impl Monitor {
    pub(super) fn start(members: &BTreeMap<&'static str, ApiServer>) -> Self {
        let monitor = Self::default();
        for (&member, server) in members {
            let monitor = monitor.clone();
            tokio::spawn(
                stream::select(events::<Package>(server), events::<Repository>(server)).for_each(
                    move |event| {
                        match event {
                            Event::Apply(object) | Event::InitApply(object) => {
                                monitor.seen().written(member, &object);
                            }
                            Event::Delete(object) => monitor
                                .seen()
                                .deleted(&format!("{member}/{}", object.name_any())),
                            Event::Init | Event::InitDone => {}
                        }
                        future::ready(())
                    },
                ),
            );
        }
        monitor
    }

    /// Allows the deletion of the objects whose `member/name` starts with `prefix`.
    pub(super) fn allow_deletion(&self, prefix: &'static str) {
        self.seen().deletable.push(prefix);
    }

    pub(super) fn present(&self) -> Vec<String> {
        self.seen().present.iter().cloned().collect()
    }

    pub(super) fn broken(&self) -> Vec<String> {
        self.seen().broken.clone()
    }

    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Seen {
    fn written(&mut self, member: &'static str, object: &DynamicObject) {
        let name = object.name_any();
        if !self.present.insert(format!("{member}/{name}")) && name == FOREIGN {
            self.broken
                .push(format!("the hand-made package on {member} was changed"));
        }
        let is_paced = object
            .labels()
            .get(keys::PACKAGE_SET_LABEL)
            .is_some_and(|set| set == PACED);
        let Some(change) = object
            .annotations()
            .get(keys::PACKAGE_SET_CHANGE)
            .filter(|_| is_paced)
        else {
            return;
        };
        let condition = &object.data["status"]["conditions"][0];
        let is_ready = condition["status"] == "True"
            && condition["observedGeneration"].as_i64() == object.metadata.generation;
        let begun = self.progress.entry(change.clone()).or_default();
        begun
            .entry(member)
            .or_default()
            .extend((is_ready && PACKAGES.contains(&name.as_str())).then_some(name));
        let is_done = |ready: &BTreeSet<String>| ready.len() == PACKAGES.len();
        if member != CANARY && !begun.get(CANARY).is_some_and(is_done) {
            self.broken.push(format!(
                "{member} got change {change} before the canary was done"
            ));
        }
        if begun.values().filter(|ready| !is_done(ready)).count() > 1 {
            self.broken.push(format!(
                "more than maxInProgress are in progress: {begun:?}"
            ));
        }
    }

    fn deleted(&mut self, object: &str) {
        self.present.remove(object);
        if !self
            .deletable
            .iter()
            .any(|prefix| object.starts_with(prefix))
        {
            self.broken
                .push(format!("{object} was deleted while it was wanted"));
        }
    }
}
