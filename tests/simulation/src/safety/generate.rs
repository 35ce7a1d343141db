//! Draws a history from a seed. It tracks what is probably published and installed, so that few steps are refused.

use std::collections::BTreeSet;

use fastrand::Rng;

use super::catalog::{Known, MAIN, MIRROR, PACKAGES, find, releases};
use super::step::{Command, Name, Removal, Step};

const STEPS: std::ops::Range<usize> = 6..13;

struct Author {
    rng: Rng,
    steps: Vec<Step>,
    published: BTreeSet<Known>,
    /// The packages that steps are about. A name that occurs more often is drawn more often.
    cast: Vec<Name>,
    /// Steps that end an outage, a suspension or a removal, or that use a lock file.
    sequels: Vec<Step>,
}

pub(super) fn history(seed: u64) -> Vec<Step> {
    let mut rng = Rng::with_seed(seed);
    let (first, cast): (&[Name], &[Name]) = match rng.u8(0..8) {
        0..4 => (&["platform"], &["platform", "platform", "db", "app"]),
        4 => (&["proxy", "app"], &["app", "db", "proxy"]),
        5 => (&["edge", "app"], &["app", "db", "edge"]),
        6 => (&["cache", "proxy", "app"], &["app", "cache"]),
        _ => (&["db", "cache"], &["db", "cache"]),
    };
    let focus = cast[rng.usize(..cast.len())];
    let guest = PACKAGES[rng.usize(..PACKAGES.len())];
    let mut author = Author {
        rng,
        steps: Vec::new(),
        published: PACKAGES.iter().filter_map(|p| releases(p).next()).collect(),
        cast: [cast, &[focus, focus, focus, guest]].concat(),
        sequels: Vec::new(),
    };
    let mut initial = author.published.clone();
    if author.rng.bool() {
        initial.extend(
            find("db", "1.0.3", 0)
                .into_iter()
                .chain(find("cache", "1.0.3", 0)),
        );
    }
    author
        .steps
        .push(Step::Publish(initial.into_iter().collect::<Vec<_>>()));
    let install = |name: &Name| Step::Plan(Command::Install(name, ""), false);
    author.steps.extend(first.iter().map(install));
    for _ in 0..author.rng.usize(STEPS) {
        if author.rng.u8(0..6) == 0 {
            author.steps.push(Step::Meanwhile);
        }
        let step = author.step();
        author.steps.push(step);
    }
    // Whatever state the history has reached, a major upgrade can be taken back, and a removal respects what runs.
    if let Some(major) = find(cast[0], "2.0.0", 0).filter(|_| author.rng.bool()) {
        let pinned = major.requires();
        let pinned = pinned.filter_map(|(package, version)| find(package, version, 0));
        author.steps.extend([
            Step::Publish(pinned.chain([major]).collect()),
            Step::Plan(Command::Upgrade(major.package), false),
            Step::RollBack(major.package, None),
        ]);
    }
    author.steps.push(Step::Remove("db", Removal::Autoremove));
    author.steps
}

impl Author {
    fn pick<T: Copy>(&mut self, from: &[T]) -> T {
        from[self.rng.usize(..from.len())]
    }

    /// Returns `step`, and remembers one that may follow it later.
    fn with_sequel(&mut self, step: Step, sequel: Step) -> Step {
        self.sequels.push(sequel);
        step
    }

    fn step(&mut self) -> Step {
        if !self.sequels.is_empty() && self.rng.u8(0..4) == 0 {
            return self.sequels.remove(self.rng.usize(..self.sequels.len()));
        }
        let name = self.cast[self.rng.usize(..self.cast.len())];
        // A meta package has no values and no Helm release.
        let member = if name == "platform" { "db" } else { name };
        let repository = self.pick(&[MAIN, MAIN, MAIN, MIRROR]);
        let published = releases(name)
            .filter(|r| self.published.contains(r))
            .collect::<Vec<_>>();
        let Some(release) = self.rng.choice(published.iter().copied()) else {
            return self.publish(name);
        };
        let atomic = self.rng.u8(0..3) == 0;
        let constraint = self.pick(&[release.version, release.version, "^1", "~1.0"]);
        match self.rng.u8(0..100) {
            0..16 => self.publish(name),
            16..28 => {
                let publish = self.publish(name);
                self.steps.push(publish);
                let upgrade = self.pick(&[Command::Upgrade(name), Command::Install(name, "")]);
                let step = Step::Plan(upgrade, atomic);
                self.with_sequel(step, Step::RollBack(name, None))
            }
            28..33 => {
                let release = self.pick(&[release, published[published.len() - 1]]);
                self.published.remove(release);
                Step::Withdraw(release)
            }
            33..37 => self.with_sequel(
                Step::Outage(repository, true),
                Step::Outage(repository, false),
            ),
            37..39 => self.with_sequel(
                Step::Subscribe(repository, false),
                Step::Subscribe(repository, true),
            ),
            39..46 => Step::Plan(Command::Set(member, self.rng.u8(0..100)), false),
            46..51 => Step::Plan(Command::Install(name, constraint), atomic),
            51..53 => Step::Plan(Command::Install(self.pick(&PACKAGES), ""), atomic),
            53..56 => Step::Plan(Command::UpgradeAll, atomic),
            56..59 => Step::Constrain(name, self.pick(&[constraint, constraint, "2.0.0"])),
            59..63 => Step::Rotate(member, self.rng.u8(0..100)),
            63..66 => self.with_sequel(Step::Suspend(name, true), Step::Suspend(name, false)),
            66..73 => Step::RollBack(name, self.pick(&[None, None, Some(1), Some(2)])),
            73..76 => Step::Retry(name),
            76..82 => self.remove(name),
            82..85 => self.with_sequel(Step::Lock, Step::Plan(Command::Locked, false)),
            85..89 => {
                let mut order = PACKAGES.to_vec();
                self.rng.shuffle(&mut order);
                let history = self.rng.u8(0..4) != 0;
                Step::Restore { order, history }
            }
            89..91 => Step::HelmRollback(member),
            91..93 => Step::HelmUpgrade(member),
            93..95 => Step::Kill(None),
            95..98 => Step::Kill(Some(self.rng.u64(0..60))),
            _ => Step::Wait,
        }
    }

    /// Publishes a release, more often an early one, and usually the versions that it pins.
    fn publish(&mut self, name: Name) -> Step {
        let new = releases(name)
            .filter(|r| !self.published.contains(r))
            .collect::<Vec<_>>();
        if new.is_empty() {
            return Step::Wait;
        }
        let release = new[self.rng.usize(..new.len()).min(self.rng.usize(..new.len()))];
        let mut batch = vec![release];
        if self.rng.u8(0..8) != 0 {
            let pinned = release.requires();
            batch.extend(pinned.filter_map(|(package, version)| find(package, version, 0)));
        }
        batch.retain(|release| self.published.insert(release));
        Step::Publish(batch)
    }

    fn remove(&mut self, name: Name) -> Step {
        let how = self.pick(&[
            Removal::Plain,
            Removal::Autoremove,
            Removal::Autoremove,
            Removal::KeepVolumes,
            Removal::Orphan,
            Removal::Delete,
            Removal::DeleteOrphaning,
        ]);
        let again = Step::Plan(Command::Install(name, ""), false);
        self.with_sequel(Step::Remove(name, how), again)
    }
}
