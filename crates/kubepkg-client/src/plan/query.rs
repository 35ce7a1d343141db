//! Questions about what is available: newer versions, and the details of one package.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use kubepkg_api::{DEFAULT_VARIANT, PackageSourceSpec, Requirement, chain};
use kubepkg_backend::{ChartSource, InvalidChartSource, load_chart};
use kubepkg_helm::ShowPart;
use kubepkg_repo::{Offer, Release};
use kubepkg_source::Charts;
use serde::Serialize;
use serde_json::Value;

use super::refusal::PlanError;
use super::step::{Request, Why};
use super::supply::{Supply, origin};
use super::target::pin;
use crate::suggest::similar;
use kubepkg_plan::versions;

/// An installed package for which its repository has a newer version or build.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Outdated {
    /// The package.
    pub package: String,
    /// The version it runs.
    pub current: String,
    /// The newest version. Pre-releases count only if there is no release.
    pub latest: String,
    /// The build of that version.
    pub latest_build: i32,
    /// The repository.
    pub repository: String,
    /// What excludes the newest version: the user's constraint, requirers, a rollback, a lock or suspension.
    pub held_by: Vec<String>,
}

/// One version of a package.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Details {
    /// The package.
    pub name: String,
    /// Its description in the repository.
    pub description: String,
    /// Its home page.
    pub home: String,
    /// The repository; `None` for a hand-written PackageSource.
    pub repository: Option<String>,
    /// Every available version.
    pub versions: Vec<String>,
    /// The version that the cluster runs.
    pub installed: Option<String>,
    /// The selected variant.
    pub variant: String,
    /// The spec of the selected version.
    pub spec: PackageSourceSpec,
}

/// The default values of a component.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct DefaultValues {
    /// The chart's `values.yaml`, with its comments.
    pub text: String,
    /// The same as data.
    pub values: Value,
}

fn latest(offer: Offer<'_>) -> Option<&Release> {
    offer
        .admitted()
        .find(|release| !release.version().is_prerelease())
        .or_else(|| offer.admitted().next())
}

/// By package, those that need it.
pub(super) type Requirers<'a> = BTreeMap<&'a str, Vec<(&'a str, Requirement)>>;

pub(super) fn outdated(
    supply: &Supply<'_>,
    requirers: &Requirers<'_>,
    name: &str,
) -> Option<Outdated> {
    let view = supply.view;
    let (offer, current) = (supply.offer(name)?, view.installed_version(name)?);
    let release = latest(offer)?;
    let latest = release.version().original();
    let builds = view
        .installed_source(name)
        .map_or(Ordering::Equal, |running| {
            running.build.cmp(&release.build())
        });
    if versions::compare(&current, latest).then(builds).is_ge() {
        return None;
    }
    let own = [(
        "its constraint",
        pin(view.packages.get(name)?, &current).to_owned(),
    )];
    let required = requirers
        .get(name)
        .into_iter()
        .flatten()
        .filter(|(_, need)| need.package == name);
    let required = required.map(|(requirer, need)| (*requirer, need.version.clone()));
    let holds = own
        .into_iter()
        .chain(required)
        .filter(|(_, constraint)| kubepkg_resolve::satisfies(latest, constraint) == Ok(false));
    let mut held_by: Vec<_> = holds
        .map(|(holder, constraint)| format!("{holder} ({constraint})"))
        .collect();
    held_by.dedup();
    let fixed = if supply.is_held(name) {
        "a rollback"
    } else {
        "a lock"
    };
    held_by.extend(supply.is_fixed(name).then(|| fixed.to_owned()));
    held_by.extend(view.is_suspended(name).then(|| "suspension".to_owned()));
    let available = supply
        .forecast
        .get(name)
        .and_then(|selection| selection.available.as_ref());
    let misfit = available.filter(|available| held_by.is_empty() && available.version == latest);
    held_by.extend(misfit.map(|available| available.held_by.clone()));
    Some(Outdated {
        package: name.to_owned(),
        current,
        latest: latest.to_owned(),
        latest_build: release.build(),
        repository: offer.repository().to_owned(),
        held_by,
    })
}

pub(super) fn details(
    supply: &Supply<'_>,
    request: &Request,
    variant: Option<&str>,
) -> Result<Details, PlanError> {
    let (package, constraint) = (request.package.to_string(), &request.constraint);
    PlanError::check_constraint(constraint, || package.clone())?;
    PlanError::check_readable(supply, &package)?;
    let offer = supply.offer(&package);
    let newest = offer
        .and_then(latest)
        .map(|release| release.version().to_string())
        .unwrap_or_default();
    let typed = supply
        .selected(&package, constraint)
        .filter(|_| !constraint.is_empty());
    let Some(source) = typed.or_else(|| supply.selected(&package, &newest)) else {
        return Err(PlanError::NotFound {
            similar: similar(&package, supply.names()),
            package,
        });
    };
    let (version, why) = (source.version().to_owned(), Why::Requested);
    if kubepkg_resolve::satisfies(&version, constraint) != Ok(true) {
        return Err(PlanError::VersionMismatch {
            package,
            version,
            constraint: constraint.clone(),
            why,
            origin: origin(source),
        });
    }
    let available: Vec<_> = source
        .spec
        .variants
        .iter()
        .map(|variant| variant.name.clone())
        .collect();
    let usual = source
        .spec
        .variant(DEFAULT_VARIANT)
        .or(source.spec.variants.first());
    let variant = variant
        .unwrap_or(usual.map_or(DEFAULT_VARIANT, |variant| &variant.name))
        .to_owned();
    if !available.contains(&variant) {
        return Err(PlanError::NoVariant {
            package,
            version,
            variant,
            why,
            available,
        });
    }
    Ok(Details {
        description: offer
            .map_or("", |offer| offer.package().description())
            .to_owned(),
        home: offer.map_or("", |offer| offer.package().home()).to_owned(),
        repository: source.repository.map(str::to_owned),
        versions: supply
            .sources(&package)
            .iter()
            .map(|source| source.version().to_owned())
            .collect(),
        installed: supply.view.installed_version(&package),
        variant,
        spec: source.spec.clone(),
        name: package,
    })
}

impl Details {
    /// Fetches the chart of each component. Returns its default values, or why it could not be read.
    pub async fn default_values(
        &self,
        charts: &Charts,
    ) -> Vec<(&str, Result<DefaultValues, String>)> {
        let Some(variant) = self.spec.variant(&self.variant) else {
            return Vec::new();
        };
        let mut all = Vec::new();
        for component in &variant.components {
            let source = ChartSource::of(&self.spec, variant, component);
            all.push((component.name.as_str(), read_defaults(charts, source).await));
        }
        all
    }
}

pub(crate) async fn read_defaults(
    charts: &Charts,
    source: Result<ChartSource, InvalidChartSource>,
) -> Result<DefaultValues, String> {
    let source = source.map_err(|error| chain(&error))?;
    let chart = Box::pin(load_chart(charts, &source))
        .await
        .map_err(|error| chain(&error))?;
    let text = kubepkg_helm::show(&chart, ShowPart::Values).map_err(|error| chain(&error))?;
    let values = kubepkg_yaml::load_values(&text).map_err(|error| chain(&error))?;
    Ok(DefaultValues {
        text: String::from_utf8_lossy(&text).into_owned(),
        values: values.into(),
    })
}
