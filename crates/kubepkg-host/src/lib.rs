#![doc = include_str!("../README.md")]
#![deny(missing_docs)]

pub mod file;
pub mod git;
pub mod process;
