//! Which versions of a package are on offer, and from where.

use std::cell::OnceCell;
use std::cmp::{Ordering, Reverse};
use std::collections::{BTreeMap, BTreeSet};

use kubepkg_api::v1::PackageSource;
use kubepkg_api::{PackageSourceSpec, keys, spec_digest};
use kubepkg_repo::{Catalog, Offer, Release};
use serde_json::json;

use crate::record::{Record, Terms};
use crate::snapshot::{Snapshot, repository_of, stays};
use crate::versions;

/// Annotation of a PackageSource: the [`Terms`] that it was selected for, as JSON.
const SELECTED_FOR: &str = "kubepkg.dev/selected-for";
/// Annotation of a PackageSource that a request selected: the number of the package's newest revision at that time.
const REQUESTED_AFTER: &str = "kubepkg.dev/requested-after";
/// Annotation of a PackageSource: the priority of its repository, which may be removed later.
const PRIORITY: &str = "kubepkg.dev/repository-priority";

/// One version of a package.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Source<'a> {
    /// Its spec.
    pub spec: &'a PackageSourceSpec,
    /// Its repository; `None` if it is hand-written.
    pub repository: Option<&'a str>,
    /// Its index entry, if it was taken from one.
    pub release: Option<&'a Release>,
    /// The digest of the index entry that it was once taken from.
    noted_digest: Option<&'a str>,
}

impl<'a> Source<'a> {
    /// The spec of a PackageSource.
    pub fn of(source: &'a PackageSource) -> Self {
        Self {
            spec: &source.spec,
            repository: repository_of(source),
            release: None,
            noted_digest: repository_of(source).and(annotation(source, keys::SPEC_DIGEST)),
        }
    }

    /// A release of a repository.
    pub fn published(repository: &'a str, release: &'a Release) -> Self {
        Self {
            spec: release.spec(),
            repository: Some(repository),
            release: Some(release),
            noted_digest: None,
        }
    }

    /// Its version.
    pub fn version(self) -> &'a str {
        self.spec.version_or_unversioned()
    }

    /// Whether it has this version, however that is written.
    pub fn has_version(self, version: &str) -> bool {
        versions::compare(self.version(), version).is_eq()
    }

    /// The digest of its spec.
    pub fn digest(self) -> String {
        match (self.release, self.noted_digest) {
            (Some(release), _) => release.digest().to_string(),
            (None, Some(noted)) => noted.to_owned(),
            (None, None) => spec_digest(self.spec)
                .map(|d| d.to_string())
                .unwrap_or_default(),
        }
    }

    /// Compares by version, then by build.
    pub(crate) fn order(self, other: Self) -> Ordering {
        versions::compare(self.version(), other.version())
            .then(self.spec.build.cmp(&other.spec.build))
    }

    pub(crate) fn meets(self, terms: &Terms) -> bool {
        kubepkg_resolve::satisfies(self.version(), &terms.version) == Ok(true)
            && (terms.repository.is_empty() || self.repository == Some(&terms.repository))
            && (terms.digest.is_empty() || self.digest() == terms.digest)
    }
}

/// A repository whose content is unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Outage {
    /// Its name.
    pub repository: String,
    /// Its priority.
    pub priority: i32,
    /// It has worked before, or is still loading. One that never worked shadows nothing.
    pub shadows: bool,
}

impl Outage {
    /// The repository `name` cannot be read.
    pub fn new(name: &str, priority: i32, shadows: bool) -> Self {
        Self {
            repository: name.to_owned(),
            priority,
            shadows,
        }
    }
}

/// A cluster and what its repositories offer.
#[derive(Debug)]
#[non_exhaustive]
pub struct Supply<'a> {
    /// The cluster.
    pub view: &'a Snapshot,
    /// The repositories that can be read.
    pub catalog: Option<&'a Catalog>,
    outages: &'a [Outage],
    /// The packages that a person asks to move.
    named: BTreeSet<String>,
    providers: OnceCell<BTreeMap<&'a str, BTreeSet<&'a str>>>,
}

impl<'a> Supply<'a> {
    /// What `catalog` offers to a cluster while the repositories in `outages` cannot be read.
    pub fn new(view: &'a Snapshot, catalog: Option<&'a Catalog>, outages: &'a [Outage]) -> Self {
        Self {
            view,
            catalog,
            outages,
            named: BTreeSet::new(),
            providers: OnceCell::new(),
        }
    }

    /// Lets packages that a person asks to move leave their hold, their pinned digest and their repository.
    #[must_use]
    pub fn moving(mut self, names: impl IntoIterator<Item = String>) -> Self {
        self.named.extend(names);
        self
    }

    /// Whether a package stays at the version that it was rolled back to.
    pub fn is_held(&self, name: &str) -> bool {
        let is_named = |name: &str| self.named.contains(name);
        let hold = self.view.hold(name);
        hold.is_some_and(|hold| !is_named(name) && !is_named(&hold.leader))
    }

    /// Whether a package can only have the source that it has: it is held, or its digest is pinned.
    pub fn is_fixed(&self, name: &str) -> bool {
        let package = self.view.packages.get(name);
        let is_pinned = package.is_some_and(|package| !package.spec.digest.is_empty());
        self.is_held(name) || (is_pinned && !self.named.contains(name))
    }

    /// The PackageSource in the cluster.
    pub fn stored(&self, name: &str) -> Option<Source<'a>> {
        self.view.sources.get(name).map(Source::of)
    }

    /// The whole source of a revision: as recorded, else the same version from the cluster or its repository.
    pub fn recorded(&self, name: &str, record: &'a Record) -> Option<Source<'a>> {
        let Some(spec) = record.whole_source() else {
            let offer = self
                .catalog
                .and_then(|all| all.offer(name, self.origin(name)));
            let published = offer.into_iter().flat_map(|offer| {
                let releases = offer.pinnable();
                releases.map(move |release| Source::published(offer.repository(), release))
            });
            let mut known = self.stored(name).into_iter().chain(published);
            return known.find(|source| source.has_version(record.version_or_unversioned()));
        };
        let repository = record.provenance.as_ref().map(|p| p.repository.as_str());
        Some(Source {
            spec,
            repository: repository.filter(|name| !name.is_empty()),
            release: None,
            noted_digest: record.provenance.as_ref().map(|p| p.digest.as_str()),
        })
    }

    /// The source that a package runs.
    pub fn running(&self, name: &str) -> Option<Source<'a>> {
        self.recorded(name, self.view.running(name)?)
    }

    /// Whether a package has a hand-written PackageSource.
    pub fn is_hand_written(&self, name: &str) -> bool {
        self.stored(name)
            .is_some_and(|source| source.repository.is_none())
    }

    /// Whether a package's Package is being deleted.
    pub fn is_being_removed(&self, name: &str) -> bool {
        self.view
            .packages
            .get(name)
            .is_some_and(|package| !stays(package))
    }

    /// The only repository that the Package allows.
    pub fn repository(&self, name: &str) -> Option<&'a str> {
        let only = self
            .view
            .packages
            .get(name)
            .map(|package| package.spec.repository.as_str());
        only.filter(|only| !only.is_empty())
    }

    /// The repository that an installed or orphaned package came from.
    fn origin(&self, name: &str) -> Option<&'a str> {
        let orphaned = self.view.orphaned(name);
        (orphaned.is_some() || self.view.packages.contains_key(name)).then_some(())?;
        let running = || self.view.running(name).or(orphaned)?.provenance.as_deref();
        let recorded = || {
            running()
                .map(|p| p.repository.as_str())
                .filter(|name| !name.is_empty())
        };
        self.stored(name)
            .and_then(|source| source.repository)
            .or_else(recorded)
    }

    pub(crate) fn priority(&self, repository: &str) -> Option<i32> {
        Some(self.catalog?.repository(repository)?.priority())
    }

    /// The offer of the highest repository that is known to carry a package.
    pub(crate) fn highest(&self, name: &str) -> Option<Offer<'a>> {
        let catalog = self.catalog.filter(|_| !self.is_hand_written(name))?;
        catalog.offer(name, self.repository(name))
    }

    /// An unreadable repository that may be the one to supply a package.
    pub fn outage(&self, name: &str) -> Option<&'a Outage> {
        let supplier = self.highest(name).map(|offer| {
            let repository = offer.repository();
            (
                Reverse(self.priority(repository).unwrap_or_default()),
                repository,
            )
        });
        self.outages.iter().find(|outage| {
            let repository = outage.repository.as_str();
            let could_supply = supplier.is_none_or(|supplier| {
                (Reverse(outage.priority), repository) <= supplier
                    && (outage.shadows || self.origin(name) == Some(repository))
            });
            could_supply
                && !self.is_hand_written(name)
                && self.repository(name).is_none_or(|only| only == repository)
        })
    }

    /// The repository that a package came from, if only a lower one offers it now.
    pub fn fallen_from(&self, name: &str) -> Option<&'a str> {
        let (origin, supplier) = (self.origin(name)?, self.highest(name)?.repository());
        let noted = || {
            annotation(self.view.sources.get(name)?, PRIORITY)?
                .parse()
                .ok()
        };
        let before = self.priority(origin).or_else(noted);
        let is_lower = before.is_none_or(|before| self.priority(supplier) < Some(before));
        (origin != supplier && self.repository(name).is_none() && is_lower).then_some(origin)
    }

    /// The offer that a package may move to.
    pub fn offer(&self, name: &str) -> Option<Offer<'a>> {
        let may_fall = || self.named.contains(name) || self.fallen_from(name).is_none();
        self.highest(name)
            .filter(|_| self.outage(name).is_none() && may_fall())
    }

    /// The newest offered source that meets these terms, or why there is none.
    pub(crate) fn newest(&self, name: &str, terms: &Terms) -> Result<Source<'a>, String> {
        if let Some(Outage { repository, .. }) = self.outage(name) {
            return Err(format!(
                "repository {repository} may carry this package but is not loaded; see its Ready condition"
            ));
        }
        let catalog = self.catalog.ok_or("no repository is in use")?;
        let pinned = self
            .highest(name)
            .filter(|_| !terms.digest.is_empty())
            .and_then(|offer| {
                let release = offer
                    .pinnable()
                    .find(|release| release.digest().as_str() == terms.digest)?;
                Some(Source::published(offer.repository(), release))
            });
        if let Some(pinned) = pinned.filter(|pinned| pinned.meets(terms)) {
            return Ok(pinned);
        }
        let selected = catalog
            .select(name, &terms.version, Some(&terms.repository))
            .map_err(|error| kubepkg_api::chain(&error))?;
        Some(Source::published(selected.repository, selected.release))
            .filter(|source| source.meets(terms))
            .ok_or_else(|| {
                format!(
                    "repository {} has no matching version of {name} with digest {}; change or remove spec.digest",
                    selected.repository, terms.digest
                )
            })
    }

    /// The terms that a package's PackageSource was selected for, if it records them.
    pub(crate) fn selected_for(&self, name: &str) -> Option<Terms> {
        serde_json::from_str(annotation(self.view.sources.get(name)?, SELECTED_FOR)?).ok()
    }

    /// The newest revision of a package when a request selected its PackageSource; `None` if the offer did.
    pub(crate) fn requested_after(&self, name: &str) -> Option<u64> {
        annotation(self.view.sources.get(name)?, REQUESTED_AFTER)?
            .parse()
            .ok()
    }

    /// Marks a PackageSource as selected from a repository for these terms. `requested_after` is that of the
    /// [`Selection`](crate::Selection).
    pub fn mark(
        &self,
        object: &mut PackageSource,
        source: Source<'_>,
        terms: &Terms,
        requested_after: Option<u64>,
    ) {
        let repository = source.repository.unwrap_or_default();
        let labels = object.metadata.labels.get_or_insert_default();
        labels.insert(keys::REPOSITORY_LABEL.to_owned(), repository.to_owned());
        let annotations = object.metadata.annotations.get_or_insert_default();
        annotations.insert(keys::SPEC_DIGEST.to_owned(), source.digest());
        annotations.insert(SELECTED_FOR.to_owned(), json!(terms).to_string());
        annotations.remove(REQUESTED_AFTER);
        annotations.extend(requested_after.map(|n| (REQUESTED_AFTER.to_owned(), n.to_string())));
        if let Some(priority) = self.priority(repository) {
            annotations.insert(PRIORITY.to_owned(), priority.to_string());
        }
    }

    /// The name of every known package.
    pub fn names(&self) -> impl Iterator<Item = &'a str> {
        let offers = self.catalog.into_iter().flat_map(Catalog::offers);
        let published = offers.map(|offer| offer.package().name());
        self.view
            .sources
            .keys()
            .map(String::as_str)
            .chain(published)
    }

    /// Packages that list a capability in some version.
    pub fn providers(&self, capability: &str) -> Vec<&'a str> {
        let providers = self.providers.get_or_init(|| {
            let mut providers: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
            for name in self.names() {
                let releases = self
                    .offer(name)
                    .into_iter()
                    .flat_map(|offer| offer.package().releases());
                let known = self.stored(name).into_iter().chain(self.running(name));
                let provided = known.flat_map(|source| &source.spec.provides);
                for capability in provided.chain(releases.flat_map(Release::provides)) {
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

fn annotation<'a>(source: &'a PackageSource, key: &str) -> Option<&'a str> {
    Some(source.metadata.annotations.as_ref()?.get(key)?)
}
