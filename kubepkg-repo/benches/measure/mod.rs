//! Times whole processes. A benchmark runs itself as a child, so that peak memory is that of one operation.

use std::path::Path;
use std::process::Command;
use std::time::Instant;

use jiff::Timestamp;
use kubepkg_api::v1::{Repository, RepositorySpec};
use kubepkg_api::{ApiGroup, Kind};
use kubepkg_repo::{
    Accepted, Admission, IndexBuilder, Loader, PrivateKey, Transports, write_index,
};
use kubepkg_source::{Remote, SourceOptions};

pub(crate) type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error>>;

/// The variable that tells a child what to do.
pub(crate) const STEP: &str = "KUBEPKG_BENCH_STEP";

/// Sizes in MB from the command line.
pub(crate) fn sizes(default: &[u32]) -> Vec<u32> {
    let given: Vec<_> = std::env::args()
        .filter_map(|argument| argument.parse().ok())
        .collect();
    if given.is_empty() {
        default.to_vec()
    } else {
        given
    }
}

/// Runs a program and returns its seconds and its output.
pub(crate) fn timed(command: &mut Command) -> Result<(f64, String)> {
    let start = Instant::now();
    let output = command
        .output()
        .map_err(|error| format!("{command:?}: {error}"))?;
    if !output.status.success() {
        return Err(format!("{command:?}: {}", String::from_utf8_lossy(&output.stderr)).into());
    }
    Ok((
        start.elapsed().as_secs_f64(),
        String::from_utf8(output.stdout)?,
    ))
}

/// Runs a step in a child, and returns its seconds and its peak resident memory in MiB (Linux only).
pub(crate) fn child(step: &str, directory: &Path) -> Result<(f64, f64)> {
    let (seconds, status) = timed(
        Command::new(std::env::current_exe()?)
            .env(STEP, step)
            .current_dir(directory),
    )?;
    let peak = status
        .split_whitespace()
        .skip_while(|word| *word != "VmHWM:")
        .nth(1);
    Ok((seconds, peak.map_or(Ok(f64::NAN), str::parse)? / 1024.0))
}

pub(crate) fn report_memory() {
    print!(
        "{}",
        std::fs::read_to_string("/proc/self/status").unwrap_or_default()
    );
}

/// Writes a signed repository, and returns the size of its index.
pub(crate) async fn publish(builder: IndexBuilder, directory: &Path) -> Result<usize> {
    let (key, text) = (
        PrivateKey::generate()?,
        builder.build(Timestamp::now(), None)?,
    );
    key.save(&directory.join("index"))?;
    write_index(&directory.join("index.yaml"), &text, &[&key]).await?;
    Ok(text.len())
}

/// The repository in the current directory.
pub(crate) fn repository() -> Result<Repository> {
    let mut spec = RepositorySpec::default();
    spec.url = "index.yaml".into();
    spec.public_keys.push(std::fs::read_to_string("index.pub")?);
    Ok(Repository::new(&ApiGroup::default(), "main", spec))
}

pub(crate) async fn load() -> Result<Accepted> {
    let loader = Loader::new(
        Remote::new(SourceOptions::default())?,
        Transports::default(),
        Admission::default(),
    );
    Ok(loader
        .with_local_files()
        .fetch(&repository()?, Timestamp::now())
        .await?)
}
