//! What the controller tells the operator's metrics.

use kubepkg_api::v1::Package;

use super::error::Error;
use super::revision::Revision;

/// What the operator learns of packages, for its metrics.
pub trait Telemetry: Send + Sync {
    /// A pass over a package begins.
    fn started(&self, package: &str) {
        let _ = package;
    }

    /// That pass has ended, successfully or not.
    fn finished(&self, package: &str) {
        let _ = package;
    }

    /// A revision settled.
    fn revision(&self, package: &str, revision: &Revision) {
        let _ = (package, revision);
    }

    /// A package's status was written, or found to be right as it is.
    fn reported(&self, package: &Package) {
        #[expect(deprecated, reason = "existing implementations keep working")]
        self.package(&package.clone().into());
    }

    /// Called by the default [`reported`](Self::reported).
    #[deprecated(note = "implement `reported`")]
    #[expect(deprecated, reason = "it takes the deprecated type")]
    fn package(&self, package: &kubepkg_api::Package) {
        let _ = package;
    }

    /// A package is gone.
    fn removed(&self, package: &str) {
        let _ = package;
    }

    /// A pass ended with an error.
    fn reconcile_error(&self, package: &str, error: &Error) {
        let _ = (package, error);
    }
}

/// Discards all events.
#[derive(Debug, Clone, Copy, Default)]
pub struct NoTelemetry;

impl Telemetry for NoTelemetry {}
