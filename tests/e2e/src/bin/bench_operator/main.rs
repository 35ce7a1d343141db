//! `cargo xtask bench operator` and `bench platform`: installs, upgrades and removes packages, and prints a Markdown table.
//!
//! Each row gets a new control plane. Requests come from its audit log; CPU time and memory from `/proc`.

#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a command prints"
)]

mod cluster;
mod readiness;
mod subject;
mod usage;
mod workload;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::{Parser, ValueEnum as _};
use futures::{StreamExt as _, TryStreamExt as _, stream};

use cluster::{Cluster, Result};
use subject::{Subject, WORKERS};
use workload::{Load, VERSIONS, Workload};

/// Requests that trail a phase are counted for this long.
const SETTLE: Duration = Duration::from_secs(1);

/// Measures the operator beside a plain client, and beside Flux if the variables of `cargo xtask peers` are set.
#[derive(Parser)]
#[command(bin_name = "cargo xtask bench operator")]
struct Arguments {
    /// The operator program
    #[arg(long, overrides_with = "operator")]
    operator: PathBuf,
    /// Number of packages, and the depth of their requirement chains
    #[arg(
        long,
        value_name = "COUNT[xDEPTH]",
        value_delimiter = ',',
        default_value = "100,1000,100x12"
    )]
    loads: Vec<Load>,
    /// Install a platform of large charts instead of the small packages
    #[arg(long, conflicts_with = "loads")]
    platform: bool,
    /// The platform's chart directories and archives, which must install with their default values; generated ones by default
    #[arg(value_name = "DIR", requires = "platform")]
    charts: Option<PathBuf>,
    /// What to measure [default: all that are available]
    #[arg(long, value_delimiter = ',')]
    subjects: Vec<Subject>,
    /// Install the CRDs in this directory instead of the operator's own
    #[arg(long, value_name = "DIR")]
    crds: Option<PathBuf>,
    /// Save the API server's heap profile after each phase in this directory
    #[arg(long, value_name = "DIR")]
    profiles: Option<PathBuf>,
}

#[tokio::main]
async fn main() -> Result<()> {
    let mut arguments = Arguments::parse();
    if arguments.subjects.is_empty() {
        arguments.subjects.extend(
            Subject::value_variants()
                .iter()
                .filter(|subject| subject.is_available()),
        );
    }
    println!(
        "| packages | by | install, s | upgrade, s | remove, s | requests per package | controller CPU, s | controller MiB, peak and at the end | API server CPU, s | API server MiB |"
    );
    println!("|---|---|{}", "--:|".repeat(8));
    let workloads = if arguments.platform {
        vec![Workload::platform(arguments.charts.as_deref())?]
    } else {
        let loads = arguments.loads.iter().copied();
        loads.map(Workload::small).collect::<Result<_>>()?
    };
    for workload in &workloads {
        // The plain client knows no requirements.
        let is_flat = workload.packages.iter().all(|one| one.requires.is_none());
        for &subject in arguments
            .subjects
            .iter()
            .filter(|subject| is_flat || **subject != Subject::Plain)
        {
            let cells = Box::pin(measure(subject, workload, &arguments)).await?;
            println!(
                "| {} | {subject:?} | {} |",
                workload.label,
                cells.join(" | ")
            );
        }
    }
    Ok(())
}

async fn measure(
    subject: Subject,
    workload: &Workload,
    arguments: &Arguments,
) -> Result<Vec<String>> {
    let (cluster, label) = (Cluster::start().await?, &workload.label);
    for chart in &workload.charts {
        let archive = chart.to_archive(kubepkg_helm::ArchiveTimes::default())?;
        cluster
            .charts
            .add_archive(chart.name(), &chart.metadata.version, archive);
    }
    let mut beside = tokio::task::JoinSet::new();
    if arguments.platform {
        beside.spawn(readiness::mark_all(cluster.plane.client()?));
    }
    let controllers = subject
        .start(&cluster, &arguments.operator, arguments.crds.as_deref())
        .await?;
    let controllers: Vec<u32> = controllers
        .iter()
        .filter_map(tokio::process::Child::id)
        .collect();
    let server = usage::named(cluster.plane.processes(), "kube-apiserver");
    let idle = [
        usage::cpu_seconds(&controllers),
        usage::cpu_seconds(&server),
    ];
    let (audit, mut cells, mut requests) = (cluster.plane.audit(), Vec::new(), Vec::new());
    for (phase, version) in [
        ("install", Some(VERSIONS[0])),
        ("upgrade", Some(VERSIONS[1])),
        ("remove", None),
    ] {
        let mut order = Vec::new();
        for package in &workload.packages {
            let objects = (subject == Subject::Plain)
                .then(|| workload.objects(package, version.unwrap_or(VERSIONS[1])));
            order.push((package, objects.transpose()?.unwrap_or_default()));
        }
        // Dependents are removed first, as `kubepkg remove` does.
        if version.is_none() {
            order.reverse();
        }
        let (mark, start) = (audit.mark()?, Instant::now());
        stream::iter(&order)
            .map(|(package, objects)| subject.request(&cluster, package, objects, version))
            .buffer_unordered(WORKERS)
            .try_collect::<()>()
            .await?;
        subject.wait(&cluster, version).await?;
        cells.push(format!("{:.1}", start.elapsed().as_secs_f64()));
        tokio::time::sleep(SETTLE).await;
        let sent = audit.since(mark)?.by_user(subject.user());
        requests.push(format!(
            "{:.0}",
            f64::from(u32::try_from(sent.count())?) / f64::from(u32::try_from(order.len())?)
        ));
        eprintln!("{subject:?} {label} {phase}: {:?}", sent.tally());
        if let Some(directory) = &arguments.profiles {
            let name = format!("{subject:?} {label} {phase}.heap")
                .replace(',', "")
                .replace(' ', "-");
            cluster.save_heap_profile(&directory.join(name))?;
        }
    }
    cells.push(requests.join(", "));
    let cpu = |processes: &[u32], idle: f64| format!("{:.0}", usage::cpu_seconds(processes) - idle);
    let peak = |processes: &[u32]| format!("{:.0}", usage::mib(processes, "VmHWM:"));
    let memory = format!(
        "{}, {:.0}",
        peak(&controllers),
        usage::mib(&controllers, "VmRSS:")
    );
    cells.extend(if controllers.is_empty() {
        Default::default()
    } else {
        [cpu(&controllers, idle[0]), memory]
    });
    cells.extend([cpu(&server, idle[1]), peak(&server)]);
    Ok(cells)
}
