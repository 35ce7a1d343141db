//! Performs one action, and puts its result into the state.

use std::collections::BTreeSet;
use std::time::Duration;

use kube::ResourceExt as _;
use kubepkg_api::{condition, keys};
use kubepkg_backend::v2::{
    ApplyRequest, PruneRequest, ResumeRequest, RollbackRequest, UninstallRequest,
};
use kubepkg_backend::{Outcome, Rollout};
use serde_json::json;

use super::context::Context;
use super::error::Error;
use super::events::{self, Notice};
use super::report::Settled;
use super::settings::Problem;
use super::state::State;
use super::status::status_of;
use super::step::{Action, Call, PruneStage};
use super::stored::note;
use super::{conditions, crds, drift, namespaces, write};

/// The most objects that one event names; its note is limited to 1 KiB.
const OBJECTS_PER_EVENT: usize = 6;
const IMAGES_PER_EVENT: usize = 3;

pub(super) async fn perform(ctx: &Context, s: &mut State, action: Action) -> Result<(), Error> {
    if !can_defer_save(s, &action) {
        save(ctx, s).await?;
    }
    let event = events::of(s, &action);
    match &action {
        Action::AddFinalizer | Action::RemoveFinalizer(_) => {
            s.assume(&action);
            write::metadata(ctx, s, json!({ "finalizers": s.package.finalizers() })).await?;
        }
        Action::EndAdoption => {
            let (key, value) = super::adoption::end(&s.package);
            write::metadata(ctx, s, json!({ "annotations": { key: value } })).await?;
        }
        Action::AcceptRollback | Action::RefuseRollback(_) | Action::Lead(_) => {
            answer_rollback(ctx, s, &action).await?;
        }
        Action::Reserve(_) => s.assume(&action),
        Action::Record(draft) => {
            write::revision(ctx, s, draft).await?;
            s.unsaved = Some(draft.revision.number);
        }
        Action::RecordComponent { revision, .. } => {
            s.assume(&action);
            s.unsaved = Some(*revision);
        }
        Action::SetPhase { revision, .. } => {
            s.assume(&action);
            s.unsaved = None;
            write::revision_status(ctx, s, *revision).await?;
            s.revision(*revision)
                .into_iter()
                .for_each(|settled| ctx.telemetry.revision(s.name(), settled));
        }
        Action::Rebuild(rebuilt) => {
            s.assume(&action);
            write::revision_status(ctx, s, rebuilt.number).await?;
        }
        Action::Note(revision, notes) => {
            write::revision_metadata(ctx, s, *revision, json!({ "annotations": notes })).await?;
            s.assume(&action);
        }
        Action::Forget(revision) => {
            if let Some(stored) = s.revision(*revision) {
                write::delete_revision(ctx, &stored.object).await?;
            }
            s.assume(&action);
        }
        Action::Own(revision) => write::owner(ctx, s, *revision).await?,
        Action::Privileged(needed) => privileges(ctx, s, needed).await?,
        Action::AnnotateCrd {
            name,
            annotations,
            may_fail,
        } => match crds::annotate(ctx, s, name, annotations).await {
            Err(error) if *may_fail && error.is_refusal() => s.answers.is_crd_refused = true,
            result => result?,
        },
        Action::DeleteCrd(name) => crds::delete(ctx, s, name).await?,
        Action::CorrectDrift => {
            s.assume(&action);
            drift::correct(ctx, s).await;
        }
        Action::Backend(rollout, call) => backend(ctx, s, rollout, call).await?,
    }
    if let Some(event) = event {
        ctx.publish(&s.package, &event).await;
    }
    Ok(())
}

/// Whether the progress of a revision can stay unsaved during an action, so that one write covers several steps.
///
/// A restart loses nothing by it: a revision without a phase counts as Applying, and the backend recognises a component
/// that it has applied.
fn can_defer_save(s: &State, action: &Action) -> bool {
    let mut components = s.latest().into_iter().flat_map(|r| &r.components);
    match action {
        Action::RecordComponent { .. } | Action::Backend(_, Call::Prune(PruneStage::Last)) => true,
        Action::SetPhase { revision, .. } => s.unsaved == Some(*revision),
        Action::Backend(rollout, Call::Apply(_)) => {
            !rollout.standalone && components.all(|c| c.backend_revision.is_none())
        }
        _ => false,
    }
}

/// Writes the progress of a revision that is not saved yet.
pub(super) async fn save(ctx: &Context, s: &mut State) -> Result<(), Error> {
    match s.unsaved.take() {
        Some(number) => write::revision_status(ctx, s, number).await,
        None => Ok(()),
    }
}

/// Answers in the status first, so that whoever sees the request gone also sees the answer.
async fn answer_rollback(ctx: &Context, s: &mut State, action: &Action) -> Result<(), Error> {
    let target = s
        .package
        .annotations()
        .get(keys::ROLLBACK_TO)
        .cloned()
        .unwrap_or_default();
    let started =
        Settled::progressing(format!("rolling back to revision {target}"), Duration::ZERO);
    let mut wanted = status_of(s, &started.clone().into());
    condition::remove(&mut wanted.conditions, keys::ROLLBACK_REFUSED);
    let mut annotations = json!({ keys::ROLLBACK_TO: null });
    match action {
        Action::RefuseRollback(why) => {
            wanted = s.package.status.clone().unwrap_or_default();
            conditions::refuse_rollback(s, &mut wanted.conditions, why);
        }
        Action::Lead(intent) => annotations[keys::PLAN] = json!(intent.text()),
        _ => {}
    }
    write::status(ctx, s, &started.report, wanted).await?;
    write::metadata(ctx, s, json!({ "annotations": annotations })).await
}

async fn privileges(ctx: &Context, s: &mut State, needed: &[String]) -> Result<(), Error> {
    let (newest, package) = (s.newest(), s.name().to_owned());
    let noted = |names: &[String]| json!({ "annotations": { note::PRIVILEGED: names.join(",") } });
    // Written first, so that a package without the note is known to have no privileged namespace.
    if s.latest()
        .is_some_and(|latest| latest.note(note::PRIVILEGED).is_none())
    {
        write::revision_metadata(ctx, s, newest, noted(&[])).await?;
    }
    let names = needed.iter().cloned().collect();
    namespaces::grant(ctx, &package, &names).await?;
    if s.latest().is_some_and(|latest| !latest.is_in_flight()) {
        namespaces::revoke(ctx, &package, &names).await?;
    }
    write::revision_metadata(ctx, s, newest, noted(needed)).await
}

async fn backend(
    ctx: &Context,
    s: &mut State,
    rollout: &Rollout,
    call: &Call,
) -> Result<(), Error> {
    let outcome = match call {
        Call::Apply(component) => {
            if !ctx.platform.namespace_labels.is_empty() {
                namespaces::ensure(ctx, &component.target.placement.namespace).await?;
            }
            ctx.backend
                .apply(ApplyRequest::new(rollout, component))
                .await
        }
        Call::Resume(target) => {
            let resumed = ctx
                .backend
                .resume(ResumeRequest::new(rollout, target))
                .await;
            resumed.map(|outcome| outcome.unwrap_or(Outcome::Gone))
        }
        Call::Rollback(target, to) => {
            ctx.backend
                .rollback(RollbackRequest::new(rollout, target, *to))
                .await
        }
        Call::Uninstall(target) => {
            ctx.backend
                .uninstall(UninstallRequest::new(rollout, target))
                .await
        }
        Call::Prune(stage) => return prune(ctx, s, rollout, *stage).await,
    };
    for images in rollout.images.take_reported().chunks(IMAGES_PER_EVENT) {
        let notice = Notice {
            warning: true,
            reason: "UnpinnedImage",
            action: "Apply",
            note: format!("the package does not pin {}", images.join(", ")),
        };
        ctx.publish(&s.package, &notice).await;
    }
    s.observe(call, outcome.map_err(|error| Problem::of(&error)));
    Ok(())
}

async fn prune(
    ctx: &Context,
    s: &mut State,
    rollout: &Rollout,
    stage: PruneStage,
) -> Result<(), Error> {
    let newest = s.newest();
    let pruned = ctx.backend.prune(PruneRequest::new(rollout)).await;
    if let (Ok(pruned), PruneStage::Last) = (&pruned, stage)
        && pruned.pending.is_empty()
    {
        for objects in pruned.left_behind.chunks(OBJECTS_PER_EVENT) {
            let notice = Notice {
                warning: true,
                reason: "LeftBehind",
                action: if rollout.removal { "Remove" } else { "Prune" },
                note: format!("left behind: {}", objects.join(", ")),
            };
            ctx.publish(&s.package, &notice).await;
        }
        let ends_a_change =
            rollout.removal || s.latest().is_some_and(|r| r.number > 1 && r.is_in_flight());
        if ends_a_change && s.may_have_privileges() {
            let staying = s.latest().filter(|_| !rollout.removal);
            let needed: BTreeSet<_> = staying
                .into_iter()
                .flat_map(|r| r.listed(note::PRIVILEGED))
                .collect();
            namespaces::revoke(ctx, &rollout.package, &needed).await?;
        }
    }
    s.answers
        .pruned
        .insert((newest, stage), pruned.map_err(|error| Problem::of(&error)));
    Ok(())
}
