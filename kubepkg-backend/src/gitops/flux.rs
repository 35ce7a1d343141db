//! The `flux` backend: a chart source and a HelmRelease for each component.

mod companions;
mod keeping;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use kubepkg_api::{Digest, keys};
use kubepkg_source::Charts;
use serde_json::Value;

use self::companions::SECRET;
use super::handoff::{CAPABILITIES, Handoff, Kind, reference};
use super::owned::{self, Progress, describe, items, text};
use super::release::FluxOptions;
use crate::v2::{
    ApplyRequest, Backend, CrdRequest, Crds, DriftRequest, PrepareRequest, PruneRequest,
    ReleaseRequest, ReleaseState, ReleasesRequest, ResumeRequest, RollbackRequest,
    UninstallRequest,
};
use crate::{
    BackendError, Capabilities, Component, Drift, Feature, Outcome, Placement, Pruned, Record,
    Rollout, Target,
};

const RELEASE: Kind = Kind {
    api_version: "helm.toolkit.fluxcd.io/v2",
    plural: "helmreleases",
};
const OCI_REPOSITORY: Kind = source("ocirepositories");
const REPOSITORY: Kind = source("helmrepositories");
const CHART: Kind = source("helmcharts");

const fn source(plural: &'static str) -> Kind {
    Kind {
        api_version: "source.toolkit.fluxcd.io/v1",
        plural,
    }
}

/// Hands components to Flux's source and helm controllers.
#[derive(Debug)]
pub struct FluxBackend {
    handoff: Handoff,
    options: FluxOptions,
}

impl FluxBackend {
    /// The backend for the cluster behind `client`. It checks digests through `charts`.
    pub fn new(client: kube::Client, charts: Arc<Charts>, options: FluxOptions) -> Self {
        Self {
            handoff: Handoff {
                backend: "flux",
                client,
                charts,
            },
            options,
        }
    }

    async fn helm_release(&self, placement: &Placement) -> Result<Option<Value>, BackendError> {
        self.handoff
            .get(RELEASE, &placement.namespace, &placement.release)
            .await
    }

    /// Writes the sources and, once the chart is known to be the pinned one, the HelmRelease.
    async fn hand_over(
        &self,
        rollout: &Rollout,
        component: &Component,
        live: Option<&Value>,
    ) -> Result<Outcome, BackendError> {
        let target = &component.target;
        self.check_unclaimed(component, live).await?;
        let mut release = self.handoff.release(component).await?;
        release.wait_strategy = rollout.wait_strategy;
        release.patches.clone_from(&rollout.patches);
        self.check_version(&release, live).await?;
        if live.is_none() {
            self.ensure_namespace(&target.placement.namespace).await?;
        }
        let options = self.options_for(&release).await?;
        let kinds: &[Kind] = if release.oci_url().is_some() {
            &[OCI_REPOSITORY]
        } else {
            &[REPOSITORY, CHART]
        };
        for (kind, wanted) in kinds.iter().zip(release.flux_sources(&options)) {
            let source = self.ensure_source(*kind, &wanted, component).await?;
            if wanted["kind"] == "HelmChart" {
                match chart_progress(&source, &component.chart_digest) {
                    Progress::Ready => {}
                    unverified => return Ok(owned::outcome(&source, unverified, target)),
                }
            }
        }
        if live.map_or(component.adopt, |live| !keeping::has_patches(live)) {
            self.mark_live(rollout, component, live).await?;
        }
        let mut wanted = release.flux_release();
        keeping::add_patches(&mut wanted, rollout, component);
        if rollout.has_secret_values {
            let secret = companions::move_values(&mut wanted, component);
            self.ensure_source(SECRET, &secret, component).await?;
        }
        let written = self.write(RELEASE, live, &wanted, component).await?;
        Ok(owned::outcome(&written, progress(&written), target))
    }

    /// Fails if Helm or another HelmRelease manages the release, or if the HelmRelease of its name manages another one.
    async fn check_unclaimed(
        &self,
        component: &Component,
        live: Option<&Value>,
    ) -> Result<(), BackendError> {
        let placement = component.target.placement.clone();
        let why = if let Some(live) = live {
            let elsewhere = live["spec"]
                .get("storageNamespace")
                .is_some_and(|name| *name != placement.namespace);
            (elsewhere || !manages(live, &placement)).then(|| {
                format!(
                    "{} manages another Helm release; set another releaseName",
                    describe(live)
                )
            })
        } else {
            let others = self
                .handoff
                .list(RELEASE, "", &format!("!{}", crate::component::UID_LABEL))
                .await?;
            others
                .iter()
                .find(|other| manages(other, &placement))
                .map(|other| format!("is managed by {}", describe(other)))
        };
        match (why, live) {
            (Some(why), _) => Err(BackendError::Foreign { placement, why }),
            (None, None) => self.handoff.check_no_helm_release(component).await,
            (None, Some(_)) => Ok(()),
        }
    }

    async fn ensure_source(
        &self,
        kind: Kind,
        wanted: &Value,
        component: &Component,
    ) -> Result<Value, BackendError> {
        let target = &component.target;
        let live = self
            .handoff
            .get(
                kind,
                &target.placement.namespace,
                text(&wanted["metadata"]["name"]),
            )
            .await?;
        if let Some(live) = &live {
            owned::check_owner(live, target, component.adopt)?;
            if owned::is_terminating(live) {
                return Err(BackendError::Unavailable {
                    what: describe(live),
                    message: "is still being deleted".to_owned(),
                });
            }
            if owned::is_for(live, target) {
                return Ok(live.clone());
            }
        }
        self.write(kind, live.as_ref(), wanted, component).await
    }

    async fn write(
        &self,
        kind: Kind,
        live: Option<&Value>,
        wanted: &Value,
        component: &Component,
    ) -> Result<Value, BackendError> {
        let mut object = owned::updated(live, wanted, component);
        // Makes Flux try at once even if the spec is unchanged, as it is for a retry.
        object["metadata"]["annotations"]["reconcile.fluxcd.io/requestedAt"] =
            jiff::Timestamp::now().to_string().into();
        self.handoff.write(kind, &object).await
    }

    /// Deletes the sources and values of a release that the HelmRelease with this spec does not use, and returns one that may still exist.
    async fn delete_sources(
        &self,
        target: &Target,
        spec: &Value,
    ) -> Result<Option<Value>, BackendError> {
        let mut unused = self.sources(&target.package, &target.placement).await?;
        let in_use = [&spec["chartRef"]["name"], &spec["valuesFrom"][0]["name"]];
        unused.retain(|(_, source)| !in_use.contains(&&source["metadata"]["name"]));
        for (kind, source) in &unused {
            self.handoff.delete(*kind, source).await?;
        }
        Ok(unused.pop().map(|(_, source)| source))
    }

    async fn sources(
        &self,
        package: &str,
        placement: &Placement,
    ) -> Result<Vec<(Kind, Value)>, BackendError> {
        let selector = format!("{}={package},owner!=helm", keys::PACKAGE_LABEL);
        let mut sources = Vec::new();
        for kind in [SECRET, OCI_REPOSITORY, CHART, REPOSITORY] {
            let listed = self
                .handoff
                .list(kind, &placement.namespace, &selector)
                .await?;
            sources.extend(listed.into_iter().map(|source| (kind, source)));
        }
        sources.retain(|(_, source)| owned::placement(source).as_ref() == Some(placement));
        Ok(sources)
    }
}

#[async_trait]
impl Backend for FluxBackend {
    fn name(&self) -> &str {
        self.handoff.backend
    }

    fn capabilities(&self) -> Capabilities {
        CAPABILITIES
    }

    fn supports(&self, feature: Feature) -> bool {
        matches!(
            feature,
            Feature::Patches
                | Feature::KeepVolumes
                | Feature::HelmOwnership
                | Feature::SecretValues
        )
    }

    async fn prepare(&self, request: PrepareRequest<'_>) -> Result<Digest, BackendError> {
        self.handoff
            .prepare(
                self.handoff.published(request.chart)?,
                "Flux",
                &[RELEASE, OCI_REPOSITORY],
            )
            .await
    }

    async fn apply(&self, request: ApplyRequest<'_>) -> Result<Outcome, BackendError> {
        let ApplyRequest { rollout, component } = request;
        let target = &component.target;
        let Some(live) = self.helm_release(&target.placement).await? else {
            return self.hand_over(rollout, component, None).await;
        };
        owned::check_owner(&live, target, component.adopt)?;
        if owned::is_terminating(&live) {
            return Ok(owned::deleting(&live));
        }
        if !owned::delivers(&live, component) {
            return self.hand_over(rollout, component, Some(&live)).await;
        }
        let progress = progress(&live);
        if progress == Progress::Ready {
            self.delete_sources(target, &live["spec"]).await?;
        }
        Ok(owned::outcome(&live, progress, target))
    }

    async fn rollback(&self, _: RollbackRequest<'_>) -> Result<Outcome, BackendError> {
        Err(self.handoff.unsupported("roll back"))
    }

    async fn resume(&self, request: ResumeRequest<'_>) -> Result<Option<Outcome>, BackendError> {
        let target = request.target;
        let live = self
            .helm_release(&target.placement)
            .await?
            .filter(|live| owned::is_for(live, target));
        Ok(live.map(|live| owned::outcome(&live, progress(&live), target)))
    }

    async fn uninstall(&self, request: UninstallRequest<'_>) -> Result<Outcome, BackendError> {
        let UninstallRequest { rollout, target } = request;
        let Some(mut live) = self.helm_release(&target.placement).await? else {
            return Ok(self
                .delete_sources(target, &Value::Null)
                .await?
                .as_ref()
                .map_or(Outcome::Gone, owned::deleting));
        };
        owned::check_owner(&live, target, false)?;
        if let Some(disowned) = owned::disowned(&live, rollout) {
            for (kind, source) in self.sources(&target.package, &target.placement).await? {
                self.handoff
                    .write(kind, &owned::disowned(&source, rollout).unwrap_or(source))
                    .await?;
            }
            return self
                .handoff
                .write(RELEASE, &disowned)
                .await
                .map(|_| Outcome::Gone);
        }
        self.check_volumes(rollout, &target.placement, &live)
            .await?;
        // Deleting a suspended HelmRelease would leave its objects behind.
        if live["spec"]["suspend"] == true {
            let message = format!(
                "{} is suspended; resume it so that Flux can uninstall it",
                describe(&live)
            );
            return Ok(Outcome::Waiting {
                message,
                check_after: Duration::from_secs(10),
            });
        }
        if rollout.skip_delete_hooks && live["spec"]["uninstall"]["disableHooks"] != true {
            live["spec"]["uninstall"]["disableHooks"] = true.into();
            live = self.handoff.write(RELEASE, &live).await?;
        }
        self.handoff
            .drop_standalone(rollout, &target.placement)
            .await?;
        self.handoff.delete(RELEASE, &live).await?;
        Ok(owned::deleting(&live))
    }

    async fn prune(&self, request: PruneRequest<'_>) -> Result<Pruned, BackendError> {
        self.prune_volumes(request.rollout).await
    }

    async fn status(&self, request: ReleaseRequest<'_>) -> Result<ReleaseState, BackendError> {
        let ReleaseRequest { package, placement } = request;
        if let Some(live) = self.helm_release(placement).await? {
            return Ok(owned::state(Some(&live), package, progress).into());
        }
        // The controller stops uninstalling once a release is absent, so sources count as part of it.
        let source = self
            .sources(package, placement)
            .await?
            .pop()
            .map(|(_, source)| source);
        Ok(owned::state(source.as_ref(), package, |_| {
            Progress::Failed("has no HelmRelease".to_owned())
        })
        .into())
    }

    async fn changed(&self, _: ReleaseRequest<'_>) {
        std::future::pending::<()>().await;
    }

    async fn releases(&self, request: ReleasesRequest<'_>) -> Result<Vec<Placement>, BackendError> {
        self.handoff
            .placements(&[RELEASE, OCI_REPOSITORY, REPOSITORY], "", request.uid)
            .await
    }

    async fn records(&self, request: ReleaseRequest<'_>) -> Result<Vec<Record>, BackendError> {
        Ok(owned::records(&self.status(request).await?.state))
    }

    async fn objects(&self, request: ReleaseRequest<'_>) -> Result<Vec<Value>, BackendError> {
        let live = self
            .helm_release(request.placement)
            .await?
            .unwrap_or_default();
        let inventory = live["status"].get("inventory").ok_or_else(|| {
            self.handoff
                .unsupported("list objects: this version of Flux reports no inventory")
        })?;
        let object = |entry: &Value| {
            let (namespace, rest) = text(&entry["id"]).split_once('_')?;
            let (rest, kind) = rest.rsplit_once('_')?;
            let (name, group) = rest.rsplit_once('_')?;
            Some(reference([
                group,
                text(&entry["v"]),
                kind,
                namespace,
                &name.replace("__", ":"),
            ]))
        };
        Ok(items(&inventory["entries"]).filter_map(object).collect())
    }

    async fn drift(&self, _: DriftRequest<'_>) -> Result<Vec<Drift>, BackendError> {
        Err(self.handoff.unsupported("detect drift"))
    }

    async fn crds(&self, _: CrdRequest<'_>) -> Result<Crds, BackendError> {
        Ok(Crds::default())
    }
}

/// Whether a HelmRelease installs the Helm release at `placement`.
fn manages(object: &Value, placement: &Placement) -> bool {
    let (spec, metadata) = (&object["spec"], &object["metadata"]);
    let name = match (
        spec["releaseName"].as_str(),
        spec["targetNamespace"].as_str(),
    ) {
        (None, Some(namespace)) => format!("{namespace}-{}", text(&metadata["name"])),
        (name, _) => name.unwrap_or(text(&metadata["name"])).to_owned(),
    };
    let namespace = spec
        .get("targetNamespace")
        .unwrap_or(&metadata["namespace"]);
    spec["kubeConfig"].is_null() && name == placement.release && *namespace == placement.namespace
}

/// The progress of any Flux object. Conditions of earlier generations do not count.
fn progress(object: &Value) -> Progress {
    let (status, generation) = (&object["status"], &object["metadata"]["generation"]);
    let condition = |name: &str, value: &str| {
        let current = |found: &&Value| {
            found
                .get("observedGeneration")
                .unwrap_or(&status["observedGeneration"])
                == generation
        };
        let found = items(&status["conditions"])
            .filter(current)
            .find(|found| found["type"] == name && found["status"] == value)?;
        Some(text(&found["message"]).to_owned())
    };
    if let Some(message) = condition("Stalled", "True") {
        Progress::Failed(message)
    } else if let Some(message) = condition("Ready", "False") {
        Progress::Retrying(message)
    } else if condition("Ready", "True").is_some() && status["observedGeneration"] == *generation {
        Progress::Ready
    } else if object["spec"]["suspend"] == true {
        Progress::Pending("suspended".to_owned())
    } else {
        Progress::Pending(
            condition("Ready", "Unknown")
                .unwrap_or_else(|| "waiting for Flux to reconcile it".to_owned()),
        )
    }
}

/// A HelmChart is ready only with the pinned archive.
fn chart_progress(chart: &Value, pinned: &Digest) -> Progress {
    let fetched = text(&chart["status"]["artifact"]["digest"]);
    match progress(chart) {
        Progress::Ready if fetched != pinned.as_str() => Progress::Failed(format!(
            "the chart is pinned to {pinned}, but Flux fetched {fetched}"
        )),
        progress => progress,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn object(condition: &str, status: &str, observed: u64) -> Value {
        let condition = json!({"type": condition, "status": status, "observedGeneration": observed, "message": "why"});
        json!({"metadata": {"generation": 2}, "status": {"observedGeneration": observed, "conditions": [condition], "artifact": {"digest": Digest::of(b"a")}}})
    }

    #[test]
    fn only_the_current_generation_counts_and_a_failed_attempt_is_not_final() {
        for (condition, status, expected) in [
            ("Ready", "True", Progress::Ready),
            ("Ready", "False", Progress::Retrying("why".into())),
            ("Stalled", "True", Progress::Failed("why".into())),
        ] {
            assert_eq!(progress(&object(condition, status, 2)), expected);
            assert!(matches!(
                progress(&object(condition, status, 1)),
                Progress::Pending(_)
            ));
        }
    }

    #[test]
    fn a_chart_with_another_digest_fails() {
        let chart = object("Ready", "True", 2);
        assert_eq!(chart_progress(&chart, &Digest::of(b"a")), Progress::Ready);
        assert!(matches!(
            chart_progress(&chart, &Digest::of(b"b")),
            Progress::Failed(_)
        ));
    }
}
