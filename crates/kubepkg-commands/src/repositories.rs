//! Options that name repositories and the keys to trust, shared by every command that reads an index.

use std::path::PathBuf;

use clap::Args;
use kubepkg_api::v1::{Repository, RepositorySpec};
use kubepkg_api::{Kind as _, PackageName, Trust};
use kubepkg_client::{Installer, Repositories};
use kubepkg_distribution::Distribution;
use kubepkg_repo::{AllowedRegistries, Catalog, Loader, PublicKey, redact_url};
use kubepkg_source::{Remote, SourceOptions};

use crate::cluster::Cluster;
use crate::context::Context;
use crate::error::CliError;
use crate::extensions::Extensions;
use crate::network::Network;

#[derive(Debug, Args)]
pub(crate) struct TrustArgs {
    /// Trust indexes signed by this key (repeatable)
    #[arg(long, value_name = "FILE", conflicts_with = "root_key")]
    public_key: Vec<PathBuf>,
    /// A key of version 1 of the repository's root of trust (repeatable)
    #[arg(long, value_name = "FILE")]
    root_key: Vec<PathBuf>,
    /// Number of root keys that must have signed [default: 1]
    #[arg(long, value_name = "N", requires = "root_key", value_parser = clap::value_parser!(i32).range(1..))]
    root_threshold: Option<i32>,
    /// Accept an index without verifying a signature (insecure)
    #[arg(long, conflicts_with_all = ["public_key", "root_key"])]
    allow_unsigned: bool,
}

impl TrustArgs {
    pub(crate) fn is_given(&self) -> bool {
        self.allow_unsigned || !self.public_key.is_empty() || !self.root_key.is_empty()
    }

    /// The spec of a Repository at `url` that trusts these keys.
    pub(crate) fn spec(&self, url: &str) -> Result<RepositorySpec, CliError> {
        let read = |paths: &[PathBuf]| -> Result<Vec<String>, CliError> {
            paths
                .iter()
                .map(|path| Ok(PublicKey::read(path).map_err(CliError::other)?.to_pem()))
                .collect()
        };
        let root_keys = read(&self.root_key)?;
        let mut spec = RepositorySpec::new(url);
        spec.public_keys = read(&self.public_key)?;
        spec.trust = (!root_keys.is_empty()).then_some(Trust {
            root_keys,
            root_threshold: self.root_threshold,
        });
        spec.allow_unsigned = self.allow_unsigned;
        Ok(spec)
    }
}

#[derive(Debug, Default, Args)]
pub(crate) struct PolicyArgs {
    /// Consider only versions whose artifacts are in this registry, like the operator's flag (repeatable)
    #[arg(long, value_name = "HOST[/PATH]")]
    allowed_registry: Vec<String>,
}

impl Context {
    /// The cluster and its repositories, loaded with the transports, policies, logins and defaults of a distribution.
    /// An [`ExtraCommand`](crate::ExtraCommand) plans and installs with it as the built-in commands do.
    ///
    /// # Errors
    /// The cluster cannot be read.
    pub async fn installer(&mut self, distribution: &Distribution) -> Result<Installer, CliError> {
        let (cluster, extensions) = (
            self.cluster().await?,
            Extensions::from(distribution.clone()),
        );
        let remote = remote(Network::default().options(distribution)?)?;
        let repositories = PolicyArgs::default()
            .repositories(remote, &cluster, &extensions)
            .await?;
        let installer = Installer::new(&cluster, repositories).await?;
        self.warn(installer.warnings().to_vec());
        Ok(installer)
    }
}

impl PolicyArgs {
    fn loader(&self, remote: Remote, extensions: &Extensions) -> Loader {
        let admission = extensions
            .admission
            .clone()
            .with(AllowedRegistries::new(&self.allowed_registry));
        Loader::new(remote, extensions.transports.clone(), admission)
    }

    /// Loads the repositories of a cluster.
    pub(crate) async fn repositories(
        &self,
        remote: Remote,
        cluster: &Cluster,
        extensions: &Extensions,
    ) -> Result<Repositories, CliError> {
        let defaults = extensions.default_repositories(cluster.group());
        Ok(Repositories::fetch(cluster, &self.loader(remote, extensions), defaults).await?)
    }
}

#[derive(Debug, Args)]
#[command(group = clap::ArgGroup::new("keys").args(["public_key", "root_key", "allow_unsigned"]).multiple(true).requires("repo"))]
pub(crate) struct RepoArgs {
    /// Use this index or oci:// repository instead of a cluster's repositories (repeatable, highest priority first)
    #[arg(long, value_name = "[NAME=]URL_OR_FILE")]
    repo: Vec<String>,
    #[command(flatten)]
    trust: TrustArgs,
    #[command(flatten)]
    pub(crate) policy: PolicyArgs,
}

impl RepoArgs {
    /// Whether `--repo` was given.
    pub(crate) fn is_offline(&self) -> bool {
        !self.repo.is_empty()
    }

    /// The cluster; `None` with `--repo`, or if there are default repositories and no kubeconfig.
    pub(crate) async fn cluster(
        &self,
        extensions: &Extensions,
        context: &Context,
    ) -> Result<Option<Cluster>, CliError> {
        if self.is_offline() {
            return Ok(None);
        }
        let named = context.connection.kubeconfig.is_some() || context.connection.context.is_some();
        match context.cluster().await {
            Err(CliError::Kubeconfig(_)) if !named && !extensions.repositories.is_empty() => {
                Ok(None)
            }
            cluster => cluster.map(Some),
        }
    }

    /// [`RepoArgs::catalog_with`] a client for these network options.
    pub(crate) async fn catalog(
        &self,
        network: &Network,
        extensions: &Extensions,
        context: &mut Context,
    ) -> Result<Catalog, CliError> {
        self.catalog_with(remote(network.options(extensions)?)?, extensions, context)
            .await
    }

    /// Loads the indexes of `--repo`, or else the cluster's, and prints warnings. At least one must load.
    pub(crate) async fn catalog_with(
        &self,
        remote: Remote,
        extensions: &Extensions,
        context: &mut Context,
    ) -> Result<Catalog, CliError> {
        let Some(cluster) = self.cluster(extensions, context).await? else {
            return self.without_cluster(remote, extensions, context).await;
        };
        let repositories = self
            .policy
            .repositories(remote, &cluster, extensions)
            .await?;
        context.warn(repositories.warnings().to_vec());
        if repositories.catalog().repositories().is_empty() {
            let hint = format!("{} repo add NAME URL --public-key FILE", context.program);
            return Err(CliError::with_hints(
                "the cluster has no usable repository",
                [hint],
            ));
        }
        let catalog = repositories.unshadowed();
        let all = repositories.catalog().repositories();
        if let Some(lower) = all.get(catalog.repositories().len()) {
            let problem = format!(
                "repository {} and those below it are not used while a higher one is unavailable",
                lower.name()
            );
            if catalog.repositories().is_empty() {
                return Err(CliError::with_hints(
                    problem,
                    [format!("{} repo list", context.program)],
                ));
            }
            context.out.warning(&problem);
        }
        Ok(catalog)
    }

    /// Any failure is an error: a missing repository would no longer shadow the others.
    async fn without_cluster(
        &self,
        remote: Remote,
        extensions: &Extensions,
        context: &mut Context,
    ) -> Result<Catalog, CliError> {
        let mut repositories = if self.is_offline() {
            Vec::new()
        } else {
            extensions.default_repositories(&context.group)
        };
        for (position, argument) in (1..).zip(&self.repo) {
            let (name, url) = match argument.split_once('=') {
                Some((name, url)) if PackageName::new(name).is_ok() => (name.to_owned(), url),
                _ if self.repo.len() == 1 => ("main".to_owned(), argument.as_str()),
                _ => (format!("repo{position}"), argument.as_str()),
            };
            if repositories
                .iter()
                .any(|other| other.metadata.name.as_ref() == Some(&name))
            {
                return Err(CliError::other(format!("repository {name} is given twice")));
            }
            let mut spec = self.trust.spec(url)?;
            spec.priority = 1 - position;
            repositories.push(Repository::new(&context.group, &name, spec));
        }
        let loader = self.policy.loader(remote, extensions).with_local_files();
        let now = jiff::Timestamp::now();
        let mut indexes = Vec::new();
        for repository in repositories {
            let accepted = loader.fetch(&repository, now).await.map_err(|source| {
                let hint = source.hint().map(str::to_owned);
                CliError::with_hints(
                    Unloadable {
                        url: redact_url(&repository.spec.url),
                        source,
                    },
                    hint,
                )
            })?;
            context.warn(accepted.warnings(now));
            indexes.push(accepted);
        }
        Ok(Catalog::new(indexes, loader.admission().clone()))
    }
}

#[derive(Debug, thiserror::Error)]
#[error("cannot load {url}")]
struct Unloadable {
    url: String,
    source: kubepkg_repo::LoadError,
}

pub(crate) fn remote(options: SourceOptions) -> Result<Remote, CliError> {
    Remote::new(options).map_err(CliError::other)
}
