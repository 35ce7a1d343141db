//! Publishes a signed repository to a directory, then verifies it and selects a version as a cluster would.
#![allow(clippy::print_stdout)]

use jiff::Timestamp;
use kubepkg_api::v1::{PackageSource, Repository, RepositorySpec};
use kubepkg_api::{ApiGroup, Kind, PackageSourceSpec};
use kubepkg_repo::{Admission, Catalog, IndexBuilder, Loader, PrivateKey, Transports, write_index};
use kubepkg_source::{Remote, SourceOptions};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let (group, site, key) = (
        ApiGroup::default(),
        tempfile::tempdir()?,
        PrivateKey::generate()?,
    );
    let mut builder = IndexBuilder::default();
    for version in ["1.0.0", "1.0.1", "2.0.0"] {
        let spec = PackageSourceSpec {
            version: version.to_owned(),
            ..Default::default()
        };
        builder.insert("example", PackageSource::new(&group, "platform", spec))?;
    }
    let path = site.path().join("index.yaml");
    write_index(&path, &builder.build(Timestamp::now(), None)?, &[&key]).await?;

    let mut spec = RepositorySpec::default();
    spec.url = path.display().to_string();
    spec.public_keys.push(key.public_key().to_pem());
    let loader = Loader::new(
        Remote::new(SourceOptions::default())?,
        Transports::default(),
        Admission::default(),
    )
    .with_local_files();
    let accepted = loader
        .fetch(&Repository::new(&group, "main", spec), Timestamp::now())
        .await?;
    let catalog = Catalog::new([accepted], Admission::default());
    println!(
        "~1.0 selects {}",
        catalog.select("platform", "~1.0", None)?.release
    );
    Ok(())
}
