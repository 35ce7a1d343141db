//! The conformance suite on all four backends, and what is specific to each.

mod gitops;

mod handover;
mod order;
mod package;
mod records;
mod scripted;
mod site;
mod volumes;
mod werf;
mod wrapper;
mod writes;

use kubepkg_backend::{HelmBackend, HelmBackendOptions};

#[tokio::test]
async fn helm_conforms() {
    let site = site::Site::embedded();
    let backend = || {
        HelmBackend::new(
            site.client.clone(),
            site::charts(),
            HelmBackendOptions::default(),
        )
    };
    site.suite(site.server.registry_url())
        .check(backend)
        .await
        .unwrap();
}
