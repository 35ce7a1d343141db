//! `cargo xtask image`: writes the operator's container image as an OCI image layout and pushes it, without a container engine.

pub(crate) mod layout;
pub(crate) mod programs;

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::json;

use self::layout::{Entry, Image, Layer};
use crate::run::{self, Failure, Result, built, cargo, file};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const OPERATOR: &str = "/usr/bin/kubepkg-operator";
const CA_ROOTS: &str = "/etc/ssl/certs/ca-certificates.crt";
/// The size budget of the compressed layer with the release operator, without nelm.
const MAX_BYTES: usize = 30_000_000;

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Directory of the OCI image layout
    #[arg(long, value_name = "DIR", default_value = "target/image")]
    out: PathBuf,
    /// Also push the image to HOST/PATH:TAG, with the logins of Docker
    #[arg(long, value_name = "REF")]
    push: Option<String>,
    /// Push without TLS
    #[arg(long, requires = "push")]
    plain_http: bool,
    /// Use this operator instead of building one
    #[arg(long, value_name = "FILE")]
    binary: Option<PathBuf>,
    /// Linux target to build for, such as aarch64-unknown-linux-musl
    #[arg(long, value_name = "TRIPLE", conflicts_with = "binary")]
    target: Option<String>,
    /// Add this nelm, for the werf backend
    #[arg(long, value_name = "FILE")]
    nelm: Option<PathBuf>,
    /// Leave out this machine's git, ssh and sh, which only drafts need
    #[arg(long)]
    no_git: bool,
    /// Do not compress the layers, which is slow for a debug build
    #[arg(long, requires = "binary")]
    uncompressed: bool,
    /// PEM bundle of the certificate authorities that the image trusts
    #[arg(long, value_name = "FILE", default_value = CA_ROOTS)]
    ca_roots: PathBuf,
}

pub(crate) fn run(arguments: &Arguments) -> Result<()> {
    // What can fail quickly comes before the release build.
    let mut operator = system_files(&arguments.ca_roots)?;
    let git = (!arguments.no_git).then(programs::git).transpose()?;
    let binary = match &arguments.binary {
        Some(binary) => binary.clone(),
        None => build(arguments.target.as_deref())?,
    };
    let architecture = programs::add(&mut operator, OPERATOR, &binary)?;
    if let Some(nelm) = &arguments.nelm {
        let built_for = programs::add(&mut operator, "/usr/bin/nelm", nelm)?;
        if built_for != architecture {
            return Err(Failure::Message(format!(
                "nelm is built for {built_for}, the operator for {architecture}"
            )));
        }
    }
    let mut layers = Vec::new();
    match git {
        Some((layer, built_for)) if built_for == architecture => layers.push(layer),
        Some((_, built_for)) => eprintln!(
            "warning: the image cannot run drafts: this machine's git is built for {built_for}; use the Dockerfile"
        ),
        None => {}
    }
    layers.push(operator);
    let image = Image {
        architecture,
        config: json!({
            "User": "65532:65532",
            "Entrypoint": [OPERATOR],
            "Env": [
                "PATH=/usr/bin",
                "HOME=/tmp",
                format!("LD_LIBRARY_PATH={}", programs::LIBRARIES),
                "GIT_EXEC_PATH=/usr/bin",
                format!("GIT_SSL_CAINFO={CA_ROOTS}"),
            ],
        }),
        layers: &layers,
        compress: !arguments.uncompressed,
    };
    let out = &arguments.out;
    let sizes = image.write(out).map_err(file("write", out))?;
    let kilobytes = sizes.iter().sum::<usize>() / 1000;
    println!(
        "wrote {}: linux/{architecture}, {kilobytes} kB",
        out.display()
    );
    if sizes.last() > Some(&MAX_BYTES) && arguments.binary.is_none() && arguments.nelm.is_none() {
        return Err(Failure::Message(format!(
            "the operator's layer exceeds its budget of {MAX_BYTES} bytes"
        )));
    }
    match &arguments.push {
        Some(reference) => push(out, reference, arguments.plain_http),
        None => Ok(()),
    }
}

/// Runs an example of `kubepkg-source`, so that this tool need not compile the registry client.
fn push(layout: &Path, reference: &str, plain_http: bool) -> Result<()> {
    let build = ["build", "--quiet", "--workspace", "--example=push_image"];
    run::run(cargo().args(build), "")?;
    let mut push = Command::new(built()?.join("examples/push_image"));
    push.arg(layout).arg(reference);
    run::run(push.args(plain_http.then_some("--plain-http")), "")
}

fn system_files(ca_roots: &Path) -> Result<Layer> {
    let roots = read(ca_roots)?;
    if !String::from_utf8_lossy(&roots).contains("BEGIN CERTIFICATE") {
        return Err(Failure::Message(format!(
            "{} has no PEM certificates",
            ca_roots.display()
        )));
    }
    let mut layer = Layer::default();
    layer.add(CA_ROOTS, Entry::File(0o644, roots));
    layer.add("/tmp", Entry::Directory(0o1777));
    for (path, text) in [
        // The resolvers that glibc has built in.
        ("/etc/nsswitch.conf", "hosts: files dns\npasswd: files\n"),
        ("/etc/passwd", "nonroot:x:65532:65532::/tmp:/sbin/nologin\n"),
    ] {
        layer.add(path, Entry::File(0o644, text.into()));
    }
    Ok(layer)
}

fn read(path: &Path) -> Result<Vec<u8>> {
    std::fs::read(path).map_err(file("read", path))
}

/// Only the final link differs from a release build, so the two share their dependencies.
fn build(target: Option<&str>) -> Result<PathBuf> {
    let mut command = cargo();
    command.args([
        "rustc",
        "--release",
        "--locked",
        "--package=kubepkg-operator",
        "--bin=kubepkg-operator",
    ]);
    command.args(target.map(|target| format!("--target={target}")));
    run::run(command.args(["--", "-Ctarget-feature=+crt-static"]), "")?;
    Ok(built()?
        .with_file_name(target.unwrap_or_default())
        .join("release/kubepkg-operator"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::output;

    #[test]
    fn skopeo_copies_the_image() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name);
        // An ELF header for arm64 without program headers.
        let mut elf = b"\x7fELF\x02\x01".to_vec();
        elf.resize(64, 0);
        elf[18] = 183;
        std::fs::write(path("program"), elf).unwrap();
        std::fs::write(path("roots"), "-----BEGIN CERTIFICATE-----").unwrap();
        run(&Arguments {
            out: path("image"),
            push: None,
            plain_http: false,
            binary: Some(path("program")),
            target: None,
            nelm: Some(path("program")),
            no_git: true,
            uncompressed: false,
            ca_roots: path("roots"),
        })
        .unwrap();
        let script = "skopeo --insecure-policy copy -q oci:image dir:copy; skopeo inspect --config dir:copy; \
            tar tzf copy/$(skopeo inspect --format '{{index .Layers 0}}' dir:copy | cut -d: -f2)";
        let shown = output(
            Command::new("sh")
                .args(["-ec", script])
                .current_dir(&directory),
            "",
        )
        .unwrap();
        for expected in [
            "arm64",
            "65532:65532",
            "ca-certificates.crt",
            "usr/bin/kubepkg-operator\nusr/bin/nelm",
        ] {
            assert!(shown.contains(expected), "{shown}");
        }
    }
}
