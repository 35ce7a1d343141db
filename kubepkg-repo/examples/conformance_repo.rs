//! Verifies the index that the Go implementation published, in `DIR/real-inputs/repository`, and rebuilds it.
#![allow(clippy::print_stdout)]

use std::path::PathBuf;

use jiff::Timestamp;
use kubepkg_api::v1::{PackageSource, Repository, RepositorySpec};
use kubepkg_api::{ApiGroup, Kind};
use kubepkg_repo::{Admission, IndexBuilder, Loader, PublicKey, Transports};
use kubepkg_source::{Remote, SourceOptions};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let directory = PathBuf::from(
        std::env::args_os()
            .nth(1)
            .ok_or("usage: conformance_repo DIR")?,
    )
    .join("real-inputs/repository");
    let (group, mut spec) = (ApiGroup::default(), RepositorySpec::default());
    spec.url = directory.join("index.yaml").display().to_string();
    spec.public_keys
        .push(PublicKey::read(&directory.join("index.pub"))?.to_pem());
    let published = kubepkg_yaml::load(&std::fs::read(&spec.url)?)?;
    let loader = Loader::new(
        Remote::new(SourceOptions::default())?,
        Transports::default(),
        Admission::default(),
    )
    .with_local_files();
    let accepted = loader
        .fetch(&Repository::new(&group, "main", spec), Timestamp::now())
        .await?;

    // Adding each version again puts it through validation and the immutability check.
    let (mut builder, mut versions) = (IndexBuilder::merging(accepted.index())?, 0);
    for package in accepted.index().packages() {
        for release in package.releases() {
            builder.insert(
                package.name(),
                PackageSource::new(&group, package.name(), release.spec().clone()),
            )?;
            versions += 1;
        }
    }
    let rebuilt = kubepkg_yaml::load(builder.build(Timestamp::now(), None)?.as_bytes())?;
    if rebuilt["packages"] != published["packages"] {
        return Err("the rebuilt index differs from the published one".into());
    }
    println!(
        "published index: signature valid; {} packages and {versions} spec digests verified and rebuilt identically",
        accepted.index().packages().count()
    );
    Ok(())
}
