#![doc = include_str!("../README.md")]
#![deny(missing_docs)]

mod fit;
#[cfg(test)]
mod fixture;
mod forecast;
mod hold;
pub mod intent;
mod record;
pub mod rollback;
mod snapshot;
mod supply;
pub mod versions;

pub use forecast::{Forecast, Selection};
pub use hold::{Hold, annotation};
pub use record::{MemberState, Provenance, Record, Terms};
pub use snapshot::{Snapshot, dependency_reason, repository_of, serves, stays};
pub use supply::{Outage, Source, Supply};
