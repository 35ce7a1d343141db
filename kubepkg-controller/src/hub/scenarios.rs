//! The hub's three decisions, played against each other on data.

mod mistakes;

use std::collections::BTreeSet;

use jiff::Timestamp;
use kubepkg_api::v1::PackageSetStatus;
use kubepkg_api::v1::hub::{CLUSTER_FINALIZER, KEEP_PACKAGES, MemberObject, ObjectKind, Set};
use kubepkg_api::{condition, keys};
use serde_json::{Value, from_value, json};

use super::fleet::{Decision, Fleet, Link, Member, Snapshot};
use super::writes::Action;
use super::{cluster, rollout, writes};

const NOW: Timestamp = Timestamp::UNIX_EPOCH;

/// Reachable, empty members, each labelled with its name.
fn fleet(names: &[&str]) -> Fleet {
    let member = |name: &&str| {
        let cluster = json!({
            "metadata": {"name": name, "labels": {"name": name}, "finalizers": [CLUSTER_FINALIZER]},
            "spec": {"kubeconfigSecretRef": {"namespace": "n", "name": "s"}},
        });
        (
            (*name).to_owned(),
            Member {
                cluster: from_value(cluster).unwrap(),
                link: Link::Reachable(Snapshot::default()),
            },
        )
    };
    Fleet {
        members: names.iter().map(member).collect(),
        confirmed: true,
        ..Fleet::default()
    }
}

fn web(version: &str) -> Value {
    json!([{"name": "web", "spec": {"version": version}}])
}

fn only(name: &str) -> Value {
    json!({"matchLabels": {"name": name}})
}

impl Fleet {
    /// Creates the set or replaces the given fields of its spec.
    fn apply(&mut self, name: &str, spec: &Value) {
        let created = format!("200{}-01-01T00:00:00Z", self.sets.len());
        let new = json!({"metadata": {"name": name, "creationTimestamp": created, "finalizers": [keys::PACKAGE_SET_CLEANUP_FINALIZER]}});
        let mut object = self.sets.get(name).map_or(new, |set| json!(set.object()));
        for (field, value) in spec.as_object().unwrap() {
            object["spec"][field] = value.clone();
        }
        self.sets
            .insert(name.to_owned(), Set::new(from_value(object).unwrap()));
    }

    /// Carries out decisions until none is left, and returns the writes to members.
    fn settle(&mut self) -> String {
        self.settle_at(NOW)
    }

    fn settle_at(&mut self, now: Timestamp) -> String {
        let mut log = Vec::new();
        loop {
            let decided = self
                .sets
                .values()
                .find_map(|set| Some((rollout::decide(set, self, now)?, set.object().clone())));
            if let Some((Decision::WriteStatus(status), mut set)) = decided {
                set.status = Some(status);
                self.sets
                    .insert(set.metadata.name.clone().unwrap(), Set::new(set));
                continue;
            }
            let Some((write, name)) = self
                .members
                .keys()
                .find_map(|name| Some((writes::next(self, name, &BTreeSet::new())?, name.clone())))
            else {
                return log.join(", ");
            };
            let hub = self.hub.clone();
            let objects = &mut self.snapshot(&name).objects;
            let object = objects.entry(write.key.clone()).or_default();
            let verb = match write.action {
                Action::Put {
                    set,
                    change,
                    sequence,
                    wanted,
                } => {
                    if object.digest != wanted.digest {
                        *object = MemberObject::default();
                    }
                    (object.sequence, object.hub) = (sequence, hub);
                    wanted.spec["digest"]
                        .as_str()
                        .unwrap_or_default()
                        .clone_into(&mut object.pin);
                    wanted.spec["version"]
                        .as_str()
                        .unwrap_or_default()
                        .clone_into(&mut object.version);
                    (object.owner, object.change, object.digest) =
                        (Some(set), Some(change), wanted.digest);
                    "put"
                }
                Action::HandOver { set } => {
                    (object.owner, object.change, object.sequence) = (Some(set), None, 0);
                    "hand over"
                }
                Action::Delete => {
                    objects.remove(&write.key);
                    "delete"
                }
            };
            log.push(format!("{verb} {name}/{}", write.key.name));
        }
    }

    fn snapshot(&mut self, name: &str) -> &mut Snapshot {
        match &mut self.members.get_mut(name).unwrap().link {
            Link::Reachable(snapshot) => snapshot,
            _ => panic!("{name} is not reachable"),
        }
    }

    fn web(&mut self, name: &str) -> &mut MemberObject {
        self.snapshot(name)
            .objects
            .entry(ObjectKind::Package.key("web"))
            .or_default()
    }

    fn while_unreachable(&mut self, name: &str, check: impl FnOnce(&mut Self)) {
        let link = std::mem::replace(
            &mut self.members.get_mut(name).unwrap().link,
            Link::Unreachable("down".into()),
        );
        check(self);
        self.members.get_mut(name).unwrap().link = link;
    }

    fn status(&self, set: &str) -> &PackageSetStatus {
        self.sets[set].object().status.as_ref().unwrap()
    }

    fn ready(&self, set: &str) -> String {
        let ready = condition::find(&self.status(set).conditions, keys::READY).unwrap();
        format!("{}: {}", ready.reason, ready.message)
    }
}

#[test]
fn canaries_go_first_and_an_unreachable_cluster_keeps_its_place() {
    let mut fleet = fleet(&["a", "b", "c"]);
    fleet.apply(
        "s",
        &json!({"packages": web("1"), "rollout": {"canary": only("c"), "maxInProgress": 1}}),
    );
    fleet.while_unreachable("c", |fleet| assert_eq!(fleet.settle(), ""));
    assert_eq!(fleet.settle(), "put c/web");
    assert_eq!(
        fleet.status("s").clusters[0].message,
        "waiting for the canary clusters"
    );
    fleet.web("c").ready = true;
    assert_eq!(fleet.settle(), "put a/web");
    fleet.while_unreachable("a", |fleet| assert_eq!(fleet.settle(), ""));
    assert_eq!(
        fleet.status("s").clusters[1].message,
        "waiting for its turn"
    );
    fleet.web("a").ready = true;
    assert_eq!(fleet.settle(), "put b/web");
    assert_eq!(
        fleet.ready("s"),
        "Progressing: 2 of 3 clusters ready, 3 updated"
    );
    fleet.web("b").ready = true;
    assert_eq!(fleet.settle(), "");
    assert_eq!(fleet.ready("s"), "AllReady: 3 of 3 clusters ready");
}

#[test]
fn a_failure_pauses_until_it_heals_or_the_change_differs() {
    let mut fleet = fleet(&["a", "b"]);
    fleet.apply(
        "s",
        &json!({"packages": web("1"), "rollout": {"maxInProgress": 1}}),
    );
    fleet.settle();
    let retrying = fleet.web("a").clone();
    fleet.web("a").failure = Some("timed out".into());
    fleet
        .snapshot("a")
        .observe(ObjectKind::Package.key("web"), retrying.clone(), false);
    assert_eq!(fleet.settle(), "");
    // After a restart, only the status remembers.
    *fleet.web("a") = retrying;
    assert_eq!(fleet.settle(), "");
    assert_eq!(
        fleet.status("s").clusters[1].message,
        "waiting: the rollout is paused after a failure on a: web timed out"
    );
    assert!(condition::is_true(
        &fleet.status("s").conditions,
        keys::STALLED
    ));
    fleet.web("a").ready = true;
    assert_eq!(fleet.settle(), "put b/web");
    assert!(!condition::is_true(
        &fleet.status("s").conditions,
        keys::STALLED
    ));
    fleet.web("b").failure = Some("timed out".into());
    fleet.apply("s", &json!({"packages": web("2")}));
    assert_eq!(fleet.settle(), "put a/web");
    fleet.web("a").failure = Some("timed out".into());
    fleet.apply("s", &json!({"rollout": {"pauseOnFailure": false}}));
    assert_eq!(fleet.settle(), "put b/web");
}

#[test]
fn a_hand_made_object_is_reported_and_blocks_no_other_cluster() {
    let mut fleet = fleet(&["a", "b"]);
    fleet.web("a").ready = true;
    fleet.apply(
        "s",
        &json!({"packages": web("1"), "rollout": {"maxInProgress": 1}}),
    );
    assert_eq!(fleet.settle(), "put b/web");
    assert_eq!(
        fleet.status("s").clusters[0].message,
        "Package web: exists and is not managed by this set; left alone"
    );
    fleet.apply("s", &json!({"packages": []}));
    assert_eq!(fleet.settle(), "delete b/web");
}

#[test]
fn the_older_of_two_sets_wins_and_later_hands_over() {
    let mut fleet = fleet(&["a"]);
    fleet.apply("old", &json!({"packages": web("1")}));
    fleet.apply("young", &json!({"packages": web("2")}));
    fleet.apply("latest", &json!({"packages": web("3")}));
    assert_eq!(fleet.settle(), "put a/web");
    assert!(
        fleet.ready("latest").starts_with("Conflict")
            && fleet.ready("latest").contains("PackageSet old")
    );
    fleet.sets.remove("latest");
    fleet.apply("old", &json!({"packages": []}));
    assert_eq!(fleet.settle(), "hand over a/web, put a/web");
    assert_eq!(fleet.web("a").owner.as_deref(), Some("young"));
}

#[test]
fn cleanup_waits_for_the_member_and_for_confirmed_lists() {
    let mut fleet = fleet(&["a"]);
    fleet.apply(
        "s",
        &json!({"packages": web("1"), "repositories": [{"name": "main", "spec": {"url": "u"}}]}),
    );
    assert_eq!(fleet.settle(), "put a/main, put a/web");
    fleet.apply("s", &json!({"clusterSelector": only("other")}));
    fleet.while_unreachable("a", |fleet| assert_eq!(fleet.settle(), ""));
    assert_eq!(fleet.status("s").pending_cleanup, ["a"]);
    fleet.confirmed = false;
    assert_eq!(fleet.settle(), "");
    fleet.confirmed = true;
    assert_eq!(fleet.settle(), "delete a/web, delete a/main");
    assert_eq!(fleet.ready("s"), "NoClusters: no clusters selected");
}

#[test]
fn a_deleted_cluster_is_held_until_it_is_clean_unless_its_packages_are_kept() {
    for (keep, writes) in [(false, "delete a/web"), (true, "")] {
        let mut fleet = fleet(&["a"]);
        fleet.apply("s", &json!({"packages": web("1")}));
        fleet.settle();
        let metadata = &mut fleet.members.get_mut("a").unwrap().cluster.metadata;
        metadata.deletion_timestamp = Some(NOW.into());
        metadata.annotations = Some([(KEEP_PACKAGES.to_owned(), keep.to_string())].into());
        let is_released = |fleet: &Fleet| {
            cluster::decide(&fleet.members["a"], fleet, NOW) == Some(Decision::RemoveFinalizer)
        };
        assert_eq!(is_released(&fleet), keep);
        assert_eq!(fleet.settle(), writes);
        assert!(is_released(&fleet));
    }
}

#[test]
fn an_invalid_selector_removes_nothing() {
    for expression in [
        json!({"key": "name", "operator": "Is"}),
        json!({"key": "name", "operator": "In", "values": []}),
    ] {
        let mut fleet = fleet(&["a"]);
        fleet.apply("s", &json!({"packages": web("1")}));
        fleet.settle();
        fleet.apply(
            "s",
            &json!({"clusterSelector": {"matchExpressions": [expression]}}),
        );
        assert_eq!(fleet.settle(), "");
        assert!(
            fleet
                .ready("s")
                .starts_with("InvalidSelector: spec.clusterSelector")
        );
    }
}

#[test]
fn a_hand_edit_is_undone_and_an_old_event_is_ignored() {
    let mut fleet = fleet(&["a"]);
    fleet.apply("s", &json!({"packages": web("1")}));
    fleet.settle();
    fleet.web("a").digest = None;
    assert_eq!(fleet.settle(), "put a/web");
    let mut old = MemberObject::default();
    (old.resource_version, fleet.web("a").resource_version) = (Some("9".into()), Some("10".into()));
    fleet
        .snapshot("a")
        .observe(ObjectKind::Package.key("web"), old, true);
    assert_eq!(fleet.settle(), "");
}
