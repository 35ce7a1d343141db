//! The marks on an object that was written for a package, and what its progress means for the package.

use std::time::Duration;

use jiff::Timestamp;
use kubepkg_api::keys;
use serde_json::Value;

use crate::component::{CONTENT_LABEL, REVISION_LABEL, UID_LABEL};
use crate::{BackendError, Component, Outcome, Phase, Placement, Record, Rollout, State, Target};

/// `NAMESPACE/RELEASE`.
pub(super) const PLACEMENT: &str = "kubepkg.dev/release";
/// When the object was written for its current package revision.
const STARTED: &str = "kubepkg.dev/started-at";

/// The package revision that took the release over.
pub(super) const ADOPTED: &str = "kubepkg.dev/adopted-by-revision";

/// What the delivery tool reports about the current spec.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Progress {
    Ready,
    /// An attempt has not started or not finished.
    Pending(String),
    /// An attempt failed and the tool will make another.
    Retrying(String),
    Failed(String),
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(super) fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

pub(super) fn describe(object: &Value) -> String {
    let metadata = &object["metadata"];
    format!(
        "{} {}/{}",
        text(&object["kind"]),
        text(&metadata["namespace"]),
        text(&metadata["name"])
    )
}

fn label<'a>(object: &'a Value, key: &str) -> Option<&'a str> {
    object["metadata"]["labels"][key].as_str()
}

/// Objects from `kubepkg render` name their package too, but belong to whoever applied them.
fn owner(object: &Value) -> Option<&str> {
    label(object, UID_LABEL).and(label(object, keys::PACKAGE_LABEL))
}

fn revision(object: &Value) -> Option<u64> {
    label(object, REVISION_LABEL)?.parse().ok()
}

pub(super) fn is_for(object: &Value, target: &Target) -> bool {
    revision(object) == Some(target.revision) && label(object, UID_LABEL) == Some(&target.uid)
}

/// Whether the object was written for this revision, with this chart and these values.
pub(super) fn delivers(object: &Value, component: &Component) -> bool {
    is_for(object, &component.target)
        && label(object, CONTENT_LABEL).is_none_or(|content| content == component.content(&[]))
}

pub(super) fn is_terminating(object: &Value) -> bool {
    object["metadata"]["deletionTimestamp"].is_string()
}

pub(super) fn placement(object: &Value) -> Option<Placement> {
    let (namespace, release) =
        text(&object["metadata"]["annotations"][PLACEMENT]).split_once('/')?;
    Some(Placement {
        namespace: namespace.to_owned(),
        release: release.to_owned(),
    })
}

/// Fails unless the object belongs to the target's package, or belongs to no package and may be adopted.
pub(super) fn check_owner(
    object: &Value,
    target: &Target,
    adopt: bool,
) -> Result<(), BackendError> {
    let why = match owner(object) {
        Some(owner) if owner == target.package => return Ok(()),
        None if adopt => return Ok(()),
        Some(owner) => format!("its {} belongs to package {owner}", describe(object)),
        None => format!(
            "its {} was not created by the operator; {ADOPT_HINT}",
            describe(object)
        ),
    };
    Err(BackendError::Foreign {
        placement: target.placement.clone(),
        why,
    })
}

pub(super) const ADOPT_HINT: &str =
    "annotate the Package with kubepkg.dev/adopt=true to take it over";

/// `live` with the spec and finalizers of `wanted` and the marks of a component. What an administrator added stays.
pub(super) fn updated(live: Option<&Value>, wanted: &Value, component: &Component) -> Value {
    let target = &component.target;
    let mut object = live.unwrap_or(wanted).clone();
    // A Secret has data instead of a spec.
    let content = if wanted["kind"] == "Secret" {
        "data"
    } else {
        "spec"
    };
    let previous = std::mem::replace(&mut object[content], wanted[content].clone());
    for key in ["suspend", "serviceAccountName", "ignoreDifferences"] {
        if let Some(value) = previous.get(key) {
            object[content][key] = value.clone();
        }
    }
    let metadata = &mut object["metadata"];
    let finalizers = items(&metadata["finalizers"]).chain(items(&wanted["metadata"]["finalizers"]));
    metadata["finalizers"] = Value::from_iter(
        finalizers
            .map(text)
            .collect::<std::collections::BTreeSet<_>>(),
    );
    for (key, value) in &component.labels {
        metadata["labels"][key] = value.as_str().into();
    }
    metadata["labels"][keys::PACKAGE_LABEL] = target.package.as_str().into();
    metadata["labels"][UID_LABEL] = target.uid.as_str().into();
    metadata["labels"][REVISION_LABEL] = target.revision.to_string().into();
    metadata["labels"][CONTENT_LABEL] = component.content(&[]).into();
    metadata["annotations"][PLACEMENT] = target.placement.to_string().into();
    metadata["annotations"][STARTED] = Timestamp::now().to_string().into();
    if component.adopt && live.and_then(owner).is_none() {
        metadata["annotations"][ADOPTED] = target.revision.to_string().into();
    }
    object
}

/// The object without its marks, if the rollout undoes its adoption. Deleting it would destroy what was there before.
pub(super) fn disowned(object: &Value, rollout: &Rollout) -> Option<Value> {
    let adopted: u64 = text(&object["metadata"]["annotations"][ADOPTED])
        .parse()
        .ok()?;
    rollout
        .undo_adoptions_after
        .filter(|kept| adopted > *kept)?;
    let mut object = object.clone();
    for marks in ["labels", "annotations"] {
        object["metadata"][marks]
            .as_object_mut()?
            .retain(|key, _| !key.starts_with("kubepkg.dev/"));
    }
    Some(object)
}

pub(super) fn age(since: &Value) -> Duration {
    let since = text(since).parse().unwrap_or(Timestamp::UNIX_EPOCH);
    Timestamp::now()
        .duration_since(since)
        .try_into()
        .unwrap_or_default()
}

/// Polls less often the longer the wait has lasted.
fn waiting(message: String, waited: Duration) -> Outcome {
    Outcome::Waiting {
        message,
        check_after: (waited / 4).clamp(Duration::from_millis(500), Duration::from_secs(10)),
    }
}

/// The outcome of applying `target`. The backend's revision is the package's, as neither tool can roll back.
pub(super) fn outcome(object: &Value, progress: Progress, target: &Target) -> Outcome {
    let (name, waited) = (
        describe(object),
        age(&object["metadata"]["annotations"][STARTED]),
    );
    // The tool's own timeout starts a little later than ours, and its message says more.
    let grace = (target.timeout / 2).min(Duration::from_secs(30));
    let message = match progress {
        Progress::Ready => {
            return Outcome::Ready {
                revision: target.revision,
            };
        }
        Progress::Pending(why) if waited < target.timeout + grace => {
            return waiting(format!("{name}: {why}"), waited);
        }
        Progress::Retrying(why) if waited < target.timeout => {
            return waiting(format!("{name}: {why}"), waited);
        }
        Progress::Pending(why) | Progress::Retrying(why) => {
            format!("{name} was not ready after {:?}: {why}", target.timeout)
        }
        Progress::Failed(why) => format!("{name}: {why}"),
    };
    Outcome::Failed {
        revision: None,
        message,
        permanent: false,
    }
}

/// The wait for an object whose deletion has been requested.
pub(super) fn deleting(object: &Value) -> Outcome {
    let problem = items(&object["status"]["conditions"]).find(|condition| {
        condition["reason"] == "UninstallFailed" || condition["type"] == "DeletionError"
    });
    let detail = problem
        .map(|condition| format!(": {}", text(&condition["message"])))
        .unwrap_or_default();
    let waited = object["metadata"]
        .get("deletionTimestamp")
        .map(age)
        .unwrap_or_default();
    waiting(
        format!("{} is being deleted{detail}", describe(object)),
        waited,
    )
}

pub(super) fn state(
    object: Option<&Value>,
    package: &str,
    progress: fn(&Value) -> Progress,
) -> State {
    let Some(object) = object else {
        return State::absent();
    };
    let (phase, why) = match progress(object) {
        _ if owner(object) != Some(package) => (
            Phase::Foreign,
            format!("does not belong to package {package}"),
        ),
        _ if is_terminating(object) => (Phase::Progressing, "being deleted".to_owned()),
        Progress::Ready => (Phase::Ready, "ready".to_owned()),
        Progress::Pending(why) => (Phase::Progressing, why),
        Progress::Retrying(why) | Progress::Failed(why) => (Phase::Failed, why),
    };
    State {
        phase,
        revision: revision(object),
        package_revision: revision(object),
        restorable: Vec::new(),
        message: format!("{}: {why}", describe(object)),
    }
}

/// The history that an object holds: only its current revision.
pub(super) fn records(state: &State) -> Vec<Record> {
    let finished = state
        .revision
        .filter(|_| matches!(state.phase, Phase::Ready | Phase::Failed));
    Vec::from_iter(
        finished.map(|revision| Record::new(revision, revision, state.phase == Phase::Ready)),
    )
}
