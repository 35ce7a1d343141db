//! Expected values follow the rules for going back in `docs/guarantees.md`.

use super::*;

/// A platform that went from 1.0.0 to 2.0.0, which moved db and app, left tool alone and added extra.
fn upgraded() -> Snapshot {
    Snapshot::running_all(&[
        ("db 1.0.0", "1.0.0"),
        ("app 1.0.0 db@", "1.0.0"),
        ("tool 1.0.0", "^1"),
        ("platform 1.0.0 meta db@1.0.0 app@1.0.0 tool@^1", "1.0.0"),
        ("db 2.0.0 unsafe", "2.0.0"),
        ("app 2.0.0 db@", "2.0.0"),
        ("extra 1.0.0", ""),
        (
            "platform 2.0.0 meta db@2.0.0 app@2.0.0 tool@^1 extra@",
            "2.0.0",
        ),
    ])
}

fn steps(plan: &Plan) -> Vec<String> {
    let constraint = |step: &Step| step.terms.clone().unwrap_or_default().version;
    plan.steps
        .iter()
        .map(|s| {
            format!(
                "{} {} -> {} [{}] {:?}",
                s.package,
                s.from,
                s.to,
                constraint(s),
                s.unsafe_versions
            )
        })
        .collect()
}

const ALL: [&str; 3] = [
    "platform 2.0.0 -> 1.0.0 [] []",
    "app 2.0.0 -> 1.0.0 [1.0.0] []",
    "db 2.0.0 -> 1.0.0 [1.0.0] [\"2.0.0\"]",
];

#[test]
fn a_platform_takes_back_the_members_that_moved_dependents_first() {
    let plan = upgraded().rollback("platform", None).unwrap();
    assert_eq!(steps(&plan), ALL);
    assert_eq!(
        (plan.staying, plan.unmet),
        (vec!["extra".to_owned()], vec![])
    );
}

#[test]
fn members_are_inferred_for_a_revision_of_an_earlier_operator() {
    let mut view = upgraded();
    view.revisions
        .values_mut()
        .flatten()
        .for_each(|record| record.provenance = None);
    assert_eq!(steps(&view.rollback("platform", None).unwrap()), ALL);
}

#[test]
fn a_member_that_another_package_needs_stops_the_plan_but_a_single_rollback_only_warns() {
    let mut view = upgraded();
    view.apply("shop 1.0.0 db@^2", "", "Applied");
    let why = "shop 1.0.0 requires package db ^2";
    assert!(
        view.rollback("platform", None)
            .unwrap_err()
            .to_string()
            .starts_with(why)
    );
    assert!(
        view.rollback("db", None)
            .unwrap()
            .unmet
            .contains(&why.to_owned())
    );
}

#[test]
fn a_member_whose_revision_is_gone_stops_the_plan() {
    let mut view = upgraded();
    view.revisions.get_mut("db").unwrap().remove(0);
    assert!(
        view.rollback("platform", None)
            .unwrap_err()
            .to_string()
            .starts_with("member db ran 1.0.0")
    );
}

#[test]
fn an_upgrade_that_stopped_at_a_member_goes_back_to_the_running_revision() {
    let mut view = Snapshot::running_all(&[
        ("db 1.0.0", "1.0.0"),
        ("platform 1.0.0 meta db@1.0.0", "2.0.0"),
    ]);
    view.apply("db 2.0.0", "2.0.0", "Failed");
    view.packages
        .get_mut("platform")
        .unwrap()
        .status
        .as_mut()
        .unwrap()
        .conditions
        .clear();
    assert_eq!(
        steps(&view.rollback("platform", None).unwrap()),
        [
            "platform 1.0.0 -> 1.0.0 [] []",
            "db 2.0.0 -> 1.0.0 [1.0.0] []"
        ]
    );
}

#[test]
fn moving_the_leader_ends_the_hold_of_its_members() {
    let mut view = upgraded();
    view.restore("platform", 1, Some(view.hold_now("platform")));
    let mut hold = view.hold_now("db");
    hold.leader = "platform".to_owned();
    view.restore("db", 1, Some(hold));
    assert!(view.hold("db").is_some());
    view.annotate("platform", keys::RETRY, "now");
    assert!(view.hold("db").is_none());
}
