//! The `argo` backend: an automatically synced Application for each component.

mod keeping;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use kubepkg_api::{Digest, keys};
use kubepkg_source::{ChartLocation, Charts};
use serde_json::{Value, json};

use super::handoff::{CAPABILITIES, Handoff, Kind, reference};
use super::owned::{self, ADOPT_HINT, Progress, items, text};
use super::release::{ArgoOptions, application_name};
use crate::v2::{
    ApplyRequest, Backend, CrdRequest, Crds, DriftRequest, PrepareRequest, PruneRequest,
    ReleaseRequest, ReleaseState, ReleasesRequest, ResumeRequest, RollbackRequest,
    UninstallRequest,
};
use crate::{
    BackendError, Capabilities, Component, Drift, Feature, HelmBackend, HelmBackendOptions,
    Outcome, Placement, Pruned, Record, Target,
};

const APPLICATION: Kind = Kind {
    api_version: "argoproj.io/v1alpha1",
    plural: "applications",
};

const REFRESH: &str = "argocd.argoproj.io/refresh";
const REFRESH_INTERVAL: Duration = Duration::from_secs(10);

/// Hands components to Argo CD.
#[derive(Debug)]
pub struct ArgoBackend {
    handoff: Handoff,
    /// Renders charts to see which objects Argo CD would write.
    helm: HelmBackend,
    options: ArgoOptions,
}

impl ArgoBackend {
    /// The backend for the cluster behind `client`. It checks digests through `charts`.
    pub fn new(client: kube::Client, charts: Arc<Charts>, options: ArgoOptions) -> Self {
        Self {
            helm: HelmBackend::new(
                client.clone(),
                Arc::clone(&charts),
                HelmBackendOptions::default(),
            ),
            handoff: Handoff {
                backend: "argo",
                client,
                charts,
            },
            options,
        }
    }

    async fn application(&self, placement: &Placement) -> Result<Option<Value>, BackendError> {
        self.handoff
            .get(
                APPLICATION,
                &self.options.namespace,
                &application_name(placement),
            )
            .await
    }

    async fn hand_over(
        &self,
        component: &Component,
        live: Option<&Value>,
    ) -> Result<Value, BackendError> {
        let wanted = self
            .handoff
            .release(component)
            .await?
            .argo_application(&self.options);
        let mut application = owned::updated(live, &wanted, component);
        if application["spec"]["ignoreDifferences"].is_array()
            && let Some(options) = application["spec"]["syncPolicy"]["syncOptions"].as_array_mut()
        {
            options.push("RespectIgnoreDifferences=true".into());
        }
        if let Some(live) = live {
            self.protect_crds(live).await?;
            restart_sync(&mut application);
        } else {
            self.handoff.check_no_helm_release(component).await?;
        }
        if !component.adopt {
            self.check_no_foreign_objects(component).await?;
        }
        self.handoff.write(APPLICATION, &application).await
    }

    /// Argo CD takes over any object that no other Application tracks.
    async fn check_no_foreign_objects(&self, component: &Component) -> Result<(), BackendError> {
        let Target {
            package, placement, ..
        } = &component.target;
        let application = application_name(placement);
        for (id, live) in self.helm.existing(component).await? {
            let metadata = &live["metadata"];
            // The ID starts with `NAME:`, or with `NAMESPACE_NAME:`.
            let is_tracked = text(&metadata["annotations"]["argocd.argoproj.io/tracking-id"])
                .contains(&format!("{application}:"))
                || metadata["labels"]
                    .as_object()
                    .is_some_and(|labels| labels.values().any(|value| *value == application));
            let is_ours = match (
                id.kind.as_str(),
                metadata["annotations"][keys::OWNED_BY].as_str(),
            ) {
                ("CustomResourceDefinition", Some(owner)) => owner == package,
                // Argo CD does not track CRDs.
                ("CustomResourceDefinition", None) => items(&metadata["managedFields"])
                    .any(|entry| entry["manager"] == "argocd-controller"),
                ("Namespace", _) => is_tracked || id.name == placement.namespace,
                _ => is_tracked,
            };
            if !is_ours {
                let message =
                    format!("{id} exists and does not belong to the package; {ADOPT_HINT}");
                return Err(BackendError::Refused {
                    what: format!("release {placement}"),
                    message,
                });
            }
        }
        Ok(())
    }
}

#[async_trait]
impl Backend for ArgoBackend {
    fn name(&self) -> &str {
        self.handoff.backend
    }

    fn capabilities(&self) -> Capabilities {
        CAPABILITIES
    }

    fn supports(&self, feature: Feature) -> bool {
        feature == Feature::KeepVolumes
    }

    async fn prepare(&self, request: PrepareRequest<'_>) -> Result<Digest, BackendError> {
        let PrepareRequest { chart } = request;
        let chart = self.handoff.published(chart)?;
        if !chart.digest.is_empty()
            && matches!(
                self.handoff.charts.location(chart),
                Ok(ChartLocation::Http(_))
            )
        {
            return Err(self.handoff.unsupported("enforce the digest of a chart in an HTTP repository; publish or mirror the chart in an OCI registry"));
        }
        self.handoff.prepare(chart, "Argo CD", &[APPLICATION]).await
    }

    async fn apply(&self, request: ApplyRequest<'_>) -> Result<Outcome, BackendError> {
        let ApplyRequest { rollout, component } = request;
        let target = &component.target;
        let live = self.application(&target.placement).await?;
        live.iter()
            .try_for_each(|live| owned::check_owner(live, target, component.adopt))?;
        if let Some(live) = &live
            && self
                .protect_volumes(rollout, &target.placement, live)
                .await?
        {
            return Ok(marking(live));
        }
        let application = match live {
            Some(live) if owned::is_terminating(&live) => return Ok(owned::deleting(&live)),
            // Argo CD overwrites a termination that arrives while a sync attempt is failing.
            Some(mut live) if owned::delivers(&live, component) && syncs_earlier_spec(&live) => {
                restart_sync(&mut live);
                self.handoff.write(APPLICATION, &live).await?
            }
            Some(mut live) if owned::delivers(&live, component) && needs_refresh(&live) => {
                live["metadata"]["annotations"][REFRESH] = "normal".into();
                self.handoff.write(APPLICATION, &live).await?
            }
            Some(live) if owned::delivers(&live, component) => live,
            live => self.hand_over(component, live.as_ref()).await?,
        };
        Ok(owned::outcome(&application, progress(&application), target))
    }

    async fn rollback(&self, _: RollbackRequest<'_>) -> Result<Outcome, BackendError> {
        Err(self.handoff.unsupported("roll back"))
    }

    async fn resume(&self, request: ResumeRequest<'_>) -> Result<Option<Outcome>, BackendError> {
        let target = request.target;
        let live = self
            .application(&target.placement)
            .await?
            .filter(|live| owned::is_for(live, target));
        Ok(live.map(|live| owned::outcome(&live, progress(&live), target)))
    }

    async fn uninstall(&self, request: UninstallRequest<'_>) -> Result<Outcome, BackendError> {
        let UninstallRequest { rollout, target } = request;
        let Some(live) = self.application(&target.placement).await? else {
            return Ok(Outcome::Gone);
        };
        owned::check_owner(&live, target, false)?;
        if let Some(disowned) = owned::disowned(&live, rollout) {
            return self
                .handoff
                .write(APPLICATION, &disowned)
                .await
                .map(|_| Outcome::Gone);
        }
        if rollout.skip_delete_hooks {
            return Err(self.handoff.unsupported("skip delete hooks"));
        }
        if !owned::is_terminating(&live) {
            if self
                .protect_volumes(rollout, &target.placement, &live)
                .await?
            {
                return Ok(marking(&live));
            }
            self.handoff
                .drop_standalone(rollout, &target.placement)
                .await?;
        }
        self.handoff.delete(APPLICATION, &live).await?;
        Ok(owned::deleting(&live))
    }

    async fn prune(&self, request: PruneRequest<'_>) -> Result<Pruned, BackendError> {
        self.prune_volumes(request.rollout).await
    }

    async fn status(&self, request: ReleaseRequest<'_>) -> Result<ReleaseState, BackendError> {
        let ReleaseRequest { package, placement } = request;
        Ok(owned::state(
            self.application(placement).await?.as_ref(),
            package,
            progress,
        )
        .into())
    }

    async fn changed(&self, _: ReleaseRequest<'_>) {
        std::future::pending::<()>().await;
    }

    async fn releases(&self, request: ReleasesRequest<'_>) -> Result<Vec<Placement>, BackendError> {
        self.handoff
            .placements(&[APPLICATION], &self.options.namespace, request.uid)
            .await
    }

    async fn records(&self, request: ReleaseRequest<'_>) -> Result<Vec<Record>, BackendError> {
        Ok(owned::records(&self.status(request).await?.state))
    }

    async fn objects(&self, request: ReleaseRequest<'_>) -> Result<Vec<Value>, BackendError> {
        let live = self
            .application(request.placement)
            .await?
            .unwrap_or_default();
        let object = |resource: &Value| {
            reference(
                ["group", "version", "kind", "namespace", "name"].map(|key| text(&resource[key])),
            )
        };
        Ok(items(&live["status"]["resources"]).map(object).collect())
    }

    async fn drift(&self, _: DriftRequest<'_>) -> Result<Vec<Drift>, BackendError> {
        Err(self.handoff.unsupported("detect drift"))
    }

    async fn crds(&self, _: CrdRequest<'_>) -> Result<Crds, BackendError> {
        Ok(Crds::default())
    }
}

/// The wait for Argo CD's cache to see new marks.
fn marking(application: &Value) -> Outcome {
    Outcome::Waiting {
        message: format!("{}: marking its volumes", owned::describe(application)),
        check_after: Duration::from_secs(2),
    }
}

/// Ends a sync of an earlier spec, and requests a new one after a failure, which Argo CD would not repeat by itself.
fn restart_sync(application: &mut Value) {
    match text(&application["status"]["operationState"]["phase"]) {
        "Running" if !operation_is_current(application) => {
            application["status"]["operationState"]["phase"] = "Terminating".into();
        }
        "Failed" | "Error" if application.get("operation").is_none() => {
            let (source, policy) = (
                &application["spec"]["source"],
                &application["spec"]["syncPolicy"],
            );
            let sync = json!({"source": source, "revision": source["targetRevision"], "prune": true, "syncOptions": policy["syncOptions"]});
            application["operation"] = json!({"initiatedBy": {"username": "kubepkg"}, "sync": sync, "retry": policy["retry"]});
            application["status"]["operationState"] = Value::Null;
        }
        _ => {}
    }
}

/// Argo CD does not track CRDs, so it would notice that one is established only at its next resync, minutes later.
fn needs_refresh(application: &Value) -> bool {
    let status = &application["status"];
    matches!(progress(application), Progress::Pending(_))
        && items(&status["resources"])
            .any(|resource| resource["kind"] == "CustomResourceDefinition")
        && application["metadata"]["annotations"][REFRESH].is_null()
        && owned::age(&status["reconciledAt"]) >= REFRESH_INTERVAL
}

fn syncs_earlier_spec(application: &Value) -> bool {
    let state = &application["status"]["operationState"];
    state["phase"] == "Running"
        && state["syncResult"]["source"].is_object()
        && !operation_is_current(application)
}

fn operation_is_current(application: &Value) -> bool {
    let state = &application["status"]["operationState"];
    let source = state["syncResult"]
        .get("source")
        .unwrap_or(&state["operation"]["sync"]["source"]);
    same(source, &application["spec"]["source"])
}

/// Equality in which null is the same as absent, because Argo CD writes its status with merge patches.
fn same(left: &Value, right: &Value) -> bool {
    match (left, right) {
        (Value::Object(a), Value::Object(b)) => a
            .keys()
            .chain(b.keys().filter(|key| !a.contains_key(*key)))
            .all(|key| same(&left[key], &right[key])),
        _ => left == right,
    }
}

/// An Application has no observed generation; its status counts only if it repeats the current source.
fn progress(application: &Value) -> Progress {
    let (source, status) = (&application["spec"]["source"], &application["status"]);
    let (sync, operation) = (&status["sync"], &status["operationState"]);
    let phase = text(&operation["phase"]);
    if application["operation"].is_object() || matches!(phase, "Running" | "Terminating") {
        return Progress::Pending(
            operation["message"]
                .as_str()
                .unwrap_or("syncing")
                .to_owned(),
        );
    }
    if matches!(phase, "Failed" | "Error") && operation_is_current(application) {
        return Progress::Failed(format!("sync failed: {}", text(&operation["message"])));
    }
    let error =
        items(&status["conditions"]).find(|condition| text(&condition["type"]).ends_with("Error"));
    let error = error.map(|condition| text(&condition["message"]).to_owned());
    if !same(&sync["comparedTo"]["source"], source) {
        return Progress::Pending(
            error.unwrap_or_else(|| "waiting for Argo CD to refresh it".to_owned()),
        );
    }
    let synced = sync["status"] == "Synced" && sync["revision"] == source["targetRevision"];
    match (error, text(&status["health"]["status"])) {
        (Some(error), _) => Progress::Retrying(error),
        (None, "Healthy") if synced => Progress::Ready,
        (None, "Degraded") if synced => Progress::Retrying("health is Degraded".to_owned()),
        (None, health) => Progress::Pending(format!("{} and {health}", text(&sync["status"]))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An Application that wants two replicas, with a status for `replicas`.
    fn application(replicas: u32, phase: &str, health: &str) -> Value {
        let source = |values| json!({"targetRevision": "1", "helm": {"valuesObject": values}});
        let seen = source(json!({"replicas": replicas}));
        json!({"spec": {"source": source(json!({"replicas": 2, "unset": null}))}, "status": {
            "sync": {"status": "Synced", "revision": "1", "comparedTo": {"source": seen}},
            "health": {"status": health},
            "operationState": {"phase": phase, "message": "why", "syncResult": {"source": seen}},
        }})
    }

    #[test]
    fn a_result_counts_only_for_the_current_values() {
        for (phase, health, expected) in [
            ("Succeeded", "Healthy", Progress::Ready),
            (
                "Failed",
                "Healthy",
                Progress::Failed("sync failed: why".into()),
            ),
            (
                "Succeeded",
                "Degraded",
                Progress::Retrying("health is Degraded".into()),
            ),
        ] {
            assert_eq!(progress(&application(2, phase, health)), expected);
            assert!(matches!(
                progress(&application(1, phase, health)),
                Progress::Pending(_)
            ));
        }
    }

    #[test]
    fn a_retry_requests_a_sync_and_a_fix_ends_the_old_one() {
        let (mut failed, mut stuck) = (
            application(2, "Failed", "Healthy"),
            application(1, "Running", "Progressing"),
        );
        restart_sync(&mut failed);
        restart_sync(&mut stuck);
        assert_eq!(progress(&failed), Progress::Pending("syncing".into()));
        assert_eq!(stuck["status"]["operationState"]["phase"], "Terminating");
    }
}
