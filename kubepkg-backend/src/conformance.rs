//! A conformance suite for implementations of [`Backend`].
//!
//! Publish [`CHART`] where your backend can fetch it, create an empty namespace, and run the suite from a test:
//!
//! ```no_run
//! # use kubepkg_backend::{v2::Backend, conformance::{Suite, Violation}};
//! # async fn test<B: Backend>(client: kube::Client, chart: kubepkg_api::ChartRef, new_backend: fn() -> B) -> Result<(), Violation> {
//! Suite::new(client, "conformance", chart).check(new_backend).await
//! # }
//! ```

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use kubepkg_api::{ChartRef, Digest};

use crate::v2::{
    ApplyRequest, Backend, PrepareRequest, PruneRequest, ReleaseRequest, ReleaseState,
    ReleasesRequest, ResumeRequest, RollbackRequest, UninstallRequest,
};
use crate::{
    BackendError, ChartSource, Component, Outcome, Phase, Placement, Pruned, Rollout, Target,
    UpgradeCrds,
};

/// The files of the chart that the suite installs: one ConfigMap, which the API server rejects if `key` has a space.
/// The value `extra` adds a second one, and `claim` a PersistentVolumeClaim that is never bound.
pub const CHART: [(&str, &str); 2] = [
    (
        "Chart.yaml",
        "apiVersion: v2\nname: conformance\nversion: 1.0.0\n",
    ),
    (
        "templates/config.yaml",
        "apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
data:
  {{ .Values.key }}: set
{{- if .Values.extra }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-extra
{{- end }}
{{- if .Values.claim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ .Release.Name }}
spec:
  storageClassName: kubepkg-conformance
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Mi}}
{{- end }}
",
    ),
];

const NAME: &str = "conformance";
const POLL: Duration = Duration::from_millis(500);

/// A rule that a backend broke.
#[derive(Debug, thiserror::Error)]
#[error("{rule}, but got {found}")]
#[non_exhaustive]
pub struct Violation {
    /// The rule.
    pub rule: &'static str,
    /// What happened instead.
    pub found: String,
}

fn violation(rule: &'static str, found: &impl Debug) -> Violation {
    Violation {
        rule,
        found: format!("{found:?}"),
    }
}

/// Returns a violation of `rule` unless the value matches the pattern.
macro_rules! require {
    ($rule:expr, $value:expr, $($pattern:tt)+) => {{
        let found = $value;
        if !matches!(&found, $($pattern)+) {
            return Err(violation($rule, &found));
        }
    }};
}

// Declared after the macro, which it uses.
mod pruning;

/// Takes one release through install, restart, upgrade, failure, rollback and removal, and checks the cluster each time.
#[derive(Debug)]
pub struct Suite {
    config_maps: kube::Api<ConfigMap>,
    placement: Placement,
    chart: ChartRef,
    timeout: Duration,
    failure_timeout: Duration,
}

impl Suite {
    /// A suite that installs `chart`, which must be [`CHART`], in an existing namespace.
    pub fn new(client: kube::Client, namespace: &str, chart: ChartRef) -> Self {
        Self {
            config_maps: kube::Api::namespaced(client, namespace),
            placement: Placement {
                namespace: namespace.to_owned(),
                release: NAME.to_owned(),
            },
            chart,
            timeout: Duration::from_mins(3),
            failure_timeout: Duration::from_secs(20),
        }
    }

    /// Sets the timeout of operations that must succeed (3 minutes) and of the one that must fail (20 seconds).
    #[must_use]
    pub fn with_timeouts(self, timeout: Duration, failure_timeout: Duration) -> Self {
        Self {
            timeout,
            failure_timeout,
            ..self
        }
    }

    /// Runs the suite. `new_backend` is called again wherever the operator might have restarted.
    ///
    /// # Errors
    /// The first rule that the backend breaks. The release is then left for inspection.
    pub async fn check<B: Backend>(&self, new_backend: impl Fn() -> B) -> Result<(), Violation> {
        let digest = self.check_lifecycle(&new_backend).await?;
        self.check_pruning(&new_backend(), &digest).await?;
        self.check_volumes(&new_backend(), &digest).await
    }

    pub(crate) async fn check_lifecycle<B: Backend>(
        &self,
        new_backend: impl Fn() -> B,
    ) -> Result<Digest, Violation> {
        let digest = &self.check_charts(&new_backend()).await?;
        let first = self.component(digest, 1, "first");
        require!(
            "an install must start",
            apply(&new_backend(), &first).await,
            Ok(Outcome::Waiting { .. } | Outcome::Ready { .. })
        );
        let installed = self.deliver(&new_backend(), &first).await?;
        let backend = &new_backend();
        require!("a repeated apply must give the same answer", apply(backend, &first).await, Ok(Outcome::Ready { revision }) if *revision == installed);
        require!("releases must list the release", backend.releases(ReleasesRequest::new(&first.target.uid)).await, Ok(found) if *found == [self.placement.clone()]);
        let (rollout, later) = (&rollout(&first.target), &self.target(2));
        require!(
            "resume must not contradict apply",
            backend
                .resume(ResumeRequest::new(rollout, &first.target))
                .await,
            Ok(None | Some(Outcome::Ready { .. }))
        );
        require!(
            "resume must start nothing",
            backend.resume(ResumeRequest::new(rollout, later)).await,
            Ok(None)
        );
        self.check_ownership(backend, digest).await?;
        require!("an upgrade must have a higher revision", self.deliver(backend, &self.component(digest, 2, "second")).await?, revision if *revision > installed);
        self.check_failure(backend, digest).await?;
        self.check_rollback(backend, installed).await?;
        self.check_removal(&new_backend(), 7).await?;
        Ok(digest.clone())
    }

    async fn check_charts(&self, backend: &dyn Backend) -> Result<Digest, Violation> {
        let other = Digest::of(b"another chart");
        let pinned = ChartSource::Published(ChartRef {
            digest: other.to_string(),
            ..self.chart.clone()
        });
        require!(
            "prepare must refuse a chart that does not match its pin",
            backend.prepare(PrepareRequest::new(&pinned)).await,
            Err(BackendError::Chart { .. } | BackendError::Unsupported { .. })
        );
        if !backend.capabilities().trees {
            let tree = ChartSource::Tree {
                url: self.chart.repository.clone(),
                path: NAME.to_owned(),
            };
            require!(
                "prepare must report package trees as unsupported",
                backend.prepare(PrepareRequest::new(&tree)).await,
                Err(BackendError::Unsupported { .. })
            );
        }
        let mut changed = self.component(&other, 1, "changed");
        changed.target.uid.push_str("-changed");
        let digest = backend
            .prepare(PrepareRequest::new(&changed.chart))
            .await
            .map_err(|error| violation("prepare must fetch the chart", &error))?;
        require!("a new release must be absent", backend.status(ReleaseRequest::new(NAME, &self.placement)).await, Ok(ReleaseState { state, .. }) if state.phase == Phase::Absent);
        require!(
            "apply must enforce the recorded digest",
            self.settle(backend, || apply(backend, &changed)).await,
            Err(_) | Ok(Outcome::Failed { .. })
        );
        self.check_cluster("a refused chart must not be installed", &[])
            .await?;
        Ok(digest)
    }

    async fn check_ownership(
        &self,
        backend: &dyn Backend,
        digest: &Digest,
    ) -> Result<(), Violation> {
        let mut other = self.component(digest, 1, "other");
        other.target.package.push_str("-other");
        other.target.uid.push_str("-other");
        require!("another package must see the release as foreign", backend.status(ReleaseRequest::new(&other.target.package, &self.placement)).await, Ok(ReleaseState { state, .. }) if state.phase == Phase::Foreign);
        require!(
            "another package must not upgrade the release",
            apply(backend, &other).await,
            Err(BackendError::Foreign { .. })
        );
        require!(
            "another package must not remove the release",
            uninstall(backend, &other.target).await,
            Err(BackendError::Foreign { .. })
        );
        self.check_cluster("a foreign release must stay as it is", &["first"])
            .await
    }

    async fn check_failure(&self, backend: &dyn Backend, digest: &Digest) -> Result<(), Violation> {
        let mut broken = self.component(digest, 3, "not valid");
        broken.target.timeout = self.failure_timeout;
        require!("an invalid upgrade must fail with a message", self.settle(backend, || apply(backend, &broken)).await, Ok(Outcome::Failed { message, .. }) if !message.is_empty());
        // The failure must not count against the fix, and a revision without changes must settle too.
        for revision in [4, 5] {
            self.deliver(backend, &self.component(digest, revision, "fixed"))
                .await?;
        }
        Ok(())
    }

    async fn check_rollback(&self, backend: &dyn Backend, to: u64) -> Result<(), Violation> {
        let target = self.target(6);
        if !backend.capabilities().rollback {
            require!(
                "rollback must be reported as unsupported",
                rollback(backend, &target, to).await,
                Err(BackendError::Unsupported { .. })
            );
            return self
                .check_cluster("a refused rollback must change nothing", &["fixed"])
                .await;
        }
        require!(
            "rollback must refuse an unknown revision",
            rollback(backend, &target, to + 1000).await,
            Err(BackendError::RevisionGone { .. })
        );
        require!(
            "rollback must succeed",
            self.settle(backend, || rollback(backend, &target, to))
                .await,
            Ok(Outcome::Ready { .. })
        );
        self.check_cluster("rollback must restore the values", &["first"])
            .await
    }

    async fn check_removal(&self, backend: &dyn Backend, revision: u64) -> Result<(), Violation> {
        let target = self.target(revision);
        // Like the controller, this stops as soon as the release is absent.
        let remove = || async {
            match backend
                .status(ReleaseRequest::new(NAME, &self.placement))
                .await?
                .state
                .phase
            {
                Phase::Absent => Ok(Outcome::Gone),
                _ => uninstall(backend, &target).await,
            }
        };
        require!(
            "uninstall must succeed",
            self.settle(backend, remove).await,
            Ok(Outcome::Gone)
        );
        self.prune(backend, &removal(&target)).await?;
        require!(
            "a repeated uninstall must give the same answer",
            uninstall(backend, &target).await,
            Ok(Outcome::Gone)
        );
        require!("releases must be empty after removal", backend.releases(ReleasesRequest::new(&target.uid)).await, Ok(found) if found.is_empty());
        self.check_cluster("uninstall must delete the objects", &[])
            .await
    }

    /// Applies a valid component and returns the backend's revision.
    async fn deliver(
        &self,
        backend: &dyn Backend,
        component: &Component,
    ) -> Result<u64, Violation> {
        let revision = match self.settle(backend, || apply(backend, component)).await {
            Ok(Outcome::Ready { revision }) => revision,
            other => {
                return Err(violation(
                    "a valid component must become ready",
                    &(component.target.revision, other),
                ));
            }
        };
        self.prune(backend, &rollout(&component.target)).await?;
        self.check_cluster(
            "a ready release must have the new values",
            component.values["key"].as_str().as_slice(),
        )
        .await?;
        require!("status must agree with apply", backend.status(ReleaseRequest::new(NAME, &self.placement)).await, Ok(ReleaseState { state, .. }) if state.is_ready_at(revision));
        Ok(revision)
    }

    /// Prunes until nothing is pending.
    async fn prune(&self, backend: &dyn Backend, rollout: &Rollout) -> Result<Pruned, Violation> {
        let started = tokio::time::Instant::now();
        loop {
            match backend.prune(PruneRequest::new(rollout)).await {
                Ok(pruned) if pruned.pending.is_empty() => return Ok(pruned),
                Ok(_) | Err(BackendError::Unavailable { .. })
                    if started.elapsed() < self.timeout =>
                {
                    tokio::time::sleep(POLL).await;
                }
                other => return Err(violation("prune must finish", &other)),
            }
        }
    }

    async fn check_cluster(&self, rule: &'static str, expected: &[&str]) -> Result<(), Violation> {
        let config_map = self.config_maps.get_opt(NAME).await;
        require!(rule, config_map.map(|found| found.and_then(|found| found.data).unwrap_or_default()), Ok(data) if data.keys().eq(expected));
        Ok(())
    }

    /// Repeats a call as the controller does, for at most twice the timeout.
    async fn settle<F: Future<Output = Result<Outcome, BackendError>>>(
        &self,
        backend: &dyn Backend,
        call: impl Fn() -> F,
    ) -> Result<Outcome, BackendError> {
        let started = tokio::time::Instant::now();
        loop {
            let pause = match call().await {
                late if started.elapsed() > self.timeout * 2 => return late,
                Ok(Outcome::Waiting { check_after, .. }) => check_after,
                Err(BackendError::Unavailable { .. }) => POLL,
                settled => return settled,
            };
            let _ = tokio::time::timeout(
                pause,
                backend.changed(ReleaseRequest::new(NAME, &self.placement)),
            )
            .await;
        }
    }

    fn target(&self, revision: u64) -> Target {
        Target {
            package: NAME.to_owned(),
            uid: format!(
                "{:.32}",
                Digest::of(self.placement.namespace.as_bytes()).hex()
            ),
            component: NAME.to_owned(),
            placement: self.placement.clone(),
            revision,
            timeout: self.timeout,
            keep_crds: true,
        }
    }

    fn component(&self, digest: &Digest, revision: u64, key: &str) -> Component {
        Component {
            target: self.target(revision),
            chart: ChartSource::Published(self.chart.clone()),
            chart_digest: digest.clone(),
            values: [("key".to_owned(), key.into())].into_iter().collect(),
            labels: BTreeMap::new(),
            upgrade_crds: UpgradeCrds::Skip,
            adopt: false,
            history: 20,
        }
    }
}

/// The rollout that the controller passes with a revision.
fn rollout(target: &Target) -> Rollout {
    Rollout {
        standalone: false,
        wanted: [target.placement.clone()].into(),
        keep_volumes: true,
        ..Rollout::standalone(target)
    }
}

/// The rollout that the controller passes when the package is removed.
fn removal(target: &Target) -> Rollout {
    Rollout {
        standalone: false,
        removal: true,
        previous: [target.placement.clone()].into(),
        installed: [target.placement.clone()].into(),
        ..Rollout::standalone(target)
    }
}

async fn apply(backend: &dyn Backend, component: &Component) -> Result<Outcome, BackendError> {
    backend
        .apply(ApplyRequest::new(&rollout(&component.target), component))
        .await
}

async fn rollback(
    backend: &dyn Backend,
    target: &Target,
    to: u64,
) -> Result<Outcome, BackendError> {
    backend
        .rollback(RollbackRequest::new(&rollout(target), target, to))
        .await
}

async fn uninstall(backend: &dyn Backend, target: &Target) -> Result<Outcome, BackendError> {
    backend
        .uninstall(UninstallRequest::new(&removal(target), target))
        .await
}
