//! Sources of a new recipe that are on disk. They are copied, because a build reads nothing outside the recipe.

use std::path::Path;

use kubepkg_source::tree::Tree;

use super::Outline;
use crate::disk::{self, MAX_SOURCE_BYTES};
use crate::error::{BuildError, Cause};
use crate::recipe::edit::scalar;
use crate::{assemble, local, manifest};

impl Outline {
    /// Adds a chart directory or archive, and returns its files.
    pub(super) fn add_local_chart(&mut self, dir: &Path, path: &Path) -> Result<Tree, Cause> {
        let read = || -> Result<Tree, Cause> {
            let files = if path.is_dir() {
                local::read_dir(path, path)?.files
            } else {
                assemble::unpack_chart(&disk::read(path, MAX_SOURCE_BYTES)?)?
            };
            files
                .get(assemble::CHART_FILE)
                .ok_or("there is no Chart.yaml")?;
            Ok(files)
        };
        let files = read().map_err(|error| BuildError::input(path.display(), error))?;
        self.add_dir("chart", dir, path, &files)?;
        Ok(files)
    }

    /// Adds a manifest file, or those of a directory, and returns them.
    pub(super) fn add_local_manifests(&mut self, dir: &Path, path: &Path) -> Result<Tree, Cause> {
        let mut files = Tree::default();
        if path.is_dir() {
            files = local::read_dir(path, path)?.files;
        } else {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            let suffix = if manifest::is_yaml(&name) {
                ""
            } else {
                ".yaml"
            };
            files.insert(
                &format!("{name}{suffix}"),
                disk::read(path, MAX_SOURCE_BYTES)?,
            )?;
        }
        self.add_dir("manifests", dir, path, &files)?;
        Ok(files)
    }

    fn add_dir(&mut self, stem: &str, dir: &Path, path: &Path, files: &Tree) -> Result<(), Cause> {
        let name = self.free_name(stem);
        let inside = dir
            .canonicalize()
            .ok()
            .filter(|_| path.is_dir())
            .and_then(|dir| {
                let path = path.canonicalize().ok()?;
                Some(path.strip_prefix(dir).ok()?.to_str()?.to_owned())
            });
        let relative = match inside {
            Some(relative) if relative.is_empty() => ".".to_owned(),
            Some(relative) => relative,
            None if dir.join(&name).symlink_metadata().is_ok() => {
                return Err(format!("{} already exists", dir.join(&name).display()).into());
            }
            None => {
                self.files.graft(&name, files)?;
                name.clone()
            }
        };
        self.sources
            .push((name, vec![format!("dir: {}", scalar(&relative))]));
        Ok(())
    }
}
