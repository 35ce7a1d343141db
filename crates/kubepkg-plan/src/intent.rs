//! A change of several packages that the operator carries out as one: an atomic plan, or a platform's rollback.
//!
//! The intent is one annotation on one Package, its leader, so it is stored whole or not at all. [`Intent::next_task`]
//! says what happens next, from the cluster alone.

use std::collections::BTreeMap;

use kubepkg_api::v1::{Package, PackageSpec};
use kubepkg_api::{PackageReason, Phase, condition, keys};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::hold::annotation;
use crate::record::{Record, Terms};
use crate::rollback::{Plan, unsafe_since};
use crate::snapshot::{Snapshot, stays};
use crate::versions;

/// The fewest seconds for which a plan may stand still.
const LEAST_PATIENCE: u64 = 60;

/// Annotations to set, or with `None` to remove.
pub type Annotations = BTreeMap<String, Option<String>>;

/// A change of several packages.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Intent {
    /// Tells it from other intents of its leader.
    pub id: String,
    /// How far it has come.
    pub stage: Stage,
    /// When the operator last advanced it, in seconds since the Unix epoch.
    pub since: i64,
    /// Why it is undone or has failed; empty for a requested rollback.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub message: String,
    /// Its packages, each after those that it requires.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<Change>,
}

/// How far an [`Intent`] has come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Stage {
    /// The Packages are being written. None of them moves yet.
    #[default]
    Writing,
    /// The packages before the point of no return move.
    Applying,
    /// All packages move.
    Committed,
    /// The packages go back, dependents first.
    Undoing,
    /// It failed, and its packages are back.
    Undone,
    /// It failed, and its packages stay where they are.
    Failed,
}

/// What happens to one package.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Change {
    /// The package.
    pub package: String,
    /// What is written to its Package.
    pub after: Settings,
    /// A hand-written PackageSource to apply.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source: Option<Value>,
    /// The version that it moves to.
    pub version: String,
    /// The digest of that version's spec.
    pub digest: String,
    /// It cannot go back once it has started.
    pub is_unsafe: bool,
    /// The number of its newest revision before the plan.
    pub newest: u64,
    /// What its Package had before; `None` if the plan adds it.
    pub before: Option<Settings>,
    /// The revision that it returns to; 0 if it has none.
    pub revision: u64,
}

/// The part of a Package that plans write.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Settings {
    /// Which source it accepts.
    pub terms: Option<Terms>,
    /// A spec whose variant and components it has.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spec: Option<PackageSpec>,
    /// Its annotations.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub annotations: Annotations,
}

impl Settings {
    /// The settings of a Package with this spec and these annotations.
    pub fn new(spec: &PackageSpec, annotations: Annotations) -> Self {
        let mut reduced = PackageSpec::default();
        reduced.variant.clone_from(&spec.variant);
        reduced.components.clone_from(&spec.components);
        Self {
            terms: Some(Terms::of(spec)),
            spec: Some(reduced),
            annotations,
        }
    }

    /// Gives a Package these settings.
    pub fn write_to(&self, package: &mut Package) {
        if let Some(terms) = &self.terms {
            terms.write_to(&mut package.spec);
        }
        if let Some(spec) = &self.spec {
            package.spec.variant.clone_from(&spec.variant);
            package.spec.components.clone_from(&spec.components);
        }
        for (key, value) in &self.annotations {
            let all = &mut package.metadata.annotations;
            match value {
                Some(value) => all
                    .get_or_insert_default()
                    .insert(key.clone(), value.clone()),
                None => all.as_mut().and_then(|all| all.remove(key)),
            };
        }
    }
}

/// The value of [`keys::ROLLBACK_TO`]: a revision number, followed by `with LEADER/ID` if an intent asks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RollbackRequest<'a> {
    /// The revision to restore.
    pub revision: u64,
    /// The leader and the ID of the intent.
    pub with: Option<(&'a str, &'a str)>,
}

impl<'a> RollbackRequest<'a> {
    /// `None` if the text is malformed.
    pub fn parse(text: &'a str) -> Option<Self> {
        let (number, with) = match text.split_once(" with ") {
            Some((number, intent)) => (number, Some(intent.split_once('/')?)),
            None => (text, None),
        };
        let revision = number.parse().ok().filter(|n| *n > 0)?;
        Some(Self { revision, with })
    }
}

/// What the operator does next for an [`Intent`].
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Task<'a> {
    /// Write the source and the Package of every change, then enter [`Stage::Applying`].
    Write,
    /// Give a Package these settings.
    Edit(&'a str, Box<Settings>),
    /// Store this as the new state of the intent.
    Store(Intent),
    /// Delete these Packages, which the plan added, but keep their volumes.
    Remove(Vec<&'a str>),
    /// Remove the intent: it has succeeded.
    Finish,
    /// Look again later.
    Wait,
}

impl Intent {
    /// The intent that a Package leads.
    pub fn of(package: &Package) -> Option<Self> {
        serde_json::from_str(annotation(package, keys::PLAN)).ok()
    }

    /// An atomic plan.
    pub fn atomic(id: String, changes: Vec<Change>) -> Self {
        Self {
            id,
            changes,
            ..Self::default()
        }
    }

    /// The rollback of a platform.
    pub fn rollback(id: String, plan: &Plan) -> Self {
        let changes = plan.steps.iter().rev().map(|step| Change {
            package: step.package.clone(),
            revision: step.revision,
            before: Some(Settings {
                terms: step.terms.clone(),
                ..Settings::default()
            }),
            ..Change::default()
        });
        Self {
            stage: Stage::Undoing,
            ..Self::atomic(id, changes.collect())
        }
    }

    /// The value of the annotation.
    pub fn text(&self) -> String {
        json!(self).to_string()
    }

    /// Whether it has not ended.
    pub fn is_active(&self) -> bool {
        !matches!(self.stage, Stage::Undone | Stage::Failed)
    }

    /// Whether it is active and changes this package.
    pub fn covers(&self, package: &str) -> bool {
        self.is_active() && self.changes.iter().any(|change| change.package == package)
    }

    /// The packages that must not start a new revision now.
    pub fn frozen(&self) -> impl Iterator<Item = &str> {
        let free = match self.stage {
            Stage::Writing | Stage::Undoing => 0,
            Stage::Applying => self.reversible().len(),
            Stage::Committed | Stage::Undone | Stage::Failed => self.changes.len(),
        };
        self.changes
            .iter()
            .skip(free)
            .map(|change| change.package.as_str())
    }

    /// The changes before the point of no return.
    fn reversible(&self) -> &[Change] {
        self.changes
            .split(|change| change.is_unsafe)
            .next()
            .unwrap_or_default()
    }

    /// The same intent at another stage. One that has ended keeps only its message.
    #[must_use]
    pub fn at(&self, stage: Stage, message: String) -> Self {
        let mut next = Self {
            stage,
            message,
            ..self.clone()
        };
        if !next.is_active() {
            next.changes.clear();
        }
        next
    }

    /// What happens next. `view` has the Packages and revisions of the changes; `is_settled` says whether a package
    /// has seen all that concerns it, and `is_stuck` whether it has needed a person for some time. `now` is in seconds
    /// since the Unix epoch.
    pub fn next_task(
        &self,
        leader: &str,
        view: &Snapshot,
        now: i64,
        is_settled: impl Fn(&str) -> bool,
        is_stuck: impl Fn(&Package) -> bool,
    ) -> Task<'_> {
        let is_done = |change: &Change| change.is_done(view) && is_settled(&change.package);
        match self.stage {
            Stage::Writing => Task::Write,
            Stage::Applying | Stage::Committed => {
                if let Some(cancelled) = self.changes.iter().find_map(|c| c.cancellation(view)) {
                    Task::Store(self.at(Stage::Failed, cancelled))
                } else if let Some(why) =
                    self.changes.iter().find_map(|c| c.failure(view, &is_stuck))
                {
                    Task::Store(self.at(Stage::Undoing, why))
                } else if self.changes.iter().all(is_done) {
                    Task::Finish
                } else if self.frozen().next().is_some() && self.reversible().iter().all(is_done) {
                    Task::Store(self.at(Stage::Committed, String::new()))
                } else if let Some(why) = self.standstill(view, now) {
                    Task::Store(self.at(Stage::Undoing, why))
                } else {
                    Task::Wait
                }
            }
            Stage::Undoing => self.undo(leader, view),
            Stage::Undone | Stage::Failed => Task::Wait,
        }
    }

    /// Why the plan fails, if nothing has been under way for a whole upgrade timeout.
    fn standstill(&self, view: &Snapshot, now: i64) -> Option<String> {
        let free = &self.changes[..self.changes.len() - self.frozen().count()];
        let mut last_activity = self.since;
        for change in free {
            let status = view.packages.get(&change.package)?.status.as_ref()?;
            let ready = condition::find(&status.conditions, keys::READY)?;
            if view.history(&change.package).any(Record::is_in_flight) {
                return None;
            }
            last_activity = last_activity.max(ready.last_transition_time.0.as_second());
        }
        let behind = free.iter().find(|change| !change.is_done(view))?;
        let package = view.packages.get(&behind.package)?;
        let timeout = package.spec.upgrade_timeout().to_std().unwrap_or_default();
        let waited = u64::try_from(now - last_activity).ok()?;
        let available = package.status.as_ref()?.available.as_ref();
        let why = available.map_or(ready(package)?.1, |available| &available.held_by);
        (waited >= timeout.as_secs().max(LEAST_PATIENCE)).then(|| {
            format!(
                "{} does not move to {}: {why}",
                behind.package, behind.version
            )
        })
    }

    fn undo(&self, leader: &str, view: &Snapshot) -> Task<'_> {
        let is_requested = self.message.is_empty();
        let end = |stage, outcome: &str| {
            let parts = [self.message.as_str(), outcome];
            Task::Store(self.at(stage, parts[usize::from(is_requested)..].join("; ")))
        };
        let crossed = self
            .changes
            .iter()
            .filter(|c| !is_requested && c.revision > 0)
            .find_map(|c| {
                let crossed = unsafe_since(view.history(&c.package), c.revision).next()?;
                Some(format!("{} {}", c.package, crossed.version))
            });
        if let Some(crossed) = crossed {
            return end(
                Stage::Failed,
                &format!(
                    "not undone, because {crossed} is not rollback-safe; fix it forward, or roll back by hand"
                ),
            );
        }
        for change in self.changes.iter().rev() {
            match change.go_back(leader, &self.id, view) {
                Ok(None) => {}
                Ok(Some(task)) => return task,
                Err(why) => {
                    let package = &change.package;
                    return end(
                        Stage::Failed,
                        &format!("the rollback of {package} failed: {why}; request it again"),
                    );
                }
            }
        }
        let added = self
            .changes
            .iter()
            .filter(|c| c.before.is_none() && view.is_installed(&c.package));
        // Removing a package that has adopted or inherited its releases would uninstall what ran before the plan.
        let has_adopted = |c: &&Change| {
            (c.after.annotations.contains_key(keys::ADOPT) || c.newest > 0)
                && view.running(&c.package).is_some()
        };
        if let Some(Change { package, .. }) = added.clone().find(has_adopted) {
            let outcome = format!("not undone, because {package} has adopted its releases");
            return end(Stage::Failed, &outcome);
        }
        let mut added: Vec<&str> = added.map(|change| change.package.as_str()).collect();
        // The intent goes with its leader.
        added.sort_by_key(|name| *name == leader);
        match (added.is_empty(), is_requested) {
            (false, _) => Task::Remove(added),
            (true, true) => Task::Finish,
            (true, false) => end(Stage::Undone, "the whole plan was undone"),
        }
    }
}

/// The Ready condition's reason and message, if it is about the current generation.
fn ready(package: &Package) -> Option<(PackageReason, &str)> {
    let found = condition::find(&package.status.as_ref()?.conditions, keys::READY)?;
    let is_current = found.observed_generation == package.metadata.generation;
    Some((
        found.reason.parse().ok().filter(|_| is_current)?,
        &found.message,
    ))
}

impl Change {
    fn since<'a>(&self, view: &'a Snapshot) -> impl Iterator<Item = &'a Record> {
        view.history(&self.package)
            .filter(|r| r.number > self.newest)
    }

    fn is_done(&self, view: &Snapshot) -> bool {
        let (Some(package), Some(newest)) = (
            view.packages.get(&self.package),
            view.history(&self.package).next_back(),
        ) else {
            return false;
        };
        let is_planned = newest
            .provenance
            .as_ref()
            .is_none_or(|p| p.digest == self.digest);
        // A newer release may have appeared meanwhile.
        let is_newer = newest.number > self.newest
            && versions::compare(&newest.version, &self.version).is_ge();
        newest.is_good()
            && (is_planned || is_newer)
            && ready(package).is_some_and(|(reason, _)| reason.status())
    }

    fn cancellation(&self, view: &Snapshot) -> Option<String> {
        let name = &self.package;
        if view
            .packages
            .get(name)
            .is_some_and(|package| !stays(package))
        {
            return Some(format!("cancelled: {name} was removed"));
        }
        self.since(view)
            .any(|r| r.requested)
            .then(|| format!("cancelled: {name} was rolled back"))
    }

    fn failure(&self, view: &Snapshot, is_stuck: impl Fn(&Package) -> bool) -> Option<String> {
        let package = view.packages.get(&self.package)?;
        let (reason, message) = ready(package)?;
        let has_failed = matches!(
            reason,
            PackageReason::UpgradeFailed | PackageReason::UpgradeRolledBack
        ) && self.since(view).any(|r| r.phase == Phase::Failed);
        (has_failed || is_stuck(package))
            .then(|| format!("{} {} failed: {message}", self.package, self.version))
    }

    /// The next task of restoring the package; `None` once it is back.
    fn go_back<'a>(
        &'a self,
        leader: &str,
        id: &str,
        view: &Snapshot,
    ) -> Result<Option<Task<'a>>, String> {
        let (Some(before), Some(package)) = (
            &self.before,
            view.packages.get(&self.package).filter(|p| stays(p)),
        ) else {
            return Ok(None);
        };
        let mut settings = before.clone();
        if self.revision == 0 {
            let mut restored = package.clone();
            settings.write_to(&mut restored);
            return Ok(
                (restored != *package).then(|| Task::Edit(&self.package, Box::new(settings)))
            );
        }
        let intent = format!("{leader}/{id}");
        let conditions = package
            .status
            .as_ref()
            .map_or(&[][..], |status| &status.conditions);
        let refusal = condition::find(conditions, keys::ROLLBACK_REFUSED)
            .filter(|c| c.message.contains(&intent));
        let mut history = view.history(&self.package);
        match history.find(|r| r.hold.as_ref().is_some_and(|hold| hold.plan == id)) {
            _ if !annotation(package, keys::ROLLBACK_TO).is_empty() => Ok(Some(Task::Wait)),
            Some(restoring) if restoring.is_good() => Ok(None),
            Some(restoring) if restoring.is_in_flight() => Ok(Some(Task::Wait)),
            Some(restoring) => Err(format!("see its revision {}", restoring.number)),
            None if refusal.is_some() => {
                Err(refusal.map(|c| c.message.clone()).unwrap_or_default())
            }
            None => {
                let request = format!("{} with {intent}", self.revision);
                settings
                    .annotations
                    .insert(keys::ROLLBACK_TO.to_owned(), Some(request));
                Ok(Some(Task::Edit(&self.package, Box::new(settings))))
            }
        }
    }
}

impl Snapshot {
    /// What undoing an intent does.
    pub fn undo(&self, intent: &Intent) -> Plan {
        let (added, changed): (Vec<_>, Vec<_>) = intent
            .changes
            .iter()
            .rev()
            .partition(|c| c.before.is_none());
        let steps = changed.into_iter().filter_map(|change| {
            let target = self
                .history(&change.package)
                .find(|r| r.number == change.revision)?;
            Some(self.step(
                &change.package,
                target,
                change.before.as_ref()?.terms.clone(),
            ))
        });
        Plan {
            steps: steps.collect(),
            removed: added
                .into_iter()
                .map(|change| change.package.clone())
                .collect(),
            ..Plan::default()
        }
    }

    /// The leader of the active intent that changes a package.
    pub fn leader_of(&self, name: &str) -> Option<&str> {
        let mut packages = self.packages.iter();
        let found = packages
            .find(|(_, package)| Intent::of(package).is_some_and(|intent| intent.covers(name)));
        found.map(|(leader, _)| leader.as_str())
    }
}

#[cfg(test)]
mod tests;
