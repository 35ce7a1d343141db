//! Which objects of a member cluster a PackageSet owns, and what it has to do to each.
//!
//! The hub acts on these rules and `set plan` prints them.

mod object;
mod set;
mod variables;

pub use object::{Key, MemberObject, ObjectKind, Objects};
pub use set::{Set, Sets, Step, Wanted};

/// Finalizer on a Cluster: what sets wrote to the member is removed first.
pub const CLUSTER_FINALIZER: &str = "kubepkg.dev/cluster-cleanup";
/// Annotation on a Cluster or PackageSet: with `"true"`, deleting it leaves the members as they are.
pub const KEEP_PACKAGES: &str = "kubepkg.dev/keep-packages";
/// Annotation on a Cluster: the UID of the member's `kube-system` namespace when the hub first reached it.
pub const CLUSTER_UID: &str = "kubepkg.dev/cluster-uid";
/// Annotation on a PackageSet: with `"true"`, no further cluster takes a change or is cleaned up.
pub const PAUSED: &str = "kubepkg.dev/rollout-paused";
/// Annotation on a PackageSet: each new value lets it overwrite what another hub or a later change has written so far.
pub const TAKE_OVER: &str = "kubepkg.dev/take-over";
/// Annotation on a member's object: the UID of the `kube-system` namespace of the hub that wrote it.
pub const HUB: &str = "kubepkg.dev/hub";
/// Annotation on a member's object: the `status.sequence` of its set when it was written.
pub const SEQUENCE: &str = "kubepkg.dev/package-set-sequence";
