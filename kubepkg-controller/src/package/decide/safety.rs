//! The safety rules for one package, told as its histories. Expected values are those of `docs/guarantees.md`.

use std::time::Duration;

use kube::ResourceExt as _;
use kubepkg_api::v1::VolumePolicy;
use kubepkg_api::{PackageReason, keys};
use serde_json::{Value, from_value, json};

use super::repair::is_adoption_stale;
use super::scenarios::{installed, upgrade};
use crate::package::stored::note;
use crate::package::world::World;

fn set(world: &mut World, spec: Value) {
    world.package().spec = from_value(spec).unwrap();
}

fn values(n: u8) -> Value {
    json!({ "components": { "a": { "values": { "n": n } } } })
}

/// A package from a repository that was upgraded to 2.0.0 and rolled back.
fn rolled_back() -> World {
    let mut world = World::new("1.0.0");
    world.is_offered = true;
    world.settle();
    upgrade(&mut world, "2.0.0", true);
    world.settle();
    world.annotate(keys::ROLLBACK_TO, "1");
    world.settle();
    world
}

#[test]
fn volumes_are_deleted_only_by_their_policy_or_a_direct_removal() {
    use VolumePolicy::{Delete, Retain};
    // The policy, whether a hub manages the package, and whether an upgrade and a removal keep volumes.
    for (policy, is_managed, expected) in [
        (None, false, [true, false]),
        (None, true, [true, true]),
        (Some(Retain), false, [true, true]),
        (Some(Delete), true, [false, false]),
    ] {
        let mut world = installed("1.0.0");
        world.package().spec.volume_policy = policy;
        world
            .package()
            .labels_mut()
            .extend(is_managed.then(|| (keys::PACKAGE_SET_LABEL.into(), "set".into())));
        upgrade(&mut world, "2.0.0", true);
        world.settle();
        let in_upgrade = world.rollout.keep_volumes;
        world.delete();
        world.pass(None);
        assert_eq!(
            [in_upgrade, world.rollout.keep_volumes],
            expected,
            "{policy:?} {is_managed}"
        );
    }
}

#[test]
fn only_a_first_attempt_may_delete_volumes() {
    let mut world = installed("1.0.0");
    world.package().spec.volume_policy = Some(VolumePolicy::Delete);
    world.broken.insert("bad".to_owned(), false);
    world.source("2.0.0", &[("a", "bad")], true);
    world.pass(Some(2));
    assert!(!world.rollout.keep_volumes, "the upgrade");
    world.settle();
    assert!(world.rollout.keep_volumes, "the rollback");
    world.annotate(keys::RETRY, "1");
    world.pass(Some(2));
    assert!(
        world.rollout.keep_volumes && world.rollout.version == "2.0.0",
        "the retry"
    );
}

#[test]
fn an_orphaning_delete_uninstalls_nothing_before_or_after_the_garbage_collector() {
    for is_collected in [false, true] {
        let mut world = installed("1.0.0");
        world.delete();
        if is_collected {
            world.revisions[0].object.owner_references_mut().clear();
        } else {
            world.package().finalizers_mut().push("orphan".to_owned());
        }
        world.pass(None);
        assert!(world.package.is_none());
        assert_eq!(world.running(), ["a 1.0.0", "b 1.0.0"]);
    }
}

#[test]
fn an_offer_that_cannot_be_applied_is_set_aside_and_values_still_apply() {
    let mut world = World::new("1.0.0");
    world.is_offered = true;
    world.settle();
    world.unfetchable.insert("1.0.1".to_owned(), true);
    upgrade(&mut world, "1.0.1", true);
    set(&mut world, values(1));
    assert_eq!(
        world.settle().report.reason,
        PackageReason::ReconciliationSucceeded
    );
    assert_eq!(world.history(), ["1 1.0.0 Superseded", "2 1.0.0 Applied"]);
    let available = world.package().status.clone().unwrap().available.unwrap();
    assert!(available.version == "1.0.1" && available.held_by.contains("cannot be fetched"));

    world.package().spec.version = "1.0.1".to_owned();
    assert_eq!(
        world.settle().report.reason,
        PackageReason::FetchFailed,
        "a request is not set aside"
    );
}

#[test]
fn a_rollback_holds_its_version_through_new_offers_and_settings() {
    let mut world = rolled_back();
    upgrade(&mut world, "2.0.1", true);
    set(&mut world, json!({ "upgrade": { "timeout": "1m" } }));
    assert_eq!(world.settle().report.reason, PackageReason::RolledBack);
    assert_eq!(world.revisions.len(), 3);
    set(&mut world, values(1));
    assert_eq!(world.settle().report.reason, PackageReason::RolledBack);
    assert_eq!(world.history()[3], "4 1.0.0 Applied");
    world.annotate(keys::RETRY, "now");
    assert_eq!(
        world.settle().report.reason,
        PackageReason::ReconciliationSucceeded
    );
    assert_eq!(world.running(), ["a 2.0.1", "b 2.0.1"]);
}

#[test]
fn platform_values_do_not_undo_a_requested_rollback() {
    let world = rolled_back();
    let state = world.observe(world.package.as_ref().unwrap());
    // It needs no plan, so it reads no values.
    let wanted = super::wanted::of(&state, &crate::package::relations::Graph::default()).unwrap();
    assert!(matches!(wanted.change, super::wanted::Change::None(None)));
}

#[test]
fn a_rollback_of_an_earlier_operator_holds_until_the_desired_state_changes() {
    for (next, expected) in [("2.0.0", "a 1.0.0"), ("3.0.0", "a 3.0.0")] {
        let mut world = rolled_back();
        world.revisions[2].annotate(&[(kubepkg_plan::Record::HOLD, None)].into());
        upgrade(&mut world, next, true);
        world.settle();
        assert_eq!(world.running()[0], expected);
    }
}

#[test]
fn a_blocked_request_leaves_the_revision_in_progress_to_fail_and_roll_back() {
    for spec in [
        json!({ "version": "9.0.0" }),
        json!({ "version": "9.0.0", "components": values(1)["components"] }),
    ] {
        let mut world = installed("1.0.0");
        world.looks = 2;
        world.broken.insert("bad".to_owned(), false);
        world.source("2.0.0", &[("a", "2.0.0"), ("b", "bad")], true);
        world.pass(None);
        set(&mut world, spec);
        assert_eq!(world.settle().report.reason, PackageReason::VersionMismatch);
        assert_eq!(world.running(), ["a 1.0.0", "b 1.0.0"]);
    }
}

#[test]
fn a_longer_timeout_does_not_replace_the_revision_in_progress() {
    let mut world = installed("1.0.0");
    world.looks = 3;
    upgrade(&mut world, "2.0.0", true);
    world.pass(None);
    set(&mut world, json!({ "upgrade": { "timeout": "30m" } }));
    world.settle();
    assert_eq!(world.history(), ["1 1.0.0 Superseded", "2 2.0.0 Applied"]);
}

#[test]
fn a_rollback_and_a_new_request_wait_for_a_running_migration() {
    let requests: [fn(&mut World); 2] = [
        |w| w.annotate(keys::ROLLBACK_TO, "1"),
        |w| upgrade(w, "3.0.0", true),
    ];
    for request in requests {
        let mut world = installed("1.0.0");
        (world.looks, world.runs_hooks) = (5, true);
        upgrade(&mut world, "2.0.0", true);
        world.pass(None);
        request(&mut world);
        world.pass(None);
        assert_eq!(world.history(), ["1 1.0.0 Applied", "2 2.0.0 Applying"]);
        world.settle();
        assert_eq!(world.history()[1], "2 2.0.0 Failed");
        assert!(!world.log.contains(&"apply b 2.0.0".to_owned()));
    }
}

#[test]
fn no_automatic_rollback_crosses_an_unsafe_version_even_after_its_record_is_pruned() {
    let mut world = installed("1.0.0");
    set(&mut world, json!({ "revisionHistoryLimit": 1 }));
    world.broken.insert("bad".to_owned(), false);
    world.source("2.0.0", &[("a", "bad")], false);
    world.settle();
    world.source("2.0.1", &[("a", "bad")], true);
    for _ in 0..3 {
        let settled = world.settle();
        assert!(
            settled
                .report
                .message
                .ends_with("version 2.0.0 does not declare rollback safe"),
            "{settled:?}"
        );
        world.advance(Duration::from_hours(1));
    }
}

#[test]
fn failed_attempts_push_no_successful_revision_out() {
    let mut world = installed("1.0.0");
    set(&mut world, json!({ "revisionHistoryLimit": 2 }));
    upgrade(&mut world, "2.0.0", true);
    world.settle();
    world.broken.insert("bad".to_owned(), false);
    world.source("3.0.0", &[("a", "bad")], true);
    for _ in 0..6 {
        world.settle();
        world.advance(Duration::from_hours(1));
    }
    assert_eq!(
        world.history(),
        [
            "1 1.0.0 Superseded",
            "2 2.0.0 Superseded",
            "13 3.0.0 Failed",
            "14 2.0.0 Applied from 12"
        ]
    );
}

#[test]
fn releases_without_revisions_get_their_pre_upgrade_hooks() {
    let mut world = installed("1.0.0");
    world.revisions.clear();
    let component = |name, install| json!({ "name": name, "chart": { "repository": "https://charts.example.org", "name": name, "version": "2.0.0" }, "install": install });
    let components = [
        component(
            "migrate",
            json!({ "namespace": "demo", "phase": "PreUpgrade" }),
        ),
        component("a", json!({ "namespace": "demo" })),
    ];
    world.source_json(json!({ "version": "2.0.0", "variants": [{ "name": "default", "components": components }] }));
    world.settle();
    assert_eq!(
        world.log,
        ["apply migrate 2.0.0", "apply a 2.0.0", "uninstall migrate"]
    );
}

#[test]
fn refuses_a_rollback_to_a_backend_revision_whose_number_was_reused() {
    let mut world = installed("1.0.0");
    world.releases.clear();
    upgrade(&mut world, "2.0.0", true);
    world.settle();
    world.annotate(keys::ROLLBACK_TO, "1");
    world.settle();
    assert!(
        world
            .refusal()
            .unwrap()
            .contains("no longer has revision 1")
    );
}

#[test]
fn a_failed_rollback_is_recorded_and_names_the_way_out() {
    let mut world = installed("1.0.0");
    upgrade(&mut world, "2.0.0", true);
    world.settle();
    world.broken.insert("1.0.0".to_owned(), false);
    world.annotate(keys::ROLLBACK_TO, "1");
    assert!(
        world
            .settle()
            .report
            .message
            .ends_with("request it again, or retry the package to move forward")
    );
    assert_eq!(world.history()[2], "3 1.0.0 Failed from 1");
}

#[test]
fn an_adopt_annotation_that_served_an_earlier_operator_is_stale() {
    let world = installed("1.0.0");
    for (set_at, format, expected) in [
        ("2025-01-01T00:00:00Z", None, true),
        ("2027-01-01T00:00:00Z", None, false),
        ("2025-01-01T00:00:00Z", Some("2".to_owned()), false),
    ] {
        let mut state = world.observe(world.package.as_ref().unwrap());
        let fields = json!({"f:metadata": {"f:annotations": {"f:kubepkg.dev/adopt": {}}}});
        let metadata = json!({"annotations": {keys::ADOPT: "true"}, "managedFields": [{"time": set_at, "fieldsV1": fields}]});
        state.package.metadata = from_value(metadata).unwrap();
        state.revisions[0].annotate(&[(note::FORMAT, format.clone())].into());
        assert_eq!(is_adoption_stale(&state), expected, "{set_at} {format:?}");
    }
}
