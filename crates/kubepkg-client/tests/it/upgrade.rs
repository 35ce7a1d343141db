//! `outdated`, `upgrade`, `details` and `why`.

use kubepkg_client::plan::{PlanError, Write};

use crate::world::distribution;

#[test]
fn upgrading_everything_moves_members_and_keeps_them_dependencies() {
    let mut world = distribution();
    world.install("distro@~1.0 other");
    let outdated: Vec<_> = world
        .planner()
        .outdated()
        .iter()
        .map(|one| {
            format!(
                "{} {} {} {:?}",
                one.package, one.current, one.latest, one.held_by
            )
        })
        .collect();
    assert_eq!(
        outdated,
        [
            "distro 1.0.0 2.0.0 []",
            r#"lib 1.1.0 2.0.0 ["distro (^1)"]"#
        ]
    );
    assert!(
        !world
            .planner()
            .upgrade(&["lib".parse().unwrap()])
            .unwrap()
            .plan()
            .changes_anything()
    );

    let proposal = world.planner().upgrade_all().unwrap();
    assert!(proposal.plan().steps.iter().all(|step| matches!(
        step.write,
        Some(Write::Update {
            asked_for: false,
            ..
        })
    )));
    assert_eq!(
        world.apply(&proposal),
        ["upgrade lib 2.0.0 (^2)", "upgrade distro 2.0.0 (~2.0)"]
    );
    assert!(world.planner().upgrade_all().unwrap().packages().is_empty());
}

#[test]
fn an_upgrade_respects_a_pin_and_installs_nothing_new() {
    let mut world = distribution();
    world.install("lib@1.0.0");
    let held = world.planner().upgrade_all().unwrap();
    assert!(
        !held.plan().changes_anything()
            && held.plan().steps[0].notes[0].starts_with("2.0.0 is held back")
    );
    assert_eq!(
        world.apply(
            &world
                .planner()
                .upgrade(&["lib@^1".parse().unwrap()])
                .unwrap()
        ),
        ["upgrade lib 1.1.0 (^1)"]
    );
    assert!(matches!(
        world.planner().upgrade(&["other".parse().unwrap()]),
        Err(PlanError::NotInstalled { .. })
    ));
}

#[test]
fn details_and_reasons() {
    let mut world = distribution();
    world.install("distro@1");
    let details = |request: &str| world.planner().details(&request.parse().unwrap());
    assert_eq!(
        details("lib").unwrap().versions,
        ["2.0.0", "1.1.0", "1.0.0"]
    );
    assert_eq!(details("lib@~1.0").unwrap().spec.version, "1.0.0");
    assert!(details("lib@3").is_err());
    assert_eq!(
        world.view.why("lib").unwrap().children[0].message,
        "1.0.0, requires package lib ^1, requested"
    );
    world.view.packages.remove("distro");
    assert_eq!(
        world.view.why("lib").unwrap().message,
        "1.1.0, no longer required"
    );
}
