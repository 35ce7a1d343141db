//! Runs the tables in `tests/cases`.

use kubepkg_oam::Build;
use serde_json::{Value, json};

use crate::fixture::{build, find, id, outcome, yaml};

fn lines(table: &str) -> impl Iterator<Item = &str> {
    table
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
}

#[test]
fn refuses_what_the_table_lists() {
    let mut failures = Vec::new();
    for line in lines(include_str!("../cases/refusals.txt")) {
        let (scenario, expected) = line.split_once(" => ").unwrap();
        let outcome = outcome(build(scenario));
        if !outcome.contains(expected) {
            failures.push(format!("{line}\n  got: {outcome}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn warns_about_what_the_table_lists() {
    let mut failures = Vec::new();
    for line in lines(include_str!("../cases/warnings.txt")) {
        let (scenario, expected) = line.split_once(" => ").unwrap();
        let warnings = build(scenario).map(|build| build.warnings.join("\n"));
        if !warnings.as_ref().is_ok_and(|text| {
            if expected == "none" {
                text.is_empty()
            } else {
                text.contains(expected)
            }
        }) {
            failures.push(format!("{line}\n  got: {warnings:?}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

fn query(build: &Build, query: &str) -> Value {
    match query {
        "objects" => build.objects().map(id).collect(),
        "apis" => json!(build.required_apis()),
        "consumed" => json!(build.consumed_capabilities),
        "groups" => {
            let groups = build.groups.iter().chain([&build.bundle]);
            groups
                .map(|group| {
                    (
                        &group.name,
                        group
                            .units
                            .iter()
                            .map(|unit| unit.name.as_str())
                            .collect::<Value>(),
                    )
                })
                .collect()
        }
        _ => {
            let (object, pointer) = query.split_once(' ').unwrap();
            find(build, object)
                .pointer(pointer)
                .cloned()
                .unwrap_or_default()
        }
    }
}

#[test]
fn generates_what_the_table_lists() {
    let (mut current, mut failures) = (Build::default(), Vec::new());
    for line in lines(include_str!("../cases/outputs.txt")) {
        match line
            .strip_prefix("  ")
            .and_then(|line| line.split_once(" = "))
        {
            Some((path, expected)) if query(&current, path) == yaml(expected) => {}
            Some((path, _)) => failures.push(format!("{line}\n  got: {}", query(&current, path))),
            None => current = build(line).unwrap_or_else(|error| panic!("{line}\n{error}")),
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
