//! What upgrades and rollbacks leave alone, restore and replace.

use kubepkg_backend::v2::{Backend, CrdRequest};
use kubepkg_backend::{Outcome, UpgradeCrds};
use serde_json::json;

use super::package::{CLAIM, CRD, Package, TEMPLATE, annotated, claim, config, site, workload};
use super::site::{crd, resource};

#[tokio::test]
async fn replicas_belong_to_an_autoscaler_while_it_is_rendered() {
    let site = site().await;
    let mut app = Package::new(&site, "app");
    let scaler = json!({"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "web"},
        "spec": {"maxReplicas": 9, "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}}});
    let replicas = async || site.get("Deployment", "web").await["spec"]["replicas"].take();
    app.deploy(&[workload("Deployment", 1), scaler.clone()])
        .await;
    site.edit("Deployment", "web", json!({"spec": {"replicas": 3}}))
        .await;
    app.deploy(&[workload("Deployment", 2), scaler]).await;
    app.roll_back(1).await;
    assert_eq!(replicas().await, 3);
    app.deploy(&[workload("Deployment", 1)]).await;
    assert_eq!(replicas().await, 1);
}

#[tokio::test]
async fn force_replace_recreates_an_immutable_object_but_no_volume() {
    let site = site().await;
    let mut app = Package::new(&site, "app");
    let forced = |object| annotated(object, "kubepkg.dev/force-replace", "true");
    let frozen = |value| {
        let mut config = config(value);
        config["immutable"] = true.into();
        config
    };
    app.deploy(&[frozen("one"), claim()]).await;
    assert!(matches!(
        app.render(&[frozen("two")]).apply().await,
        Outcome::Failed { .. }
    ));
    app.deploy(&[forced(frozen("two"))]).await;
    assert_eq!(
        site.get("ConfigMap", "settings").await["data"]["value"],
        "two"
    );
    app.roll_back(1).await;
    let (uid, mut changed) = (site.uid(CLAIM, "data").await, forced(claim()));
    (
        changed["spec"]["storageClassName"],
        app.rollout.keep_volumes,
    ) = ("other".into(), false);
    assert!(matches!(
        app.render(&[changed]).apply().await,
        Outcome::Failed { .. }
    ));
    assert_eq!(site.uid(CLAIM, "data").await, uid);
}

#[tokio::test]
async fn a_shipped_crd_is_outdated_until_replaced_and_goes_back_unless_spared() {
    let site = site().await;
    let mut app = Package::new(&site, "app");
    let (name, mut widgets) = ("widgets.example.org", crd(&resource("Widget")));
    for major in [3, 4] {
        widgets["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["description"] =
            major.to_string().into();
        site.server
            .add_chart(
                "conformance",
                &format!("{major}.0.0"),
                [TEMPLATE, ("crds/widgets.yaml", &widgets.to_string())],
            )
            .unwrap();
        let next = site.component(major);
        (app.component.chart, app.component.chart_digest) = (next.chart, next.chart_digest);
        app.deploy(&[]).await;
        let crds = app
            .backend
            .crds(CrdRequest::apply(&app.rollout, &app.component))
            .await
            .unwrap();
        assert_eq!(crds.outdated, (major == 4).then_some(name).as_slice());
    }
    app.component.upgrade_crds = UpgradeCrds::CreateReplace;
    app.deploy(&[]).await;
    assert_eq!(
        app.backend
            .crds(CrdRequest::rollback(&app.component.target.placement, 1))
            .await
            .unwrap()
            .written
            .len(),
        1
    );
    for (spared, major) in [(name, "4"), ("other", "3")] {
        app.rollout.spared_crds = [spared.to_owned()].into();
        app.roll_back(1).await;
        assert_eq!(
            site.get(CRD, name).await["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["description"],
            major
        );
    }
}
