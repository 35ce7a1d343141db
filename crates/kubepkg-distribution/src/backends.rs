//! The backends that an operator can be started with, by name.
//!
//! A distribution adds its own with [`Backends::insert`]; the operator knows none by name outside this registry.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, OnceLock};

use kube::Client;
#[cfg(feature = "argo")]
use kubepkg_backend::gitops::{ArgoBackend, ArgoOptions};
#[cfg(feature = "flux")]
use kubepkg_backend::gitops::{FluxBackend, FluxOptions};
use kubepkg_backend::v2::Backend;
#[cfg(feature = "werf")]
use kubepkg_backend::werf::{WerfBackend, WerfOptions};
#[cfg(feature = "helm")]
use kubepkg_backend::{HelmBackend, HelmBackendOptions};
use kubepkg_source::Charts;

use crate::error::{RunError, SetupError, UnknownBackend};
use crate::flags::Flags;
use crate::platform_flags::PlatformFlags;

type ContextFactory =
    Arc<dyn Fn(&BackendContext<'_>) -> Result<Arc<dyn Backend>, SetupError> + Send + Sync>;

/// What the operator shares with its backend and its gates.
pub struct BackendContext<'a> {
    /// The cluster.
    pub client: Client,
    /// The parsed flags.
    pub flags: &'a Flags,
    /// Fetches charts with the operator's cache, mirror and logins.
    pub charts: Arc<Charts>,
    #[cfg_attr(
        not(any(feature = "argo", feature = "flux", feature = "werf")),
        expect(unused, reason = "only those backends have flags")
    )]
    pub(crate) platform: &'a PlatformFlags,
    pub(crate) matches: &'a clap::ArgMatches,
}

impl BackendContext<'_> {
    /// The values of the flags that [`Distribution::operator_flags`](crate::Distribution::operator_flags) added.
    ///
    /// # Errors
    ///
    /// A required flag is missing.
    pub fn parsed<T: clap::FromArgMatches>(&self) -> Result<T, SetupError> {
        Ok(T::from_arg_matches(self.matches)?)
    }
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

impl Clone for Backends {
    fn clone(&self) -> Self {
        let mut copy = Self::default();
        for (name, Entry { factory, .. }) in &self.0 {
            let factory = Arc::clone(factory);
            copy.insert(name, move |context| factory(context));
        }
        copy
    }
}

impl fmt::Debug for Backends {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

impl Backends {
    /// The built-in backends whose features are on: `helm`, `werf`, `flux` and `argo`.
    pub fn standard() -> Self {
        type Factory = fn(&BackendContext<'_>) -> Arc<dyn Backend>;
        let built_in: &[(&str, Factory)] = &[
            #[cfg(feature = "helm")]
            ("helm", |context| Arc::new(helm(context))),
            #[cfg(feature = "werf")]
            ("werf", |context| Arc::new(werf(context))),
            #[cfg(feature = "flux")]
            ("flux", |context| Arc::new(flux(context))),
            #[cfg(feature = "argo")]
            ("argo", |context| Arc::new(argo(context))),
        ];
        let mut all = Self::default();
        for &(name, factory) in built_in {
            all.insert(name, move |context| Ok(factory(context)));
        }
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
#[cfg(feature = "helm")]
fn helm(context: &BackendContext<'_>) -> HelmBackend {
    HelmBackend::new(
        context.client.clone(),
        Arc::clone(&context.charts),
        HelmBackendOptions::default(),
    )
}

#[cfg(feature = "werf")]
fn werf(context: &BackendContext<'_>) -> WerfBackend {
    let mut options = WerfOptions::default();
    options.program = context
        .platform
        .nelm_binary
        .clone()
        .unwrap_or(options.program);
    options.kubeconfig.clone_from(&context.platform.kubeconfig);
    options.work_dir = context.flags.cache_dir.clone().unwrap_or(options.work_dir);
    WerfBackend::new(context.client.clone(), Arc::clone(&context.charts), options)
}

#[cfg(feature = "flux")]
fn flux(context: &BackendContext<'_>) -> FluxBackend {
    let mut options = FluxOptions::default();
    options
        .secret
        .clone_from(&context.platform.flux_source_secret);
    FluxBackend::new(context.client.clone(), Arc::clone(&context.charts), options)
}

#[cfg(feature = "argo")]
fn argo(context: &BackendContext<'_>) -> ArgoBackend {
    let mut options = ArgoOptions::default();
    options.namespace = context
        .platform
        .argo_namespace
        .clone()
        .unwrap_or(options.namespace);
    options.project = context
        .platform
        .argo_project
        .clone()
        .unwrap_or(options.project);
    ArgoBackend::new(context.client.clone(), Arc::clone(&context.charts), options)
}
