//! Registers backends and repositories by their deprecated types.
#![expect(deprecated, reason = "this module serves the deprecated trait")]

use std::sync::Arc;

use kube::Client;
use kubepkg_backend::{Backend, adapt, adapt_back};

use crate::options::Extensions;
use crate::{BackendContext, Backends, Flags, Operator, SetupError, UnknownBackend, sources};

/// Makes a backend of a client and the operator's flags.
#[deprecated(note = "pass a closure to `Backends::insert`")]
pub type Factory =
    Box<dyn Fn(Client, &Flags) -> Result<Arc<dyn Backend>, SetupError> + Send + Sync>;

impl Backends {
    /// Adds a backend, or replaces the one of that name.
    #[deprecated(note = "use `Backends::insert`")]
    pub fn add(&mut self, name: &str, factory: Factory) {
        self.insert(name, move |context| {
            factory(context.client.clone(), context.flags).map(adapt)
        });
    }

    /// The factory of this name.
    ///
    /// # Errors
    ///
    /// [`UnknownBackend`] with the names there are.
    #[deprecated(note = "use `Backends::create`")]
    pub fn get(&self, name: &str) -> Result<&Factory, UnknownBackend> {
        let entry = self.entry(name)?;
        let factory = Arc::clone(&entry.factory);
        Ok(entry.lent.get_or_init(|| {
            Box::new(move |client, flags| {
                let (flags, extensions) =
                    (&sources::with_default_cache(flags), &Extensions::default());
                let charts = sources::charts(&client, flags, extensions)?;
                Ok(adapt_back(factory(&BackendContext {
                    client,
                    flags,
                    charts,
                    platform: &extensions.flags,
                    matches: &extensions.matches,
                })?))
            })
        }))
    }
}

impl Operator {
    /// Adds a backend that `--backend` can name, or replaces one.
    #[deprecated(note = "use `Operator::with_backend`")]
    pub fn backend(
        self,
        name: &str,
        factory: impl Fn(Client, &Flags) -> Result<Arc<dyn Backend>, SetupError> + Send + Sync + 'static,
    ) -> Self {
        self.with_backend(name, move |context| {
            factory(context.client.clone(), context.flags).map(adapt)
        })
    }

    /// Like [`backend`](Self::backend), for one that fetches charts with the operator's cache, mirror and logins.
    #[deprecated(note = "use `Operator::with_backend`")]
    pub fn fetching_backend(
        self,
        name: &str,
        factory: impl Fn(&BackendContext<'_>) -> Result<Arc<dyn Backend>, SetupError>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        self.with_backend(name, move |context| factory(context).map(adapt))
    }

    /// [`Self::default_repository`] with the released types.
    #[deprecated(note = "use `default_repository`")]
    pub fn repository(
        self,
        name: &str,
        spec: impl Into<kubepkg_api::extended::RepositorySpec>,
    ) -> Self {
        self.default_repository(name, spec.into().into())
    }
}
