//! File access that is bounded, confined to the recipe directory, or atomic.

use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use kubepkg_host::file::{self, Access};

use crate::error::{BuildError, Cause};

/// The largest source file or archive.
pub(crate) const MAX_SOURCE_BYTES: u64 = 256 << 20;

/// Reads a regular file of at most `limit` bytes.
pub(crate) fn read(path: &Path, limit: u64) -> Result<Vec<u8>, BuildError> {
    let read = || {
        let metadata = fs::metadata(path)?;
        if !metadata.is_file() {
            return Err(io::Error::other("not a regular file"));
        }
        if metadata.len() > limit {
            return Err(io::Error::other(format!(
                "larger than the limit of {} MiB",
                limit >> 20
            )));
        }
        let mut bytes = Vec::new();
        fs::File::open(path)?.take(limit).read_to_end(&mut bytes)?;
        Ok(bytes)
    };
    read().map_err(|error| BuildError::input(path.display(), error))
}

/// The absolute path of an existing entry, which must be inside `root` after links are resolved.
pub(crate) fn confine(root: &Path, relative: &Path) -> Result<PathBuf, Cause> {
    let path = root.join(relative);
    let resolved = path
        .canonicalize()
        .map_err(|error| BuildError::input(path.display(), error))?;
    if relative.is_absolute() || !resolved.starts_with(root.canonicalize()?) {
        return Err(format!("{} is outside the recipe directory", relative.display()).into());
    }
    Ok(resolved)
}

/// Creates or replaces a file in one step. An existing file keeps its permissions.
pub(crate) fn write(directory: &Path, name: &str, text: &str) -> Result<PathBuf, BuildError> {
    let path = directory.join(name);
    fs::create_dir_all(directory)
        .and_then(|()| file::replace(&path, text.as_bytes(), Access::Unchanged))
        .map_err(|error| BuildError::input(path.display(), error))?;
    Ok(path)
}
