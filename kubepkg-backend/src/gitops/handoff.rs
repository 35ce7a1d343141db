//! What the Flux and Argo CD backends share: checks before a handoff, and access to the tools' objects.

use std::collections::BTreeSet;
use std::sync::Arc;

use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt;
use kube::api::{
    Api, DeleteParams, GetParams, ListParams, Patch, PatchParams, PostParams, Preconditions,
};
use kube::core::Request;
use kubepkg_api::{ChartRef, Digest};
use kubepkg_source::Charts;
use serde_json::Value;

use super::owned::{self, ADOPT_HINT, describe, items, text};
use super::release::{Release, chart_error};
use crate::component::UID_LABEL;
use crate::error::request_failed;
use crate::{BackendError, Capabilities, ChartSource, Component, Placement};

pub(super) const CAPABILITIES: Capabilities = Capabilities {
    rollback: false,
    trees: false,
    synchronous: false,
};

/// A kind of object.
#[derive(Clone, Copy, Debug)]
pub(super) struct Kind {
    pub api_version: &'static str,
    pub plural: &'static str,
}

pub(super) const CRD: Kind = Kind {
    api_version: "apiextensions.k8s.io/v1",
    plural: "customresourcedefinitions",
};

impl Kind {
    pub(super) const fn core(plural: &'static str) -> Self {
        Self {
            api_version: "v1",
            plural,
        }
    }

    /// Requests in one namespace, or in all if it is empty.
    fn request(self, namespace: &str) -> Request {
        let Self {
            api_version,
            plural,
        } = self;
        let root = if api_version == "v1" { "api" } else { "apis" };
        Request::new(match namespace {
            "" => format!("/{root}/{api_version}/{plural}"),
            _ => format!("/{root}/{api_version}/namespaces/{namespace}/{plural}"),
        })
    }
}

pub(super) struct Handoff {
    pub backend: &'static str,
    pub client: kube::Client,
    pub charts: Arc<Charts>,
}

impl std::fmt::Debug for Handoff {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.backend)
    }
}

impl Handoff {
    pub(super) fn unsupported(&self, what: &str) -> BackendError {
        BackendError::Unsupported {
            backend: self.backend.to_owned(),
            what: what.to_owned(),
        }
    }

    pub(super) fn published<'a>(
        &self,
        chart: &'a ChartSource,
    ) -> Result<&'a ChartRef, BackendError> {
        match chart {
            ChartSource::Published(chart) => Ok(chart),
            _ => Err(self.unsupported("install charts from package trees")),
        }
    }

    /// Checks that the tool's kinds are served and that the chart exists, and returns the chart's digest.
    pub(super) async fn prepare(
        &self,
        chart: &ChartRef,
        tool: &str,
        kinds: &[Kind],
    ) -> Result<Digest, BackendError> {
        for Kind {
            api_version,
            plural,
        } in kinds
        {
            let served = found(
                api_version,
                self.client.list_api_group_resources(api_version).await,
            )?;
            if !served.is_some_and(|served| {
                served
                    .resources
                    .iter()
                    .any(|resource| resource.name == *plural)
            }) {
                let message =
                    format!("the cluster does not serve {plural} in {api_version}; install {tool}");
                return Err(BackendError::Unavailable {
                    what: format!("backend {}", self.backend),
                    message,
                });
            }
        }
        let fetched = self
            .charts
            .fetch(chart)
            .await
            .map_err(|error| chart_error(chart, error.is_transient(), error.detail()))?;
        Ok(fetched.digest)
    }

    /// The release of a component, pinned to the digest that its revision recorded.
    pub(super) async fn release(&self, component: &Component) -> Result<Release, BackendError> {
        let target = &component.target;
        let chart = ChartRef {
            digest: component.chart_digest.to_string(),
            ..self.published(&component.chart)?.clone()
        };
        let mut release = Release {
            values: component.values.clone(),
            upgrade_crds: component.upgrade_crds,
            timeout: target.timeout,
            adopt: component.adopt,
            ..Release::new(&target.package, target.placement.clone(), chart)
        };
        release.pin(&self.charts).await?;
        Ok(release)
    }

    /// Fails if the tool would take over the objects of someone else's Helm release.
    pub(super) async fn check_no_helm_release(
        &self,
        component: &Component,
    ) -> Result<(), BackendError> {
        let placement = component.target.placement.clone();
        let selector = ListParams::default().labels(&format!(
            "owner=helm,name={},status notin (uninstalled,superseded)",
            placement.release
        ));
        let records = Api::<Secret>::namespaced(self.client.clone(), &placement.namespace)
            .list_metadata(&selector)
            .await;
        let records = records.map_err(|error| {
            request_failed(format!("looking for Helm release {placement}"), &error)
        })?;
        let why = match records
            .items
            .last()
            .map(|record| record.labels().get(kubepkg_api::keys::PACKAGE_LABEL))
        {
            Some(Some(owner)) if *owner != component.target.package => {
                format!("belongs to package {owner}")
            }
            Some(_) if !component.adopt => format!(
                "was not installed by the {} backend; {ADOPT_HINT}",
                self.backend
            ),
            _ => return Ok(()),
        };
        Err(BackendError::Foreign { placement, why })
    }

    pub(super) async fn get(
        &self,
        kind: Kind,
        namespace: &str,
        name: &str,
    ) -> Result<Option<Value>, BackendError> {
        let request = kind
            .request(namespace)
            .get(name, &GetParams::default())
            .map_err(kube::Error::BuildRequest);
        found(
            &format!("reading {} {namespace}/{name}", kind.plural),
            async { self.client.request(request?).await }.await,
        )
    }

    pub(super) async fn list(
        &self,
        kind: Kind,
        namespace: &str,
        labels: &str,
    ) -> Result<Vec<Value>, BackendError> {
        let request = kind
            .request(namespace)
            .list(&ListParams::default().labels(labels))
            .map_err(kube::Error::BuildRequest);
        let list: Option<Value> = found(
            &format!("listing {}", kind.plural),
            async { self.client.request(request?).await }.await,
        )?;
        Ok(items(&list.unwrap_or_default()["items"]).cloned().collect())
    }

    /// Creates an object, or replaces the version that it was made from. A concurrent change is a transient error.
    pub(super) async fn write(&self, kind: Kind, object: &Value) -> Result<Value, BackendError> {
        let (metadata, body) = (&object["metadata"], object.to_string().into_bytes());
        let parameters = PostParams {
            field_manager: Some("kubepkg".to_owned()),
            ..PostParams::default()
        };
        let requests = kind.request(text(&metadata["namespace"]));
        let request = match metadata.get("resourceVersion") {
            Some(_) => requests.replace(text(&metadata["name"]), &parameters, body),
            None => requests.create(&parameters, body),
        };
        let written = async {
            self.client
                .request(request.map_err(kube::Error::BuildRequest)?)
                .await
        }
        .await;
        written.map_err(|error| request_failed(format!("writing {}", describe(object)), &error))
    }

    /// Merges labels and annotations into an object, if it still exists.
    pub(super) async fn patch_metadata(
        &self,
        kind: Kind,
        object: &Value,
        change: Value,
    ) -> Result<(), BackendError> {
        let metadata = &object["metadata"];
        let parameters = PatchParams {
            field_manager: Some("kubepkg".to_owned()),
            ..PatchParams::default()
        };
        let patch = Patch::Merge(Value::from_iter([("metadata", change)]));
        let request = kind
            .request(text(&metadata["namespace"]))
            .patch(text(&metadata["name"]), &parameters, &patch)
            .map_err(kube::Error::BuildRequest);
        found(
            &format!("marking {}", describe(object)),
            async { self.client.request::<Value>(request?).await }.await,
        )
        .map(drop)
    }

    pub(super) async fn delete(&self, kind: Kind, object: &Value) -> Result<(), BackendError> {
        if owned::is_terminating(object) {
            return Ok(());
        }
        let metadata = &object["metadata"];
        let same = DeleteParams::default().preconditions(Preconditions {
            uid: Some(text(&metadata["uid"]).to_owned()),
            resource_version: None,
        });
        let request = kind
            .request(text(&metadata["namespace"]))
            .delete(text(&metadata["name"]), &same)
            .map_err(kube::Error::BuildRequest);
        found(
            &format!("deleting {}", describe(object)),
            async { self.client.request::<Value>(request?).await }.await,
        )
        .map(drop)
    }

    /// The releases for which objects of these kinds were written on behalf of a Package object.
    pub(super) async fn placements(
        &self,
        kinds: &[Kind],
        namespace: &str,
        uid: &str,
    ) -> Result<Vec<Placement>, BackendError> {
        let mut placements = BTreeSet::new();
        for kind in kinds {
            placements.extend(
                self.list(*kind, namespace, &format!("{UID_LABEL}={uid}"))
                    .await?
                    .iter()
                    .filter_map(owned::placement),
            );
        }
        Ok(placements.into_iter().collect())
    }
}

/// Turns "not found" into `None`.
fn found<T>(what: &str, result: Result<T, kube::Error>) -> Result<Option<T>, BackendError> {
    match result {
        Err(kube::Error::Api(status)) if status.code == 404 => Ok(None),
        result => result
            .map(Some)
            .map_err(|error| request_failed(what.to_owned(), &error)),
    }
}

/// A reference to an object in a tool's inventory, as [`Backend::objects`](crate::v2::Backend::objects) returns it.
pub(super) fn reference([group, version, kind, namespace, name]: [&str; 5]) -> Value {
    let api_version = format!("{group}/{version}");
    let mut object = serde_json::json!({"apiVersion": api_version.trim_start_matches('/'), "kind": kind, "metadata": {"name": name}});
    if !namespace.is_empty() {
        object["metadata"]["namespace"] = namespace.into();
    }
    object
}
