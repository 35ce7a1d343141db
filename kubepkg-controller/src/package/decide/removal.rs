//! Takes a deleted package apart, or lets go of it.
//!
//! Every release that any retained revision had is removed, newest revision and last component first; what belongs to
//! somebody else is left alone. Revisions may have been lost, so the releases that bear the package's mark are asked for
//! too. Only when nothing is left does the finalizer go.

use std::time::Duration;

use kube::ResourceExt as _;
use kubepkg_api::v1::VolumePolicy;
use kubepkg_api::{CrdPolicy, keys};
use kubepkg_backend::Feature;

use super::{crds, hooks, operations, repair};
use crate::package::gates;
use crate::package::relations::{self, Graph};
use crate::package::report::Settled;
use crate::package::state::State;
use crate::package::step::{Action, Flow, PruneStage, Question, first};

/// The finalizer with which Kubernetes asks the garbage collector to orphan an object's dependents.
const ORPHAN: &str = "orphan";

pub(super) fn take_apart(s: &State, graph: &Graph) -> Flow<Settled> {
    if !s.has_finalizer(keys::CLEANUP_FINALIZER) {
        let settled = Settled::progressing("being removed".to_owned(), Duration::ZERO);
        return Ok(Settled {
            look_again: None,
            ..settled
        });
    }
    // Once the garbage collector has done its part, only the revisions show that the deletion was an orphaning one.
    let is_orphaned = s.has_finalizer(ORPHAN)
        || s.revisions
            .iter()
            .any(|r| r.object.owner_references().is_empty());
    if is_orphaned || s.answers.is_own_crd_deleted.ok_or(Question::OwnCrd)? {
        if !s.answers.is_crd_refused {
            crds::release_all(s, graph, true)?;
        }
        return Err(Action::RemoveFinalizer(true).into());
    }
    repair::same_backend(s)?;
    let is_retaining = s.package.spec.volume_policy == Some(VolumePolicy::Retain);
    if is_retaining && !s.operator.supports(Feature::KeepVolumes) && s.latest().is_some() {
        return Ok(gates::invalid(format!(
            "the {} backend cannot keep volumes; annotate them with helm.sh/resource-policy=keep and remove spec.volumePolicy",
            s.operator.backend
        )));
    }
    let deleted_at = s
        .package
        .metadata
        .deletion_timestamp
        .as_ref()
        .map_or(s.now, |time| time.0);
    first(relations::removal::wait(
        graph,
        s.name(),
        s.now.duration_since(deleted_at).unsigned_abs(),
    ))?;

    let keeps_crds = s.package.spec.crd_policy() != CrdPolicy::Delete;
    if keeps_crds && !s.answers.is_crd_refused {
        // The package's own admission policy may refuse this. A backend that spares CRDs by itself can go first.
        crds::release_all(s, graph, s.operator.supports(Feature::Handover))?;
    }
    hooks::clean_up(s)?;
    let recorded = s.left_by(0..u64::MAX, None);
    operations::drop_releases(s, graph, &recorded, "")?;
    match s.answers.marked.as_ref().ok_or(Question::Marked)? {
        Ok(marked) => {
            let unrecorded = marked
                .iter()
                .filter(|at| recorded.iter().all(|(_, known)| known != at));
            let unrecorded: Vec<_> = unrecorded.map(|at| (at.release.as_str(), at)).collect();
            operations::drop_releases(s, graph, &unrecorded, "")?;
        }
        Err(problem) if problem.transient => return Ok(s.back_off(problem.message.clone())),
        // An operator that may not look everywhere removes what is on record.
        Err(_) => {}
    }
    operations::prune(s, graph, PruneStage::Last)?;
    if keeps_crds {
        crds::release_all(s, graph, false)?;
    } else {
        crds::delete(s, graph)?;
    }
    Err(Action::RemoveFinalizer(false).into())
}
