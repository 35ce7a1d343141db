#![doc = include_str!("../README.md")]
#![deny(missing_docs)]

pub mod draft;
pub mod hub;
pub mod package;
pub mod repository;
