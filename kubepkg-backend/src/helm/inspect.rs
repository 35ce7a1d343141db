//! Read-only questions about releases: their state, their history and what they would write.

use kubepkg_helm::{
    CrdPolicy, HookPhase, ObjectId, OperationError, RecordHead, ReleaseFacts, ReleaseOptions,
    ReleaseStatus, Rendered, coalesce_values, process_dependencies, validate_values,
};
use serde_json::{Value, json};

use super::begin::{crd_policy, values_for};
use super::live::items;
use super::next::{Intent, needs_install};
use super::outcome::problem;
use super::protection::CRD;
use super::{HelmBackend, fields, marks, patches, reads};
use crate::v2::{Crds, ExternalChange, ReleaseState};
use crate::{BackendError, Component, Phase, Placement, Record, Rollout, State};

fn facts(Placement { namespace, release }: &Placement, heads: &[RecordHead]) -> ReleaseFacts {
    match heads.last().filter(|_| !needs_install(heads)) {
        Some(last) => ReleaseFacts::upgrade(release, namespace, last.revision.saturating_add(1)),
        None => ReleaseFacts::install(release, namespace),
    }
}

impl HelmBackend {
    /// What the schemas of a component's chart and subcharts reject in its values, with secrets masked.
    ///
    /// # Errors
    /// The chart cannot be fetched.
    pub async fn invalid_values(
        &self,
        rollout: &Rollout,
        component: &Component,
    ) -> Result<Option<String>, BackendError> {
        let mut chart = std::sync::Arc::unwrap_or_clone(
            self.charts
                .load(&component.chart, &component.chart_digest)
                .await?,
        );
        let values = values_for(rollout, component, &chart);
        let all = process_dependencies(&mut chart, &values)
            .and_then(|_| coalesce_values(&chart, &values));
        let checked = all
            .map_err(|error| error.to_string())
            .and_then(|all| validate_values(&chart, &all.values));
        Ok(checked.err().map(|why| rollout.secrets.redact(why.trim())))
    }

    /// Renders a component as applying it would, but with fixed randomness and time.
    pub(super) async fn preview(
        &self,
        rollout: &Rollout,
        component: &Component,
        heads: &[RecordHead],
        seed: u8,
    ) -> Result<Rendered, BackendError> {
        let placement = &component.target.placement;
        let chart = self
            .charts
            .load(&component.chart, &component.chart_digest)
            .await?;
        let (helm, values) = (
            self.helm.with_preview_seed(seed),
            values_for(rollout, component, &chart),
        );
        let options = ReleaseOptions {
            post_render: patches::post_renderer(rollout),
            ..ReleaseOptions::default()
        };
        let rendered = helm
            .render(
                chart,
                values,
                facts(placement, heads),
                crd_policy(component, heads),
                &options,
            )
            .await;
        rendered.map_err(|error| problem(placement, error))
    }

    /// The metadata of the objects that installing a component would overwrite, including those of `crds/`.
    #[cfg(feature = "argo")]
    pub(crate) async fn existing(
        &self,
        component: &Component,
    ) -> Result<Vec<(kubepkg_helm::ObjectId, Value)>, BackendError> {
        let (cluster, placement) = (self.helm.cluster(), &component.target.placement);
        cluster.revalidate().await;
        let rendered = self.preview(&Rollout::default(), component, &[], 1).await?;
        let mut manifests = vec![rendered.manifest];
        manifests.extend(
            rendered
                .crds
                .iter()
                .map(|file| String::from_utf8_lossy(&file.data).into_owned()),
        );
        let mut existing = Vec::new();
        for manifest in manifests {
            for (id, _) in self.records.parse(placement, &manifest).await? {
                let live = cluster
                    .find(&id)
                    .await
                    .map_err(|error| problem(placement, error.into()))?;
                existing.extend(live.map(|live| (id, live)));
            }
        }
        Ok(existing)
    }

    /// Whether the newest record, if it is for the intent's revision, was written from what the intent asks for.
    pub(super) async fn has_content(
        &self,
        rollout: &Rollout,
        intent: &Intent<'_>,
        heads: &[RecordHead],
    ) -> Result<bool, BackendError> {
        let Some(last) = heads
            .last()
            .filter(|last| marks::is_for(last, intent.target()))
        else {
            return Ok(true);
        };
        match (last.labels.get(marks::CONTENT_LABEL), intent) {
            (Some(recorded), _) => Ok(intent
                .content(rollout)
                .is_none_or(|content| content == *recorded)),
            // Older operators wrote no content label.
            (None, Intent::Apply(component)) => {
                let chart = self
                    .charts
                    .load(&component.chart, &component.chart_digest)
                    .await?;
                let release = self.records.release(last).await?;
                Ok(
                    release.chart["metadata"]["version"] == chart.metadata.version
                        && release.values() == values_for(rollout, component, &chart),
                )
            }
            (None, _) => Ok(true),
        }
    }

    pub(super) async fn release_state(
        &self,
        package: &str,
        placement: &Placement,
    ) -> Result<ReleaseState, BackendError> {
        let heads = self.records.with_archived(package, placement).await?;
        let mut found = ReleaseState::from(self.state_of(package, placement, &heads).await?);
        let Some(last) = heads
            .last()
            .filter(|_| !matches!(found.state.phase, Phase::Absent | Phase::Foreign))
        else {
            return Ok(found);
        };
        found.version = marks::version(last);
        if marks::is_external(&heads, last) {
            let release = self.records.release(last).await?;
            let mut package_revision = None;
            if let Some(origin) = marks::origin(&heads, last) {
                let original = self.records.release(origin).await?;
                package_revision = marks::package_revision(origin).filter(|_| {
                    original.manifest == release.manifest
                        && original.chart["metadata"]["version"]
                            == release.chart["metadata"]["version"]
                });
            }
            found.version = package_revision.and(found.version);
            let chart_version = release.chart["metadata"]["version"]
                .as_str()
                .unwrap_or_default()
                .to_owned();
            found.external = Some(ExternalChange {
                package_revision,
                chart_version,
            });
        }
        if last.status.is_pending() {
            found.running_hook = self.running_hook(placement, last).await?;
        }
        Ok(found)
    }

    async fn running_hook(
        &self,
        placement: &Placement,
        head: &RecordHead,
    ) -> Result<Option<String>, BackendError> {
        let mut release = self.records.release(head).await?;
        release.hooks.retain(|hook| {
            hook.last_run.phase == HookPhase::Running && matches!(hook.kind.as_str(), "Job" | "Pod")
        });
        for hook in self.records.hook_ids(placement, &release).await? {
            let Some(live) = self.records.read(&hook).await? else {
                continue;
            };
            let status = &live["status"];
            let mut reached = items(&status["conditions"])
                .filter(|condition| condition["status"] == "True")
                .map(|condition| &condition["type"])
                .chain([&status["phase"]]);
            if !reached
                .any(|state| matches!(state.as_str(), Some("Complete" | "Succeeded" | "Failed")))
            {
                return Ok(Some(hook.to_string()));
            }
        }
        Ok(None)
    }

    #[cfg(feature = "werf")]
    pub(super) async fn state(
        &self,
        package: &str,
        placement: &Placement,
    ) -> Result<State, BackendError> {
        let heads = self.records.with_archived(package, placement).await?;
        self.state_of(package, placement, &heads).await
    }

    async fn state_of(
        &self,
        package: &str,
        placement: &Placement,
        heads: &[RecordHead],
    ) -> Result<State, BackendError> {
        let Some(last) = heads.last() else {
            return Ok(State::absent());
        };
        let foreign = marks::foreign(last, package);
        let phase = match (&foreign, &last.status) {
            (Some(_), _) => Phase::Foreign,
            (None, ReleaseStatus::Deployed) => Phase::Ready,
            (None, ReleaseStatus::Uninstalled) => Phase::Absent,
            (None, ReleaseStatus::Uninstalling) => Phase::Progressing,
            (None, status) if status.is_pending() => Phase::Progressing,
            (None, _) => Phase::Failed,
        };
        let message = match (foreign, phase) {
            (Some(why), _) => format!("release {placement} exists and {why}"),
            (None, Phase::Failed) => {
                super::outcome::description(&self.records.release(last).await?)
            }
            (None, _) => format!("release {placement} is {}", last.status),
        };
        let good =
            |head: &&RecordHead| head.status != ReleaseStatus::Failed && !head.status.is_pending();
        let complete = !last.labels.contains_key(marks::INCOMPLETE_LABEL);
        Ok(State {
            phase,
            revision: complete.then_some(u64::from(last.revision)),
            package_revision: marks::package_revision(last),
            restorable: heads
                .iter()
                .filter(good)
                .map(|head| u64::from(head.revision))
                .collect(),
            message,
        })
    }

    pub(super) async fn finished(
        &self,
        package: &str,
        placement: &Placement,
    ) -> Result<Vec<Record>, BackendError> {
        let mut records = Vec::new();
        let heads = self.records.with_archived(package, placement).await?;
        for head in &heads {
            let ours = marks::foreign(head, package).is_none()
                && !head.status.is_pending()
                && !marks::is_external(&heads, head);
            let Some(package_revision) = marks::package_revision(head).filter(|_| ours) else {
                continue;
            };
            let failed = match head.status {
                ReleaseStatus::Failed => true,
                // An upgrade also supersedes a failed install.
                ReleaseStatus::Superseded => self
                    .records
                    .release(head)
                    .await?
                    .info
                    .description
                    .contains(" failed: "),
                _ => false,
            };
            records.push(Record::new(head.revision.into(), package_revision, !failed));
        }
        Ok(records)
    }

    pub(super) async fn rendered_crds(
        &self,
        rollout: &Rollout,
        component: &Component,
    ) -> Result<Crds, BackendError> {
        let placement = &component.target.placement;

        let heads = self.records.heads(placement).await?;
        let facts = facts(placement, &heads);
        let chart = self
            .charts
            .load(&component.chart, &component.chart_digest)
            .await?;
        let values = values_for(rollout, component, &chart);
        let policy = crd_policy(component, &heads);
        let options = ReleaseOptions {
            skip_schema: true,
            post_render: patches::post_renderer(rollout),
            ..ReleaseOptions::default()
        };
        reads::discover(self.helm.cluster()).await;
        let rendered = match self
            .helm
            .render(chart, values, facts, policy, &options)
            .await
        {
            Ok(rendered) => rendered,
            Err(OperationError::Render(_) | OperationError::Manifest { .. }) => {
                return Ok(Crds::default());
            }
            Err(error) => return Err(problem(placement, error)),
        };
        let mut crds = Crds {
            written: self.crds_in(placement, &rendered.manifest, true).await?,
            ..Crds::default()
        };
        for file in rendered.crds {
            for crd in self
                .crds_in(placement, &String::from_utf8_lossy(&file.data), true)
                .await?
            {
                let id = ObjectId::new(
                    CRD.0,
                    CRD.1,
                    "",
                    crd["metadata"]["name"].as_str().unwrap_or_default(),
                );
                let live = if policy == CrdPolicy::CreateReplace {
                    None
                } else {
                    self.records.read(&id).await?
                };
                match live {
                    None if policy != CrdPolicy::Skip => crds.written.push(crd),
                    Some(live) if has_same_versions(&live, &crd) => {}
                    _ => crds.outdated.push(id.name),
                }
            }
        }
        Ok(crds)
    }

    pub(super) async fn restored_crds(
        &self,
        placement: &Placement,
        to: u64,
    ) -> Result<Crds, BackendError> {
        let release = self
            .records
            .revision(placement, to)
            .await?
            .unwrap_or_default();
        let mut written = self.crds_in(placement, &release.manifest, true).await?;
        if marks::restores_crds(&self.records.heads(placement).await?, to) {
            for file in release.chart().unwrap_or_default().crds() {
                written.extend(
                    self.crds_in(placement, &String::from_utf8_lossy(&file.data), true)
                        .await?,
                );
            }
        }
        Ok(Crds {
            written,
            ..Crds::default()
        })
    }

    /// The CRDs of a manifest; only those missing from the cluster unless it `replaces` existing ones.
    pub(super) async fn crds_in(
        &self,
        placement: &Placement,
        manifest: &str,
        replaces: bool,
    ) -> Result<Vec<Value>, BackendError> {
        let objects = match self.records.parse(placement, manifest).await {
            Err(error) if error.is_transient() => return Err(error),
            parsed => parsed.unwrap_or_default(),
        };
        let failed = |error| problem(placement, OperationError::Api(error));
        let mut crds = Vec::new();
        for (id, object) in objects {
            if id.is(CRD)
                && (replaces
                    || self
                        .helm
                        .cluster()
                        .read(&id)
                        .await
                        .map_err(failed)?
                        .is_none())
            {
                crds.push(object);
            }
        }
        Ok(crds)
    }
}

/// Whether two CRDs have the same versions and schemas. The server defaults their other fields.
fn has_same_versions(one: &Value, other: &Value) -> bool {
    let [one, other] = [one, other].map(|crd| json!({"versions": crd["spec"]["versions"]}));
    fields::unmet(&one, &other).is_empty() && fields::unmet(&other, &one).is_empty()
}
