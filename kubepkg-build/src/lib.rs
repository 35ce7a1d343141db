#![doc = include_str!("../README.md")]
#![deny(missing_docs)]

mod assemble;
mod build;
mod builder;
pub mod builtin;
mod compat;
mod contents;
mod defaults;
mod disk;
mod error;
mod executable;
mod image;
mod init;
mod local;
mod manifest;
mod package;
mod plugin;
mod plugins;
mod pointer;
mod process;
mod publish;
mod recipe;
mod sources;
mod stages;
mod update;
mod validate;
mod verify;
mod version;

pub use builder::Builder;
pub use contents::chart_images;
pub use error::{BuildError, Diagnostic, Location};
pub use init::{InitOptions, Upstream};
pub use kubepkg_source::SourceOptions;
pub use kubepkg_source::tree::Tree;
pub use package::{BuiltChart, BuiltPackage};
pub use plugin::{PluginCall, PluginError, SourceOutput, SourcePlugin, StepPlugin};
pub use plugins::Plugins;
pub use publish::{Origin, PublishedPackage};
pub use recipe::Recipe;
pub use update::{Update, UpdateOptions};
pub use validate::Validation;
