//! CRD upgrade safety: checks the CRDs that a revision would write against the objects in the cluster.

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{ApiResource, DynamicObject, GroupVersionKind, ListParams};
use kube::{Api, ResourceExt};
use kubepkg_api::{chain, keys};
use kubepkg_backend::Rollout;
use kubepkg_backend::v2::CrdRequest;
use serde_json::Value;

use super::schema::{breakage, may_break};
use crate::package::context::Context;
use crate::package::error::Error;
use crate::package::state::CrdChanges;
use crate::package::step::CrdQuestion;

/// Objects per list request; one page is in memory at a time.
const PAGE: u32 = 500;

/// What the operations of a revision would do to CRDs, or why that cannot be told now.
pub(in crate::package) async fn changes(
    ctx: &Context,
    package: &str,
    question: &CrdQuestion,
) -> Result<CrdChanges, String> {
    let (mut found, mut answers) = (CrdChanges::default(), Vec::new());
    for component in &question.applies {
        let rollout = Rollout::standalone(&component.target);
        answers.push((
            component.target.component.as_str(),
            ctx.backend
                .crds(CrdRequest::apply(&rollout, component))
                .await,
        ));
    }
    for (placement, revision) in &question.restores {
        answers.push((
            "",
            ctx.backend
                .crds(CrdRequest::rollback(placement, *revision))
                .await,
        ));
    }
    for (component, crds) in answers {
        let crds = match crds {
            Err(error) if error.is_transient() => return Err(chain(&error)),
            // The operation itself fails with the same error, and reports it.
            crds => crds.unwrap_or_default(),
        };
        found.outdated.extend(
            crds.outdated
                .into_iter()
                .map(|crd| (component.to_owned(), crd)),
        );
        for crd in crds.written.iter().filter(|_| question.checks_objects) {
            let risk = match check_crd(ctx, package, crd, &question.taken).await {
                Err(error) if error.is_refusal() => Some(chain(&error)),
                risk => risk.map_err(|error| chain(&error))?,
            };
            found
                .risks
                .extend(risk.map(|why| (text(&crd["metadata"]["name"]).to_owned(), why)));
        }
    }
    Ok(found)
}

/// What replacing the live CRD with `new` would break.
async fn check_crd(
    ctx: &Context,
    package: &str,
    new: &Value,
    taken: &[String],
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
        taken.iter().any(|taken| taken == name)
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
