//! Opens the data that released programs wrote with `record.sh` and `record-platform.sh`.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::path::Path;
use std::process::Command;

use kubepkg_e2e::{Programs, Site};
use kubepkg_sandbox::Assets;
use serde_json::Value;

/// The port of the chart repository in the recorded PackageSources.
const CHART_PORT: u16 = 18613;
/// The port of the package repository in `servers.sh`.
const SITE_PORT: u16 = 18615;

fn unpack(archive: &[u8]) -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    tar::Archive::new(flate2::read::GzDecoder::new(archive))
        .unpack(&directory)
        .unwrap();
    directory
}

/// Runs a script against the recorded sandbox, with `$P` set to a package, and returns its standard output.
fn in_sandbox(directory: &Path, package: &str, script: &str) -> String {
    let kubepkg = Programs::build().unwrap().path("kubepkg");
    let output = Command::new(&kubepkg)
        .args(["sandbox", "--dir", "sandbox", "--", "bash", "-ec", script])
        .current_dir(directory)
        .env("HOME", directory)
        .env("P", package)
        .env("kubepkg", &kubepkg)
        .env(
            "kubectl",
            Assets::find().unwrap().program("kubectl").unwrap(),
        )
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{package}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8(output.stdout).unwrap()
}

fn revisions(history: &str) -> Vec<[Value; 3]> {
    let history: Value = serde_json::from_str(history).unwrap();
    let items = history["items"].as_array().unwrap().iter();
    items
        .map(|item| [&item["metadata"]["uid"], &item["spec"], &item["status"]].map(Value::clone))
        .collect()
}

/// Prints the history once the current operator has reconciled the package, which shows when it corrects the status.
const RECONCILE: &str = r#"
stale='[{"op":"replace","path":"/status/conditions/0/observedGeneration","value":0}]'
generation=$("$kubectl" patch package $P --subresource=status --type=json -p "$stale" -o jsonpath='{.metadata.generation}')
"$kubectl" annotate package $P example.org/reconcile=now >&2
"$kubectl" wait package $P --timeout=2m --for=jsonpath='{.status.conditions[0].observedGeneration}'=$generation >&2
"$kubepkg" history $P -o json"#;

const UPGRADE_ROLL_BACK_REMOVE: &str = r#"
versions() { "$kubectl" -n $P get configmap store web --ignore-not-found -o jsonpath='{.items[*].data.version}'; echo; }
versions
"$kubepkg" install -f sources/$P-1.0.2.yaml -y --wait --timeout 2m >&2
versions
"$kubepkg" rollback $P --to 1 --wait --timeout 2m >&2
versions
"$kubepkg" remove $P -y --wait --timeout 2m >&2
versions
"$kubectl" -n $P get deployments,secrets -o name"#;

#[test]
fn released_packages_keep_their_history_and_can_be_upgraded_rolled_back_and_removed() {
    let scratch = unpack(include_bytes!("../../testdata/a340c82.tar.gz"));
    let directory = scratch.path();
    let _charts = Site::start_on(CHART_PORT, directory.join("site")).unwrap();

    for (package, count, version) in [
        ("installed", 1, "1.0.0"),
        ("upgraded", 2, "1.0.1"),
        ("rolled-back", 3, "1.0.0"),
    ] {
        let recorded = std::fs::read_to_string(directory.join(format!("history/{package}.json")));
        let recorded = revisions(&recorded.unwrap());
        assert_eq!(recorded.len(), count);
        assert_eq!(
            revisions(&in_sandbox(directory, package, RECONCILE)),
            recorded
        );
        assert_eq!(
            in_sandbox(directory, package, UPGRADE_ROLL_BACK_REMOVE),
            format!("{version} {version}\n1.0.2 1.0.2\n1.0.0 1.0.0\n\n")
        );
    }
}

#[test]
fn a_released_platform_gets_no_new_revision_and_all_its_files_still_work() {
    let directory = unpack(include_bytes!("../../testdata/b069fa7.tar.gz"));
    let _site = Site::start_on(SITE_PORT, directory.path().join("site")).unwrap();
    let path = format!(
        "{}:{}:{}",
        Programs::build().unwrap().path("").display(),
        Assets::find().unwrap().folder().display(),
        std::env::var("PATH").unwrap()
    );
    let script = concat!(
        "exec >&2\n",
        include_str!("../../servers.sh"),
        include_str!("platform.sh")
    );
    let output = Command::new("kubepkg")
        .args([
            "sandbox", "--bare", "--dir", "sandbox", "--", "bash", "-c", script,
        ])
        .current_dir(&directory)
        .env_clear()
        .env("PATH", path)
        .env("HOME", directory.path())
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
}
