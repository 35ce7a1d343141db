//! `scan`: runs Trivy on each pinned image, and counts the vulnerabilities by severity.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use kubepkg_api::chain;
use kubepkg_client::plan::Request;
use kubepkg_host::process::{self, Limits};
use kubepkg_repo::bundle::{Member, Mirror};
use serde::{Deserialize, Serialize};

use super::report::failed;
use super::sbom::{installed, resolved};
use crate::context::Context;
use crate::error::CliError;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::repositories::RepoArgs;
use crate::show::count;
use crate::table::Table;

const TIME_LIMIT: Duration = Duration::from_mins(30);
const MAX_REPORT_BYTES: u64 = 256 << 20;

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Packages to scan with their requirements
    #[arg(
        required_unless_present = "cluster",
        value_name = "PACKAGE[@CONSTRAINT]"
    )]
    packages: Vec<Request>,
    /// Scan the packages installed in the cluster instead
    #[arg(long, conflicts_with_all = ["packages", "repo"])]
    cluster: bool,
    /// Scan the copies in this mirror
    #[arg(long, value_name = "oci://HOST[/PATH]")]
    mirror: Option<Mirror>,
    /// Exit with 1 if there is a vulnerability of this severity or worse
    #[arg(long, value_name = "SEVERITY", ignore_case = true)]
    fail_on: Option<Severity>,
    /// The Trivy executable
    #[arg(long, value_name = "FILE", default_value = "trivy")]
    trivy: PathBuf,
    /// Another argument for Trivy (repeatable)
    #[arg(long, value_name = "ARGUMENT", allow_hyphen_values = true)]
    trivy_arg: Vec<String>,
    #[command(flatten)]
    repositories: RepoArgs,
    #[command(flatten, next_help_heading = "Network options")]
    network: Network,
}

/// The worst first.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    clap::ValueEnum,
)]
#[serde(rename_all(serialize = "lowercase", deserialize = "UPPERCASE"))]
enum Severity {
    Critical,
    High,
    Medium,
    Low,
    #[default]
    #[serde(other)]
    Unknown,
}

type Counts = BTreeMap<Severity, usize>;

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Report {
    results: Option<Vec<Target>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Target {
    vulnerabilities: Option<Vec<Vulnerability>>,
}

#[derive(Deserialize)]
struct Vulnerability {
    #[serde(rename = "VulnerabilityID")]
    id: String,
    #[serde(rename = "Severity", default)]
    severity: Severity,
}

#[derive(Serialize)]
struct Row<'a> {
    package: &'a str,
    /// `None` for a package that pins no image.
    image: Option<&'a str>,
    vulnerabilities: Option<&'a Counts>,
}

pub(super) async fn run(
    arguments: &Arguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<(), CliError> {
    let members = if arguments.cluster {
        installed(context).await?
    } else {
        let catalog = arguments
            .repositories
            .catalog(&arguments.network, extensions, context)
            .await?;
        resolved(&catalog, &arguments.packages, None)?
    };
    let mut scanned = BTreeMap::new();
    for image in members.iter().flat_map(Member::pinned_images) {
        if !scanned.contains_key(image) {
            scanned.insert(image, scan(arguments, image).await?);
        }
    }
    let mut rows = Vec::new();
    for member in &members {
        let (package, images) = (member.name(), member.pinned_images());
        rows.extend(images.iter().map(|image| Row {
            package,
            image: Some(image),
            vulnerabilities: scanned.get(image),
        }));
        rows.extend(images.is_empty().then_some(Row {
            package,
            image: None,
            vulnerabilities: None,
        }));
    }
    if context.format.is_data() {
        context.write(&serde_json::json!(rows))?;
    } else {
        context.out.result(&table(&rows).render())?;
    }
    let is_failing =
        |severity: &Severity| arguments.fail_on.is_some_and(|limit| *severity <= limit);
    let failing = scanned.values().filter(|counts| {
        counts
            .iter()
            .any(|(severity, found)| *found > 0 && is_failing(severity))
    });
    match failing.count() {
        0 => Ok(()),
        images => Err(CliError::other(format!(
            "found vulnerabilities at or above --fail-on in {}",
            count(images, "image")
        ))),
    }
}

async fn scan(arguments: &Arguments, image: &str) -> Result<Counts, CliError> {
    let mirrored = arguments
        .mirror
        .as_ref()
        .map(|mirror| mirror.image(image))
        .transpose()
        .map_err(failed)?;
    let target = mirrored.as_deref().unwrap_or(image);
    let unscanned =
        |why: String| CliError::other(format!("failed to scan {}: {why}", target.escape_debug()));
    if target.starts_with('-') {
        return Err(unscanned("not an image reference".to_owned()));
    }
    let mut command = std::process::Command::new(&arguments.trivy);
    command.args(["image", "--quiet", "--format", "json", "--scanners", "vuln"]);
    command.args(&arguments.trivy_arg).arg(target);
    let limits = Limits::new(TIME_LIMIT, MAX_REPORT_BYTES).with_terminal();
    let output = tokio::task::spawn_blocking(move || process::run(&mut command, &[], limits)).await;
    let output = output
        .map_err(CliError::other)?
        .map_err(|error| unscanned(chain(&error)))?;
    counts(&output).map_err(|error| unscanned(format!("invalid report: {error}")))
}

/// Counts each vulnerability once, at the worst severity that it is reported with.
fn counts(report: &[u8]) -> Result<Counts, serde_json::Error> {
    let targets = serde_json::from_slice::<Report>(report)?
        .results
        .unwrap_or_default();
    let mut worst = BTreeMap::<_, Severity>::new();
    for found in targets
        .into_iter()
        .filter_map(|target| target.vulnerabilities)
        .flatten()
    {
        let severity = worst.entry(found.id).or_default();
        *severity = found.severity.min(*severity);
    }
    let severities = <Severity as clap::ValueEnum>::value_variants().iter();
    Ok(severities
        .map(|severity| {
            (
                *severity,
                worst.values().filter(|found| *found == severity).count(),
            )
        })
        .collect())
}

fn table(rows: &[Row<'_>]) -> Table {
    let mut table = Table::new(&[
        "PACKAGE", "IMAGE", "CRITICAL", "HIGH", "MEDIUM", "LOW", "UNKNOWN",
    ]);
    for row in rows {
        let names = [
            row.package,
            row.image.unwrap_or("(not scanned: no pinned images)"),
        ]
        .map(str::to_owned);
        let numbers = row
            .vulnerabilities
            .map_or(vec!["-".to_owned(); 5], |counts| {
                counts.values().map(usize::to_string).collect()
            });
        table.row(names.into_iter().chain(numbers).map(Into::into));
    }
    table
}
