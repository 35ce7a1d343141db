//! Writes and signs the files of a repository: the index, its signatures and the chain of roots.

use std::path::{Path, PathBuf};

use crate::builder::BuildError;
use crate::delegation::sign_source;
use crate::download::{ROOT_FILE, root_file};
use crate::file::{self, FileError};
use crate::index::{Index, IndexError, MAX_INDEX};
use crate::key::Signer;
use crate::load_error::LoadError;
use crate::root::{Root, RootError};
use crate::signature::{MAX_METADATA, SignatureError, Signatures, load_metadata, to_yaml};
use crate::sources;

/// A repository file could not be written or signed. No file was changed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PublishError {
    /// A file is unreadable or unwritable.
    #[error(transparent)]
    File(#[from] FileError),
    /// The file is not a valid root.
    #[error("{} is not a valid root", .0.display())]
    Root(PathBuf, #[source] RootError),
    /// The file to sign is neither a root nor an index.
    #[error("{} is neither a root nor a valid index", .0.display())]
    Index(PathBuf, #[source] IndexError),
    /// The existing signature file is malformed.
    #[error("{} is not a valid signature file", .0.display())]
    Signatures(PathBuf, #[source] SignatureError),
    /// The signer failed.
    #[error(transparent)]
    Sign(#[from] SignatureError),
    /// Replacing this signed root would fork the chain.
    #[error("{} already holds a different signed root; clusters that accepted it would refuse a replacement", .0.display())]
    Fork(PathBuf),
    /// Clients could not follow the chain past this version.
    #[error("root version {0} is not fully signed; sign it before creating the next version")]
    Incomplete(i32),
    /// A signature by the key with this ID would not count.
    #[error("key {0} is not a root key of this version or the previous one")]
    NotRootKey(String),
    /// The PackageSource with this name or in this file cannot be signed, for the given reason.
    #[error("cannot sign {0}: {1}")]
    Source(String, String),
    /// The index could not be built.
    #[error(transparent)]
    Build(#[from] BuildError),
    /// The repository at this location is unreadable, untrusted or expired.
    #[error("cannot merge the repository at {0}")]
    Merge(String, #[source] Box<LoadError>),
    /// No client would accept the result.
    #[error("not published, because clients would refuse it")]
    Unacceptable(#[source] Box<LoadError>),
    /// The registry at this location failed, or does not let the tag move.
    #[error("failed to push the index to {0}")]
    Push(String, #[source] crate::transport::TransportError),
    /// Other publishers kept replacing the index at this location.
    #[error("other publishers kept replacing the index at {0}; run the command again")]
    Overtaken(String),
}

/// What [`sign_file`] signed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Signed {
    /// An index; the signature is in this file.
    Index(PathBuf),
    /// PackageSources, each as `NAME VERSION build N`.
    Sources(Vec<String>),
    /// A root.
    Root {
        /// Its version.
        version: i32,
        /// The number of signatures it now has.
        signatures: usize,
        /// How many more it needs at least.
        missing: i32,
    },
}

/// Writes an index and its signature file. Without signers, removes the signatures of the index it replaces.
///
/// # Errors
/// A signer fails, or a file cannot be written.
pub async fn write_index(
    path: &Path,
    text: &str,
    signers: &[&dyn Signer],
) -> Result<(), PublishError> {
    let detached = file::with_suffix(path, ".sig");
    if signers.is_empty() {
        file::write_file(path, text.as_bytes())?;
        if detached.exists() {
            std::fs::remove_file(&detached).map_err(FileError::writing(&detached))?;
        }
        return Ok(());
    }
    let mut signatures = Signatures::default();
    for signer in signers {
        signatures.sign(text.as_bytes(), *signer).await?;
    }
    Ok(file::write_all(&[
        (path.to_owned(), text),
        (detached, &signatures.to_text()),
    ])?)
}

/// Reads a root file.
///
/// # Errors
/// The file is unreadable or is not a valid root.
pub fn read_root(path: &Path) -> Result<Root, PublishError> {
    Root::parse(&file::read(path, MAX_METADATA)?)
        .map_err(|error| PublishError::Root(path.to_owned(), error))
}

fn existing_root(path: &Path) -> Result<Option<Root>, PublishError> {
    path.exists().then(|| read_root(path)).transpose()
}

fn archive_path(path: &Path, version: i32) -> PathBuf {
    path.with_file_name(root_file(version))
}

/// Whether the root keys of the previous version have signed a root, as far as the chain next to `path` shows.
fn is_linked(path: &Path, root: &Root) -> Result<bool, PublishError> {
    let previous = existing_root(&archive_path(path, root.version() - 1))?;
    Ok(previous.is_none_or(|previous| root.missing_signatures(previous.root_role()) == 0))
}

/// Writes a root, and keeps the chain in `root/VERSION.yaml` next to it: the previous version when it is
/// replaced, and a `root.yaml` once it is signed.
///
/// # Errors
/// A different signed root would be lost, or a file cannot be written.
pub fn write_root(path: &Path, root: &Root) -> Result<(), PublishError> {
    let is_signed = |root: &Root| root.missing_signatures(root.root_role()) == 0;
    let check_fork = |path: &Path, new: &Root| match existing_root(path)? {
        Some(old) if is_signed(&old) && (old.digest() != new.digest() || !is_signed(new)) => {
            Err(PublishError::Fork(path.to_owned()))
        }
        _ => Ok(()),
    };
    let previous = existing_root(path)?.filter(|old| old.version() == root.version() - 1);
    match &previous {
        Some(old) if is_signed(old) && is_linked(path, old)? => {}
        Some(old) => return Err(PublishError::Incomplete(old.version())),
        None => check_fork(path, root)?,
    }
    let current = (path.ends_with(ROOT_FILE) && is_signed(root)).then_some(root);
    let mut files = Vec::new();
    for archived in previous.iter().chain(current) {
        let archive = archive_path(path, archived.version());
        check_fork(&archive, archived)?;
        files.push((archive, archived.to_yaml()));
    }
    files.push((path.to_owned(), root.to_yaml()));
    Ok(file::write_all(&files)?)
}

/// Adds a signature to a root or PackageSources (inside the file), or an index (in `FILE.sig`).
///
/// # Errors
/// The file is none of them, the key cannot sign this root, or the signer fails.
pub async fn sign_file(path: &Path, signer: &dyn Signer) -> Result<Signed, PublishError> {
    let bytes = file::read(path, MAX_INDEX)?;
    if let Err(error) = Index::parse(&bytes) {
        if load_metadata(&bytes).is_ok_and(|document| document.get("signed").is_some()) {
            return sign_root(path, signer).await;
        }
        if let Some(signed) = sign_sources(path, &bytes, signer).await? {
            return Ok(signed);
        }
        return Err(PublishError::Index(path.to_owned(), error));
    }
    let detached = file::with_suffix(path, ".sig");
    let mut signatures = match file::read(&detached, MAX_METADATA) {
        Err(error) if error.is_missing() => Signatures::default(),
        text => Signatures::parse(&text?)
            .map_err(|error| PublishError::Signatures(detached.clone(), error))?,
    };
    signatures.sign(&bytes, signer).await?;
    file::write_file(&detached, signatures.to_list().as_bytes())?;
    Ok(Signed::Index(detached))
}

/// Returns `None` if the file has no PackageSource.
async fn sign_sources(
    path: &Path,
    bytes: &[u8],
    signer: &dyn Signer,
) -> Result<Option<Signed>, PublishError> {
    let documents =
        kubepkg_yaml::split_documents(bytes, &kubepkg_yaml::Limits::DEFAULT).unwrap_or_default();
    let documents = documents
        .iter()
        .map(|document| kubepkg_yaml::load_strict(&document.text));
    let mut documents: Vec<_> = documents.collect::<Result<_, _>>().unwrap_or_default();
    documents.retain(|document| !document.is_null());
    let is_source = |document: &serde_json::Value| document["kind"] == "PackageSource";
    if !documents.iter().any(is_source) {
        return Ok(None);
    }
    let sources = sources::decode(path, bytes).map_err(BuildError::from)?;
    let mut releases = Vec::new();
    for (document, (_, mut source)) in documents
        .iter_mut()
        .filter(|document| is_source(document))
        .zip(sources)
    {
        releases.push(sign_source(&mut source, signer).await?);
        document["metadata"] = serde_json::json!(source.metadata);
    }
    let texts: Vec<_> = documents.iter().map(to_yaml).collect();
    file::write_file(path, texts.join("---\n").as_bytes())?;
    Ok(Some(Signed::Sources(releases)))
}

async fn sign_root(path: &Path, signer: &dyn Signer) -> Result<Signed, PublishError> {
    let mut root = read_root(path)?;
    root.sign(signer).await?;
    let previous = existing_root(&archive_path(path, root.version() - 1))?;
    let roles: Vec<_> = previous
        .iter()
        .chain([&root])
        .map(Root::root_role)
        .collect();
    // A signer who was sent only this file may hold a key of the previous version.
    let knows_all_keys = root.version() == 1 || previous.is_some();
    let key = signer.public_key();
    if knows_all_keys && !roles.iter().any(|role| role.keys().contains(&key)) {
        return Err(PublishError::NotRootKey(key.id()));
    }
    write_root(path, &root)?;
    Ok(Signed::Root {
        version: root.version(),
        signatures: root.signature_count(),
        missing: roles
            .iter()
            .map(|role| root.missing_signatures(role))
            .max()
            .unwrap_or_default(),
    })
}
