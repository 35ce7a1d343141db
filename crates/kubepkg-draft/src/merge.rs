//! The three-way merge of packages: pure functions from three sets of files to a fourth.
//!
//! Throughout these modules, an array of three holds base, upstream and local, in this order.

mod compare;
mod fields;
mod lines;
mod resources;
mod schema;
mod strategy;
mod tree;

use crate::error::Error;
use crate::files::Files;
use crate::kptfile::Kptfile;
use crate::upstream::Fetch;

pub use compare::{Merged, validate};
pub use strategy::Strategy;
use tree::{Merger, Role};

/// Applies the changes from `base` to `upstream` to `local`.
///
/// Without a `strategy`, the local Kptfile's `updateStrategy` applies, or else `resource-merge`. The Kptfile keeps its
/// name, `upstream` and `upstreamLock`; [`upgrade_package`](crate::upgrade_package) also updates the last two.
///
/// # Errors
/// An input is invalid, both sides added the same subpackage, or `fast-forward` meets local edits.
pub fn merge(
    base: &Files,
    upstream: &Files,
    local: &Files,
    strategy: Option<Strategy>,
) -> Result<Merged, Error> {
    merge_fetching([base, upstream, local], strategy, None)
}

/// Like [`merge`]; with `fetch`, it also follows the subpackages that upstream only declares.
pub(crate) fn merge_fetching(
    trees: [&Files; 3],
    strategy: Option<Strategy>,
    fetch: Option<&dyn Fetch>,
) -> Result<Merged, Error> {
    let kptfile = Kptfile::root(trees[2]).map_err(Error::input("local"))?;
    let strategy = match (strategy, kptfile.as_ref().and_then(Kptfile::strategy)) {
        (None, Some(name)) => name.parse()?,
        _ => strategy.unwrap_or_default(),
    };
    Merger::run(trees, strategy, fetch, Role::Clone)
}

/// Combines the edits of two people who both started from `base`.
///
/// # Errors
/// [`Error::Diverged`] if an edit of either would be lost; otherwise as [`merge`].
pub fn combine(base: &Files, theirs: &Files, ours: &Files) -> Result<Files, Error> {
    if theirs == base || theirs == ours {
        return Ok(ours.clone());
    }
    if ours == base {
        return Ok(theirs.clone());
    }
    let Merged { files, conflicts } = Merger::run(
        [base, theirs, ours],
        Strategy::ResourceMerge,
        None,
        Role::Copy,
    )?;
    if conflicts.is_empty() {
        Ok(files)
    } else {
        Err(Error::Diverged { conflicts })
    }
}
