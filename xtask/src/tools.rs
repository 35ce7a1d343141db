//! Third-party programs that tests and checks run.
//!
//! A program on `PATH` is used as it is. A missing one is installed into the assets cache, which needs no root: Debian
//! packages are unpacked there, conda-forge packages are installed with micromamba, and crates with cargo.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::assets;
use crate::run::{Failure, Result, cargo, file, run};

/// A program and where to get it, in order of preference.
pub(crate) struct Tool(&'static str, &'static [Source]);

#[derive(Clone, Copy, Debug)]
enum Source {
    Debian(&'static str),
    /// A Debian package with the libraries that this machine lacks, and the path of its program.
    DebianLinked(&'static str, &'static str),
    Conda(&'static str),
    Cargo(&'static str),
}
use Source::{Cargo, Conda, Debian, DebianLinked};

/// What the tests run, besides the control plane.
pub(crate) const FOR_TESTS: &[Tool] = &[
    Tool("docker-registry", &[Debian("docker-registry")]),
    Tool("promtool", &[Debian("prometheus"), Conda("prometheus")]),
    Tool(
        "chromium-headless-shell",
        &[DebianLinked(
            "chromium-headless-shell",
            "usr/lib/chromium/chromium-headless-shell",
        )],
    ),
    Tool("git", &[Conda("git")]),
    Tool("openssl", &[Conda("openssl")]),
    Tool("skopeo", &[Conda("skopeo=1")]),
    Tool("cosign", &[Conda("cosign=3")]),
    Tool("helmfile", &[Conda("helmfile=1")]),
];
pub(crate) const MDBOOK: Tool = Tool("mdbook", &[Conda("mdbook=0.5"), Cargo("mdbook@0.5.2")]);
pub(crate) const DENY: Tool = Tool(
    "cargo-deny",
    &[Conda("cargo-deny>=0.19"), Cargo("cargo-deny@0.20.2")],
);
pub(crate) const SEMVER_CHECKS: Tool = Tool(
    "cargo-semver-checks",
    &[Cargo("cargo-semver-checks@0.51.0")],
);

/// What a node with real pods runs. Each string lists the packages of one directory.
const NODE_DEBIAN: &str = "busybox-static containerd containernetworking-plugins docker-registry git iproute2 nftables \
    openssh-client openssl runc";
const NODE_CONDA: &str = "kubernetes-server=1.34 kubernetes-client=1.34 kubernetes-helm=4 etcd=3";

/// Installs the programs of a node, whatever `PATH` has, and returns the directories of the Debian and the conda-forge packages.
pub(crate) fn for_node() -> Result<(PathBuf, PathBuf)> {
    let cache = assets::cache()?.join("node");
    fs::create_dir_all(&cache).map_err(file("create", &cache))?;
    let ensure = |name: &str, packages: &str, install: &dyn Fn(&Path) -> Result<()>| {
        let prefix = cache.join(name);
        // Written last, so that an interrupted installation is repeated.
        let record = prefix.join(".packages");
        if fs::read_to_string(&record).ok().as_deref() != Some(packages) {
            println!("installing {packages}");
            if prefix.exists() {
                fs::remove_dir_all(&prefix).map_err(file("remove", &prefix))?;
            }
            install(&prefix).map_err(|failure| {
                Failure::Message(format!("tests on real pods need apt-get and micromamba to install their programs: {failure}"))
            })?;
            fs::write(&record, packages).map_err(file("write", &record))?;
        }
        Ok::<_, Failure>(prefix)
    };
    Ok((
        ensure("debian", NODE_DEBIAN, &|prefix| {
            unpack_debian(WITH_DEPENDENCIES, NODE_DEBIAN, prefix)
        })?,
        ensure("conda", NODE_CONDA, &|prefix| {
            Conda(NODE_CONDA).install(prefix).map(drop)
        })?,
    ))
}

/// Installs the programs that are missing and returns a `PATH` that has all of them.
pub(crate) fn ensure(tools: &[Tool]) -> Result<OsString> {
    let cache = assets::cache()?.join("tools");
    let bin = cache.join("bin");
    fs::create_dir_all(&bin).map_err(file("create", &bin))?;
    let mut directories: Vec<PathBuf> =
        std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).collect();
    directories.push(bin.clone());
    for tool in tools {
        if !directories
            .iter()
            .any(|directory| directory.join(tool.0).is_file())
        {
            let program = tool.install(&cache.join(tool.0))?;
            let link = bin.join(tool.0);
            // A dangling link may be left from a cache that was partly deleted.
            let _ = fs::remove_file(&link);
            #[cfg(unix)]
            std::os::unix::fs::symlink(program, &link).map_err(file("link", &link))?;
        }
    }
    std::env::join_paths(directories).map_err(|error| Failure::Message(error.to_string()))
}

impl Tool {
    /// The program as a command in the workspace, installed if necessary.
    pub(crate) fn command(self) -> Result<Command> {
        let mut command = Command::new(self.0);
        command
            .env("PATH", ensure(&[self])?)
            .current_dir(crate::run::root());
        Ok(command)
    }

    fn install(&self, prefix: &Path) -> Result<PathBuf> {
        let Self(program, sources) = self;
        let mut failures = Vec::new();
        for source in *sources {
            println!("installing {program} from {source:?}");
            if prefix.exists() {
                fs::remove_dir_all(prefix).map_err(file("remove", prefix))?;
            }
            match source.install(prefix) {
                Ok(bin) if bin.join(program).is_file() => return Ok(bin.join(program)),
                Ok(_) => failures.push(format!("{source:?} does not contain it")),
                Err(failure) => failures.push(failure.to_string()),
            }
        }
        Err(Failure::Message(format!(
            "failed to install {program}; put it on PATH, or run `cargo xtask test --quick`, which needs only Rust\n  {}",
            failures.join("\n  ")
        )))
    }
}

impl Source {
    /// Installs the package below `prefix` and returns the directory of its programs.
    fn install(self, prefix: &Path) -> Result<PathBuf> {
        match self {
            Debian(package) => {
                unpack_debian("download", package, prefix)?;
                return Ok(prefix.join("usr/bin"));
            }
            DebianLinked(package, program) => {
                unpack_debian(WITH_DEPENDENCIES, package, prefix)?;
                let script = r#"
                    mkdir -p bin
                    libraries=$(find "$PWD" -name '*.so*' -printf '%h\n' | sort -u | paste -sd:)
                    printf '#!/bin/sh\nLD_LIBRARY_PATH="%s" exec "%s" "$@"\n' "$libraries" "$PWD/$1" > "bin/${1##*/}"
                    chmod +x "bin/${1##*/}""#;
                run(
                    Command::new("sh")
                        .args(["-ec", script, "sh", program])
                        .current_dir(prefix),
                    "",
                )?;
            }
            Conda(package) => run(
                Command::new("micromamba")
                    .args(["create", "--quiet", "--yes", "--channel=conda-forge"])
                    .args(package.split(' '))
                    .arg("--prefix")
                    .arg(prefix),
                "install micromamba",
            )?,
            // Optimising these programs takes longer than it saves.
            Cargo(package) => run(
                cargo()
                    .args([
                        "install", "--quiet", "--locked", "--debug", package, "--root",
                    ])
                    .arg(prefix)
                    .arg("--config=profile.dev.package.'*'.opt-level=0")
                    .env("CARGO_PROFILE_DEV_DEBUG", "0"),
                "",
            )?,
        }
        Ok(prefix.join("bin"))
    }
}

/// The `apt-get` command that downloads packages and the dependencies that this machine lacks.
const WITH_DEPENDENCIES: &str = "install --download-only --reinstall --no-install-recommends";

/// Uses package lists of its own, since the system's may be missing and only root can update them.
fn unpack_debian(download: &str, packages: &str, prefix: &Path) -> Result<()> {
    let scratch = tempfile::tempdir().map_err(file("create a directory for", prefix))?;
    let script = r#"
        apt() { apt-get -qq -o Dir::State::lists="$PWD/lists" -o Dir::Cache="$PWD" -o Debug::NoLocking=1 "$@"; }
        mkdir -p lists/partial archives/partial
        apt update
        apt $1 $2
        for archive in $(find . -name '*.deb'); do dpkg-deb --extract "$archive" "$3"; done"#;
    let mut shell = Command::new("sh");
    shell
        .args(["-ec", script, "sh", download, packages])
        .arg(prefix);
    run(shell.current_dir(&scratch), "")
}
