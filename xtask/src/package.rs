//! `cargo xtask package`: packages the crates and uses them as a vendor would.
//!
//! The consumer is what `new-distribution` writes. Its test runs twice: with the packaged crates, and with those at the
//! repository's Git URL.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use flate2::read::GzDecoder;

use crate::compat::published;
use crate::run::{Failure, Result, built, cargo, file, output, root, run};
use crate::starter::{self, Origin};

pub(crate) fn check(no_verify: bool) -> Result<()> {
    let crates: Vec<String> = published(root())?.into_keys().collect();
    run(
        cargo()
            .args(["package", "--workspace"])
            .args(no_verify.then_some("--no-verify")),
        "",
    )?;

    let target = built()?.join("..");
    let mut patches = String::from("[patch.crates-io]\n");
    let scratch = tempfile::tempdir().map_err(file("create a directory for", &target))?;
    for name in &crates {
        let stem = format!("{name}-{}", env!("CARGO_PKG_VERSION"));
        let archive = target.join(format!("package/{stem}.crate"));
        fs::File::open(&archive)
            .and_then(|packed| tar::Archive::new(GzDecoder::new(packed)).unpack(&scratch))
            .map_err(file("unpack", &archive))?;
        let unpacked = scratch.path().join(stem);
        let _ = writeln!(patches, "{name}.path = '{}'", unpacked.display());
    }
    consume(&Origin::Registry, &patches, &target)?;
    consume(
        &Origin::Git(&format!("file://{}", root().display())),
        "",
        &target,
    )
}

fn consume(origin: &Origin<'_>, patches: &str, target: &Path) -> Result<()> {
    let scratch = tempfile::tempdir().map_err(file("create a directory for", target))?;
    starter::write("sky-line", "packages.sky.example", scratch.path(), origin)?;
    let manifest = scratch.path().join("Cargo.toml");
    fs::read_to_string(&manifest)
        .and_then(|text| fs::write(&manifest, text + patches))
        .map_err(file("edit", &manifest))?;
    let in_consumer = |arguments: &[&str]| {
        let mut command = cargo();
        command
            .current_dir(&scratch)
            .env("CARGO_TARGET_DIR", target)
            .env_remove("K8S_OPENAPI_ENABLED_VERSION")
            .args(arguments);
        command
    };
    run(&mut in_consumer(&["test"]), "")?;
    let mut problems = Vec::new();
    if output(&mut in_consumer(&["tree", "--no-default-features"]), "")?.contains("kubepkg-sandbox")
    {
        problems.push("its operator compiles the sandbox".to_owned());
    }
    let crds = output(
        &mut in_consumer(&["run", "--bin=sky-line-operator", "crds"]),
        "",
    )?;
    if !crds.contains("group: packages.sky.example") {
        problems.push("its CRDs are not in its own group".to_owned());
    }
    Failure::unless_empty("the consumer is wrong", &problems)
}
