//! A rollback that somebody asked for, by the annotation `kubepkg.dev/rollback-to`.
//!
//! It needs no declaration that it is safe, and is never retried. The request is removed in every case: once its
//! revision or its intent is recorded, or with the reason why it was refused.

use kube::ResourceExt;
use kubepkg_api::keys;
use kubepkg_plan::intent::{Intent, RollbackRequest};
use kubepkg_plan::rollback::target;

use super::{admission, hooks, restore};
use crate::package::desired::digest;
use crate::package::gates;
use crate::package::relations::{Graph, neighbours};
use crate::package::state::State;
use crate::package::step::{Action, Basis, Flow, Question, Step};
use crate::package::stored::Stored;

pub(super) fn on_request(s: &State, graph: &Graph) -> Flow {
    let Some(text) = s.package.annotations().get(keys::ROLLBACK_TO) else {
        return Ok(());
    };
    let request = RollbackRequest::parse(text).ok_or_else(|| {
        Action::RefuseRollback(format!(
            "annotation {} is {text:?}, which is not a revision number",
            keys::ROLLBACK_TO
        ))
    })?;
    let (wanted, (leader, plan)) = (request.revision, request.with.unwrap_or_default());
    // An intent recognises the refusal of its own request by this suffix.
    let refuse = |why: String| {
        let suffix = request
            .with
            .map(|_| format!(" (plan {leader}/{plan})"))
            .unwrap_or_default();
        Step::from(Action::RefuseRollback(why + &suffix))
    };
    let is_recorded = |r: &Stored| {
        r.is_in_flight()
            && r.requested
            && r.restored_from == Some(wanted)
            && r.record.hold.as_ref().is_none_or(|hold| hold.plan == plan)
    };
    if s.latest().is_some_and(is_recorded) {
        return Err(Action::AcceptRollback.into());
    }
    let history: Vec<_> = s.revisions.iter().map(|r| &r.record).collect();
    let number = target(&history, Some(wanted))
        .map_err(|refusal| refuse(refusal.to_string()))?
        .number;
    let Some(good) = s.revision(number) else {
        return Ok(());
    };
    if good.components.is_empty() && request.with.is_none() && s.operator.settings.backend.rollback
    {
        platform(s, graph, wanted)?.map_err(refuse)?;
    }
    if hooks::is_migrating(s)? {
        return Ok(());
    }
    let mut hold = s.request();
    plan.clone_into(&mut hold.plan);
    if leader != s.name() && graph.node(leader).is_some_and(|leader| leader.is_held) {
        leader.clone_into(&mut hold.leader);
    }
    let draft = restore::draft(
        s,
        graph,
        good,
        Some(&hold),
        &format!("rollback to revision {wanted}: "),
    )?;
    let mut draft =
        draft.map_err(|why| refuse(format!("revision {wanted} cannot be restored: {why}")))?;
    admission::cancel(
        s.latest(),
        &format!("a rollback to revision {wanted} was requested"),
    )?;
    let offered = gates::source(s, Basis::Offered).ok();
    let offered =
        offered.and_then(|(source, inputs)| digest(&s.package, source, &inputs.shape).ok());
    draft.revision.desired_digest = offered.unwrap_or_default();
    (draft.revision.requested, draft.revision.attempt) = (true, 1);
    Err(restore::record(s, draft))
}

/// Hands the rollback of a meta package to an intent, if members go back with it.
fn platform(s: &State, graph: &Graph, revision: u64) -> Flow<Result<(), String>> {
    let plan = match s
        .answers
        .platform
        .as_ref()
        .ok_or(Question::Platform(revision))?
    {
        Ok(plan) if plan.steps.len() > 1 => plan,
        Ok(_) => return Ok(Ok(())),
        Err(refusal) => return Ok(Err(refusal.to_string())),
    };
    for package in plan.steps.iter().map(|step| &step.package) {
        if let Some((leader, _)) =
            neighbours::leader(graph, package).filter(|(leader, _)| *leader != s.name())
        {
            return Ok(Err(format!(
                "member {package} is part of the plan of {leader}; wait for it, or roll {leader} back"
            )));
        }
    }
    let id = s.package.resource_version().unwrap_or_default();
    Err(Action::Lead(Intent::rollback(id, plan)).into())
}
