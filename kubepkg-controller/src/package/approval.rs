//! [`Gate`]: a distribution's own say in whether a revision may start.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use kubepkg_api::v1::Package;
use kubepkg_api::{PackageReason, PackageSourceSpec};

use super::report::{Next, Report, Settled};
use super::revision::NewRevision;
use super::state::State;

/// How long a gate may take. It holds a worker meanwhile.
const TIME_LIMIT: Duration = Duration::from_secs(10);

/// A check before each installation, upgrade, change of values and retry, such as a licence check or a maintenance window.
///
/// It is asked once the operator's own checks have passed, and may be asked several times about one revision. Rollbacks,
/// removals and revisions that have started are never held back.
///
/// ```
/// use kubepkg_controller::package::{Denial, Gate, GateRequest};
///
/// struct Licence(Vec<String>);
///
/// #[async_trait::async_trait]
/// impl Gate for Licence {
///     async fn check(&self, request: GateRequest<'_>) -> Result<(), Denial> {
///         let name = request.package.metadata.name.clone().unwrap_or_default();
///         if self.0.contains(&name) {
///             return Ok(());
///         }
///         Err(Denial::new(format!("{name} {} is not licensed", request.revision.version)))
///     }
/// }
/// ```
#[async_trait]
pub trait Gate: Send + Sync {
    /// Lets the revision start, or holds it back. No answer within ten seconds counts as a denial.
    ///
    /// # Errors
    /// The revision must not start now. Also deny it when the answer is unknown.
    async fn check(&self, request: GateRequest<'_>) -> Result<(), Denial>;
}

/// What a [`Gate`] sees.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct GateRequest<'a> {
    /// The Package.
    pub package: &'a Package,
    /// The revision that would be recorded.
    pub revision: &'a NewRevision,
    /// The source that it is made from.
    pub source: &'a PackageSourceSpec,
    /// The version that runs; `None` before the first installation.
    pub running: Option<&'a str>,
}

impl<'a> GateRequest<'a> {
    /// A request about a first installation, for testing a gate.
    pub fn new(
        package: &'a Package,
        revision: &'a NewRevision,
        source: &'a PackageSourceSpec,
    ) -> Self {
        Self {
            package,
            revision,
            source,
            running: None,
        }
    }
}

/// Why a [`Gate`] holds a revision back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Denial {
    message: String,
    retry_after: Duration,
}

impl Denial {
    /// A denial that the Package's status shows. Say what would let the revision pass. The gate is asked again in a minute.
    pub fn new(message: impl Into<String>) -> Self {
        Self {
            message: message.into(),
            retry_after: Duration::from_mins(1),
        }
    }

    /// Sets when the gate is asked again, from a second to an hour. A change of the Package asks it at once.
    #[must_use]
    pub fn retry_after(mut self, delay: Duration) -> Self {
        self.retry_after = delay.clamp(Duration::from_secs(1), Duration::from_hours(1));
        self
    }
}

/// Asks the gates in their order, up to the first denial.
pub(super) async fn ask(
    gates: &[Arc<dyn Gate>],
    s: &State,
    revision: &NewRevision,
    source: &PackageSourceSpec,
) -> Result<(), Settled> {
    let mut request = GateRequest::new(&s.package, revision, source);
    request.running = s.running().map(|running| running.version.as_str());
    for gate in gates {
        let silent = |_| {
            Err(Denial::new(format!(
                "a gate did not answer within {TIME_LIMIT:?}"
            )))
        };
        let answer = tokio::time::timeout(TIME_LIMIT, gate.check(request)).await;
        answer.unwrap_or_else(silent).map_err(|denial| Settled {
            report: Report {
                reason: PackageReason::Gated,
                message: s.secrets.redact(&denial.message),
                next: Next::Operator,
                retry: None,
            },
            look_again: Some(denial.retry_after),
        })?;
    }
    Ok(())
}
