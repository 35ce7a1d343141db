//! Reading a chart or manifests from a directory, as `helm package` does, but without leaving a boundary.

use std::cell::RefCell;
use std::path::{Path, PathBuf};

use kubepkg_helm::IgnoreRules;
use kubepkg_source::tree::{MAX_BYTES, MAX_ENTRIES, Tree, TreeError};

use crate::assemble::CHART_FILE;
use crate::disk::{self, MAX_SOURCE_BYTES};
use crate::error::Cause;
use crate::plugin::SourceOutput;
use crate::recipe::FILE_NAME;

/// Reads `root`. A chart's `.helmignore` applies, and links are followed if they stay inside `boundary`.
pub(crate) fn read_dir(root: &Path, boundary: &Path) -> Result<SourceOutput, Cause> {
    let (root, boundary) = (root.canonicalize()?, boundary.canonicalize()?);
    let ignore_file = root.join(".helmignore");
    let has_rules =
        root.join(CHART_FILE).exists() && ignore_file.exists() && !ignore_file.is_symlink();
    let rules = if has_rules {
        disk::read(&ignore_file, 1 << 20)?
    } else {
        Vec::new()
    };
    let rules = IgnoreRules::parse(&rules)?.with_defaults();
    let (mut output, mut bytes, mut links) = (SourceOutput::new(Tree::default()), 0, 0);
    let mut pending: Vec<(String, PathBuf)> = vec![(String::new(), root.clone())];
    while let Some((prefix, directory)) = pending.pop() {
        let skipped = RefCell::new(Vec::new());
        let mut files = Tree::read_dir(&directory, |path, is_dir| {
            let name = format!("{prefix}{path}");
            let ignored = rules.ignores(&name, is_dir) || (root == boundary && name == FILE_NAME);
            let skip = ignored || directory.join(path).is_symlink();
            if skip {
                skipped.borrow_mut().push((path.to_owned(), ignored));
            }
            skip
        })?;
        for (path, ignored) in skipped.into_inner() {
            let (name, link) = (format!("{prefix}{path}"), directory.join(&path));
            if ignored {
                let is_installed = name.starts_with("templates") || name.starts_with("crds");
                if is_installed && crate::manifest::is_yaml(&name) && !name.contains("/.") {
                    output
                        .warnings
                        .push(format!("{name} is left out by .helmignore"));
                }
                continue;
            }
            let target = link.canonicalize().ok().filter(|target| {
                let inner = target.strip_prefix(&boundary);
                inner.is_ok_and(|inner| inner.iter().all(|part| part != ".git"))
                    && !link.starts_with(target)
            });
            let target = target.ok_or_else(|| {
                let boundary = boundary.display();
                format!("{name} is a link that is broken, loops or leaves {boundary}")
            })?;
            links += 1;
            if target.is_dir() {
                pending.push((format!("{name}/"), target));
            } else {
                let content = disk::read(&target, MAX_SOURCE_BYTES)?;
                bytes += content.len() as u64;
                within_limits(bytes, links)?;
                files.insert(&path, content)?;
            }
        }
        output.files.graft(&prefix, &files)?;
        bytes = output.files.iter().map(|(_, file)| file.len() as u64).sum();
        within_limits(bytes, links.max(output.files.iter().count()))?;
    }
    output.warnings.sort();
    Ok(output)
}

fn within_limits(bytes: u64, entries: usize) -> Result<(), TreeError> {
    if bytes > MAX_BYTES {
        Err(TreeError::TooLarge)
    } else if entries > MAX_ENTRIES {
        Err(TreeError::TooManyEntries)
    } else {
        Ok(())
    }
}
