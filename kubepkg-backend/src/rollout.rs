//! The package-wide context of a backend call. A package owns its objects, whichever release renders them.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Placement, Redactor, Target};

/// One revision of a package being applied, or the package being removed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "the options are independent")]
pub struct Rollout {
    /// The name of the package.
    pub package: String,
    /// The UID of the Package object.
    pub uid: String,
    /// The API group of the Package, to distinguish it from one of the same name under another operator; empty if unknown.
    pub group: String,
    /// The releases that the package has afterwards.
    pub wanted: BTreeSet<Placement>,
    /// The wanted releases that are already applied. Their objects cannot be taken over.
    pub done: BTreeSet<Placement>,
    /// Other releases that the package's history mentions. They may be gone, or belong to someone else.
    pub previous: BTreeSet<Placement>,
    /// The releases that the package is known to have installed, in the baseline revision or later.
    pub installed: BTreeSet<Placement>,
    /// The last package revision that succeeded, and was therefore pruned; 0 if there is none.
    pub baseline: u64,
    /// Releases adopted after this package revision are handed back instead of uninstalled.
    pub undo_adoptions_after: Option<u64>,
    /// The package is being removed.
    pub removal: bool,
    /// The release shares no objects with other releases and prunes its own, as a pre-upgrade hook does.
    pub standalone: bool,
    /// Jobs are ready only once they are complete.
    pub wait_for_jobs: bool,
    /// Delete no PersistentVolumeClaim or PersistentVolume, also not through its owner or its namespace.
    pub keep_volumes: bool,
    /// Delete nothing that existed before the package took it over.
    pub keep_adopted: bool,
    /// Delete no CustomResourceDefinition.
    pub keep_crds: bool,
    /// Uninstall releases without running their charts' delete hooks.
    pub skip_delete_hooks: bool,
    /// Top-level value keys to drop if the chart's schema does not allow them.
    pub optional_values: BTreeSet<String>,
    /// The `install.waitStrategy` of the component being applied.
    pub wait_strategy: Option<kubepkg_api::WaitStrategy>,
    /// The patches of the component being applied; empty unless the backend supports them.
    pub patches: Vec<kubepkg_api::v1::ObjectPatch>,
    /// What to do with the images of the component being applied.
    pub images: crate::ImageRules,
    /// Some values of the component being applied come from a Secret, and may be stored only in one.
    pub has_secret_values: bool,
    /// The values that must not be logged.
    pub secrets: Redactor,
    /// The version of the package that is being applied or restored, for the release records.
    pub version: String,
    /// The last [`Pruned::retained`].
    pub retained: Vec<String>,
    /// The last [`Pruned::deferred`].
    pub deferred: Vec<String>,
    /// The packages that this one requires or is required by. It takes over objects that they no longer render.
    pub related: BTreeSet<String>,
    /// The related packages that have a change pending or in progress. This one also takes over objects that they
    /// still render, and defers its deletions, because they may be about to render the objects.
    pub moving: BTreeSet<String>,
    /// In a rollback, the backend revision that each wanted release returns to.
    pub restores: BTreeMap<Placement, u64>,
    /// The names of the CRDs that a rollback leaves as they are.
    pub spared_crds: BTreeSet<String>,
    /// Backend revisions of the release being written that the history limit must not remove.
    pub protected: BTreeSet<u64>,
}

impl Rollout {
    #[cfg(any(feature = "flux", feature = "helm"))]
    pub(crate) fn api_group(&self) -> &str {
        if self.group.is_empty() {
            "kubepkg.dev"
        } else {
            &self.group
        }
    }

    /// The context of a release that is managed by itself.
    pub fn standalone(target: &Target) -> Self {
        Self {
            package: target.package.clone(),
            uid: target.uid.clone(),
            standalone: true,
            keep_crds: target.keep_crds,
            ..Self::default()
        }
    }
}

/// The result of [`Backend::prune`](crate::v2::Backend::prune).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Pruned {
    /// Objects that are still terminating. Call again until there are none.
    pub pending: Vec<String>,
    /// Objects that stay, or may stay, although the package no longer has them, each with the reason.
    pub left_behind: Vec<String>,
    /// All volumes that the package keeps but no longer renders, sorted, as `Kind namespace/name`. Complete once the
    /// releases that are not wanted are uninstalled.
    pub retained: Vec<String>,
    /// Objects that a package in [`Rollout::moving`] may still take over. Prune again when none is moving.
    pub deferred: Vec<String>,
}
