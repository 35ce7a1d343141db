//! The versions that the solver may choose from, and the one that the operator selects for a constraint.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Deref;

pub(super) use kubepkg_plan::Source;
use kubepkg_plan::{Forecast, Terms};

use super::step::Origin;

pub(super) fn origin(source: Source<'_>) -> Origin {
    source
        .repository
        .map_or(Origin::Local, |name| Origin::Repository(name.to_owned()))
}

/// The operator's own view of the offer, and where each package is heading without a plan.
pub(super) struct Supply<'a> {
    offered: kubepkg_plan::Supply<'a>,
    pub(super) forecast: Forecast<'a>,
    /// The packages for which only one source will do.
    pub(super) locked: BTreeMap<String, Source<'a>>,
    /// The packages that a person asks to move.
    named: Vec<String>,
    /// Versions that are yanked or missing from the mirror, and that a constraint selects all the same.
    reserves: RefCell<BTreeMap<String, Vec<Source<'a>>>>,
}

impl<'a> Deref for Supply<'a> {
    type Target = kubepkg_plan::Supply<'a>;

    fn deref(&self) -> &Self::Target {
        &self.offered
    }
}

impl<'a> Supply<'a> {
    pub(super) fn new(offered: kubepkg_plan::Supply<'a>, named: Vec<String>) -> Self {
        let offered = offered.moving(named.clone());
        Self {
            forecast: offered.forecast(),
            offered,
            locked: BTreeMap::new(),
            named,
            reserves: RefCell::default(),
        }
    }

    pub(super) fn is_named(&self, name: &str) -> bool {
        self.named.iter().any(|named| named == name)
    }

    /// The source that an installed package ends up with if nobody asks for another.
    pub(super) fn heading(&self, name: &str) -> Option<Source<'a>> {
        let selected = self.forecast.get(name)?.source.as_ref().ok().copied();
        let source = selected
            .or_else(|| self.stored(name))
            .or_else(|| self.running(name))?;
        // The index entry tells a plan that the operator needs that index.
        let mut published = self.offer(name).into_iter().flat_map(|offer| {
            let same = offer
                .pinnable()
                .filter(move |release| source.has_version(release.version().original()));
            same.map(move |release| Source::published(offer.repository(), release))
        });
        Some(
            published
                .find(|other| other.spec == source.spec)
                .unwrap_or(source),
        )
    }

    /// One source for each version: the newest admitted build, or what an installed package has.
    pub(super) fn sources(&self, name: &str) -> Vec<Source<'a>> {
        if self.is_being_removed(name) {
            return Vec::new();
        }
        let heading = self.heading(name);
        if let Some(only) = self
            .locked
            .get(name)
            .copied()
            .or(heading.filter(|_| self.is_fixed(name)))
        {
            return vec![only];
        }
        let offer = self.offer(name);
        let mut releases: Vec<_> = offer
            .into_iter()
            .flat_map(kubepkg_repo::Offer::admitted)
            .collect();
        releases.dedup_by(|a, b| a.version() == b.version());
        let mut sources: Vec<_> = offer
            .into_iter()
            .flat_map(|offer| {
                releases
                    .iter()
                    .map(move |release| Source::published(offer.repository(), release))
            })
            .collect();
        let running = self.running(name).filter(|_| !self.is_hand_written(name));
        let stored = self.stored(name).filter(|_| offer.is_none());
        for own in [heading, running, stored].into_iter().flatten() {
            match sources
                .iter_mut()
                .find(|other| other.has_version(own.version()))
            {
                Some(other)
                    if !self.is_named(name)
                        && heading.is_some_and(|heading| heading.spec == own.spec) =>
                {
                    *other = own;
                }
                Some(_) => {}
                None => sources.push(own),
            }
        }
        sources.extend(self.reserves.borrow().get(name).into_iter().flatten());
        // The solver learns a pin from the installed version, which this Package does not have yet.
        let waiting = self.view.packages.get(name).filter(|package| {
            heading.is_none()
                && !self.is_named(name)
                && kubepkg_plan::dependency_reason(package).is_none()
        });
        if let Some(package) = waiting {
            sources.retain(|source| package.spec.accepts(source.version()) == Ok(true));
        }
        sources
    }

    /// Adds the version that a constraint selects to the [sources](Self::sources), and returns whether it is new there.
    pub(super) fn consider(&self, name: &str, constraint: &str) -> bool {
        let is_free =
            !self.locked.contains_key(name) && !self.is_fixed(name) && !self.is_being_removed(name);
        let is_new = |new: &Source<'_>| {
            let reserves = self.reserves.borrow().get(name).cloned();
            self.sources(name)
                .iter()
                .chain(reserves.iter().flatten())
                .all(|known| !known.has_version(new.version()))
        };
        let Some(new) = self
            .selected(name, constraint)
            .filter(|new| is_free && new.release.is_some() && is_new(new))
        else {
            return false;
        };
        self.reserves
            .borrow_mut()
            .entry(name.to_owned())
            .or_default()
            .push(new);
        true
    }

    /// The source that a Package ends up with when it is given this constraint.
    pub(super) fn selected(&self, name: &str, constraint: &str) -> Option<Source<'a>> {
        let mut terms = Terms::default();
        constraint.clone_into(&mut terms.version);
        self.repository(name)
            .unwrap_or_default()
            .clone_into(&mut terms.repository);
        self.requested(name, &terms)
            .ok()
            .or_else(|| self.stored(name))
    }
}
