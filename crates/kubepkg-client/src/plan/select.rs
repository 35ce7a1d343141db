//! States the cluster and the requests as a problem for the solver, and reads its solution.
//!
//! Two rules depend on the solution, so solving repeats until they hold: an installed package changes version only if
//! the requests require it, and what is already broken among installed packages matters only if the plan touches it.

use std::collections::{BTreeMap, BTreeSet};

use kubepkg_api::conflict::Party;
use kubepkg_api::shape::{Member, Shape, shapes};
use kubepkg_api::v1::Package;
use kubepkg_api::{Requirement, UNVERSIONED};
use kubepkg_resolve::{
    Catalog, Constraint, Dependency, Problem, Release, Selected, Version, solve,
};

use super::diagnose::diagnose;
use super::outcome::{Choice, last_shape, shapes_after};
use super::refusal::PlanError;
use super::step::Why;
use super::supply::{Source, Supply};
use super::target::{Target, pin};
use crate::inventory::stays;

/// An installed package, at the version and variant that it converges to without this plan.
struct Installed<'a> {
    package: &'a Package,
    source: Source<'a>,
    variant: String,
}

struct Search<'s, 'a> {
    supply: &'s Supply<'a>,
    installed: BTreeMap<&'a str, Installed<'a>>,
    /// Packages that are, or in an earlier round were, part of the plan.
    touched: BTreeSet<String>,
    /// Installed packages that must keep their version.
    locked: BTreeSet<String>,
    /// The variants that packages keep from former requirers, which the solver does not know.
    kept: BTreeMap<String, String>,
}

/// Every package that the cluster has after the plan.
pub(super) fn select<'a>(
    supply: &Supply<'a>,
    requests: &[Target],
) -> Result<Vec<Choice<'a>>, PlanError> {
    let touched = requests
        .iter()
        .map(|request| request.name.clone())
        .collect();
    let mut search = Search {
        supply,
        installed: installed(supply),
        touched,
        locked: BTreeSet::new(),
        kept: BTreeMap::new(),
    };
    for request in requests {
        supply.consider(&request.name, &request.allowed);
    }
    loop {
        let problem = search.problem(requests)?;
        let (catalog, reached) = search.catalog();
        let solution = match solve(&catalog, &problem) {
            Err(_) if consider_requirements(supply, &reached) => continue,
            outcome => outcome.map_err(|error| diagnose(supply, error))?,
        };
        if search.tighten(&solution, requests) {
            continue;
        }
        solution.iter().try_for_each(check_provider)?;
        let choice =
            |selected: &Selected<'_>| search.choice(selected, request_for(requests, selected));
        let choices: Vec<_> = solution.iter().filter_map(choice).collect();
        if !search.keep_variants(&choices) {
            return Ok(choices);
        }
    }
}

/// Lets requirements have versions that are yanked or missing from the mirror. Returns whether that adds any.
fn consider_requirements(supply: &Supply<'_>, names: &BTreeSet<String>) -> bool {
    let sources = names.iter().flat_map(|name| supply.sources(name));
    let needs = sources
        .flat_map(|source| &source.spec.variants)
        .flat_map(kubepkg_api::Variant::requirements);
    let wanted: BTreeSet<_> = needs.map(|need| (need.package, need.version)).collect();
    wanted
        .iter()
        .filter(|(name, constraint)| supply.consider(name, constraint))
        .count()
        > 0
}

fn request_for<'r>(requests: &'r [Target], selected: &Selected<'_>) -> Option<&'r Target> {
    requests
        .iter()
        .find(|request| request.name == selected.release.name)
}

fn installed<'a>(supply: &Supply<'a>) -> BTreeMap<&'a str, Installed<'a>> {
    let staying = supply
        .view
        .packages
        .iter()
        .filter(|(_, package)| stays(package));
    let found: Vec<_> = staying
        .filter_map(|(name, package)| Some((name.as_str(), package, supply.heading(name)?)))
        .collect();
    let mut shapes = shapes(found.iter().map(|(name, package, source)| {
        Member::of(name, &package.spec, source.spec).keeping(last_shape(supply.view, name))
    }));
    let entries = found.into_iter().map(|(name, package, source)| {
        let shape = shapes
            .remove(name)
            .and_then(Result::ok)
            .unwrap_or_else(|| Shape::of(&package.spec));
        (
            name,
            Installed {
                package,
                source,
                variant: shape.variant().to_owned(),
            },
        )
    });
    entries.collect()
}

/// An invalid version satisfies no constraint, like a missing one.
fn version_of(source: Source<'_>) -> Option<Version> {
    source
        .spec
        .parsed_version()
        .or_else(|_| Version::parse(UNVERSIONED))
        .ok()
}

/// An invalid constraint is dropped here, and reported if its package becomes part of the plan.
fn dependency(need: &Requirement) -> Dependency {
    let mut dependency = if need.package.is_empty() {
        Dependency::capability(&need.capability)
    } else {
        on_package(&need.package, &need.version, &need.variant)
    };
    dependency.is_optional = need.optional;
    dependency
}

fn on_package(name: &str, constraint: &str, variant: &str) -> Dependency {
    let mut dependency = Dependency::package(name);
    dependency.constraint = Constraint::parse(constraint).ok();
    dependency.variant = (!variant.is_empty()).then(|| variant.to_owned());
    dependency
}

fn check_provider(selected: &Selected<'_>) -> Result<(), PlanError> {
    match (selected.required_by, selected.via) {
        (Some(requirer), Some(capability)) if !selected.alternatives.is_empty() => {
            let mut providers: Vec<_> = selected
                .alternatives
                .iter()
                .map(ToString::to_string)
                .collect();
            providers.push(selected.release.name.clone());
            providers.sort();
            Err(PlanError::AmbiguousProvider {
                capability: capability.to_owned(),
                requirer: requirer.name.clone(),
                providers,
            })
        }
        _ => Ok(()),
    }
}

impl<'a> Search<'_, 'a> {
    fn problem(&self, requests: &[Target]) -> Result<Problem, PlanError> {
        let view = self.supply.view;
        let mut problem = Problem::default();
        let (mut seen, orphaned) = (BTreeMap::new(), view.orphaned_needs());
        for Target {
            name,
            allowed: constraint,
            constraint: stated,
            variant,
            ..
        } in requests
        {
            let name = name.as_str();
            if let Some(first) = seen
                .insert(name, constraint)
                .filter(|first| *first != constraint)
            {
                return Err(PlanError::AskedTwice {
                    package: name.to_owned(),
                    first: first.clone(),
                    second: constraint.clone(),
                });
            }
            PlanError::check_constraint(constraint, || name.to_owned())?;
            let own = view.packages.get(name).map(|own| self.variant(name, own));
            // The operator keeps a package within what an orphan requires, unless it gets another constraint.
            let runs = view
                .installed_version(name)
                .filter(|_| stated.as_deref().is_none_or(str::is_empty));
            let held = orphaned.iter().map(|(_, need)| need).filter(|need| {
                need.package == name
                    && runs
                        .as_ref()
                        .is_some_and(|runs| need.accepts(runs) == Ok(true))
            });
            let held: Vec<_> = held.map(|need| need.version.as_str()).collect();
            let narrowed =
                kubepkg_plan::versions::all_of(held.iter().copied().chain([constraint.as_str()]));
            problem = problem.request(on_package(
                name,
                narrowed
                    .as_ref()
                    .filter(|_| !held.is_empty())
                    .unwrap_or(constraint),
                variant.as_deref().or(own).unwrap_or_default(),
            ));
        }
        for (name, installed) in self
            .installed
            .iter()
            .filter(|(name, _)| !seen.contains_key(*name))
        {
            if let Some(version) = version_of(installed.source) {
                problem = problem.installed(
                    on_package(
                        name,
                        pin(installed.package, installed.source.version()),
                        self.variant(name, installed.package),
                    ),
                    version,
                );
            }
        }
        let problem = view
            .served
            .iter()
            .map(|api| format!("api:{api}"))
            .fold(problem, Problem::provided);
        Ok(view
            .sources
            .keys()
            .filter(|name| self.supply.is_hand_written(name))
            .fold(problem, Problem::prefer))
    }

    /// The variant that an installed package must run; empty if its requirers choose.
    fn variant<'p>(&'p self, name: &str, package: &'p Package) -> &'p str {
        self.kept.get(name).unwrap_or(&package.spec.variant)
    }

    /// Updates `kept` from the choices. Returns whether that may change the result.
    fn keep_variants(&mut self, choices: &[Choice<'_>]) -> bool {
        let (shapes, known) = (shapes_after(self.supply.view, choices), self.kept.len());
        for choice in choices {
            if let Some(Ok(shape)) = shapes.get(&choice.name)
                && !shape.former_requirers().is_empty()
                && shape.variant() != choice.variant
            {
                self.kept
                    .insert(choice.name.clone(), shape.variant().to_owned());
            }
        }
        self.kept.len() > known
    }

    /// The releases that the requests and the installed packages can reach, and their names. No others are decoded.
    fn catalog(&self) -> (Catalog, BTreeSet<String>) {
        let mut seen: BTreeSet<String> = self
            .installed
            .keys()
            .map(ToString::to_string)
            .chain(self.touched.iter().cloned())
            .collect();
        let mut pending: Vec<String> = seen.iter().cloned().collect();
        let mut releases = Vec::new();
        while let Some(name) = pending.pop() {
            for release in self
                .supply
                .sources(&name)
                .into_iter()
                .filter_map(|source| self.release(&name, source))
            {
                for need in release
                    .variants
                    .iter()
                    .flat_map(|(_, needs)| needs)
                    .filter(|need| !need.is_optional)
                {
                    let providers = if need.is_capability {
                        self.supply.providers(&need.name)
                    } else {
                        Vec::new()
                    };
                    let targets = providers.into_iter().chain([need.name.as_str()]);
                    pending.extend(
                        targets
                            .filter(|target| seen.insert((*target).to_owned()))
                            .map(str::to_owned),
                    );
                }
                releases.push(release);
            }
        }
        (releases.into_iter().collect(), seen)
    }

    fn release(&self, name: &str, source: Source<'_>) -> Option<Release> {
        let current = self
            .installed
            .get(name)
            .filter(|installed| source.has_version(installed.source.version()));
        if current.is_none() && self.locked.contains(name) {
            return None;
        }
        let package = self.supply.view.packages.get(name);
        let mut release = Release::new(name, version_of(source)?);
        release.provides.clone_from(&source.spec.provides);
        release.conflicts.clone_from(&source.spec.conflicts);
        release.variants.clear();
        for variant in &source.spec.variants {
            let mut needs = variant.requirements();
            needs.retain(|need| package.is_none_or(|package| !package.spec.ignores(need)));
            release
                .variants
                .push((variant.name.clone(), needs.iter().map(dependency).collect()));
        }
        if let Some(installed) = current.filter(|_| !self.touched.contains(name)) {
            self.excuse(&mut release, installed);
            self.protect_running(&mut release);
        }
        Some(release)
    }

    /// Adds the requirements of the version that runs, which count until a package has really moved.
    fn protect_running(&self, release: &mut Release) {
        let running = self.supply.view.installed_needs(&release.name);
        let running: Vec<_> = running
            .iter()
            .map(dependency)
            .filter(|need| self.is_met(need))
            .collect();
        let variant = self
            .installed
            .get(release.name.as_str())
            .map(|installed| &installed.variant);
        for (_, needs) in release
            .variants
            .iter_mut()
            .filter(|(name, _)| Some(name) == variant)
        {
            let missing: Vec<_> = running
                .iter()
                .filter(|need| !needs.contains(need))
                .cloned()
                .collect();
            needs.extend(missing);
        }
    }

    /// Drops the statements of an installed package that are already violated, unless they concern the plan.
    fn excuse(&self, release: &mut Release, installed: &Installed<'_>) {
        let name = release.name.as_str();
        release.conflicts.retain(|entry| {
            let rivals: Vec<_> = self
                .installed_providers(entry)
                .filter(|other| *other != name)
                .collect();
            rivals.is_empty() || rivals.iter().any(|other| self.touched.contains(*other))
        });
        match release
            .variants
            .iter_mut()
            .find(|(variant, _)| *variant == installed.variant)
        {
            Some((_, needs)) => {
                needs.retain(|need| self.touched.contains(&need.name) || self.is_met(need));
            }
            None => release
                .variants
                .push((installed.variant.clone(), Vec::new())),
        }
    }

    fn installed_providers(&self, capability: &str) -> impl Iterator<Item = &'a str> {
        self.installed
            .iter()
            .filter(move |(name, other)| Party::of(name, other.source.spec).offers(capability))
            .map(|(name, _)| *name)
    }

    fn is_met(&self, need: &Dependency) -> bool {
        if need.is_capability {
            return self.installed_providers(&need.name).next().is_some();
        }
        self.installed
            .get(need.name.as_str())
            .map_or(need.is_optional, |other| {
                version_of(other.source).is_some_and(|version| need.accepts(&version))
                    && need
                        .variant
                        .as_ref()
                        .is_none_or(|variant| *variant == other.variant)
            })
    }

    /// Updates `touched` and `locked` from a solution. Returns whether that may change the result.
    fn tighten(&mut self, solution: &[Selected<'_>], requests: &[Target]) -> bool {
        let (planned, others): (Vec<_>, Vec<_>) = solution.iter().partition(|selected| {
            selected.required_by.is_some() || request_for(requests, selected).is_some()
        });
        let moved = others
            .into_iter()
            .map(|selected| selected.release)
            .filter(|release| {
                self.installed
                    .get(release.name.as_str())
                    .and_then(|installed| version_of(installed.source))
                    .as_ref()
                    != Some(&release.version)
            });
        let (locked, touched) = (self.locked.len(), self.touched.len());
        self.locked
            .extend(moved.map(|release| release.name.clone()));
        if self.locked.len() > locked {
            return true;
        }
        self.touched.extend(
            planned
                .into_iter()
                .map(|selected| selected.release.name.clone()),
        );
        self.touched.len() > touched && !self.installed.is_empty()
    }

    fn choice(&self, selected: &Selected<'_>, request: Option<&Target>) -> Option<Choice<'a>> {
        let Release { name, version, .. } = selected.release;
        let source = self
            .supply
            .sources(name)
            .into_iter()
            .find(|source| version_of(*source).as_ref() == Some(version))?;
        let package = self.supply.view.packages.get(name);
        let mut spec = package
            .map(|package| package.spec.clone())
            .unwrap_or_default();
        if let Some(variant) = request.and_then(|request| request.variant.as_ref()) {
            variant.clone_into(&mut spec.variant);
        }
        let mut needs = source
            .spec
            .variant(selected.variant)
            .map(kubepkg_api::Variant::requirements)
            .unwrap_or_default();
        needs.retain(|need| !spec.ignores(need));
        let required = selected.required_by.map(|requirer| Why::Required {
            by: requirer.name.clone(),
            version: requirer.version.original().to_owned(),
            via: selected.via.map(str::to_owned),
        });
        Some(Choice {
            name: name.clone(),
            source,
            variant: selected.variant.to_owned(),
            why: request.map(|_| Why::Requested).or(required),
            target: request.cloned(),
            applied: package
                .and_then(|package| package.status.as_ref())
                .map(|status| status.version.as_str())
                .filter(|version| !version.is_empty()),
            spec,
            needs,
            shape: Shape::default(),
            reshaped: false,
            is_held: self.supply.is_held(name),
            changed_values: Vec::new(),
        })
    }
}
