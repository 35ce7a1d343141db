//! The nimbus platform, as its command line and its operator both see it.

mod backend;
mod freeze;

use std::error::Error;
use std::sync::Arc;

use kubepkg_distribution::Distribution;

/// The description of the distribution.
///
/// # Errors
/// The API group is invalid.
pub fn distribution() -> Result<Distribution, Box<dyn Error>> {
    Ok(Distribution::new("nimbus", env!("CARGO_PKG_VERSION"))
        .group("packages.nimbus.example".parse()?)
        .image(concat!(
            "localhost:5000/nimbus-operator:",
            env!("CARGO_PKG_VERSION")
        ))
        .namespace("nimbus-system")
        .metrics_prefix(env!("CARGO_CRATE_NAME"))
        .backend("nimbus", |context| {
            Ok(Arc::new(backend::Audited::new(context)))
        })
        .operator_flags::<freeze::Flags>()
        .gate(|context| {
            Ok(freeze::Freeze::new(
                context.client.clone(),
                context.parsed()?,
            ))
        }))
}
