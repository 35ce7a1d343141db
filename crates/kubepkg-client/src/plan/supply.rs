//! Which versions of a package the operator could run, and which one it would select for a constraint.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use kubepkg_api::PackageSourceSpec;
use kubepkg_repo::{Catalog, Offer, Release};

use super::step::Origin;
use crate::inventory::{Inventory, repository_of, stays};
use crate::versions;

/// One version of a package.
#[derive(Clone, Copy, Debug)]
pub(super) struct Source<'a> {
    pub(super) spec: &'a PackageSourceSpec,
    pub(super) repository: Option<&'a str>,
    pub(super) release: Option<&'a Release>,
}

impl<'a> Source<'a> {
    fn published(repository: &'a str, release: &'a Release) -> Self {
        Self {
            spec: release.spec(),
            repository: Some(repository),
            release: Some(release),
        }
    }

    pub(super) fn version(self) -> &'a str {
        self.spec.version_or_unversioned()
    }

    pub(super) fn has_version(self, version: &str) -> bool {
        versions::compare(self.version(), version).is_eq()
    }

    pub(super) fn origin(self) -> Origin {
        self.repository
            .map_or(Origin::Local, |name| Origin::Repository(name.to_owned()))
    }
}

pub(super) struct Supply<'a> {
    pub(super) view: &'a Inventory,
    pub(super) catalog: Option<&'a Catalog>,
    providers: OnceCell<BTreeMap<&'a str, BTreeSet<&'a str>>>,
}

impl<'a> Supply<'a> {
    pub(super) fn new(view: &'a Inventory, catalog: Option<&'a Catalog>) -> Self {
        Self {
            view,
            catalog,
            providers: OnceCell::new(),
        }
    }

    /// The PackageSource in the cluster.
    pub(super) fn stored(&self, name: &str) -> Option<Source<'a>> {
        let source = self.view.sources.get(name)?;
        Some(Source {
            spec: &source.spec,
            repository: repository_of(source),
            release: None,
        })
    }

    pub(super) fn is_hand_written(&self, name: &str) -> bool {
        self.stored(name)
            .is_some_and(|source| source.repository.is_none())
    }

    pub(super) fn is_being_removed(&self, name: &str) -> bool {
        self.view
            .packages
            .get(name)
            .is_some_and(|package| !stays(package))
    }

    /// The only repository that the Package allows.
    pub(super) fn repository(&self, name: &str) -> Option<&'a str> {
        self.view
            .packages
            .get(name)
            .map(|package| package.spec.repository.as_str())
    }

    pub(super) fn offer(&self, name: &str) -> Option<Offer<'a>> {
        self.catalog
            .filter(|_| !self.is_hand_written(name))?
            .offer(name, self.repository(name))
    }

    /// The newest admitted build of each version, and the stored source if the repository no longer has its version.
    pub(super) fn sources(&self, name: &str) -> Vec<Source<'a>> {
        if self.is_being_removed(name) {
            return Vec::new();
        }
        let mut sources = Vec::new();
        if let Some(offer) = self.offer(name) {
            let mut releases: Vec<_> = offer.admitted().collect();
            releases.dedup_by(|a, b| a.version() == b.version());
            sources.extend(
                releases
                    .into_iter()
                    .map(|release| Source::published(offer.repository(), release)),
            );
            if !self.view.is_installed(name) {
                return sources;
            }
        }
        let stored = self.stored(name).filter(|stored| {
            !sources
                .iter()
                .any(|source| source.has_version(stored.version()))
        });
        sources.extend(stored);
        sources
    }

    /// The source that a Package with this constraint ends up with. Without a match, the operator keeps the stored one.
    pub(super) fn selected(&self, name: &str, constraint: &str) -> Option<Source<'a>> {
        let catalog = self.catalog.filter(|_| !self.is_hand_written(name));
        let selected = catalog
            .and_then(|catalog| catalog.select(name, constraint, self.repository(name)).ok());
        selected
            .map(|selected| Source::published(selected.repository, selected.release))
            .or_else(|| self.stored(name))
    }

    /// The name of every known package.
    pub(super) fn names(&self) -> impl Iterator<Item = &'a str> {
        let published = self
            .catalog
            .into_iter()
            .flat_map(Catalog::offers)
            .map(|offer| offer.package().name());
        self.view
            .sources
            .keys()
            .map(String::as_str)
            .chain(published)
    }

    /// Packages that list a capability in some version.
    pub(super) fn providers(&self, capability: &str) -> Vec<&'a str> {
        let providers = self.providers.get_or_init(|| {
            let mut providers: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
            for name in self.names() {
                let published = self
                    .offer(name)
                    .into_iter()
                    .flat_map(|offer| offer.package().releases())
                    .flat_map(Release::provides);
                for capability in self
                    .stored(name)
                    .into_iter()
                    .flat_map(|source| &source.spec.provides)
                    .chain(published)
                {
                    providers
                        .entry(capability.as_str())
                        .or_default()
                        .insert(name);
                }
            }
            providers
        });
        providers
            .get(capability)
            .into_iter()
            .flatten()
            .copied()
            .collect()
    }
}
