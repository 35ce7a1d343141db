//! The werf backend, with a script in place of Nelm.
#![expect(deprecated, reason = "these tests also cover the released trait")]

use std::os::unix::fs::symlink;
use std::time::Duration;

use kubepkg_backend::{Backend, HelmBackend, HelmBackendOptions, Outcome, Phase};
use kubepkg_sandbox::{Assets, ControlPlane};

use super::site::{Site, charts};
use crate::stage::settle;

const NELM: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/backends/nelm.sh");

#[tokio::test]
async fn werf_conforms() {
    let (plane, directory) = (
        ControlPlane::shared().await.unwrap(),
        tempfile::tempdir().unwrap(),
    );
    let (site, kubeconfig) = (Site::on(plane).await, directory.path().join("kubeconfig"));
    symlink(plane.kubeconfig(), &kubeconfig).unwrap();
    symlink(
        Assets::find().unwrap().folder().join("helm"),
        directory.path().join("helm"),
    )
    .unwrap();
    site.suite(site.server.registry_url())
        .run(|| site.werf(NELM.as_ref(), &kubeconfig))
        .await
        .unwrap();
}

#[tokio::test]
async fn a_missing_program_is_reported_by_prepare() {
    let site = Site::embedded();
    let error = site
        .werf("absent-nelm".as_ref(), "unused".as_ref())
        .prepare(&site.component(1).chart)
        .await
        .unwrap_err();
    assert!(
        error.to_string().contains("--nelm-binary absent-nelm"),
        "{error}"
    );
}

#[tokio::test]
async fn every_operation_has_a_timeout_and_not_found_does_not_mean_removed() {
    let site = Site::embedded();
    let (helm, mut component) = (
        HelmBackend::new(site.client.clone(), charts(), HelmBackendOptions::default()),
        site.component(1),
    );
    settle(|| helm.apply(&component)).await;
    component.target.revision = 2;
    for (fault, timeout, expected) in [
        ("hang", 50, "was stopped"),
        ("refuse", 180_000, "not found"),
    ] {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join(fault), "").unwrap();
        component.target.timeout = Duration::from_millis(timeout);
        let (werf, target) = (
            site.werf(NELM.as_ref(), &directory.path().join("kubeconfig")),
            &component.target,
        );
        for outcome in [
            settle(|| werf.apply(&component)).await,
            settle(|| werf.rollback(target, 1)).await,
            settle(|| werf.uninstall(target)).await,
        ] {
            assert!(
                matches!(&outcome, Outcome::Failed { message, .. } if message.contains(expected)),
                "{outcome:?}"
            );
        }
        assert_eq!(
            werf.status("shop", &target.placement).await.unwrap().phase,
            Phase::Ready
        );
    }
}
