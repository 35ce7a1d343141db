//! Moves installed packages to the newest candidates that fit together.
//!
//! Every package starts at its newest candidate and steps back while something is in its way. Packages that can only
//! move together therefore do. A second round lets those step forward whose obstacle has gone. What is already broken
//! holds nothing back.

use std::collections::{BTreeMap, BTreeSet};

use kubepkg_api::conflict::Party;
use kubepkg_api::v1::{Package, PackageSpec};
use kubepkg_api::{PackageSourceSpec, Requirement, Variant};

use crate::snapshot::{Snapshot, variant_of};
use crate::supply::Source;
use crate::versions;

/// A source, with the requirements that a package would have with it.
pub(crate) struct Candidate<'a> {
    pub(crate) source: Source<'a>,
    needs: Vec<Requirement>,
}

pub(crate) fn needs(
    spec: &PackageSpec,
    source: &PackageSourceSpec,
    variant: &str,
) -> Vec<Requirement> {
    let mut needs = source
        .variant(variant)
        .map(Variant::requirements)
        .unwrap_or_default();
    needs.retain(|need| !spec.ignores(need));
    needs
}

impl<'a> Candidate<'a> {
    pub(crate) fn new(package: &Package, source: Source<'a>) -> Self {
        Self {
            source,
            needs: needs(&package.spec, source.spec, variant_of(package)),
        }
    }
}

/// One installed package.
pub(crate) struct Entry<'a> {
    pub(crate) package: &'a Package,
    /// Newest first. The last one is where it stays if nothing else fits; there is always one.
    pub(crate) candidates: Vec<Candidate<'a>>,
    /// The requirements of the version that runs.
    pub(crate) running: Vec<Requirement>,
    /// The source that it has tried and failed to move to.
    pub(crate) failed: Option<&'a PackageSourceSpec>,
    /// Its constraint is what its requirers demand, and changes with them.
    pub(crate) is_derived: bool,
}

/// What keeps a package from the candidate that it is at.
pub(crate) struct Obstacle<'a> {
    /// `None` if the candidate is outside the package's constraint.
    pub(crate) why: Option<String>,
    /// Another package that removes the obstacle by stepping back.
    gives_way: Option<&'a str>,
}

impl From<String> for Obstacle<'_> {
    fn from(why: String) -> Self {
        Self {
            why: Some(why),
            gives_way: None,
        }
    }
}

/// Why a package is not at a candidate that fits.
#[derive(Clone, Copy)]
enum Cause {
    /// Its own constraint or settings, or a requirement that no candidate meets.
    Own,
    /// Its requirers demand another version.
    Demand,
    /// A package that it requires is too new.
    Provider,
    /// It conflicts with another package or breaks a dependent.
    Neighbour,
}

impl Cause {
    /// A later cause may be a consequence of an earlier one, so it is acted on only when there is no earlier one.
    const IN_ORDER: [Self; 4] = [Self::Own, Self::Demand, Self::Provider, Self::Neighbour];
}

pub(crate) struct Fit<'a> {
    view: &'a Snapshot,
    pub(crate) entries: BTreeMap<&'a str, Entry<'a>>,
    /// The candidate of each package that does not stay.
    moves: BTreeMap<&'a str, usize>,
    /// By package or capability: who requires it, and who provides it, in any candidate.
    requirers: BTreeMap<String, BTreeSet<&'a str>>,
    providers: BTreeMap<&'a str, BTreeSet<&'a str>>,
    /// The packages that declare a conflict in any candidate.
    exclusive: BTreeSet<&'a str>,
    /// The requirements of what runs without a Package: it was orphaned, or is not restored yet.
    unmanaged: Vec<(&'a str, Requirement)>,
}

impl<'a> Fit<'a> {
    pub(crate) fn new(view: &'a Snapshot, entries: BTreeMap<&'a str, Entry<'a>>) -> Self {
        let (mut requirers, mut providers) = (
            BTreeMap::<_, BTreeSet<_>>::new(),
            BTreeMap::<_, BTreeSet<_>>::new(),
        );
        let mut exclusive = BTreeSet::new();
        for (&name, entry) in &entries {
            for need in entry
                .candidates
                .iter()
                .flat_map(|c| &c.needs)
                .chain(&entry.running)
            {
                requirers
                    .entry(need.target().to_owned())
                    .or_default()
                    .insert(name);
            }
            for spec in entry.candidates.iter().map(|c| c.source.spec) {
                for provided in spec.provides.iter().map(String::as_str).chain([name]) {
                    providers.entry(provided).or_default().insert(name);
                }
                exclusive.extend((!spec.conflicts.is_empty()).then_some(name));
            }
        }
        Self {
            unmanaged: view.orphaned_needs(),
            view,
            entries,
            moves: BTreeMap::new(),
            requirers,
            providers,
            exclusive,
        }
    }

    pub(crate) fn solve(&mut self) {
        let movable = self
            .entries
            .iter()
            .filter(|(_, entry)| entry.candidates.len() > 1);
        let movable: Vec<&str> = movable.map(|(name, _)| *name).collect();
        self.moves = movable.iter().map(|name| (*name, 0)).collect();
        while Cause::IN_ORDER
            .iter()
            .any(|cause| self.step_back(&movable, *cause))
        {}
        while movable
            .iter()
            .filter(|name| self.step_forward(name))
            .count()
            > 0
        {}
    }

    /// Removes the obstacles with this cause by one step each, and returns whether there were any.
    fn step_back(&mut self, names: &[&'a str], cause: Cause) -> bool {
        let mut has_changed = false;
        for name in names {
            if let Some(back) = self.yielding(name, cause) {
                self.place(back, self.index(back) + 1);
                has_changed = true;
            }
        }
        has_changed
    }

    /// The package that has to step back if `name` has an obstacle with this cause.
    fn yielding(&self, name: &'a str, cause: Cause) -> Option<&'a str> {
        self.moves.get(name)?;
        let (entry, candidate) = (self.entries.get(name)?, self.at(name)?);
        let yields = match cause {
            Cause::Own => {
                !(entry.is_derived || self.is_allowed(name))
                    || misfit(entry.package, candidate.source.spec).is_some()
                    || self
                        .unmet(candidate)
                        .is_some_and(|unmet| unmet.gives_way.is_none())
            }
            Cause::Demand => !self.is_allowed(name),
            Cause::Provider => return self.unmet(candidate)?.gives_way,
            Cause::Neighbour => self.obstacle(name).is_some(),
        };
        yields.then_some(name)
    }

    fn step_forward(&mut self, name: &'a str) -> bool {
        (0..self.index(name)).any(|index| self.try_move(name, index).is_ok())
    }

    /// Moves a package to a candidate, unless that or another move would not fit.
    pub(crate) fn try_move(&mut self, name: &'a str, index: usize) -> Result<(), Obstacle<'a>> {
        let before = self.index(name);
        self.place(name, index);
        let mut others = self.moves.keys().filter(|other| **other != name);
        let obstacle = self.obstacle(name).or_else(|| {
            others.find_map(|other| {
                let why = self.obstacle(other)?.why.unwrap_or_default();
                Some(format!("{other} {}: {why}", self.at(other)?.source.version()).into())
            })
        });
        obstacle.map_or(Ok(()), |obstacle| {
            self.place(name, before);
            Err(obstacle)
        })
    }

    fn last(&self, name: &str) -> usize {
        self.entries
            .get(name)
            .map_or(0, |entry| entry.candidates.len().saturating_sub(1))
    }

    pub(crate) fn index(&self, name: &str) -> usize {
        self.moves
            .get(name)
            .copied()
            .unwrap_or_else(|| self.last(name))
    }

    fn place(&mut self, name: &'a str, index: usize) {
        if index < self.last(name) {
            self.moves.insert(name, index);
        } else {
            self.moves.remove(name);
        }
    }

    pub(crate) fn at(&self, name: &str) -> Option<&Candidate<'a>> {
        self.entries.get(name)?.candidates.get(self.index(name))
    }

    fn staying(&self, name: &str) -> Option<&Candidate<'a>> {
        self.entries.get(name)?.candidates.last()
    }

    /// What the requirers of a package demand of it together, in the versions that they are at.
    pub(crate) fn derived_constraint(&self, name: &str) -> Option<String> {
        let requirers = self.requirers.get(name).into_iter().flatten();
        let needs = requirers
            .filter_map(|other| self.at(other))
            .flat_map(|c| &c.needs);
        derive(name, needs)
    }

    /// Whether a requirement is met, with one package possibly at another candidate than it is.
    fn is_met(&self, need: &Requirement, instead: Option<(&str, &Candidate<'a>)>) -> bool {
        let at = |name: &str| match instead {
            Some((other, candidate)) if other == name => Some(candidate),
            _ => self.at(name),
        };
        if !need.package.is_empty() {
            return at(&need.package).map_or(need.optional, |c| satisfies(need, c.source.spec));
        }
        let offers = |name: &str, candidate: Option<&Candidate<'_>>| {
            candidate.is_some_and(|c| Party::of(name, c.source.spec).offers(&need.capability))
        };
        let providers = || {
            self.providers
                .get(need.capability.as_str())
                .into_iter()
                .flatten()
        };
        // An API that a package provides is served only as long as it does.
        let is_served = self.view.serves(&need.capability)
            && !providers().any(|name| offers(name, self.staying(name)));
        need.optional || is_served || providers().any(|name| offers(name, at(name)))
    }

    /// Whether a package is at a version within its constraint, or within the one that its requirers would give it.
    fn is_allowed(&self, name: &str) -> bool {
        self.entries
            .get(name)
            .zip(self.at(name))
            .is_some_and(|(entry, candidate)| {
                let version = candidate.source.version();
                let derived = || self.derived_constraint(name).filter(|_| entry.is_derived);
                entry.package.spec.accepts(version) == Ok(true)
                    || derived()
                        .is_some_and(|c| kubepkg_resolve::satisfies(version, &c) == Ok(true))
            })
    }

    fn obstacle(&self, name: &str) -> Option<Obstacle<'a>> {
        self.moves.get(name)?;
        let (entry, candidate) = (self.entries.get(name)?, self.at(name)?);
        if !self.is_allowed(name) {
            return Some(Obstacle {
                why: None,
                gives_way: None,
            });
        }
        misfit(entry.package, candidate.source.spec)
            .or_else(|| self.conflict(name, candidate))
            .or_else(|| self.broken_dependent(name))
            .map(Obstacle::from)
            .or_else(|| self.unmet(candidate))
    }

    fn unmet(&self, candidate: &Candidate<'a>) -> Option<Obstacle<'a>> {
        let need = candidate
            .needs
            .iter()
            .find(|need| !self.is_met(need, None))?;
        let mut providers = self.providers.get(need.target()).into_iter().flatten();
        let gives_way = providers.find(|other| {
            let older = self
                .entries
                .get(**other)
                .into_iter()
                .flat_map(|entry| &entry.candidates);
            older
                .skip(self.index(other) + 1)
                .any(|c| self.is_met(need, Some((other, c))))
        });
        let state = match self.at(&need.package) {
            Some(found) => format!("but {} is installed", found.source.version()),
            None => "which is not installed".to_owned(),
        };
        Some(Obstacle {
            why: Some(format!("it requires {need}, {state}")),
            gives_way: gives_way.copied(),
        })
    }

    fn conflict(&self, name: &str, candidate: &Candidate<'a>) -> Option<String> {
        let spec = candidate.source.spec;
        let excluded = spec
            .conflicts
            .iter()
            .filter_map(|entry| self.providers.get(entry.as_str()));
        let rivals = excluded.flatten().chain(&self.exclusive);
        rivals.filter(|other| **other != name).find_map(|other| {
            let between = |ours: &Candidate<'_>, theirs: &Candidate<'_>| {
                Party::of(name, ours.source.spec)
                    .conflict_with(&Party::of(other, theirs.source.spec))
            };
            let is_old = between(self.staying(name)?, self.staying(other)?).is_some();
            let conflict = between(candidate, self.at(other)?).filter(|_| !is_old)?;
            Some(conflict.to_string())
        })
    }

    /// A dependent whose requirement is met only while the package stays.
    fn broken_dependent(&self, name: &str) -> Option<String> {
        let staying = self.staying(name)?;
        let without_move = Some((name, staying));
        let breaks =
            |need: &&Requirement| !self.is_met(need, None) && self.is_met(need, without_move);
        if let Some((other, need)) = self.unmanaged.iter().find(|(_, need)| breaks(&need)) {
            return Some(format!(
                "{other}, which has PackageRevisions but no Package, requires {need}"
            ));
        }
        let provided = staying.source.spec.provides.iter().map(String::as_str);
        let dependents = provided
            .chain([name])
            .filter_map(|target| self.requirers.get(target));
        dependents
            .flatten()
            .filter(|other| **other != name)
            .find_map(|other| {
                let (entry, target) = (self.entries.get(other)?, self.at(other)?);
                let moves_along = entry.failed != Some(target.source.spec)
                    && target.needs.iter().all(|need| self.is_met(need, None))
                    && target
                        .needs
                        .iter()
                        .any(|need| !self.is_met(need, without_move));
                // A dependent that moves reports its own unmet requirements.
                let heading = target
                    .needs
                    .iter()
                    .filter(|_| !self.moves.contains_key(other));
                let need = entry
                    .running
                    .iter()
                    .filter(|_| !moves_along)
                    .chain(heading)
                    .find(breaks)?;
                Some(format!("{other} requires {need}"))
            })
    }
}

/// The constraint that all of these requirements set on a package; `None` if they set none.
pub(crate) fn derive<'r>(
    name: &str,
    needs: impl Iterator<Item = &'r Requirement>,
) -> Option<String> {
    let on_it = needs.filter(|need| need.package == name);
    versions::all_of(on_it.map(|need| need.version.as_str())).filter(|all| !all.is_empty())
}

fn satisfies(need: &Requirement, source: &PackageSourceSpec) -> bool {
    let has = |component: &str| {
        let mut components = source
            .variants
            .iter()
            .flat_map(|variant| &variant.components);
        components.any(|c| c.name == component)
    };
    need.accepts(source.version_or_unversioned()) == Ok(true)
        && (need.variant.is_empty() || source.variant(&need.variant).is_some())
        && (need.optional || need.passed_values().all(|(component, _)| has(component)))
}

/// Why a Package's own settings do not fit a source.
fn misfit(package: &Package, source: &PackageSourceSpec) -> Option<String> {
    let name = variant_of(package);
    let Some(variant) = source.variant(name) else {
        return Some(format!("it has no variant {name}"));
    };
    let mut set = package.spec.components.keys();
    let gone = set.find(|name| variant.components.iter().all(|c| c.name != **name))?;
    Some(format!(
        "it has no component {gone}, for which the Package has settings"
    ))
}
