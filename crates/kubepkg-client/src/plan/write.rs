//! From a chosen package to the step that a user sees and the Package that is written.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use kubepkg_api::v1::{Package, PackageSpec, PackageStatus};
use kubepkg_api::{PackageReason, Requirement, keys};
use kubepkg_plan::intent::Intent;

use super::notes::notes;
use super::outcome::{Choice, Outcome};
use super::proposal::Resolved;
use super::step::{Action, Step, Why, Write};
use super::supply::{Supply, origin};
use crate::goal::{needs_retry, next_token, ready, reason};
use crate::inventory::dependency_reason;
use kubepkg_plan::versions;

pub(super) fn step(
    supply: &Supply<'_>,
    outcome: &Outcome<'_>,
    choice: &Choice<'_>,
    requires: Vec<String>,
) -> (Step, Resolved) {
    let package = supply.view.packages.get(&choice.name);
    let why = choice.why.clone().unwrap_or(Why::Requested);
    let annotations = annotations(supply, package, choice, &why);
    let stored = outcome
        .before
        .sources
        .get(&choice.name)
        .map(|source| &source.spec);
    let old_source = if choice.is_held {
        Some(choice.source.spec)
    } else {
        stored
    };
    let mut spec = choice.spec.clone();
    spec.version = constraint(supply, outcome, choice);
    if supply.is_named(&choice.name) {
        write_pins(supply, choice, &mut spec);
    }
    #[allow(deprecated, reason = "fills the released field")]
    let resolved = Resolved {
        name: choice.name.clone(),
        repository: choice.source.repository.map(str::to_owned),
        release: choice.source.release.cloned(),
        source: choice.source.spec.clone(),
        spec: spec.clone().into(),
        package: spec,
        variant: choice.variant.clone(),
        passed_values: choice.shape.values().clone(),
        requires,
        shape: choice.shape.clone(),
        sets_values: !choice.changed_values.is_empty(),
        shapes_others: choice.needs.iter().any(Requirement::is_shaping),
        changes_indirectly: choice.reshaped
            || old_source != Some(choice.source.spec)
            || annotations.contains_key(keys::RETRY),
        digest: choice.source.digest(),
        annotations,
    };
    let from = supply.view.installed_version(&choice.name);
    let (to, build) = (choice.source.version(), choice.source.spec.build);
    let builds = outcome
        .before
        .installed_source(&choice.name)
        .map_or(Ordering::Equal, |old| old.build.cmp(&build));
    let mut step = Step {
        action: match from
            .as_ref()
            .map(|from| versions::compare(from, to).then(builds))
        {
            None => Action::Install,
            Some(Ordering::Less) => Action::Upgrade,
            Some(Ordering::Equal) => Action::Keep,
            Some(Ordering::Greater) => Action::Downgrade,
        },
        package: choice.name.clone(),
        from,
        to: to.to_owned(),
        build,
        variant: choice.variant.clone(),
        origin: origin(choice.source),
        why,
        notes: Vec::new(),
        write: write(package, &resolved),
    };
    step.notes = notes(outcome, choice, &step);
    (step, resolved)
}

/// Pins the digest of a lock and lifts one that the request moves on from. A lower repository has to be named.
fn write_pins(supply: &Supply<'_>, choice: &Choice<'_>, spec: &mut PackageSpec) {
    let (target, source) = (choice.target.as_ref(), choice.source);
    match target.and_then(|target| target.digest.as_ref()) {
        Some(digest) if source.repository.is_some() => spec.digest.clone_from(digest),
        None if target.is_some_and(|target| target.constraint.is_none())
            && spec.digest == source.digest() => {}
        _ => spec.digest.clear(),
    }
    if let Some((origin, repository)) = supply.fallen_from(&choice.name).zip(source.repository)
        && origin != repository
    {
        repository.clone_into(&mut spec.repository);
    }
}

fn annotations(
    supply: &Supply<'_>,
    package: Option<&Package>,
    choice: &Choice<'_>,
    why: &Why,
) -> BTreeMap<&'static str, Option<String>> {
    let mut annotations = BTreeMap::new();
    let dependency = choice
        .target
        .as_ref()
        .map_or_else(|| Some(why.to_string()), |target| target.dependency.clone());
    // A Package is marked as a dependency only at creation; a request removes the mark.
    let changes_mark = match package {
        None => dependency.is_some(),
        Some(package) => dependency.is_none() && dependency_reason(package).is_some(),
    };
    if changes_mark {
        annotations.insert(keys::DEPENDENCY, dependency);
    }
    let Some(package) = package else {
        // A new Package inherits the hold or the failure of an orphaned one.
        let inherited = supply.view.orphaned(&choice.name);
        let ended = inherited.filter(|r| r.hold.is_some() || r.is_recovery() || !r.is_good());
        annotations
            .extend(ended.map(|r| (keys::RETRY, Some(format!("after-revision-{}", r.number)))));
        return annotations;
    };
    // The same request again changes nothing, so it has to say that it ends a rollback or retries a failure.
    let (name, version) = (&choice.name, choice.source.version());
    let was_left = |status: &PackageStatus| {
        ready(package).is_some_and(|condition| condition.status == "True")
            && status.version != version
            && status.history.iter().any(|entry| entry.version == version)
    };
    let is_rolled_back = supply.view.hold(name).is_some()
        || reason(package) == Some(PackageReason::RolledBack)
        || (supply.view.running(name).is_none() && package.status.as_ref().is_some_and(was_left));
    let is_moved =
        supply.is_named(name) || (choice.target.is_none() && supply.view.hold(name).is_none());
    if (is_rolled_back && is_moved) || (needs_retry(package) && !choice.is_held) {
        annotations.insert(keys::RETRY, Some(next_token(package, keys::RETRY)));
    }
    if choice
        .target
        .as_ref()
        .is_some_and(|target| target.resets_shape)
        && choice.reshaped
    {
        annotations.insert(
            keys::RESET_SHAPE,
            Some(next_token(package, keys::RESET_SHAPE)),
        );
    }
    if Intent::of(package).is_some_and(|intent| !intent.is_active()) && choice.target.is_some() {
        annotations.insert(keys::PLAN, None);
    }
    annotations
}

fn write(package: Option<&Package>, resolved: &Resolved) -> Option<Write> {
    let Resolved {
        package: spec,
        annotations,
        ..
    } = resolved;
    let changed = |old: &str, new: &str| (old != new).then(|| new.to_owned());
    let Some(package) = package else {
        return Some(Write::Create {
            constraint: spec.version.clone(),
            variant: changed("", &spec.variant),
            dependency: annotations.get(keys::DEPENDENCY).cloned().flatten(),
        });
    };
    (package.spec != *spec || !annotations.is_empty()).then(|| Write::Update {
        constraint: changed(&package.spec.version, &spec.version),
        variant: changed(&package.spec.variant, &spec.variant),
        asked_for: annotations.contains_key(keys::DEPENDENCY),
    })
}

/// The constraint to write: the one requested; for a dependency, all that its requirers set; else the current one, or
/// the patch releases of the version. It is narrowed if the operator would select another version with it.
fn constraint(supply: &Supply<'_>, outcome: &Outcome<'_>, choice: &Choice<'_>) -> String {
    let package = supply.view.packages.get(&choice.name);
    let version = choice.source.version();
    let patches = versions::patch_releases(version);
    let stays = supply
        .heading(&choice.name)
        .is_some_and(|heading| heading.has_version(version));
    let is_configured = choice.target.is_some() && !supply.is_named(&choice.name) && stays;
    if let Some(package) = package.filter(|_| is_configured || supply.is_fixed(&choice.name)) {
        return package.spec.version.clone();
    }
    let required = || {
        outcome
            .requirements_on(&choice.name)
            .map(|(_, need)| need.version.as_str())
    };
    let is_dependency = package.is_none_or(|package| dependency_reason(package).is_some());
    let stated = choice
        .target
        .as_ref()
        .and_then(|target| target.constraint.clone())
        .or_else(|| versions::all_of(required()).filter(|_| is_dependency));
    let current = package
        .map(|package| &package.spec)
        .filter(|spec| spec.accepts(version) == Ok(true))
        .map(|spec| spec.version.clone());
    let wanted = stated
        .filter(|text| !text.is_empty())
        .or(current)
        .unwrap_or_else(|| patches.clone());
    let narrowed = [
        Some(wanted.clone()),
        versions::all_of(required().chain([wanted.as_str()])),
        versions::all_of(required().chain([wanted.as_str(), &patches])),
    ];
    let selects = |constraint: &String| {
        let is_unchanged = package.is_some_and(|package| package.spec.version == *constraint);
        kubepkg_resolve::satisfies(version, constraint) == Ok(true)
            && ((is_unchanged && stays)
                || supply
                    .selected(&choice.name, constraint)
                    .is_some_and(|source| source.has_version(version)))
    };
    narrowed
        .into_iter()
        .flatten()
        .find(selects)
        .unwrap_or_else(|| versions::exactly(version))
}
