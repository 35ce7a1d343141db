#![doc = include_str!("../README.md")]
#![deny(missing_docs)]

pub mod draft;
pub mod hub;
#[allow(deprecated, reason = "not moved to v1 yet")]
pub mod package;
#[allow(deprecated, reason = "not moved to v1 yet")]
pub mod repository;
