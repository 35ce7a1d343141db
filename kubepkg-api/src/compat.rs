//! Released types that [`crate::v1`] replaces.

#![allow(deprecated, reason = "this module implements the deprecated items")]

mod convert;
pub mod extended;
pub mod hub;
mod kinds;
mod package;
mod package_set;
mod repository;
mod rules;
pub mod settings;

pub use kinds::{Cluster, Package, PackageRevision, PackageSet, PackageSource, Repository};
pub use package::{ComponentOverride, PackageSpec, PackageStatus};
pub use package_set::{PackageSetSpec, PackageSetStatus, Rollout, SetPackage, SetRepository};
pub use repository::{RepositorySpec, RepositoryStatus};
pub use rules::{Desired, set_change};
