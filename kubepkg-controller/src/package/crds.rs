//! Reads and writes CRDs. Every write is conditional on the resource version that was read.

mod changes;
mod schema;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{DeleteParams, Patch, PatchParams, Preconditions};
use kube::{Api, ResourceExt as _};
use serde_json::{Value, json};

pub(super) use self::changes::changes;
use super::context::Context;
use super::error::Error;
use super::settings::MANAGER;
use super::state::{Crd, State};

const KIND: &str = "CustomResourceDefinition";
const CONCURRENT_READS: usize = 8;

fn api(ctx: &Context) -> Api<CustomResourceDefinition> {
    Api::all(ctx.client.clone())
}

/// The metadata of each CRD, if it exists.
pub(super) async fn read(
    ctx: &Context,
    names: Vec<String>,
) -> Result<Vec<(String, Option<Crd>)>, Error> {
    let reads = stream::iter(names).map(|name| async move {
        let found = api(ctx).get_metadata_opt(&name).await;
        let found = found.map_err(|error| Error::api("reading", KIND, &name, error))?;
        Ok((name, found))
    });
    reads.buffered(CONCURRENT_READS).try_collect().await
}

fn known<'a>(s: &'a State, name: &str) -> Option<&'a Crd> {
    s.answers.crds.get(name)?.as_ref()
}

pub(super) async fn annotate(
    ctx: &Context,
    s: &mut State,
    name: &str,
    annotations: &Value,
) -> Result<(), Error> {
    let version = known(s, name).and_then(Crd::resource_version);
    let patch = json!({ "metadata": { "resourceVersion": version, "annotations": annotations } });
    let params = PatchParams {
        field_manager: Some(MANAGER.to_owned()),
        ..PatchParams::default()
    };
    let patched = api(ctx)
        .patch_metadata(name, &params, &Patch::Merge(patch))
        .await;
    let patched =
        patched.map_err(|error| Error::api("changing the owner of", KIND, name, error))?;
    s.answers.crds.insert(name.to_owned(), Some(patched));
    Ok(())
}

pub(super) async fn delete(ctx: &Context, s: &mut State, name: &str) -> Result<(), Error> {
    let unchanged = DeleteParams::default().preconditions(Preconditions {
        resource_version: known(s, name).and_then(Crd::resource_version),
        uid: known(s, name).and_then(Crd::uid),
    });
    let deleted = api(ctx).delete(name, &unchanged).await;
    deleted.map_err(|error| Error::api("deleting", KIND, name, error))?;
    s.answers.crds.remove(name);
    Ok(())
}
