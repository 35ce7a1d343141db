//! Finds the requirements that a member would lack. Operators never install requirements, so a set has to list them.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use jiff::Timestamp;
use kubepkg_api::shape::{self, shapes};
use kubepkg_api::v1::hub::{Key, ObjectKind, Set};
use kubepkg_api::v1::{PackageSpec, Repository, RepositorySpec};
use kubepkg_api::{ApiGroup, Kind, PackageSourceSpec, Requirement, chain};
use kubepkg_plan::Outage;
use kubepkg_repo::{Accepted, Catalog, Loader};
use serde::Deserialize;
use serde_json::Value;

use crate::inventory::{Inventory, repository_of};
use crate::repositories::unshadowed;

#[derive(Clone, Default)]
pub(super) struct MemberState {
    /// The spec of every Package and Repository.
    pub(super) specs: BTreeMap<Key, Value>,
    pub(super) view: Inventory,
}

impl MemberState {
    fn specs(&self, kind: ObjectKind) -> Vec<(&Key, &Value)> {
        self.specs
            .iter()
            .filter(|(key, _)| key.kind == kind)
            .collect()
    }
}

#[derive(Default)]
pub(super) struct Selection {
    pub(super) versions: BTreeMap<Key, String>,
    pub(super) missing: Vec<String>,
    pub(super) warnings: Vec<String>,
}

/// Loads each distinct repository once, however many members have it.
pub(super) struct Indexes<'a> {
    loader: &'a Loader,
    group: &'a ApiGroup,
    loaded: BTreeMap<String, Result<Accepted, String>>,
}

type Packages<'a> = BTreeMap<&'a str, (PackageSpec, &'a PackageSourceSpec)>;

impl<'a> Indexes<'a> {
    pub(super) fn new(loader: &'a Loader, group: &'a ApiGroup) -> Self {
        Self {
            loader,
            group,
            loaded: BTreeMap::new(),
        }
    }

    /// Selects versions as the member's operator would. Checks the packages of `set`, and what other packages require
    /// of those or of the `removed` ones.
    pub(super) async fn select(
        &mut self,
        state: &MemberState,
        set: &Set,
        removed: &[&str],
    ) -> Selection {
        let mut selection = Selection::default();
        let catalog = self.catalog(state, &mut selection.warnings).await;
        let in_set = |name: &str| set.wanted().contains_key(&ObjectKind::Package.key(name));
        let mut packages = Packages::new();
        for (key, spec) in state.specs(ObjectKind::Package) {
            let spec = PackageSpec::deserialize(spec).unwrap_or_default();
            match source(&key.name, &spec, &state.view, &catalog) {
                Ok(source) => {
                    selection
                        .versions
                        .insert(key.clone(), source.version.clone());
                    packages.insert(&key.name, (spec, source));
                }
                Err(reason) => selection
                    .missing
                    .extend(in_set(&key.name).then_some(reason)),
            }
        }
        let shapes = shapes(
            packages
                .iter()
                .map(|(name, (spec, source))| shape::Member::of(name, spec, source)),
        );
        for (name, (spec, source)) in &packages {
            let variant = match shapes.get(*name) {
                Some(Ok(shape)) => source
                    .variant(shape.variant())
                    .ok_or_else(|| format!("{name} has no variant {}", shape.variant())),
                Some(Err(error)) => Err(format!("{name}: {error}")),
                None => continue,
            };
            let requirements = match variant {
                Ok(variant) => variant.requirements(),
                Err(reason) => {
                    selection.missing.extend(in_set(name).then_some(reason));
                    continue;
                }
            };
            let relevant = requirements.iter().filter(|requirement| {
                let target = requirement.target();
                !spec.ignores(requirement)
                    && (in_set(name)
                        || in_set(target)
                        || removed.iter().any(|gone| state.view.provides(gone, target)))
            });
            selection.missing.extend(relevant.filter_map(|requirement| {
                Some(format!(
                    "{name} requires {}",
                    unmet(requirement, &packages, &state.view)?
                ))
            }));
        }
        selection
    }

    async fn catalog(&mut self, state: &MemberState, warnings: &mut Vec<String>) -> Catalog {
        let (mut accepted, mut outages) = (Vec::new(), Vec::new());
        for (key, spec) in state.specs(ObjectKind::Repository) {
            let parsed = RepositorySpec::deserialize(spec).unwrap_or_default();
            let priority = parsed.priority;
            let loaded = match self.loaded.entry(format!("{key} {spec}")) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(slot) => {
                    let repository = Repository::new(self.group, &key.name, parsed);
                    slot.insert(
                        self.loader
                            .fetch(&repository, Timestamp::now())
                            .await
                            .map_err(|error| chain(&error)),
                    )
                }
            };
            match loaded {
                Ok(index) => accepted.push(index.clone()),
                Err(reason) => {
                    warnings.push(format!(
                        "{key} could not be loaded, so lower repositories are not used: {reason}"
                    ));
                    outages.push(Outage::new(&key.name, priority, true));
                }
            }
        }
        unshadowed(
            Catalog::new(accepted, self.loader.admission().clone()),
            &outages,
        )
    }
}

/// A hand-written source wins over the repositories. The installed one stands in if they have no match.
fn source<'a>(
    name: &str,
    spec: &PackageSpec,
    view: &'a Inventory,
    catalog: &'a Catalog,
) -> Result<&'a PackageSourceSpec, String> {
    let installed = view.sources.get(name);
    let matching = installed.map(|source| &source.spec).filter(|source| {
        spec.accepts(source.version_or_unversioned())
            .unwrap_or(false)
    });
    if installed.is_some_and(|source| repository_of(source).is_none()) {
        return matching.ok_or_else(|| {
            format!(
                "the hand-written PackageSource {name} does not match {}",
                spec.version
            )
        });
    }
    match catalog.select(name, &spec.version, Some(&spec.repository)) {
        Ok(selected) => Ok(selected.release.spec()),
        Err(error) => matching.ok_or_else(|| chain(&error)),
    }
}

fn unmet(requirement: &Requirement, packages: &Packages, view: &Inventory) -> Option<String> {
    let target = requirement.target();
    let wanted = format!("{target} {}", requirement.version)
        .trim_end()
        .to_owned();
    if let Some((_, source)) = packages.get(target) {
        let version = source.version_or_unversioned();
        return (!requirement.accepts(version).unwrap_or(false))
            .then(|| format!("{wanted}, but the version would be {version}"));
    }
    let is_provided = requirement.package.is_empty()
        && (view.serves(target)
            || packages
                .values()
                .any(|(_, source)| source.provides.iter().any(|provided| provided == target)));
    (!requirement.optional && !is_provided)
        .then(|| format!("{wanted}, which neither the set nor the cluster has"))
}
