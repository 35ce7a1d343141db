//! Computes the releases of a package and their order, without a cluster.

#![allow(deprecated, reason = "not moved to v1 yet")]

use std::io::{Write as _, stdout};

use kubepkg_api::{ApiGroup, Kind as _, Package, PackageSourceSpec, PackageSpec};
use kubepkg_controller::package::desired;
use serde_json::json;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let chart = |name| json!({ "repository": "oci://registry.example.org/shop", "name": name, "version": "1.0.0" });
    let source: PackageSourceSpec = serde_json::from_value(json!({
        "version": "1.0.0",
        "variants": [{ "name": "default", "components": [
            { "name": "web", "chart": chart("web"), "install": { "namespace": "shop", "dependsOn": ["store"] } },
            { "name": "store", "chart": chart("store"), "install": { "namespace": "shop" } },
        ] }],
    }))?;
    let package = Package::new(&ApiGroup::default(), "shop", PackageSpec::default());
    for component in desired(&package, &source, &source.variants[0])?.components {
        writeln!(stdout(), "{} from {}", component.placement, component.chart)?;
    }
    Ok(())
}
