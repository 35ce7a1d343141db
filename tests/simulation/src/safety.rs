//! Histories of what people and publishers do to a platform, checked against the safety rules.
//!
//! A history is a list of steps. The real client and controllers perform them, an oracle that shares no code with either
//! judges the API server's log, and a history that breaks a rule is shrunk to the steps that matter.

mod catalog;
mod generate;
mod oracle;
mod person;
mod play;
mod sabotage;
mod sites;
mod step;

pub(crate) use catalog::RELEASES;
pub use oracle::Violation;
pub use play::Played;
pub use sabotage::Sabotage;

use crate::run::Run;
use crate::sweep::Finding;
use step::{Command, Step};

/// Plays the history of a seed, up to its first violation.
pub fn history(seed: u64, sabotage: Option<Sabotage>) -> Played {
    play::play(seed, generate::history(seed), sabotage)
}

/// Removes steps for as long as the same rule is broken.
pub fn shrink(mut played: Played) -> Played {
    let rule = |played: &Played| played.violation.as_ref().map(|violation| violation.rule);
    if rule(&played).is_none() {
        return played;
    }
    for size in [4, 2, 1] {
        // The first step publishes what every history needs.
        let mut end = played.steps.len();
        while end > size {
            let mut steps = played.steps.clone();
            steps.drain(end - size..end);
            let shorter = play::play(played.seed, steps, played.sabotage);
            if rule(&shorter) == rule(&played) {
                played = shorter;
            }
            end = (end - size).min(played.steps.len());
        }
    }
    played
}

/// Upgrades a platform of ten with `--atomic`. Its seventh member fails, and the operator is killed at this request of
/// the upgrade.
pub fn atomic_upgrade(kill_at: Option<u64>) -> Played {
    let publish = |version: &str| {
        let suite = RELEASES.iter().filter(|release| {
            !catalog::PACKAGES.contains(&release.package) && release.version == version
        });
        Step::Publish(suite.collect())
    };
    let mut steps = vec![
        publish("1.0.0"),
        Step::Plan(Command::Install("suite", ""), false),
        publish("2.0.0"),
    ];
    steps.extend(kill_at.map(|at| Step::Kill(Some(at))));
    steps.push(Step::Plan(Command::Upgrade("suite"), true));
    play::play(0, steps, None)
}

/// Checks that the [`atomic_upgrade`] with a kill ends as the platform was before it.
pub fn check_atomic(kill_at: u64) -> (Run, Option<Finding>) {
    let mut played = atomic_upgrade(Some(kill_at));
    // Versions, constraints and readiness. The oracle has checked that no claim was deleted.
    let before = played
        .transcript
        .iter()
        .find(|line| line.contains(" Ready"))
        .cloned();
    let after = played
        .transcript
        .last()
        .map(|line| line.replace(" RolledBack", " Ready"));
    if before != after {
        let what = "the platform does not end as it was".to_owned();
        played.violation.get_or_insert(Violation { rule: 7, what });
    }
    let again = format!("cargo xtask simulate --atomic --seed {kill_at}");
    (played.run.clone(), played.finding(again))
}
