#![doc = include_str!("../README.md")]
#![deny(missing_docs)]

mod libraries;
mod script;
mod worker;

// Only its version matters; see the workspace's manifest.
use allocative as _;

pub use worker::init;
