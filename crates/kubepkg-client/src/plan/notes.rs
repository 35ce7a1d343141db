//! What a user should know before confirming a step.

use std::collections::BTreeSet;

use kubepkg_api::{DEFAULT_VARIANT, PolicyRule};

use super::outcome::{Choice, Outcome};
use super::step::{Action, Origin, Step, Write};
use crate::values::leaf_paths;

pub(super) fn notes(outcome: &Outcome<'_>, choice: &Choice<'_>, step: &Step) -> Vec<String> {
    let mut notes = Vec::new();
    if step.action != Action::Keep {
        notes.extend(of_version(choice, step));
        notes.extend(crd_moves(outcome, choice));
    }
    if step.action != Action::Keep || choice.reshaped {
        notes.extend(of_shape(outcome, choice));
    }
    for need in outcome
        .before
        .installed_needs(&choice.name)
        .iter()
        .filter(|need| need.is_shaping())
    {
        if outcome
            .choices
            .get(&need.package)
            .is_some_and(|other| other.reshaped && other.why.is_none())
        {
            notes.push(format!(
                "no longer configures {}, which gets a new revision",
                need.package
            ));
        }
    }
    if choice.is_held {
        notes.push("stays rolled back; upgrade it to move on".to_owned());
    }
    if !choice.changed_values.is_empty() {
        notes.push(format!("sets values {}", choice.changed_values.join(", ")));
    }
    if let Some(Write::Update {
        constraint,
        variant,
        asked_for,
    }) = &step.write
    {
        let package = outcome.before.packages.get(&choice.name);
        let old = package
            .map(|package| package.spec.clone())
            .unwrap_or_default();
        if let Some(constraint) = constraint {
            let (old, new) = (or(&old.version, "(any)"), or(constraint, "(any)"));
            notes.push(format!("constraint {old} becomes {new}"));
        }
        if let Some(variant) = variant {
            let (old, variant) = (
                or(&old.variant, DEFAULT_VARIANT),
                or(variant, &step.variant),
            );
            notes.push(format!("variant {old} becomes {variant}"));
        }
        if *asked_for {
            notes.push("was installed as a requirement, counts as asked for now".to_owned());
        }
    }
    notes
}

/// Notes about a version that is new to the cluster.
fn of_version(choice: &Choice<'_>, step: &Step) -> Vec<String> {
    let mut notes = Vec::new();
    let spec = choice.source.spec;
    if !spec.crds.is_empty() {
        notes.push(format!("owns CRDs: {}", spec.crds.join(", ")));
    }
    if let Some(permissions) = &spec.permissions {
        if permissions.cluster_wide {
            notes.push("needs cluster-wide permissions".to_owned());
        }
        notes.extend(permissions.rules.iter().map(permission));
    }
    if choice.components().next().is_some() && !spec.rollback_safe() {
        let note = "not rollback-safe: a failed upgrade is fixed forward, not rolled back";
        notes.push(note.to_owned());
    }
    if let (Action::Downgrade, Some(from)) = (step.action, &step.from) {
        notes.push(format!("DOWNGRADE from {from}"));
    }
    if choice.applied.is_some_and(|applied| applied != step.to) {
        let components = choice.components();
        let hooks = components.filter(|component| component.is_hook());
        notes.extend(
            hooks.map(|hook| format!("runs pre-upgrade hook {} before anything else", hook.name)),
        );
    }
    if step.origin == Origin::Local {
        let note = "a hand-written PackageSource decides the version, not the repositories";
        notes.push(note.to_owned());
    }
    notes
}

fn of_shape(outcome: &Outcome<'_>, choice: &Choice<'_>) -> Vec<String> {
    let mut notes = Vec::new();
    if choice.variant != DEFAULT_VARIANT {
        notes.push(format!("runs variant {}", choice.variant));
    }
    let paths: Vec<String> = choice
        .shape
        .values()
        .iter()
        .flat_map(|(component, values)| leaf_paths(component, values))
        .collect();
    if !paths.is_empty() {
        let passing = outcome
            .requirements_on(&choice.name)
            .filter(|(_, need)| need.is_shaping() && need.passed_values().next().is_some());
        let by = Vec::from_iter(
            passing
                .map(|(requirer, _)| requirer.name.as_str())
                .collect::<BTreeSet<_>>(),
        );
        notes.push(format!(
            "gets values {} from {}",
            paths.join(", "),
            by.join(", ")
        ));
    }
    if notes.is_empty() && choice.reshaped {
        notes.push("runs the default variant, with no values from other packages".to_owned());
    }
    notes
}

/// CRDs that come from another package, and CRDs that the new version drops.
fn crd_moves(outcome: &Outcome<'_>, choice: &Choice<'_>) -> Vec<String> {
    let installed = outcome
        .before
        .sources
        .iter()
        .filter(|(name, _)| outcome.before.is_installed(name));
    let moves = installed.filter_map(|(owner, source)| {
        let crds = source.spec.crds.iter().cloned();
        let (listed, unlisted): (Vec<_>, Vec<_>) =
            crds.partition(|crd| choice.source.spec.crds.contains(crd));
        if *owner == choice.name {
            (!unlisted.is_empty()).then(|| {
                format!(
                    "no longer owns CRDs (they are kept): {}",
                    unlisted.join(", ")
                )
            })
        } else {
            (!listed.is_empty())
                .then(|| format!("takes over CRDs from {owner}: {}", listed.join(", ")))
        }
    });
    moves.collect()
}

fn or<'a>(text: &'a str, otherwise: &'a str) -> &'a str {
    if text.is_empty() { otherwise } else { text }
}

/// `may get, list pods` or `may get /metrics`.
fn permission(rule: &PolicyRule) -> String {
    let verbs = rule.verbs.as_deref().unwrap_or_default().join(", ");
    let groups: Vec<&str> = rule
        .api_groups
        .iter()
        .map(String::as_str)
        .filter(|group| !group.is_empty())
        .collect();
    let mut things = rule.resources.join(", ");
    if !groups.is_empty() {
        things = format!("{things} of {}", groups.join(", "));
    }
    let urls = rule.non_resource_urls.join(", ");
    if !urls.is_empty() {
        things = if things.is_empty() {
            urls
        } else {
            format!("{things}, {urls}")
        };
    }
    if !rule.resource_names.is_empty() {
        things = format!("{things} named {}", rule.resource_names.join(", "));
    }
    format!("may {verbs} {things}")
}
