//! Expected values follow the rules for unrequested moves in `docs/guarantees.md`.

use kubepkg_api::keys;
use kubepkg_repo::Catalog;
use proptest::prelude::*;

use crate::fixture::{catalog, spec};
use crate::{Outage, Snapshot, Supply, Terms};

/// `name version`, followed by the version that is held back and by a new constraint.
fn forecast(view: &Snapshot, catalog: &Catalog, outages: &[Outage]) -> Vec<String> {
    let all = Supply::new(view, Some(catalog), outages).forecast();
    let lines = all.iter().map(|(name, selection)| {
        let held = selection
            .available
            .as_ref()
            .map(|a| format!(" ({}: {})", a.version, a.held_by));
        let constraint = selection
            .constraint
            .as_ref()
            .map(|constraint| format!(" as {constraint}"));
        let version = selection
            .source
            .as_ref()
            .map_or("none", |source| source.version());
        format!(
            "{name} {version}{}{}",
            held.unwrap_or_default(),
            constraint.unwrap_or_default()
        )
    });
    lines.collect()
}

fn offered(view: &Snapshot, releases: &[&str]) -> Vec<String> {
    forecast(view, &catalog(&[("main", 10, releases)]), &[])
}

#[test]
fn takes_the_newest_version_that_fits_and_names_what_holds_the_rest() {
    let view = Snapshot::running_all(&[
        ("lib 1.0.0 +sql", "^1"),
        ("app 1.0.0 lib@<1.4 sql?", "1.0.0"),
    ]);
    for (newest, why) in [
        ("lib 1.4.0 +sql", "app requires package lib <1.4"),
        ("lib 1.2.0", "app requires capability sql"),
        (
            "lib 1.2.0 +sql extra@",
            "it requires package extra, which is not installed",
        ),
        (
            "lib 1.2.0 +sql app@^2",
            "it requires package app ^2, but 1.0.0 is installed",
        ),
        ("lib 1.2.0 +sql !app", "lib conflicts with app"),
    ] {
        let found = offered(&view, &["lib 1.1.0 +sql", newest, "lib 2.0.0 +sql"]);
        assert!(
            found[1].starts_with(&format!("lib 1.1.0 ({}: {why}", &newest[4..9])),
            "{found:?}"
        );
    }
}

#[test]
fn never_downgrades_unless_the_constraint_asks_for_it() {
    let mut view = Snapshot::running_all(&[("app 1.0.1", "~1.0")]);
    assert_eq!(offered(&view, &["app 1.0.0"]), ["app 1.0.1"]);
    for (constraint, expected) in [
        ("^1", "app 1.0.1"),
        ("1.0.0", "app 1.0.0"),
        ("^2", "app none"),
    ] {
        constraint.clone_into(&mut view.packages.get_mut("app").unwrap().spec.version);
        assert_eq!(offered(&view, &["app 1.0.0"]), [expected]);
    }
}

#[test]
fn never_falls_to_a_lower_repository_whether_its_own_is_down_empty_or_gone() {
    let view = Snapshot::running_all(&[("app 1.0.0", "^1")]);
    let other = |priority| ("other", priority, &["app 1.9.0"][..]);
    assert_eq!(
        forecast(
            &view,
            &catalog(&[other(0)]),
            &[Outage::new("main", 10, true)]
        ),
        ["app 1.0.0"]
    );
    for catalog in [
        catalog(&[other(0)]),
        catalog(&[other(0), ("main", 10, &[])]),
    ] {
        assert!(
            forecast(&view, &catalog, &[])[0]
                .starts_with("app 1.0.0 (1.9.0: it came from repository main")
        );
    }
    assert_eq!(forecast(&view, &catalog(&[other(20)]), &[]), ["app 1.9.0"]);
}

#[test]
fn a_member_moves_with_its_meta_package_unless_it_is_pinned() {
    let mut view = Snapshot::running_all(&[
        ("lib 1.0.0", "1.0.0"),
        ("distro 1.0.0 meta lib@1.0.0", "~1.0"),
    ]);
    let both = ["lib 1.0.1", "lib 1.0.2", "distro 1.0.1 meta lib@1.0.1"];
    assert!(offered(&view, &both)[0].starts_with("distro 1.0.0 (1.0.1: it requires package lib"));
    view.annotate("lib", keys::DEPENDENCY, "required by distro");
    assert_eq!(
        offered(&view, &both),
        ["distro 1.0.1", "lib 1.0.1 as 1.0.1"]
    );
    assert_eq!(offered(&view, &both[..2]), ["distro 1.0.0", "lib 1.0.0"]);
    assert_eq!(
        offered(&view, &["lib 1.0.1", "distro 1.0.1 meta lib@1.0.1 new@"])[1],
        "lib 1.0.0"
    );
}

#[test]
fn a_newer_release_of_one_member_does_not_stop_a_joint_move() {
    let mut view = Snapshot::running_all(&[
        ("db 1.0.0", "1.0.0"),
        ("app 1.0.0", "1.0.0"),
        ("distro 1.0.0 meta app@1.0.0 db@1.0.0", "~1.0"),
    ]);
    for member in ["app", "db"] {
        view.annotate(member, keys::DEPENDENCY, "required by distro");
    }
    let releases = [
        "app 1.0.1",
        "db 1.0.1",
        "db 2.0.0",
        "distro 1.0.1 meta app@1.0.1 db@1.0.1",
    ];
    assert_eq!(
        offered(&view, &releases),
        ["app 1.0.1 as 1.0.1", "db 1.0.1 as 1.0.1", "distro 1.0.1"]
    );
}

#[test]
fn a_rollback_a_digest_and_suspension_hold_a_package() {
    type Change = fn(&mut Snapshot);
    let changes: [(Change, &str); 3] = [
        (
            |view| view.restore("app", 1, Some(view.hold_now("app"))),
            "app 1.0.0 (1.0.2: it was rolled back",
        ),
        (
            |view| view.packages.get_mut("app").unwrap().spec.suspend = true,
            "app 1.0.1 (1.0.2: it is suspended",
        ),
        (
            |view| {
                let digest = crate::Source::of(&view.sources["app"]).digest();
                view.packages.get_mut("app").unwrap().spec.digest = digest;
            },
            "app 1.0.1",
        ),
    ];
    for (change, expected) in changes {
        let mut view = Snapshot::running_all(&[("app 1.0.0", "~1.0"), ("app 1.0.1", "~1.0")]);
        change(&mut view);
        let found = offered(&view, &["app 1.0.1", "app 1.0.2"]);
        assert!(found[0].starts_with(expected), "{found:?}");
    }
}

#[test]
fn the_running_version_of_a_dependent_counts_while_its_next_one_fails() {
    let mut view = Snapshot::running_all(&[("lib 1.0.0", "^1"), ("app 1.0.0 lib@~1.0", "^1")]);
    view.apply("app 1.1.0 lib@^1", "^1", "Failed");
    view.restore("app", 1, None);
    let found = offered(&view, &["lib 1.1.0", "app 1.1.0 lib@^1"]);
    assert_eq!(
        found,
        [
            "app 1.1.0",
            "lib 1.0.0 (1.1.0: app requires package lib ~1.0)"
        ]
    );
    assert_eq!(
        offered(&view, &["app 1.0.0 lib@~1.0"])[0],
        "app 1.0.0",
        "a withdrawn failure is given up"
    );
}

#[test]
fn a_requested_source_is_not_taken_back_before_it_has_started() {
    let mut view = Snapshot::running_all(&[("app 1.0.0", "~1.0")]);
    "^1".clone_into(&mut view.packages.get_mut("app").unwrap().spec.version);
    let catalog = catalog(&[("main", 10, &["app 1.0.0", "app 1.1.0 missing@"])]);
    let supply = Supply::new(&view, Some(&catalog), &[]);
    let selection = supply.forecast().remove("app").unwrap();
    let (source, terms) = (
        selection.source.unwrap(),
        Terms::of(&view.packages["app"].spec),
    );
    for (requested_after, expected) in [
        (selection.requested_after, "app 1.1.0"),
        (None, "app 1.0.0 (1.1.0"),
    ] {
        let mut selected = view.clone();
        let stored = selected.sources.get_mut("app").unwrap();
        stored.spec = source.spec.clone();
        supply.mark(stored, source, &terms, requested_after);
        assert!(forecast(&selected, &catalog, &[])[0].starts_with(expected));
    }
}

proptest! {
    /// Package `i` requires a range of package `i - 1`. Whatever is published, all requirements hold afterwards, nothing
    /// goes back, and the result is stable.
    #[test]
    fn every_forecast_is_consistent_forward_and_stable(releases in prop::collection::btree_map((0..4_usize, 1..4_u8), (0..4_u8, 0..2_u8), 0..10)) {
        let text = |index: usize, minor: u8, (least, span): (u8, u8)| match index {
            0 => format!("p0 1.{minor}.0"),
            _ => format!("p{index} 1.{minor}.0 p{}@>=1.{least}.0,<=1.{}.0", index - 1, least + span),
        };
        let mut all: Vec<_> = (0..4).map(|index| text(index, 0, (0, 1))).collect();
        let mut view = Snapshot::running_all(&all.iter().map(|text| (text.as_str(), "^1")).collect::<Vec<_>>());
        all.extend(releases.iter().map(|((index, minor), range)| text(*index, *minor, *range)));
        let catalog = catalog(&[("main", 10, &all.iter().map(String::as_str).collect::<Vec<_>>())]);
        for round in 0.. {
            prop_assert!(round < 20);
            let before = view.clone();
            let supply = Supply::new(&before, Some(&catalog), &[]);
            let next: Vec<_> = supply.forecast().into_iter().map(|(name, s)| (name, s.source.unwrap())).collect();
            let mut has_moved = false;
            for (index, (name, source)) in next.iter().enumerate() {
                let running = before.installed_version(name).unwrap();
                prop_assert!(source.version() >= running.as_str());
                for need in &source.spec.variants[0].requires {
                    prop_assert_eq!(need.accepts(next[index - 1].1.version()), Ok(true));
                }
                if source.version() != running {
                    has_moved = true;
                    view.apply(all.iter().find(|text| spec(text).0 == *name && spec(text).1 == *source.spec).unwrap(), "^1", "Applied");
                }
            }
            if !has_moved {
                break;
            }
        }
    }
}
