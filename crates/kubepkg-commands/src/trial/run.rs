//! The life of a package in a sandbox, by the operator: every version in turn, back, and away.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use kube::api::DynamicObject;
use kubepkg_api::v1::{Package, PackageSpec};
use kubepkg_api::{ApiGroup, GoDuration, Kind as _, Upgrade, Variant};
use kubepkg_client::Goals;

use super::check::check;
use super::finding::{Case, Finding, Rule};
use super::objects::{self, Id};
use super::package::{Charts, Tried};
use crate::Distribution;
use crate::cluster::Cluster;
use crate::error::CliError;
use crate::out::Out;
use crate::progress;
use crate::sandbox::{self, Sandbox};

/// What is tried.
pub(crate) struct Settings<'a> {
    /// The group of the kinds.
    pub(crate) group: &'a ApiGroup,
    /// The distribution whose operator runs.
    pub(crate) distribution: &'a Distribution,
    /// The variant.
    pub(crate) variant: &'a str,
    /// How long a component may take.
    pub(crate) timeout: GoDuration,
}

/// Tries the versions of a package in this order, and gives what happened.
pub(crate) async fn run(
    settings: &Settings<'_>,
    versions: &[Tried],
    charts: &Charts,
    out: &mut Out,
) -> Result<Vec<Case>, CliError> {
    let mut cases = Vec::new();
    let mut ignored = BTreeSet::new();
    let mut places = BTreeMap::new();
    for tried in versions {
        let begin = Instant::now();
        let variant = variant(tried, settings.variant)?;
        ignored.extend(
            variant
                .requirements()
                .iter()
                .map(|need| need.target().to_owned()),
        );
        let checked = check(tried, variant, charts).await;
        places.extend(checked.places);
        cases.push(Case {
            version: tried.version().to_owned(),
            step: "check".to_owned(),
            took: begin.elapsed(),
            skipped: String::new(),
            findings: checked.findings,
        });
    }
    // A test installs only what it was given.
    let mut distribution = settings.distribution.clone();
    distribution.repositories.clear();
    let started = sandbox::Settings {
        extensions: distribution.into(),
        group: settings.group.clone(),
        ..sandbox::Settings::default()
    };
    let failed = |failure| CliError::Sandbox(Box::new(failure));
    let sandbox = Sandbox::start(&started).await.map_err(failed)?;
    let client = sandbox.client();
    let life = Life {
        settings,
        before: objects(&client, settings.group).await?,
        cluster: Cluster::open(client, settings.group.clone()).await?,
        places,
        ignored: ignored.into_iter().collect(),
    };
    life.live(versions, &mut cases, out).await?;
    sandbox.end().await;
    Ok(cases)
}

/// The variant of a version.
fn variant<'a>(tried: &'a Tried, name: &str) -> Result<&'a Variant, CliError> {
    tried.spec.variant(name).ok_or_else(|| {
        let known: Vec<&str> = tried
            .spec
            .variants
            .iter()
            .map(|variant| variant.name.as_str())
            .collect();
        CliError::Document {
            path: tried.file.clone(),
            number: 1,
            problem: format!(
                "there is no variant {name}; available: {}",
                known.join(", ")
            ),
        }
    })
}

async fn objects(
    client: &kube::Client,
    group: &ApiGroup,
) -> Result<BTreeMap<Id, DynamicObject>, CliError> {
    objects::all(client, group.as_str())
        .await
        .map_err(|source| CliError::Request {
            action: "list the objects of the sandbox".to_owned(),
            source: Box::new(source),
        })
}

/// A package in its sandbox.
struct Life<'a> {
    settings: &'a Settings<'a>,
    before: BTreeMap<Id, DynamicObject>,
    cluster: Cluster,
    places: BTreeMap<Id, String>,
    /// What any version requires. The package is tested alone.
    ignored: Vec<String>,
}

impl Life<'_> {
    async fn live(
        &self,
        versions: &[Tried],
        cases: &mut Vec<Case>,
        out: &mut Out,
    ) -> Result<(), CliError> {
        let mut broken = false;
        let mut last: Option<&Tried> = None;
        for tried in versions {
            let step = match last {
                None => "install".to_owned(),
                Some(last) => format!("upgrade from {}", last.version()),
            };
            let case = self
                .case(tried, &step, broken, out, Change::Version)
                .await?;
            broken |= case.result() == "failed";
            cases.push(case);
            last = Some(tried);
        }
        let (Some(first), Some(last)) = (versions.first(), versions.last()) else {
            return Ok(());
        };
        if versions.len() > 1 {
            let step = format!("rollback to {}", first.version());
            let case = self
                .case(last, &step, broken, out, Change::Rollback)
                .await?;
            cases.push(case);
        }
        cases.push(
            self.case(last, "remove", false, out, Change::Removal)
                .await?,
        );
        Ok(())
    }

    /// Makes one change and waits until it is done.
    async fn case(
        &self,
        tried: &Tried,
        step: &str,
        skip: bool,
        out: &mut Out,
        change: Change,
    ) -> Result<Case, CliError> {
        let begin = Instant::now();
        let mut case = Case {
            version: tried.version().to_owned(),
            step: step.to_owned(),
            took: Duration::ZERO,
            skipped: String::new(),
            findings: Vec::new(),
        };
        if skip {
            "an earlier step failed".clone_into(&mut case.skipped);
            return Ok(case);
        }
        let changed = match change {
            Change::Version => self.version(tried, out).await,
            Change::Rollback => self.rollback(tried, out).await,
            Change::Removal => self.removal(tried, out).await,
        };
        match changed {
            Ok(()) => {}
            // The sandbox itself does not work: that is no finding about the package.
            Err(error @ CliError::Output(_)) => return Err(error),
            Err(error) => case.findings.push(Finding {
                rule: Rule::Settles,
                object: format!("{} {}", Package::KIND, tried.name),
                place: tried.file.display().to_string(),
                message: kubepkg_api::chain(&error),
                remedy:
                    "fix the reported problem, or raise --timeout if the component is only slow"
                        .to_owned(),
            }),
        }
        if matches!(change, Change::Removal) && case.findings.is_empty() {
            case.findings = self.left_over(tried).await?;
        }
        case.took = begin.elapsed();
        Ok(case)
    }

    /// Long enough for every component, one after the other.
    fn limit(&self, tried: &Tried) -> Duration {
        let components = tried
            .spec
            .variant(self.settings.variant)
            .map_or(1, |v| v.components.len());
        let each = self.settings.timeout.to_std().unwrap_or_default();
        each.saturating_mul(u32::try_from(components + 1).unwrap_or(u32::MAX))
    }

    async fn follow(&self, tried: &Tried, goals: &Goals, out: &mut Out) -> Result<(), CliError> {
        progress::wait(&self.cluster, goals, self.limit(tried), out).await
    }

    async fn version(&self, tried: &Tried, out: &mut Out) -> Result<(), CliError> {
        let before = self.cluster.get_package(&tried.name).await?;
        self.cluster
            .write_source(&tried.name, &tried.document, false)
            .await?;
        let package = if let Some(package) = &before {
            package.clone()
        } else {
            let mut spec = PackageSpec::default();
            self.settings.variant.clone_into(&mut spec.variant);
            spec.ignore_dependencies.clone_from(&self.ignored);
            spec.upgrade = Some(Upgrade {
                timeout: Some(self.settings.timeout),
                ..Upgrade::default()
            });
            let package = Package::new(self.settings.group, &tried.name, spec);
            self.cluster.0.create(&package, false).await?
        };
        let mut goals = Goals::default();
        goals.expect_ready(&package, Some(tried.version()), before.as_ref());
        self.follow(tried, &goals, out).await
    }

    /// Back to the first revision, as a person asks for it.
    async fn rollback(&self, tried: &Tried, out: &mut Out) -> Result<(), CliError> {
        let goals = self
            .cluster
            .rollback(&tried.name, Some(1), false)
            .await?
            .goals;
        self.follow(tried, &goals, out).await
    }

    async fn removal(&self, tried: &Tried, out: &mut Out) -> Result<(), CliError> {
        let Some(package) = self.cluster.get_package(&tried.name).await? else {
            return Ok(());
        };
        self.cluster.delete_package(&package, None, false).await?;
        let mut goals = Goals::default();
        goals.expect_gone(&package);
        self.follow(tried, &goals, out).await
    }

    /// What is there and was not before, but for what is kept on purpose: CRDs and what says so itself, claims of
    /// StatefulSets, and what every namespace has.
    async fn left_over(&self, tried: &Tried) -> Result<Vec<Finding>, CliError> {
        let after = objects(&self.cluster.client(), self.settings.group).await?;
        let mut findings = Vec::new();
        for (id, object) in after {
            let annotations = object.metadata.annotations.unwrap_or_default();
            let kept = annotations
                .get(kubepkg_helm::RESOURCE_POLICY_ANNOTATION)
                .is_some_and(|policy| policy == "keep")
                || matches!(
                    id.kind.as_str(),
                    "CustomResourceDefinition" | "PersistentVolumeClaim" | "PersistentVolume"
                )
                || (id.kind == "ServiceAccount" && id.name == "default")
                || (id.kind == "ConfigMap" && id.name == "kube-root-ca.crt");
            if kept || self.before.contains_key(&id) {
                continue;
            }
            let hook = annotations.contains_key(kubepkg_helm::HOOK_ANNOTATION);
            let (message, remedy) = if hook {
                (
                    "the hook is left over after the removal of the package: Helm deletes hooks only where they say so",
                    "add helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded",
                )
            } else {
                (
                    "it is left over after the removal of the package",
                    "let a chart own it, or keep it on purpose with helm.sh/resource-policy: keep",
                )
            };
            findings.push(Finding {
                rule: Rule::NothingLeft,
                object: id.to_string(),
                place: self
                    .places
                    .get(&id)
                    .cloned()
                    .unwrap_or_else(|| tried.file.display().to_string()),
                message: message.to_owned(),
                remedy: remedy.to_owned(),
            });
        }
        Ok(findings)
    }
}

/// What a step changes.
#[derive(Clone, Copy)]
enum Change {
    Version,
    Rollback,
    Removal,
}
