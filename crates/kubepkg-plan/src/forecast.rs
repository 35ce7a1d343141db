//! The source that each Package gets: the operator writes it, and plans start from it.
//!
//! A new or changed request takes the newest matching version. When only the offer changes, a package moves forward to
//! the newest version that fits, and otherwise stays.

use std::collections::BTreeMap;

use kubepkg_api::v1::{Available, Package};

use crate::fit::{Candidate, Entry, Fit, derive, needs};
use crate::record::{Record, Terms};
use crate::snapshot::{dependency_reason, stays, variant_of};
use crate::supply::{Source, Supply};

/// What selection makes of one Package.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Selection<'a> {
    /// The source that it has afterwards, or why none meets its terms.
    pub source: Result<Source<'a>, String>,
    /// It stays at a version that it was rolled back to, whatever its PackageSource is.
    pub is_held: bool,
    /// Its new constraint, if that is derived from requirers that move.
    pub constraint: Option<String>,
    /// A newer version within its constraint that it does not move to.
    pub available: Option<Available>,
    /// Whether it moves depends on the APIs that the cluster serves.
    pub needs_apis: bool,
    /// If a request and not the offer chose the source: the number of the package's newest revision at that time.
    pub requested_after: Option<u64>,
}

/// The selections of all Packages that are not being deleted, by name.
pub type Forecast<'a> = BTreeMap<&'a str, Selection<'a>>;

/// Where a package stands before any unrequested move.
struct Start<'a> {
    source: Result<Source<'a>, String>,
    /// The newer sources that it would move to, newest first.
    newer: Vec<Source<'a>>,
    /// What keeps it from all of them.
    fixed_by: Option<String>,
    /// See [`Selection::requested_after`].
    requested_after: Option<u64>,
}

impl<'a> Supply<'a> {
    /// Selects a source for every Package.
    pub fn forecast(&self) -> Forecast<'a> {
        let packages = self
            .view
            .packages
            .iter()
            .filter(|(_, package)| stays(package));
        let (mut forecast, mut entries) = (Forecast::new(), BTreeMap::new());
        for (name, package) in packages {
            let start = self.start(name, package);
            let held_back = start.fixed_by.as_ref().and_then(|holder| {
                let accepted =
                    |source: &&Source<'_>| package.spec.accepts(source.version()) == Ok(true);
                Some(Available::new(
                    start.newer.iter().find(accepted)?.version(),
                    holder,
                ))
            });
            let present = start
                .source
                .clone()
                .ok()
                .or_else(|| self.running(name))
                .or_else(|| self.stored(name));
            let movable = start
                .newer
                .iter()
                .copied()
                .filter(|_| start.fixed_by.is_none());
            entries.extend(present.map(|present| {
                (
                    name.as_str(),
                    self.entry(name, package, movable.chain([present])),
                )
            }));
            let selection = Selection {
                source: start.source,
                is_held: self.is_held(name),
                constraint: None,
                available: held_back,
                needs_apis: false,
                requested_after: start.requested_after,
            };
            forecast.insert(name.as_str(), selection);
        }
        self.mark_derived(&mut entries);
        let mut fit = Fit::new(self.view, entries);
        fit.solve();
        for (name, selection) in &mut forecast {
            conclude(&mut fit, name, selection);
        }
        forecast
    }

    /// The source that a Package gets when it is created with these terms, or they change: the newest that matches.
    ///
    /// # Errors
    /// Why there is none.
    pub fn requested(&self, name: &str, terms: &Terms) -> Result<Source<'a>, String> {
        if let Some(stored) = self
            .stored(name)
            .filter(|stored| stored.repository.is_none())
        {
            return Ok(stored);
        }
        let newest = self.newest(name, terms);
        // What runs may have been withdrawn, and is still the best match.
        let tried = self
            .view
            .history(name)
            .next_back()
            .and_then(|record| self.recorded(name, record));
        let package = self.view.packages.get(name);
        let rank = |source: &Source<'_>| self.priority(source.repository?);
        let is_outranked = |stored: &Source<'_>| {
            rank(stored).is_some() && rank(stored) < newest.as_ref().ok().and_then(rank)
        };
        let stored = self
            .stored(name)
            .filter(|stored| !is_outranked(stored))
            .filter(|_| package.is_some_and(|package| !self.is_leftover(name, package)));
        let kept = [tried, stored].into_iter().flatten().find(|kept| {
            kept.repository.is_some()
                && kept.meets(terms)
                && !newest.as_ref().is_ok_and(|new| new.order(*kept).is_ge())
        });
        kept.map_or(newest, Ok)
    }

    fn entry(
        &self,
        name: &str,
        package: &'a Package,
        sources: impl Iterator<Item = Source<'a>>,
    ) -> Entry<'a> {
        let view = self.view;
        let running = view.running(name).and_then(|record| {
            Some(needs(
                &package.spec,
                view.source_of(name, record)?,
                &record.variant,
            ))
        });
        let has_failed = view.history(name).next_back().is_some_and(|newest| {
            newest.is_recovery() || !(newest.is_good() || newest.is_in_flight())
        });
        let mut attempts = view.history(name).filter(|r| r.restored_from.is_none());
        let failed = attempts.next_back().filter(|_| has_failed);
        Entry {
            package,
            candidates: sources
                .map(|source| Candidate::new(package, source))
                .collect(),
            running: running.unwrap_or_default(),
            failed: failed.and_then(|record| view.source_of(name, record)),
            is_derived: false,
        }
    }

    /// Finds the dependencies whose constraint is what their requirers demand, in their running or stored versions.
    fn mark_derived(&self, entries: &mut BTreeMap<&'a str, Entry<'a>>) {
        let (mut running, mut stored) =
            (BTreeMap::<_, Vec<_>>::new(), BTreeMap::<_, Vec<_>>::new());
        for (
            name,
            Entry {
                package,
                running: current,
                ..
            },
        ) in &*entries
        {
            let next = self
                .stored(name)
                .map(|s| needs(&package.spec, s.spec, variant_of(package)));
            for (all, needs) in [
                (&mut running, current.clone()),
                (&mut stored, next.unwrap_or_default()),
            ] {
                for need in needs {
                    all.entry(need.package.clone()).or_default().push(need);
                }
            }
        }
        for (name, entry) in entries {
            let is_demanded = [&running, &stored].iter().any(|all| {
                let demanded = derive(name, all.get(*name).into_iter().flatten());
                demanded.as_ref() == Some(&entry.package.spec.version)
            });
            entry.is_derived = is_demanded && is_dependency(entry.package) && self.is_movable(name);
        }
    }

    fn is_movable(&self, name: &str) -> bool {
        !(self.is_hand_written(name) || self.is_fixed(name) || self.view.is_suspended(name))
    }

    fn start(&self, name: &str, package: &Package) -> Start<'a> {
        let at = |source, requested_after| Start {
            source,
            newer: Vec::new(),
            fixed_by: None,
            requested_after,
        };
        let newest = self.view.history(name).next_back();
        let tried = newest.and_then(|record| self.recorded(name, record));
        let is_held = self.is_held(name);
        let stored = self
            .stored(name)
            .filter(|_| !self.is_leftover(name, package));
        if self.is_hand_written(name) || (is_held && tried.is_none()) {
            let source = tried.filter(|_| is_held).or(stored);
            let source = source.ok_or_else(|| "it has no PackageSource".to_owned());
            return at(source, None);
        }
        let terms = Terms::of(&package.spec);
        let tried = tried.filter(|source| is_held || source.repository.is_some());
        let stands = |current: &Source<'_>| {
            is_held
                || (current.meets(&terms) && self.selected_for(name).is_none_or(|old| old == terms))
        };
        let Some(current) = stored.or(tried).filter(stands) else {
            return at(self.requested(name, &terms), newest.map(|r| r.number));
        };
        let requested_after = stored.and(self.requested_after(name));
        let is_due = requested_after.is_some_and(|number| {
            let mut since = self.view.history(name).filter(|r| r.number > number);
            since.all(|record| self.view.source_of(name, record) != Some(current.spec))
        });
        // A source that was selected and not started yet can be taken back, unless a person asked for it.
        let floor = tried.filter(|tried| {
            is_held
                || (!is_due
                    && tried.order(current).is_le()
                    && (tried.meets(&terms) || is_dependency(package)))
        });
        let floor = floor.unwrap_or(current);
        let mut newer = self.newer(name, package, floor);
        let is_given_up = newest.is_some_and(Record::is_recovery) && self.offer(name).is_some();
        if current.spec != floor.spec
            && !is_given_up
            && newer.iter().all(|new| new.spec != current.spec)
        {
            newer.insert(
                newer.partition_point(|new| new.order(current).is_ge()),
                current,
            );
        }
        let fixed_by = self.fixed_by(name, package);
        if fixed_by.is_none() && self.outage(name).is_some() {
            return at(Ok(current), requested_after);
        }
        let stays_as_it_is = fixed_by.is_some() && !is_held && !package.spec.suspend;
        let source = if stays_as_it_is { current } else { floor };
        Start {
            source: Ok(source),
            newer,
            fixed_by,
            requested_after: requested_after.filter(|_| source.spec == current.spec),
        }
    }

    /// Whether a PackageSource belongs to an earlier Package of its name.
    fn is_leftover(&self, name: &str, package: &Package) -> bool {
        let source = self
            .view
            .sources
            .get(name)
            .filter(|_| !self.is_hand_written(name));
        let mut owners = source
            .into_iter()
            .flat_map(|s| s.metadata.owner_references.iter().flatten());
        owners.any(|owner| {
            owner.kind == "Package" && Some(&owner.uid) != package.metadata.uid.as_ref()
        })
    }

    /// The offered sources that are not older than `floor`, newest first.
    fn newer(&self, name: &str, package: &Package, floor: Source<'a>) -> Vec<Source<'a>> {
        let Some(offer) = self.highest(name).filter(|_| self.outage(name).is_none()) else {
            return Vec::new();
        };
        let allowed = offer.admitted().take_while(|release| {
            crate::versions::compare(release.version().original(), floor.version()).is_ge()
        });
        let allowed = allowed.filter(|release| {
            is_dependency(package) || package.spec.accepts(release.version().original()) == Ok(true)
        });
        allowed
            .map(|release| Source::published(offer.repository(), release))
            .filter(|new| new.order(floor).is_ge())
            .filter(|new| new.spec != floor.spec || new.repository != floor.repository)
            .collect()
    }

    fn fixed_by(&self, name: &str, package: &Package) -> Option<String> {
        if self.is_held(name) {
            Some("it was rolled back; upgrade it to move on".to_owned())
        } else if !package.spec.digest.is_empty() {
            Some("spec.digest pins it; upgrade it to move on".to_owned())
        } else if package.spec.suspend {
            Some("it is suspended".to_owned())
        } else {
            let (origin, lower) = (self.fallen_from(name)?, self.highest(name)?.repository());
            Some(format!(
                "it came from repository {origin}, and only the lower {lower} offers it now; set spec.repository to switch"
            ))
        }
    }
}

fn is_dependency(package: &Package) -> bool {
    dependency_reason(package).is_some()
}

/// Puts the result of fitting into a package's selection.
fn conclude<'a>(fit: &mut Fit<'a>, name: &'a str, selection: &mut Selection<'a>) {
    let (Some(entry), Some(chosen), Ok(start)) =
        (fit.entries.get(name), fit.at(name), &selection.source)
    else {
        return;
    };
    let (source, spec) = (chosen.source, &entry.package.spec);
    selection
        .requested_after
        .take_if(|_| source.spec != start.spec);
    selection.source = Ok(source);
    selection.constraint = fit.derived_constraint(name).filter(|derived| {
        entry.is_derived
            && *derived != spec.version
            && kubepkg_resolve::satisfies(source.version(), derived) == Ok(true)
    });
    let variants = entry
        .candidates
        .iter()
        .flat_map(|c| &c.source.spec.variants);
    let mut needs = variants.flat_map(|variant| &variant.requires);
    selection.needs_apis =
        entry.candidates.len() > 1 && needs.any(|need| need.capability.starts_with("api:"));
    let versions: Vec<&str> = entry
        .candidates
        .iter()
        .map(|c| c.source.version())
        .collect();
    let held_back = (0..fit.index(name)).find_map(|index| {
        let why = fit.try_move(name, index).err()?.why?;
        Some(Available::new(*versions.get(index)?, why))
    });
    selection.available = selection.available.take().or(held_back);
}

#[cfg(test)]
mod tests;
