//! Which objects of a member cluster a PackageSet owns, and what it has to do to each.
//!
//! The hub acts on these rules and `set plan` prints them.

mod object;
mod set;

pub use object::{Key, MemberObject, ObjectKind, Objects};
pub use set::{Set, Sets, Step, Wanted};

/// Finalizer on a Cluster: what sets wrote to the member is removed first.
pub const CLUSTER_FINALIZER: &str = "kubepkg.dev/cluster-cleanup";
/// Annotation on a Cluster: with `"true"`, deleting it leaves the member as it is.
pub const KEEP_PACKAGES: &str = "kubepkg.dev/keep-packages";
