//! The extensions of the ACME platform, shared by its operator and its command line.

pub mod applications;
pub mod plugins;
pub mod repository;
pub mod support;

use std::error::Error;
use std::sync::Arc;

use kubepkg_backend::{HelmBackend, HelmBackendOptions};
use kubepkg_distribution::Distribution;

/// What both programs share.
///
/// # Errors
/// The key of the default repository cannot be read.
pub fn distribution() -> Result<Distribution, Box<dyn Error>> {
    let acme = Distribution::new("acme", env!("CARGO_PKG_VERSION"))
        .group("packages.acme.example".parse()?)
        .image("registry.acme.example/operator:7.0.0")
        .namespace("acme-platform")
        .metrics_prefix("acme")
        .chart_value("replicas", 3)
        .transports(repository::transports())
        .admission(repository::admission())
        .credentials(repository::Licence)
        // Helm under the platform's name in audit logs.
        .backend("acme", |context| {
            let options = HelmBackendOptions {
                user_agent: Some("acme-installer".to_owned()),
                ..HelmBackendOptions::default()
            };
            Ok(Arc::new(HelmBackend::new(
                context.client.clone(),
                Arc::clone(&context.charts),
                options,
            )))
        });
    Ok(match repository::stable()? {
        Some(stable) => acme.repository("stable", stable),
        None => acme,
    })
}
