//! [`Distribution`]: what a vendor's command line and operator share.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use kubepkg_api::ApiGroup;
use kubepkg_api::v1::RepositorySpec;
use kubepkg_backend::v2::Backend;
use kubepkg_controller::package::Gate;
use kubepkg_repo::{Admission, Transports};
use kubepkg_source::CredentialSource;
use serde_json::{Map, Value};

use crate::backends::{BackendContext, Backends};
use crate::error::SetupError;

type GateFactory =
    Arc<dyn Fn(&BackendContext<'_>) -> Result<Arc<dyn Gate>, SetupError> + Send + Sync>;

/// The description of a distribution. Make one in a function, and give it to both `Cli::from` and
/// [`Operator::from`](crate::Operator), so that plans, sandboxes and `bootstrap` agree with the operator.
///
/// ```
/// use kubepkg_distribution::{Distribution, Operator};
///
/// let acme = Distribution::new("acme", "7.0.0")
///     .group("packages.acme.example".parse()?)
///     .image("registry.acme.example/operator:7.0.0")
///     .chart_value("replicas", 3);
/// assert_eq!(Operator::from(acme).to_command().get_name(), "acme-operator");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
#[non_exhaustive]
#[must_use]
pub struct Distribution {
    /// The name of the command line. The operator is `NAME-operator`.
    pub name: String,
    /// The version that both report.
    pub version: String,
    /// The default API group.
    pub group: ApiGroup,
    /// The backends that `--backend` can name.
    pub backends: Backends,
    /// The default of `--backend`, if it is not `helm`.
    pub backend: Option<String>,
    /// The transports of indexes, by URL scheme.
    pub transports: Transports,
    /// The policies that indexes and versions must pass.
    pub admission: Admission,
    /// The default repositories, by name.
    pub repositories: BTreeMap<String, RepositorySpec>,
    /// Where logins come from when the user's own settings have none.
    pub credentials: Vec<Arc<dyn CredentialSource>>,
    /// The functions that the pipelines of drafts may use.
    #[cfg(feature = "drafts")]
    pub functions: kubepkg_draft::Functions,
    /// The operator image that `bootstrap` installs by default.
    pub image: Option<String>,
    /// Defaults for the operator's chart.
    pub chart_values: Map<String, Value>,
    /// The default namespace of the operator and of the hub's Secrets.
    pub namespace: Option<String>,
    /// The prefix of the operator's metrics, if it is not `kubepkg`.
    pub metrics_prefix: Option<String>,
    pub(crate) gates: Vec<GateFactory>,
    pub(crate) flags: Vec<fn(clap::Command) -> clap::Command>,
}

impl fmt::Debug for Distribution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Distribution")
            .field("name", &self.name)
            .field("group", &self.group)
            .finish_non_exhaustive()
    }
}

/// kubepkg itself.
impl Default for Distribution {
    fn default() -> Self {
        Self::new("kubepkg", env!("CARGO_PKG_VERSION"))
    }
}

impl Distribution {
    /// A distribution with the standard backends, in the API group `kubepkg.dev`.
    pub fn new(name: impl Into<String>, version: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            version: version.into(),
            group: ApiGroup::default(),
            backends: Backends::standard(),
            backend: None,
            transports: Transports::default(),
            admission: Admission::default(),
            repositories: BTreeMap::new(),
            credentials: Vec::new(),
            #[cfg(feature = "drafts")]
            functions: kubepkg_draft::Functions::default(),
            image: None,
            chart_values: Map::new(),
            namespace: None,
            metrics_prefix: None,
            gates: Vec::new(),
            flags: Vec::new(),
        }
    }

    /// Sets the default API group.
    pub fn group(mut self, group: ApiGroup) -> Self {
        self.group = group;
        self
    }

    /// Adds a backend, or replaces one, and makes it the default.
    pub fn backend(
        mut self,
        name: &str,
        factory: impl Fn(&BackendContext<'_>) -> Result<Arc<dyn Backend>, SetupError>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        self.backends.insert(name, factory);
        self.default_backend(name)
    }

    /// Makes one of the backends the default.
    pub fn default_backend(mut self, name: &str) -> Self {
        self.backend = Some(name.to_owned());
        self
    }

    /// Adds a gate that every new revision must pass.
    pub fn gate<G: Gate + 'static>(
        mut self,
        factory: impl Fn(&BackendContext<'_>) -> Result<G, SetupError> + Send + Sync + 'static,
    ) -> Self {
        self.gates
            .push(Arc::new(move |context| Ok(Arc::new(factory(context)?))));
        self
    }

    /// Adds flags to the operator. Backends and gates read them with [`BackendContext::parsed`].
    /// Give each a default or an environment variable, because a sandbox passes none.
    pub fn operator_flags<T: clap::Args>(mut self) -> Self {
        self.flags.push(T::augment_args);
        self
    }

    /// Sets the transports of indexes.
    pub fn transports(mut self, transports: Transports) -> Self {
        self.transports = transports;
        self
    }

    /// Sets the policies that indexes and versions must pass.
    pub fn admission(mut self, admission: Admission) -> Self {
        self.admission = admission;
        self
    }

    /// Adds a repository that the operator applies at startup, and that the command line uses without a cluster.
    pub fn repository(mut self, name: impl Into<String>, spec: RepositorySpec) -> Self {
        self.repositories.insert(name.into(), spec);
        self
    }

    /// Adds a provider of logins to registries and repositories. It is asked after the user's own files and Secrets.
    pub fn credentials(mut self, provider: impl CredentialSource + 'static) -> Self {
        self.credentials.push(Arc::new(provider));
        self
    }

    /// Sets the functions that the pipelines of drafts may use.
    #[cfg(feature = "drafts")]
    pub fn functions(mut self, functions: kubepkg_draft::Functions) -> Self {
        self.functions = functions;
        self
    }

    /// Sets the default of `bootstrap --image`: `HOST/PATH:TAG` or `HOST/PATH@DIGEST`.
    pub fn image(mut self, reference: impl Into<String>) -> Self {
        self.image = Some(reference.into());
        self
    }

    /// Changes a top-level default of the operator's chart. A map is merged into the chart's.
    pub fn chart_value(mut self, key: &str, value: impl Into<Value>) -> Self {
        self.chart_values.insert(key.to_owned(), value.into());
        self
    }

    /// Sets the default namespace of `bootstrap` and `cluster add`.
    pub fn namespace(mut self, namespace: impl Into<String>) -> Self {
        self.namespace = Some(namespace.into());
        self
    }

    /// Sets the prefix of the metrics, also in the chart's alerts and dashboard. It may have letters, digits and `_`.
    pub fn metrics_prefix(mut self, prefix: impl Into<String>) -> Self {
        self.metrics_prefix = Some(prefix.into());
        self
    }
}
