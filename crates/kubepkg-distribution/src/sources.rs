//! How the operator fetches charts and indexes: cache, mirror, certificates and registry logins.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client};
use kubepkg_source::{
    Charts, Credential, CredentialError, CredentialSource, DockerConfig, SourceOptions,
};
use tokio::runtime::Handle;

use crate::error::SetupError;
use crate::flags::Flags;
use crate::options::Extensions;
use crate::platform_flags::SecretName;

/// The client that all controllers share. It has a cache only if the flags name a directory.
pub(crate) fn charts(
    client: &Client,
    flags: &Flags,
    extensions: &Extensions,
) -> Result<Arc<Charts>, SetupError> {
    let platform = &extensions.flags;
    let mut options = SourceOptions::default();
    options.cache_dir.clone_from(&flags.cache_dir);
    options.mirror.clone_from(&platform.mirror);
    options.plain_http = flags.plain_http;
    // Waiting would hold a worker; the controllers requeue instead.
    options.limits.retry.longest_retry_after = Duration::ZERO;
    options.limits.retry.attempts = 2;
    if let Some(path) = &platform.ca_file {
        options.tls.authorities = std::fs::read(path)
            .map_err(|error| format!("--ca-file {}: {error}", path.display()))?;
    }
    for secret in &platform.registry_secret {
        options.credentials.push(Arc::new(PullSecret {
            client: client.clone(),
            secret: secret.clone(),
            runtime: Handle::try_current()?,
            missing: AtomicBool::new(false),
        }));
    }
    let directory = |name: &str| std::env::var_os(name).map(PathBuf::from);
    let docker = match &flags.registry_config {
        Some(file) => Some(DockerConfig::at(file)),
        None => DockerConfig::usual(
            directory("DOCKER_CONFIG").as_deref(),
            directory("HOME").as_deref(),
        ),
    };
    if let Some(docker) = docker {
        options.credentials.push(Arc::new(docker));
    }
    options
        .credentials
        .extend_from_slice(&extensions.distribution.credentials);
    Ok(Arc::new(Charts::new(options)?))
}

/// The flags with the default cache directory, if none is given and that one can be created.
pub(crate) fn with_default_cache(flags: &Flags) -> Flags {
    let cache_dir = flags.cache_dir.clone().or_else(|| {
        let path = std::env::temp_dir().join("kubepkg");
        if let Err(error) = std::fs::create_dir_all(&path) {
            tracing::warn!(path = %path.display(), %error, "running without a cache; set --cache-dir");
            return None;
        }
        Some(path)
    });
    Flags {
        cache_dir,
        ..flags.clone()
    }
}

/// A `kubernetes.io/dockerconfigjson` Secret. It is read for every fetch, so rotation needs no restart.
struct PullSecret {
    client: Client,
    secret: SecretName,
    runtime: Handle,
    missing: AtomicBool,
}

impl CredentialSource for PullSecret {
    fn credential(&self, host: &str, path: &str) -> Result<Option<Credential>, CredentialError> {
        let SecretName { namespace, name } = &self.secret;
        let shown = format!("Secret {namespace}/{name}");
        let secrets = Api::<Secret>::namespaced(self.client.clone(), namespace);
        let secret = self
            .runtime
            .block_on(secrets.get_opt(name))
            .map_err(|error| CredentialError::Read {
                path: shown.clone().into(),
                source: std::io::Error::new(std::io::ErrorKind::Interrupted, error),
            })?;
        let config = secret.and_then(|secret| secret.data?.remove(".dockerconfigjson"));
        let was_missing = self.missing.swap(config.is_none(), Ordering::Relaxed);
        let Some(config) = config else {
            if !was_missing {
                tracing::warn!(
                    "skipping {shown}: it does not exist or has no .dockerconfigjson key"
                );
            }
            return Ok(None);
        };
        DockerConfig::from_bytes(&shown, &config.0)?.credential(host, path)
    }

    fn requires_tls(&self) -> bool {
        true
    }
}
