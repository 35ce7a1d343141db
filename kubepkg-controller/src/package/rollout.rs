//! Derives from a package's history what the backend may take over and what it must not delete.

use std::collections::BTreeSet;

use kube::ResourceExt;
use kubepkg_api::v1::{ValuesKind, VolumePolicy};
use kubepkg_api::{CrdPolicy, keys};
use kubepkg_backend::{ImageRules, Placement, Rollout};

use super::desired::{Plan, is_adopting, is_requested, patches};
use super::relations::{Graph, names, neighbours};
use super::revision::{RecordedComponent, Revision};
use super::state::State;
use super::stored::note;

fn placements<'a>(
    components: impl IntoIterator<Item = &'a RecordedComponent>,
) -> BTreeSet<Placement> {
    components
        .into_iter()
        .map(|component| component.placement.clone())
        .collect()
}

fn applied(revision: &Revision) -> impl Iterator<Item = &RecordedComponent> {
    revision
        .components
        .iter()
        .filter(|component| component.backend_revision.is_some())
}

fn of_package(s: &State) -> Rollout {
    let mut rollout = Rollout::default();
    rollout.package = s.package.name_any();
    rollout.uid = s.package.uid().unwrap_or_default();
    rollout.group = s.operator.group.to_string();
    rollout.secrets.clone_from(&s.secrets);
    rollout.version = s.latest().map(|r| r.version.clone()).unwrap_or_default();
    rollout.keep_crds = s.package.spec.crd_policy() != CrdPolicy::Delete;
    rollout.skip_delete_hooks = is_requested(&s.package, keys::NO_HOOKS);
    rollout
}

/// The rollout of a pre-upgrade hook. Its volumes, which may hold a backup, are deleted only after a first-time success.
pub(super) fn of_hook(s: &State) -> Rollout {
    let mut rollout = of_package(s);
    rollout.standalone = true;
    rollout.wait_for_jobs = true;
    rollout.keep_crds = true;
    rollout.keep_volumes = s.package.spec.volume_policy == Some(VolumePolicy::Retain)
        || s.latest()
            .is_none_or(|latest| !latest.is_good() || is_retry(s, latest));
    rollout
}

/// The rollout of the newest revision, or of the package's removal.
pub(super) fn current(s: &State, graph: &Graph) -> Rollout {
    let mut rollout = of_package(s);
    let good = s.running();
    // The garbage collector deletes the revisions first when a Package is deleted in the foreground.
    let remembered = s
        .package
        .status
        .as_ref()
        .and_then(|status| u64::try_from(status.current_revision).ok());
    let baseline = good
        .map(|good| good.number)
        .or(remembered)
        .unwrap_or_default();
    rollout.baseline = baseline;
    rollout.installed = placements(
        s.revisions
            .iter()
            .filter(|r| r.number >= baseline)
            .flat_map(|r| applied(r)),
    );
    rollout.previous = placements(s.revisions.iter().flat_map(|r| &r.components));
    rollout
        .retained
        .extend(good.iter().flat_map(|good| good.listed(note::RETAINED)));
    rollout
        .deferred
        .extend(good.iter().flat_map(|good| good.listed(note::DEFERRED)));
    let related = neighbours::related(graph, s.name());
    rollout.moving = names(related.iter().copied().filter(|node| node.is_moving()));
    rollout.related = names(related);
    rollout.keep_volumes = keeps_volumes(s);
    let adopting = is_adopting(&s.package);
    if s.package.metadata.deletion_timestamp.is_some() {
        rollout.removal = true;
        rollout
            .previous
            .extend(s.answers.marked.iter().flatten().flatten().cloned());
        // Removing a package whose adoption never succeeded gives back what it took.
        rollout.keep_adopted = adopting || baseline == 0;
        rollout.undo_adoptions_after = Some(baseline).filter(|_| rollout.keep_adopted);
    } else if let Some(revision) = s.latest() {
        rollout.wanted = placements(&revision.components);
        rollout.previous = &rollout.previous - &rollout.wanted;
        if revision.restored_from.is_none() {
            rollout.done = placements(applied(revision));
        }
        let recovers = revision.restored_from.is_some() || is_retry(s, revision);
        rollout.undo_adoptions_after = revision.restored_from.or(Some(baseline));
        rollout.keep_adopted = recovers;
        rollout.keep_crds |= recovers;
        let restored = revision.restored_from.and_then(|from| s.revision(from));
        let components = restored.iter().flat_map(|r| &r.components);
        rollout
            .restores
            .extend(components.filter_map(|c| Some((c.placement.clone(), c.backend_revision?))));
        rollout
            .spared_crds
            .extend(revision.listed(note::SPARED_CRDS));
        rollout.keep_volumes |= !revision.is_in_flight()
            || recovers
            || adopting
            || good.is_some_and(|good| relocates(good, revision));
    }
    rollout
}

/// Volumes are deleted only on request: by their policy, or by removing a package that no hub manages.
pub(super) fn keeps_volumes(s: &State) -> bool {
    match s.package.spec.volume_policy {
        Some(policy) => policy != VolumePolicy::Delete,
        None => !s.is_deleted() || s.package.labels().contains_key(keys::PACKAGE_SET_LABEL),
    }
}

/// Adds what concerns the release that is written, and what the desired state says about its component.
pub(super) fn writing(
    s: &State,
    mut rollout: Rollout,
    component: &str,
    at: &Placement,
    plan: Option<&Plan>,
) -> Rollout {
    let good = s
        .revisions
        .iter()
        .filter(|r| r.is_good())
        .flat_map(|r| &r.components);
    rollout.protected.extend(
        good.filter(|c| c.placement == *at)
            .filter_map(|c| c.backend_revision),
    );
    if let Some(plan) = plan {
        rollout.wait_strategy = plan
            .installs
            .get(component)
            .and_then(|install| install.wait_strategy);
        rollout.optional_values = plan.inputs.platform_only_keys(component, &s.package);
        let own = s.package.spec.components.get(component);
        rollout.has_secret_values = !plan.inputs.platform_values.is_empty()
            || own.is_some_and(|own| {
                own.values_from
                    .iter()
                    .any(|from| from.kind == ValuesKind::Secret)
            });
        rollout.images = ImageRules::new(plan.inputs.images.clone(), plan.source.images.clone());
        rollout.patches = patches(&s.package, component).to_vec();
    }
    rollout
}

/// Whether a revision repeats one that failed, after the backoff or on request.
fn is_retry(s: &State, revision: &Revision) -> bool {
    let rolled_back = |number: &u64| {
        s.revision(*number)
            .is_some_and(|r| r.restored_from.is_some() && !r.requested)
    };
    let before = (1..revision.number)
        .rev()
        .find(|number| !rolled_back(number));
    // The history limit never removes the newest good revision, so a missing one has failed.
    revision.attempt > 1
        || before.is_some_and(|number| {
            s.revision(number)
                .is_none_or(|before| !before.is_good() && before.version == revision.version)
        })
}

/// Whether a component moves to another release. Volumes named after the release or its namespace cannot follow it.
fn relocates(from: &Revision, to: &Revision) -> bool {
    let mut dropped = from
        .components
        .iter()
        .filter(|old| !to.owns(&old.placement));
    dropped.any(|old| {
        let mut added = to
            .components
            .iter()
            .filter(|new| !from.owns(&new.placement));
        added.any(|new| new.name == old.name || new.chart_digest == old.chart_digest)
    })
}
