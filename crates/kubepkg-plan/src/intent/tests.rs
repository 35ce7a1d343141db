//! The course of an atomic plan, from the records of its packages.

use super::*;

/// An atomic upgrade of db, app and the new package extra, in that order, whose Packages are written.
fn started(is_unsafe: [bool; 2]) -> (Snapshot, Intent) {
    let view = Snapshot::running_all(&[("db 1.0.0", "1.0.0"), ("app 1.0.0", "1.0.0")]);
    let changes = ["db", "app"]
        .into_iter()
        .zip(is_unsafe)
        .map(|(name, is_unsafe)| Change {
            package: name.to_owned(),
            version: "2.0.0".to_owned(),
            is_unsafe,
            newest: 1,
            revision: 1,
            before: Some(Settings::new(&view.packages[name].spec, Annotations::new())),
            ..Change::default()
        });
    let added = Change {
        package: "extra".to_owned(),
        ..Change::default()
    };
    let intent = Intent::atomic("7".to_owned(), changes.chain([added]).collect());
    (view.clone(), intent.at(Stage::Applying, String::new()))
}

fn fail(view: &mut Snapshot, text: &str) {
    view.apply(text, "2.0.0", "Failed");
    let status = view
        .packages
        .get_mut(text.split(' ').next().unwrap())
        .unwrap()
        .status
        .as_mut();
    "UpgradeFailed".clone_into(&mut status.unwrap().conditions[0].reason);
}

/// Carries an intent out until it waits or ends, with rollbacks that succeed at once.
fn run(view: &mut Snapshot, mut intent: Intent) -> (Vec<String>, Intent) {
    let mut log = Vec::new();
    loop {
        match intent
            .clone()
            .next_task("app", view, 0, |_| true, |_| false)
        {
            Task::Store(next) => intent = next,
            Task::Edit(name, settings) => {
                log.push(format!(
                    "{name} {:?}",
                    settings.annotations[keys::ROLLBACK_TO]
                ));
                settings
                    .terms
                    .unwrap()
                    .write_to(&mut view.packages.get_mut(name).unwrap().spec);
                let mut hold = view.hold_now(name);
                hold.plan.clone_from(&intent.id);
                view.restore(name, 1, Some(hold));
            }
            Task::Remove(names) => log.extend(
                names
                    .iter()
                    .map(|name| format!("remove {}", view.packages.remove_entry(*name).unwrap().0)),
            ),
            task => {
                log.push(format!("{task:?}"));
                return (log, intent);
            }
        }
    }
}

#[test]
fn a_failure_takes_everything_back_dependents_first_and_removes_what_was_added() {
    let (mut view, intent) = started([false, false]);
    view.apply("db 2.0.0", "2.0.0", "Applied");
    view.apply("extra 1.0.0", "", "Applied");
    fail(&mut view, "app 2.0.0");
    let (log, ended) = run(&mut view, intent);
    assert_eq!(
        log,
        [
            r#"app Some("1 with app/7")"#,
            r#"db Some("1 with app/7")"#,
            "remove extra",
            "Wait"
        ]
    );
    assert_eq!(
        (ended.stage, view.packages["db"].spec.version.as_str()),
        (Stage::Undone, "1.0.0")
    );
    assert_eq!(
        RollbackRequest::parse("1 with app/7").unwrap().with,
        Some(("app", "7"))
    );
}

#[test]
fn the_point_of_no_return_waits_for_all_before_it_and_is_not_undone() {
    let (mut view, intent) = started([false, true]);
    assert_eq!(
        run(&mut view, intent.clone())
            .1
            .frozen()
            .collect::<Vec<_>>(),
        ["app", "extra"]
    );
    view.apply("db 2.0.0", "2.0.0", "Applied");
    let (_, committed) = run(&mut view, intent);
    assert_eq!(committed.frozen().count(), 0);
    fail(&mut view, "app 2.0.0 unsafe");
    let (log, ended) = run(&mut view, committed);
    assert_eq!((log, ended.stage), (vec!["Wait".to_owned()], Stage::Failed));
    assert!(ended.message.contains("app 2.0.0 is not rollback-safe"));
}

#[test]
fn a_plan_ends_when_all_are_ready_or_one_is_rolled_back() {
    let (mut view, intent) = started([false, false]);
    view.apply("db 2.0.0", "2.0.0", "Applied");
    let mut cancelled = view.clone();
    cancelled.restore("db", 1, Some(view.hold_now("db")));
    assert_eq!(
        run(&mut cancelled, intent.clone()).1.message,
        "cancelled: db was rolled back"
    );
    view.apply("app 2.0.0", "2.0.0", "Applied");
    view.apply("extra 1.0.0", "", "Applied");
    assert_eq!(run(&mut view, intent).0, ["Finish"]);
}

#[test]
fn a_plan_whose_packages_are_ready_and_do_not_move_is_undone_after_the_upgrade_timeout() {
    let (view, mut intent) = started([false, true]);
    intent.since = 2_000_000_000;
    let after =
        |seconds| intent.next_task("app", &view, intent.since + seconds, |_| true, |_| false);
    assert_eq!(after(599), Task::Wait);
    let undoing = intent.at(Stage::Undoing, "db does not move to 2.0.0: ".to_owned());
    assert_eq!(after(600), Task::Store(undoing));
}

#[test]
fn an_adoption_that_has_succeeded_is_not_removed() {
    let (mut view, mut intent) = started([false, false]);
    let adopts = &mut intent.changes[2].after.annotations;
    adopts.insert(keys::ADOPT.to_owned(), Some("true".to_owned()));
    view.apply("extra 1.0.0", "", "Applied");
    fail(&mut view, "app 2.0.0");
    let (_, ended) = run(&mut view, intent);
    assert!(view.is_installed("extra"));
    assert_eq!(ended.stage, Stage::Failed);
    assert!(ended.message.ends_with("extra has adopted its releases"));
}
