//! Rules that the solver does not know: valid constraints, one owner for each CRD, and no requirement cycles.

use std::collections::{BTreeMap, BTreeSet};

use kubepkg_api::Requirement;
use kubepkg_api::conflict::Party;

use super::outcome::{Choice, Outcome};
use super::refusal::PlanError;

pub(super) fn constraints(outcome: &Outcome<'_>) -> Result<(), PlanError> {
    for choice in outcome.planned() {
        for need in choice
            .needs
            .iter()
            .filter(|need| outcome.choices.contains_key(&need.package))
        {
            PlanError::check_constraint(&need.version, || {
                format!("the requirement of {} on {}", choice.name, need.package)
            })?;
        }
    }
    Ok(())
}

/// The operator refuses settings for a component that does not exist.
pub(super) fn settings(outcome: &Outcome<'_>) -> Result<(), PlanError> {
    for choice in outcome.planned() {
        let components = choice
            .source
            .spec
            .variant(&choice.variant)
            .into_iter()
            .flat_map(|variant| &variant.components);
        let available: Vec<String> = components.map(|component| component.name.clone()).collect();
        if let Some(component) = choice
            .spec
            .components
            .keys()
            .find(|name| !available.contains(name))
        {
            return Err(PlanError::StaleSettings {
                package: choice.name.clone(),
                version: choice.source.version().to_owned(),
                component: component.clone(),
                available,
            });
        }
    }
    Ok(())
}

/// No CRD of the plan is listed by another package, of the plan or installed.
pub(super) fn crd_owners(outcome: &Outcome<'_>) -> Result<(), PlanError> {
    let mut choices: Vec<_> = outcome.choices.values().collect();
    choices.sort_by_key(|choice| (choice.why.is_some(), choice.applied.is_none()));
    let mut owners = BTreeMap::new();
    for choice in choices {
        for crd in &choice.source.spec.crds {
            let owner = *owners.entry(crd).or_insert(&choice.name);
            if *owner != choice.name && choice.why.is_some() {
                return Err(PlanError::CrdOwner {
                    package: choice.name.clone(),
                    crd: crd.clone(),
                    owner: owner.clone(),
                });
            }
        }
    }
    Ok(())
}

/// The packages of the plan in the order in which they can become ready, each with those it waits for.
pub(super) fn order<'o, 'a>(
    outcome: &'o Outcome<'a>,
) -> Result<Vec<(&'o Choice<'a>, Vec<String>)>, PlanError> {
    let waits = |choice: &'o Choice<'a>| {
        let waits = choice.needs.iter().map(|need| Wait {
            optional: need.optional,
            any_of: awaited(outcome, choice, need),
        });
        let mut waits: Vec<_> = waits.filter(|wait| !wait.any_of.is_empty()).collect();
        waits.sort_by_key(|wait| wait.optional);
        (choice, waits)
    };
    let mut pending: Vec<_> = outcome.planned().map(waits).collect();
    let mut placed = BTreeSet::new();
    let mut order = Vec::new();
    while !pending.is_empty() {
        let count = pending.len();
        pending.retain(|&(choice, ref waits)| {
            if blocking(waits, &placed).is_some() {
                return true;
            }
            let requires: BTreeSet<_> = waits
                .iter()
                .flat_map(|wait| &wait.any_of)
                .filter(|name| placed.contains(*name))
                .collect();
            order.push((
                choice,
                requires.into_iter().map(ToString::to_string).collect(),
            ));
            placed.insert(choice.name.as_str());
            false
        });
        if pending.len() == count {
            break_cycle(&mut pending, &placed)?;
        }
    }
    Ok(order)
}

struct Wait<'a> {
    optional: bool,
    any_of: Vec<&'a str>,
}

/// The position of the first wait that is not over.
fn blocking(waits: &[Wait<'_>], placed: &BTreeSet<&str>) -> Option<usize> {
    waits
        .iter()
        .position(|wait| !wait.any_of.iter().any(|name| placed.contains(name)))
}

/// Drops an optional requirement from a cycle, as the operator does.
fn break_cycle(
    pending: &mut [(&Choice<'_>, Vec<Wait<'_>>)],
    placed: &BTreeSet<&str>,
) -> Result<(), PlanError> {
    let blockers = pending.iter().filter_map(|(choice, waits)| {
        Some((
            choice.name.as_str(),
            waits[blocking(waits, placed)?].any_of[0],
        ))
    });
    let path = cycle(&blockers.collect());
    for (_, waits) in pending
        .iter_mut()
        .filter(|(choice, _)| path.contains(&choice.name))
    {
        if let Some(position) = blocking(waits, placed).filter(|position| waits[*position].optional)
        {
            waits.remove(position);
            return Ok(());
        }
    }
    Err(PlanError::Cycle { path })
}

/// The packages of the plan of which one must be ready; none if the requirement is met without them.
fn awaited<'o>(outcome: &'o Outcome<'_>, choice: &Choice<'_>, need: &Requirement) -> Vec<&'o str> {
    let offers =
        |other: &Choice<'_>| Party::of(&other.name, other.source.spec).offers(&need.capability);
    let found: Vec<_> = if need.capability.is_empty() {
        outcome.choices.get(&need.package).into_iter().collect()
    } else if outcome.before.serves(&need.capability) || offers(choice) {
        Vec::new()
    } else {
        outcome
            .choices
            .values()
            .filter(|other| offers(other))
            .collect()
    };
    if found.iter().any(|other| other.why.is_none()) {
        return Vec::new();
    }
    found.into_iter().map(|other| other.name.as_str()).collect()
}

/// Follows blockers until one repeats.
fn cycle(blockers: &BTreeMap<&str, &str>) -> Vec<String> {
    let mut path: Vec<String> = Vec::new();
    for name in std::iter::successors(blockers.keys().next(), |name| blockers.get(*name)) {
        let start = path.iter().position(|earlier| earlier == name);
        path.push((*name).to_owned());
        if let Some(start) = start {
            return path.split_off(start);
        }
    }
    path
}
