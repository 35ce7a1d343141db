//! Bundles: packages with their repository files, charts, trees and images in one file, for air-gapped clusters.
//!
//! [`BundleWriter`] creates one. On the other side, [`Bundle::verify`] checks all of it against local keys, and
//! only the resulting [`Verified`] can be pushed to a [`Mirror`]. A bundle is never unpacked: blobs stream
//! between the registry and their place in the file.

mod archive;
mod chart;
mod contents;
mod create;
mod error;
mod graph;
mod import;
mod imported;
mod member;
mod mirror;
mod nodes;
mod open;
mod sbom;
mod tags;
mod transfer;
mod trust;
mod verify;

pub use self::contents::{Contents, ImageEntry, PackageEntry};
pub use self::create::BundleWriter;
pub use self::error::BundleError;
pub use self::graph::Platform;
pub use self::imported::Imported;
pub use self::member::Member;
pub use self::mirror::Mirror;
pub use self::open::Bundle;
pub use self::sbom::sbom;
pub use self::transfer::Progress;
pub use self::trust::ImportPolicy;
pub use self::verify::Verified;
