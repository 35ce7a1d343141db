//! `cargo xtask compat`: checks that programs written against the released crates still compile.
//!
//! cargo-semver-checks compares the rustdoc JSON of each released commit with that of the working tree, as a minor release:
//! additions pass, and nothing else does. It gets finished JSON because it would otherwise build every crate's dependencies
//! separately. In that mode it does not see manifests, so features are compared here.

mod inline;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::run::{Failure, Result, built, cargo, file, json, output, root, run};
use crate::{assets, tools};

/// The released commits.
const RELEASED: &[&str] = &[
    "a340c8243382113bbfb7e74fd1c4117d9e219a5a",
    "b069fa7eb82f43f177e6774e3b03e3b43c824f22",
];

/// Released crates that re-export their items from the crates that those moved to.
const MOVED: &[(&str, &[&str])] = &[
    ("kubepkg-cli", &["kubepkg-commands", "kubepkg-client"]),
    (
        "kubepkg-operator",
        &["kubepkg-runtime", "kubepkg-distribution"],
    ),
    ("kubepkg-runtime", &["kubepkg-distribution"]),
];

/// Compares every released crate with its current version, whose documentation must have no warnings.
pub(crate) fn check() -> Result<()> {
    let releases: Vec<_> = RELEASED
        .iter()
        .copied()
        .map(released)
        .collect::<Result<_>>()?;
    let current = document(root(), "--deny=warnings")?;
    for (name, targets) in MOVED {
        inline_moved_items(&current, name, targets)?;
    }
    tools::ensure(&[tools::SEMVER_CHECKS])?;
    let compare = |commit: &str, released: &Path| -> Result<Vec<String>> {
        let problems = breaks(released, &current)?.into_iter();
        Ok(problems
            .map(|problem| format!("since {commit:.7}: {problem}"))
            .collect())
    };
    // Most of a comparison is reading JSON, on one core.
    let broken = std::thread::scope(|scope| {
        let pairs = RELEASED.iter().zip(&releases);
        let threads: Vec<_> = pairs
            .map(|(commit, released)| scope.spawn(|| compare(commit, released)))
            .collect();
        let failed = || Err(Failure::Message("a comparison panicked".to_owned()));
        let results = threads
            .into_iter()
            .map(|thread| thread.join().unwrap_or_else(|_| failed()));
        results.collect::<Result<Vec<_>>>()
    })?
    .concat();
    Failure::unless_empty("the released API is broken", &broken)
}

fn breaks(released: &Path, current: &Path) -> Result<Vec<String>> {
    let current_features = published(root())?;
    let mut broken = Vec::new();
    for (name, features) in published(released)? {
        let Some(kept) = current_features.get(&name) else {
            broken.push(format!("{name} is no longer published"));
            continue;
        };
        broken.extend(
            features
                .difference(kept)
                .map(|lost| format!("{name} lost the feature {lost}")),
        );
        let mut compare = tools::SEMVER_CHECKS.command()?;
        compare
            .args([
                "semver-checks",
                "--release-type=minor",
                "--baseline-rustdoc",
            ])
            .arg(json_path(released, &name))
            .arg("--current-rustdoc")
            .arg(compared_path(current, &name));
        let result = compare.output().map_err(file("compare with", released))?;
        if !result.status.success() {
            let report =
                String::from_utf8_lossy(&[result.stdout, result.stderr].concat()).into_owned();
            broken.push(format!("{name} has breaking changes:\n{report}"));
        }
    }
    Ok(broken)
}

/// The published crates of a workspace, with their features.
pub(crate) fn published(workspace: &Path) -> Result<BTreeMap<String, BTreeSet<String>>> {
    let mut command = cargo();
    command.args(["metadata", "--no-deps", "--format-version=1"]);
    let metadata = json(&output(command.current_dir(workspace), "")?)?;
    let packages = metadata["packages"].as_array().into_iter().flatten();
    Ok(packages
        .filter(|package| package["publish"].is_null())
        .filter_map(|package| {
            let features = package["features"].as_object()?.keys().cloned().collect();
            Some((package["name"].as_str()?.to_owned(), features))
        })
        .collect())
}

/// A cached checkout of a released commit with its rustdoc JSON at the top.
fn released(commit: &str) -> Result<PathBuf> {
    let compiler = output(
        Command::new("rustc").arg("--version").current_dir(root()),
        "",
    )?;
    let version = compiler.split(' ').nth(1).unwrap_or_default();
    let directory = assets::cache()?.join(format!("released-{commit}-{version}"));
    let complete = directory.join("complete");
    if complete.exists() {
        return Ok(directory);
    }
    fs::create_dir_all(&directory).map_err(file("create", &directory))?;
    let archive = directory.join("source.tar");
    let mut git = Command::new("git");
    git.current_dir(root()).args(["archive", commit, "-o"]);
    run(git.arg(&archive), "")?;
    fs::File::open(&archive)
        .and_then(|source| tar::Archive::new(source).unpack(&directory))
        .map_err(file("unpack", &archive))?;
    // Sharing the target directory saves building the dependencies again. A version of their own keeps the released
    // crates from sharing build fingerprints with the current ones.
    let manifest = directory.join("Cargo.toml");
    let mark = |line: &str| match line.strip_suffix('"') {
        Some(open) if line.starts_with("version = ") => format!("{open}+{commit:.7}\"\n"),
        _ => format!("{line}\n"),
    };
    fs::read_to_string(&manifest)
        .and_then(|text| fs::write(&manifest, text.lines().map(mark).collect::<String>()))
        .map_err(file("edit", &manifest))?;
    let documented = document(&directory, "--cap-lints=allow")?;
    for name in published(&directory)?.keys() {
        let path = json_path(&documented, name);
        fs::copy(&path, json_path(&directory, name)).map_err(file("copy", &path))?;
    }
    // Otherwise cargo could take these files for the documentation of the current crates.
    fs::remove_dir_all(&documented).map_err(file("clean", &documented))?;
    fs::write(&complete, "").map_err(file("write", &complete))?;
    Ok(directory)
}

/// Writes the rustdoc JSON of a workspace's libraries and returns its directory.
fn document(workspace: &Path, lints: &str) -> Result<PathBuf> {
    let target = built()?.join("..");
    let mut command = cargo();
    command
        .current_dir(workspace)
        .args(["doc", "--quiet", "--keep-going", "--workspace", "--lib", "--no-deps", "--target-dir"])
        .arg(&target)
        .env("RUSTDOC", root().join("xtask/tools/unstable-rustdoc"))
        .env(
            "RUSTDOCFLAGS",
            format!("-Zunstable-options --output-format=json --document-private-items --document-hidden-items {lints}"),
        );
    run(&mut command, "")?;
    Ok(target.join("doc"))
}

/// The JSON of a crate, including the items that it re-exports from the crates in [`MOVED`].
fn compared_path(directory: &Path, name: &str) -> PathBuf {
    let suffix = if MOVED.iter().any(|(from, _)| *from == name) {
        "-inlined"
    } else {
        ""
    };
    json_path(directory, &format!("{name}{suffix}"))
}

fn inline_moved_items(directory: &Path, name: &str, targets: &[&str]) -> Result<()> {
    let read = |name: &&str| {
        let path = json_path(directory, name);
        json(&fs::read_to_string(&path).map_err(file("read", &path))?)
    };
    let crates: Vec<Value> = [name]
        .iter()
        .chain(targets)
        .map(read)
        .collect::<Result<_>>()?;
    let path = compared_path(directory, name);
    fs::write(&path, inline::merge(crates).to_string()).map_err(file("write", &path))
}

fn json_path(directory: &Path, name: &str) -> PathBuf {
    directory.join(format!("{}.json", name.replace('-', "_")))
}
