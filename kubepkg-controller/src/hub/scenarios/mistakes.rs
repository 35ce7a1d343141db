//! What people get wrong with a fleet, and what the hub makes of it.

use jiff::ToSpan as _;
use kube::ResourceExt as _;
use kubepkg_api::ClusterReason;
use kubepkg_api::v1::hub::{CLUSTER_UID, PAUSED, TAKE_OVER};
use proptest::prelude::*;

use super::*;

/// The members a, b and the canary c, which all run version 1 of the set s.
fn rolled_out() -> Fleet {
    let mut fleet = fleet(&["a", "b", "c"]);
    fleet.hub = Some("first".into());
    fleet.apply(
        "s",
        &json!({"packages": web("1"), "rollout": {"canary": only("c"), "maxInProgress": 1}}),
    );
    for name in ["c", "a", "b"] {
        assert_eq!(fleet.settle(), format!("put {name}/web"));
        fleet.web(name).ready = true;
    }
    fleet.settle();
    fleet
}

impl Fleet {
    fn edit(&mut self, change: impl FnOnce(&mut kubepkg_api::v1::PackageSet)) {
        let mut object = self.sets["s"].object().clone();
        change(&mut object);
        self.sets.insert("s".to_owned(), Set::new(object));
    }

    fn annotate(&mut self, key: &str, value: &str) {
        self.edit(|set| drop(set.annotations_mut().insert(key.into(), value.into())));
    }

    fn paused(&self) -> &str {
        &condition::find(&self.status("s").conditions, keys::ROLLOUT_PAUSED)
            .unwrap()
            .reason
    }
}

#[test]
fn deselection_starts_with_the_canary_and_deleting_the_set_waits_for_none() {
    let mut fleet = rolled_out();
    fleet.apply("s", &json!({"clusterSelector": only("typo")}));
    fleet.while_unreachable("c", |fleet| assert_eq!(fleet.settle(), ""));
    assert_eq!(fleet.settle(), "delete c/web, delete a/web, delete b/web");

    let mut fleet = rolled_out();
    fleet.edit(|set| set.metadata.deletion_timestamp = Some(NOW.into()));
    fleet.while_unreachable("c", |fleet| {
        assert_eq!(fleet.settle(), "delete a/web, delete b/web");
    });
}

#[test]
fn letting_go_of_a_set_uninstalls_nothing() {
    let ways: [fn(&mut Fleet); 3] = [
        |fleet| fleet.annotate(KEEP_PACKAGES, "true"),
        |fleet| fleet.edit(|set| set.finalizers_mut().push("orphan".into())),
        |fleet| fleet.is_letting_go = true,
    ];
    for way in ways {
        let mut fleet = rolled_out();
        way(&mut fleet);
        fleet.edit(|set| set.metadata.deletion_timestamp = Some(NOW.into()));
        assert_eq!(fleet.settle(), "");
        assert_eq!(
            rollout::decide(&fleet.sets["s"], &fleet, NOW),
            Some(Decision::RemoveFinalizer)
        );
    }
}

#[test]
fn a_canary_passes_once_it_has_been_healthy_for_the_soak_time() {
    let mut fleet = rolled_out();
    fleet.apply(
        "s",
        &json!({"packages": web("2"), "rollout": {"canary": only("c"), "soak": "10m"}}),
    );
    assert_eq!(fleet.settle(), "put c/web");
    fleet.web("c").ready = true;
    for (minutes, unhealthy) in [(0, false), (9, true), (10, false), (19, false)] {
        fleet.web("c").unhealthy = unhealthy;
        assert_eq!(fleet.settle_at(NOW + minutes.minutes()), "");
    }
    assert_eq!(fleet.settle_at(NOW + 20.minutes()), "put a/web, put b/web");
}

#[test]
fn a_new_release_within_a_range_reaches_the_others_after_the_canary_and_in_turn() {
    let mut fleet = rolled_out();
    for digest in ["sha256:old", "sha256:new"] {
        (fleet.web("c").source, fleet.web("c").ready) = (digest.into(), false);
        assert_eq!(fleet.settle(), "");
        fleet.web("c").ready = true;
        for name in ["a", "b"] {
            assert_eq!(fleet.settle(), format!("put {name}/web"));
            assert_eq!(fleet.web(name).pin, digest);
            fleet.web(name).ready = true;
        }
        assert_eq!(
            (fleet.settle().as_str(), fleet.web("c").pin.as_str()),
            ("", "")
        );
    }
}

#[test]
fn a_missing_canary_and_a_request_pause_the_rollout() {
    let mut fleet = rolled_out();
    fleet.apply(
        "s",
        &json!({"packages": web("2"), "rollout": {"canary": only("retired")}}),
    );
    assert_eq!((fleet.settle().as_str(), fleet.paused()), ("", "NoCanary"));
    fleet.annotate(PAUSED, "true");
    fleet.apply("s", &json!({"rollout": {"canary": only("c")}}));
    assert_eq!((fleet.settle().as_str(), fleet.paused()), ("", "Requested"));
    fleet.annotate(PAUSED, "false");
    assert_eq!(fleet.settle(), "put c/web");
}

#[test]
fn a_restored_or_second_hub_is_held_until_it_takes_over() {
    for hub in ["first", "second"] {
        let mut fleet = rolled_out();
        let backup = fleet.sets["s"].clone();
        fleet.apply("s", &json!({"packages": web("2")}));
        assert_eq!(fleet.settle(), "put c/web");
        let newer = fleet.sets.insert("s".to_owned(), backup).unwrap();
        fleet.hub = Some(hub.into());
        assert_eq!(
            (fleet.settle().as_str(), fleet.paused()),
            ("", "ForeignChange")
        );
        fleet.annotate(TAKE_OVER, "now");
        fleet.settle();
        assert_eq!(fleet.web("c").version, "1");

        fleet.sets.insert("s".to_owned(), newer);
        fleet.hub = Some("first".into());
        assert_eq!(
            (fleet.settle().as_str(), fleet.paused()),
            ("", "ForeignChange")
        );
    }
}

#[test]
fn a_member_is_the_cluster_that_it_was_first_seen_to_be() {
    let mut fleet = fleet(&["a", "b"]);
    fleet.apply("s", &json!({"packages": web("1")}));
    for name in ["a", "b"] {
        fleet.snapshot(name).uid = Some("one".into());
    }
    let reason = |fleet: &Fleet, name: &str| {
        fleet
            .reach(&fleet.members[name])
            .err()
            .flatten()
            .map(|(reason, _)| reason)
    };
    assert_eq!(fleet.settle(), "");
    assert_eq!(
        cluster::decide(&fleet.members["a"], &fleet, NOW),
        Some(Decision::Annotate(CLUSTER_UID, "one".into()))
    );
    let first = &mut fleet.members.get_mut("a").unwrap().cluster;
    first
        .annotations_mut()
        .insert(CLUSTER_UID.into(), "one".into());
    assert_eq!(
        (fleet.settle().as_str(), reason(&fleet, "b")),
        ("put a/web", Some(ClusterReason::Duplicate))
    );

    fleet.snapshot("a").uid = Some("two".into());
    fleet.apply("s", &json!({"packages": web("2")}));
    assert_eq!(
        (fleet.settle().as_str(), reason(&fleet, "a")),
        ("", Some(ClusterReason::WrongCluster))
    );

    fleet.snapshot("a").uid = Some("one".into());
    fleet
        .members
        .get_mut("a")
        .unwrap()
        .cluster
        .metadata
        .deletion_timestamp = Some(NOW.into());
    assert_eq!(fleet.settle(), "");
    assert!(fleet.is_abandoned(&fleet.members["a"]));
}

#[test]
fn sets_share_an_identical_repository_and_a_missing_variable_holds_one_cluster() {
    let mut fleet = fleet(&["a"]);
    let repositories = json!([{"name": "main", "spec": {"url": "u"}}]);
    let package = |variable: &str| json!([{"name": "db", "spec": {"components": {"db": {"values": {"zone": variable}}}}}]);
    fleet.apply(
        "old",
        &json!({"packages": web("1"), "repositories": repositories}),
    );
    fleet.apply(
        "s",
        &json!({"packages": package("${cluster.labels.zone}"), "repositories": repositories}),
    );
    assert_eq!(fleet.settle(), "put a/main, put a/web");
    assert!(
        fleet
            .ready("s")
            .contains("${cluster.labels.zone} has no value")
    );
    fleet.apply("s", &json!({"packages": package("${cluster.labels.name}")}));
    assert_eq!(fleet.settle(), "put a/db");
    assert_eq!(fleet.status("s").updated_clusters, 1);
}

proptest! {
    /// Whatever people do, the other clusters get only versions that the canary has run, and lose nothing before it.
    #[test]
    fn no_mistake_gets_past_the_canary(steps in prop::collection::vec((0..9_u8, 2..5_u8), 1..25)) {
        let (mut fleet, mut passed) = (rolled_out(), BTreeSet::from(["1".to_owned()]));
        let (backup, key) = (fleet.sets["s"].clone(), ObjectKind::Package.key("web"));
        for (step, version) in steps {
            let canary = fleet.snapshot("c").objects.get_mut(&key);
            match (step, canary) {
                (0 | 1, _) => fleet.apply("s", &json!({"packages": web(&version.to_string())})),
                (2, _) => fleet.apply("s", &json!({"clusterSelector": if version == 2 { only("typo") } else { json!({}) }})),
                (3, _) => fleet.apply("s", &json!({"rollout": {"canary": only(if version == 2 { "typo" } else { "c" })}})),
                (4, Some(canary)) => {
                    (canary.ready, canary.failure) = (true, None);
                    passed.insert(canary.version.clone());
                }
                // It fails, or is rolled back by hand.
                (5, Some(canary)) => (canary.ready, canary.failure) = (version == 2, Some("broken".into())),
                (6, _) => drop(fleet.sets.insert("s".to_owned(), backup.clone())),
                (7, _) => fleet.annotate(TAKE_OVER, &version.to_string()),
                _ => ["a", "b"].into_iter().for_each(|name| fleet.snapshot(name).objects.values_mut().for_each(|web| web.ready = true)),
            }
            let log = fleet.settle();
            for name in ["a", "b"] {
                let version = fleet.snapshot(name).objects.get(&key).map(|web| web.version.clone());
                prop_assert!(version.is_none_or(|version| passed.contains(&version)), "{log}");
            }
            if let Some((before, _)) = log.split_once("delete c/").filter(|_| fleet.sets["s"].is_canary(&fleet.members["c"].cluster)) {
                prop_assert!(!before.contains("delete"), "{log}");
            }
        }
    }
}
