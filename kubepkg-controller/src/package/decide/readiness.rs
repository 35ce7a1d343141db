//! Holds a component back until its readiness checks pass, within the timeout that began when it was started.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;

use super::operations;
use crate::package::checks::has_checks;
use crate::package::desired::{DesiredComponent, Plan, timeout};
use crate::package::report::Settled;
use crate::package::state::{State, Unhealthy};
use crate::package::step::{Action, Flow, Question, first};
use crate::package::stored::{Stored, note};

const MIN_POLL: Duration = Duration::from_secs(1);
const MAX_POLL: Duration = Duration::from_secs(15);

fn start_times(revision: &Stored) -> BTreeMap<String, Timestamp> {
    serde_json::from_str(revision.note(note::STARTED).unwrap_or_default()).unwrap_or_default()
}

/// Notes when a component with checks is started, so that its timeout survives a restart.
pub(super) fn start(s: &State, plan: &Plan, revision: &Stored, component: &str) -> Flow {
    let mut times = start_times(revision);
    let is_new = plan.installs.get(component).is_some_and(has_checks)
        && times.insert(component.to_owned(), s.now).is_none();
    first(is_new.then(|| {
        Action::note(
            revision.number,
            note::STARTED,
            Some(serde_json::json!(times).to_string()),
        )
    }))
}

/// Waits for the checks of a component whose release is ready.
pub(super) fn await_checks(
    s: &State,
    plan: &Plan,
    revision: &Stored,
    component: &DesiredComponent,
) -> Flow {
    let name = &component.name;
    start(s, plan, revision, name)?;
    let started = start_times(revision).remove(name).unwrap_or(s.now);
    let elapsed = Duration::try_from(s.now.duration_since(started)).unwrap_or_default();
    let left = timeout(&s.package).saturating_sub(elapsed);
    let fail = |why: String| operations::fail(revision, format!("component {name}: {why}"), false);
    first(
        unhealthy(s, plan, component)?.map(|unhealthy| match unhealthy {
            Unhealthy::Failed(what) => fail(format!("health check failed for {what}")),
            Unhealthy::Waiting(what) if left.is_zero() => {
                fail(format!("timed out waiting for {what}"))
            }
            Unhealthy::Waiting(what) => {
                let message = format!(
                    "revision {}: component {name}: waiting for {what}",
                    revision.number
                );
                Settled::progressing(message, (elapsed / 8).min(left).clamp(MIN_POLL, MAX_POLL))
                    .into()
            }
        }),
    )
}

/// Reports the first check of an applied plan that no longer passes.
pub(super) fn still_ready(s: &State, plan: &Plan) -> Flow {
    for component in &plan.desired.components {
        if let Some(Unhealthy::Waiting(what) | Unhealthy::Failed(what)) =
            unhealthy(s, plan, component)?
        {
            return Err(s
                .back_off(format!("component {}: waiting for {what}", component.name))
                .into());
        }
    }
    Ok(())
}

fn unhealthy<'a>(
    s: &'a State,
    plan: &Plan,
    component: &DesiredComponent,
) -> Flow<Option<&'a Unhealthy>> {
    let Some(install) = plan
        .installs
        .get(&component.name)
        .filter(|install| has_checks(install))
    else {
        return Ok(None);
    };
    let result = s.answers.checks.get(&(s.newest(), component.name.clone()));
    let question = || {
        Question::Checks(
            component.name.clone(),
            component.placement.clone(),
            install.clone(),
        )
    };
    Ok(result.ok_or_else(question)?.as_ref().err())
}
