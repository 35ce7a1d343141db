//! The operator of the ACME platform: the standard one, under the platform's own name and group.

use std::error::Error;
use std::process::ExitCode;
use std::sync::Arc;

use example_distribution::{GROUP, repository};
use kubepkg_backend::{HelmBackend, HelmBackendOptions};
use kubepkg_runtime::Operator;

fn main() -> Result<ExitCode, Box<dyn Error>> {
    let mut operator = Operator::new("acme-operator", env!("CARGO_PKG_VERSION"))
        .group(GROUP.parse()?)
        .transports(repository::transports())
        .admission(repository::admission())
        // Any `Backend` can be registered. This one is Helm under the platform's name in audit logs.
        .with_backend("acme", |context| {
            let options = HelmBackendOptions {
                user_agent: Some("acme-installer".to_owned()),
                ..HelmBackendOptions::default()
            };
            Ok(Arc::new(HelmBackend::new(
                context.client.clone(),
                Arc::clone(&context.charts),
                options,
            )))
        })
        .defaults(|flags| "acme".clone_into(&mut flags.backend));
    if let Some(stable) = repository::stable()? {
        operator = operator.default_repository("stable", stable);
    }
    Ok(operator.main())
}
