//! Lock files.

use kubepkg_client::{Lock, resolve};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::json;

use crate::world::{World, distribution, plain, requiring, source};

fn lock() -> Lock {
    let staging = World::new([plain("lib@1.0.0"), requiring("distro@1.0.0", "lib", "^1")]);
    Lock::of_resolved(&resolve(&staging.catalog, &["distro".parse().unwrap()], Some("ha")).unwrap())
        .unwrap()
}

fn read(text: &str) -> Result<Lock, String> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    Lock::read(file.path()).map_err(|error| error.to_string())
}

#[test]
fn a_lock_is_reproduced_although_newer_versions_exist() {
    let mut world = distribution();
    let proposal = world.planner().locked(&lock()).unwrap();
    assert_eq!(Lock::of_resolved(proposal.packages()).unwrap(), lock());
    assert_eq!(
        world.apply(&proposal),
        ["install lib 1.0.0 (1.0.0)", "install distro 1.0.0 (1.0.0)"]
    );
    assert!(
        !world
            .planner()
            .locked(&lock())
            .unwrap()
            .plan()
            .changes_anything()
    );
    assert!(
        Lock::of_running(&world.view)
            .unwrap_err()
            .to_string()
            .contains("not ready")
    );
}

#[test]
fn every_difference_is_named() {
    let refusal = |world: World, lock: Lock| world.planner().locked(&lock).unwrap_err().to_string();
    assert_eq!(
        refusal(
            World::new([source("lib@1.0.0", json!({ "build": 2 }))]),
            lock()
        ),
        "cannot reproduce the lock file:\n  distro 1.0.0 is not available\n  lib 1.0.0 is locked at build 0, but build 2 would be installed"
    );
    assert!(
        refusal(
            World::new([plain("lib@1.0.0"), plain("distro@1.0.0")]),
            lock()
        )
        .contains("distro 1.0.0 is locked with digest")
    );
    let mut partial = json!(lock());
    partial["packages"].as_object_mut().unwrap().remove("lib");
    assert!(
        refusal(distribution(), read(&partial.to_string()).unwrap())
            .contains("lib is required by distro 1.0.0, but is not locked")
    );
}

#[test]
fn files_are_read_strictly() {
    let text = kubepkg_yaml::to_yaml(&json!(lock())).unwrap();
    assert_eq!(
        read(&format!("\u{feff}---\n{text}\n---\n").replace('\n', "\r\n")),
        Ok(lock())
    );
    for (bad, problem) in [
        (String::new(), "exactly one document"),
        (
            text.replace("lockVersion: 1", "lockVersion: 2"),
            "expected lockVersion: 1",
        ),
        (
            text.replace("variant:", "varaint:"),
            "unknown field `varaint`",
        ),
        (text.replace("sha256:", "md5:"), "packages.distro.digest"),
    ] {
        assert!(read(&bad).unwrap_err().contains(problem), "{problem}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_saved_lock_installs_the_same_whatever_is_published_later(
        chain in prop::collection::vec((0..3_u8, 0..4_u8), 1..5),
        is_windows in any::<bool>(),
    ) {
        // Package N requires package N + 1, and gets `later` more versions after the lock is made.
        let world = |is_later: bool| {
            let releases = chain.iter().enumerate().flat_map(|(n, &(minor, later))| {
                (0..=minor + if is_later { later } else { 0 }).map(move |minor| (n, format!("p{n}@1.{minor}.0")))
            });
            World::new(releases.map(|(n, release)| {
                if n + 1 == chain.len() { plain(&release) } else { requiring(&release, &format!("p{}", n + 1), "^1") }
            }))
        };
        let lock = Lock::of_resolved(&resolve(&world(false).catalog, &["p0".parse().unwrap()], None).unwrap()).unwrap();
        let text = kubepkg_yaml::to_yaml(&json!(lock)).unwrap();
        let saved = read(&if is_windows { format!("\u{feff}{}", text.replace('\n', "\r\n")) } else { text }).unwrap();
        let proposal = world(true).planner().locked(&saved).unwrap();
        let mut versions: Vec<_> = proposal.plan().steps.iter().map(|step| format!("{}@{}", step.package, step.to)).collect();
        versions.sort();
        let expected: Vec<_> = chain.iter().enumerate().map(|(n, (minor, _))| format!("p{n}@1.{minor}.0")).collect();
        prop_assert_eq!(versions, expected);
    }
}
