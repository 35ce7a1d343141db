//! The six kinds with every field of their CRDs.
//!
//! An object keeps the fields that this version does not know, so it is safe to get, edit and replace.
//! The types are non-exhaustive: start from `Default` or `new` and assign fields.

pub mod hub;

pub use crate::cluster::{Cluster, ClusterSpec, ClusterStatus, SecretKeyRef};
pub use crate::component::{
    ChartRef, Component, HealthCheckExpr, Install, InstallPhase, ReadyWhen, UpgradeCrds,
    WaitStrategy,
};
pub use crate::desired::desired_digest;
pub use crate::inputs::{ObjectPatch, PatchTarget, ValuesKind, ValuesReference};
pub use crate::package::{
    Available, ComponentOverride, CrdPolicy, DependencyStatus, DriftPolicy, HistoryEntry, Package,
    PackageSpec, PackageStatus, Retry, Upgrade, VolumePolicy,
};
pub use crate::package_set::{
    PackageSet, PackageSetSpec, PackageSetStatus, Rollout, SetCluster, SetPackage, SetRepository,
};
pub use crate::repository::{Repository, RepositorySpec, RepositoryStatus, Trust};
pub use crate::requirement::Requirement;
pub use crate::revision::{
    PackageRevision, PackageRevisionSpec, PackageRevisionStatus, Phase, RevisionComponent,
    RevisionComponentStatus,
};
pub use crate::source::{
    Library, PackageSource, PackageSourceSpec, PackageSourceStatus, Permissions, PolicyRule,
    Rollback, SourceKind, SourceRef, Variant,
};
