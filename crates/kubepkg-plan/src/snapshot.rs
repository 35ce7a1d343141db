//! A cluster as plain data, and what its packages run.

use std::collections::{BTreeMap, BTreeSet};

use kubepkg_api::conflict::Party;
use kubepkg_api::v1::{Package, PackageRevision, PackageSource};
use kubepkg_api::{
    Capability, DEFAULT_VARIANT, PackageSourceSpec, Requirement, Variant, keys, spec_digest,
};

use crate::hold::Hold;
use crate::record::Record;

/// The Packages, PackageSources and revisions of a cluster. The default is an empty one.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Snapshot {
    /// Packages by name, including those that are being deleted.
    pub packages: BTreeMap<String, Package>,
    /// PackageSources by name.
    pub sources: BTreeMap<String, PackageSource>,
    /// Revisions by package, oldest first.
    pub revisions: BTreeMap<String, Vec<Record>>,
    /// Served group versions, as `<group>/<version>`.
    pub served: BTreeSet<String>,
}

impl Snapshot {
    /// Adds or replaces a revision.
    pub fn insert_revision(&mut self, revision: &PackageRevision) {
        let record = Record::read(revision);
        let all = self
            .revisions
            .entry(revision.spec.package.clone())
            .or_default();
        match all.binary_search_by_key(&record.number, |r| r.number) {
            Ok(at) => all[at] = record,
            Err(at) => all.insert(at, record),
        }
    }

    /// The revisions of a package, oldest first, without those of an earlier Package of its name.
    pub fn history(&self, name: &str) -> impl DoubleEndedIterator<Item = &Record> + use<'_> {
        let package = self.packages.get(name);
        let all = self.revisions.get(name).into_iter().flatten();
        all.filter(move |r| {
            package.is_some_and(|package| r.owner.is_none() || r.owner == package.metadata.uid)
        })
    }

    /// The newest revision that a new Package of this name would inherit, as after an orphaning delete.
    pub fn orphaned(&self, name: &str) -> Option<&Record> {
        let newest = self.revisions.get(name)?.last()?;
        (newest.owner.is_none() && !self.packages.contains_key(name)).then_some(newest)
    }

    /// The requirements of what runs without a Package, each with its requirer.
    pub fn orphaned_needs(&self) -> Vec<(&str, Requirement)> {
        let all = self.revisions.keys().filter_map(|name| {
            let newest = self.orphaned(name)?;
            let needs = newest
                .source
                .as_deref()?
                .variant(&newest.variant)?
                .requirements();
            Some(needs.into_iter().map(move |need| (name.as_str(), need)))
        });
        all.flatten().collect()
    }

    /// The revision that a package runs: the last one that was applied.
    pub fn running(&self, name: &str) -> Option<&Record> {
        self.history(name).rfind(|r| r.is_good())
    }

    /// The running revision and all later ones, whose objects may be in the cluster too.
    pub fn deployed(&self, name: &str) -> impl Iterator<Item = &Record> + use<'_> {
        let since = self.running(name).map_or(0, |running| running.number);
        self.history(name).filter(move |r| r.number >= since)
    }

    /// The source of a package's revision; the PackageSource stands in where none is recorded.
    pub fn source_of<'a>(
        &'a self,
        name: &str,
        record: &'a Record,
    ) -> Option<&'a PackageSourceSpec> {
        let stored = || self.sources.get(name).map(|source| &source.spec);
        record.source.as_deref().or_else(stored)
    }

    /// The sources and variants that a package may have in the cluster, the running one first. Before its first
    /// revision, that is its PackageSource.
    fn installed(&self, name: &str) -> Vec<(&PackageSourceSpec, &str)> {
        let mut all: Vec<_> = self
            .deployed(name)
            .filter_map(|r| Some((self.source_of(name, r)?, r.variant.as_str())))
            .collect();
        if all.is_empty() {
            let variant = self.packages.get(name).map_or(DEFAULT_VARIANT, variant_of);
            all.extend(self.sources.get(name).map(|source| (&source.spec, variant)));
        }
        all
    }

    /// Whether a Package of this name exists and stays.
    pub fn is_installed(&self, name: &str) -> bool {
        self.packages.get(name).is_some_and(stays)
    }

    /// Whether a package is suspended.
    pub fn is_suspended(&self, name: &str) -> bool {
        self.packages.get(name).is_some_and(|package| {
            let conditions = package.status.iter().map(|status| &status.conditions);
            let is_reported = conditions
                .into_iter()
                .any(|all| kubepkg_api::condition::is_true(all, keys::SUSPENDED));
            let is_current = package.status.as_ref().is_some_and(|status| {
                status.observed_generation == package.metadata.generation.unwrap_or_default()
            });
            // The deprecated Package type has no `suspend`, only the condition.
            package.spec.suspend || (is_reported && is_current)
        })
    }

    /// The hold of a package that was rolled back on request, unless a person has moved it since.
    pub fn hold(&self, name: &str) -> Option<&Hold> {
        let newest = |name: &str| self.history(name).next_back()?.hold.as_ref();
        let stands = |name: &str| {
            let package = self.packages.get(name)?;
            let source = self
                .sources
                .get(name)
                .filter(|s| repository_of(s).is_none());
            Some(newest(name).is_some_and(|hold| {
                let digest = source
                    .and_then(|source| spec_digest(&source.spec).ok())
                    .map(|d| d.to_string());
                hold.request == Hold::of(package, digest.as_deref()).request
            }))
        };
        newest(name).filter(|hold| hold.lasts(name, stands))
    }

    /// The version that a package runs; before its first revision, that of its source.
    pub fn installed_version(&self, name: &str) -> Option<String> {
        let status = self.packages.get(name)?.status.as_ref();
        let running = self.running(name).map(Record::version_or_unversioned);
        let reported = status.map(|status| status.version.as_str());
        let stored = self
            .sources
            .get(name)
            .map(|source| source.spec.version_or_unversioned());
        running
            .or(reported.filter(|version| !version.is_empty()))
            .or(stored)
            .map(str::to_owned)
    }

    /// The source that a package runs; before its first revision, its PackageSource.
    pub fn installed_source(&self, name: &str) -> Option<&PackageSourceSpec> {
        self.installed(name).first().map(|(source, _)| *source)
    }

    /// The variant of that source which it runs.
    pub fn installed_variant(&self, name: &str) -> Option<&Variant> {
        self.packages.get(name)?;
        let (source, variant) = *self.installed(name).first()?;
        source.variant(variant)
    }

    /// What a package needs in the version that it runs and in those under way: the requirements that are not
    /// optional and that it does not ignore.
    pub fn installed_needs(&self, name: &str) -> Vec<Requirement> {
        let Some(package) = self.packages.get(name) else {
            return Vec::new();
        };
        let mut installed = self.installed(name);
        let is_pending = self.hold(name).is_none() && !package.spec.suspend;
        let pending = self.sources.get(name).filter(|source| {
            is_pending && package.spec.accepts(source.spec.version_or_unversioned()) == Ok(true)
        });
        installed.extend(pending.map(|source| (&source.spec, variant_of(package))));
        let mut needs = Vec::new();
        let variants = installed
            .iter()
            .filter_map(|(source, variant)| source.variant(variant));
        for need in variants.flat_map(Variant::requirements) {
            if !need.optional && !package.spec.ignores(&need) && !needs.contains(&need) {
                needs.push(need);
            }
        }
        needs
    }

    /// For every installed package, the others that need it by name or for a capability, with that requirement.
    pub fn requirers(&self) -> BTreeMap<&str, Vec<(&str, Requirement)>> {
        let names = || {
            let staying = self.packages.iter().filter(|(_, package)| stays(package));
            staying.map(|(name, _)| name.as_str())
        };
        let mut providers = BTreeMap::<&str, Vec<&str>>::new();
        for name in self.packages.keys() {
            let provided = self
                .installed_source(name)
                .into_iter()
                .flat_map(|s| &s.provides);
            for capability in provided
                .filter(|capability| *capability != name)
                .chain([name])
            {
                providers.entry(capability).or_default().push(name);
            }
        }
        let mut all = BTreeMap::<_, Vec<_>>::new();
        for requirer in names() {
            for need in self.installed_needs(requirer) {
                let found = providers.get(need.target()).into_iter().flatten();
                for name in found.filter(|name| need.package.is_empty() || **name == need.package) {
                    if *name != requirer {
                        all.entry(*name).or_default().push((requirer, need.clone()));
                    }
                }
            }
        }
        all
    }

    /// Orders packages so that requirers come before what they require, and otherwise by name. A cycle is broken at
    /// its first name.
    pub fn requirers_first<'a>(&self, names: impl IntoIterator<Item = &'a str>) -> Vec<&'a str> {
        let requirers = self.requirers();
        let mut pending: BTreeSet<&str> = names.into_iter().collect();
        let mut order = Vec::new();
        while let Some(first) = pending.first() {
            let free = pending.iter().find(|name| {
                let mut requirers = requirers.get(**name).into_iter().flatten();
                !requirers.any(|(requirer, _)| pending.contains(requirer))
            });
            let name = *free.unwrap_or(first);
            pending.remove(name);
            order.push(name);
        }
        order
    }

    /// Whether the version that a package runs offers this name or capability.
    pub fn provides(&self, package: &str, capability: &str) -> bool {
        package == capability
            || self
                .installed_source(package)
                .is_some_and(|source| Party::of(package, source).offers(capability))
    }

    /// Whether the API server itself provides the capability.
    pub fn serves(&self, capability: &str) -> bool {
        serves(&self.served, capability)
    }
}

/// The variant that a Package asks for, else the one that it last ran.
pub(crate) fn variant_of(package: &Package) -> &str {
    let applied = package.status.as_ref().map_or("", |status| &status.variant);
    [package.spec.variant.as_str(), applied]
        .into_iter()
        .find(|variant| !variant.is_empty())
        .unwrap_or(DEFAULT_VARIANT)
}

/// Whether a Package is not being deleted.
pub fn stays(package: &Package) -> bool {
    package.metadata.deletion_timestamp.is_none()
}

/// Why a Package was installed along with others; `None` for one that someone asked for.
pub fn dependency_reason(package: &Package) -> Option<&str> {
    let annotations = package.metadata.annotations.as_ref()?;
    annotations.get(keys::DEPENDENCY).map(String::as_str)
}

/// The repository that a PackageSource came from; `None` for a hand-written one.
pub fn repository_of(source: &PackageSource) -> Option<&str> {
    let labels = source.metadata.labels.as_ref()?;
    labels.get(keys::REPOSITORY_LABEL).map(String::as_str)
}

/// Whether an `api:` capability is among these group versions.
pub fn serves(served: &BTreeSet<String>, capability: &str) -> bool {
    match Capability::new(capability) {
        Ok(Capability::Api(group_version)) => served.contains(&group_version.to_string()),
        Ok(Capability::Plain(_)) | Err(_) => false,
    }
}
