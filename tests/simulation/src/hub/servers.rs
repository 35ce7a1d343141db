//! Embedded hubs and members, for the simulation and the benchmark.

#![expect(
    clippy::missing_errors_doc,
    reason = "every error is a refusal by the embedded server"
)]

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use futures::{Stream, StreamExt};
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{ApiResource, DynamicObject, Patch, PatchParams, PostParams};
use kube::runtime::watcher::{self, Event};
use kube::{Api, ResourceExt};
use kubepkg_api::v1::{Cluster, Package, PackageSet, Repository};
use kubepkg_api::{ApiGroup, Kind, crd};
use kubepkg_sandbox::{ApiOptions, ApiServer};
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

/// A result with any error.
pub type Outcome<T = ()> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// A package of this version fails.
pub(super) const BROKEN: &str = "6.6.6";

/// A new server that serves kubepkg's kinds. Servers with different seeds are different clusters.
pub async fn server(seed: u64) -> Outcome<ApiServer> {
    static TEMPLATES: Mutex<BTreeMap<u64, ApiServer>> = Mutex::new(BTreeMap::new());
    let templates = || TEMPLATES.lock().unwrap_or_else(PoisonError::into_inner);
    let options = ApiOptions::default().without_workloads();
    if let Some(template) = templates().get(&seed) {
        return Ok(template.fork(&options));
    }
    let template = ApiServer::new(&options.clone().seed(seed + 1));
    for definition in crd::crds(&ApiGroup::default()) {
        Api::<CustomResourceDefinition>::all(template.client())
            .create(&PostParams::default(), &definition)
            .await?;
    }
    Ok(templates().entry(seed).or_insert(template).fork(&options))
}

pub(super) fn api<K: Kind>(server: &ApiServer) -> Api<DynamicObject> {
    Api::all_with(
        server.client(),
        &ApiResource::erase::<K>(&ApiGroup::default()),
    )
}

/// Creates or updates an object.
pub async fn apply<K: Kind>(server: &ApiServer, name: &str, labels: Value, spec: Value) -> Outcome {
    let object = json!({"apiVersion": ApiGroup::default().api_version(), "kind": K::KIND, "metadata": {"name": name, "labels": labels}, "spec": spec});
    api::<K>(server)
        .patch(
            name,
            &PatchParams::apply("user").force(),
            &Patch::Apply(object),
        )
        .await?;
    Ok(())
}

/// Registers a member.
pub async fn register(hub: &ApiServer, name: &str, labels: Value, kubeconfig: &str) -> Outcome {
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": {"kubeconfig": kubeconfig}});
    Api::<Secret>::namespaced(hub.client(), "default")
        .patch(
            name,
            &PatchParams::apply("user").force(),
            &Patch::Apply(secret),
        )
        .await?;
    apply::<Cluster>(
        hub,
        name,
        labels,
        json!({"kubeconfigSecretRef": {"namespace": "default", "name": name}}),
    )
    .await
}

/// Waits until the status of a set is current and contains `text`; with `None`, until the set is gone.
pub async fn until_set(hub: &ApiServer, name: &str, text: Option<&str>) -> Outcome {
    let mut updates = watcher::watch_object(api::<PackageSet>(hub), name).boxed();
    let mut status = String::new();
    while let Ok(Some(state)) = timeout(Duration::from_mins(10), updates.next()).await {
        let Some(set) = state? else {
            return text.map_or(Ok(()), |_| Err(format!("set {name} is gone").into()));
        };
        status = set.data["status"].to_string();
        if set.data["status"]["observedGeneration"].as_i64() == set.metadata.generation
            && text.is_some_and(|text| status.contains(text))
        {
            return Ok(());
        }
    }
    Err(format!("set {name} never reached {text:?}: {status}").into())
}

pub(super) fn events<K: Kind>(
    server: &ApiServer,
) -> impl Stream<Item = Event<DynamicObject>> + use<K> {
    watcher::watcher(api::<K>(server), watcher::Config::default()).flat_map(futures::stream::iter)
}

/// Plays a member's operator: reports a set's Repositories ready at once, and its Packages after `delay`.
pub async fn operate(member: ApiServer, delay: Duration) {
    tokio::join!(biased; report::<Repository>(&member, Duration::ZERO), report::<Package>(&member, delay));
}

async fn report<K: Kind>(member: &ApiServer, delay: Duration) {
    let packages = &api::<K>(member);
    let report = |event| async move {
        let (Event::<DynamicObject>::Apply(package) | Event::InitApply(package)) = event else {
            return;
        };
        let (generation, version) = (
            package.metadata.generation,
            &package.data["spec"]["version"],
        );
        if package.labels().is_empty()
            || package.data["status"]["observedGeneration"].as_i64() == generation
        {
            return;
        }
        sleep(delay).await;
        let (status, reason) = if version == BROKEN {
            ("False", "UpgradeFailed")
        } else {
            ("True", "ReconciliationSucceeded")
        };
        let ready = json!({"type": "Ready", "status": status, "reason": reason, "message": reason, "observedGeneration": generation, "lastTransitionTime": crate::clock::START});
        let patch = Patch::Merge(
            json!({"status": {"observedGeneration": generation, "version": version, "conditions": [ready]}}),
        );
        // The package may have been deleted in the meantime.
        let _ = packages
            .patch_status(&package.name_any(), &PatchParams::default(), &patch)
            .await;
    };
    events::<K>(member).for_each_concurrent(None, report).await;
}
