//! Loads and verifies a signed index, next to Helm loading a chart index of the same size. Arguments: sizes in MB.
#![allow(clippy::print_stdout)]

mod measure;

use std::path::Path;
use std::process::Command;

use kubepkg_api::Digest;
use kubepkg_repo::IndexBuilder;
use serde_json::{Value, json};

use crate::measure::Result;

const VERSIONS: u32 = 20;
const RUNS: usize = 5;

#[tokio::main]
async fn main() -> Result {
    if std::env::var_os(measure::STEP).is_some() {
        std::hint::black_box(measure::load().await?);
        measure::report_memory();
        return Ok(());
    }
    println!(
        "| index | versions | load and verify | `helm search repo` | speedup (target 5) | peak memory | memory / size (target 3) |\n|---|---|---|---|---|---|---|"
    );
    for megabytes in measure::sizes(&[26]) {
        let directory = tempfile::tempdir()?;
        let per_version =
            u32::try_from(sources(200)?.build(jiff::Timestamp::now(), None)?.len())? / 200;
        let versions = megabytes * 1_000_000 / per_version;
        let size = measure::publish(sources(versions)?, directory.path()).await?;
        let mut helm = helm_search(size, directory.path())?;
        let (mut ours, mut theirs, mut peak) = (f64::MAX, f64::MAX, 0.0_f64);
        for _ in 0..RUNS {
            let (seconds, memory) = measure::child("load", directory.path())?;
            (ours, peak) = (ours.min(seconds), peak.max(memory));
            theirs = theirs.min(measure::timed(&mut helm)?.0);
        }
        let size = f64::from(u32::try_from(size)?);
        println!(
            "| {:.1} MB | {versions} | {ours:.2} s | {theirs:.2} s | {:.1} | {peak:.0} MiB | {:.1} |",
            size / 1e6,
            theirs / ours,
            peak * 1_048_576.0 / size
        );
    }
    Ok(())
}

/// Versions shaped like those of a published index: one chart, a few CRDs, images and requirements.
fn sources(count: u32) -> Result<IndexBuilder> {
    let mut builder = IndexBuilder::default();
    for number in 0..count {
        let (name, version) = (
            format!("package-{:04}", number / VERSIONS),
            format!("1.{}.0", number % VERSIONS),
        );
        let digest = Digest::of(&number.to_le_bytes());
        let chart = json!({ "repository": format!("oci://registry.example.org/packages/{name}"), "name": name, "version": version, "digest": digest });
        let spec = json!({
            "version": version,
            "build": 1,
            "provides": [format!("api:{name}.example.org/v1")],
            "crds": (["issuers", "orders", "requests"].map(|plural| format!("{plural}.{name}.example.org"))),
            "images": (["controller", "webhook"].map(|image| format!("registry.example.org/{name}/{image}:v{version}@{digest}"))),
            "permissions": { "clusterWide": true },
            "rollback": { "safe": true },
            "variants": [{
                "name": "default",
                "requires": [{ "package": "networking", "version": ">=1.0.0 <2.0.0" }],
                "components": [{ "name": name, "chart": chart, "install": { "namespace": name, "releaseName": name } }],
            }],
        });
        builder.insert(
            &name,
            serde_json::from_value(json!({ "metadata": { "name": name }, "spec": spec }))?,
        )?;
    }
    Ok(builder)
}

fn helm_search(size: usize, directory: &Path) -> Result<Command> {
    let mut text = "apiVersion: v1\nentries:\n".to_owned();
    while text.len() < size {
        let name = format!("chart-{}", text.len());
        let versions = (0..VERSIONS).map(|minor| json!({
            "apiVersion": "v2",
            "name": name,
            "version": format!("1.{minor}.0"),
            "appVersion": format!("v2.{minor}.0"),
            "created": "2026-03-04T05:06:07.123456789Z",
            "description": "A controller that issues and renews certificates for the workloads of a cluster",
            "digest": Digest::of(name.as_bytes()).hex(),
            "dependencies": [{ "name": "common", "repository": "oci://registry.example.org/charts", "version": "2.x.x" }],
            "icon": format!("https://charts.example.org/icons/{name}.png"),
            "keywords": ["certificates", "security"],
            "sources": [format!("https://git.example.org/charts/tree/main/{name}")],
            "urls": [format!("https://charts.example.org/{name}-1.{minor}.0.tgz")],
        }));
        let chart =
            kubepkg_yaml::to_yaml(&json!({ "entries": { &name: versions.collect::<Value>() } }))?;
        text.push_str(chart.trim_start_matches("entries:\n"));
    }
    std::fs::write(directory.join("big-index.yaml"), text)?;
    std::fs::write(
        directory.join("helm.yaml"),
        "repositories: [{name: big, url: 'https://charts.example.org'}]",
    )?;
    let mut helm = Command::new(kubepkg_sandbox::Assets::find()?.folder().join("helm"));
    helm.args([
        "search",
        "repo",
        "no-such-chart",
        "--repository-config=helm.yaml",
        "--repository-cache=.",
    ])
    .current_dir(directory);
    Ok(helm)
}
