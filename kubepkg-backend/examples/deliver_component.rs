//! Installs one chart with the Helm backend, on an in-memory API server.
#![expect(clippy::print_stdout, reason = "an example prints its result")]

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kubepkg_api::ChartRef;
use kubepkg_backend::v2::{ApplyRequest, Backend, PrepareRequest, ReleaseRequest};
use kubepkg_backend::{
    ChartSource, Component, HelmBackend, HelmBackendOptions, Outcome, Placement, Rollout, Target,
    UpgradeCrds,
};
use kubepkg_sandbox::{ApiOptions, ApiServer, ChartServer};
use kubepkg_source::{Charts, SourceOptions};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    kubepkg_source::init_crypto();
    let registry = ChartServer::builder().start()?;
    let files = [
        (
            "Chart.yaml",
            "apiVersion: v2\nname: hello\nversion: 1.0.0\n",
        ),
        (
            "templates/settings.yaml",
            "{apiVersion: v1, kind: ConfigMap, metadata: {name: hello}}",
        ),
    ];
    registry.add_chart("hello", "1.0.0", files)?;
    let cluster = ApiServer::new(&ApiOptions::default());

    let charts = Arc::new(Charts::new(SourceOptions::default())?);
    let backend = HelmBackend::new(cluster.client(), charts, HelmBackendOptions::default());
    let chart = ChartSource::Published(ChartRef {
        repository: registry.registry_url(),
        name: "hello".into(),
        version: "1.0.0".into(),
        ..ChartRef::default()
    });
    let component = Component {
        target: Target {
            package: "hello".into(),
            uid: "example".into(),
            component: "hello".into(),
            placement: Placement {
                namespace: "demo".into(),
                release: "hello".into(),
            },
            revision: 1,
            timeout: Duration::from_mins(1),
            keep_crds: true,
        },
        chart_digest: backend.prepare(PrepareRequest::new(&chart)).await?,
        chart,
        values: serde_json::Map::new(),
        labels: BTreeMap::new(),
        upgrade_crds: UpgradeCrds::Skip,
        adopt: false,
        history: 10,
    };
    let rollout = Rollout::standalone(&component.target);
    while let Outcome::Waiting {
        message,
        check_after,
    } = backend
        .apply(ApplyRequest::new(&rollout, &component))
        .await?
    {
        println!("{message}");
        tokio::time::sleep(check_after).await;
    }
    println!(
        "{}",
        backend
            .status(ReleaseRequest::new("hello", &component.target.placement))
            .await?
            .state
            .message
    );
    Ok(())
}
