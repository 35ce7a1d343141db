//! Performs one [`Step`] and puts its result into the [`ClusterState`].

use std::collections::BTreeSet;

use kube::{Resource, ResourceExt};
use kubepkg_api::{condition, keys};
use kubepkg_backend::Rollout;
use serde_json::json;

use super::act::{self, problem};
use super::decide::{Action, Decision};
use super::events::Notice;
use super::report::Report;
use super::state::{ClusterState, PruneStage, note};
use super::status::{status, whole_seconds};
use super::step::Step;
use super::{Context, Error, drift, health, namespaces, observe, rollout};

/// The most objects that one event names; its note is limited to 1 KiB.
const OBJECTS_PER_EVENT: usize = 6;

pub(super) async fn perform(
    ctx: &Context,
    state: &mut ClusterState,
    step: Step,
) -> Result<(), Error> {
    if !can_defer_save(state, &step) {
        save(ctx, state).await?;
    }
    let newest = state.newest();
    let o = &mut state.observed;
    let package = o.package.name_any();
    match step {
        Step::Core(Decision::Ask(question)) => observe::answer(ctx, o, question).await,
        Step::Core(Decision::Settle(settled)) => report(ctx, state, &settled.report).await?,
        Step::Core(Decision::Act(action)) => {
            let rollout = rollout::current(o);
            act_in(ctx, state, rollout, action).await?;
        }
        Step::Hook(action) => {
            let rollout = rollout::of_hook(o);
            act_in(ctx, state, rollout, action).await?;
        }
        Step::Note {
            revision,
            key,
            value,
        } => write_note(ctx, state, revision, key, value).await?,
        Step::Check {
            component,
            placement,
            install,
        } => {
            state.health.insert(
                (newest, component),
                health::check(ctx, &placement, &install).await,
            );
        }
        Step::Prune(when) => prune(ctx, state, when).await?,
        Step::EndAdoption => act::drop_annotation(ctx, o, keys::ADOPT).await?,
        Step::Privileged(needed) => {
            // Written first, so that a package without the note is known to have no privileged namespace.
            if state.note(newest, note::PRIVILEGED).is_none() {
                write_note(ctx, state, newest, note::PRIVILEGED, Some(String::new())).await?;
            }
            namespaces::grant(ctx, &package, &needed).await?;
            if state
                .observed
                .latest()
                .is_some_and(|latest| !latest.is_in_flight())
            {
                namespaces::revoke(ctx, &package, &needed).await?;
            }
            write_note(
                ctx,
                state,
                newest,
                note::PRIVILEGED,
                Some(Vec::from_iter(needed).join(",")),
            )
            .await?;
        }
        Step::ReadRecords(placement) => {
            let records = ctx
                .backend
                .records(kubepkg_backend::v2::ReleaseRequest::new(
                    &package, &placement,
                ))
                .await;
            state
                .records
                .insert(placement, records.map_err(|error| problem(&error)));
        }
        Step::Rebuild(rebuilt) => {
            let number = rebuilt.number;
            state.stored.insert(
                number,
                act::update(ctx, o, number, |revision| *revision = *rebuilt).await?,
            );
        }
        Step::Own(number) => {
            let owners = json!({ "ownerReferences": [o.package.controller_owner_ref(&ctx.group)] });
            state
                .stored
                .insert(number, act::patch_revision(ctx, o, number, owners).await?);
        }
    }
    state.redact();
    Ok(())
}

/// Whether the progress of a revision can stay unsaved during a step, so that one write covers several steps.
///
/// A restart loses nothing by it: a revision without a phase counts as Applying, and the backend recognises a component
/// that it has applied.
fn can_defer_save(state: &ClusterState, step: &Step) -> bool {
    let mut components = state
        .observed
        .latest()
        .into_iter()
        .flat_map(|r| &r.components);
    match step {
        Step::Core(Decision::Ask(_) | Decision::Act(Action::RecordComponent { .. }))
        | Step::Prune(PruneStage::Last) => true,
        Step::Core(Decision::Act(Action::SetPhase { revision, .. })) => {
            state.unsaved == Some(*revision)
        }
        Step::Core(Decision::Act(Action::Apply(_))) => {
            components.all(|c| c.backend_revision.is_none())
        }
        _ => false,
    }
}

async fn save(ctx: &Context, state: &mut ClusterState) -> Result<(), Error> {
    if let Some(number) = state.unsaved.take() {
        act::update(ctx, &mut state.observed, number, |_| {}).await?;
    }
    Ok(())
}

/// Writes the status at the end of a pass.
async fn report(ctx: &Context, state: &mut ClusterState, report: &Report) -> Result<(), Error> {
    let mut wanted = status(&state.observed, report);
    if state.inputs.settings.suspend {
        let (message, now) = ("spec.suspend is true", whole_seconds(state.observed.now));
        condition::set(
            &mut wanted.conditions,
            keys::SUSPENDED,
            true.into(),
            keys::SUSPENDED,
            message,
            wanted.observed_generation,
            now,
        );
    } else {
        condition::remove(&mut wanted.conditions, keys::SUSPENDED);
    }
    drift::update(ctx, state, &mut wanted.conditions).await;
    act::store_status(ctx, &mut state.observed, report, wanted).await
}

async fn act_in(
    ctx: &Context,
    state: &mut ClusterState,
    rollout: Rollout,
    action: Action,
) -> Result<(), Error> {
    let mut applied = None;
    match &action {
        Action::Apply(component) => {
            applied = Some(component.target.component.as_str());
            if !ctx.platform.namespace_labels.is_empty() {
                namespaces::ensure(ctx, &component.target.placement.namespace).await?;
            }
        }
        Action::Record(new) => state.unsaved = Some(new.number),
        Action::RecordComponent { revision, .. } => state.unsaved = Some(*revision),
        Action::SetPhase { .. } => state.unsaved = None,
        _ => {}
    }
    let rollout = rollout::complete(state, rollout, applied);
    act::act(ctx, &mut state.observed, &rollout, action).await
}

async fn write_note(
    ctx: &Context,
    state: &mut ClusterState,
    revision: u64,
    key: &str,
    value: Option<String>,
) -> Result<(), Error> {
    let metadata = json!({ "annotations": { key: value } });
    state.stored.insert(
        revision,
        act::patch_revision(ctx, &mut state.observed, revision, metadata).await?,
    );
    Ok(())
}

async fn prune(ctx: &Context, state: &mut ClusterState, when: PruneStage) -> Result<(), Error> {
    let (rollout, newest) = (rollout::current(&state.observed), state.newest());
    let pruned = ctx
        .backend
        .prune(kubepkg_backend::v2::PruneRequest::new(&rollout))
        .await;
    if let (Ok(pruned), PruneStage::Last) = (&pruned, when)
        && pruned.pending.is_empty()
    {
        for objects in pruned.left_behind.chunks(OBJECTS_PER_EVENT) {
            let note = format!("left behind: {}", objects.join(", "));
            let action = if rollout.removal { "Remove" } else { "Prune" };
            ctx.publish(
                &state.observed.package,
                &Notice {
                    warning: true,
                    reason: "LeftBehind",
                    action,
                    note,
                },
            )
            .await;
        }
        if (rollout.removal || newest > 1) && state.may_have_privileges() {
            let needed = if rollout.removal {
                BTreeSet::new()
            } else {
                state.privileged(newest)
            };
            namespaces::revoke(ctx, &rollout.package, &needed).await?;
        }
    }
    state
        .pruned
        .insert((newest, when), pruned.map_err(|error| problem(&error)));
    Ok(())
}
