//! Starting, leading, working and stopping.
//!
//! A signal ends the work in order: no new pass begins, passes under way end at their next stop (an operation that waits
//! is resumed by whoever leads next), leadership is given back, the process ends. Losing leadership ends the process at
//! once, with an error, so that it is started again as a candidate.

use std::sync::atomic::Ordering;
use std::time::Duration;

use kube::api::{Api, ListParams, PartialObjectMeta};
use kube::{Client, Resource};
use kubepkg_api::v1::{Package, PackageRevision, PackageSource};
use kubepkg_api::{ApiGroup, chain};
use tokio::sync::watch;

use crate::controllers::Controllers;
use crate::error::RunError;
use crate::leader::{Candidate, Timing};
use crate::metrics::Metrics;
use crate::options::{Extensions, Options};
use crate::serve::{Pages, serve};
use crate::sources::with_default_cache;

/// How often the API server is asked whether it serves the kinds, until it does.
const UNTIL_SERVED: Duration = Duration::from_secs(2);

/// How long the passes under way may take to come to their next stop when the operator is asked to end.
const GRACE: Duration = Duration::from_secs(25);

/// Runs an operator until a signal ends it.
///
/// # Errors
///
/// [`RunError`]: it could not be set up, or lost its leadership.
pub async fn run(options: &Options) -> Result<(), RunError> {
    run_with(options, &Extensions::default()).await
}

pub(crate) async fn run_with(options: &Options, extensions: &Extensions) -> Result<(), RunError> {
    kubepkg_source::init_crypto();
    let flags = &with_default_cache(&options.flags);
    let mut pages = Pages::default();
    if let Some(prefix) = &extensions.distribution.metrics_prefix {
        let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
        if !prefix.starts_with(|c: char| c.is_ascii_alphabetic()) || !prefix.chars().all(is_word) {
            return Err(RunError::MetricsPrefix(prefix.clone()));
        }
        pages.metrics = Metrics::with_prefix(prefix).into();
    }
    let config = kubepkg_connect::config(extensions.flags.kubeconfig.as_deref(), None)
        .await
        .map_err(|error| RunError::NoCluster(Box::new(kube::Error::InferKubeconfig(error))))?;
    let unobserved =
        kubepkg_connect::client(config).map_err(|error| RunError::Client(Box::new(error)))?;
    // Renewals of the Lease must not hide that the controllers' requests time out.
    let client = pages.metrics.health.observe(unobserved.clone());
    let controllers = Controllers::new(&client, flags, options, extensions, &pages.metrics)?;
    publish(options, &pages).await?;
    let (stop, stopped) = watch::channel(false);
    tokio::spawn(async move {
        ended_by_signal().await;
        tracing::info!("shutting down");
        stop.send_replace(true);
    });
    tracing::info!(
        version = options.version,
        group = %flags.api_group,
        backend = flags.backend,
        "started"
    );
    if !until(&stopped, served(&client, options)).await {
        return Ok(());
    }
    pages.ready.store(true, Ordering::Relaxed);
    if !flags.leader_elect {
        pages.metrics.leads(true);
        return work(controllers, stopped).await;
    }
    let mut candidate = Candidate::new(
        unobserved,
        &flags.leader_elect_namespace,
        &format!("{}.{}", options.name, flags.api_group),
        &identity(),
        Timing::default(),
    );
    if !until(&stopped, candidate.lead()).await {
        return Ok(());
    }
    tracing::info!("leading");
    pages.metrics.leads(true);
    tokio::select! {
        result = work(controllers, stopped) => result?,
        () = candidate.hold() => return Err(RunError::LeadershipLost),
    }
    candidate.release().await;
    Ok(())
}

/// Runs the controllers until a stop is asked for, and the passes under way for a while longer.
async fn work(controllers: Controllers, stopped: watch::Receiver<bool>) -> Result<(), RunError> {
    let running = controllers.run(wait(stopped.clone()));
    let overtime = async {
        wait(stopped).await;
        tokio::time::sleep(GRACE).await;
    };
    tokio::select! {
        result = running => result?,
        () = overtime => tracing::warn!("abandoning the reconciles in progress; the next leader resumes them"),
    }
    Ok(())
}

/// Does `what`, unless a stop comes first; says whether it was done.
async fn until(stopped: &watch::Receiver<bool>, what: impl Future<Output = ()>) -> bool {
    tokio::select! {
        () = what => true,
        () = wait(stopped.clone()) => false,
    }
}

async fn wait(mut stopped: watch::Receiver<bool>) {
    // The sender lives as long as the process; should it not, there is nothing more to wait for.
    let _ = stopped.wait_for(|asked| *asked).await;
}

async fn publish(options: &Options, pages: &Pages) -> Result<(), RunError> {
    let mut served = None;
    let flags = &options.flags;
    for (what, bind) in [
        ("metrics", flags.metrics_bind_address),
        ("health", flags.health_probe_bind_address),
    ] {
        let Some(address) = bind.0.filter(|address| served != Some(*address)) else {
            continue;
        };
        serve(pages.clone(), address)
            .await
            .map_err(|source| RunError::Serve {
                what,
                address,
                source,
            })?;
        served = Some(address);
    }
    Ok(())
}

/// Waits until the API server serves the kinds and lets this operator read them.
async fn served(client: &Client, options: &Options) {
    let group = &options.flags.api_group;
    let mut told = String::new();
    loop {
        let why = match readable(client, group).await {
            Ok(()) => return,
            Err(kube::Error::Api(status)) if status.is_not_found() => format!(
                "the cluster does not serve {}; install the CRDs: {} crds --api-group {group} | kubectl apply --server-side -f -",
                group.api_version(),
                options.name,
            ),
            Err(error) => format!("failed to list the custom resources: {}", chain(&error)),
        };
        if why != told {
            tracing::warn!("not ready: {why}");
            told = why;
        }
        tokio::time::sleep(UNTIL_SERVED).await;
    }
}

/// Reads one object of each kind that the controllers watch or list.
async fn readable(client: &Client, group: &ApiGroup) -> Result<(), kube::Error> {
    async fn one<K>(client: &Client, group: &ApiGroup) -> Result<(), kube::Error>
    where
        K: Resource<DynamicType = ApiGroup> + Clone + std::fmt::Debug,
    {
        let api = Api::<PartialObjectMeta<K>>::all_with(client.clone(), group);
        let one = ListParams::default().limit(1);
        api.list(&one).await.map(drop)
    }
    one::<Package>(client, group).await?;
    one::<PackageSource>(client, group).await?;
    one::<PackageRevision>(client, group).await
}

/// The name of this replica: its Pod's where there is one, and something no other process has.
fn identity() -> String {
    let host = std::env::var("HOSTNAME").unwrap_or_else(|_| "kubepkg".to_owned());
    let unique = jiff::Timestamp::now().as_nanosecond();
    format!("{host}_{}_{unique}", std::process::id())
}

async fn ended_by_signal() {
    use tokio::signal::unix::{SignalKind, signal};
    let Ok(mut terminate) = signal(SignalKind::terminate()) else {
        let _ = tokio::signal::ctrl_c().await;
        return;
    };
    tokio::select! {
        _ = tokio::signal::ctrl_c() => {}
        _ = terminate.recv() => {}
    }
}
