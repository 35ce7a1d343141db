#![doc = include_str!("../README.md")]
#![deny(missing_docs)]

mod accepted;
mod admission;
mod artifact;
mod audit;
mod builder;
pub mod bundle;
mod catalog;
mod chain;
mod compat;
mod delegation;
mod download;
mod file;
mod holdings;
mod index;
mod key;
mod load;
mod load_error;
mod publish;
mod publisher;
mod root;
mod signature;
mod sources;
mod transport;

pub use accepted::{Accepted, Expiry};
pub use admission::{Admission, AllowedRegistries, Policy, Refusal};
pub use audit::audit;
pub use builder::{BuildError, IndexBuilder};
pub use catalog::{Catalog, Offer, SelectError, Selected};
pub use delegation::sign_source;
pub use file::{FileError, write_file};
pub use index::{Index, IndexError, IndexPackage, Release};
pub use key::{KeyError, PrivateKey, PublicKey, Signer, SignerError};
pub use load::Loader;
pub use load_error::LoadError;
pub use publish::{PublishError, Signed, read_root, sign_file, write_index, write_root};
pub use publisher::Publisher;
pub use root::{Delegation, Role, Root, RootError};
pub use signature::{SignatureError, Signatures};
pub use sources::DocumentError;
pub use transport::{Response, Transport, TransportError, Transports, redact_url};
