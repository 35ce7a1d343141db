#![doc = include_str!("../README.md")]
#![deny(missing_docs)]

mod change;
mod compat;
mod component;
#[cfg(feature = "conformance")]
pub mod conformance;
#[cfg(feature = "helm")]
pub mod diagnosis;
mod error;
#[cfg(feature = "gitops")]
pub mod gitops;
#[cfg(feature = "helm")]
mod helm;
mod images;
mod redact;
mod rollout;
mod state;
pub mod v2;

pub use change::{Drift, FieldChange, ObjectAction, ObjectChange};
#[expect(deprecated, reason = "released items keep their paths")]
pub use compat::{Backend, adapt, adapt_back};
pub use component::{
    ChartSource, Component, ComposedChart, InvalidChartSource, Placement, Target, UpgradeCrds,
};
pub use error::BackendError;
#[cfg(feature = "werf")]
pub use helm::werf;
#[cfg(feature = "helm")]
pub use helm::{HelmBackend, HelmBackendOptions, load_chart, with_shared_reads};
pub use images::ImageRules;
pub use redact::Redactor;
pub use rollout::{Pruned, Rollout};
pub use state::{Capabilities, Feature, Outcome, Phase, Record, State};

/// Runs one reconciliation of one package. Without the `helm` feature, there are no reads to share.
#[cfg(not(feature = "helm"))]
pub async fn with_shared_reads<T>(reconciliation: impl Future<Output = T>) -> T {
    reconciliation.await
}
