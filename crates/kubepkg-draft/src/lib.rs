#![doc = include_str!("../README.md")]
#![deny(missing_docs)]

mod conflict;
mod directory;
mod error;
mod files;
mod function;
#[cfg(feature = "git")]
pub mod git;
mod ignore;
mod kptfile;
mod manifests;
mod merge;
mod package;
mod render;
mod resource;
mod subpackage;
mod unrender;
mod upgrade;
mod upstream;
mod yaml;

pub use conflict::{Conflict, Side};
pub use directory::CHECKOUT_FILE;
pub use error::Error;
pub use files::{Files, MAX_BYTES, MAX_FILES};
pub use function::{Executable, Function, FunctionError, Functions, Mapping, ResourceList};
pub use manifests::{manifests, omissions};
pub use merge::{Merged, Strategy, combine, merge, validate};
pub use package::{clone_package, init_package, upstreams};
pub use render::render;
pub use subpackage::{SubpackageDir, clone_subpackage, upgrade_subpackage};
pub use upgrade::{Upgrade, upgrade_package, upgrade_to};
pub use upstream::{Fetch, Location, Upstream};
