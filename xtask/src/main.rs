//! Developer commands of kubepkg: `cargo xtask help`.
//!
//! Nothing here is needed by a user of kubepkg. Every command runs from anywhere in the workspace
//! and says what to install when something is missing.
#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a developer's tool talks to a terminal"
)]

mod assets;
mod bench;
mod ci;
mod compat;
mod conformance;
mod crds;
mod demo;
mod fuzz;
mod image;
mod manual;
mod package;
mod parity;
mod recording;
mod run;
mod schemas;
mod simulate;
mod starter;
mod suite;
mod tidy;
mod tools;
mod vectors;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Parser, Subcommand};

/// Developer commands of kubepkg.
#[derive(Parser)]
#[command(bin_name = "cargo xtask")]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Installs, upgrades, rolls back and removes a package on a real control plane.
    Demo,
    /// Runs `kubepkg demo` and writes the README's picture, `docs/demo.svg`.
    DemoSvg,
    /// Checks that charts render as with `helm template`, and that the operator installs and removes them.
    Try {
        /// Chart directories or archives, and the flags of `kubepkg-try-charts`.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true, required = true)]
        arguments: Vec<String>,
    },
    /// Runs a benchmark and prints Markdown tables. Also takes the name of a file in any crate's `benches/`.
    Bench {
        /// What to measure.
        #[command(subcommand)]
        what: Subject,
    },
    /// Everything that a change must pass: format, tidy, clippy, docs, dependencies, tests.
    Ci,
    /// Generates the reference pages and builds the manual into `target/book`.
    Docs,
    /// Writes a project with a command line and an operator under your own name.
    NewDistribution(starter::Arguments),
    /// Packages and verifies the crates, then tests a new distribution built from the packages and from the Git URL.
    Package {
        /// Skips building each crate on its own, which takes most of the time.
        #[arg(long)]
        no_verify: bool,
    },
    /// Writes the operator's container image as an OCI image layout, and pushes it.
    Image(image::Arguments),
    /// Tests the backends against the real Flux, Argo CD and Nelm; docs/reference/backends.md lists the variables.
    Peers {
        /// Runs only the tests whose names contain this.
        filter: Option<String>,
    },
    /// Compares the public API with the released one, using cargo-semver-checks.
    Compat,
    /// Runs the libraries on published recipes, indexes and merge cases.
    Conformance {
        /// The directory that has `real-inputs/` and `spec/merge-cases/`.
        directory: PathBuf,
    },
    /// Installs the programs that the tests need and runs all tests.
    Test {
        /// Runs only the tests that need nothing but Rust.
        #[arg(long, conflicts_with = "arguments")]
        quick: bool,
        /// Runs only the scenarios on real pods: all, or those that the arguments name. Needs root.
        #[arg(long, conflicts_with = "quick")]
        node: bool,
        /// Arguments of `cargo test`, such as `-p kubepkg-helm NAME`. With arguments, each test
        /// binary that needs a control plane starts its own; after `--embedded` all of them have the
        /// embedded API server.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
    /// Builds etcd, kube-apiserver, kube-controller-manager, kubectl and helm, and prints their directory.
    Assets {
        /// Removes Go's build cache and the programs of earlier versions instead.
        #[arg(long)]
        clean: bool,
    },
    /// Runs the fuzz targets, each for a short while; needs cargo-fuzz and a nightly compiler.
    Fuzz {
        /// Seconds for each target.
        #[arg(long, default_value_t = 20)]
        seconds: u32,
        /// The targets; all when there are none.
        targets: Vec<String>,
    },
    /// Renders the charts in directories with kubepkg and with helm, and fails if any output differs.
    Parity {
        /// Directories with charts, and flags such as `--json` or `--write-docs`; see `-- --help`. Each directory is a row of
        /// the table; with only one, each subdirectory is.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true, required = true)]
        arguments: Vec<String>,
    },
    /// Sends randomly mutated requests to the embedded and the real API server, and prints where they differ.
    Mutate {
        /// The same seed makes the same requests.
        #[arg(long, default_value_t = 1)]
        seed: u64,
        /// How many requests.
        #[arg(long, default_value_t = 1_000)]
        count: u64,
    },
    /// Writes the CRDs of the default group into the operator's chart.
    Crds {
        /// Fails when they differ, and writes nothing.
        #[arg(long)]
        check: bool,
    },
    /// Writes the CRDs of a distribution's own group into a directory.
    CrdsForGroup {
        /// The API group, such as `packages.example.com`.
        group: String,
        /// The output directory.
        out: PathBuf,
    },
    /// Asks a real API server for the schemas, descriptions and table columns of the built-in kinds and writes
    /// them where `kubepkg-patch` and the sandbox keep them.
    Schemas,
    /// Runs the real reconcilers on the embedded API server with every crash, and random histories, by
    /// seed; prints a table, and for each finding the command that shows it again.
    Simulate {
        /// Built for release: a longer build, several times the runs a minute.
        #[arg(long)]
        release: bool,
        /// `--seeds NUMBER`, or `--seed NUMBER` and what a finding names; `--help` explains.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true, required = true)]
        arguments: Vec<String>,
    },
    /// Checks the architecture rules: dependencies between layers, file length, names, docs.
    Tidy {
        /// Writes the generated parts (the table in docs/reference/crates.md) first.
        #[arg(long)]
        write: bool,
    },
    /// Runs files of vectors (`.jsonl`, `.jsonl.gz`) of the form of those in the crates' tests, and
    /// prints a table by group; fails when a case is not met or a file is of no known kind.
    Vectors {
        /// The directory, such as one with `helm/chart.jsonl` in it.
        #[arg(value_name = "DIR")]
        folder: PathBuf,
    },
}

/// What can be measured.
#[derive(Subcommand)]
enum Subject {
    /// Time, requests and memory of the operator at scale, beside a plain client and Flux.
    Operator {
        /// `--loads`, `--subjects`, `--crds` or `--profiles`; see `-- --help`.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
    /// The same for a platform of large charts: those in a directory, or generated ones with megabytes of CRDs.
    Platform {
        /// The directory, `--subjects` or `--profiles`; see `-- --help`.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
    /// Loading a 26 MB `index.yaml`, with the helm program beside it, as built for release.
    Index,
    /// Start and memory of `kubepkg sandbox`, objects and watchers of its API server, and installs of packages a
    /// second beside a real control plane, as built for release.
    Sandbox {
        /// How many packages are installed.
        #[arg(long, default_value_t = 100)]
        packages: usize,
    },
    /// Time and memory of rendering, beside the helm program and Helm's library in a warm process.
    Helm {
        /// Charts, or directories with charts; generated charts by default.
        charts: Vec<PathBuf>,
        /// Prints JSON instead.
        #[arg(long)]
        json: bool,
        /// Writes the tables into `docs/performance.md`.
        #[arg(long, conflicts_with_all = ["json", "charts"])]
        write: bool,
        /// How often each program runs on each chart.
        #[arg(long, default_value_t = 5)]
        runs: usize,
    },
    /// Time, CPU and requests of installing releases: the helm program, Helm's library, kubepkg-helm.
    Release {
        /// How many releases each installs, one after another and then many at a time.
        #[arg(long, default_value_t = 100)]
        releases: usize,
    },
    /// A benchmark in a crate's `benches/` directory, and its arguments.
    #[command(external_subcommand)]
    Target(Vec<String>),
}

fn main() -> ExitCode {
    let done = match Arguments::parse().command {
        Command::Demo => demo::show(),
        Command::DemoSvg => recording::write(),
        Command::Try { arguments } => demo::try_charts(&arguments),
        Command::Bench {
            what: Subject::Operator { arguments },
        } => demo::bench_operator(&arguments),
        Command::Bench {
            what: Subject::Platform { arguments },
        } => demo::bench_operator(&[&["--platform".to_owned()], &arguments[..]].concat()),
        Command::Bench {
            what: Subject::Index,
        } => demo::bench_index(),
        Command::Bench {
            what: Subject::Sandbox { packages },
        } => demo::bench_sandbox(packages),
        Command::Bench {
            what:
                Subject::Helm {
                    charts,
                    json,
                    write,
                    runs,
                },
        } => bench::helm(&charts, json, write, runs),
        Command::Bench {
            what: Subject::Release { releases },
        } => demo::bench_release(releases),
        Command::Ci => ci::run_all(),
        Command::Docs => manual::build(false),
        Command::Package { no_verify } => package::check(no_verify),
        Command::Bench {
            what: Subject::Target(arguments),
        } => bench::target(&arguments),
        Command::NewDistribution(arguments) => starter::run(&arguments),
        Command::Image(arguments) => image::run(&arguments),
        Command::Peers { filter } => suite::peers(filter),
        Command::Compat => compat::check(),
        Command::Conformance { directory } => conformance::check(&directory),
        Command::Test { quick: true, .. } => suite::quick(),
        Command::Test {
            node: true,
            arguments,
            ..
        } => suite::node::test(&arguments),
        Command::Test { arguments, .. } => suite::test(&arguments),
        Command::Assets { clean: true } => assets::clean(),
        Command::Assets { clean: false } => {
            assets::ensure().map(|folder| println!("{}", folder.display()))
        }
        Command::Crds { check: true } => crds::check(),
        Command::Crds { check: false } => crds::write(),
        Command::CrdsForGroup { group, out } => crds::write_for_group(&group, &out),
        Command::Parity { arguments } => parity::compare(&arguments),
        Command::Schemas => schemas::write(),
        Command::Simulate { release, arguments } => simulate::some(&arguments, release),
        Command::Mutate { seed, count } => suite::mutate(seed, count),
        Command::Fuzz { seconds, targets } => fuzz::all(&targets, seconds),
        Command::Tidy { write } => tidy::run(write),
        Command::Vectors { folder } => vectors::check(&folder),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            eprintln!("error: {failure}");
            ExitCode::FAILURE
        }
    }
}
