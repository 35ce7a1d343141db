//! Pushes the image of an OCI image layout with the logins of Docker, and prints its reference with the digest.
//!
//!     push_image DIRECTORY HOST/PATH:TAG [--plain-http]
#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "an example talks to a terminal"
)]

use std::env;
use std::error::Error;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use kubepkg_api::Digest;
use kubepkg_source::{DockerConfig, Manifest, OciReference, Remote, SourceOptions, native_helper};
use oci_spec::image::{Descriptor, ImageIndex};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

#[tokio::main]
async fn main() -> ExitCode {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let pushed = match arguments.as_slice() {
        [layout, reference] => push(layout.as_ref(), reference, false).await,
        [layout, reference, flag] if flag == "--plain-http" => {
            push(layout.as_ref(), reference, true).await
        }
        _ => Err("usage: push_image DIRECTORY HOST/PATH:TAG [--plain-http]".into()),
    };
    if let Err(error) = pushed {
        eprintln!("error: {}", kubepkg_api::chain(&*error));
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

async fn push(layout: &Path, reference: &str, plain_http: bool) -> Result<()> {
    let reference = OciReference::parse(reference)?;
    if reference.tag.is_empty() || !reference.digest.is_empty() {
        return Err("expected HOST/PATH:TAG".into());
    }
    let index = ImageIndex::from_file(layout.join("index.json"))?;
    let [image] = index.manifests().as_slice() else {
        return Err("the layout must hold exactly one image".into());
    };
    let path = |blob: &Descriptor| layout.join("blobs/sha256").join(blob.digest().digest());
    let manifest = Manifest::parse(std::fs::read(path(image))?.into())?;
    let image = manifest.image().ok_or("the layout holds a nested index")?;

    let remote = Remote::new(options(plain_http))?;
    for blob in image.layers().iter().chain([image.config()]) {
        let digest: Digest = blob.digest().as_ref().parse()?;
        let content = tokio::fs::File::open(path(blob)).await?;
        remote
            .upload_blob(&reference, &digest, blob.size(), content)
            .await?;
    }
    remote.put_manifest(&reference, &manifest).await?;
    println!("{reference}@{}", manifest.digest());
    Ok(())
}

fn options(plain_http: bool) -> SourceOptions {
    let mut options = SourceOptions::default();
    options.plain_http = plain_http;
    let [docker, home] = ["DOCKER_CONFIG", "HOME"].map(|name| env::var_os(name).map(PathBuf::from));
    if let Some(logins) = DockerConfig::usual(docker.as_deref(), home.as_deref()) {
        let helper = native_helper(env::var_os("PATH").as_deref());
        options.credentials.push(Arc::new(logins.or_native(helper)));
    }
    options
}
