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
use kubepkg_repo::Catalog;

pub use proposal::{Proposal, Resolved};
pub use query::{DefaultValues, Details, Outdated};
pub use refusal::PlanError;
pub use step::{Action, Origin, Plan, Request, Step, Why, Write};

use crate::inventory::{AsInventory, Inventory};
use crate::lock::Lock;
use crate::removal::requirers_first;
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
    /// their requirements stay satisfied.
    ///
    /// # Errors
    /// [`PlanError`].
    pub fn plan(&self, requests: &[Request]) -> Result<Proposal, PlanError> {
        let targets: Vec<_> = requests
            .iter()
            .map(|request| Target::install(request, self.variant))
            .collect();
        self.plan_targets(&targets)
    }

    /// Like [`Planner::plan`], for installed packages. A request without a constraint never downgrades, stays within a
    /// constraint that the user chose earlier, and leaves a dependency marked as one.
    ///
    /// # Errors
    /// [`PlanError`].
    pub fn upgrade(&self, requests: &[Request]) -> Result<Proposal, PlanError> {
        let view = self.view.inventory();
        let supply = self.supply(&view);
        let targets: Result<Vec<_>, _> = requests
            .iter()
            .map(|request| Target::upgrade(&supply, request, self.variant))
            .collect();
        let mut proposal = self.plan_targets(&targets?)?;
        for step in proposal
            .plan
            .steps
            .iter_mut()
            .filter(|step| step.why == Why::Requested)
        {
            if let Some(newer) =
                query::outdated(&supply, &step.package).filter(|newer| newer.latest != step.to)
            {
                step.notes.push(format!(
                    "{0} is held back; request {1}@{0} to get it or to see why",
                    newer.latest, step.package
                ));
            }
        }
        Ok(proposal)
    }

    /// Upgrades every outdated package that is not suspended. Requirers have priority over what they require.
    ///
    /// # Errors
    /// [`PlanError`].
    pub fn upgrade_all(&self) -> Result<Proposal, PlanError> {
        let view = self.view.inventory();
        let mut outdated = self.outdated();
        outdated.retain(|one| !view.is_suspended(&one.package));
        let names = requirers_first(&view, outdated.iter().map(|one| one.package.as_str()));
        self.upgrade(
            &names
                .into_iter()
                .filter_map(|name| name.parse().ok())
                .collect::<Vec<_>>(),
        )
    }

    /// Plans exactly the packages of a lock, each pinned to its version. Other installed packages stay.
    ///
    /// # Errors
    /// [`PlanError::LockMismatch`], or as [`Planner::plan`].
    pub fn locked(&self, lock: &Lock) -> Result<Proposal, PlanError> {
        let view = self.view.inventory();
        let supply = self.supply(&view);
        let refuse = |differences: Vec<String>| {
            if differences.is_empty() {
                Ok(())
            } else {
                Err(PlanError::LockMismatch { differences })
            }
        };
        let sources = lock.packages.iter().filter_map(|(name, locked)| {
            locked.difference(
                name,
                supply
                    .selected(name, &locked.constraint())
                    .map(|source| source.spec),
            )
        });
        refuse(sources.collect())?;
        let targets: Vec<_> = lock
            .packages
            .iter()
            .map(|(name, locked)| Target::locked(name, locked))
            .collect();
        let proposal = self.plan_targets(&targets)?;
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
        let supply = self.supply(&view);
        view.packages
            .keys()
            .filter(|name| view.is_installed(name))
            .filter_map(|name| query::outdated(&supply, name))
            .collect()
    }

    /// The newest version of a package that matches the request, whether or not it could be installed.
    ///
    /// # Errors
    /// There is no such package, version or variant.
    pub fn details(&self, request: &Request) -> Result<Details, PlanError> {
        query::details(&self.supply(&self.view.inventory()), request, self.variant)
    }

    fn supply<'s>(&'s self, view: &'s Inventory) -> Supply<'s> {
        Supply::new(view, self.catalog)
    }

    fn plan_targets(&self, targets: &[Target]) -> Result<Proposal, PlanError> {
        let view = self.view.inventory();
        let supply = self.supply(&view);
        let choices = select::select(&supply, targets)?;
        let mut outcome = Outcome::new(self.before.unwrap_or(&view), choices)?;
        check::constraints(&outcome)?;
        check::crd_owners(&outcome)?;
        if let Some(values) = self.values {
            outcome.merge_values(values)?;
        }
        let order = check::order(&outcome)?;
        let (mut steps, packages): (Vec<_>, Vec<_>) = order
            .into_iter()
            .map(|(choice, requires)| write::step(&supply, &outcome, choice, requires))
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
