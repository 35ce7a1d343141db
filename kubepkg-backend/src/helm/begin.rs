//! How operations begin: charts, values and labels become requests to the Helm SDK.
//!
//! Upgrades and rollbacks take fields back from other field managers, so that the chart's values win; installs do so
//! only when they adopt. Before an operation lets go of CRDs they are marked to be kept.

use std::collections::BTreeSet;
use std::sync::Arc;

use kubepkg_api::keys;
use kubepkg_helm::{
    Chart, CrdPolicy, Custodian as _, Helm, InstallRequest, NamespaceSpec, Operation,
    OperationError, Propagation, RecordHead, ReleaseOptions, ReleaseStatus, RenderError,
    RollbackRequest, UninstallRequest, UpgradeRequest, Values, Wait,
};
use serde_json::{Value, json};

use super::custody::{Custody, Deletions};
use super::next::{Intent, needs_install};
use super::outcome::{after_begin, problem, reads_cluster};
use super::{HelmBackend, crds, marks, patches, protection, reads, schema};
use crate::{BackendError, Component, Outcome, Placement, Rollout, Target, UpgradeCrds};

/// How an operation began.
pub(super) enum Begun {
    Operation(Box<Operation>),
    /// It can't: the answer is known without one.
    Settled(Outcome),
}

impl HelmBackend {
    /// The custodian of the operation for `intent`.
    pub(super) async fn custody(
        &self,
        rollout: &Rollout,
        intent: &Intent<'_>,
        heads: &[RecordHead],
    ) -> Result<Arc<Custody>, BackendError> {
        let mut deletions = Deletions::Deferred;
        if rollout.standalone || matches!(intent, Intent::Uninstall(_)) {
            let mut wanted = BTreeSet::new();
            for placement in &rollout.wanted {
                if let Some(last) = self.records.heads(placement).await?.last() {
                    wanted.extend(self.records.object_ids(last).await?);
                }
            }
            deletions = Deletions::Except(wanted);
        }
        let unfinished = heads.last().filter(|_| matches!(intent, Intent::Resume(_)));
        let restores = match (intent, unfinished) {
            (Intent::Rollback { to, .. }, _) => Some(*to),
            (_, Some(head)) if head.status == ReleaseStatus::PendingRollback => Some(
                self.records
                    .release(head)
                    .await?
                    .info
                    .rollback_revision
                    .into(),
            ),
            _ => None,
        };
        Ok(Arc::new(Custody {
            records: self.records.clone(),
            rollout: rollout.clone(),
            target: intent.target().clone(),
            history: heads
                .iter()
                .filter(|head| !head.status.is_pending())
                .cloned()
                .collect(),
            restores,
            deletions,
            adopts: intent.adopts()
                || unfinished
                    .and_then(RecordHead::operation)
                    .is_some_and(|progress| progress.takes_ownership()),
            examined: tokio::sync::Mutex::default(),
            siblings: tokio::sync::Mutex::default(),
        }))
    }

    pub(super) async fn begin(
        &self,
        rollout: &Rollout,
        intent: &Intent<'_>,
        heads: &[RecordHead],
    ) -> Result<Begun, BackendError> {
        let target = intent.target();
        let placement = &target.placement;
        // Every operation starts from the APIs that are served now.
        reads::discover(self.helm.cluster()).await;
        let custody = self.custody(rollout, intent, heads).await?;
        let helm = self.helm.with_custodian(custody.clone());
        let mut may_pass = false;
        let begun = match intent {
            Intent::Apply(component) => {
                let chart = self
                    .charts
                    .load(&component.chart, &component.chart_digest)
                    .await?;
                let has_namespace = self.namespaces.exists(&placement.namespace);
                let skip_hooks = component.adopt
                    && rollout.patches.is_empty()
                    && self.runs(component, &chart, heads).await?;
                let begun = begin_apply(
                    &helm,
                    rollout,
                    component,
                    Arc::clone(&chart),
                    heads,
                    has_namespace,
                    skip_hooks,
                )
                .await;
                may_pass = matches!(&begun, Err(OperationError::Render(error)) if matches!(**error, RenderError::Execute { .. }))
                    && reads_cluster(&chart);
                begun
            }
            Intent::Rollback { to, .. } => {
                let skip_hooks = self.hands_back_as_is(target, heads, *to).await?;
                begin_rollback(&helm, rollout, target, heads, *to, skip_hooks).await
            }
            Intent::Resume(_) => return Ok(Begun::Settled(Outcome::Gone)),
            Intent::Uninstall(_) => {
                let skip_hooks =
                    rollout.skip_delete_hooks || self.lives_on(&custody, heads).await?;
                begin_removal(&helm, rollout, target, skip_hooks).await
            }
        };
        match begun {
            Ok(operation) => {
                self.protect(intent, heads, &operation).await?;
                self.trim_failed_installs(intent, heads).await?;
                if !matches!(intent, Intent::Uninstall(_)) {
                    custody
                        .obstacles(operation.release())
                        .remove_gates(false)
                        .await?;
                }
                Ok(Begun::Operation(Box::new(operation)))
            }
            Err(error) => {
                let mut outcome = after_begin(placement, error)?;
                if let Outcome::Failed { permanent, .. } = &mut outcome {
                    *permanent &= !may_pass;
                }
                Ok(Begun::Settled(outcome))
            }
        }
    }

    /// Whether objects of a release outlive its uninstall. Its delete hooks could destroy their data.
    async fn lives_on(
        &self,
        custody: &Custody,
        heads: &[RecordHead],
    ) -> Result<bool, BackendError> {
        let rollout = &custody.rollout;
        let Some(last) = heads
            .last()
            .filter(|_| !rollout.removal || rollout.keep_adopted || rollout.keep_volumes)
        else {
            return Ok(false);
        };
        for object in self.records.object_ids(last).await? {
            if !rollout.related.is_empty()
                && last.labels.contains_key(marks::INCOMPLETE_LABEL)
                && let Some(live) = self.records.read(&object).await?
                && marks::holder(&live).as_ref() != Some(&custody.target.placement)
            {
                return Ok(true);
            }
            if !protection::is_container(&object)
                && custody
                    .spares(&object)
                    .await
                    .map_err(|error| problem(&custody.target.placement, error.into()))?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Marks the objects of a release that is being adopted, and the CRDs that `operation` lets go of.
    async fn protect(
        &self,
        intent: &Intent<'_>,
        heads: &[RecordHead],
        operation: &Operation,
    ) -> Result<(), BackendError> {
        let target = intent.target();
        let Some(last) = heads.last() else {
            return Ok(());
        };
        if marks::foreign(last, &target.package).is_some() {
            let deployed = heads
                .iter()
                .rposition(|head| head.status != ReleaseStatus::Failed);
            for head in &heads[deployed.unwrap_or(0)..] {
                for object in self.records.object_ids(head).await? {
                    let labelled = self
                        .helm
                        .cluster()
                        .label(&object, json!({ marks::ADOPTED_LABEL: "true" }))
                        .await;
                    labelled.map_err(|error| problem(&target.placement, error.into()))?;
                }
            }
        }
        if !target.keep_crds {
            return Ok(());
        }
        let mut going = crds::names(&operation.release().manifest);
        if !matches!(intent, Intent::Uninstall(_)) {
            going = &crds::names(&self.records.release(last).await?.manifest) - &going;
        }
        crds::keep(self.helm.cluster().client(), &target.placement, &going).await
    }

    /// Helm limits the history only on upgrades, but an install can be retried indefinitely.
    async fn trim_failed_installs(
        &self,
        intent: &Intent<'_>,
        heads: &[RecordHead],
    ) -> Result<(), BackendError> {
        let (Intent::Apply(component), true) = (intent, needs_install(heads)) else {
            return Ok(());
        };
        let mut failed = heads.to_vec();
        failed.retain(|head| head.status == ReleaseStatus::Failed);
        failed.truncate(failed.len().saturating_sub(max_history(component)));
        self.records.delete(&failed).await
    }
}

pub(super) fn max_history(component: &Component) -> usize {
    usize::try_from(component.history.max(1)).unwrap_or(usize::MAX)
}

/// What applying a component does with its chart's `crds/`.
pub(super) fn crd_policy(component: &Component, heads: &[RecordHead]) -> CrdPolicy {
    // A renamed component is a new release, but an upgrade of the package.
    let first = heads.is_empty() && component.target.revision <= 1;
    match component.upgrade_crds {
        UpgradeCrds::CreateReplace if !first => CrdPolicy::CreateReplace,
        UpgradeCrds::Skip if !needs_install(heads) => CrdPolicy::Skip,
        _ => CrdPolicy::Create,
    }
}

/// The values that the chart of a component is rendered with.
pub(super) fn values_for(rollout: &Rollout, component: &Component, chart: &Chart) -> Values {
    Values::from_json(Value::Object(schema::filter(
        &component.values,
        &rollout.optional_values,
        chart.schema.as_deref(),
    )))
}

async fn begin_apply(
    helm: &Helm,
    rollout: &Rollout,
    component: &Component,
    chart: Arc<Chart>,
    heads: &[RecordHead],
    has_namespace: bool,
    skip_hooks: bool,
) -> Result<Operation, OperationError> {
    let target = &component.target;
    let Placement {
        namespace,
        release: name,
    } = target.placement.clone();
    let values = values_for(rollout, component, &chart);
    let mut options = ReleaseOptions {
        skip_hooks,
        take_ownership: component.adopt,
        force_conflicts: component.adopt || !heads.is_empty(),
        max_history: max_history(component),
        crds: Some(crd_policy(component, heads)),
        post_render: patches::post_renderer(rollout),
        ..release_options(target)
    };
    if rollout.wait_for_jobs {
        options.wait = Wait::ReadyWithJobs;
    }
    let mut labels = component.labels.clone();
    labels.extend(marks::provenance(
        rollout,
        heads,
        super::images::content(component, rollout),
        options.crds == Some(CrdPolicy::CreateReplace),
    ));
    labels.extend(marks::secret_labels(&rollout.secrets));
    if !needs_install(heads) {
        marks::disinherit(&mut labels, heads.last());
        options.labels = marks::inheriting(marks::labels(target, &labels, heads.last()));
        return helm
            .begin_upgrade(UpgradeRequest {
                name,
                namespace,
                chart,
                values,
                options,
            })
            .await;
    }
    options.labels = marks::labels(target, &labels, None);
    // A failed install is repeated over what it left, so that its volumes stay and its install hooks run.
    options.replace = true;
    options.create_namespace = (!has_namespace).then(|| NamespaceSpec {
        annotations: [(
            keys::HELM_RESOURCE_POLICY.to_owned(),
            keys::HELM_KEEP.to_owned(),
        )]
        .into(),
        ..NamespaceSpec::default()
    });
    helm.begin_install(InstallRequest {
        name,
        namespace,
        chart,
        values,
        options,
    })
    .await
}

async fn begin_rollback(
    helm: &Helm,
    rollout: &Rollout,
    target: &Target,
    heads: &[RecordHead],
    to: u64,
    skip_hooks: bool,
) -> Result<Operation, OperationError> {
    let labels = marks::provenance(
        rollout,
        heads,
        format!("{}{to}", marks::ROLLBACK),
        marks::restores_crds(heads, to),
    );
    let Placement { namespace, release } = target.placement.clone();
    let request = RollbackRequest {
        name: release,
        namespace,
        to: Some(u32::try_from(to).unwrap_or(u32::MAX)),
        options: ReleaseOptions {
            labels: marks::inheriting(marks::labels(target, &labels, None)),
            force_conflicts: true,
            max_history: 0,
            skip_hooks,
            ..release_options(target)
        },
    };
    helm.begin_rollback(request).await
}

async fn begin_removal(
    helm: &Helm,
    rollout: &Rollout,
    target: &Target,
    skip_hooks: bool,
) -> Result<Operation, OperationError> {
    let Placement { namespace, release } = target.placement.clone();
    let request = UninstallRequest {
        wait: true,
        timeout: target.timeout,
        skip_hooks,
        // Pruning decides about CRDs, which another release may ship, and needs the records for that.
        keep_crds: target.keep_crds || !rollout.wanted.is_empty(),
        keep_history: !rollout.standalone,
        propagation: Propagation::Background,
        ..UninstallRequest::new(namespace, release)
    };
    helm.begin_uninstall(request).await
}

/// What installs, upgrades and rollbacks have in common.
fn release_options(target: &Target) -> ReleaseOptions {
    ReleaseOptions {
        wait: Wait::Ready,
        timeout: target.timeout,
        keep_crds: target.keep_crds,
        ..ReleaseOptions::default()
    }
}
