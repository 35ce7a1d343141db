//! What an install, an upgrade or a lock file asks of one package.

use kubepkg_api::v1::Package;

use super::refusal::PlanError;
use super::step::Request;
use super::supply::Supply;
use crate::inventory::dependency_reason;
use crate::lock::Locked;
use kubepkg_plan::versions;

#[derive(Clone, Debug, Default)]
pub(super) struct Target {
    pub(super) name: String,
    /// The versions that the solver may select.
    pub(super) allowed: String,
    /// The constraint to write, possibly empty; `None` derives it as for a requirement.
    pub(super) constraint: Option<String>,
    /// The `spec.variant` to write.
    pub(super) variant: Option<String>,
    /// Why it is installed, if it counts as a dependency.
    pub(super) dependency: Option<String>,
    /// The `spec.digest` to write.
    pub(super) digest: Option<String>,
    /// It drops what former requirers passed to it.
    pub(super) resets_shape: bool,
}

impl Target {
    pub(super) fn install(request: &Request, variant: Option<&str>) -> Self {
        Self {
            name: request.package.to_string(),
            allowed: request.constraint.clone(),
            constraint: Some(request.constraint.clone()),
            variant: variant.map(str::to_owned),
            ..Self::default()
        }
    }

    /// An installed package whose settings change. It keeps its version, its constraint and its role.
    pub(super) fn configure(supply: &Supply<'_>, request: &Request, variant: Option<&str>) -> Self {
        let mut target = Self::install(request, variant);
        if let Some(package) = supply.view.packages.get(&target.name) {
            let version = supply
                .heading(&target.name)
                .map(|source| versions::exactly(source.version()));
            target.allowed = version.unwrap_or_default();
            target.constraint = None;
            target.dependency = dependency_reason(package).map(str::to_owned);
        }
        target
    }

    pub(super) fn upgrade(
        supply: &Supply<'_>,
        request: &Request,
        variant: Option<&str>,
    ) -> Result<Self, PlanError> {
        let mut target = Self::install(request, variant);
        let package =
            supply
                .view
                .packages
                .get(&target.name)
                .ok_or_else(|| PlanError::NotInstalled {
                    package: target.name.clone(),
                })?;
        if request.constraint.is_empty() {
            target.constraint = None;
            target.dependency = dependency_reason(package).map(str::to_owned);
            if let Some(version) = supply
                .offer(&target.name)
                .and(supply.view.installed_version(&target.name))
            {
                let floor = if versions::exactly(&version).is_empty() {
                    String::new()
                } else {
                    format!(">={version}")
                };
                target.allowed =
                    versions::all_of([pin(package, &version), &floor]).unwrap_or(floor);
            }
        }
        Ok(target)
    }

    pub(super) fn locked(name: &str, locked: &Locked) -> Self {
        Self {
            name: name.to_owned(),
            allowed: locked.constraint(),
            constraint: Some(locked.constraint()),
            variant: Some(locked.own_variant().to_owned()),
            dependency: locked.dependency.clone(),
            digest: Some(locked.digest.to_string()),
            ..Self::default()
        }
    }
}

/// The constraint of a Package at this version, if the user chose it. Constraints that plans derived may change.
pub(super) fn pin<'a>(package: &'a Package, version: &str) -> &'a str {
    let spec = &package.spec;
    let derived = (dependency_reason(package).is_some() && spec.digest.is_empty())
        || spec.version == versions::patch_releases(version);
    if derived || spec.accepts(version) != Ok(true) {
        ""
    } else {
        &spec.version
    }
}
