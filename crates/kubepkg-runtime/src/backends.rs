//! The backends that an operator can be started with, by name.
//!
//! A distribution adds its own with [`Backends::insert`]; the operator knows none by name outside this registry.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, OnceLock};

use kube::Client;
use kubepkg_backend::gitops::{ArgoBackend, ArgoOptions, FluxBackend, FluxOptions};
use kubepkg_backend::v2::Backend;
use kubepkg_backend::werf::{WerfBackend, WerfOptions};
use kubepkg_backend::{HelmBackend, HelmBackendOptions};
use kubepkg_source::Charts;

use crate::error::{RunError, SetupError, UnknownBackend};
use crate::flags::Flags;
use crate::platform_flags::PlatformFlags;

type ContextFactory =
    Arc<dyn Fn(&BackendContext<'_>) -> Result<Arc<dyn Backend>, SetupError> + Send + Sync>;

/// What the operator shares with its backend.
pub struct BackendContext<'a> {
    /// The cluster.
    pub client: Client,
    /// The parsed flags.
    pub flags: &'a Flags,
    /// Fetches charts with the operator's cache, mirror and logins.
    pub charts: Arc<Charts>,
    pub(crate) platform: &'a PlatformFlags,
}

pub(crate) struct Entry {
    pub(crate) factory: ContextFactory,
    #[expect(
        deprecated,
        reason = "`Backends::get` returns a reference, so the entry owns it"
    )]
    pub(crate) lent: OnceLock<crate::Factory>,
}

/// The available backends.
#[derive(Default)]
pub struct Backends(BTreeMap<String, Entry>);

impl fmt::Debug for Backends {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

impl Backends {
    /// The backends of the reference operator: `helm`, `werf`, `flux` and `argo`.
    pub fn standard() -> Self {
        let mut all = Self::default();
        all.insert("helm", |context| Ok(Arc::new(helm(context))));
        all.insert("werf", |context| Ok(Arc::new(werf(context))));
        all.insert("flux", |context| Ok(Arc::new(flux(context))));
        all.insert("argo", |context| Ok(Arc::new(argo(context))));
        all
    }

    /// Adds a backend, or replaces the one of that name.
    pub fn insert(
        &mut self,
        name: &str,
        factory: impl Fn(&BackendContext<'_>) -> Result<Arc<dyn Backend>, SetupError>
        + Send
        + Sync
        + 'static,
    ) {
        self.0.insert(
            name.to_owned(),
            Entry {
                factory: Arc::new(factory),
                lent: OnceLock::new(),
            },
        );
    }

    pub(crate) fn names(&self) -> Vec<String> {
        self.0.keys().cloned().collect()
    }

    /// Creates the backend of this name, for example to wrap it.
    ///
    /// # Errors
    ///
    /// The name is unknown, or the backend's factory failed.
    pub fn create(
        &self,
        name: &str,
        context: &BackendContext<'_>,
    ) -> Result<Arc<dyn Backend>, RunError> {
        (self.entry(name)?.factory)(context).map_err(|source| RunError::Backend {
            name: name.to_owned(),
            source,
        })
    }

    pub(crate) fn entry(&self, name: &str) -> Result<&Entry, UnknownBackend> {
        self.0.get(name).ok_or_else(|| UnknownBackend {
            name: name.to_owned(),
            known: self.names(),
        })
    }
}

/// The helm backend, with charts from Helm repositories and OCI registries.
fn helm(context: &BackendContext<'_>) -> HelmBackend {
    HelmBackend::new(
        context.client.clone(),
        Arc::clone(&context.charts),
        HelmBackendOptions::default(),
    )
}

fn werf(context: &BackendContext<'_>) -> WerfBackend {
    let mut options = WerfOptions::default();
    options.program = context
        .platform
        .nelm_binary
        .clone()
        .unwrap_or(options.program);
    options.work_dir = context.flags.cache_dir.clone().unwrap_or(options.work_dir);
    WerfBackend::new(context.client.clone(), Arc::clone(&context.charts), options)
}

fn flux(context: &BackendContext<'_>) -> FluxBackend {
    let mut options = FluxOptions::default();
    options
        .secret
        .clone_from(&context.platform.flux_source_secret);
    FluxBackend::new(context.client.clone(), Arc::clone(&context.charts), options)
}

fn argo(context: &BackendContext<'_>) -> ArgoBackend {
    let mut options = ArgoOptions::default();
    let flags = context.platform;
    options.namespace = flags.argo_namespace.clone().unwrap_or(options.namespace);
    options.project = flags.argo_project.clone().unwrap_or(options.project);
    ArgoBackend::new(context.client.clone(), Arc::clone(&context.charts), options)
}
