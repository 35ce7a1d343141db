//! The cluster after the plan: every package with its source, its shape and its own values.

use std::collections::BTreeMap;

use kubepkg_api::shape::{Member, PassedBy, Shape, ShapeError, merge_values, shapes};
use kubepkg_api::v1::PackageSpec;
use kubepkg_api::{Component, Requirement, keys};
use kubepkg_plan::{Snapshot, annotation};

use super::proposal::enabled_components;
use super::refusal::PlanError;
use super::step::Why;
use super::supply::Source;
use super::target::Target;
use crate::inventory::{Inventory, stays};
use crate::values::{Overrides, leaf_paths};

pub(super) struct Choice<'a> {
    pub(super) name: String,
    pub(super) source: Source<'a>,
    pub(super) variant: String,
    /// `None` for an installed package that the plan leaves alone.
    pub(super) why: Option<Why>,
    /// `None` if it was not requested.
    pub(super) target: Option<Target>,
    /// The version it runs now.
    pub(super) applied: Option<&'a str>,
    /// Its Package, with the new variant and values but the old constraint.
    pub(super) spec: PackageSpec,
    /// The requirements that it does not ignore.
    pub(super) needs: Vec<Requirement>,
    pub(super) shape: Shape,
    /// It is installed, and what its requirers pass to it changes.
    pub(super) reshaped: bool,
    /// It stays as it was rolled back, and takes no new shape.
    pub(super) is_held: bool,
    pub(super) changed_values: Vec<String>,
}

impl Choice<'_> {
    pub(super) fn components(&self) -> impl Iterator<Item = &Component> {
        enabled_components(self.source.spec, &self.variant, &self.spec)
    }
}

/// What a package's requirers last passed to it, which it keeps when they go.
pub(super) fn last_shape<'a>(view: &'a Snapshot, name: &str) -> Option<&'a PassedBy> {
    let reset = annotation(view.packages.get(name)?, keys::RESET_SHAPE);
    view.history(name).next_back()?.last_shape(reset)
}

/// The shapes that the operator gives the choices.
pub(super) fn shapes_after(
    before: &Snapshot,
    choices: &[Choice<'_>],
) -> BTreeMap<String, Result<Shape, ShapeError>> {
    shapes(choices.iter().map(|choice| {
        let is_reset = choice
            .target
            .as_ref()
            .is_some_and(|target| target.resets_shape);
        Member::of(&choice.name, &choice.spec, choice.source.spec)
            .keeping(last_shape(before, &choice.name).filter(|_| !is_reset))
    }))
}

pub(super) struct Outcome<'a> {
    pub(super) before: &'a Inventory,
    pub(super) choices: BTreeMap<String, Choice<'a>>,
    /// For each package, the packages that require it by name.
    requirers: BTreeMap<String, Vec<String>>,
}

impl<'a> Outcome<'a> {
    /// Shapes the choices with the operator's rule.
    pub(super) fn new(before: &'a Inventory, choices: Vec<Choice<'a>>) -> Result<Self, PlanError> {
        let installed = before.packages.iter().filter(|(_, package)| stays(package));
        let old = shapes(installed.filter_map(|(name, package)| {
            Some(
                Member::of(name, &package.spec, before.installed_source(name)?)
                    .keeping(last_shape(before, name)),
            )
        }));
        let new = shapes_after(before, &choices);
        let mut outcome = Self {
            before,
            choices: BTreeMap::new(),
            requirers: BTreeMap::new(),
        };
        for choice in choices {
            for need in &choice.needs {
                outcome
                    .requirers
                    .entry(need.package.clone())
                    .or_default()
                    .push(choice.name.clone());
            }
            outcome.choices.insert(choice.name.clone(), choice);
        }
        for (name, shape) in new {
            let Some(choice) = outcome.choices.get_mut(&name) else {
                continue;
            };
            match shape {
                Ok(shape) => {
                    let same = |old: &Shape| {
                        (old.passed_variant(), old.values())
                            == (shape.passed_variant(), shape.values())
                    };
                    choice.reshaped = !choice.is_held
                        && old
                            .get(&name)
                            .is_some_and(|old| !old.as_ref().is_ok_and(same));
                    choice.shape = shape;
                }
                Err(error) if choice.why.is_some() => return Err(outcome.refusal(error)),
                Err(_) => {}
            }
        }
        Ok(outcome)
    }

    fn refusal(&self, error: ShapeError) -> PlanError {
        let ShapeError::Values {
            package,
            key,
            requirers,
            values: [first_value, second_value],
            ..
        } = error
        else {
            return PlanError::Shape(error);
        };
        let [first_by, second_by] = requirers.map(|name| {
            match self
                .choices
                .get(&name)
                .filter(|choice| choice.why.is_some())
            {
                Some(choice) => format!("required by {name} {}", choice.source.version()),
                None => format!("required by installed {name}"),
            }
        });
        PlanError::ValuesConflict {
            package,
            path: key,
            first_value,
            first_by,
            second_value,
            second_by,
        }
    }

    pub(super) fn planned(&self) -> impl Iterator<Item = &Choice<'a>> {
        self.choices.values().filter(|choice| choice.why.is_some())
    }

    pub(super) fn requirements_on(
        &self,
        name: &str,
    ) -> impl Iterator<Item = (&Choice<'a>, &Requirement)> {
        let requirers = self
            .requirers
            .get(name)
            .into_iter()
            .flatten()
            .filter_map(|requirer| self.choices.get(requirer));
        requirers
            .flat_map(|choice| choice.needs.iter().map(move |need| (choice, need)))
            .filter(move |(_, need)| need.package == name)
    }

    pub(super) fn merge_values(&mut self, overrides: &Overrides) -> Result<(), PlanError> {
        for (target, values) in &overrides.0 {
            let (package, component) = self.find_component(target)?;
            let (Some(choice), Some(values)) = (self.choices.get_mut(&package), values.as_object())
            else {
                continue;
            };
            let old = choice
                .spec
                .components
                .get(&component)
                .and_then(|own| own.values.clone())
                .unwrap_or_default();
            let mut new = old.clone();
            merge_values(&mut new, values);
            if new != old {
                choice.changed_values.extend(leaf_paths(&component, values));
                choice.spec.components.entry(component).or_default().values = Some(new);
            }
        }
        Ok(())
    }

    /// The package and component that `[PACKAGE/]COMPONENT` names. Requested packages take precedence.
    fn find_component(&self, target: &str) -> Result<(String, String), PlanError> {
        let all = || {
            self.planned().flat_map(|choice| {
                choice
                    .components()
                    .map(move |component| (choice, &component.name))
            })
        };
        let qualified =
            |(choice, component): (&Choice<'_>, &String)| format!("{}/{component}", choice.name);
        let mut matches: Vec<_> = all()
            .filter(|entry| entry.1 == target || qualified(*entry) == target)
            .collect();
        if matches.iter().any(|(choice, _)| choice.target.is_some()) {
            matches.retain(|(choice, _)| choice.target.is_some());
        }
        let component = target.to_owned();
        match matches[..] {
            [(choice, component)] => Ok((choice.name.clone(), component.clone())),
            [] => {
                let mut available: Vec<_> = all().collect();
                available.sort_by_key(|(_, name)| strsim::damerau_levenshtein(name, target));
                Err(PlanError::UnknownComponent {
                    component,
                    available: available.into_iter().map(qualified).collect(),
                })
            }
            _ => Err(PlanError::AmbiguousComponent {
                component,
                candidates: matches.into_iter().map(qualified).collect(),
            }),
        }
    }
}
