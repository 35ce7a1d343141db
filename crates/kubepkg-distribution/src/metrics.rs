//! The operator's metrics.

use std::sync::{Arc, Mutex};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::ResourceExt;
use kubepkg_api::v1::{Package, PackageSetStatus, RepositoryStatus};
use kubepkg_api::{Phase, condition, keys};
use kubepkg_controller::package::{Error, Revision, Telemetry};
use kubepkg_controller::{hub, repository};
use prometheus_client::encoding::{EncodeLabelSet, prometheus_text, text};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::{Metric, Registry};

use crate::health::Health;

const OUTCOMES: [&str; 3] = ["applied", "failed", "rolled_back"];

/// The metrics and where they are registered.
pub struct Metrics {
    registry: Registry,
    ready: Gauges,
    healthy: Gauges,
    info: Family<InfoLabels, Gauge>,
    revisions: Family<OutcomeLabels, Counter>,
    errors: Family<ControllerLabel, Counter>,
    repository_ready: Gauges,
    index_generated: Gauges,
    index_expiry: Gauges,
    root_expiry: Gauges,
    cluster_reachable: Gauges,
    set_clusters: Gauges,
    set_paused: Gauges,
    leader: Gauge,
    pub(crate) health: Arc<Health>,
    /// The info series of every package, to be dropped when its labels change.
    shown: Mutex<std::collections::BTreeMap<String, InfoLabels>>,
}

type Gauges = Family<Vec<(&'static str, String)>, Gauge>;

/// Sets a series, or removes it when there is no value.
fn set(gauges: &Gauges, labels: &[(&'static str, &str)], value: Option<impl Into<i64>>) {
    let labels = labels
        .iter()
        .map(|&(name, value)| (name, value.to_owned()))
        .collect();
    if let Some(value) = value {
        gauges.get_or_create(&labels).set(value.into());
    } else {
        gauges.remove(&labels);
    }
}

#[derive(Clone, Debug, Hash, PartialEq, Eq, EncodeLabelSet)]
struct InfoLabels {
    package: String,
    version: String,
    revision: i64,
}

#[derive(Clone, Debug, Hash, PartialEq, Eq, EncodeLabelSet)]
struct OutcomeLabels {
    package: String,
    outcome: &'static str,
}

#[derive(Clone, Debug, Hash, PartialEq, Eq, EncodeLabelSet)]
struct ControllerLabel {
    controller: &'static str,
}

fn register<M: Metric + Clone + Default>(registry: &mut Registry, name: &str, help: &str) -> M {
    let metric = M::default();
    registry.register(name, help, metric.clone());
    metric
}

impl Default for Metrics {
    fn default() -> Self {
        Self::with_prefix("kubepkg")
    }
}

impl Metrics {
    pub(crate) fn with_prefix(prefix: &str) -> Self {
        let mut registry = Registry::with_prefix(prefix);
        let all = &mut registry;
        Self {
            ready: register(all, "package_ready", "1 when the package is ready"),
            healthy: register(
                all,
                "package_healthy",
                "1 when all workloads of the package have their pods",
            ),
            info: register(
                all,
                "package_info",
                "The version and revision a package runs",
            ),
            revisions: register(
                all,
                "revisions",
                "Revisions by outcome: applied, failed, rolled_back",
            ),
            errors: register(all, "reconcile_errors", "Failed reconciles by controller"),
            repository_ready: register(
                all,
                "repository_ready",
                "1 when the index is loaded and accepted",
            ),
            index_generated: register(
                all,
                "repository_index_generated_timestamp_seconds",
                "When the accepted index was built",
            ),
            index_expiry: register(
                all,
                "repository_index_expiry_timestamp_seconds",
                "When the accepted index expires",
            ),
            root_expiry: register(
                all,
                "repository_root_expiry_timestamp_seconds",
                "When the accepted root of trust expires",
            ),
            cluster_reachable: register(all, "cluster_reachable", "1 when the member is reachable"),
            set_clusters: register(all, "packageset_clusters", "Clusters of a set by state"),
            set_paused: register(all, "packageset_paused", "1 when the rollout is paused"),
            leader: register(all, "leader", "1 on the leading replica"),
            health: Arc::default(),
            shown: Mutex::default(),
            registry,
        }
    }
}

fn outcomes(package: &str) -> [OutcomeLabels; 3] {
    OUTCOMES.map(|outcome| OutcomeLabels {
        package: package.to_owned(),
        outcome,
    })
}

impl Metrics {
    /// The metrics as text, in the OpenMetrics format.
    ///
    /// # Errors
    ///
    /// The text could not be written.
    pub fn text(&self) -> Result<String, std::fmt::Error> {
        let mut out = String::new();
        text::encode(&mut out, &self.registry)?;
        Ok(out)
    }

    pub(crate) fn prometheus_text(&self) -> Result<String, std::fmt::Error> {
        let mut out = String::new();
        prometheus_text::encode(&mut out, &self.registry)?;
        Ok(out)
    }

    /// Says whether this replica is the one that works.
    pub fn leads(&self, leads: bool) {
        self.leader.set(i64::from(leads));
    }

    fn count_error(&self, controller: &'static str) {
        self.errors
            .get_or_create(&ControllerLabel { controller })
            .inc();
    }

    fn show(&self, package: &str, labels: Option<InfoLabels>) {
        let Ok(mut shown) = self.shown.lock() else {
            return;
        };
        if shown.get(package) == labels.as_ref() {
            return;
        }
        if let Some(old) = shown.remove(package) {
            self.info.remove(&old);
        }
        if let Some(new) = labels {
            self.info.get_or_create(&new).set(1);
            shown.insert(package.to_owned(), new);
        }
    }
}

impl Telemetry for Metrics {
    fn started(&self, package: &str) {
        self.health.started(package);
    }

    fn finished(&self, package: &str) {
        self.health.finished(package);
    }

    fn revision(&self, package: &str, revision: &Revision) {
        let outcome = match (revision.phase, revision.restored_from) {
            (Phase::Applied, None) => "applied",
            (Phase::Applied, Some(_)) => "rolled_back",
            (Phase::Failed, _) => "failed",
            _ => return,
        };
        self.revisions
            .get_or_create(&OutcomeLabels {
                package: package.to_owned(),
                outcome,
            })
            .inc();
    }

    fn reported(&self, package: &Package) {
        let name = package.name_any();
        let Some(status) = &package.status else {
            return;
        };
        // `increase()` sees a first failure only if the counter was exported at zero.
        for labels in outcomes(&name) {
            self.revisions.get_or_create(&labels).inc_by(0);
        }
        let ready = condition::is_true(&status.conditions, keys::READY);
        set(&self.ready, &[("package", &name)], Some(ready));
        let health = condition::find(&status.conditions, keys::HEALTHY)
            .filter(|found| found.status != "Unknown");
        set(
            &self.healthy,
            &[("package", &name)],
            health.map(|found| found.status == "True"),
        );
        let labels = InfoLabels {
            package: name.clone(),
            version: status.version.clone(),
            revision: status.current_revision,
        };
        self.show(&name, (status.current_revision > 0).then_some(labels));
    }

    fn removed(&self, package: &str) {
        set(&self.ready, &[("package", package)], None::<bool>);
        set(&self.healthy, &[("package", package)], None::<bool>);
        self.show(package, None);
        for labels in outcomes(package) {
            self.revisions.remove(&labels);
        }
    }

    fn reconcile_error(&self, _: &str, _: &Error) {
        self.count_error("kubepkg-package");
    }
}

impl repository::Observer for Metrics {
    fn reconcile_error(&self) {
        self.count_error("kubepkg-repository");
    }

    fn refreshed(&self, name: &str, status: &RepositoryStatus) {
        let labels = [("repository", name)];
        set(
            &self.repository_ready,
            &labels,
            Some(condition::is_true(&status.conditions, keys::READY)),
        );
        for (gauges, time) in [
            (&self.index_generated, &status.index_generated),
            (&self.index_expiry, &status.index_expires),
            (&self.root_expiry, &status.root_expires),
        ] {
            set(
                gauges,
                &labels,
                time.as_ref().map(|Time(time)| time.as_second()),
            );
        }
    }

    fn removed(&self, name: &str) {
        for gauges in [
            &self.repository_ready,
            &self.index_generated,
            &self.index_expiry,
            &self.root_expiry,
        ] {
            set(gauges, &[("repository", name)], None::<i64>);
        }
    }
}

impl hub::Telemetry for Metrics {
    fn cluster(&self, name: &str, reachable: Option<bool>) {
        set(&self.cluster_reachable, &[("cluster", name)], reachable);
    }

    fn set_status(&self, name: &str, status: Option<&PackageSetStatus>) {
        let selected = status.and_then(|status| status.clusters.len().try_into().ok());
        for (state, count) in [
            ("selected", selected),
            ("updated", status.map(|status| status.updated_clusters)),
            ("ready", status.map(|status| status.ready_clusters)),
        ] {
            set(
                &self.set_clusters,
                &[("set", name), ("state", state)],
                count,
            );
        }
        let paused =
            status.map(|status| condition::is_true(&status.conditions, keys::ROLLOUT_PAUSED));
        set(&self.set_paused, &[("set", name)], paused);
    }

    fn reconcile_error(&self) {
        self.count_error("kubepkg-hub");
    }
}

#[cfg(test)]
mod tests {
    use kubepkg_api::v1::{PackageSpec, PackageStatus};
    use kubepkg_api::{ApiGroup, Kind};

    use super::*;

    fn package(version: &str, revision: i64) -> Package {
        let mut package = Package::new(&ApiGroup::default(), "web", PackageSpec::default());
        let mut status = PackageStatus::default();
        (status.version, status.current_revision) = (version.to_owned(), revision);
        package.status = Some(status);
        package
    }

    #[test]
    fn counts_the_clusters_of_a_set_until_it_is_removed() {
        let metrics = Metrics::default();
        let mut status = PackageSetStatus::default();
        status.ready_clusters = 2;
        hub::Telemetry::set_status(&metrics, "edge", Some(&status));
        assert!(
            metrics
                .text()
                .unwrap()
                .contains(r#"kubepkg_packageset_clusters{set="edge",state="ready"} 2"#)
        );
        hub::Telemetry::set_status(&metrics, "edge", None);
        assert!(!metrics.text().unwrap().contains("edge"));
    }

    #[test]
    fn shows_the_times_that_a_repository_has_until_it_is_removed() {
        let (metrics, mut status) = (Metrics::default(), RepositoryStatus::default());
        status.index_generated = Some(Time("1970-01-02T00:00:00Z".parse().unwrap()));
        repository::Observer::refreshed(&metrics, "main", &status);
        let text = metrics.text().unwrap();
        assert!(text.contains(
            r#"kubepkg_repository_index_generated_timestamp_seconds{repository="main"} 86400"#
        ));
        assert!(!text.contains("expiry_timestamp_seconds{"));
        repository::Observer::removed(&metrics, "main");
        assert!(!metrics.text().unwrap().contains("main"));
    }

    #[test]
    fn shows_one_info_series_a_package() {
        let metrics = Metrics::default();
        metrics.reported(&package("1.0.0", 1));
        metrics.reported(&package("1.1.0", 2));
        let text = metrics.text().unwrap();
        let series = |name: &str| -> Vec<String> {
            text.lines()
                .filter(|l| l.starts_with(name))
                .map(str::to_owned)
                .collect()
        };
        assert_eq!(
            series("kubepkg_package_info{"),
            [r#"kubepkg_package_info{package="web",version="1.1.0",revision="2"} 1"#]
        );
        assert_eq!(
            series("kubepkg_package_ready{"),
            [r#"kubepkg_package_ready{package="web"} 0"#]
        );
        metrics.removed("web");
        assert!(!metrics.text().unwrap().contains(r#"package="web""#));
    }
}
