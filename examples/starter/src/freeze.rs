//! A gate: while the ConfigMap `freeze` exists, no installed package changes.

use std::time::Duration;

use async_trait::async_trait;
use k8s_openapi::api::core::v1::ConfigMap;
use kubepkg_distribution::{Denial, Gate, GateRequest};

#[derive(clap::Args)]
pub(crate) struct Flags {
    /// Namespace of the ConfigMap `freeze`, which holds back all changes
    #[arg(long, value_name = "NAMESPACE", default_value = "default")]
    freeze_namespace: String,
}

pub(crate) struct Freeze {
    client: kube::Client,
    namespace: String,
}

impl Freeze {
    pub(crate) fn new(client: kube::Client, flags: Flags) -> Self {
        Self {
            client,
            namespace: flags.freeze_namespace,
        }
    }
}

#[async_trait]
impl Gate for Freeze {
    async fn check(&self, request: GateRequest<'_>) -> Result<(), Denial> {
        if request.running.is_none() {
            return Ok(());
        }
        let Self { client, namespace } = self;
        let config_maps = kube::Api::<ConfigMap>::namespaced(client.clone(), namespace);
        let message = match config_maps.get_metadata_opt("freeze").await {
            Ok(None) => return Ok(()),
            Ok(Some(_)) => format!("changes are frozen; delete ConfigMap {namespace}/freeze"),
            Err(error) => format!("cannot tell whether changes are frozen: {error}"),
        };
        Err(Denial::new(message).retry_after(Duration::from_secs(5)))
    }
}
