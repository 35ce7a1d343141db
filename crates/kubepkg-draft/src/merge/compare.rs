//! Whole files: whether they are valid, whether they were edited, and which version a merge takes.

use serde_json::Value;

use super::lines;
use crate::conflict::{Conflict, Side};
use crate::error::Error;
use crate::files::{File, Files};
use crate::kptfile::{self, KPTFILE, Kptfile, is_kptfile};
use crate::resource::{is_same, own_comments, streams};
use crate::yaml::{Stream, is_yaml};

/// A conflict quotes a file up to this size.
const MAX_QUOTED: usize = 16 << 10;

/// The result of a merge.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Merged {
    /// The merged package.
    pub files: Files,
    /// Every local edit that was dropped and every upstream change that was not applied, sorted by file.
    pub conflicts: Vec<Conflict>,
}

impl From<Files> for Merged {
    fn from(files: Files) -> Self {
        Self {
            files,
            conflicts: Vec::new(),
        }
    }
}

impl Merged {
    /// Puts the result for a subpackage in its place.
    pub(crate) fn nest(&mut self, directory: &str, inner: Self) {
        self.files.replace(directory, inner.files);
        self.conflicts.extend(
            inner
                .conflicts
                .into_iter()
                .map(|conflict| conflict.below(directory)),
        );
    }

    /// Merges a file as text. If both sides changed the same lines, the local file stays.
    pub(super) fn whole_file(&mut self, path: &str, trees: [&Files; 3]) {
        let [base, upstream, local] = trees.map(|tree| tree.get(path));
        let takes_upstream = upstream != base && is_unedited(path, base, local);
        if !takes_upstream && upstream != base && !is_unedited(path, upstream, local) {
            let texts = [base, upstream, local].map(|data| str::from_utf8(data?).ok());
            if let Some(text) = lines::merge(texts) {
                return self.write(path, text.as_bytes(), trees);
            }
            self.file_conflict(path, trees, Side::Local);
        }
        if let Some(data) = if takes_upstream { upstream } else { local } {
            self.write(path, data, trees);
        }
    }

    /// Sets a file's content and merges its mode.
    pub(super) fn write(&mut self, path: &str, data: &[u8], trees: [&Files; 3]) {
        let [base, upstream, local] =
            trees.map(|tree| tree.0.get(path).map(|file| file.executable));
        let executable = if local == base {
            upstream.or(local)
        } else {
            local
        };
        self.files.set(
            path,
            Some(&File {
                data: data.into(),
                executable: executable.unwrap_or_default(),
            }),
        );
    }

    pub(super) fn file_conflict(&mut self, path: &str, trees: [&Files; 3], taken: Side) {
        let quote = |data: &[u8]| match str::from_utf8(data) {
            Ok(text) if text.len() <= MAX_QUOTED => Value::from(text),
            _ => Value::from(format!("({} bytes)", data.len())),
        };
        self.conflicts.push(Conflict::new(
            path,
            trees.map(|tree| tree.get(path).map(quote)),
            taken,
        ));
    }
}

/// Checks that a package can be stored and merged.
///
/// # Errors
/// A YAML file or Kptfile is invalid, a file holds one resource twice, or the package exceeds the limits.
pub fn validate(files: &Files) -> Result<(), Error> {
    files.check()?;
    Kptfile::all(files)?;
    streams(files).try_for_each(|stream| stream.map(drop))
}

/// Applies `read` to each input and names the input that it refuses.
pub(super) fn read_each<'a, T>(
    [base, upstream, local]: [&'a Files; 3],
    read: impl Fn(&'a Files) -> Result<T, Error>,
) -> Result<[T; 3], Error> {
    Ok([
        read(base).map_err(Error::input("base"))?,
        read(upstream).map_err(Error::input("upstream"))?,
        read(local).map_err(Error::input("local"))?,
    ])
}

/// The files that the user added, removed or edited.
pub(super) fn edits<'a>(base: &'a Files, local: &'a Files) -> impl Iterator<Item = &'a str> {
    base.differences(local)
        .filter(|path| !is_unedited(path, base.get(path), local.get(path)))
}

/// Whether `local` differs from `base` at most in white space and in what cloning adds.
pub(super) fn is_unedited(path: &str, base: Option<&[u8]>, local: Option<&[u8]>) -> bool {
    let Some((base, local)) = base.zip(local).filter(|(base, local)| base != local) else {
        return base == local;
    };
    let same_data = if is_kptfile(path) {
        authored(path, base).is_some_and(|base| Some(base) == authored(path, local))
    } else if is_yaml(path)
        && let (Ok(base), Ok(local)) = (Stream::parse(path, base), Stream::parse(path, local))
    {
        base.resources().count() == local.resources().count()
            && base
                .resources()
                .zip(local.resources())
                .all(|(base, local)| is_same(base, local))
    } else {
        false
    };
    same_data
        && own_comments(
            &String::from_utf8_lossy(local),
            &[&String::from_utf8_lossy(base)],
        )
        .is_empty()
}

/// The part of a Kptfile that people write.
fn authored(path: &str, data: &[u8]) -> Option<Value> {
    let mut value = Kptfile::parse(path, data).ok()?.value().clone();
    kptfile::clear_render_status(&mut value);
    kptfile::remove(&mut value, "upstreamLock");
    if path == KPTFILE {
        kptfile::remove(&mut value, "upstream");
        value["metadata"]["name"] = Value::Null;
    }
    Some(value)
}
