//! The safety rules in some histories; `cargo xtask simulate --only safety` and `--only atomic` run as many as wanted.

use kubepkg_simulation::safety::{Played, Sabotage, atomic_upgrade, check_atomic, history, shrink};

const SEEDS: u64 = 16;

/// Seeds that once broke a rule: an atomic plan that never started (24, 526), a pin that a plan moved (103, 1788), a
/// history rebuilt from outdated records (139), a reinstalled orphan (426, 521, 1634), a platform that went back halfway
/// (993), and endless polling (1354).
const FOUND: [u64; 11] = [24, 103, 139, 426, 521, 526, 993, 1354, 1434, 1634, 1788];

/// The operator is killed at every this many requests of the atomic upgrade.
const STRIDE: usize = 197;

fn report(played: &Played, seed: u64) -> String {
    let finding = played.finding(format!("cargo xtask simulate --safety --seed {seed}"));
    finding
        .map(|finding| finding.to_string())
        .unwrap_or_default()
}

#[test]
fn histories_break_no_safety_rule() {
    let (mut findings, mut lines) = (String::new(), Vec::new());
    for seed in (0..SEEDS).chain(FOUND) {
        let played = history(seed, None);
        findings += &report(&played, seed);
        lines.extend(played.transcript);
    }
    assert!(findings.is_empty(), "{findings}");
    lines.retain(|line| !line.contains("(refused"));
    let steps = "withdraw,goes down,repo remove,--set,@1.0,edit,rotate,suspend,kubepkg rollback,rollback platform,retry,\
        --atomic,--locked,--autoremove,orphan,restore with ,helm rollback,helm upgrade,restart,killed,without waiting";
    for step in steps.split(',') {
        assert!(
            lines.iter().any(|line| line.contains(step)),
            "no history has {step}"
        );
    }
}

#[test]
fn one_seed_is_one_history_of_a_platform() {
    // Bodies differ, because the client dates its requests by the real clock.
    let requests = |seed| {
        let sent = history(seed, None).run.sent.into_iter();
        sent.map(|sent| (sent.at, sent.method, sent.uri, sent.status))
            .collect::<Vec<_>>()
    };
    assert!(requests(4) == requests(4));
}

/// The history of `seed` breaks `rule` with the fault, and no rule without it. To find another seed:
/// `cargo xtask simulate --only safety --seeds 200 --no-shrink --sabotage FAULT`.
fn finds(fault: Sabotage, rule: u8, seed: u64) -> Played {
    assert_eq!(report(&history(seed, None), seed), "");
    let played = history(seed, Some(fault));
    let broken = played.violation.as_ref().map(|violation| violation.rule);
    assert_eq!(broken, Some(rule), "{:#?}", played.transcript);
    played
}

#[test]
fn finds_a_backend_that_deletes_volumes_and_shrinks_the_history() {
    let played = finds(Sabotage::DeleteVolumes, 1, 38);
    let steps = |played: &Played| {
        played
            .transcript
            .iter()
            .filter(|line| !line.starts_with(' '))
            .count()
    };
    let before = steps(&played);
    let shrunk = shrink(played);
    assert_eq!(
        shrunk.violation.as_ref().map(|violation| violation.rule),
        Some(1)
    );
    // Publish, install, and one or two steps that lead to a version without the claim.
    assert!(
        before > 4 && steps(&shrunk) <= 4,
        "{:#?}",
        shrunk.transcript
    );
}

#[test]
fn finds_a_removal_that_ignores_what_runs() {
    finds(Sabotage::IgnoreRevisions, 3, 61);
}

#[test]
fn finds_a_selector_that_takes_the_newest_offer() {
    finds(Sabotage::SelectNewest, 4, 35);
}

#[test]
fn finds_a_set_that_moves_a_version() {
    finds(Sabotage::InstallOnSet, 5, 29);
}

#[test]
fn a_failed_atomic_upgrade_of_ten_is_undone_wherever_the_operator_is_killed() {
    let calm = atomic_upgrade(None);
    let wrote = |object: String, text: &str| {
        let mut writes = calm
            .run
            .sent
            .iter()
            .filter(|sent| sent.is_write() && sent.uri.contains(&object));
        writes.any(|sent| String::from_utf8_lossy(&sent.body).contains(text))
    };
    for n in 1..=10 {
        assert!(
            wrote(format!("/persistentvolumeclaims/m{n:02}"), "1Gi"),
            "member {n}"
        );
        assert_eq!(
            wrote(format!("/configmaps/m{n:02}"), "2.0.0"),
            n <= 7,
            "member {n}"
        );
    }
    for at in (0..calm.last_requests as u64).step_by(STRIDE) {
        let (run, finding) = check_atomic(at);
        assert_eq!(finding.map(|finding| finding.to_string()), None);
        assert_eq!(run.kills, 1);
    }
}
