//! Moves an image from one registry to another through a bundle, next to skopeo. Arguments: sizes in MB.
//!
//! `oci-archive:` is skopeo's single-file form. `dir:` is its fastest, and leaves the packing to the user.
#![allow(clippy::print_stdout)]

mod measure;

use std::path::Path;
use std::process::Command;

use jiff::Timestamp;
use kubepkg_api::Digest;
use kubepkg_repo::bundle::{Bundle, BundleWriter, ImportPolicy, Member, Progress};
use kubepkg_repo::{Admission, Catalog, IndexBuilder};
use kubepkg_sandbox::DockerRegistry;
use kubepkg_source::{Charts, Manifest, OciReference, SourceOptions, media_type};
use serde_json::json;

use crate::measure::Result;

const LAYERS: u8 = 8;

#[tokio::main(worker_threads = 2)]
async fn main() -> Result {
    let mut options = SourceOptions::default();
    options.plain_http = true;
    let charts = Charts::new(options)?;
    if let Ok(step) = std::env::var(measure::STEP) {
        return run_step(&step, &charts).await;
    }
    println!(
        "| size | tool | export | import | total | kubepkg's speedup (target 1.5) | peak memory (target 64 MiB) |\n|---|---|---|---|---|---|---|"
    );
    for megabytes in measure::sizes(&[200, 2000]) {
        let upstream = DockerRegistry::start()?;
        let image = push_image(&charts, &upstream, megabytes).await?;
        let ((export, first), (import, second)) = with_bundle(&image).await?;
        let ours = export + import;
        println!(
            "| {megabytes} MB | kubepkg bundle | {export:.2} s | {import:.2} s | {ours:.2} s | | {:.0} MiB |",
            first.max(second)
        );
        for transport in ["oci-archive", "dir"] {
            let (export, import) = with_skopeo(&image, transport)?;
            let total = export + import;
            println!(
                "| {megabytes} MB | skopeo `{transport}:` | {export:.2} s | {import:.2} s | {total:.2} s | {:.1} | |",
                total / ours
            );
        }
    }
    Ok(())
}

/// The step is `create`, or the mirror to import into.
async fn run_step(step: &str, charts: &Charts) -> Result {
    let (path, now, progress) = (
        Path::new("bundle.tar"),
        Timestamp::now(),
        Progress::default(),
    );
    if step == "create" {
        let catalog = Catalog::new([measure::load().await?], Admission::default());
        let member = Member::new(
            "app",
            "main",
            catalog.select("app", "", None)?.release.spec().clone(),
        );
        BundleWriter::new(&catalog, [member])
            .write(path, charts, now, &progress)
            .await?;
    } else {
        let policy = ImportPolicy::trusting(measure::repository()?.spec, Admission::default());
        let verified = Bundle::open(path)?.verify(&policy, now, &progress).await?;
        verified.push(charts, &step.parse()?, &progress).await?;
    }
    measure::report_memory();
    Ok(())
}

async fn with_bundle(image: &str) -> Result<((f64, f64), (f64, f64))> {
    let (directory, mirror, mut builder) = (
        tempfile::tempdir()?,
        DockerRegistry::start()?,
        IndexBuilder::default(),
    );
    builder.insert("app", serde_json::from_value(json!({ "metadata": { "name": "app" }, "spec": { "version": "1.0.0", "images": [image] } }))?)?;
    measure::publish(builder, directory.path()).await?;
    Ok((
        measure::child("create", directory.path())?,
        measure::child(&mirror.address().to_string(), directory.path())?,
    ))
}

fn with_skopeo(image: &str, transport: &str) -> Result<(f64, f64)> {
    let (directory, mirror) = (tempfile::tempdir()?, DockerRegistry::start()?);
    let copy = |from: &str, to: &str| {
        let flags = [
            "--insecure-policy",
            "copy",
            "--quiet",
            "--preserve-digests",
            "--src-tls-verify=false",
            "--dest-tls-verify=false",
        ];
        measure::timed(
            Command::new("skopeo")
                .args(flags)
                .args([from, to])
                .current_dir(&directory),
        )
    };
    let local = format!("{transport}:image");
    Ok((
        copy(&format!("docker://{image}"), &local)?.0,
        copy(&local, &format!("docker://{}/app:1", mirror.address()))?.0,
    ))
}

async fn push_image(charts: &Charts, registry: &DockerRegistry, megabytes: u32) -> Result<String> {
    let reference = OciReference::parse(&format!("{}/app:1", registry.address()))?;
    let push = async |kind: &str, content: Vec<u8>| {
        let descriptor = json!({ "mediaType": format!("application/vnd.oci.image.{kind}"), "digest": Digest::of(&content), "size": content.len() });
        charts
            .remote()
            .put_blob(&reference, content.into())
            .await
            .map(|_| descriptor)
    };
    let mut layers = Vec::new();
    for layer in 0..LAYERS {
        // Neither tool decompresses layers, so a gzip header is enough.
        let mut content = vec![0x1f, 0x8b, 0x08];
        content.resize(
            usize::try_from(megabytes)? * 1_000_000 / usize::from(LAYERS),
            layer + 1,
        );
        layers.push(push("layer.v1.tar+gzip", content).await?);
    }
    let config = push("config.v1+json", b"{}".to_vec()).await?;
    let manifest = Manifest::parse(json!({ "schemaVersion": 2, "mediaType": media_type::IMAGE_MANIFEST, "config": config, "layers": layers }).to_string().into())?;
    charts.remote().put_manifest(&reference, &manifest).await?;
    Ok(reference.with_digest(manifest.digest()).to_string())
}
