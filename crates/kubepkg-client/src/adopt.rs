//! Adoption: a Package that takes over existing Helm releases, with their values.

pub(crate) mod survey;

use kubepkg_api::{Component, PackageSourceSpec, chain, keys};
use kubepkg_helm::{Helm, HelmOptions, ReleaseStatus};
use serde::Serialize;
use serde_json::{Map, Value};

use crate::error::ClientError;
use crate::install::Installer;
use crate::plan::{Action, PlanError, Proposal, Request, Resolved};
use kubepkg_plan::versions;

/// Where the release of a component is. Parses from `COMPONENT=NAMESPACE/RELEASE`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Placement {
    /// The component.
    pub component: String,
    /// The namespace of the release.
    pub namespace: String,
    /// The name of the release.
    pub release: String,
}

impl std::str::FromStr for Placement {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let valid = |name: &str| kubepkg_api::PackageName::new(name).is_ok();
        match text
            .split_once('=')
            .and_then(|(component, place)| Some((component, place.split_once('/')?)))
        {
            Some((component, (namespace, release))) if valid(namespace) && valid(release) => {
                Ok(Self {
                    component: component.to_owned(),
                    namespace: namespace.to_owned(),
                    release: release.to_owned(),
                })
            }
            _ => Err("expected COMPONENT=NAMESPACE/RELEASE"),
        }
    }
}

impl Placement {
    fn default_of(component: &Component) -> Option<Self> {
        Some(Self {
            component: component.name.clone(),
            namespace: component.install.as_ref()?.namespace.clone(),
            release: component.release_name()?.to_owned(),
        })
    }
}

/// An existing Helm release.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct FoundRelease {
    /// The chart's name.
    pub chart: String,
    /// The chart's version.
    pub version: String,
    /// The chart's `appVersion`.
    pub app_version: String,
    /// The Helm revision.
    pub revision: u32,
    /// The Helm status.
    pub status: String,
    /// The top-level keys of the values that are copied to the Package.
    pub value_keys: Vec<String>,
}

/// One component of an [`Adoption`].
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct AdoptedComponent {
    /// Where its release is.
    #[serde(flatten)]
    pub placement: Placement,
    /// The release. Without one, the component is installed and takes over existing objects.
    pub found: Option<FoundRelease>,
}

/// The plan of an adoption.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Adoption {
    /// The one Package to create; pass it to [`Installer::apply`].
    pub proposal: Proposal,
    /// Its components, without hooks.
    pub components: Vec<AdoptedComponent>,
    /// Required packages that must be installed, adopted or upgraded before the operator proceeds.
    pub missing: Vec<String>,
    /// Whether a release runs another version than the package installs, so that its pods may restart.
    pub changes_version: bool,
}

impl Installer {
    /// Plans to take over software that Helm or kubectl installed. Without a constraint, it prefers the version that
    /// is running.
    ///
    /// # Errors
    /// [`ClientError::Plan`], or [`ClientError::Adopt`] if the Package exists, a release belongs to another package or
    /// is in the middle of an operation, or a placement names no release.
    pub async fn adopt(
        &self,
        request: &Request,
        variant: Option<&str>,
        placements: &[Placement],
    ) -> Result<Adoption, ClientError> {
        let name = request.package.as_str();
        if self.view.packages.contains_key(name) {
            return Err(refusal(name, "the Package already exists".to_owned()));
        }
        let newest = self.plan_adoption(request, variant, placements).await?;
        let from_repository = newest
            .proposal
            .packages()
            .iter()
            .any(|package| package.release.is_some());
        if newest.changes_version && from_repository && request.constraint.is_empty() {
            let offer = self.repositories.catalog().offer(name, None);
            if let Some(release) = offer.and_then(|offer| {
                offer
                    .pinnable()
                    .find(|release| is_running(release.spec(), &newest.components))
            }) {
                let request = Request {
                    constraint: release.version().to_string(),
                    ..request.clone()
                };
                return self.plan_adoption(&request, variant, placements).await;
            }
        }
        Ok(newest)
    }

    async fn plan_adoption(
        &self,
        request: &Request,
        variant: Option<&str>,
        placements: &[Placement],
    ) -> Result<Adoption, ClientError> {
        let name = request.package.as_str();
        let mut proposal = self
            .planner()
            .variant(variant)
            .plan(std::slice::from_ref(request))?;
        let others = proposal
            .plan
            .steps
            .extract_if(.., |step| step.package != name);
        let missing = others
            .filter(|step| step.action != Action::Keep)
            .map(|step| step.package)
            .collect();
        proposal.packages.retain(|package| package.name == name);
        let package = proposal
            .packages
            .first_mut()
            .ok_or_else(|| ClientError::NoPackage(name.to_owned()))?;
        package.annotations.extend([
            (keys::ADOPT, Some("true".to_owned())),
            (keys::ADOPTED, None),
        ]);
        package.package.repository = package.repository.clone().unwrap_or_default();
        let components = self.take_over(package, placements).await?;
        let changes_version = !is_running(&package.source, &components);
        Ok(Adoption {
            proposal,
            components,
            missing,
            changes_version,
        })
    }

    /// Finds each component's release, and copies its place and values into the Package.
    async fn take_over(
        &self,
        package: &mut Resolved,
        placements: &[Placement],
    ) -> Result<Vec<AdoptedComponent>, ClientError> {
        let defaults: Vec<_> = package
            .components()
            .filter(|component| !component.is_hook())
            .filter_map(Placement::default_of)
            .collect();
        let available: Vec<_> = defaults
            .iter()
            .map(|default| default.component.clone())
            .collect();
        if let Some(unknown) = placements
            .iter()
            .find(|given| !available.contains(&given.component))
        {
            return Err(PlanError::UnknownComponent {
                component: unknown.component.clone(),
                available,
            }
            .into());
        }
        let helm = Helm::new(self.cluster.client(), HelmOptions::default());
        let mut components = Vec::new();
        let mut claimed = [placements, &defaults].concat();
        for default in defaults {
            let given = placements
                .iter()
                .rfind(|given| given.component == default.component);
            let mut placement = given.unwrap_or(&default).clone();
            let unlocated = |problem| {
                let Placement {
                    namespace, release, ..
                } = &default;
                refusal(
                    &package.name,
                    format!("release {namespace}/{release} {problem}"),
                )
            };
            if given.is_none()
                && find(&helm, &package.name, &default)
                    .await
                    .map_err(unlocated)?
                    .is_none()
            {
                let mut components = package.components();
                let chart = components
                    .find(|it| it.name == default.component)
                    .and_then(|it| it.chart.as_ref());
                let charts = [chart.map_or(package.name.as_str(), |it| &it.name)];
                let located = survey::locate(
                    &helm,
                    &default,
                    (&charts, &package.source.version),
                    &claimed,
                )
                .await;
                placement = located.map_err(unlocated)?.unwrap_or(placement);
                claimed.push(placement.clone());
            }
            let refuse = |problem: String| {
                refusal(
                    &package.name,
                    format!(
                        "release {}/{} {problem}",
                        placement.namespace, placement.release
                    ),
                )
            };
            let (found, values) = find(&helm, &package.name, &placement)
                .await
                .map_err(refuse)?
                .unzip();
            if found.is_none() && placement != default {
                return Err(refuse("was not found".to_owned()));
            }
            let entry = package
                .package
                .components
                .entry(default.component)
                .or_default();
            entry.values = values;
            if placement.namespace != default.namespace {
                entry.namespace.clone_from(&placement.namespace);
            }
            if placement.release != default.release {
                entry.release_name.clone_from(&placement.release);
            }
            components.push(AdoptedComponent { placement, found });
        }
        package.set_package(package.package.without_defaults());
        Ok(components)
    }
}

fn refusal(package: &str, problem: String) -> ClientError {
    ClientError::Adopt {
        package: package.to_owned(),
        problem,
    }
}

/// The release and its values. After a failed upgrade, that is the revision that is still deployed.
async fn find(
    helm: &Helm,
    package: &str,
    placement: &Placement,
) -> Result<Option<(FoundRelease, Map<String, Value>)>, String> {
    let Placement {
        namespace, release, ..
    } = placement;
    let unreadable =
        |error: kubepkg_helm::OperationError| format!("cannot be read: {}", chain(&error));
    let history = helm.history(namespace, release).await.map_err(unreadable)?;
    let Some(latest) = history
        .last()
        .filter(|head| head.status != ReleaseStatus::Uninstalled)
    else {
        return Ok(None);
    };
    if let Some(owner) = latest
        .labels
        .get(keys::PACKAGE_LABEL)
        .filter(|owner| *owner != package)
    {
        return Err(format!("belongs to package {owner}"));
    }
    if latest.status.is_pending() {
        return Err(format!(
            "is {}; wait for Helm to finish, or roll the release back",
            latest.status
        ));
    }
    let head = history
        .iter()
        .rfind(|head| head.status == ReleaseStatus::Deployed)
        .unwrap_or(latest);
    let record = helm
        .get(namespace, release, Some(head.revision))
        .await
        .map_err(unreadable)?;
    let values = record.config.as_object().cloned().unwrap_or_default();
    let metadata = |field: &str| {
        record.chart["metadata"][field]
            .as_str()
            .unwrap_or_default()
            .to_owned()
    };
    let found = FoundRelease {
        chart: metadata("name"),
        version: metadata("version"),
        app_version: metadata("appVersion"),
        revision: head.revision,
        status: head.status.to_string(),
        value_keys: values.keys().cloned().collect(),
    };
    Ok(Some((found, values)))
}

/// Whether every release has this source's chart version, or the upstream version that the source packages.
fn is_running(source: &PackageSourceSpec, components: &[AdoptedComponent]) -> bool {
    let same = |a: &str, b: &str| !a.is_empty() && versions::compare(a, b).is_eq();
    components.iter().all(|adopted| {
        let Some(found) = &adopted.found else {
            return true;
        };
        let all = source
            .variants
            .iter()
            .flat_map(|variant| &variant.components);
        let mut charts = all
            .filter(|component| component.name == adopted.placement.component)
            .filter_map(|component| component.chart.as_ref());
        charts.any(|chart| same(&chart.version, &found.version))
            || same(&source.version, &found.app_version)
            || same(&source.version, &found.version)
    })
}
