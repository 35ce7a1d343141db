//! What each step permits and forbids, and the rules for what the client agrees to do.
//!
//! Permissions start before a step's first request. Restrictions start once the operator has seen its last one.

use super::{
    Checked, Hold, Oracle, Phase, Violation, accepts, conflict, provides, requires, shown, text,
};
use crate::safety::catalog::{Known, find};
use crate::safety::person::Told;
use crate::safety::step::{Command, Name, Removal, Step};

impl Oracle {
    /// A step that is not refused starts.
    pub(in crate::safety) fn begin(&mut self, step: &Step, told: &Told) -> Checked {
        let mut releases = Vec::new();
        match (step, told) {
            (&Step::Plan(command, atomic), Told::Plan(planned)) => {
                releases.clone_from(planned);
                self.plan(command, planned)?;
                for release in planned.iter().filter(|_| atomic) {
                    let package = self.tracked(release.package);
                    package.wish.may_undo = true;
                    if !package.exists() && package.applied.is_null() {
                        package.wish.removal = Some(Removal::KeepVolumes);
                    }
                }
            }
            (&Step::Constrain(name, to), _) if to != self.packages[name].constraint() => {
                self.ask_to_move(name);
                self.tracked(name).wish.pin = None;
            }
            (&Step::Retry(name), _) => self.release_holds(name),
            (&Step::RollBack(name, to), &Told::Restores(number)) => {
                releases = self.roll_back(name, number, to.is_none())?;
            }
            (&Step::Remove(name, how), Told::Removes(names)) => self.remove(name, how, names)?,
            (Step::Lock, Told::Locked(lock)) => {
                for (name, package) in self.existing().filter(|(_, package)| package.stays()) {
                    let entry = &lock["packages"][name];
                    let build = entry["build"].as_i64().and_then(|n| n.try_into().ok());
                    let locked = find(name, text(&entry["version"]), build.unwrap_or_default());
                    ensure!(
                        3,
                        locked == package.running(),
                        "the lock file has {}, but {} runs",
                        shown(locked),
                        shown(package.running())
                    );
                }
            }
            (&Step::Rotate(name, n), _) => self.tracked(name).password = format!("secret-{n}"),
            (Step::Restore { history: false, .. }, _) => {
                for package in self.packages.values_mut().filter(|p| p.exists()) {
                    package.wish.hold = None;
                    package.wish.may_move = true;
                    package.wish.is_inherited = true;
                }
            }
            _ => self.change_offer(step),
        }
        self.step = Some(step.clone());
        self.batch.push((step.clone(), releases));
        Ok(())
    }

    /// The operator has seen all requests of the current step.
    pub(in crate::safety) fn end(&mut self) {
        match self.step.take() {
            Some(Step::Plan(Command::Install(name, to), _) | Step::Constrain(name, to)) => {
                let package = self.tracked(name);
                let constraint = package.constraint().to_owned();
                let is_exact = to.starts_with(|c: char| c.is_ascii_digit());
                // The constraint of a dependency counts as derived from its requirers.
                if is_exact && to == constraint && !package.has_annotation("dependency") {
                    package.wish.pin = Some(constraint);
                }
            }
            Some(Step::Plan(Command::Locked, _)) => {
                let planned = self.batch.last().map(|(_, planned)| planned.clone());
                for release in planned.into_iter().flatten() {
                    self.tracked(release.package).wish.lock = Some(release);
                }
            }
            _ => {}
        }
    }

    fn change_offer(&mut self, step: &Step) {
        let offer = &mut self.offer;
        match *step {
            Step::Publish(ref releases) => {
                offer.now.extend(releases);
                offer.possible.extend(releases);
            }
            Step::Withdraw(release) => {
                offer.now.remove(release);
                offer.certain.remove(release);
            }
            Step::Outage(name, true) => offer.down.extend([name]),
            Step::Outage(name, false) => offer.down.retain(|other| *other != name),
            Step::Subscribe(name, true) => offer.subscribed.extend([name]),
            Step::Subscribe(name, false) => {
                offer.subscribed.remove(name);
                offer.certain.retain(|release| release.repository() != name);
            }
            _ => {}
        }
    }

    /// Ends the rollback of a package, of the members that went back with it, and of undone plans.
    fn release_holds(&mut self, name: Name) {
        for (other, package) in &mut self.packages {
            let ends = |hold: &mut Hold| *other == name || hold.by.is_none_or(|by| by == name);
            let wish = &mut package.wish;
            let ended = wish.hold.take_if(ends).or(wish.rollback.take_if(ends));
            wish.may_move |= ended.is_some();
        }
    }

    fn ask_to_move(&mut self, name: Name) {
        self.release_holds(name);
        let wish = &mut self.tracked(name).wish;
        (wish.may_move, wish.lock) = (true, None);
    }

    fn plan(&mut self, command: Command, planned: &[Known]) -> Checked {
        let named = match command {
            Command::Set(..) => return Ok(()),
            Command::Install(name, _) | Command::Upgrade(name) => vec![name],
            Command::Locked => planned.iter().map(|release| release.package).collect(),
            Command::UpgradeAll => Vec::new(),
        };
        for name in &named {
            self.ask_to_move(name);
            if !matches!(command, Command::Upgrade(_)) {
                self.tracked(name).wish.pin = None;
            }
        }
        let is_provided = |capability| planned.iter().any(|other| provides(other, capability));
        for &to in planned {
            let package = &self.packages[to.package];
            let from = package.running();
            if from == Some(to) {
                continue;
            }
            let is_named = named.contains(&to.package);
            let forbidden = package.forbids(to).filter(|_| !is_named);
            ensure!(
                5,
                forbidden.is_none(),
                "the plan has {to}, although the package is {}",
                forbidden.unwrap_or_default()
            );
            let has_had = package.revisions.values().any(|r| r.release == to)
                && from.is_none_or(|from| from.repository() == to.repository());
            let is_new = !has_had && !package.wish.planned.contains(&to);
            ensure!(
                6,
                !(is_new && self.offer.shadows(to)),
                "the plan has {to}, although the main repository carries the package"
            );
            let mut is_requested = is_named || command == Command::UpgradeAll;
            if let Some(from) = from {
                let is_upgrade = is_named && matches!(command, Command::Upgrade(_));
                ensure!(
                    5,
                    !is_upgrade || to.version >= from.version,
                    "`upgrade` plans a downgrade from {from} to {to}"
                );
                let is_chosen =
                    matches!(command, Command::Install(_, constraint) if !constraint.is_empty());
                let broken = self.broken_by(from, to).find(|dependent| {
                    let moves = planned
                        .iter()
                        .any(|other| other.package == dependent.package)
                        || self.packages[dependent.package].wish.may_move;
                    let is_served =
                        accepts(dependent, to) && dependent.lists("needs:").all(is_provided);
                    !(moves || is_served)
                });
                ensure!(
                    3,
                    is_chosen || broken.is_none(),
                    "the plan has {to}, which breaks the running {}",
                    shown(broken)
                );
                is_requested |= must_move(from, to, planned);
            }
            let wish = &mut self.tracked(to.package).wish;
            if is_requested || from.is_none() {
                wish.may_move = true;
                wish.planned.push(to);
            }
        }
        Ok(())
    }

    /// Returns the releases that are to be restored.
    fn roll_back(
        &mut self,
        name: Name,
        number: u64,
        is_default: bool,
    ) -> Result<Vec<Known>, Violation> {
        let package = &self.packages[name];
        let target = package.revisions.get(&number);
        let Some(target) = target.filter(|target| target.phase == Phase::Succeeded) else {
            let what = format!("rollback accepts revision {number} of {name}, which never worked");
            return Err(Violation { rule: 8, what });
        };
        // What worked last is the current state if the package has tried to leave it, and otherwise the one before.
        let newest = package.revisions.values().next_back();
        let has_left = newest.is_some_and(|newest| newest.phase != Phase::Succeeded)
            || package.condition("Ready")["reason"] == "UpgradeRolledBack";
        let is_certain = has_left
            || package.is_following()
            || (package.is_ready() && package.wish.hold.is_some_and(|hold| hold.by.is_some()));
        let expected = package
            .in_phase(Phase::Succeeded)
            .nth(usize::from(!has_left));
        let expected = expected.map(|revision| revision.release);
        ensure!(
            8,
            !is_default || !is_certain || expected.is_none_or(|it| it == target.release),
            "rollback selects {}, but the last state that worked is {}",
            target.release,
            shown(expected)
        );

        let mut releases = vec![target.release];
        releases.extend(target.members.iter().filter(|_| target.release.is("meta")));
        for &release in &releases {
            let wish = &mut self.tracked(release.package).wish;
            let by = Some(name);
            (wish.rollback, wish.may_restore) = (Some(Hold { release, by }), true);
        }
        Ok(releases)
    }

    fn remove(&mut self, named: Name, how: Removal, removed: &[String]) -> Checked {
        let goes = |name: &str| removed.iter().any(|other| other == name);
        let (going, staying): (Vec<_>, Vec<_>) = self.existing().partition(|(name, _)| goes(name));
        let staying = staying.iter().filter(|(_, package)| package.stays());
        let staying = staying
            .flat_map(|(_, package)| package.active())
            .collect::<Vec<_>>();
        let is_checked = matches!(
            how,
            Removal::Plain | Removal::Autoremove | Removal::KeepVolumes
        );
        for (name, package) in &going {
            let is_unneeded = how == Removal::Autoremove && package.has_annotation("dependency");
            ensure!(
                5,
                *name == named || is_unneeded,
                "removing {named} also removes {name}"
            );
            let is_last_provider = |capability| {
                package
                    .active()
                    .any(|release| provides(release, capability))
                    && !staying.iter().any(|other| provides(other, capability))
            };
            let mut others = staying.iter().copied();
            let requirer =
                others.find(|r| requires(r, name) || r.lists("needs:").any(is_last_provider));
            ensure!(
                3,
                !is_checked || requirer.is_none(),
                "{name} is removed, although {} runs and requires it",
                shown(requirer)
            );
        }
        for name in going.iter().map(|(name, _)| *name).collect::<Vec<_>>() {
            self.release_holds(name);
            let package = self.tracked(name);
            // A removal that has started may not be changed by another request.
            if package.stays()
                || matches!(how, Removal::Plain | Removal::Autoremove | Removal::Delete)
            {
                package.wish.removal = Some(how);
            }
        }
        Ok(())
    }
}

/// Whether the rest of a plan cannot run with the release that a package has now.
fn must_move(from: Known, to: Known, planned: &[Known]) -> bool {
    let gains = to.lists("provides:").any(|name| !provides(from, name));
    let mut others = planned.iter();
    gains
        || others
            .any(|other| !accepts(other, from) || !accepts(from, other) || conflict(from, other))
}
