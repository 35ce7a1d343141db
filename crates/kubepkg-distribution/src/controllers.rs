//! Assembles the controllers and runs them, each as a task of its own.

use std::pin::Pin;
use std::sync::Arc;

use kube::Client;
use kubepkg_controller::package::{self, Selections, Settings};
use kubepkg_controller::repository;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::backends::BackendContext;
use crate::error::RunError;
use crate::flags::{Flags, positive};
use crate::metrics::Metrics;
use crate::options::{Extensions, Options};
use crate::{sources, startup};

type Task = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Controllers that are set up but have not touched the cluster.
pub(crate) struct Controllers {
    /// Run until they are stopped.
    loops: Vec<Task>,
    /// Run once, and may be abandoned.
    jobs: Vec<Task>,
    stop: watch::Sender<()>,
}

impl Controllers {
    pub(crate) fn new(
        client: &Client,
        flags: &Flags,
        options: &Options,
        extensions: &Extensions,
        metrics: &Arc<Metrics>,
    ) -> Result<Self, RunError> {
        let (group, platform) = (&flags.api_group, &extensions.flags);
        let charts = sources::charts(client, flags, extensions).map_err(RunError::Sources)?;
        let shared = BackendContext {
            client: client.clone(),
            flags,
            charts: Arc::clone(&charts),
            platform,
            matches: &extensions.matches,
        };
        let backend = options.backends.create(&flags.backend, &shared)?;
        let profile = platform.profile(&*backend, options.version);
        let settings = Settings {
            retry_backoff: positive("retry-backoff", flags.retry_backoff)?,
            retry_backoff_max: positive("retry-backoff-max", flags.retry_backoff_max)?,
            recheck: positive("recheck-interval", flags.recheck_interval)?,
            ..Settings::new(backend.capabilities())
        };
        let stop = watch::Sender::new(());
        let stopped = || {
            let mut stopped = stop.subscribe();
            async move { stopped.changed().await.unwrap_or_default() }
        };
        let (selections, loader) = (Selections::default(), extensions.loader(charts.remote()));
        let mut packages = package::Context::with_backend(
            client.clone(),
            group.clone(),
            backend,
            settings,
            metrics.clone(),
        )
        .with_platform(platform.settings())
        .with_selections(selections.clone());
        for gate in &extensions.distribution.gates {
            packages = packages.with_gate(gate(&shared).map_err(RunError::Gate)?);
        }
        let repositories =
            repository::Context::new(client.clone(), group.clone(), loader, selections)
                .with_observer(metrics.clone());
        let loops: Vec<Option<Task>> = vec![
            Some(Box::pin(package::run(
                Arc::new(packages),
                flags.package_workers,
                stopped(),
            ))),
            Some(Box::pin(repository::run(repositories, stopped()))),
            #[cfg(feature = "hub")]
            Some(Box::pin(
                kubepkg_controller::hub::Hub::new(client.clone(), group.clone())
                    .telemetry(metrics.clone())
                    .run(stopped()),
            )),
            #[cfg(feature = "drafts")]
            platform.drafts.then(|| -> Task {
                let functions = extensions.distribution.functions.clone();
                let functions = functions.with_mappings(&platform.draft_function);
                Box::pin(drafts(client.clone(), group.clone(), functions, stopped()))
            }),
        ];
        let loops = loops.into_iter().flatten().collect();
        let mut jobs: Vec<Task> = vec![Box::pin(startup::migrate_storage(
            client.clone(),
            group.clone(),
        ))];
        jobs.push(Box::pin(startup::publish_profile(
            client.clone(),
            group.clone(),
            profile,
        )));
        for (name, spec) in extensions.default_repositories() {
            jobs.push(Box::pin(startup::apply_repository(
                client.clone(),
                group.clone(),
                name,
                spec,
            )));
        }
        Ok(Self { loops, jobs, stop })
    }

    /// Runs until `shutdown` resolves and the reconciles in progress have finished. Dropping this aborts them.
    pub(crate) async fn run(self, shutdown: impl Future<Output = ()>) -> Result<(), RunError> {
        let _jobs = JoinSet::from_iter(self.jobs);
        let mut loops = JoinSet::from_iter(self.loops);
        tokio::select! {
            () = shutdown => drop(self.stop),
            _ = loops.join_next() => return Err(RunError::ControllerStopped),
        }
        while loops.join_next().await.is_some() {}
        Ok(())
    }
}

#[cfg(feature = "drafts")]
async fn drafts(
    client: Client,
    group: kubepkg_api::ApiGroup,
    functions: kubepkg_draft::Functions,
    shutdown: impl Future<Output = ()>,
) {
    tokio::pin!(shutdown);
    tokio::select! {
        () = startup::install_draft_crds(&client, &group) => {}
        () = &mut shutdown => return,
    }
    kubepkg_controller::draft::Drafts::new(client, group)
        .functions(functions)
        .run(shutdown)
        .await;
}
