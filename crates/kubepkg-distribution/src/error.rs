//! Why an operator fails to start or stops.

use crate::flags::NotPositive;

/// Why a backend could not be set up.
pub type SetupError = Box<dyn std::error::Error + Send + Sync>;

/// No backend has that name.
#[derive(Debug, thiserror::Error)]
#[error("there is no backend {name}; this operator has {}", .known.join(", "))]
pub struct UnknownBackend {
    /// The name.
    pub name: String,
    /// The names there are.
    pub known: Vec<String>,
}

/// Why the operator ended.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RunError {
    /// There is no way to reach a cluster.
    #[error("no cluster is configured")]
    NoCluster(#[source] Box<kube::Error>),
    /// A flag has no use.
    #[error(transparent)]
    Flag(#[from] NotPositive),
    /// The backend does not exist.
    #[error(transparent)]
    UnknownBackend(#[from] UnknownBackend),
    /// The backend could not be set up.
    #[error("backend {name} could not be set up")]
    Backend {
        /// Its name.
        name: String,
        /// Why.
        #[source]
        source: SetupError,
    },
    /// An address could not be served on.
    #[error("cannot serve {what} on {address}")]
    Serve {
        /// What was to be served.
        what: &'static str,
        /// Where.
        address: std::net::SocketAddr,
        /// Why not.
        #[source]
        source: std::io::Error,
    },
    /// Another replica leads now.
    #[error("leadership was lost: the Lease was not renewed in time, or another replica holds it")]
    LeadershipLost,
    /// The kubeconfig was read, but its certificates or credentials cannot be used.
    #[error("failed to create the Kubernetes client")]
    Client(#[source] Box<kube::Error>),
    /// The cache, mirror or certificate settings are invalid.
    #[error("failed to set up chart fetching")]
    Sources(#[source] SetupError),
    /// The arguments of an embedded operator are invalid.
    #[error(transparent)]
    Arguments(#[from] clap::Error),
    /// A controller ended before it was asked to.
    #[error("a controller stopped unexpectedly")]
    ControllerStopped,
    /// A gate of the distribution could not be created.
    #[error("failed to set up a gate")]
    Gate(#[source] SetupError),
    /// The distribution's metrics prefix is not a valid metric name.
    #[error("invalid metrics prefix {0:?}: expected a letter, then letters, digits and '_'")]
    MetricsPrefix(String),
}
