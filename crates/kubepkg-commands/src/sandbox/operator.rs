//! The operator of a sandbox: the same controllers as in the operator's binary, without leader election and metrics.

use std::time::Duration;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{Patch, PatchParams};
use kube::{Api, Client, ResourceExt as _};
use kubepkg_api::{ApiGroup, crd};
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};

use super::failure::SandboxFailure;
use crate::extensions::Extensions;
use crate::out::{Color, Out};

/// How long the passes under way may take to come to their next stop; a download may be part of one.
const GRACE: Duration = Duration::from_secs(1);

/// A running operator. It ends when dropped.
#[derive(Debug)]
pub(super) struct Operator {
    stop: watch::Sender<bool>,
    task: JoinHandle<()>,
}

impl Operator {
    /// Installs the kinds and sets the controller to work.
    pub(super) async fn start(
        client: Client,
        group: &ApiGroup,
        extensions: &Extensions,
    ) -> Result<Self, SandboxFailure> {
        install_kinds(&client, group).await?;
        let operator = kubepkg_distribution::Operator::from(extensions.distribution.clone())
            .group(group.clone())
            .arguments(["--drafts"]);
        let (stop, mut stopped) = watch::channel(false);
        let asked = async move {
            // A sender that is gone asks for the end, too.
            let _ = stopped.wait_for(|stop| *stop).await;
        };
        tracing::info!(%group, "starting the sandbox operator");
        let task = tokio::spawn(async move {
            if let Err(error) = operator.run_on(client, asked).await {
                let text = format!(
                    "the sandbox operator stopped: {}",
                    kubepkg_api::chain(&error)
                );
                Out::process(Color::Auto).warning(&text);
            }
        });
        Ok(Self { stop, task })
    }

    /// Ends it after the step it is at, or in the middle of one that takes too long: it may be killed anywhere.
    pub(super) async fn end(mut self) {
        self.stop.send_replace(true);
        // A task that panicked has nothing left to end.
        if tokio::time::timeout(GRACE, &mut self.task).await.is_err() {
            self.task.abort();
        }
    }
}

/// Applies the CustomResourceDefinitions of all kinds, at a time; the sandbox serves them at once.
async fn install_kinds(client: &Client, group: &ApiGroup) -> Result<(), SandboxFailure> {
    let api: Api<CustomResourceDefinition> = Api::all(client.clone());
    let params = PatchParams::apply("kubepkg").force();
    let mut installing = JoinSet::new();
    for definition in crd::crds(group)
        .into_iter()
        .chain(kubepkg_api::draft::crds(group))
    {
        let (api, params) = (api.clone(), params.clone());
        installing.spawn(async move {
            let kind = definition.name_any();
            let wanted = Patch::Apply(&definition);
            // What the server makes of it is of no interest.
            match api.patch_metadata(&kind, &params, &wanted).await {
                Ok(_) => Ok(()),
                Err(source) => Err(SandboxFailure::Kinds {
                    kind,
                    source: Box::new(source),
                }),
            }
        });
    }
    while let Some(installed) = installing.join_next().await {
        installed.map_err(SandboxFailure::Interrupted)??;
    }
    Ok(())
}
