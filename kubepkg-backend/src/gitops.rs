//! Delivery through Flux and Argo CD.
//!
//! A [`Release`] describes one chart to install and generates the objects for either tool. The backends write those
//! objects to the cluster and follow their status; `kubepkg render` prints them.

#[cfg(feature = "argo")]
mod argo;
#[cfg(feature = "flux")]
mod flux;
#[cfg(any(feature = "flux", feature = "argo"))]
mod handoff;
#[cfg(any(feature = "flux", feature = "argo"))]
mod owned;
mod release;
#[cfg(any(feature = "flux", feature = "argo"))]
mod volumes;

#[cfg(feature = "argo")]
pub use argo::ArgoBackend;
#[cfg(feature = "flux")]
pub use flux::FluxBackend;
pub use release::{ArgoOptions, FluxOptions, Release};
