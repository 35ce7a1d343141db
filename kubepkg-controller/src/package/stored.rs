//! A stored revision with the operator's notes on it, and the draft of a new one.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use kube::ResourceExt as _;
use kubepkg_api::ApiGroup;
use kubepkg_api::v1::{Package, PackageRevision};
use kubepkg_backend::Placement;
use kubepkg_plan::Record;

use super::revision::{NewRevision, Revision};

/// Annotations in which the operator keeps notes on a PackageRevision. Unlike its status, they survive a backup.
pub(super) mod note {
    /// Present on revisions recorded by an operator that keeps these notes.
    pub(crate) const FORMAT: &str = "kubepkg.dev/format";
    /// The backend that it was applied with.
    pub(crate) const BACKEND: &str = "kubepkg.dev/backend";
    /// Why the revision failed.
    pub(crate) const FAILURE: &str = "kubepkg.dev/failure";
    /// The hook releases that are yet to be uninstalled, as `namespace/name`, separated by commas.
    pub(crate) const HOOKS: &str = "kubepkg.dev/hook-releases";
    /// The namespaces that it made privileged, separated by commas.
    pub(crate) const PRIVILEGED: &str = "kubepkg.dev/privileged-namespaces";
    /// When each component with readiness checks was started, as a JSON object.
    pub(crate) const STARTED: &str = "kubepkg.dev/components-started";
    /// The version that it upgrades from, if releases ran before the first revision.
    pub(crate) const FROM_VERSION: &str = "kubepkg.dev/from-version";
    /// The volumes that the package keeps but no longer renders, separated by commas.
    pub(crate) const RETAINED: &str = "kubepkg.dev/retained-volumes";
    /// The objects whose deletion waits for a related package, separated by commas.
    pub(crate) const DEFERRED: &str = "kubepkg.dev/deferred-deletions";
    /// The CRDs that a rollback leaves as they are, separated by commas.
    pub(crate) const SPARED_CRDS: &str = "kubepkg.dev/spared-crds";
    /// The package's CRDs in `crds/` that are not upgraded, as `component/name`, separated by commas.
    pub(crate) const OUTDATED_CRDS: &str = "kubepkg.dev/outdated-crds";
}

/// Notes to set, or with `None` to remove.
pub(super) type Notes = BTreeMap<&'static str, Option<String>>;

/// A list as the value of a note; an empty one has none.
pub(super) fn list_note<'a>(items: impl IntoIterator<Item = &'a String>) -> Option<String> {
    let items: Vec<&str> = items.into_iter().map(String::as_str).collect();
    Some(items.join(",")).filter(|text| !text.is_empty())
}

/// A revision that is about to be recorded, with its notes.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Draft {
    pub(super) revision: NewRevision,
    pub(super) notes: Notes,
}

impl Draft {
    pub(super) fn object(&self, group: &ApiGroup, package: &Package) -> PackageRevision {
        let mut object = self.revision.to_object(group, package);
        annotate(&mut object, &self.notes);
        object
    }
}

fn annotate(object: &mut PackageRevision, notes: &Notes) {
    for (key, value) in notes {
        match value {
            Some(value) => object
                .annotations_mut()
                .insert((*key).to_owned(), value.clone()),
            None => object.annotations_mut().remove(*key),
        };
    }
}

/// A recorded revision.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Stored {
    pub(super) object: PackageRevision,
    /// May be ahead of `object`, by progress that is not written yet.
    revision: Revision,
    pub(super) record: Record,
}

impl Deref for Stored {
    type Target = Revision;

    fn deref(&self) -> &Revision {
        &self.revision
    }
}

impl Stored {
    pub(super) fn read(object: PackageRevision) -> Self {
        Self {
            revision: Revision::of(&object),
            record: Record::read(&object),
            object,
        }
    }

    /// Changes what its status holds.
    pub(super) fn update(&mut self, change: impl FnOnce(&mut Revision)) {
        change(&mut self.revision);
        self.object.status = Some(self.revision.status());
        self.record.phase = self.revision.phase;
    }

    pub(super) fn annotate(&mut self, notes: &Notes) {
        annotate(&mut self.object, notes);
        *self = Self::read(self.object.clone());
    }

    pub(super) fn note(&self, key: &str) -> Option<&str> {
        self.object.annotations().get(key).map(String::as_str)
    }

    /// The items of a note that is a list.
    pub(super) fn listed(&self, key: &str) -> impl Iterator<Item = String> + use<'_> {
        self.note(key)
            .unwrap_or_default()
            .split_terminator(',')
            .map(str::to_owned)
    }

    /// The releases of its pre-upgrade hooks that are not uninstalled yet, in order.
    pub(super) fn hooks(&self) -> Vec<Placement> {
        let placements = self.listed(note::HOOKS).filter_map(|release| {
            let (namespace, release) = release.split_once('/')?;
            Some(Placement {
                namespace: namespace.to_owned(),
                release: release.to_owned(),
            })
        });
        placements.collect()
    }

    pub(super) fn placements(&self) -> impl Iterator<Item = &Placement> + Clone {
        self.components.iter().map(|component| &component.placement)
    }

    /// Its record with only the relations of its source, as other packages see it.
    pub(super) fn summary(&self) -> Record {
        let mut record = self.record.clone();
        let whole = record.whole_source();
        if let Some(relations) =
            whole.map(|source| Record::relations(source, Some(&record.variant)))
        {
            (record.source, record.is_whole) = (Some(Arc::new(relations)), false);
        }
        record
    }
}
