//! When a package claims, releases and deletes CRDs, and which changes to them are safe.

use std::collections::BTreeSet;
use std::time::Duration;

use kube::ResourceExt;
use kubepkg_api::{CrdPolicy, PackageReason, keys};
use kubepkg_backend::{Feature, Phase, Placement, UpgradeCrds};
use serde_json::{Value, json};

use crate::package::desired::{Plan, is_adopting, is_requested};
use crate::package::relations::{Graph, Link, ownership};
use crate::package::report::Settled;
use crate::package::revision::{NewRevision, RecordedComponent};
use crate::package::state::{Crd, CrdChanges, State};
use crate::package::step::{Action, CrdQuestion, Flow, Question, first};
use crate::package::stored::{Stored, list_note, note};

/// Annotation of a kept CRD: the package that owned it last. Any package that lists the CRD may take it.
const RELEASED_BY: &str = "kubepkg.dev/released-by";
/// Annotation of an owned CRD: the API group of its owner.
const OWNER_GROUP: &str = "kubepkg.dev/owner-group";

/// How often a revision that is unsafe for existing objects is checked again; those objects are not watched.
const UNSAFE_RECHECK: Duration = Duration::from_secs(30);

/// Those among `names` that exist.
fn read<'a, 'n>(
    s: &'a State,
    names: impl IntoIterator<Item = &'n String> + Clone,
) -> Flow<Vec<&'a Crd>> {
    let unknown: Vec<_> = names
        .clone()
        .into_iter()
        .filter(|name| !s.answers.crds.contains_key(*name))
        .cloned()
        .collect();
    first((!unknown.is_empty()).then_some(Question::Crds(unknown)))?;
    Ok(names
        .into_iter()
        .filter_map(|name| s.answers.crds.get(name)?.as_ref())
        .collect())
}

/// Operators for two API groups can share a cluster. An owner in the other group is not our package of the same name.
fn owner(s: &State, crd: &Crd) -> Option<String> {
    let owner = crd.annotations().get(keys::OWNED_BY)?;
    Some(match crd.annotations().get(OWNER_GROUP) {
        Some(group) if group != s.operator.group.as_str() => format!("{owner} of {group}"),
        _ => owner.clone(),
    })
}

fn is_kept(crd: &Crd) -> bool {
    crd.annotations()
        .get(keys::HELM_RESOURCE_POLICY)
        .is_some_and(|policy| policy == keys::HELM_KEEP)
}

/// The report while a CRD is terminating.
fn terminating(crd: &str, alternative: &str) -> Settled {
    let message = format!(
        "waiting for CRD {crd} to be deleted; if it stays Terminating, remove the finalizers of its objects{alternative}"
    );
    Settled::progressing(message, Duration::from_secs(15))
}

/// Why one of the listed CRDs cannot be taken.
pub(super) fn obstacle(s: &State, graph: &Graph, listed: &[String]) -> Flow<Option<Settled>> {
    read(s, listed)?;
    Ok(listed
        .iter()
        .find_map(|name| match s.answers.crds.get(name)? {
            Some(crd) if crd.metadata.deletion_timestamp.is_some() => Some(terminating(name, "")),
            crd => ownership::check(
                graph,
                s.name(),
                name,
                crd.as_ref().and_then(|crd| owner(s, crd)).as_deref(),
            ),
        }))
}

/// The phase of the release that rendered a CRD, as `package` sees it.
fn release_phase(s: &State, package: &str, crd: &Crd) -> Flow<Option<Phase>> {
    let annotation = |key: &str| crd.annotations().get(key).cloned();
    let Some((namespace, release)) =
        annotation("meta.helm.sh/release-namespace").zip(annotation("meta.helm.sh/release-name"))
    else {
        return Ok(None);
    };
    let key = (package.to_owned(), Placement { namespace, release });
    Ok(*s
        .answers
        .other_releases
        .get(&key)
        .ok_or_else(|| Question::ReleaseOf(key.0.clone(), key.1.clone()))?)
}

/// Whether a release of `package` rendered the CRD, even one that never became ready.
fn is_rendered_by(s: &State, package: &str, crd: &Crd) -> Flow<bool> {
    Ok(release_phase(s, package, crd)?
        .is_some_and(|phase| !matches!(phase, Phase::Absent | Phase::Foreign)))
}

fn is_adoptable(s: &State, graph: &Graph, crd: &Crd) -> Flow<bool> {
    if crd.annotations().contains_key(RELEASED_BY) || is_adopting(&s.package) {
        return Ok(true);
    }
    // A package installed it, and its revision ended before the CRD was annotated.
    for lister in graph.linked(Link::ListsCrd, &crd.name_any()) {
        if is_rendered_by(s, lister.name(), crd)? {
            return Ok(true);
        }
    }
    // Charts set the keep annotation too, so it means "kept" only once the release is gone.
    Ok(is_kept(crd) && release_phase(s, s.name(), crd)? == Some(Phase::Absent))
}

/// With `keep`, the CRD also gets the keep policy. That is marked as ours, unless a person or a chart has set it.
fn annotate(crd: &Crd, mut annotations: Value, keep: bool, may_fail: bool) -> Action {
    if keep && !is_kept(crd) {
        annotations[keys::HELM_RESOURCE_POLICY] = json!(keys::HELM_KEEP);
        annotations[keys::ADDED_KEEP] = json!("true");
    }
    Action::AnnotateCrd {
        name: crd.name_any(),
        annotations,
        may_fail,
    }
}

fn claim(s: &State, crd: &Crd, keep: bool) -> Action {
    annotate(
        crd,
        json!({ keys::OWNED_BY: s.name(), OWNER_GROUP: s.operator.group.as_str(), RELEASED_BY: null }),
        keep,
        false,
    )
}

/// Takes the listed CRDs before a revision. One that something else installed is left alone.
pub(super) fn take(s: &State, graph: &Graph, listed: &[String]) -> Flow {
    for crd in read(s, listed)? {
        let takes = match owner(s, crd) {
            Some(owner) => owner != s.name(),
            None => is_adoptable(s, graph, crd)?,
        };
        // The previous owner's release must not delete it.
        first(takes.then(|| claim(s, crd, true)))?;
    }
    Ok(())
}

/// Annotates the unowned CRDs that the newest revision lists, once that has finished.
pub(super) fn claim_installed(s: &State, graph: &Graph) -> Flow {
    let (Some(newest), Some(node)) = (
        s.latest().filter(|r| !r.is_in_flight()),
        graph.node(s.name()),
    ) else {
        return Ok(());
    };
    // At rest the watch reports a CRD that appears; right after a revision it may lag.
    let is_reported = s
        .package
        .status
        .as_ref()
        .is_some_and(|status| u64::try_from(status.current_revision) == Ok(newest.number));
    let is_at_rest = node.is_ready() && is_reported;
    let listed = node
        .declared_by(&newest.record)
        .into_iter()
        .flat_map(|declared| &declared.crds);
    let unowned: Vec<_> = listed
        .filter(|crd| graph.crds.get(*crd).map_or(!is_at_rest, Option::is_none))
        .collect();
    for crd in read(s, unowned)?
        .into_iter()
        .filter(|crd| owner(s, crd).is_none())
    {
        let is_contested = ownership::check(graph, s.name(), &crd.name_any(), None).is_some();
        let is_ours = (newest.is_good() && !is_contested) || is_rendered_by(s, s.name(), crd)?;
        first(is_ours.then(|| claim(s, crd, false)))?;
    }
    Ok(())
}

/// The CRDs that the package may own.
fn candidates<'a>(s: &State, graph: &'a Graph) -> BTreeSet<&'a String> {
    let declared = graph
        .node(s.name())
        .into_iter()
        .flat_map(|node| node.installed().chain(node.chosen()));
    let owned = graph
        .crds
        .iter()
        .filter(|(_, owner)| owner.as_deref() == Some(s.name()));
    declared
        .flat_map(|declared| &declared.crds)
        .chain(owned.map(|(crd, _)| crd))
        .collect()
}

/// Keeps and releases the package's CRDs that `listed` lacks. With `crdPolicy: Delete`, only those that another package lists.
pub(super) fn release_except(s: &State, graph: &Graph, listed: &[String]) -> Flow {
    let deletes = s.package.spec.crd_policy() == CrdPolicy::Delete;
    let is_wanted = |crd: &str| {
        graph
            .linked(Link::ListsCrd, crd)
            .iter()
            .any(|node| node.name() != s.name())
    };
    let mut names = candidates(s, graph);
    names.retain(|crd| !listed.contains(crd) && (!deletes || is_wanted(crd)));
    release(s, names, false)
}

pub(super) fn release_all(s: &State, graph: &Graph, may_fail: bool) -> Flow {
    release(s, candidates(s, graph), may_fail)
}

fn release(s: &State, names: BTreeSet<&String>, may_fail: bool) -> Flow {
    for crd in read(s, names)? {
        let is_own = match owner(s, crd) {
            Some(owner) => owner == s.name(),
            None => {
                !crd.annotations().contains_key(RELEASED_BY) && is_rendered_by(s, s.name(), crd)?
            }
        };
        first(is_own.then(|| {
            annotate(
                crd,
                json!({ keys::OWNED_BY: null, OWNER_GROUP: null, RELEASED_BY: s.name() }),
                true,
                may_fail,
            )
        }))?;
    }
    Ok(())
}

/// Deletes the package's CRDs and waits until they are gone. Those that a person or a chart keeps are released.
pub(super) fn delete(s: &State, graph: &Graph) -> Flow {
    let mut owned = read(s, candidates(s, graph))?;
    owned.retain(|crd| owner(s, crd).as_deref() == Some(s.name()));
    for crd in owned
        .iter()
        .filter(|crd| crd.metadata.deletion_timestamp.is_none())
    {
        let name = crd.name_any();
        if is_kept(crd) && !is_requested(*crd, keys::ADDED_KEEP) {
            release(s, BTreeSet::from([&name]), false)?;
        }
        first(Some(Action::DeleteCrd(name)))?;
    }
    first(owned.first().map(|crd| {
        terminating(
            &crd.name_any(),
            ", or set spec.crdPolicy to Retain to stop waiting",
        )
    }))
}

/// Whether a component differs from what runs.
fn changes(s: &State, component: &RecordedComponent) -> bool {
    let running = s.latest().filter(|r| r.is_good());
    !running.is_some_and(|running| {
        running
            .components
            .iter()
            .any(|c| c.is_same_state(component))
    })
}

fn is_allowed_unsafe(s: &State, version: &str) -> bool {
    let allowed = s.package.annotations().get(keys::ALLOW_UNSAFE_CRD_UPGRADE);
    allowed.is_some_and(|allowed| allowed == "true" || allowed == version)
}

fn ask(s: &State, question: CrdQuestion) -> Flow<Result<&CrdChanges, Settled>> {
    let answer = s
        .answers
        .crd_changes
        .iter()
        .find(|(asked, _)| *asked == question);
    let (_, answer) = answer.ok_or(Question::CrdChanges(question))?;
    Ok(answer
        .as_ref()
        .map_err(|why| s.back_off(format!("checking CRDs: {why}"))))
}

fn refusal(why: &str, version: &str) -> Settled {
    let version = if version.is_empty() { "true" } else { version };
    let message = format!(
        "{why}; to skip this check, annotate the Package with {}={version}",
        keys::ALLOW_UNSAFE_CRD_UPGRADE
    );
    Settled {
        look_again: Some(UNSAFE_RECHECK),
        ..Settled::stalled(PackageReason::UnsafeCRDUpgrade, message)
    }
}

/// Refuses a revision whose CRDs would lose data. Returns the note on the package's CRDs that stay outdated.
pub(super) fn check_upgrade(
    s: &State,
    plan: &Plan,
    new: &NewRevision,
) -> Flow<Result<Option<String>, Settled>> {
    let taken: Vec<_> = read(s, &plan.source.crds)?
        .iter()
        .map(|crd| crd.name_any())
        .collect();
    // A plain first install cannot overwrite a CRD, so it is not rendered twice.
    let may_overwrite = !taken.is_empty() || s.latest().is_some() || is_adopting(&s.package);
    let components = plan.desired.components.iter().zip(&new.components);
    let changed = components.filter(|(wanted, recorded)| {
        changes(s, recorded) && (may_overwrite || wanted.upgrade_crds == UpgradeCrds::CreateReplace)
    });
    let applies: Vec<_> = changed
        .filter_map(|(wanted, recorded)| {
            Some(wanted.component(&s.package, recorded.chart_digest.parse().ok()?, new.number))
        })
        .collect();
    let is_unchanged = |entry: &String| {
        let component = entry.split_once('/').map(|(component, _)| component);
        new.components
            .iter()
            .any(|c| Some(c.name.as_str()) == component && !changes(s, c))
    };
    let mut outdated: BTreeSet<_> = s
        .running()
        .into_iter()
        .flat_map(|r| r.listed(note::OUTDATED_CRDS))
        .filter(is_unchanged)
        .collect();
    let question = CrdQuestion {
        applies,
        restores: Vec::new(),
        taken,
        checks_objects: !is_allowed_unsafe(s, &new.version),
    };
    Ok(ask(s, question)?.and_then(|found| {
        if let Some((_, why)) = found.risks.first() {
            return Err(refusal(why, &new.version));
        }
        let owned = found
            .outdated
            .iter()
            .filter(|(_, crd)| plan.source.crds.contains(crd));
        outdated.extend(owned.map(|(component, crd)| format!("{component}/{crd}")));
        Ok(list_note(&outdated))
    }))
}

/// The note on the CRDs that a rollback must leave as they are. It is refused if the backend cannot spare them.
pub(super) fn check_rollback(s: &State, good: &Stored) -> Flow<Result<Option<String>, Settled>> {
    if is_allowed_unsafe(s, &good.version) {
        return Ok(Ok(None));
    }
    let changed = good.components.iter().filter(|c| changes(s, c));
    let restores = changed
        .filter_map(|c| Some((c.placement.clone(), c.backend_revision?)))
        .collect();
    let question = CrdQuestion {
        applies: Vec::new(),
        restores,
        taken: Vec::new(),
        checks_objects: true,
    };
    Ok(
        ask(s, question)?.and_then(|found| match found.risks.first() {
            Some((_, why)) if !s.operator.supports(Feature::SpareCrds) => {
                Err(refusal(why, &good.version))
            }
            _ => Ok(list_note(found.risks.iter().map(|(crd, _)| crd))),
        }),
    )
}
