#![doc = include_str!("../README.md")]
#![deny(missing_docs)]

pub mod bench;
mod charts;
mod clock;
mod fixtures;
mod histories;
pub mod hub;
mod laws;
mod platform;
mod run;
pub mod safety;
mod scenarios;
mod state;
mod sweep;
mod wire;
mod world;

pub use fixtures::{Chart, Source};
pub use histories::{History, history};
pub use platform::check_platform;
pub use run::{Plan, Run, Script, run};
pub use scenarios::{SCENARIOS, Scenario};
pub use sweep::{Case, Fault, Finding, Reads, Tally, calm, check, check_history, positions};
pub use wire::{Crash, Sent, When};
pub use world::{Stuck, World};
