//! What applying PackageSets would do on each cluster. The steps are those that the hub takes.

use std::fs;
use std::path::Path;

use futures::{StreamExt, stream};
use k8s_openapi::api::core::v1::Secret;
use kube::api::{DynamicObject, ListParams, Patch, PatchParams, ValidationDirective};
use kube::{Api, ResourceExt};
use kubepkg_api::v1::hub::{Key, MemberObject, ObjectKind, Objects, Set, Sets, Step};
use kubepkg_api::v1::{Cluster as Member, PackageSet};
use kubepkg_api::{Kind, chain};
use kubepkg_repo::Loader;
use kubepkg_yaml::Limits;
use serde::Serialize;
use serde_json::Value;

use super::error::HubError;
use super::requirements::{Indexes, MemberState, Selection};
use crate::cluster::Cluster;
use crate::error::failed;

const CONCURRENT_MEMBERS: usize = 32;

/// The plan for one set.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct SetPlan {
    /// Name of the set.
    pub name: String,
    /// ID of the change.
    pub change: String,
    /// The clusters that it selects or leaves, canaries first.
    pub clusters: Vec<ClusterPlan>,
    /// If it selects no cluster: the requirements that an empty one would lack.
    pub missing: Vec<String>,
}

/// The plan for one cluster.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct ClusterPlan {
    /// Name of the cluster.
    pub name: String,
    /// Whether it is a canary.
    pub canary: bool,
    /// Why it could not be read.
    pub unreachable: Option<String>,
    /// What happens to each object.
    pub objects: Vec<ObjectPlan>,
    /// Packages and requirements that neither a set nor the cluster provides.
    pub missing: Vec<String>,
    /// What could not be checked.
    pub warnings: Vec<String>,
}

/// The plan for one object.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct ObjectPlan {
    /// Kind and name.
    pub object: String,
    /// `keep`, `create`, `update`, `take-over`, `hand-over`, `remove`, `wait` or `conflict`.
    pub action: &'static str,
    /// The versions or the other owner.
    pub detail: String,
}

impl SetPlan {
    /// Whether anything would change, or might on a cluster that could not be read.
    pub fn has_changes(&self) -> bool {
        self.clusters.iter().any(|cluster| {
            cluster.unreachable.is_some()
                || cluster.objects.iter().any(|object| object.action != "keep")
        })
    }
}

/// Plans the PackageSets of a file together. Members are read with the hub's credentials; nothing is written.
///
/// # Errors
/// The file is not a list of valid PackageSets, or the hub cannot be read.
pub async fn plan(hub: &Cluster, loader: &Loader, file: &Path) -> Result<Vec<SetPlan>, HubError> {
    let existing = hub.list::<PackageSet>(ListParams::default()).await?.objects;
    let mut sets: Sets = existing
        .into_iter()
        .map(|(name, set)| (name, Set::new(set)))
        .collect();
    let planned = read(hub, file, &sets).await?;
    sets.extend(
        planned
            .iter()
            .map(|set| (set.name().to_owned(), set.clone())),
    );
    let concerns = |set: &Set, member: &Member| {
        set.selects(member) || set.recorded().any(|name| name == member.name_any())
    };
    let mut members: Vec<Member> = hub
        .list(ListParams::default())
        .await?
        .objects
        .into_values()
        .collect();
    members.retain(|member| planned.iter().any(|set| concerns(set, member)));
    let reads: Vec<_> = members.iter().map(|member| observe(hub, member)).collect();
    let states: Vec<_> = stream::iter(reads)
        .buffered(CONCURRENT_MEMBERS)
        .collect()
        .await;
    let mut indexes = Indexes::new(loader, hub.group());
    let mut plans = Vec::new();
    for set in &planned {
        let mut plan = SetPlan {
            name: set.name().to_owned(),
            change: set.change().to_owned(),
            clusters: Vec::new(),
            missing: Vec::new(),
        };
        for (member, state) in members.iter().zip(&states) {
            if concerns(set, member) {
                plan.clusters
                    .push(plan_cluster(set, &sets, member, state, &mut indexes).await);
            }
        }
        if !members.iter().any(|member| set.selects(member)) {
            let specs = set
                .wanted()
                .iter()
                .map(|(key, wanted)| (key.clone(), wanted.spec.clone()))
                .collect();
            let selection = indexes
                .select(
                    &MemberState {
                        specs,
                        ..MemberState::default()
                    },
                    set,
                    &[],
                )
                .await;
            plan.missing = [selection.warnings, selection.missing].concat();
        }
        let has_canary = |member: &Member| set.selects(member) && set.is_canary(member);
        if set
            .object()
            .spec
            .rollout
            .as_ref()
            .is_some_and(|rollout| rollout.canary.is_some())
            && !members.iter().any(has_canary)
        {
            for cluster in &mut plan.clusters {
                cluster
                    .warnings
                    .push("no selected cluster is a canary, which holds every change".to_owned());
            }
        }
        plan.clusters.sort_by_key(|cluster| !cluster.canary);
        plans.push(plan);
    }
    Ok(plans)
}

async fn plan_cluster(
    set: &Set,
    sets: &Sets,
    member: &Member,
    state: &Result<(Objects, MemberState), HubError>,
    indexes: &mut Indexes<'_>,
) -> ClusterPlan {
    let plan = ClusterPlan {
        name: member.name_any(),
        canary: set.is_canary(member),
        ..ClusterPlan::default()
    };
    let (objects, mut after) = match state {
        Ok((objects, state)) => (objects, state.clone()),
        Err(error) => {
            return ClusterPlan {
                unreachable: Some(chain(error)),
                ..plan
            };
        }
    };
    for other in sets.values() {
        for (key, step) in other.steps(sets, member, objects) {
            match (
                step,
                other.wanted().get(key).filter(|_| other.selects(member)),
            ) {
                (Step::Conflict(_) | Step::Unset(_) | Step::HandOver(_), _) => None,
                (_, Some(wanted)) => after.specs.insert(key.clone(), wanted.spec.clone()),
                (_, None) => after.specs.remove(key),
            };
        }
    }
    let steps = set.steps(sets, member, objects);
    let removed: Vec<&str> = steps
        .iter()
        .filter(|(_, step)| *step == Step::Delete)
        .map(|(key, _)| key.name.as_str())
        .collect();
    let selection = indexes.select(&after, set, &removed).await;
    let objects = steps
        .iter()
        .map(|(key, step)| describe(key, *step, objects.get(*key), &selection))
        .collect();
    ClusterPlan {
        objects,
        missing: selection.missing,
        warnings: selection.warnings,
        ..plan
    }
}

fn describe(
    key: &Key,
    step: Step,
    current: Option<&MemberObject>,
    selection: &Selection,
) -> ObjectPlan {
    let next = selection.versions.get(key);
    let mut versions: Vec<&str> = current
        .map(|object| &object.version)
        .into_iter()
        .chain(next)
        .map(String::as_str)
        .filter(|version| !version.is_empty())
        .collect();
    versions.dedup();
    let versions = versions.join(" -> ");
    let (action, detail) = match step {
        Step::Create => ("create", versions),
        Step::Update => ("update", versions),
        Step::Delete => ("remove", versions),
        Step::TakeOver(owner) => ("take-over", format!("from set {owner}")),
        Step::HandOver(heir) => ("hand-over", format!("to set {heir}")),
        Step::Terminating => ("wait", "being removed".to_owned()),
        Step::Conflict(None) => ("conflict", "made by hand; left alone".to_owned()),
        Step::Conflict(Some(owner)) => ("conflict", format!("managed by set {owner}; left alone")),
        Step::Unset(variable) => (
            "conflict",
            format!("${{cluster.{variable}}} has no value; left alone"),
        ),
        _ => ("keep", versions),
    };
    ObjectPlan {
        object: key.to_string(),
        action,
        detail,
    }
}

/// Reads the sets of a file and has the API server validate them.
async fn read(hub: &Cluster, file: &Path, existing: &Sets) -> Result<Vec<Set>, HubError> {
    let invalid = |reason: String| HubError::InvalidFile {
        path: file.to_owned(),
        reason,
    };
    let text = fs::read(file).map_err(|source| HubError::Read {
        path: file.to_owned(),
        source,
    })?;
    let mut sets = Vec::new();
    for document in kubepkg_yaml::split_documents(&text, &Limits::DEFAULT)
        .map_err(|error| invalid(error.to_string()))?
    {
        let invalid = |reason: &dyn std::fmt::Display| {
            invalid(format!("document at line {}: {reason}", document.line))
        };
        let mut value =
            kubepkg_yaml::load_strict(&document.text).map_err(|error| invalid(&error))?;
        if value.is_null() {
            continue;
        }
        let name = value["metadata"]["name"]
            .as_str()
            .filter(|_| value["kind"] == PackageSet::KIND)
            .map(str::to_owned);
        let name = name.ok_or_else(|| invalid(&"expected a PackageSet with metadata.name"))?;
        value["metadata"] = serde_json::json!({ "name": name });
        let params = PatchParams::apply("kubepkg")
            .force()
            .dry_run()
            .validation(ValidationDirective::Strict);
        match hub
            .api::<PackageSet>()
            .patch(&name, &params, &Patch::Apply(&value))
            .await
        {
            Err(kube::Error::Api(status)) => return Err(invalid(&status.message)),
            checked => checked.map_err(failed(format!("validate PackageSet {name}")))?,
        };
        // The server's answer keeps entries that other field managers wrote, so the spec comes from the file.
        let mut object: PackageSet =
            serde_path_to_error::deserialize(value).map_err(|error| invalid(&error))?;
        if let Some(current) = existing.get(&name) {
            object.metadata.clone_from(&current.object().metadata);
            object.status.clone_from(&current.object().status);
        }
        let set = Set::new(object);
        if let Some(problem) = set.problem() {
            return Err(invalid(&problem));
        }
        sets.push(set);
    }
    if sets.is_empty() {
        Err(invalid("no PackageSet found".to_owned()))
    } else {
        Ok(sets)
    }
}

async fn observe(hub: &Cluster, member: &Member) -> Result<(Objects, MemberState), HubError> {
    let reference = &member.spec.kubeconfig_secret_ref;
    let secret = Api::<Secret>::namespaced(hub.client(), &reference.namespace)
        .get(&reference.name)
        .await;
    let mut data = secret
        .map_err(failed(format!("get Secret {}", reference.name)))?
        .data
        .unwrap_or_default();
    let config =
        kubepkg_connect::inline::config(&data.remove(reference.key()).unwrap_or_default().0)
            .await?;
    let cluster = Cluster::open(
        kubepkg_connect::client(config).map_err(failed("connect to the member"))?,
        hub.group().clone(),
    )
    .await?;
    let (mut objects, mut state) = (
        Objects::new(),
        MemberState {
            view: cluster.offered().await?.0,
            ..MemberState::default()
        },
    );
    for &kind in ObjectKind::ALL {
        let resource = kind.resource(hub.group());
        let listed = Api::<DynamicObject>::all_with(cluster.client(), &resource)
            .list(&ListParams::default())
            .await;
        for object in listed.map_err(failed(format!("list {}", resource.plural)))? {
            let key = kind.key(&object.name_any());
            state.specs.insert(
                key.clone(),
                object.data.get("spec").cloned().unwrap_or(Value::Null),
            );
            objects.insert(key, MemberObject::new(kind, &object));
        }
    }
    Ok((objects, state))
}
