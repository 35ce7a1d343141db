//! Watches Packages until they reach their goals.

use std::collections::BTreeMap;
use std::pin::pin;
use std::time::Duration;

use futures::StreamExt as _;
use k8s_openapi::api::core::v1::Event;
use kube::api::ListParams;
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Api, ResourceExt as _};
use kubepkg_api::v1::Package;
use kubepkg_api::{Guarded, PackageReason};
use kubepkg_helm::{Helm, HelmOptions};
use tokio::time::{Instant, sleep};

use crate::cluster::Cluster;
use crate::error::ClientError;
use crate::goal::{Goal, Goals, State, judge, ready};
use crate::progress::Progress;
use crate::status;
use crate::tree::Node;

/// How long a package may be stuck before the wait fails.
const GRACE: Duration = Duration::from_secs(5);
/// How often stuck packages are checked; they produce no events.
const TICK: Duration = Duration::from_secs(1);

/// The shortest pause between two inspections of pending packages.
const INSPECTION_PAUSE: Duration = Duration::from_secs(2);

/// Progress of [`Cluster::wait`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Update<'a> {
    /// The named package has a new state.
    Changed(&'a str, &'a State),
    /// The status trees of the packages that are not ready, every few seconds.
    Pending(&'a [Node]),
    /// The watch is being retried, or a removal left objects behind.
    Warning(&'a str),
}

impl Cluster {
    /// Waits until every goal is reached, reporting each change.
    ///
    /// # Errors
    /// [`ClientError::Failed`] as soon as a package fails; [`ClientError::NotReady`] after `timeout`.
    pub async fn wait(
        &self,
        goals: &Goals,
        timeout: Duration,
        mut report: impl FnMut(Update<'_>),
    ) -> Result<(), ClientError> {
        let mut progress = Progress::new(goals.0.keys());
        let outcome =
            tokio::time::timeout(timeout, self.watch(goals, &mut progress, &mut report)).await;
        outcome.unwrap_or_else(|_| Err(ClientError::NotReady(progress.pending())))?;
        for (name, goal) in &goals.0 {
            if let Goal::Gone { uid: Some(uid) } = goal {
                for message in self.left_behind(uid).await {
                    report(Update::Warning(&format!("{name}: {message}")));
                }
            }
        }
        Ok(())
    }

    async fn watch(
        &self,
        goals: &Goals,
        progress: &mut Progress,
        report: &mut impl FnMut(Update<'_>),
    ) -> Result<(), ClientError> {
        let mut events = pin!(
            watcher(self.api::<Guarded<Package>>(), watcher::Config::default()).default_backoff()
        );
        let mut packages = BTreeMap::new();
        let mut listed = false;
        let helm = Helm::new(self.client(), HelmOptions::default());
        let mut inspection = Box::pin(self.inspect(&helm, goals, INSPECTION_PAUSE));
        while !(listed && settled(goals, &packages, progress, report)?) {
            let event = tokio::select! {
                event = events.next() => event,
                () = sleep(TICK) => continue,
                (trees, pause) = &mut inspection => {
                    report(Update::Pending(&trees));
                    inspection.set(self.inspect(&helm, goals, pause));
                    continue;
                }
            };
            match event.ok_or_else(|| ClientError::NotReady(progress.pending()))? {
                Ok(watcher::Event::Init) => {
                    packages.clear();
                    listed = false;
                }
                Ok(watcher::Event::InitDone) => listed = true,
                Ok(watcher::Event::InitApply(object) | watcher::Event::Apply(object)) => {
                    packages.extend(object.0.ok().map(|package| (package.name_any(), package)));
                }
                Ok(watcher::Event::Delete(object)) => {
                    packages.remove(&object.name_any());
                }
                Err(error) => report(Update::Warning(&format!(
                    "failed to watch packages, retrying: {error}"
                ))),
            }
        }
        Ok(())
    }

    /// Returns the next pause too, which keeps inspections to a tenth of the time on a large platform.
    async fn inspect(&self, helm: &Helm, goals: &Goals, pause: Duration) -> (Vec<Node>, Duration) {
        sleep(pause).await;
        let start = Instant::now();
        // The watch reports connection errors.
        let (view, _) = self.offered().await.unwrap_or_default();
        let names: Vec<_> = goals.0.keys().map(String::as_str).collect();
        let trees = status::pending(self, helm, &view, &names).await;
        (trees, INSPECTION_PAUSE.max(start.elapsed() * 9))
    }

    /// What the operator reported as not deleted. A user who may not read events gets no report.
    async fn left_behind(&self, uid: &str) -> Vec<String> {
        let params =
            ListParams::default().fields(&format!("involvedObject.uid={uid},reason=LeftBehind"));
        let events = Api::<Event>::all(self.client()).list(&params).await;
        events
            .into_iter()
            .flatten()
            .filter_map(|event| event.message)
            .collect()
    }
}

/// Whether every goal is reached.
fn settled(
    goals: &Goals,
    packages: &BTreeMap<String, Package>,
    progress: &mut Progress,
    report: &mut impl FnMut(Update<'_>),
) -> Result<bool, ClientError> {
    let mut all = true;
    let (mut failed, mut stuck) = (Vec::new(), Vec::new());
    for (name, goal) in &goals.0 {
        let state = judge(goal, packages.get(name));
        if progress.update(name, &state) {
            report(Update::Changed(name, &state));
        }
        match state {
            State::Reached(_) => {}
            State::Stuck(why) => stuck.push((name.clone(), why)),
            State::Waiting(_) => all = false,
            State::Failed(why) => failed.push((name.clone(), why)),
        }
    }
    all &= stuck.is_empty();
    // A package that is still being applied may yet resolve another's conflict.
    let mut conditions = goals.0.keys().filter_map(|name| ready(packages.get(name)?));
    if progress.quiet() >= GRACE
        && !conditions.any(|condition| condition.reason == PackageReason::Progressing.as_str())
    {
        failed.append(&mut stuck);
    }
    if failed.is_empty() {
        Ok(all)
    } else {
        Err(ClientError::Failed(failed))
    }
}
