//! Upgrades a package or a subpackage to another version of its upstream.

use serde_json::json;

use crate::error::Error;
use crate::files::Files;
use crate::function::Functions;
use crate::kptfile::{self, KPTFILE, Kptfile};
use crate::merge::{Merged, Strategy, merge_fetching};
use crate::package::{confined, fetch_declared, prepare, with_context};
use crate::resource::text;
use crate::subpackage::{SubpackageDir, upgrade_subpackage};
use crate::unrender::Pipelines;
use crate::upstream::{Fetch, Upstream};

/// An upgrade that merges what people wrote: it undoes what pipelines rendered, merges, and renders again.
/// If the pipelines cannot run, their earlier output counts as edits.
#[must_use]
pub struct Upgrade<'a> {
    pipelines: Pipelines<'a>,
    fetch: &'a dyn Fetch,
    strategy: Option<Strategy>,
}

impl<'a> Upgrade<'a> {
    /// An upgrade of the whole `package`, with its Kptfile's strategy and the built-in functions.
    pub fn new(package: &'a Files, fetch: &'a dyn Fetch) -> Self {
        let pipelines = Pipelines {
            package,
            directory: None,
            functions: Functions::default(),
        };
        Self {
            pipelines,
            fetch,
            strategy: None,
        }
    }

    /// Upgrades only the subpackage in `directory`.
    pub fn subpackage(mut self, directory: impl Into<Option<SubpackageDir>>) -> Self {
        self.pipelines.directory = directory.into();
        self
    }

    /// Overrides the Kptfile's strategy.
    pub fn strategy(mut self, strategy: impl Into<Option<Strategy>>) -> Self {
        self.strategy = strategy.into();
        self
    }

    /// Sets the functions that the package is rendered with.
    pub fn functions(mut self, functions: Functions) -> Self {
        self.pipelines.functions = functions;
        self
    }

    /// Merges the changes from `old` to `new` and sets the lock to `new`.
    ///
    /// # Errors
    /// There is no such subpackage, or it is not locked to `old`, since a wrong base would turn edits into
    /// deletions; otherwise as [`merge`](crate::merge()).
    pub fn between(&self, old: &Upstream, new: &Upstream) -> Result<Merged, Error> {
        self.within(|local| self.merge(local, old, new))
    }

    /// Upgrades to another reference of the upstream that the Kptfile names; by default to an edited
    /// `upstream.git.ref`, or else to [`Fetch::latest`]. A given strategy replaces an existing `updateStrategy`.
    ///
    /// # Errors
    /// There is no lock or a version cannot be fetched; otherwise as [`Self::between`].
    pub fn to(&self, reference: Option<&str>) -> Result<Merged, Error> {
        self.within(|local| {
            let own = Kptfile::required(local)?;
            let lock = own.lock().ok_or(Error::NoLock)?;
            let mut target = own.upstream().unwrap_or_else(|| lock.clone()).at("");
            match reference {
                Some(reference) => reference.clone_into(&mut target.reference),
                None if target.reference == lock.reference => {
                    target.reference = self.fetch.latest(&target)?;
                }
                None => {}
            }
            let new = self.fetch.fetch(&target)?;
            let mut merged = self.merge(local, &self.fetch.fetch(&lock)?, &new)?;
            if let Some(strategy) = own.strategy().and(self.strategy) {
                kptfile::edit(&mut merged.files, KPTFILE, |value| {
                    value["upstream"]["updateStrategy"] = json!(strategy.as_str());
                })?;
            }
            Ok(merged)
        })
    }

    fn within(
        &self,
        upgrade: impl FnOnce(&Files) -> Result<Merged, Error>,
    ) -> Result<Merged, Error> {
        match &self.pipelines.directory {
            Some(directory) => upgrade_subpackage(self.pipelines.package, directory, upgrade),
            None => upgrade(self.pipelines.package),
        }
    }

    fn merge(&self, local: &Files, old: &Upstream, new: &Upstream) -> Result<Merged, Error> {
        let own = Kptfile::required(local)?;
        let lock = own.lock().ok_or(Error::NoLock)?;
        if (lock.path(), &lock.commit) != (old.lock.path(), &old.lock.commit) {
            let [given, locked] = [&old.lock, &lock].map(|at| format!("{at} ({:.12})", at.commit));
            return Err(Error::WrongBase { given, locked });
        }
        // The name that cloning put in the context is not an edit. A context with another name keeps it.
        let name = text(&own.value()["metadata"]["name"]);
        let is_named = with_context(local, name).is_ok_and(|named| named == *local);
        let cloned = |files| {
            if is_named {
                with_context(&prepare(files)?, name)
            } else {
                prepare(files)
            }
        };
        let base = cloned(&old.files).map_err(Error::input("base"))?;
        let upstream = cloned(&new.files).map_err(Error::input("upstream"))?;
        let fetch = confined(self.fetch, &new.lock);
        let merge = |local: &Files| {
            let mut merged =
                merge_fetching([&base, &upstream, local], self.strategy, Some(&fetch))?;
            kptfile::edit(&mut merged.files, KPTFILE, |value| {
                kptfile::set_upstream(value, &new.lock);
            })?;
            fetch_declared(&mut merged.files, &fetch).map(|()| merged)
        };
        let authored = self.pipelines.undo([&base, &upstream, local]);
        if authored != *local {
            let Merged { files, conflicts } = merge(&authored)?;
            if let Ok(files) = self.pipelines.redo(&files, &authored, local) {
                return Ok(Merged { files, conflicts });
            }
        }
        merge(local)
    }
}

/// [`Upgrade::between`] for a whole package, with the built-in functions.
///
/// # Errors
/// As [`Upgrade::between`].
pub fn upgrade_package(
    local: &Files,
    old: &Upstream,
    new: &Upstream,
    strategy: Option<Strategy>,
    fetch: &dyn Fetch,
) -> Result<Merged, Error> {
    Upgrade::new(local, fetch)
        .strategy(strategy)
        .between(old, new)
}

/// [`Upgrade::to`] for a whole package, with the built-in functions.
///
/// # Errors
/// As [`Upgrade::to`].
pub fn upgrade_to(
    local: &Files,
    reference: Option<&str>,
    strategy: Option<Strategy>,
    fetch: &dyn Fetch,
) -> Result<Merged, Error> {
    Upgrade::new(local, fetch).strategy(strategy).to(reference)
}
