//! Size-limited reads and atomic writes of local files.

use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use kubepkg_host::file::{Access, Staged};

/// A file could not be read or written.
#[derive(Debug, thiserror::Error)]
#[error("failed to {action} {}", path.display())]
pub struct FileError {
    action: &'static str,
    path: PathBuf,
    pub(crate) source: io::Error,
}

impl FileError {
    pub(crate) fn reading(path: &Path) -> impl Fn(io::Error) -> Self {
        move |source| Self {
            action: "read",
            path: path.to_owned(),
            source,
        }
    }

    pub(crate) fn writing(path: &Path) -> impl Fn(io::Error) -> Self {
        move |source| Self {
            action: "write",
            path: path.to_owned(),
            source,
        }
    }

    pub(crate) fn is_missing(&self) -> bool {
        self.source.kind() == io::ErrorKind::NotFound
    }
}

/// Reads a file of at most `limit` bytes.
pub(crate) fn read(path: &Path, limit: u64) -> Result<Vec<u8>, FileError> {
    let read = || {
        let file = fs::File::open(path)?;
        let size = file.metadata()?.len().min(limit);
        let mut bytes = Vec::with_capacity(usize::try_from(size).unwrap_or_default());
        if file.take(limit + 1).read_to_end(&mut bytes)? as u64 > limit {
            return Err(io::Error::other(format!(
                "larger than the limit of {limit} bytes"
            )));
        }
        Ok(bytes)
    };
    read().map_err(FileError::reading(path))
}

/// Appends a suffix to a file name, keeping any extension it has.
pub(crate) fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

/// Writes a temporary file next to `path`, creating the directory if needed.
pub(crate) fn stage(path: &Path, bytes: &[u8], access: Access) -> Result<Staged, FileError> {
    fs::create_dir_all(path.parent().unwrap_or(path))
        .and_then(|()| Staged::new(path, bytes, access))
        .map_err(FileError::writing(path))
}

/// Moves a staged file into place. A mistyped output path must not replace a device or a private key.
pub(crate) fn commit(file: Staged, path: &Path) -> Result<(), FileError> {
    let failed = FileError::writing(path);
    if path.is_file()
        && read(path, 4096).is_ok_and(|old| old.starts_with(b"-----BEGIN PRIVATE KEY"))
    {
        return Err(failed(io::Error::other("it holds a private key")));
    }
    file.replace().map_err(failed)
}

/// Replaces files in order, after all of them are on disk, so a full disk changes none.
pub(crate) fn write_all(files: &[(PathBuf, impl AsRef<[u8]>)]) -> Result<(), FileError> {
    let staged = files
        .iter()
        .map(|(path, bytes)| stage(path, bytes.as_ref(), Access::Public));
    let staged = staged.collect::<Result<Vec<_>, _>>()?;
    staged
        .into_iter()
        .zip(files)
        .try_for_each(|(file, (path, _))| commit(file, path))
}

/// Replaces a file atomically, creating its directory if needed.
///
/// # Errors
/// The file cannot be written. Its previous content is kept.
pub fn write_file(path: &Path, bytes: &[u8]) -> Result<(), FileError> {
    commit(stage(path, bytes, Access::Public)?, path)
}
