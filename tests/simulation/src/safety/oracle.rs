//! The safety rules, checked against the API server's log and the steps of a history.
//!
//! The oracle calls no product code. It knows releases from the catalog, and keeps three things apart: what runs, what
//! was requested and what is offered. [`requests`] records what each step permits, [`changes`] checks every change of an
//! object against that, and [`rest`] checks the state in which the cluster settles.

/// Returns a [`Violation`] of the rule with this number unless the condition holds.
macro_rules! ensure {
    ($rule:literal, $holds:expr, $($what:tt)+) => {
        let holds: bool = $holds;
        if !holds {
            return Err(Violation { rule: $rule, what: format!($($what)+) });
        }
    };
}

mod changes;
mod requests;
mod rest;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::catalog::{Known, MAIN, RELEASES, satisfies};
use super::step::{Name, Removal, Step};

/// A broken safety rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The number of the rule.
    pub rule: u8,
    /// What happened.
    pub what: String,
}

type Checked = Result<(), Violation>;

#[derive(Default)]
pub(super) struct Oracle {
    packages: BTreeMap<Name, Tracked>,
    offer: Offer,
    /// The step whose requests are being sent.
    step: Option<Step>,
    /// The steps that took effect since the last rest, each with the releases that it planned or restores.
    batch: Vec<(Step, Vec<Known>)>,
    /// The releases whose revisions failed since the last rest.
    failed: BTreeSet<Known>,
}

#[derive(Default)]
struct Offer {
    now: BTreeSet<Known>,
    /// What the operator may believe to be offered.
    possible: BTreeSet<Known>,
    /// What it must know to be offered.
    certain: BTreeSet<Known>,
    subscribed: BTreeSet<Name>,
    down: BTreeSet<Name>,
}

/// Everything that is known about one package name.
#[derive(Default)]
struct Tracked {
    /// The Package; null if there is none.
    object: Value,
    revisions: BTreeMap<u64, Revision>,
    /// The data of its ConfigMap.
    live: Value,
    /// That data when its last revision succeeded.
    applied: Value,
    /// The values of `tier` that it has had.
    tiers: BTreeSet<String>,
    /// The UID of its claim.
    claim: Option<String>,
    /// The content of its Secret.
    password: String,
    wish: Wish,
    rested: Rested,
}

struct Revision {
    release: Known,
    phase: Phase,
    is_restored: bool,
    /// Its objects were written.
    has_run: bool,
    /// What the packages that it requires, directly or not, ran when it succeeded.
    members: Vec<Known>,
    /// The values of `tier` that could be passed to it when it started.
    tiers: Vec<&'static str>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    InProgress,
    Succeeded,
    Failed,
}

/// What people have requested for a Package.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent permissions")]
struct Wish {
    /// A requested move is outstanding.
    may_move: bool,
    /// The releases that accepted plans showed.
    planned: Vec<Known>,
    /// An exact version that a person chose.
    pin: Option<String>,
    lock: Option<Known>,
    hold: Option<Hold>,
    /// The hold that a requested rollback leads to.
    rollback: Option<Hold>,
    /// A rollback was requested, even if a later request has replaced it.
    may_restore: bool,
    /// It is part of an atomic plan in progress.
    may_undo: bool,
    removal: Option<Removal>,
    /// The Package found a release without its revisions, which the operator may reconstruct.
    is_inherited: bool,
}

#[derive(Clone, Copy)]
struct Hold {
    release: Known,
    /// The package that was rolled back; none for an undone atomic plan.
    by: Option<Name>,
}

/// A package at the last rest.
#[derive(Default)]
struct Rested {
    running: Option<Known>,
    /// None if there was no Package.
    constraint: Option<String>,
    is_ready: bool,
    may_move: bool,
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn shown(release: Option<Known>) -> String {
    release.map_or("nothing".to_owned(), ToString::to_string)
}

fn conflict(a: Known, b: Known) -> bool {
    let excludes = |a: Known, b: Known| {
        let mut names = a.lists("conflicts:");
        names.any(|name| name == b.package || provides(b, name))
    };
    a.package != b.package && (excludes(a, b) || excludes(b, a))
}

fn provides(release: Known, capability: &str) -> bool {
    release.lists("provides:").any(|name| name == capability)
}

/// Whether `other` satisfies every constraint that `requirer` has on its package.
fn accepts(requirer: Known, other: Known) -> bool {
    let mut needs = requirer.requires();
    needs.all(|(name, constraint)| name != other.package || satisfies(other.version, constraint))
}

fn requires(requirer: Known, package: &str) -> bool {
    requirer.requires().any(|(name, _)| name == package)
}

impl Tracked {
    fn exists(&self) -> bool {
        !self.object.is_null()
    }

    fn stays(&self) -> bool {
        self.exists() && self.object["metadata"]["deletionTimestamp"].is_null()
    }

    fn constraint(&self) -> &str {
        text(&self.object["spec"]["version"])
    }

    fn is_suspended(&self) -> bool {
        self.object["spec"]["suspend"] == true
    }

    fn has_annotation(&self, name: &str) -> bool {
        self.object["metadata"]["annotations"][format!("kubepkg.dev/{name}")].is_string()
    }

    /// Whether it carries a plan that has not ended.
    fn leads_plan(&self) -> bool {
        let plan = text(&self.object["metadata"]["annotations"]["kubepkg.dev/plan"]);
        serde_json::from_str::<Value>(plan)
            .is_ok_and(|plan| !matches!(text(&plan["stage"]), "Undone" | "Failed"))
    }

    fn condition(&self, kind: &str) -> &Value {
        let conditions = self.object["status"]["conditions"].as_array();
        let found = conditions.into_iter().flatten().find(|c| c["type"] == kind);
        found.unwrap_or(&Value::Null)
    }

    fn is_ready(&self) -> bool {
        self.condition("Ready")["status"] == "True"
    }

    /// Ready, and neither held nor suspended.
    fn is_following(&self) -> bool {
        self.condition("Ready")["reason"] == "ReconciliationSucceeded" && !self.is_suspended()
    }

    fn state(&self) -> String {
        let ready = self.condition("Ready");
        format!("{}: {}", text(&ready["reason"]), text(&ready["message"]))
    }

    /// The revisions in a phase, newest first.
    fn in_phase(&self, phase: Phase) -> impl Iterator<Item = &Revision> {
        let revisions = self.revisions.values().rev();
        revisions.filter(move |revision| self.exists() && revision.phase == phase)
    }

    fn running(&self) -> Option<Known> {
        Some(self.in_phase(Phase::Succeeded).next()?.release)
    }

    /// What runs, and what is being applied.
    fn active(&self) -> impl Iterator<Item = Known> {
        let in_progress = self.in_phase(Phase::InProgress).map(|r| r.release);
        self.running().into_iter().chain(in_progress)
    }

    /// An unsafe release that has run since `target` last worked.
    fn unsafe_since(&self, target: Known) -> Option<Known> {
        let revisions = self.revisions.values().rev();
        let mut since =
            revisions.take_while(|r| r.release != target || r.phase != Phase::Succeeded);
        let found = since.find(|r| r.has_run && r.release != target && r.release.is("unsafe"));
        found.map(|revision| revision.release)
    }

    /// The request that forbids a move to `release`.
    fn forbids(&self, release: Known) -> Option<String> {
        let Wish {
            pin, lock, hold, ..
        } = &self.wish;
        let pin = pin.iter().find(|pin| *pin != release.version);
        let hold = hold.map(|hold| hold.release);
        let other = |kept: &Known| *kept != release;
        match hold {
            Some(kept) => other(&kept).then(|| format!("rolled back to {kept}")),
            None => (pin.map(|pin| format!("pinned to {pin}")))
                .or(lock.filter(other).map(|lock| format!("locked to {lock}"))),
        }
    }
}

impl Offer {
    fn is_complete(&self) -> bool {
        self.down.is_empty() && self.subscribed.len() == 2
    }

    /// Whether the main repository is known to carry the package of a release from the mirror.
    fn shadows(&self, release: Known) -> bool {
        let mut certain = self.certain.iter();
        release.repository() != MAIN
            && certain.any(|other| other.package == release.package && other.repository() == MAIN)
    }
}

impl Oracle {
    pub(super) fn new() -> Self {
        let names = RELEASES.iter().map(|r| (r.package, Tracked::default()));
        Self {
            packages: names.collect(),
            ..Self::default()
        }
    }

    pub(super) fn is_busy(&self) -> bool {
        let mut packages = self.packages.values();
        packages.any(|p| p.leads_plan() || p.in_phase(Phase::InProgress).next().is_some())
    }

    /// One line about what runs.
    pub(super) fn summary(&self) -> String {
        let packages = self.existing().map(|(name, package)| {
            let running = package
                .running()
                .map_or(name.to_owned(), ToString::to_string);
            let reason = text(&package.condition("Ready")["reason"]);
            let reason = reason.replace("ReconciliationSucceeded", "Ready");
            format!("{running} [{}] {reason}", package.constraint())
        });
        packages.collect::<Vec<_>>().join(", ")
    }

    fn existing(&self) -> impl Iterator<Item = (Name, &Tracked)> {
        let packages = self.packages.iter().map(|(name, package)| (*name, package));
        packages.filter(|(_, package)| package.exists())
    }

    fn tracked(&mut self, name: Name) -> &mut Tracked {
        self.packages.entry(name).or_default()
    }

    fn running(&self) -> impl Iterator<Item = Known> {
        self.packages.values().filter_map(Tracked::running)
    }

    /// What still runs without a Package.
    fn orphans(&self) -> impl Iterator<Item = Known> {
        let orphaned = self.packages.values().filter(|package| !package.exists());
        orphaned.filter_map(|package| Some(package.revisions.values().next_back()?.release))
    }

    /// A requirement of `release` that nothing running satisfies.
    fn unmet(&self, release: Known) -> Option<&'static str> {
        let is_met = |name| (self.packages[name].running()).is_some_and(|r| accepts(release, r));
        let mut packages = release.requires().map(|(name, _)| name);
        let mut capabilities = release.lists("needs:");
        (packages.find(|name| !is_met(*name)))
            .or_else(|| capabilities.find(|name| !self.running().any(|r| provides(r, name))))
    }

    fn rival(&self, release: Known) -> Option<Known> {
        let mut active = self.packages.values().flat_map(Tracked::active);
        active.find(|other| conflict(release, other))
    }

    /// The running releases that lose a requirement if `from` is replaced by `to`.
    fn broken_by(&self, from: Known, to: Known) -> impl Iterator<Item = Known> {
        let is_lost = move |capability| {
            let mut others = self.running().filter(|other| *other != from);
            provides(from, capability)
                && !provides(to, capability)
                && !others.any(|other| provides(other, capability))
        };
        let staying = self.packages.values().filter(|package| package.stays());
        staying.flat_map(Tracked::active).filter(move |dependent| {
            (accepts(dependent, from) && !accepts(dependent, to))
                || dependent.lists("needs:").any(is_lost)
        })
    }
}
