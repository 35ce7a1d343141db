//! The rules for each change of a Package, a revision, a claim or a ConfigMap.

use serde_json::Value;

use super::{
    Checked, Hold, Oracle, Phase, Revision, Tracked, Violation, Wish, accepts, requires, shown,
    text,
};
use crate::safety::catalog::{Known, MAIN, releases, satisfies};
use crate::safety::step::{Command, Name, Removal, Step};

/// The default of `revisionHistoryLimit`.
const HISTORY_LIMIT: usize = 10;

impl Oracle {
    /// Checks and records an event of the API server.
    pub(in crate::safety) fn observe(&mut self, event: &str, object: Value) -> Checked {
        let owner = object["spec"]["package"].as_str();
        let owner = owner.unwrap_or(text(&object["metadata"]["name"]));
        let Some((&name, _)) = self.packages.get_key_value(owner) else {
            return Ok(());
        };
        let is_deleted = event == "DELETED";
        match text(&object["kind"]) {
            "Package" => self.package(name, is_deleted, object),
            "PackageRevision" => self.revision(name, is_deleted, &object),
            "ConfigMap" => self.objects(name, is_deleted, &object),
            _ => self.claim(name, is_deleted, &object),
        }
    }

    fn package(&mut self, name: Name, is_deleted: bool, object: Value) -> Checked {
        let package = &self.packages[name];
        if is_deleted {
            // A package keeps running while it is restored.
            if !matches!(self.step, Some(Step::Restore { .. })) {
                ensure!(
                    5,
                    package.wish.removal.is_some(),
                    "{name} was removed without a request"
                );
                let package = self.tracked(name);
                (package.object, package.wish) = (Value::Null, Wish::default());
            }
            return Ok(());
        }
        let (old, new) = (package.constraint(), text(&object["spec"]["version"]));
        if !package.exists() {
            let package = self.tracked(name);
            package.wish.is_inherited = !package.live.is_null();
            package.wish.may_move = true;
        } else if old != new {
            let wish = &package.wish;
            let is_planned = match self.step {
                Some(Step::Plan(Command::Set(..), _)) => false,
                Some(Step::Plan(Command::Upgrade(named), _)) if named == name => true,
                Some(Step::Plan(..) | Step::Constrain(..)) => wish.pin.is_none(),
                _ => false,
            };
            let is_derived = package.has_annotation("dependency") && wish.lock.is_none();
            ensure!(
                5,
                is_planned || is_derived || wish.may_restore || wish.may_undo,
                "the constraint of {name} changed from {old} to {new} without a request"
            );
            let follows_request = self.existing().any(|(other, requirer)| {
                requirer.wish.may_move && releases(other).any(|release| requires(release, name))
            });
            let wish = &mut self.tracked(name).wish;
            wish.may_move |= follows_request;
            wish.pin = None;
        }
        self.tracked(name).object = object;
        Ok(())
    }

    fn claim(&mut self, name: Name, is_deleted: bool, claim: &Value) -> Checked {
        let is_helm = matches!(
            self.step,
            Some(Step::HelmRollback(_) | Step::HelmUpgrade(_))
        );
        let package = self.tracked(name);
        if !is_deleted && claim["metadata"]["deletionTimestamp"].is_null() {
            package.claim = Some(text(&claim["metadata"]["uid"]).to_owned());
        } else if package.claim.take().is_some() {
            let is_requested = matches!(
                package.wish.removal,
                Some(Removal::Plain | Removal::Autoremove | Removal::Delete)
            );
            ensure!(
                1,
                is_requested || is_helm,
                "the claim of {name} was deleted without a request"
            );
        }
        Ok(())
    }

    fn objects(&mut self, name: Name, is_deleted: bool, config: &Value) -> Checked {
        let package = self.tracked(name);
        if is_deleted {
            let is_requested = match package.wish.removal {
                Some(how) => !matches!(how, Removal::Orphan | Removal::DeleteOrphaning),
                None => package.exists() && package.applied.is_null() && !package.wish.is_inherited,
            };
            ensure!(
                2,
                is_requested,
                "the objects of {name} were deleted without a request"
            );
            (package.live, package.applied) = (Value::Null, Value::Null);
            package.tiers.clear();
            return Ok(());
        }
        package.live = config["data"].clone();
        let tier = text(&config["data"]["tier"]);
        let is_new = !tier.is_empty() && package.tiers.insert(tier.to_owned());
        if let Some(newest) = package.revisions.values_mut().next_back() {
            newest.has_run |= package.live["release"] == newest.release.chart_version();
            ensure!(
                3,
                !is_new || newest.tiers.contains(&tier),
                "{name} got the values of platform {tier}, which neither runs nor is admitted"
            );
        }
        Ok(())
    }

    fn revision(&mut self, name: Name, is_deleted: bool, object: &Value) -> Checked {
        let (package, spec) = (&self.packages[name], &object["spec"]);
        let number = spec["revision"].as_u64().unwrap_or_default();
        if is_deleted {
            if !matches!(self.step, Some(Step::Restore { history: true, .. })) {
                // A restored revision only repeats another one.
                let has_worked = package.revisions.get(&number).is_some_and(|r| {
                    let same = package
                        .in_phase(Phase::Succeeded)
                        .filter(|other| other.release == r.release);
                    r.phase == Phase::Succeeded && !(r.is_restored && same.count() > 1)
                });
                let may_go = !package.stays()
                    || package.wish.is_inherited
                    || package.in_phase(Phase::Succeeded).count() >= HISTORY_LIMIT;
                ensure!(
                    8,
                    !has_worked || may_go,
                    "the successful revision {number} of {name} was dropped"
                );
                self.tracked(name).revisions.remove(&number);
            }
            return Ok(());
        }
        if !package.revisions.contains_key(&number) {
            let digest = &spec["components"][0]["chartDigest"];
            let exact = releases(name).find(|release| *digest == release.chart_digest);
            let Some(release) =
                exact.or_else(|| releases(name).find(|r| spec["version"] == r.version))
            else {
                let what = format!(
                    "revision {number} of {name} has the unknown version {}",
                    spec["version"]
                );
                return Err(Violation { rule: 9, what });
            };
            self.start(number, release, spec["restoredFrom"].as_u64())?;
        }
        let phase = match text(&object["status"]["phase"]) {
            "Applied" | "Superseded" => Phase::Succeeded,
            "Failed" | "RolledBack" => Phase::Failed,
            _ => return Ok(()),
        };
        self.finish(name, number, phase)
    }

    fn start(&mut self, number: u64, release: Known, restores: Option<u64>) -> Checked {
        let package = &self.packages[release.package];
        let origin = restores.and_then(|number| package.revisions.get(&number));
        let revision = Revision {
            release,
            phase: Phase::InProgress,
            is_restored: restores.is_some(),
            has_run: false,
            members: origin.map(|r| r.members.clone()).unwrap_or_default(),
            tiers: self.admitted_tiers(),
        };
        let rollback = package.wish.rollback.filter(|hold| hold.release == release);
        if let Some(hold) = rollback.filter(|_| restores.is_some()) {
            let wish = &mut self.tracked(release.package).wish;
            // A package that was rolled back by itself stays so, unless its platform takes it elsewhere.
            let by = wish
                .hold
                .filter(|old| old.release == release)
                .and_then(|old| old.by)
                .filter(|by| *by == release.package);
            wish.hold = Some(Hold {
                by: by.or(hold.by),
                release,
            });
        } else if package.wish.is_inherited || rollback.is_some() {
            // Reconstructed, or requested.
        } else if restores.is_some() {
            let crossed = package.unsafe_since(release);
            ensure!(
                8,
                package.wish.may_restore || crossed.is_none(),
                "{release} was restored automatically, although the unsafe {} has run since",
                shown(crossed)
            );
        } else {
            self.check_start(package, release)?;
        }
        self.tracked(release.package)
            .revisions
            .insert(number, revision);
        Ok(())
    }

    /// The rules for a revision that is not a rollback.
    fn check_start(&self, package: &Tracked, to: Known) -> Checked {
        let (from, wish) = (package.running(), &package.wish);
        let is_held_there = wish.hold.is_some_and(|hold| hold.release == to);
        ensure!(
            5,
            !package.is_suspended() || matches!(self.step, Some(Step::Suspend(..))),
            "{to} started while the package is suspended"
        );
        let is_requested = wish.planned.contains(&to)
            || (wish.may_move && satisfies(to.version, package.constraint()));
        let crossed = package
            .unsafe_since(from.unwrap_or(to))
            .filter(|crossed| *crossed > to);
        ensure!(
            8,
            is_requested || is_held_there || crossed.is_none(),
            "the package went back to {to} by itself, although the unsafe {} has run since",
            shown(crossed)
        );
        if from == Some(to) || is_held_there {
            return Ok(());
        }
        let forbidden = package.forbids(to);
        ensure!(
            5,
            forbidden.is_none(),
            "{to} started, although the package is {}",
            forbidden.unwrap_or_default()
        );
        let (unmet, rival) = (self.unmet(to), self.rival(to));
        ensure!(
            3,
            rival.is_none(),
            "{to} started, although it conflicts with {}",
            shown(rival)
        );
        ensure!(
            4,
            unmet.is_none(),
            "{to} started before its requirement {}",
            unmet.unwrap_or_default()
        );
        let Some(from) = from.filter(|_| !wish.planned.contains(&to)) else {
            return Ok(());
        };
        let falls = from.repository() == MAIN && to.repository() != MAIN;
        ensure!(
            6,
            !(falls && self.offer.shadows(to)),
            "{from} fell back to {to}, although the main repository carries the package"
        );
        if is_requested {
            return Ok(());
        }
        ensure!(
            4,
            to > from,
            "{from} was downgraded to {to} without a request"
        );
        ensure!(
            4,
            satisfies(to.version, package.constraint()),
            "{to} started outside the constraint {}",
            package.constraint()
        );
        let was_subscribed = self.offer.certain.iter().any(|r| r.repository() == MAIN);
        ensure!(
            4,
            !(falls && was_subscribed),
            "{from} fell to {to} without a request"
        );
        let broken = self
            .broken_by(from, to)
            .find(|dependent| !self.can_follow(dependent, to));
        ensure!(
            4,
            broken.is_none(),
            "{to} started without a request and breaks the running {}",
            shown(broken)
        );
        Ok(())
    }

    /// Whether a dependent may move to a release that works with `to`.
    fn can_follow(&self, dependent: Known, to: Known) -> bool {
        let package = &self.packages[dependent.package];
        let is_derived = package.has_annotation("dependency");
        let mut offered = releases(dependent.package).filter(|r| self.offer.possible.contains(r));
        !package.is_suspended()
            && offered.any(|next| {
                (next > dependent || package.wish.may_move)
                    && (is_derived || satisfies(next.version, package.constraint()))
                    && package.forbids(next).is_none()
                    && (requires(dependent, to.package) || next.lists("needs:").next().is_none())
                    && accepts(next, to)
            })
    }

    /// The versions of `platform` that run, or that it is admitted to move to.
    fn admitted_tiers(&self) -> Vec<&'static str> {
        let platform = &self.packages["platform"];
        // The client creates the Packages of a plan one by one.
        let is_writing = matches!(self.step, Some(Step::Plan(..)));
        let admitted = releases("platform").filter(|release| {
            platform.exists()
                && !platform.is_suspended()
                && platform.forbids(release).is_none()
                && satisfies(release.version, platform.constraint())
                && release
                    .requires()
                    .all(|(name, _)| is_writing || self.packages[name].exists())
        });
        platform
            .active()
            .chain(admitted)
            .map(|r| r.version)
            .collect()
    }

    fn finish(&mut self, name: Name, number: u64, phase: Phase) -> Checked {
        let revision = self.packages[name].revisions.get(&number);
        let Some(revision) = revision.filter(|revision| revision.phase == Phase::InProgress) else {
            return Ok(());
        };
        let (release, is_restored) = (revision.release, revision.is_restored);
        let members = self.members(release);
        if phase == Phase::Failed {
            self.failed.insert(release);
        }
        let package = self.tracked(name);
        if let Some(revision) = package.revisions.get_mut(&number) {
            revision.phase = phase;
            if !is_restored {
                revision.members = members;
            }
        }
        if phase == Phase::Failed || release.is("meta") {
            return Ok(());
        }
        let before = std::mem::replace(&mut package.applied, package.live.clone());
        if !package.wish.is_inherited {
            let live = &package.live;
            ensure!(
                9,
                live["release"] == release.chart_version(),
                "{release} is recorded as applied, but the chart {} runs",
                live["release"]
            );
            ensure!(
                3,
                is_restored
                    || package.wish.may_restore
                    || text(&before["tier"]).is_empty()
                    || !text(&live["tier"]).is_empty(),
                "{name} lost the values that platform passed to it"
            );
        }
        Ok(())
    }

    /// What the packages run that a release requires, directly or not.
    fn members(&self, release: Known) -> Vec<Known> {
        let direct = release
            .requires()
            .filter_map(|(name, _)| self.packages[name].running());
        let mut members = direct
            .flat_map(|member| [vec![member], self.members(member)].concat())
            .collect::<Vec<_>>();
        members.sort();
        members.dedup();
        members
    }
}
