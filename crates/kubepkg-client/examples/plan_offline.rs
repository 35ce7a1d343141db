//! Plans an installation for an empty cluster from PackageSource files.
//!
//! `cargo run -p kubepkg-client --example plan_offline -- examples/packages/shop/1.0.0.yaml`
#![allow(clippy::print_stdout, reason = "example")]

use kubepkg_api::ApiGroup;
use kubepkg_client::{Inventory, Planner, read_sources};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let paths: Vec<_> = std::env::args_os().skip(1).map(Into::into).collect();
    let mut view = Inventory::default();
    let mut requests = Vec::new();
    for file in read_sources(&paths, &ApiGroup::default())? {
        view.sources.insert(file.name.to_string(), file.parse()?);
        requests.push(file.name.into());
    }
    for package in Planner::of(&view).plan(&requests)?.packages() {
        println!(
            "{} {} after {:?}",
            package.name, package.source.version, package.requires
        );
    }
    Ok(())
}
