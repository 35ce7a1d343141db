//! Stand-ins for Flux and Argo CD that install the conformance chart and write the status that the real ones would.

use std::time::Duration;

use kube::api::{DeleteParams, Patch, PatchParams};
use kubepkg_backend::v2::Backend;
use serde_json::{Value, json};

use super::site::{Site, crd, resource};

pub(super) const KINDS: [&str; 5] = [
    "Application",
    "HelmRelease",
    "HelmChart",
    "HelmRepository",
    "OCIRepository",
];

pub(super) async fn site() -> Site {
    let site = Site::embedded();
    for kind in KINDS {
        site.apply(&crd(&resource(kind))).await.unwrap();
    }
    site
}

pub(super) async fn conforms<B: Backend>(site: &Site, repository: String, backend: fn(&Site) -> B) {
    let checks = site
        .suite(repository)
        .with_timeouts(Duration::from_mins(3), Duration::from_secs(1));
    beside(site, checks.check(|| backend(site))).await.unwrap();
    for kind in KINDS {
        assert!(site.list(kind).await.is_empty(), "a {kind} is left");
    }
}

/// Reconciles while `test` runs.
pub(super) async fn beside<T>(site: &Site, test: impl Future<Output = T>) -> T {
    let tools = async {
        loop {
            for kind in &KINDS[..3] {
                for object in site.list(kind).await {
                    // After a conflict, the next round tries again.
                    let _ = reconcile(site, kind, &object).await;
                }
            }
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    };
    tokio::select! {
        result = Box::pin(test) => result,
        never = tools => never,
    }
}

/// Creates the claim, or deletes it unless it has the tool's annotation. Returns Argo CD's inventory of it.
async fn deliver_claim(
    site: &Site,
    owner: &Value,
    name: &str,
    is_rendered: bool,
) -> kube::Result<Value> {
    const KIND: &str = "PersistentVolumeClaim";
    let inventory = json!([{"version": "v1", "kind": KIND, "namespace": site.namespace, "name": name, "requiresPruning": !is_rendered}]);
    let api = site.api(KIND);
    if is_rendered {
        let patches = owner["spec"]["postRenderers"][0]["kustomize"]["patches"].as_array();
        let mut claim: Value = (patches.into_iter().flatten())
            .rfind(|patch| patch["target"]["kind"] == KIND)
            .map_or_else(
                || json!({"apiVersion": "v1", "kind": KIND}),
                |patch| serde_json::from_str(patch["patch"].as_str().unwrap()).unwrap(),
            );
        claim["metadata"]["name"] = name.into();
        claim["spec"] = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}});
        let parameters = PatchParams::apply("helm-controller").force();
        api.patch(name, &parameters, &Patch::Apply(claim)).await?;
        return Ok(inventory);
    }
    let Some(claim) = api.get_opt(name).await? else {
        return Ok(json!([]));
    };
    let annotations = json!(claim.metadata.annotations);
    let is_kept = match owner["kind"].as_str().unwrap() {
        "Application" => {
            annotations["argocd.argoproj.io/sync-options"] == "Prune=false,Delete=false"
        }
        _ => annotations["helm.sh/resource-policy"] == "keep",
    };
    if !is_kept {
        api.delete(name, &DeleteParams::default()).await?;
    }
    Ok(inventory)
}

async fn reconcile(site: &Site, kind: &str, object: &Value) -> kube::Result<()> {
    let (metadata, spec, source) = (
        &object["metadata"],
        &object["spec"],
        &object["spec"]["source"],
    );
    let (api, name, parameters) = (
        site.api(kind),
        metadata["name"].as_str().unwrap(),
        PatchParams::default(),
    );
    let patch = async |change: Value| {
        api.patch(name, &parameters, &Patch::Merge(change))
            .await
            .map(drop)
    };
    let release = source["helm"]["releaseName"].as_str().unwrap_or(name);
    if metadata["deletionTimestamp"].is_string() {
        let _ = site
            .api("ConfigMap")
            .delete(release, &DeleteParams::default())
            .await;
        deliver_claim(site, object, release, false).await?;
        return patch(json!({"metadata": {"finalizers": null}})).await;
    }
    let tracked = json!({"name": release, "annotations": {"argocd.argoproj.io/tracking-id": format!("{name}:/ConfigMap:{}/{release}", site.namespace)}});
    let values = spec
        .get("values")
        .unwrap_or(&source["helm"]["valuesObject"]);
    let error = match values["key"].as_str() {
        Some(key) => site.apply(&json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": tracked, "data": {key: "set"}})).await.err(),
        None => None,
    };
    let extra = format!("{release}-extra");
    if values["extra"] == true {
        let mut tracked = tracked.clone();
        tracked["name"] = extra.into();
        site.apply(&json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": tracked}))
            .await?;
    } else if values.is_object() {
        let _ = site
            .api("ConfigMap")
            .delete(&extra, &DeleteParams::default())
            .await;
    }
    let resources = deliver_claim(site, object, release, values["claim"] == true).await?;
    let (ready, sync, phase) = if error.is_some() {
        ("False", "OutOfSync", "Failed")
    } else {
        ("True", "Synced", "Succeeded")
    };
    let (message, now) = (
        error.map(|error| error.to_string()).unwrap_or_default(),
        &metadata["creationTimestamp"],
    );
    if kind == "Application" {
        let revision = &source["targetRevision"];
        // A merge patch removes only what it sets to null.
        let mut source = source.clone();
        source["helm"]["valuesObject"]["claim"] = values["claim"].clone();
        return patch(json!({"metadata": {"resourceVersion": metadata["resourceVersion"]}, "operation": null, "status": {
            "health": {"status": "Healthy"},
            "resources": resources,
            "sync": {"status": sync, "revision": revision, "comparedTo": {"source": source, "destination": spec["destination"]}},
            "operationState": {"phase": phase, "message": message, "startedAt": now, "operation": {}, "syncResult": {"revision": revision, "source": source}},
        }})).await;
    }
    patch(json!({"metadata": {"finalizers": ["finalizers.fluxcd.io"]}})).await?;
    let generation = &metadata["generation"];
    let status = json!({"status": {
        "observedGeneration": generation,
        "conditions": [{"type": "Ready", "status": ready, "reason": phase, "message": message, "lastTransitionTime": now, "observedGeneration": generation}],
        "artifact": {"digest": site.server.digest("conformance", "1.0.0"), "lastUpdateTime": now, "path": "", "revision": "", "url": ""},
    }});
    api.patch_status(name, &parameters, &Patch::Merge(status))
        .await
        .map(drop)
}
