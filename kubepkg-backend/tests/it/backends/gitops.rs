//! The flux and argo backends, against scripted controllers.
#![expect(deprecated, reason = "these tests also cover the released trait")]

use kube::api::{Patch, PatchParams};
use kubepkg_backend::conformance::CHART;
use kubepkg_backend::{
    Backend, BackendError, ChartSource, Component, HelmBackend, HelmBackendOptions, Outcome,
    Rollout,
};
use serde_json::json;

use super::scripted::{self, beside, conforms};
use super::site::{Site, chart, charts};
use crate::stage::settle;

#[tokio::test]
async fn flux_conforms() {
    let (oci, http) = (scripted::site().await, scripted::site().await);
    tokio::join!(
        conforms(&oci, oci.server.registry_url(), Site::flux),
        conforms(&http, http.server.repository_url(), Site::flux)
    );
}

#[tokio::test]
async fn argo_conforms() {
    let site = scripted::site().await;
    conforms(&site, site.server.registry_url(), Site::argo).await;
}

#[tokio::test]
async fn missing_crds_and_unenforceable_pins_are_reported_by_prepare() {
    let site = Site::embedded();
    let component = site.component(1);
    assert!(
        site.flux()
            .prepare(&component.chart)
            .await
            .unwrap_err()
            .to_string()
            .ends_with("install Flux")
    );
    assert!(
        site.argo()
            .prepare(&component.chart)
            .await
            .unwrap_err()
            .to_string()
            .ends_with("install Argo CD")
    );
    let mut http = chart(site.server.repository_url(), "1.0.0");
    http.digest = component.chart_digest.into();
    assert!(matches!(
        site.argo().prepare(&ChartSource::Published(http)).await,
        Err(BackendError::Unsupported { .. })
    ));
}

#[tokio::test]
async fn charts_are_selected_by_manifest_digest() {
    let site = scripted::site().await;
    site.flux().apply(&site.component(1)).await.unwrap();
    site.argo().apply(&site.component(1)).await.unwrap();
    let tag = kubepkg_source::OciReference::parse(&format!(
        "{}/conformance:1.0.0",
        site.server.registry_url()
    ))
    .unwrap();
    let manifest = json!(
        charts()
            .remote()
            .head_manifest(&tag)
            .await
            .unwrap()
            .unwrap()
    );
    assert_eq!(
        site.list("OCIRepository").await[0]["spec"]["ref"]["digest"],
        manifest
    );
    assert_eq!(
        site.list("Application").await[0]["spec"]["source"]["targetRevision"],
        manifest
    );
}

#[tokio::test]
async fn an_existing_helm_release_is_not_taken_over() {
    let site = scripted::site().await;
    let (helm, component) = (
        HelmBackend::new(site.client.clone(), charts(), HelmBackendOptions::default()),
        site.component(1),
    );
    settle(|| helm.apply(&component)).await;
    for backend in [&site.flux() as &dyn Backend, &site.argo()] {
        assert!(matches!(
            backend.apply(&component).await,
            Err(BackendError::Foreign { .. })
        ));
        assert_eq!(backend.releases(&component.target.uid).await.unwrap(), []);
    }
}

#[tokio::test]
async fn a_foreign_helm_release_is_adopted_only_on_request_and_only_if_it_is_the_same_release() {
    for (name, release) in [("web", "web"), ("web", "other"), ("other", "web")] {
        let site = scripted::site().await;
        let foreign = json!({"apiVersion": "helm.toolkit.fluxcd.io/v2", "kind": "HelmRelease", "metadata": {"name": name, "labels": {"team": "a"}}, "spec": {"releaseName": release}});
        site.apply(&foreign).await.unwrap();
        let (flux, before) = (site.flux(), site.list("HelmRelease").await);
        assert!(matches!(
            flux.apply(&site.component(1)).await,
            Err(BackendError::Foreign { .. })
        ));
        assert_eq!(site.list("HelmRelease").await, before);
        let adopting = Component {
            adopt: true,
            ..site.component(1)
        };
        assert_eq!(flux.apply(&adopting).await.is_ok(), name == release);

        let mut undo = Rollout::standalone(&adopting.target);
        undo.undo_adoptions_after = Some(0);
        let _ = flux.uninstall_in(&undo, &adopting.target).await;
        assert_eq!(
            site.list("HelmRelease").await[0]["metadata"]["labels"],
            json!({"team": "a"})
        );
        assert_eq!(flux.releases(&adopting.target.uid).await.unwrap(), []);
    }
}

#[tokio::test]
async fn a_flux_upgrade_replaces_the_source_and_a_suspended_release_is_not_deleted() {
    let site = scripted::site().await;
    site.server
        .add_chart("conformance", "2.0.0", [CHART[1]])
        .unwrap();
    let flux = site.flux();
    for component in [site.component(1), site.component(2)] {
        beside(&site, settle(|| flux.apply(&component))).await;
    }
    let sources = site.list("OCIRepository").await;
    assert_eq!(
        sources
            .iter()
            .map(|source| &source["spec"]["ref"]["tag"])
            .collect::<Vec<_>>(),
        ["2.0.0"]
    );
    site.api("HelmRelease")
        .patch(
            "web",
            &PatchParams::default(),
            &Patch::Merge(json!({"spec": {"suspend": true}})),
        )
        .await
        .unwrap();
    assert!(
        matches!(flux.uninstall(&site.component(2).target).await, Ok(Outcome::Waiting { message, .. }) if message.contains("suspended"))
    );
}

#[tokio::test]
async fn argo_refreshes_while_it_waits_for_crds_and_protects_them_before_an_upgrade() {
    let site = scripted::site().await;
    let (argo, mut component) = (site.argo(), site.component(1));
    argo.apply(&component).await.unwrap();
    let name = site.list("Application").await[0]["metadata"]["name"].take();
    let crd = "helmcharts.source.toolkit.fluxcd.io";
    let status = json!({"status": {"resources": [{"group": "apiextensions.k8s.io", "version": "v1", "kind": "CustomResourceDefinition", "name": crd}]}});
    site.api("Application")
        .patch(
            name.as_str().unwrap(),
            &PatchParams::default(),
            &Patch::Merge(status),
        )
        .await
        .unwrap();
    assert_eq!(
        argo.objects(&component.target.placement).await.unwrap()[0]["apiVersion"],
        "apiextensions.k8s.io/v1"
    );
    argo.apply(&component).await.unwrap();
    assert_eq!(
        site.list("Application").await[0]["metadata"]["annotations"]["argocd.argoproj.io/refresh"],
        "normal"
    );
    component.target.revision = 2;
    argo.apply(&component).await.unwrap();
    let annotations = site
        .api("CustomResourceDefinition")
        .get(crd)
        .await
        .unwrap()
        .metadata
        .annotations;
    assert_eq!(
        annotations.unwrap()["argocd.argoproj.io/sync-options"],
        "Prune=false"
    );
}

#[tokio::test]
async fn argo_takes_over_an_unmanaged_object_only_on_request() {
    let site = scripted::site().await;
    site.apply(&json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "web"}}))
        .await
        .unwrap();
    let error = site.argo().apply(&site.component(1)).await.unwrap_err();
    assert!(
        error.to_string().contains("ConfigMap default/web exists"),
        "{error}"
    );
    assert!(site.list("Application").await.is_empty());
    site.argo()
        .apply(&Component {
            adopt: true,
            ..site.component(1)
        })
        .await
        .unwrap();
    assert_eq!(site.list("Application").await.len(), 1);
}

#[tokio::test]
async fn argo_terminates_a_sync_of_an_earlier_spec_whenever_it_sees_one() {
    let site = scripted::site().await;
    site.argo().apply(&site.component(1)).await.unwrap();
    let application = site.list("Application").await.remove(0);
    for (source, phase) in [
        (application["spec"]["source"].clone(), "Running"),
        (json!({"path": "earlier"}), "Terminating"),
    ] {
        let status = json!({"status": {"operationState": {"phase": "Running", "syncResult": {"source": source}}}});
        let name = application["metadata"]["name"].as_str().unwrap();
        site.api("Application")
            .patch(name, &PatchParams::default(), &Patch::Merge(status))
            .await
            .unwrap();
        site.argo().apply(&site.component(1)).await.unwrap();
        assert_eq!(
            site.list("Application").await[0]["status"]["operationState"]["phase"],
            phase
        );
    }
}

#[tokio::test]
async fn a_removal_spares_the_claim_of_an_earlier_package_and_one_that_a_person_keeps() {
    for (uid, has_keep, stays) in [
        ("default", false, false),
        ("earlier", false, true),
        ("default", true, true),
    ] {
        let site = scripted::site().await;
        let mut annotations = json!({"kubepkg.dev/added-keep": "true", "kubepkg.dev/release": "default/web", "kubepkg.dev/package-uid": uid});
        if has_keep {
            annotations["helm.sh/resource-policy"] = "keep".into();
        }
        let metadata = json!({"name": "data", "labels": {"kubepkg.dev/volume-of": "shop"}, "annotations": annotations});
        let spec = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}});
        let claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec});
        let mut removal = Rollout::standalone(&site.component(1).target);
        (removal.standalone, removal.removal) = (false, true);
        for backend in [&site.flux() as &dyn Backend, &site.argo()] {
            site.apply(&claim).await.unwrap();
            let pruned = backend.prune(&removal).await.unwrap();
            assert_eq!(
                (pruned.left_behind.len(), pruned.pending.len()),
                (usize::from(stays), usize::from(!stays)),
                "{pruned:?}"
            );
        }
    }
}
