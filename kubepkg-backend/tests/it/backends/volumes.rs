//! Data is deleted only on request.

use kubepkg_backend::ObjectAction;
use serde_json::json;

use super::package::{CLAIM, CRD, Package, annotated, claim, object, site, workload};
use super::site::{crd, resource};

const DATA: &str = "PersistentVolumeClaim default/data";

#[tokio::test]
async fn a_dropped_claim_is_listed_until_it_is_taken_back_or_deleted_on_request() {
    let site = site().await;
    let mut app = Package::new(&site, "app");
    app.component.history = 2;
    app.deploy(&[claim()]).await;
    let uid = site.uid(CLAIM, "data").await;
    for _ in 0..3 {
        assert_eq!(app.deploy(&[]).await.retained, [DATA]);
    }
    assert!(app.deploy(&[claim()]).await.retained.is_empty());
    assert_eq!(site.uid(CLAIM, "data").await, uid);
    for _ in 0..3 {
        app.deploy(&[]).await;
    }
    app.rollout.keep_volumes = false;
    let removal = app.backend.removal(&app.rollout).await.unwrap();
    assert_eq!(
        (removal.len(), removal[0].action, &*removal[0].name),
        (1, ObjectAction::Delete, "data")
    );
    assert!(app.prune().await.retained.is_empty());
    assert_eq!(site.uid(CLAIM, "data").await, None);
}

#[tokio::test]
async fn a_claim_outlives_its_owner() {
    let site = site().await;
    let mut app = Package::new(&site, "app");
    site.apply(&crd(&resource("Widget"))).await.unwrap();
    app.deploy(&[object("Widget", "db", json!({}))]).await;
    let mut owned = claim();
    owned["metadata"]["ownerReferences"] = json!([{"apiVersion": "example.org/v1", "kind": "Widget", "name": "db", "uid": site.uid("Widget", "db").await}]);
    site.apply(&owned).await.unwrap();
    assert_eq!(app.deploy(&[]).await.retained, [DATA]);
    assert!(site.uid("Widget", "db").await.is_none() && site.uid(CLAIM, "data").await.is_some());
}

#[tokio::test]
async fn a_stateful_set_shrinks_and_goes_without_its_claims() {
    let site = site().await;
    let mut app = Package::new(&site, "app");
    let set = |replicas| {
        let mut set = workload("StatefulSet", replicas);
        set["spec"]["volumeClaimTemplates"] = json!([claim()]);
        set["spec"]["persistentVolumeClaimRetentionPolicy"] =
            json!({"whenDeleted": "Delete", "whenScaled": "Delete"});
        [set]
    };
    app.deploy(&set(2)).await;
    let names = [0, 1].map(|ordinal| format!("{DATA}-web-{ordinal}"));
    assert_eq!(app.deploy(&set(1)).await.retained, names[1..]);
    assert_eq!(app.deploy(&[]).await.retained, names);
    assert_eq!(site.uid("StatefulSet", "web").await, None);
    assert_eq!(app.deploy(&set(1)).await.retained, names[1..]);
    app.remove().await;
    assert!(
        site.uid(CLAIM, "data-web-0").await.is_some()
            && site.uid(CLAIM, "data-web-1").await.is_some()
    );
}

#[tokio::test]
async fn a_requested_deletion_lifts_only_the_keep_that_kubepkg_added() {
    let site = site().await;
    let mut app = Package::new(&site, "app");
    let (widgets, name) = (crd(&resource("Widget")), "widgets.example.org");
    let objects = [
        widgets,
        annotated(claim(), "helm.sh/resource-policy", "keep"),
    ];
    app.deploy(&objects).await;
    app.deploy(&[]).await;
    assert_eq!(
        site.get(CRD, name).await["metadata"]["annotations"]["kubepkg.dev/added-keep"],
        "true"
    );
    app.deploy(&objects).await;
    (
        app.rollout.keep_volumes,
        app.rollout.keep_crds,
        app.component.target.keep_crds,
    ) = (false, false, false);
    app.remove().await;
    assert!(site.uid(CRD, name).await.is_none() && site.uid(CLAIM, "data").await.is_some());
}
