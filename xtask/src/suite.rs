//! `cargo xtask test`: builds the workspace once and runs its test binaries.
//!
//! Tests on a cluster spend much of their time waiting, so the tests that only compute run beside them, at a lower priority.
//! Each binary gets a new control plane, because the CRDs that tests leave behind slow an API server down.

mod binaries;
pub(crate) mod node;
mod plane;

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;
use std::thread::available_parallelism;
use std::time::Instant;

use self::binaries::TestBinary;
use self::plane::Plane;
use crate::run::{Failure, Result, cargo, run};
use crate::{assets, tools};

/// The variable by which test binaries find the shared control plane.
const PLANE_VARIABLE: &str = "KUBEPKG_TEST_PLANE";
/// The flag of `kubepkg-sandbox`, and ours.
const EMBEDDED: &str = "--embedded";

/// Crates whose integration tests need no other program. Of the unit tests, only xtask's do.
const SELF_CONTAINED: &[&str] = &[
    "kubepkg-gotemplate",
    "kubepkg-oam",
    "kubepkg-patch",
    "kubepkg-resolve",
    "kubepkg-yaml",
    "laws",
    "simulation",
];
/// Crates whose integration tests also run on the embedded API server.
const ON_BOTH: &[&str] = &["e2e", "kubepkg-api", "kubepkg-backend", "kubepkg-helm"];
/// Tests that do not: they need pod logs or authorization, start real control planes of their own, or test features that
/// the simulation and the CLI's tests already cover on the embedded server.
const REAL_ONLY: &[&str] = &[
    "hook_logs",
    "guide",
    "applications::",
    "authoring::",
    "bundles::",
    "data_safety::",
    "day_two::",
    "delivery::",
    "pinned",
    "distribution::",
    "drafts::",
    "gates::",
    "gitops::",
    "hub::",
    "inspection::",
    "journey::",
    "production::",
    "repositories::",
];

/// Runs all tests, or with arguments those that `cargo test` selects; after `--embedded`, on the embedded API server.
pub(crate) fn test(arguments: &[String]) -> Result<()> {
    let programs = Programs::ensure()?;
    let mut selected = cargo();
    programs.provide(selected.arg("test"));
    match arguments {
        [] => all(&programs),
        [first, rest @ ..] if first == EMBEDDED => {
            run(cargo().args(["build", "-p", "kubepkg-sandbox"]), "")?;
            let plane = Plane::start(&programs.assets, &[EMBEDDED])?;
            run(selected.args(rest).env(PLANE_VARIABLE, &plane.folder), "")
        }
        _ => run(selected.args(arguments), ""),
    }
}

/// Runs the tests that need programs of other projects, whose paths come from the environment.
pub(crate) fn peers(filter: Option<String>) -> Result<()> {
    let mut arguments = Vec::from(["--workspace", "--test=peers"].map(String::from));
    arguments.extend(filter);
    test(&arguments)
}

/// Runs the tests that need only Rust.
pub(crate) fn quick() -> Result<()> {
    let binaries = binaries::build()?;
    let failed = lane(
        "local",
        binaries.iter().filter(|binary| is_self_contained(binary)),
        |_| {},
    );
    Failure::unless_empty("tests failed", &failed)
}

fn all(programs: &Programs) -> Result<()> {
    let binaries = binaries::build()?;
    let (local, external): (Vec<_>, Vec<_>) = binaries
        .iter()
        .partition(|binary| is_self_contained(binary));
    let mut failed_local = Vec::new();
    let mut failed = std::thread::scope(|scope| {
        scope.spawn(|| failed_local = lane("local", local, |_| {}));
        on_clusters(programs, &external)
    })?;
    failed.append(&mut failed_local);
    let mut examples = cargo();
    programs.provide(examples.args(["test", "--quiet", "--workspace", "--doc", "--no-fail-fast"]));
    failed.extend(report("documentation examples", &mut examples));
    Failure::unless_empty("tests failed", &failed)
}

fn on_clusters(programs: &Programs, binaries: &[&TestBinary]) -> Result<Vec<String>> {
    let mut failed = Vec::new();
    for &binary in binaries {
        failed.extend(lane("real", [binary], |command| {
            programs.provide(command);
        }));
        if ON_BOTH.contains(&binary.name.as_str()) {
            let plane = Plane::start(&programs.assets, &[EMBEDDED])?;
            failed.extend(lane("embedded", [binary], |command| {
                let skipped = REAL_ONLY.iter().flat_map(|name| ["--skip", name]);
                programs
                    .provide(command)
                    .env(PLANE_VARIABLE, &plane.folder)
                    .args(skipped);
            }));
        }
    }
    Ok(failed)
}

fn is_self_contained(binary: &TestBinary) -> bool {
    (!binary.integration && binary.name != "xtask")
        || SELF_CONTAINED.contains(&binary.name.as_str())
}

/// Runs test binaries one after another and names those that failed.
fn lane<'a>(
    name: &str,
    binaries: impl IntoIterator<Item = &'a TestBinary>,
    prepare: impl Fn(&mut Command),
) -> Vec<String> {
    let run_one = |binary: &TestBinary| {
        // Tests that only compute give way to those that have deadlines.
        let niceness = if is_self_contained(binary) { "3" } else { "0" };
        let mut command = Command::new("nice");
        command
            .args(["-n", niceness])
            .arg(&binary.executable)
            .arg("--quiet")
            .current_dir(&binary.directory)
            .env("CARGO_MANIFEST_DIR", &binary.directory)
            .env("KUBEPKG_TEST_PREBUILT", "1");
        prepare(&mut command);
        let kind = if binary.integration {
            "integration"
        } else {
            "unit"
        };
        report(
            &format!("{} {kind} tests ({name})", binary.name),
            &mut command,
        )
    };
    binaries.into_iter().filter_map(run_one).collect()
}

/// Runs tests and prints their output in one piece, so that lanes do not interleave. Returns the title if they failed.
fn report(title: &str, command: &mut Command) -> Option<String> {
    let start = Instant::now();
    let output = match command.output() {
        Ok(output) => output,
        Err(error) => return Some(format!("{title}: {error}")),
    };
    let text = [output.stdout, output.stderr].concat();
    let text = String::from_utf8_lossy(&text);
    println!(
        "--- {title}, {} s\n{}",
        start.elapsed().as_secs(),
        text.trim()
    );
    (!output.status.success()).then(|| title.to_owned())
}

/// Where the third-party programs are.
pub(crate) struct Programs {
    assets: PathBuf,
    path: OsString,
}

impl Programs {
    /// Builds or installs those that are missing.
    pub(crate) fn ensure() -> Result<Self> {
        Ok(Self {
            path: tools::ensure(tools::FOR_TESTS)?,
            assets: assets::ensure()?,
        })
    }

    /// Makes them available to a command.
    pub(crate) fn provide<'a>(&self, command: &'a mut Command) -> &'a mut Command {
        if std::env::var_os("RUST_TEST_THREADS").is_none() {
            // Most of the time of a test on a control plane is waiting.
            let threads = available_parallelism().map_or(2, usize::from).max(2) * 2;
            command.env("RUST_TEST_THREADS", threads.to_string());
        }
        command
            .env("KUBEBUILDER_ASSETS", &self.assets)
            .env("PATH", &self.path)
    }
}

/// Compares the sandbox with the real API server by bodies that are changed at random.
pub(crate) fn mutate(seed: u64, count: u64) -> Result<()> {
    let programs = assets::ensure()?;
    let mut search = cargo();
    search
        .args(["test", "-p", "kubepkg-sandbox", "--test", "it", "--"])
        .arg("changed_bodies")
        .env("KUBEBUILDER_ASSETS", &programs)
        .env("MUTATE_SEED", seed.to_string())
        .env("MUTATE_COUNT", count.to_string());
    run(&mut search, "")
}
