//! Writes the directory of an application.

use std::fs;
use std::path::Path;

use kubepkg_oam::{Error, Layout};
use kubepkg_source::tree::Tree;

use crate::disk;
use crate::error::Cause;

/// Replaces `directory` with `layout`, so that no group of an earlier build stays behind.
///
/// # Errors
/// The directory cannot be written, or has a file that no build generated. It is then unchanged.
pub fn write_layout(directory: &Path, layout: &Layout) -> Result<(), Error> {
    replace(directory, layout).map_err(|error| {
        Error::new(format!(
            "failed to write {}: {}",
            directory.display(),
            kubepkg_api::chain(&*error)
        ))
    })
}

fn replace(directory: &Path, layout: &Layout) -> Result<(), Cause> {
    let mut files = Tree::default();
    for (path, text) in layout.files() {
        files.insert(path, text.to_owned())?;
    }
    let parent = directory.parent().ok_or("it has no parent directory")?;
    fs::create_dir_all(parent)?;
    let staging = tempfile::tempdir_in(parent)?;
    let [new, old] = ["new", "old"].map(|name| staging.path().join(name));
    files.write_dir(&new)?;
    if directory.exists() {
        check_generated(directory)?;
        fs::rename(directory, &old)?;
    }
    Ok(fs::rename(new, directory).inspect_err(|_| drop(fs::rename(old, directory)))?)
}

fn check_generated(path: &Path) -> Result<(), Cause> {
    let kind = path.symlink_metadata()?;
    if kind.is_dir() {
        path.read_dir()?
            .try_for_each(|entry| check_generated(&entry?.path()))
    } else if kind.is_file()
        && disk::read(path, disk::MAX_SOURCE_BYTES)?.starts_with(Layout::HEADER.as_bytes())
    {
        Ok(())
    } else {
        Err(format!(
            "{} was not generated; move it, or choose another output directory",
            path.display()
        )
        .into())
    }
}
