//! Computes the releases of a package and their order, without a cluster.

use std::io::{Write as _, stdout};

use kubepkg_api::v1::{Package, PackageSourceSpec, PackageSpec};
use kubepkg_api::{ApiGroup, Kind as _};
use kubepkg_controller::package::desired_state;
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
    for component in desired_state(&package, &source, &source.variants[0])?.components {
        writeln!(stdout(), "{} from {}", component.placement, component.chart)?;
    }
    Ok(())
}
