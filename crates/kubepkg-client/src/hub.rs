//! A hub's member clusters and PackageSets: registers and removes members, and plans changes to sets.

mod account;
mod error;
mod kubeconfig;
mod members;
mod plan;
mod requirements;

#[allow(deprecated, reason = "released path")]
pub use crate::compat::register;
pub use error::HubError;
pub use kubeconfig::MemberConfig;
pub use members::{Registration, pause, sets_on, take_over, unregister};
pub use plan::{ClusterPlan, ObjectPlan, SetPlan, plan};
