//! Atomic file writes: a reader sees the old content or the new, even after a crash.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

/// Who may read a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Access {
    /// Only its owner.
    Private,
    /// Everyone whom the umask allows.
    Public,
    /// Whoever could read the file that it replaces; for a new file, as the umask allows.
    Unchanged,
}

/// Creates or replaces a file in one step. A symbolic link at `path` is replaced, not followed.
///
/// # Errors
/// The file cannot be written. Its previous content is kept.
pub fn replace(path: &Path, content: &[u8], access: Access) -> io::Result<()> {
    Staged::new(path, content, access)?.replace()
}

/// Content that is on disk next to its destination. Dropping it leaves the destination as it was.
#[derive(Debug)]
pub struct Staged {
    file: NamedTempFile,
    destination: PathBuf,
}

impl Staged {
    /// Writes and syncs a temporary file in the destination's directory.
    ///
    /// # Errors
    /// The directory is missing, read-only or full.
    pub fn new(destination: &Path, content: &[u8], access: Access) -> io::Result<Self> {
        let mut options = File::options();
        options.write(true).create_new(true);
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(
            &mut options,
            match access {
                Access::Private => 0o600,
                Access::Public => 0o644,
                Access::Unchanged => 0o666,
            },
        );
        let mut file = tempfile::Builder::new()
            .prefix(".kubepkg-")
            .make_in(destination.parent().unwrap_or(destination), |path| {
                options.open(path)
            })?;
        if access == Access::Unchanged
            && let Ok(existing) = fs::metadata(destination)
        {
            file.as_file().set_permissions(existing.permissions())?;
        }
        file.as_file_mut().write_all(content)?;
        file.as_file().sync_all()?;
        Ok(Self {
            file,
            destination: destination.to_owned(),
        })
    }

    /// The temporary file, for content that is streamed. The caller syncs what it adds.
    pub fn as_file(&self) -> &File {
        self.file.as_file()
    }

    /// The path of the temporary file, for concurrent writers.
    pub fn path(&self) -> &Path {
        self.file.path()
    }

    /// Moves the content into place.
    ///
    /// # Errors
    /// The destination is a directory or a device, or cannot be replaced.
    pub fn replace(self) -> io::Result<()> {
        if self
            .destination
            .metadata()
            .is_ok_and(|found| !found.is_file())
        {
            return Err(io::Error::other("not a regular file"));
        }
        Ok(self.file.persist(self.destination).map(drop)?)
    }

    /// Moves the content into place unless the destination exists.
    ///
    /// # Errors
    /// [`io::ErrorKind::AlreadyExists`], or the destination cannot be created.
    pub fn create(self) -> io::Result<()> {
        Ok(self.file.persist_noclobber(self.destination).map(drop)?)
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn an_unfinished_or_refused_write_leaves_no_trace() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        replace(&path, b"old", Access::Public).unwrap();
        let stage = || Staged::new(&path, b"new", Access::Public).unwrap();
        drop(stage());
        assert_eq!(
            stage().create().unwrap_err().kind(),
            io::ErrorKind::AlreadyExists
        );
        assert_eq!(fs::read(&path).unwrap(), b"old");
        assert_eq!(fs::read_dir(&directory).unwrap().count(), 1);
    }

    #[test]
    fn a_private_file_stays_private() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        fs::write(&path, "").unwrap();
        for access in [Access::Private, Access::Unchanged] {
            replace(&path, b"secret", access).unwrap();
            assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        }
    }
}
