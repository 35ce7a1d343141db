#![doc = include_str!("../README.md")]
#![deny(missing_docs)]
#![allow(
    clippy::result_large_err,
    reason = "errors end an operation and carry the facts for its report"
)]

mod adopt;
mod assignments;
mod atomic;
mod cluster;
mod compat;
mod connect;
mod doctor;
pub mod draft;
mod edit;
mod effective;
mod error;
mod files;
mod goal;
pub mod hub;
pub mod import;
mod install;
mod inventory;
mod lock;
mod locking;
mod operations;
mod owner;
pub mod plan;
mod preview;
mod progress;
pub mod removal;
pub mod render;
mod repositories;
mod revisions;
mod status;
mod suggest;
mod tree;
mod unserved;
mod values;
mod wait;

pub use adopt::{AdoptedComponent, Adoption, FoundRelease, Placement};
pub use cluster::{Cluster, Listed};
#[allow(deprecated, reason = "released path")]
pub use compat::{View, ready_condition};
pub use doctor::{Check, Severity};
pub use effective::EffectiveValue;
pub use error::ClientError;
pub use files::{SourceFile, read_sources};
pub use goal::{Goals, State};
pub use install::Installer;
pub use inventory::Inventory;
pub use kubepkg_api::ApiGroup;
pub use kubepkg_backend::{FieldChange, ObjectAction, ObjectChange};
pub use kubepkg_plan::rollback::{Plan as RollbackPlan, Step as RollbackStep};
pub use kubepkg_plan::{MemberState, Record, Snapshot};
pub use lock::Lock;
pub use operations::{RemoveOptions, Rollback};
pub use plan::{Planner, Proposal, Resolved, resolve};
pub use preview::{PackageDiff, Previewer};
pub use repositories::Repositories;
pub use revisions::RollbackError;
pub use tree::Node;
pub use values::Overrides;
pub use wait::Update;
