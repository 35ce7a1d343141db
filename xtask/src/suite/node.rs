//! `cargo xtask test --node`: runs each scenario in `tests/e2e/node/` on a new one-node cluster with real pods.
//!
//! The cluster runs as an unprivileged user, who may be unable to read the checkout or the cache. Everything that it needs
//! is therefore copied to a temporary directory first.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use serde_json::json;

use crate::image::layout::{Entry, Image, Layer};
use crate::image::programs;
use crate::run::{Failure, Result, built, cargo, file, output, root, run};
use crate::tools;

const SCENARIOS: &str = "tests/e2e/node";

/// Runs the scenarios with these names, or all.
pub(crate) fn test(names: &[String]) -> Result<()> {
    let start = Instant::now();
    let names = select(names)?;
    let scripts = root().join(SCENARIOS).join("cluster");
    let isolate = || {
        let mut isolate = Command::new("bash");
        isolate.arg(scripts.join("isolate.sh"));
        isolate.current_dir("/").stdin(Stdio::null());
        isolate
    };
    run(isolate().arg("true"), "")?;

    let (debian, kubernetes) = tools::for_node()?;
    let targets = [
        "--bin=kubepkg",
        "--bin=kubepkg-operator",
        "--bin=nimbus",
        "--bin=nimbus-operator",
        "--example=push_image",
    ];
    run(cargo().args(["build", "--workspace"]).args(targets), "")?;
    // TMPDIR may be private, and containerd needs a disk file system.
    let parent = Path::new("/var/tmp");
    let stage = tempfile::Builder::new()
        .prefix("kubepkg-node-")
        .tempdir_in(parent)
        .map_err(file("create a directory in", parent))?;
    let stage = stage.path();
    write_busybox_images(&debian.join("bin/busybox"), &stage.join("images"))?;
    let mut copy = Command::new("bash");
    copy.arg(scripts.join("stage.sh")).current_dir(stage);
    run(copy.arg(root()).args([built()?, debian, kubernetes]), "")?;

    let mut failed = Vec::new();
    for name in names {
        println!("--- {name}");
        let begun = Instant::now();
        let mut cluster = isolate();
        cluster.arg("bash").arg(stage.join("node/cluster/start.sh"));
        if run(cluster.arg(stage).arg(&name), "").is_err() {
            failed.push(name);
        }
        println!("took {} s", begun.elapsed().as_secs());
    }
    println!("--- {} s in all", start.elapsed().as_secs());
    Failure::unless_empty("scenarios failed", &failed)
}

fn select(names: &[String]) -> Result<Vec<String>> {
    let directory = root().join(SCENARIOS);
    let mut all: Vec<String> = fs::read_dir(&directory)
        .map_err(file("read", &directory))?
        .flatten()
        .filter_map(|entry| Some(entry.file_name().to_str()?.strip_suffix(".sh")?.to_owned()))
        .collect();
    all.sort();
    if let Some(unknown) = names.iter().find(|name| !all.contains(name)) {
        return Err(Failure::Message(format!(
            "unknown scenario {unknown}; expected one of {}",
            all.join(", ")
        )));
    }
    all.retain(|name| names.is_empty() || names.contains(name));
    Ok(all)
}

/// `pause` holds the namespaces of a pod, and `busybox` runs its argument as a script.
fn write_busybox_images(busybox: &Path, images: &Path) -> Result<()> {
    let mut layer = Layer::default();
    layer.add("/tmp", Entry::Directory(0o1777));
    for applet in output(Command::new(busybox).arg("--list"), "")?.lines() {
        layer.add(&format!("/bin/{applet}"), Entry::Link("busybox"));
    }
    let architecture = programs::add(&mut layer, "/bin/busybox", busybox)?;
    let layers = [layer];
    for (name, entrypoint) in [("pause", ["sleep", "inf"]), ("busybox", ["sh", "-c"])] {
        let image = Image {
            architecture,
            config: json!({ "Entrypoint": entrypoint, "Env": ["PATH=/bin"] }),
            layers: &layers,
            compress: true,
        };
        let out = images.join(name);
        image.write(&out).map_err(file("write", &out))?;
    }
    Ok(())
}
