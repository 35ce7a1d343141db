//! Planning: a pure function from a cluster's state, its repositories and some requests to the changes that satisfy
//! them.
//!
//! The solver selects versions and variants. The operator's own rules then shape the packages, and each one gets a
//! constraint that makes the operator select the planned version.

mod check;
mod diagnose;
mod notes;
mod outcome;
mod proposal;
mod query;
mod refusal;
mod select;
mod step;
mod supply;
mod target;
mod write;

use kubepkg_api::OperatorProfile;
use kubepkg_plan::{Outage, Terms};
use kubepkg_repo::Catalog;

pub use proposal::{Proposal, Resolved};
pub(crate) use query::read_defaults;
pub use query::{DefaultValues, Details, Outdated};
pub use refusal::PlanError;
pub use step::{Action, Origin, Plan, Request, Step, Why, Write};

use crate::inventory::{AsInventory, Inventory};
use crate::lock::Lock;
use crate::values::Overrides;
use outcome::Outcome;
use supply::Supply;
use target::Target;

/// Plans installations and upgrades. It does no I/O.
#[derive(Clone, Copy, Debug)]
#[must_use]
pub struct Planner<'a> {
    view: &'a dyn AsInventory,
    before: Option<&'a Inventory>,
    catalog: Option<&'a Catalog>,
    outages: &'a [Outage],
    resets_shape: bool,
    variant: Option<&'a str>,
    values: Option<&'a Overrides>,
    operator: Option<&'a OperatorProfile>,
}

impl<'a> Planner<'a> {
    /// Plans for a cluster; `Inventory::default()` is an empty one.
    pub fn of(view: &'a Inventory) -> Self {
        Self::over(view)
    }

    pub(crate) fn over(view: &'a dyn AsInventory) -> Self {
        Self {
            view,
            before: None,
            catalog: None,
            outages: &[],
            resets_shape: false,
            variant: None,
            values: None,
            operator: None,
        }
    }

    /// Selects from these repositories, unless a package has a hand-written PackageSource.
    pub fn catalog(mut self, catalog: &'a Catalog) -> Self {
        self.catalog = (!catalog.repositories().is_empty()).then_some(catalog);
        self
    }

    /// Sets the variant of the requested packages. It does not apply to their requirements.
    pub fn variant(mut self, variant: Option<&'a str>) -> Self {
        self.variant = variant;
        self
    }

    /// Merges values into the Packages.
    pub fn values(mut self, values: &'a Overrides) -> Self {
        self.values = Some(values);
        self
    }

    /// Makes the requested packages drop the variant and values that former requirers passed to them.
    pub fn reset_shape(mut self, reset: bool) -> Self {
        self.resets_shape = reset;
        self
    }

    /// The repositories that are missing from the catalog because they cannot be read.
    pub(crate) fn outages(mut self, outages: &'a [Outage]) -> Self {
        self.outages = outages;
        self
    }

    /// Takes into account what the operator's backend cannot do.
    pub fn operator(mut self, profile: &'a OperatorProfile) -> Self {
        self.operator = Some(profile);
        self
    }

    /// The cluster as it is, when the view includes sources that are not written yet.
    pub(crate) fn before(mut self, before: &'a Inventory) -> Self {
        self.before = Some(before);
        self
    }

    /// Plans the requested packages and everything they require. Other installed packages keep their versions, and
    /// their requirements stay satisfied. With values, a variant or a reset, an installed package that is requested
    /// without a constraint keeps its version too.
    ///
    /// # Errors
    /// [`PlanError`].
    pub fn plan(&self, requests: &[Request]) -> Result<Proposal, PlanError> {
        let view = self.view.inventory();
        let has_settings = self.resets_shape
            || self.variant.is_some()
            || self.values.is_some_and(|values| !values.0.is_empty());
        let is_configured = |request: &Request| {
            let name = request.package.as_str();
            let has_new_source = self
                .before
                .is_some_and(|before| before.sources.get(name) != view.sources.get(name));
            has_settings
                && request.constraint.is_empty()
                && view.installed_version(name).is_some()
                && !has_new_source
        };
        let plan = |planner: Self| {
            let moved = requests.iter().filter(|request| !is_configured(request));
            let supply = planner.supply(
                &view,
                moved.map(|request| request.package.to_string()).collect(),
            )?;
            let target = |request| {
                let mut target = if is_configured(request) {
                    Target::configure(&supply, request, self.variant)
                } else {
                    Target::install(request, self.variant)
                };
                target.resets_shape = self.resets_shape;
                target
            };
            planner.plan_targets(&supply, &requests.iter().map(target).collect::<Vec<_>>())
        };
        if requests.is_empty() || !requests.iter().all(is_configured) {
            return plan(*self);
        }
        // Settings need no repository, unless they bring a new requirement.
        plan(Self {
            catalog: None,
            outages: &[],
            ..*self
        })
        .or_else(|_| plan(*self))
    }

    /// Like [`Planner::plan`], for installed packages. A request without a constraint never downgrades, stays within a
    /// constraint that the user chose earlier, and leaves a dependency marked as one.
    ///
    /// # Errors
    /// [`PlanError`].
    pub fn upgrade(&self, requests: &[Request]) -> Result<Proposal, PlanError> {
        let view = self.view.inventory();
        let supply = self.supply(
            &view,
            requests
                .iter()
                .map(|request| request.package.to_string())
                .collect(),
        )?;
        let targets: Result<Vec<_>, _> = requests
            .iter()
            .map(|request| Target::upgrade(&supply, request, self.variant))
            .collect();
        let (mut proposal, requirers) = (self.plan_targets(&supply, &targets?)?, view.requirers());
        for step in proposal
            .plan
            .steps
            .iter_mut()
            .filter(|step| step.why == Why::Requested)
        {
            if let Some(newer) = query::outdated(&supply, &requirers, &step.package)
                .filter(|newer| newer.latest != step.to)
            {
                step.notes.push(format!(
                    "{0} is held back; request {1}@{0} to get it or to see why",
                    newer.latest, step.package
                ));
            }
        }
        Ok(proposal)
    }

    /// Upgrades every outdated package that is not suspended, rolled back, locked, managed by a hub, or pinned to a version that it has yet to reach.
    /// Requirers have priority over what they require.
    ///
    /// # Errors
    /// [`PlanError`].
    pub fn upgrade_all(&self) -> Result<Proposal, PlanError> {
        let view = self.view.inventory();
        self.check_repositories()?;
        let (mut outdated, supply) = (self.outdated(), self.offered(&view));
        let awaits_pin = |one: &Outdated| {
            let package = view.packages.get(&one.package);
            package
                .filter(|package| kubepkg_plan::dependency_reason(package).is_none())
                .is_some_and(|package| {
                    kubepkg_api::Version::parse_published(&package.spec.version).is_ok()
                        && view
                            .installed_version(&one.package)
                            .is_some_and(|runs| package.spec.accepts(&runs) != Ok(true))
                })
        };
        outdated.retain(|one| {
            !(view.is_suspended(&one.package) || supply.is_fixed(&one.package) || awaits_pin(one))
        });
        outdated.retain(|one| {
            view.packages
                .get(&one.package)
                .is_some_and(|package| crate::operations::refuse_managed(package).is_ok())
        });
        let names = view.requirers_first(outdated.iter().map(|one| one.package.as_str()));
        self.upgrade(
            &names
                .into_iter()
                .filter_map(|name| name.parse().ok())
                .collect::<Vec<_>>(),
        )
    }

    /// Plans exactly the packages of a lock, each pinned to its version and digest. Other installed packages stay.
    ///
    /// # Errors
    /// [`PlanError::LockMismatch`], or as [`Planner::plan`].
    pub fn locked(&self, lock: &Lock) -> Result<Proposal, PlanError> {
        let view = self.view.inventory();
        let mut supply = self.supply(&view, lock.packages.keys().cloned().collect())?;
        let refuse = |differences: Vec<String>| {
            if differences.is_empty() {
                Ok(())
            } else {
                Err(PlanError::LockMismatch { differences })
            }
        };
        let mut differences = Vec::new();
        for (name, locked) in &lock.packages {
            let mut terms = Terms::default();
            (terms.version, terms.digest) = (locked.constraint(), locked.digest.to_string());
            supply
                .repository(name)
                .unwrap_or_default()
                .clone_into(&mut terms.repository);
            let source = supply
                .requested(name, &terms)
                .ok()
                .or_else(|| supply.selected(name, &terms.version));
            differences.extend(locked.difference(name, source.map(|source| source.spec)));
            supply
                .locked
                .extend(source.map(|source| (name.clone(), source)));
        }
        refuse(differences)?;
        let targets: Vec<_> = lock
            .packages
            .iter()
            .map(|(name, locked)| Target::locked(name, locked))
            .collect();
        let proposal = self.plan_targets(&supply, &targets)?;
        let steps = proposal.plan.steps.iter().filter_map(
            |Step {
                 package,
                 variant,
                 why,
                 ..
             }| match lock.packages.get(package) {
                None => Some(format!("{package} is {why}, but is not locked")),
                Some(locked) => (locked.variant != *variant).then(|| {
                    format!(
                        "{package} is locked as variant {}, but would run {variant}",
                        locked.variant
                    )
                }),
            },
        );
        refuse(steps.collect())?;
        Ok(proposal)
    }

    /// The installed packages that have a newer version or build, by name.
    pub fn outdated(&self) -> Vec<Outdated> {
        let view = self.view.inventory();
        let (supply, requirers) = (
            Supply::new(self.offered(&view), Vec::new()),
            view.requirers(),
        );
        view.packages
            .keys()
            .filter(|name| view.is_installed(name))
            .filter_map(|name| query::outdated(&supply, &requirers, name))
            .collect()
    }

    /// Fails if a repository that an installed package may come from cannot be read.
    ///
    /// # Errors
    /// [`PlanError::RepositoryUnavailable`].
    pub fn check_repositories(&self) -> Result<(), PlanError> {
        let view = self.view.inventory();
        let supply = self.offered(&view);
        view.packages
            .keys()
            .try_for_each(|name| PlanError::check_readable(&supply, name))
    }

    /// The newest version of a package that matches the request, whether or not it could be installed.
    ///
    /// # Errors
    /// There is no such package, version or variant.
    pub fn details(&self, request: &Request) -> Result<Details, PlanError> {
        let view = self.view.inventory();
        query::details(
            &self.supply(&view, vec![request.package.to_string()])?,
            request,
            self.variant,
        )
    }

    fn offered<'s>(&'s self, view: &'s Inventory) -> kubepkg_plan::Supply<'s> {
        kubepkg_plan::Supply::new(view, self.catalog, self.outages)
    }

    /// The supply for a plan that moves the `named` packages.
    fn supply<'s>(
        &'s self,
        view: &'s Inventory,
        named: Vec<String>,
    ) -> Result<Supply<'s>, PlanError> {
        let offered = self.offered(view);
        named
            .iter()
            .try_for_each(|name| PlanError::check_readable(&offered, name))?;
        Ok(Supply::new(offered, named))
    }

    fn plan_targets(&self, supply: &Supply<'_>, targets: &[Target]) -> Result<Proposal, PlanError> {
        let view = self.view.inventory();
        let choices = select::select(supply, targets)?;
        let mut outcome = Outcome::new(self.before.unwrap_or(&view), choices)?;
        check::constraints(&outcome)?;
        check::settings(&outcome)?;
        check::crd_owners(&outcome)?;
        if let Some(values) = self.values {
            outcome.merge_values(values)?;
        }
        let order = check::order(&outcome)?;
        let (mut steps, packages): (Vec<_>, Vec<_>) = order
            .into_iter()
            .map(|(choice, requires)| write::step(supply, &outcome, choice, requires))
            .unzip();
        for (step, package) in steps.iter_mut().zip(&packages) {
            if view.is_suspended(&step.package) {
                step.notes
                    .push("suspended: nothing changes until it is resumed".to_owned());
            }
            if let Some(profile) = self.operator.filter(|_| step.action != Action::Keep) {
                step.notes.extend(backend_limits(profile, package)?);
            }
        }
        steps.sort_by_cached_key(|step| (step.why == Why::Requested, step.package.clone()));
        Ok(Proposal {
            plan: Plan { steps },
            packages,
        })
    }
}

/// Refuses a package that the backend cannot install, and notes a rollback that it cannot make.
fn backend_limits(
    profile: &OperatorProfile,
    package: &Resolved,
) -> Result<Option<String>, PlanError> {
    let backend = profile.backend.clone();
    if !profile.trees
        && package
            .components()
            .any(|component| component.install.is_some() && component.chart.is_none())
    {
        return Err(PlanError::NeedsTrees {
            package: package.name.clone(),
            backend,
        });
    }
    let is_affected = !profile.rollback
        && package.source.rollback_safe()
        && package.components().next().is_some();
    Ok(is_affected.then(|| {
        format!("the {backend} backend cannot roll back: a failed upgrade is fixed forward")
    }))
}

/// Resolves packages as for an empty cluster. Requirements come before the packages that require them.
///
/// # Errors
/// [`PlanError`].
pub fn resolve(
    catalog: &Catalog,
    requests: &[Request],
    variant: Option<&str>,
) -> Result<Vec<Resolved>, PlanError> {
    Ok(Planner::of(&Inventory::default())
        .catalog(catalog)
        .variant(variant)
        .plan(requests)?
        .packages)
}
