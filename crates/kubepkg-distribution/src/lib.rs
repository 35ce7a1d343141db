#![doc = include_str!("../README.md")]
#![deny(missing_docs)]

mod backends;
mod command;
mod compat;
mod controllers;
mod distribution;
mod error;
mod flags;
mod health;
mod leader;
mod metrics;
mod operator;
mod options;
mod platform_flags;
mod run;
mod serve;
mod sources;
mod startup;

pub use backends::{BackendContext, Backends};
#[expect(deprecated, reason = "released items keep their paths")]
pub use compat::Factory;
pub use distribution::Distribution;
pub use error::{RunError, SetupError, UnknownBackend};
pub use flags::{Bind, Flags, NotPositive};
pub use kubepkg_controller::package::{Denial, Gate, GateRequest};
pub use kubepkg_source::{Credential, CredentialError, CredentialSource};
pub use leader::{Candidate, Timing};
pub use metrics::Metrics;
pub use operator::{Operator, main};
pub use options::Options;
pub use run::run;
