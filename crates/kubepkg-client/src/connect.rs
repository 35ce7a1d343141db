//! Opens a cluster and its repositories with the usual settings, for programs that have none of their own.

use kubepkg_api::ApiGroup;
use kubepkg_repo::{Admission, Loader, Transports};
use kubepkg_source::{DockerConfig, Remote, SourceOptions};

use crate::cluster::Cluster;
use crate::error::ClientError;
use crate::install::Installer;
use crate::repositories::Repositories;

fn unusable(error: impl std::error::Error + Send + Sync + 'static) -> ClientError {
    ClientError::Connect(Box::new(error))
}

impl Cluster {
    /// Opens the cluster of `KUBECONFIG`, of `~/.kube/config`, or of the pod's service account.
    ///
    /// # Errors
    /// [`ClientError::Connect`], or as [`Cluster::open`].
    pub async fn connect(group: ApiGroup) -> Result<Self, ClientError> {
        kubepkg_source::init_crypto();
        let config = kubepkg_connect::config(None, None)
            .await
            .map_err(unusable)?;
        Self::open(kubepkg_connect::client(config).map_err(unusable)?, group).await
    }
}

impl Installer {
    /// Reads the cluster and fetches its repositories, with the logins of the user's Docker config.
    /// For other transports, policies or logins, use [`Repositories::fetch`] and [`Installer::new`].
    ///
    /// # Errors
    /// [`ClientError::Connect`] or [`ClientError::Request`].
    pub async fn open(cluster: &Cluster) -> Result<Self, ClientError> {
        let directory = |name: &str| std::env::var_os(name).map(std::path::PathBuf::from);
        let docker = DockerConfig::usual(
            directory("DOCKER_CONFIG").as_deref(),
            directory("HOME").as_deref(),
        );
        let mut options = SourceOptions::default();
        if let Some(docker) = docker {
            options.credentials.push(std::sync::Arc::new(docker));
        }
        let remote = Remote::new(options).map_err(unusable)?;
        let loader = Loader::new(remote, Transports::default(), Admission::default());
        Self::new(
            cluster,
            Repositories::fetch(cluster, &loader, Vec::new()).await?,
        )
        .await
    }
}
