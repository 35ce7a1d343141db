//! What is deleted before the rest.

use kubepkg_backend::v2::{Backend, PruneRequest, UninstallRequest};
use serde_json::json;

use super::package::{Package, object, site, workload};
use super::site::{crd, resource};
use crate::stage::{ready, waiting};

#[tokio::test]
async fn a_controller_outlives_its_objects_in_pruning_and_removal() {
    let site = site().await;
    let mut app = Package::new(&site, "app");
    site.apply(&crd(&resource("Widget"))).await.unwrap();
    for removes in [false, true] {
        app.deploy(&[
            workload("Deployment", 0),
            object(
                "Widget",
                "main",
                json!({"metadata": {"finalizers": ["example.org/cleanup"]}}),
            ),
        ])
        .await;
        if removes {
            app.start_removal();
            let outcome = app
                .backend
                .uninstall(UninstallRequest::new(&app.rollout, &app.component.target))
                .await
                .unwrap();
            assert!(waiting(&outcome).contains("Widget default/main"));
        } else {
            ready(&app.render(&[]).apply().await);
            assert_eq!(
                app.backend
                    .prune(PruneRequest::new(&app.rollout))
                    .await
                    .unwrap()
                    .pending,
                ["Widget default/main"]
            );
        }
        assert!(site.uid("Deployment", "web").await.is_some());
        site.edit("Widget", "main", json!({"metadata": {"finalizers": null}}))
            .await;
        if removes {
            app.remove().await;
        } else {
            app.prune().await;
        }
        assert_eq!(site.uid("Deployment", "web").await, None);
    }
}

#[tokio::test]
async fn a_departing_webhook_goes_before_pruning_and_a_rollback_restores_it() {
    let site = site().await;
    let mut app = Package::new(&site, "app");
    let kind = "ValidatingWebhookConfiguration";
    let hooks = ["stays", "goes"].map(|name| object(kind, name, json!({})));
    app.deploy(&hooks).await;
    let uid = site.uid(kind, "stays").await;
    ready(&app.render(&hooks[..1]).apply().await);
    assert_eq!(site.uid(kind, "goes").await, None);
    app.roll_back(1).await;
    assert!(site.uid(kind, "goes").await.is_some());
    assert_eq!(site.uid(kind, "stays").await, uid);
}
