//! Checks the builder against published recipes: `conformance_build SHARED_DIR`.
//!
//! Every recipe must parse. Those whose sources are in `real-inputs/sources` must build and validate offline, and meta
//! packages must have the spec digests of the published index.

use std::error::Error;
use std::io::Write;
use std::path::PathBuf;

use kubepkg_build::{Builder, Recipe, SourceOptions};

const OFFLINE: [&str; 5] = [
    "gateway-api",
    "local-path",
    "snapshot-controller",
    "virtualization",
    "kuberoot-platform",
];

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let shared = std::env::args_os()
        .nth(1)
        .ok_or("usage: conformance_build SHARED_DIR")?;
    let inputs = PathBuf::from(shared).join("real-inputs");
    let recipes = Recipe::discover(inputs.join("recipes"))?;
    for dir in &recipes {
        Recipe::load(dir)?;
    }
    let index = kubepkg_yaml::load(&std::fs::read(inputs.join("repository/index.yaml"))?)?;
    let mut options = SourceOptions::default();
    options.offline = true;
    let builder = Builder::new(options)?.with_source_dir(inputs.join("sources"))?;
    let mut matched = 0;
    for name in OFFLINE {
        let dir = inputs.join("recipes").join(name);
        let built = builder.build(&Recipe::load(&dir)?).await?;
        if let Some(error) = builder.validate(&dir).await.errors.first() {
            return Err(error.to_string().into());
        }
        if built.charts().is_empty() {
            let digest = kubepkg_api::spec_digest(&built.package_source().spec)?;
            let mut published = index["packages"][name]["versions"]
                .as_array()
                .into_iter()
                .flatten();
            if !published.any(|version| version["digest"] == digest.as_str()) {
                return Err(format!("{name}: {digest} is not in the published index").into());
            }
            matched += 1;
        }
    }
    let (parsed, built) = (recipes.len(), OFFLINE.len());
    Ok(writeln!(
        std::io::stdout(),
        "recipes: {parsed} parse, {built} build and validate, {matched} meta packages match the published digests"
    )?)
}
