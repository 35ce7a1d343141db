//! The `werf` backend: components are installed by Nelm, werf's deployment engine.
//!
//! Nelm keeps Helm's release records. State, history and ownership are read from those, never from Nelm's output.

mod nelm;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use kubepkg_api::Digest;
use kubepkg_helm::{ArchiveTimes, Chart, CrdPolicy, RecordHead, ReleaseStatus};
use kubepkg_source::Charts;
use kubepkg_source::tree::Tree;
use serde_json::{Value, json};

pub use self::nelm::WerfOptions;
use self::nelm::{Invocation, Run};
use super::next::Intent;
use super::outcome::{problem, unavailable};
use super::{HelmBackend, HelmBackendOptions, begin, crds, marks};
use crate::v2::{
    ApplyRequest, Backend, CrdRequest, Crds, DriftRequest, PrepareRequest, PruneRequest,
    ReleaseRequest, ReleaseState, ReleasesRequest, ResumeRequest, RollbackRequest,
    UninstallRequest,
};
use crate::{
    BackendError, Capabilities, Drift, Feature, Outcome, Phase, Placement, Pruned, Record, Rollout,
    Target,
};

/// Identifies an operation: the Package's UID, its revision and Nelm's verb.
type Key = (String, u64, &'static str);

/// Delivers components by running Nelm.
#[derive(Debug)]
pub struct WerfBackend {
    helm: HelmBackend,
    options: WerfOptions,
    probed: tokio::sync::OnceCell<()>,
    /// Unfinished runs, and failed ones, whose message is in no record.
    runs: Mutex<BTreeMap<Placement, (Key, Run)>>,
}

impl WerfBackend {
    /// The backend for the cluster behind `client`, which `options` must point Nelm to as well.
    pub fn new(client: kube::Client, charts: Arc<Charts>, options: WerfOptions) -> Self {
        Self {
            // Nelm writes records at any moment, so reads of them are not shared.
            helm: HelmBackend::with_storage(
                client,
                charts,
                HelmBackendOptions::default(),
                std::convert::identity,
            ),
            options,
            probed: tokio::sync::OnceCell::new(),
            runs: Mutex::default(),
        }
    }

    fn runs(&self) -> MutexGuard<'_, BTreeMap<Placement, (Key, Run)>> {
        self.runs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn cannot_run(&self, error: impl std::fmt::Display) -> BackendError {
        unavailable(
            format!(
                "failed to run Nelm (--nelm-binary {})",
                self.options.program.display()
            ),
            error.to_string(),
        )
    }

    /// Starts the operation, or reports how far it is.
    async fn advance(
        &self,
        rollout: &Rollout,
        intent: Intent<'_>,
    ) -> Result<Outcome, BackendError> {
        let (target, verb) = (intent.target(), verb(intent));
        let (placement, key) = (
            &target.placement,
            (target.uid.clone(), target.revision, verb),
        );
        let waiting = waiting(intent);
        let known = self
            .runs()
            .get(placement)
            .map(|(key, run)| (key.clone(), run.borrow().clone()));
        match known {
            Some((known, Some(result))) if known == key => {
                return self.settle(intent, result).await;
            }
            // Another package's run is not cancelled; its record decides afterwards.
            Some((known, None)) if known == key || known.0 != key.0 => return Ok(waiting),
            _ => {}
        }
        let heads = self.helm.records.heads(placement).await?;
        let has_content = self.helm.has_content(rollout, &intent, &heads).await?;
        let recorded = recorded(intent, &heads, has_content)?;
        self.runs().remove(placement);
        if let Some(outcome) = recorded {
            return Ok(outcome);
        }
        let invocation = Box::pin(self.invocation(rollout, intent, &heads)).await?;
        self.fail_pending(target, &heads).await?;
        if target.keep_crds {
            self.keep_crds(placement, &heads).await?;
        }
        let run = invocation.start().map_err(|error| self.cannot_run(error))?;
        self.runs().insert(placement.clone(), (key, run));
        Ok(waiting)
    }

    async fn settle(
        &self,
        intent: Intent<'_>,
        result: Result<(), String>,
    ) -> Result<Outcome, BackendError> {
        let target = intent.target();
        let heads = self.helm.records.heads(&target.placement).await?;
        let own = heads.last().filter(|last| marks::is_for(last, target));
        let failed = |message| Outcome::Failed {
            revision: own.map(|own| own.revision.into()),
            message,
            permanent: false,
        };
        let outcome = match (intent, result, heads.last()) {
            (Intent::Uninstall(_), _, None) => Outcome::Gone,
            // Forgotten, so that the next call tries again.
            (Intent::Uninstall(_), result, _) => failed(
                result
                    .err()
                    .unwrap_or_else(|| "Nelm left the release installed".to_owned()),
            ),
            (_, Ok(()), Some(last)) if last.status == ReleaseStatus::Deployed => {
                // Nelm writes no record if nothing changed.
                if labels(intent)
                    .iter()
                    .any(|(key, value)| last.labels.get(key) != Some(value))
                {
                    self.helm
                        .records
                        .label_newest(&target.placement, json!(labels(intent)))
                        .await?;
                }
                Outcome::Ready {
                    revision: last.revision.into(),
                }
            }
            (_, result, _) => {
                self.fail_pending(target, &heads).await?;
                return Ok(failed(result.err().unwrap_or_else(|| {
                    "Nelm recorded no deployed release".to_owned()
                })));
            }
        };
        self.runs().remove(&target.placement);
        Ok(outcome)
    }

    /// Marks the record of an interrupted run as failed. Someone else's operation gets the component's timeout.
    async fn fail_pending(
        &self,
        target: &Target,
        heads: &[RecordHead],
    ) -> Result<(), BackendError> {
        if let Some(last) = heads.last().filter(|last| last.status.is_pending()) {
            let patience =
                marks::foreign(last, &target.package).map_or(Duration::ZERO, |_| target.timeout);
            self.helm
                .helm
                .recover_interrupted(&last.namespace, &last.name, patience)
                .await
                .map_err(|error| problem(&target.placement, error))?;
        }
        Ok(())
    }

    /// Protects the CRDs of the last deployed record and of those after it.
    async fn keep_crds(
        &self,
        placement: &Placement,
        heads: &[RecordHead],
    ) -> Result<(), BackendError> {
        let deployed = heads
            .iter()
            .rposition(|head| head.status == ReleaseStatus::Deployed);
        for head in heads.iter().skip(deployed.unwrap_or(0)) {
            let names = crds::names(&self.helm.records.release(head).await?.manifest);
            crds::keep(self.helm.records.cluster().client(), placement, &names).await?;
        }
        Ok(())
    }

    async fn invocation(
        &self,
        rollout: &Rollout,
        intent: Intent<'_>,
        heads: &[RecordHead],
    ) -> Result<Invocation, BackendError> {
        let mut nelm = Invocation::new(&self.options, verb(intent), intent.target())
            .map_err(|error| self.cannot_run(error))?;
        let history = match intent {
            Intent::Uninstall(_) | Intent::Resume(_) => return Ok(nelm),
            Intent::Rollback { to, .. } => {
                nelm.args([to.to_string()]);
                (heads.len() + 1).to_string()
            }
            Intent::Apply(component) => {
                let mut chart = Chart::clone(
                    &*self
                        .helm
                        .charts
                        .load(&component.chart, &component.chart_digest)
                        .await?,
                );
                match begin::crd_policy(component, heads) {
                    CrdPolicy::Skip => nelm.args(["--no-install-crds"]),
                    CrdPolicy::CreateReplace => {}
                    CrdPolicy::Create => {
                        self.drop_existing_crds(&component.target.placement, &mut chart)
                            .await?;
                    }
                }
                let values = begin::values_for(rollout, component, &chart);
                pass_chart(&mut nelm, chart, &values.into_json())
                    .map_err(|error| self.cannot_run(error))?;
                nelm.args(component.adopt.then_some("--force-adoption"));
                nelm.args(["--auto-rollback=false"]);
                // Nelm removes the oldest records first.
                let needed = heads
                    .iter()
                    .skip_while(|head| !rollout.protected.contains(&head.revision.into()))
                    .count();
                begin::max_history(component).max(needed + 1).to_string()
            }
        };
        nelm.args(["--release-history-limit", &history]);
        nelm.args(
            labels(intent)
                .iter()
                .map(|(key, value)| format!("--release-labels={key}={value}")),
        );
        Ok(nelm)
    }

    /// Nelm replaces every CRD in `crds/`, so those that exist are taken out of the chart.
    async fn drop_existing_crds(
        &self,
        placement: &Placement,
        chart: &mut Chart,
    ) -> Result<(), BackendError> {
        let mut pending = vec![chart];
        while let Some(chart) = pending.pop() {
            for file in &mut chart.files {
                let text = String::from_utf8_lossy(&file.data);
                if file.name.starts_with("crds/") && !crds::names(&text).is_empty() {
                    let missing = self.helm.crds_in(placement, &text, false).await?;
                    file.data = missing
                        .iter()
                        .map(Value::to_string)
                        .collect::<Vec<_>>()
                        .join("\n---\n")
                        .into_bytes()
                        .into();
                }
            }
            chart
                .files
                .retain(|file| !(file.name.starts_with("crds/") && file.data.is_empty()));
            pending.extend(&mut chart.dependencies);
        }
        Ok(())
    }
}

fn waiting(intent: Intent<'_>) -> Outcome {
    Outcome::Waiting {
        message: format!(
            "waiting for Nelm to {} release {}",
            verb(intent),
            intent.target().placement
        ),
        check_after: Duration::from_secs(5),
    }
}

fn verb(intent: Intent<'_>) -> &'static str {
    match intent {
        Intent::Apply(_) | Intent::Resume(_) => "install",
        Intent::Rollback { .. } => "rollback",
        Intent::Uninstall(_) => "uninstall",
    }
}

fn labels(intent: Intent<'_>) -> BTreeMap<String, String> {
    let mut labels = match intent {
        Intent::Apply(component) => marks::labels(&component.target, &component.labels, None),
        _ => marks::labels(intent.target(), &BTreeMap::new(), None),
    };
    labels.extend(
        intent
            .content(&Rollout::default())
            .map(|content| (marks::CONTENT_LABEL.to_owned(), content)),
    );
    labels
}

/// The outcome that the records already show, if Nelm need not run.
fn recorded(
    intent: Intent<'_>,
    heads: &[RecordHead],
    has_content: bool,
) -> Result<Option<Outcome>, BackendError> {
    let (target, last) = (intent.target(), heads.last());
    let placement = target.placement.clone();
    if !intent.adopts()
        && let Some(why) = last.and_then(|last| marks::foreign(last, &target.package))
    {
        return Err(BackendError::Foreign { placement, why });
    }
    let own = last
        .filter(|last| has_content && marks::is_for(last, target))
        .map(|own| (&own.status, u64::from(own.revision)));
    match (intent, own) {
        (Intent::Uninstall(_), _) => Ok(last.is_none().then_some(Outcome::Gone)),
        (_, Some((ReleaseStatus::Deployed, revision))) => Ok(Some(Outcome::Ready { revision })),
        (_, Some((ReleaseStatus::Failed, revision))) => {
            let message = format!("Nelm failed to {} release {placement}", verb(intent));
            Ok(Some(Outcome::Failed {
                revision: Some(revision),
                message,
                permanent: false,
            }))
        }
        (Intent::Rollback { to, .. }, _)
            if heads.iter().all(|head| u64::from(head.revision) != to) =>
        {
            Err(BackendError::RevisionGone {
                placement,
                revision: to,
            })
        }
        _ => Ok(None),
    }
}

fn pass_chart(
    nelm: &mut Invocation,
    mut chart: Chart,
    values: &Value,
) -> Result<(), Box<dyn std::error::Error>> {
    // Nelm must install the verified files: it would download the dependencies of a lock and apply ignore rules again.
    chart.lock = None;
    chart
        .files
        .retain(|file| !matches!(file.name.as_str(), ".helmignore" | "requirements.lock"));
    let directory = nelm.directory().join("chart");
    Tree::unpack(&chart.to_archive(ArchiveTimes::default())?, chart.name())?
        .write_dir(&directory)?;
    nelm.args([directory]);
    Ok(nelm.file("--values", values)?)
}

#[async_trait]
impl Backend for WerfBackend {
    fn name(&self) -> &'static str {
        "werf"
    }

    fn capabilities(&self) -> Capabilities {
        self.helm.capabilities()
    }

    fn supports(&self, feature: Feature) -> bool {
        matches!(
            feature,
            Feature::SecretValues | Feature::CrdCheck | Feature::HelmOwnership
        )
    }

    async fn prepare(&self, request: PrepareRequest<'_>) -> Result<Digest, BackendError> {
        self.probed
            .get_or_try_init(|| nelm::probe(&self.options))
            .await
            .map_err(|error| self.cannot_run(error))?;
        self.helm.prepare(request).await
    }

    async fn apply(&self, request: ApplyRequest<'_>) -> Result<Outcome, BackendError> {
        #[cfg(feature = "flux")]
        self.helm
            .flux
            .withdraw(request.rollout, request.component)
            .await?;
        self.advance(request.rollout, Intent::Apply(request.component))
            .await
    }

    async fn rollback(&self, request: RollbackRequest<'_>) -> Result<Outcome, BackendError> {
        let RollbackRequest {
            rollout,
            target,
            to,
        } = request;
        self.advance(rollout, Intent::Rollback { target, to }).await
    }

    async fn resume(&self, request: ResumeRequest<'_>) -> Result<Option<Outcome>, BackendError> {
        let target = request.target;
        let is_running = self
            .runs()
            .get(&target.placement)
            .is_some_and(|(key, run)| {
                key.0 == target.uid && key.1 == target.revision && run.borrow().is_none()
            });
        if is_running {
            return Ok(Some(waiting(Intent::Resume(target))));
        }
        Ok(self
            .helm
            .state(&target.package, &target.placement)
            .await?
            .outcome_of(target.revision))
    }

    async fn uninstall(&self, request: UninstallRequest<'_>) -> Result<Outcome, BackendError> {
        let UninstallRequest { rollout, target } = request;
        // Nelm cannot spare volumes, hand a release back or skip hooks. The Helm SDK can, from the same records.
        if rollout.keep_volumes
            || rollout.undo_adoptions_after.is_some()
            || rollout.skip_delete_hooks
        {
            self.runs().retain(|placement, (key, _)| {
                *placement != target.placement || key.0 != target.uid
            });
            let rollout = &Rollout {
                standalone: true,
                ..rollout.clone()
            };
            return self
                .helm
                .uninstall(UninstallRequest { rollout, target })
                .await;
        }
        self.advance(rollout, Intent::Uninstall(target)).await
    }

    async fn prune(&self, _: PruneRequest<'_>) -> Result<Pruned, BackendError> {
        Ok(Pruned::default())
    }

    async fn status(&self, request: ReleaseRequest<'_>) -> Result<ReleaseState, BackendError> {
        let ReleaseRequest { package, placement } = request;
        let running = self
            .runs()
            .get(placement)
            .is_some_and(|(_, run)| run.borrow().is_none());
        let mut state = self.helm.state(package, placement).await?;
        // The controller does not uninstall an absent release, and Nelm may be about to write its first record.
        if running && state.phase == Phase::Absent {
            state.phase = Phase::Progressing;
            state.message = format!("Nelm is working on release {placement}");
        }
        Ok(state.into())
    }

    async fn changed(&self, request: ReleaseRequest<'_>) {
        // Polls, because holding the run would keep a cancelled Nelm alive.
        let running = || {
            self.runs()
                .get(request.placement)
                .is_none_or(|(_, run)| run.borrow().is_none())
        };
        loop {
            tokio::time::sleep(Duration::from_millis(250)).await;
            if !running() {
                return;
            }
        }
    }

    async fn releases(&self, request: ReleasesRequest<'_>) -> Result<Vec<Placement>, BackendError> {
        let ReleasesRequest { uid } = request;
        let mut releases = self.helm.releases(request).await?;
        // A run that has not written its record yet must be cancelled too.
        releases.extend(
            self.runs()
                .iter()
                .filter(|(_, (key, _))| key.0 == uid)
                .map(|(placement, _)| placement.clone()),
        );
        releases.sort();
        releases.dedup();
        Ok(releases)
    }

    async fn records(&self, request: ReleaseRequest<'_>) -> Result<Vec<Record>, BackendError> {
        self.helm.records(request).await
    }

    async fn objects(&self, request: ReleaseRequest<'_>) -> Result<Vec<Value>, BackendError> {
        self.helm.objects(request).await
    }

    async fn drift(&self, _: DriftRequest<'_>) -> Result<Vec<Drift>, BackendError> {
        Err(BackendError::Unsupported {
            backend: self.name().to_owned(),
            what: "detect drift".to_owned(),
        })
    }

    async fn crds(&self, request: CrdRequest<'_>) -> Result<Crds, BackendError> {
        self.helm.crds(request).await
    }
}
