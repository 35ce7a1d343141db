//! Turns the solver's explanation into a [`PlanError`]. Where every package has only one version, a single rule is
//! broken and the error names it; otherwise the error lists the facts.

use std::collections::BTreeSet;

use kubepkg_api::DEFAULT_VARIANT;
use kubepkg_api::conflict::Party;
use kubepkg_repo::SelectError;
use kubepkg_resolve::{Dependency, Fact, SolveError};

use super::refusal::PlanError;
use super::step::Why;
use super::supply::{Supply, origin};
use crate::suggest::similar;

struct Failure<'s, 'a> {
    supply: &'s Supply<'a>,
    facts: &'s [Fact],
}

pub(super) fn diagnose(supply: &Supply<'_>, error: SolveError) -> PlanError {
    let SolveError::Unsatisfiable(facts) = &error else {
        return PlanError::Unsatisfiable {
            error,
            notes: Vec::new(),
        };
    };
    let failure = Failure { supply, facts };
    let specific = failure
        .unreadable()
        .or_else(|| failure.missing())
        .or_else(|| failure.single_rule());
    let mut notes = failure.notes();
    let fixed = failure
        .package_needs()
        .map(|(need, _)| &need.name)
        .filter(|name| supply.is_fixed(name));
    notes.extend(fixed.collect::<BTreeSet<_>>().into_iter().map(|name| {
        let why = if supply.is_held(name) {
            "was rolled back"
        } else {
            "is locked by spec.digest"
        };
        format!("{name} {why}; name it in the command to move it")
    }));
    specific.unwrap_or(PlanError::Unsatisfiable { error, notes })
}

fn constraint(need: &Dependency) -> String {
    need.constraint
        .as_ref()
        .map(ToString::to_string)
        .unwrap_or_default()
}

impl Failure<'_, '_> {
    /// Every request, pin and requirement among the facts, with its origin.
    fn needs(&self) -> impl Iterator<Item = (&Dependency, Why)> {
        self.facts.iter().filter_map(|fact| match fact {
            Fact::Requested(need) | Fact::Installed(need, _) => Some((need, Why::Requested)),
            Fact::Requires {
                package,
                versions,
                dependency,
                ..
            } => Some((
                dependency,
                Why::Required {
                    by: package.clone(),
                    version: versions.first()?.original().to_owned(),
                    via: None,
                },
            )),
            _ => None,
        })
    }

    fn package_needs(&self) -> impl Iterator<Item = (&Dependency, Why)> {
        self.needs().filter(|(need, _)| !need.is_capability)
    }

    fn is_installed(&self, name: &str) -> bool {
        self.facts
            .iter()
            .any(|fact| matches!(fact, Fact::Installed(pin, _) if pin.name == name))
    }

    fn unreadable(&self) -> Option<PlanError> {
        self.package_needs()
            .find_map(|(need, _)| PlanError::check_readable(self.supply, &need.name).err())
    }

    fn missing(&self) -> Option<PlanError> {
        let supply = self.supply;
        let (need, why) = self
            .package_needs()
            .find(|(need, _)| supply.sources(&need.name).is_empty())?;
        let package = need.name.clone();
        if supply.is_being_removed(&package) {
            return Some(PlanError::BeingRemoved { package });
        }
        let providers: Vec<_> = supply
            .providers(&package)
            .into_iter()
            .map(str::to_owned)
            .collect();
        let similar = if providers.is_empty() {
            similar(&package, supply.names())
        } else {
            providers
        };
        match supply.catalog {
            None => Some(PlanError::NoSource {
                package,
                why,
                similar,
            }),
            Some(catalog) => (why == Why::Requested && catalog.offer(&package, None).is_none())
                .then_some(PlanError::NotFound { package, similar }),
        }
    }

    fn single_rule(&self) -> Option<PlanError> {
        if self
            .package_needs()
            .any(|(need, _)| self.supply.offer(&need.name).is_some())
        {
            return None;
        }
        let mismatch = self
            .package_needs()
            .find_map(|(need, why)| self.mismatch(need, why));
        mismatch
            .or_else(|| self.variants())
            .or_else(|| self.conflict())
            .or_else(|| self.no_provider())
    }

    fn mismatch(&self, need: &Dependency, why: Why) -> Option<PlanError> {
        let source = self.supply.stored(&need.name)?;
        let (package, version) = (need.name.clone(), source.version().to_owned());
        let accepted = match source.spec.parsed_version() {
            Err(error) if need.constraint.is_some() => {
                return Some(PlanError::Invalid {
                    object: format!("PackageSource {package}"),
                    field: format!("version {version:?}"),
                    problem: error.to_string(),
                });
            }
            parsed => parsed.ok().is_none_or(|version| need.accepts(&version)),
        };
        if !accepted {
            return Some(match why {
                Why::Required { by, .. } if self.is_installed(&by) => PlanError::Breaks {
                    package,
                    version,
                    requirer: by,
                    requirement: format!("package {need}"),
                },
                why => PlanError::VersionMismatch {
                    package,
                    version,
                    constraint: constraint(need),
                    why,
                    origin: origin(source),
                },
            });
        }
        let variant = need
            .variant
            .as_deref()
            .unwrap_or(DEFAULT_VARIANT)
            .to_owned();
        let available: Vec<_> = source
            .spec
            .variants
            .iter()
            .map(|variant| variant.name.clone())
            .collect();
        (!available.contains(&variant)).then_some(PlanError::NoVariant {
            package,
            version,
            variant,
            why,
            available,
        })
    }

    fn variants(&self) -> Option<PlanError> {
        let mut named: Vec<_> = self
            .needs()
            .filter_map(|(need, why)| Some((&need.name, need.variant.as_ref()?, why)))
            .collect();
        named.sort_by(|a, b| a.2.cmp(&b.2));
        named.iter().cloned().find_map(|(package, first, why)| {
            let (_, second, second_by) = named
                .iter()
                .find(|(name, variant, _)| *name == package && *variant != first)?;
            let is_own = why == Why::Requested && self.is_installed(package);
            Some(PlanError::VariantConflict {
                package: package.clone(),
                first: first.clone(),
                first_by: if is_own {
                    format!("set on Package {package}")
                } else {
                    why.to_string()
                },
                second: (*second).clone(),
                second_by: second_by.to_string(),
            })
        })
    }

    fn conflict(&self) -> Option<PlanError> {
        let parties = || {
            self.package_needs().filter_map(|(need, _)| {
                Some((
                    &need.name,
                    Party::of(&need.name, self.supply.stored(&need.name)?.spec),
                ))
            })
        };
        parties()
            .filter(|(name, _)| !self.is_installed(name))
            .find_map(|(package, party)| {
                let (other, conflict) = parties()
                    .find_map(|(name, other)| Some((name, party.conflict_with(&other)?)))?;
                let through = if conflict.entry == conflict.matched {
                    String::new()
                } else {
                    format!(", which {} provides", conflict.matched)
                };
                Some(PlanError::Conflict {
                    package: package.clone(),
                    other: other.clone(),
                    installed: self.is_installed(other),
                    rule: format!(
                        "{} excludes {}{through}",
                        conflict.declared_by, conflict.entry
                    ),
                })
            })
    }

    fn no_provider(&self) -> Option<PlanError> {
        let is_unprovided = |name: &String| {
            self.facts.contains(&Fact::Providers {
                capability: name.clone(),
                packages: Vec::new(),
            })
        };
        let (need, why) = self.needs().find(|(need, _)| is_unprovided(&need.name))?;
        Some(PlanError::NoProvider {
            capability: need.name.clone(),
            why,
        })
    }

    /// Why versions that the user may know of were not considered.
    fn notes(&self) -> Vec<String> {
        let note = |need: &Dependency| {
            let (catalog, name) = (self.supply.catalog?, &need.name);
            if self.supply.is_hand_written(name) {
                return Some(format!(
                    "{name} has a hand-written PackageSource, which overrides the repositories"
                ));
            }
            match catalog
                .select(name, &constraint(need), self.supply.repository(name))
                .err()?
            {
                SelectError::NoPackage {
                    repository: None, ..
                } => None,
                error => Some(error.to_string()),
            }
        };
        let notes: std::collections::BTreeSet<_> = self
            .package_needs()
            .filter_map(|(need, _)| note(need))
            .collect();
        notes.into_iter().collect()
    }
}
