#![doc = include_str!("../README.md")]
#![deny(missing_docs)]
#![allow(
    clippy::result_large_err,
    reason = "an error ends the program, once; what it carries for the report is worth its size"
)]

mod args;
mod chart_name;
mod cli;
mod cluster;
mod cmd;
mod compat;
mod context;
mod error;
mod exit;
mod extensions;
#[cfg(test)]
mod fixtures;
mod help;
mod listing;
mod network;
mod options;
mod out;
mod program;
mod progress;
mod recipes;
mod report;
mod repositories;
#[cfg(feature = "sandbox")]
mod sandbox;
mod show;
mod signing;
mod table;
#[cfg(feature = "sandbox")]
mod trial;

pub use args::Format;
pub use cli::Cli;
pub use cluster::{Cluster, Connection};
pub use compat::{main, plan, removal, run};
pub use context::Context;
pub use error::{CliError, OtherError};
pub use exit::Exit;
#[allow(deprecated, reason = "released path")]
pub use kubepkg_client::View;
pub use kubepkg_client::{Inventory, Listed, RollbackError};
pub use kubepkg_distribution::Distribution;
pub use network::ChartError;
pub use options::{ExtraCommand, Options};
pub use out::{Color, Label, Out};
pub use report::Report;
#[cfg(feature = "sandbox")]
pub use sandbox::SandboxFailure;
pub use table::{Cell, Table};
