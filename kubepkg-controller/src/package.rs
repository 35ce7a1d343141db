//! The Package controller: installs, upgrades, rolls back and removes packages.
//!
//! A pass is a loop around one pure function, `decide::next_step`, from a package's `state` to its next `step`: a
//! question, which `answer` reads; an action, which `perform` writes; or a report, which ends the pass with at most one
//! write of the Package's status. Everything that must outlive the process is in the API server after every step.

mod adoption;
mod answer;
mod approval;
mod cache;
mod cel;
mod checks;
mod compat;
mod conditions;
mod context;
mod crds;
mod decide;
mod desired;
mod drift;
mod error;
mod events;
mod gates;
mod health;
mod inputs;
mod intent;
mod namespaces;
mod observe;
mod pass;
mod perform;
mod platform;
mod preview;
mod recorder;
mod references;
mod relations;
mod report;
mod revision;
mod rollout;
mod run;
mod selections;
mod settings;
mod state;
mod status;
mod step;
mod stored;
mod telemetry;
mod wake;
mod workloads;
#[cfg(test)]
mod world;
mod write;

pub use approval::{Denial, Gate, GateRequest};
#[expect(deprecated, reason = "released items keep their paths")]
pub use compat::{Action, Decision, Observed, Question, decide, desired, preview, secrets, status};
pub use context::Context;
pub use desired::{ConfigurationError, Desired, DesiredComponent, desired_state};
pub use error::Error;
pub use events::Notice;
pub use inputs::{ValueLayer, secret_values, value_layers};
pub use platform::Platform;
pub use preview::{Preview, PreviewError, PreviewRequest, predict};
pub use report::{Next, Report, Retry, Settled};
pub use revision::{ATTEMPT, NewRevision, RecordedComponent, Revision};
pub use run::{reconcile, run};
pub(crate) use selections::Selection;
pub use selections::Selections;
pub use settings::{MANAGER, Problem, Settings, Source};
pub use telemetry::{NoTelemetry, Telemetry};
