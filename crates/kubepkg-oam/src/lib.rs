#![doc = include_str!("../README.md")]
#![deny(missing_docs)]

mod builtin;
mod catalog;
mod claims;
mod compile;
mod compiler;
mod context;
mod definition;
mod delivery;
mod document;
mod error;
mod explain;
mod format;
mod handler;
mod json;
mod keys;
mod kinds;
mod layout;
mod naming;
mod object;
mod options;
mod output;
mod peers;
mod registry;
mod remote;
mod schema;
mod source;
mod syntax;
mod target;
mod units;

pub use compile::check_collisions;
pub use compiler::Compiler;
pub use context::Context;
pub use definition::{Definition, Position};
pub use delivery::Delivery;
pub use document::{
    API_VERSION, Application, CapabilityDefinition, ClusterProfile, Component, Environment,
    EnvironmentPolicy, Origin, Parameters, Policy, Trait,
};
pub use error::{Claimant, Diagnostic, Error, ErrorKind, LabelRefusal, RefusalClass, Result};
pub use format::Format;
pub use handler::{
    CapabilityFiller, ComponentHandler, ComponentRule, DocumentRule, Lowered, PolicyHandler,
    PolicyResult, PolicyRule, RawRule, Tier, TraitHandler, TraitRule,
};
pub use kinds::Scope;
pub use layout::{FluxLayout, Layout};
pub use naming::{NameRequest, NameRole, NameSpec, Naming, component_label_value, shorten_name};
pub use options::Options;
pub use output::{Build, DeliveryIntent, Group, Unit};
pub use peers::{Endpoint, Peer};
pub use registry::Registry;
pub use remote::{ChartRenderer, ChartRequest, ManifestFetcher};
pub use schema::Schema;
pub use source::Source;
pub use target::Target;
