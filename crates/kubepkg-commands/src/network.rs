//! How registries and repositories are reached: certificates, and where logins and repositories are kept.

mod error;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use kubepkg_charts::Repositories;
use kubepkg_distribution::Distribution;
use kubepkg_source::{Charts, DockerConfig, SourceOptions, native_helper};

pub use error::ChartError;

/// Options of everything that asks a server.
#[derive(Debug, Default, Args)]
pub(crate) struct Network {
    /// Trust the certificate authorities in this PEM file, in addition to the system's
    #[arg(long, global = true, value_name = "FILE")]
    ca_file: Option<PathBuf>,
    /// Client certificate, with --key-file
    #[arg(long, global = true, value_name = "FILE", requires = "key_file")]
    cert_file: Option<PathBuf>,
    /// Key of the client certificate
    #[arg(long, global = true, value_name = "FILE", requires = "cert_file")]
    key_file: Option<PathBuf>,
    /// Skip TLS certificate verification (insecure)
    #[arg(long, global = true)]
    insecure_skip_tls_verify: bool,
    /// Use plain HTTP for registries, and allow stored logins to be sent without TLS
    #[arg(long, global = true)]
    plain_http: bool,
    /// Docker config file with registry logins
    #[arg(long, global = true, value_name = "FILE", env = "HELM_REGISTRY_CONFIG")]
    registry_config: Option<PathBuf>,
    /// Helm's repositories.yaml
    #[arg(
        long,
        global = true,
        value_name = "FILE",
        env = "HELM_REPOSITORY_CONFIG"
    )]
    repository_config: Option<PathBuf>,
}

impl Network {
    pub(crate) fn charts(&self, distribution: &Distribution) -> Result<Charts, ChartError> {
        Ok(Charts::new(
            self.options(distribution).map_err(|error| *error)?,
        )?)
    }

    /// The error is boxed so that `?` converts it to a `CliError`.
    pub(crate) fn options(
        &self,
        distribution: &Distribution,
    ) -> Result<SourceOptions, Box<ChartError>> {
        let mut options = SourceOptions::default();
        options.plain_http = self.plain_http;
        options.tls.insecure = self.insecure_skip_tls_verify;
        if let Some(path) = &self.ca_file {
            options.tls.authorities = read(path)?;
        }
        if let (Some(certificate), Some(key)) = (&self.cert_file, &self.key_file) {
            let mut identity = read(certificate)?;
            identity.push(b'\n');
            identity.extend(read(key)?);
            options.tls.identity = Some(identity);
        }
        // Without a home directory there are no logins to read.
        if let Ok(logins) = self.login_config() {
            options.credentials.push(Arc::new(logins));
        }
        let docker = variable("DOCKER_CONFIG");
        let usual = DockerConfig::usual(docker.as_deref(), variable("HOME").as_deref());
        if let Some(usual) = usual {
            options
                .credentials
                .push(Arc::new(usual.or_native(native())));
        }
        options.credentials.push(Arc::new(self.repositories()?));
        options
            .credentials
            .extend_from_slice(&distribution.credentials);
        Ok(options)
    }

    /// The file that logins go to: the one that Helm uses. While it says nothing of logins, the key chain of the desktop
    /// has them, as with Helm.
    pub(crate) fn login_config(&self) -> Result<DockerConfig, ChartError> {
        let path = self.registry_config.clone();
        let path = path.or_else(|| helm_config().map(|folder| folder.join("registry/config.json")));
        let config = DockerConfig::if_there(path.ok_or(ChartError::NoHome)?);
        Ok(config.or_native(native()))
    }

    pub(crate) fn repositories(&self) -> Result<Repositories, ChartError> {
        let path = self.repository_config.clone();
        let path = path.or_else(|| helm_config().map(|folder| folder.join("repositories.yaml")));
        match path {
            Some(path) => Ok(Repositories::load(&path)?),
            None => Ok(Repositories::default()),
        }
    }
}

pub(crate) fn read(path: &Path) -> Result<Vec<u8>, ChartError> {
    std::fs::read(path).map_err(ChartError::file(path))
}

fn native() -> Option<String> {
    native_helper(std::env::var_os("PATH").as_deref())
}

fn variable(name: &str) -> Option<PathBuf> {
    std::env::var_os(name)
        .filter(|value| !value.is_empty())
        .map(PathBuf::from)
}

/// The folder of Helm's own configuration.
fn helm_config() -> Option<PathBuf> {
    variable("HELM_CONFIG_HOME")
        .or_else(|| variable("XDG_CONFIG_HOME").map(|folder| folder.join("helm")))
        .or_else(|| variable("HOME").map(|home| home.join(".config/helm")))
}
