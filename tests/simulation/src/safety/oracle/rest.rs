//! The rules for a cluster in which nothing happens any more: the status is true, and what was due is done.

use super::{Checked, Hold, Oracle, Phase, Rested, Tracked, Violation, accepts, shown, text};
use crate::safety::catalog::{Known, Release, releases, satisfies};
use crate::safety::step::{Command, Name, Step};

impl Oracle {
    pub(in crate::safety) fn rest(&mut self) -> Checked {
        for (name, package) in self.existing() {
            finished(name, package)?;
            true_status(name, package)?;
            self.has_values(name, package)?;
            self.stays_ready(name, package)?;
        }
        self.moved_forward()?;
        let batch = std::mem::take(&mut self.batch);
        let mut steps = batch
            .iter()
            .filter(|(step, _)| !matches!(step, Step::Kill(_)));
        match (steps.next(), steps.next()) {
            (Some((Step::Plan(Command::Set(..), _), _)), _) => {}
            (Some((Step::Plan(_, atomic), planned)), None) => self.carried_out(planned, *atomic)?,
            (Some((Step::RollBack(name, _), restored)), None) => self.went_back(name, restored)?,
            _ => {}
        }
        self.forget();
        Ok(())
    }

    /// Ends the permissions that have been used.
    fn forget(&mut self) {
        self.failed.clear();
        let offer = &mut self.offer;
        let is_loaded = |name| offer.subscribed.contains(name) && !offer.down.contains(name);
        (offer.certain).extend(offer.now.iter().filter(|r| is_loaded(r.repository())));
        let is_complete = offer.is_complete();
        if is_complete {
            offer.possible.clone_from(&offer.now);
        }
        for package in self.packages.values_mut() {
            let is_done = is_complete && package.is_ready() && !package.is_suspended();
            let runs = package.running().is_some();
            let wish = &mut package.wish;
            if is_done {
                wish.may_move = false;
                wish.planned.clear();
            }
            (wish.may_undo, wish.may_restore) = (false, false);
            (wish.rollback, wish.removal) = (None, None);
            wish.is_inherited &= !runs;
            package.rested = Rested {
                running: package.running(),
                constraint: package.exists().then(|| package.constraint().to_owned()),
                is_ready: package.is_ready(),
                may_move: package.wish.may_move,
            };
        }
    }

    fn has_values(&self, name: Name, package: &Tracked) -> Checked {
        let (spec, applied) = (
            &package.object["spec"]["components"][name],
            &package.applied,
        );
        if applied.is_null() || !package.is_ready() || package.is_suspended() {
            return Ok(());
        }
        let was_set =
            matches!(self.batch[..], [(Step::Plan(Command::Set(set, _), false), _)] if set == name);
        let note = text(&spec["values"]["note"]);
        ensure!(
            4,
            applied["note"] == note || !(was_set || package.is_following()),
            "{name} is Ready with {} instead of {note:?}",
            applied["note"]
        );
        if !package.is_following() {
            return Ok(());
        }
        ensure!(
            4,
            spec["valuesFrom"].is_null() || applied["password"] == package.password,
            "{name} is Ready without the rotated password"
        );
        let platform = &self.packages["platform"];
        if let Some(requirer) = platform
            .running()
            .filter(|_| name == "db" && platform.is_ready())
        {
            ensure!(
                3,
                applied["tier"] == requirer.version,
                "{requirer} runs, but {name} has the values of {}",
                applied["tier"]
            );
        }
        Ok(())
    }

    /// Neither the offer, nor values, nor a restart or a restore make a package unready, unless a revision fails.
    fn stays_ready(&self, name: Name, package: &Tracked) -> Checked {
        let is_harmless = |step: &Step| match step {
            Step::Plan(command, _) => matches!(command, Command::Set(..)),
            Step::Restore { history, .. } => *history,
            Step::Constrain(..) | Step::RollBack(..) | Step::Retry(_) | Step::Remove(..) => false,
            _ => true,
        };
        let is_calm = self.failed.is_empty()
            && self.batch.iter().all(|(step, _)| is_harmless(step))
            && self.existing().all(|(_, other)| !other.rested.may_move)
            && package.running().is_some_and(|running| {
                running
                    .requires()
                    .all(|(name, _)| self.packages[name].rested.is_ready)
            });
        ensure!(
            4,
            !is_calm || !package.rested.is_ready || package.is_ready(),
            "{name} is no longer Ready: {}",
            package.state()
        );
        Ok(())
    }

    /// Every package runs the newest release that fits, and reports a newer one that does not.
    fn moved_forward(&self) -> Checked {
        if !self.offer.is_complete() || !self.existing().all(|(_, package)| package.is_ready()) {
            return Ok(());
        }
        for (name, package) in self
            .existing()
            .filter(|(_, package)| package.is_following())
        {
            let Some(from) = package
                .running()
                .filter(|_| package.object["spec"]["digest"].is_null())
            else {
                continue;
            };
            let offered = || releases(name).filter(|release| self.offer.now.contains(release));
            // `main` has the higher priority, and sorts first.
            let supplier = offered().map(Release::repository).min();
            let newer = offered().filter(|to| {
                *to > from
                    && [to.repository(), from.repository()].map(Some) == [supplier; 2]
                    && satisfies(to.version, package.constraint())
            });
            for to in newer {
                let fits = self.unmet(to).is_none()
                    && self.rival(to).is_none()
                    && self.orphans().all(|orphan| accepts(orphan, to))
                    && self.broken_by(from, to).next().is_none()
                    && to
                        .requires()
                        .all(|(other, _)| self.packages[other].is_following());
                ensure!(
                    4,
                    !fits,
                    "{from} does not move to {to}, which fits: {}",
                    package.object["status"]["available"]
                );
                ensure!(
                    4,
                    !package.object["status"]["available"].is_null(),
                    "{from} does not report that {to} is available"
                );
            }
        }
        Ok(())
    }

    /// A plan for packages that were Ready takes effect. An atomic one that fails is undone if that is safe.
    fn carried_out(&mut self, planned: &[Known], atomic: bool) -> Checked {
        let was_ready = |p: &Tracked| p.rested.is_ready || p.rested.constraint.is_none();
        let can_move = |package: &Tracked| was_ready(package) && !package.is_suspended();
        if !self.offer.is_complete() || !self.packages.values().all(can_move) {
            return Ok(());
        }
        let mut moves = planned.to_vec();
        moves.retain(|to| self.packages[to.package].rested.running != Some(to));
        let has_failed = moves.iter().any(|to| self.failed.contains(to));
        let is_inherited = |to: &Known| self.packages[to.package].wish.is_inherited;
        let is_undone =
            atomic && has_failed && !moves.iter().any(|to| to.is("unsafe") || is_inherited(to));
        for to in moves {
            let package = &self.packages[to.package];
            let (running, before) = (package.running(), &package.rested);
            ensure!(
                7,
                !self.failed.is_empty() || running >= Some(to),
                "the plan had {to}, but {} runs: {}",
                shown(running),
                package.state()
            );
            if !is_undone {
                continue;
            }
            let constraint = package.exists().then(|| package.constraint().to_owned());
            ensure!(
                7,
                (running, &constraint) == (before.running, &before.constraint)
                    && package.is_ready() == before.is_ready,
                "an atomic plan failed, but {} runs with {constraint:?} instead of {} with {:?}: {}",
                shown(running),
                shown(before.running),
                before.constraint,
                package.state()
            );
            self.tracked(to.package).wish.hold = running.map(|release| Hold { release, by: None });
        }
        Ok(())
    }

    /// A rollback restores everything that it should, or is refused and changes nothing.
    fn went_back(&self, name: Name, restored: &[Known]) -> Checked {
        let is_refused = self.packages[name].condition("RollbackRefused")["status"] == "True";
        for &release in restored {
            let package = &self.packages[release.package];
            let (running, before) = (package.running(), &package.rested);
            if is_refused {
                ensure!(
                    8,
                    (running, package.is_ready()) == (before.running, before.is_ready),
                    "a refused rollback changed {}: {}",
                    release.package,
                    package.state()
                );
            } else if package.exists() {
                ensure!(
                    8,
                    running == Some(release),
                    "{release} was to be restored, but {} runs: {}",
                    shown(running),
                    package.state()
                );
            }
        }
        Ok(())
    }
}

/// Rule 7: nothing is left half done.
fn finished(name: Name, package: &Tracked) -> Checked {
    ensure!(
        7,
        package.stays(),
        "the removal of {name} does not finish: {}",
        package.state()
    );
    let is_current = package.condition("Ready")["observedGeneration"]
        == package.object["metadata"]["generation"];
    ensure!(
        7,
        is_current && !package.has_annotation("rollback-to"),
        "the operator ignores a request for {name}: {}",
        package.state()
    );
    let newest = package.revisions.values().next_back();
    let failed = newest.filter(|r| {
        r.phase == Phase::Failed && r.has_run && !r.is_restored && !r.release.is("unsafe")
    });
    if let Some((failed, running)) = failed.zip(package.running()) {
        ensure!(
            7,
            package.unsafe_since(running).is_some(),
            "{} failed and is safe to roll back, but was not: {}",
            failed.release,
            package.state()
        );
    }
    Ok(())
}

/// Rules 6 and 9: a Ready package runs what it says and what was requested.
fn true_status(name: Name, package: &Tracked) -> Checked {
    if !package.is_ready() {
        return Ok(());
    }
    let reported = text(&package.object["status"]["version"]);
    let Some(running) = package.running() else {
        let what = format!("{name} is Ready without a successful revision");
        return Err(Violation { rule: 9, what });
    };
    ensure!(
        6,
        !package.is_following() || satisfies(running.version, package.constraint()),
        "{running} is Ready, but {} was requested",
        package.constraint()
    );
    let chart = package.live["release"]
        .as_str()
        .filter(|_| !running.is("meta"));
    let live = chart
        .and_then(|chart| chart.split('-').next())
        .unwrap_or(running.version);
    ensure!(
        9,
        // Only the chart's version is known of a release that another tool has upgraded.
        reported == live || (Some(reported) == chart && package.live != package.applied),
        "{name} reports version {reported}, but {live} runs"
    );
    ensure!(
        9,
        package.live == package.applied || package.condition("Drifted")["status"] == "True",
        "{name} reports no drift, but has {} instead of {}",
        package.live,
        package.applied
    );
    Ok(())
}
