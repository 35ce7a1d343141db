#![doc = include_str!("../README.md")]
#![deny(missing_docs)]

mod capability;
mod chain;
mod cluster;
mod compat;
mod component;
mod desired;
mod digest;
pub mod draft;
mod duration;
mod group;
mod guard;
mod inputs;
mod kind;
mod location;
mod name;
mod package;
mod package_set;
mod pattern;
mod profile;
mod repository;
mod requirement;
mod revision;
mod schema;
mod serial;
mod source;
mod unknown;
mod validate;

pub mod canonical;
pub mod condition;
pub mod conflict;
pub mod crd;
pub mod keys;
pub mod reason;
pub mod shape;
pub mod v1;

pub use capability::{Capability, GroupVersion, InvalidCapability};
pub use chain::chain;
pub use cluster::{ClusterSpec, ClusterStatus, DEFAULT_KUBECONFIG_KEY, SecretKeyRef};
pub use component::{
    ChartRef, Component, HealthCheckExpr, Install, InstallPhase, ONE_CHART_RULE, ReadyWhen,
    TREE_ONLY_RULE, UpgradeCrds, WaitStrategy,
};
pub use kubepkg_resolve::{Constraint, UNVERSIONED, Version};

pub use desired::{spec_digest, values_digest};
pub use digest::{Digest, InvalidDigest};
pub use duration::{GoDuration, InvalidDuration, POSITIVE_DURATION_RULE};
pub use group::{ApiGroup, DEFAULT_GROUP, DEPRECATED_VERSIONS, InvalidGroup, VERSION};
pub use guard::{Guarded, InvalidObject};
pub use kind::Kind;
pub use location::{ChartRepository, InvalidLocation, OciUrl};
pub use name::{InvalidName, PackageName};
pub use package::{
    CrdPolicy, DEFAULT_REVISION_HISTORY_LIMIT, DEFAULT_UPGRADE_TIMEOUT, DependencyStatus,
    HistoryEntry, NAME_LENGTH_RULE, Retry, STATUS_HISTORY_LIMIT, Upgrade,
};
pub use package_set::SetCluster;
pub use profile::{ImagePolicy, ImageSettings, OperatorProfile};
pub use reason::{
    ClusterReason, DriftReason, ExpiryReason, PackageReason, PackageSetReason, PackageSourceReason,
    RepositoryReason, RolloutReason, UnknownReason,
};
pub use repository::{DEFAULT_INTERVAL, THRESHOLD_RULE, Trust};
pub use requirement::{
    InvalidRequirement, ONE_REQUIREMENT_RULE, ONE_VALUES_RULE, Required, Requirement,
    SHAPED_MEMBER_RULE,
};
pub use revision::{
    IMMUTABLE_RULE, PackageRevisionSpec, PackageRevisionStatus, Phase, RevisionComponent,
    RevisionComponentStatus, revision_name,
};
pub use schema::Rule;
pub use source::{
    DEFAULT_VARIANT, Library, PackageSourceSpec, PackageSourceStatus, Permissions, PolicyRule,
    Rollback, SOURCE_REF_RULE, SourceKind, SourceRef, Variant,
};
pub use validate::InvalidSpec;

#[allow(deprecated, reason = "released paths")]
pub use compat::{
    Cluster, ComponentOverride, Desired, Package, PackageRevision, PackageSet, PackageSetSpec,
    PackageSetStatus, PackageSource, PackageSpec, PackageStatus, Repository, RepositorySpec,
    RepositoryStatus, Rollout, SetPackage, SetRepository, extended, hub, set_change, settings,
};
