//! CRD upgrade safety: checks the CRDs that a revision would write against the objects in the cluster.

use std::collections::BTreeMap;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{ApiResource, DynamicObject, GroupVersionKind, ListParams};
use kube::{Api, ResourceExt};
use kubepkg_api::{chain, keys};
use kubepkg_backend::{BackendError, UpgradeCrds};
use serde_json::Value;

use super::super::desired::is_requested;
use super::super::revision::{NewRevision, RecordedComponent};
use super::super::state::ClusterState;
use super::super::{Context, Error};
use super::crds::Crd;
use super::schema::{breakage, may_break};

/// Objects per list request; one page is in memory at a time.
const PAGE: u32 = 500;

/// Why a revision must not start.
pub(super) enum Risk {
    /// It would lose data, or the operator may not look.
    Unsafe(String),
    /// The check failed and is worth repeating.
    Unknown(String),
}

/// Checks the revision `new`. `taken` are the existing CRDs that it lists.
pub(super) async fn check(
    ctx: &Context,
    state: &ClusterState,
    new: &NewRevision,
    taken: &BTreeMap<String, Crd>,
) -> Result<(), Risk> {
    let package = &state.observed.package;
    let key = keys::ALLOW_UNSAFE_CRD_UPGRADE;
    if package
        .annotations()
        .get(key)
        .is_some_and(|allowed| allowed == "true" || *allowed == new.version)
    {
        return Ok(());
    }
    let version = if new.version.is_empty() {
        "true"
    } else {
        &new.version
    };
    let advised = |why: String| {
        format!("{why}; to skip this check, annotate the Package with {key}={version}")
    };
    let crds = match written(ctx, state, new, !taken.is_empty()).await {
        Err(error) if error.is_transient() => return Err(Risk::Unknown(chain(&error))),
        // Applying the revision fails with the same error, and reports it.
        crds => crds.unwrap_or_default(),
    };
    for crd in crds {
        match check_crd(ctx, &package.name_any(), &crd, taken).await {
            Ok(None) => {}
            Ok(Some(why)) => return Err(Risk::Unsafe(advised(why))),
            Err(error) if error.is_refusal() => return Err(Risk::Unsafe(advised(chain(&error)))),
            Err(error) => return Err(Risk::Unknown(advised(chain(&error)))),
        }
    }
    Ok(())
}

/// The CRDs of the components that `new` changes.
async fn written(
    ctx: &Context,
    state: &ClusterState,
    new: &NewRevision,
    takes_crds: bool,
) -> Result<Vec<Value>, BackendError> {
    let o = &state.observed;
    let running = o
        .latest()
        .filter(|r| r.is_good())
        .map_or(&[][..], |r| &r.components);
    let changes =
        |component: &RecordedComponent| !running.iter().any(|c| c.is_same_state(component));
    let mut crds = Vec::new();
    if let Some(restored) = new.restored_from.and_then(|from| o.revision(from)) {
        for component in &restored.components {
            if let Some(revision) = component.backend_revision.filter(|_| changes(component)) {
                crds.extend(
                    ctx.backend
                        .crds(kubepkg_backend::v2::CrdRequest::rollback(
                            &component.placement,
                            revision,
                        ))
                        .await?
                        .written,
                );
            }
        }
        return Ok(crds);
    }
    // A plain first install cannot overwrite a CRD, so it is not rendered twice.
    let may_overwrite = takes_crds || o.latest().is_some() || is_requested(&o.package, keys::ADOPT);
    for (component, recorded) in state.components(new).iter().zip(&new.components) {
        if changes(recorded)
            && (may_overwrite || component.upgrade_crds == UpgradeCrds::CreateReplace)
        {
            crds.extend(
                ctx.backend
                    .crds(kubepkg_backend::v2::CrdRequest::apply(
                        &kubepkg_backend::Rollout::standalone(&component.target),
                        component,
                    ))
                    .await?
                    .written,
            );
        }
    }
    Ok(crds)
}

/// What replacing the live CRD with `new` would break.
async fn check_crd(
    ctx: &Context,
    package: &str,
    new: &Value,
    taken: &BTreeMap<String, Crd>,
) -> Result<Option<String>, Error> {
    let Some(name) = new["metadata"]["name"]
        .as_str()
        .filter(|name| !name.is_empty())
    else {
        return Ok(None);
    };
    let api = Api::<DynamicObject>::all_with(
        ctx.client.clone(),
        &ApiResource::erase::<CustomResourceDefinition>(&()),
    );
    let live = api
        .get_opt(name)
        .await
        .map_err(|error| Error::api("reading", "CRD", name, error))?;
    // The backend does not write a CRD that stays with another package.
    let Some(live) = live.filter(|live| {
        taken.contains_key(name)
            || live
                .annotations()
                .get(keys::OWNED_BY)
                .is_none_or(|owner| owner == package)
    }) else {
        return Ok(None);
    };
    let old = &live.data;
    let served: Vec<&Value> = versions(old)
        .iter()
        .filter(|version| version["served"] == true)
        .collect();
    let stored = old["status"]["storedVersions"]
        .as_array()
        .map_or(&[][..], Vec::as_slice);
    if let Some(dropped) = stored
        .iter()
        .find(|stored| versions(new).iter().all(|v| v["name"] != **stored))
    {
        let example = match served.first() {
            Some(version) => find(ctx, &live, version, |_| Some(())).await?,
            None => None,
        };
        let example = example
            .map(|(object, ())| format!(", in which {object} may be stored"))
            .unwrap_or_default();
        return Ok(Some(format!(
            "CRD {name} would drop stored version {}{example}; migrate its objects and remove the version from status.storedVersions",
            text(dropped)
        )));
    }
    // Without a conversion webhook, objects pass unchanged into the schema of the new storage version.
    let converts = new["spec"]["conversion"]["strategy"] == "Webhook";
    for before in served {
        for after in versions(new) {
            let succeeds = after["name"] == before["name"]
                || (!converts && before["storage"] == true && after["storage"] == true);
            let [old, new] = [before, after].map(|version| &version["schema"]["openAPIV3Schema"]);
            if succeeds
                && may_break(old, new)
                && let Some((object, change)) =
                    find(ctx, &live, before, |object| breakage(object, old, new)).await?
            {
                return Ok(Some(format!(
                    "CRD {name} version {} would {change}, which {object} uses; update or delete the affected objects",
                    text(&after["name"])
                )));
            }
        }
    }
    Ok(None)
}

/// The first object of a CRD for which `test` finds something, as `Kind namespace/name`.
async fn find<T>(
    ctx: &Context,
    crd: &DynamicObject,
    version: &Value,
    test: impl Fn(&Value) -> Option<T>,
) -> Result<Option<(String, T)>, Error> {
    let spec = &crd.data["spec"];
    let kind = GroupVersionKind::gvk(
        text(&spec["group"]),
        text(&version["name"]),
        text(&spec["names"]["kind"]),
    );
    let resource = ApiResource::from_gvk_with_plural(&kind, text(&spec["names"]["plural"]));
    let api = Api::<DynamicObject>::all_with(ctx.client.clone(), &resource);
    let mut params = ListParams::default().limit(PAGE);
    loop {
        let page = api
            .list(&params)
            .await
            .map_err(|error| Error::api("listing the objects of", "CRD", &crd.name_any(), error))?;
        if let Some((object, found)) = page
            .items
            .iter()
            .find_map(|object| Some((object, test(&object.data)?)))
        {
            let namespace = object
                .namespace()
                .map(|namespace| namespace + "/")
                .unwrap_or_default();
            return Ok(Some((
                format!("{} {namespace}{}", kind.kind, object.name_any()),
                found,
            )));
        }
        params.continue_token = page.metadata.continue_.filter(|token| !token.is_empty());
        if params.continue_token.is_none() {
            return Ok(None);
        }
    }
}

fn versions(crd: &Value) -> &[Value] {
    crd["spec"]["versions"]
        .as_array()
        .map_or(&[], Vec::as_slice)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
