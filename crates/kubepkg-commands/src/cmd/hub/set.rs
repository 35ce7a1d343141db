//! `set list`, `status`, `plan`, `pause` and `resume`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use kube::ResourceExt;
use kube::api::ListParams;
use kubepkg_api::v1::PackageSet;
use kubepkg_api::{SetCluster, condition, keys};
use kubepkg_client::hub::{self, ClusterPlan};
use kubepkg_repo::Loader;
use serde_json::json;

use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::listing::{print_objects, readiness, table};
use crate::network::Network;
use crate::repositories::remote;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// List the sets and their progress on each cluster
    List,
    /// Show the version of every package of a set on every cluster
    Status {
        /// Name of the set
        set: String,
    },
    /// Show what applying PackageSets would do; exit with 3 if there are changes, or 1 if requirements are missing
    Plan {
        /// File with one or more PackageSets
        #[arg(short, long)]
        file: PathBuf,
        #[command(flatten, next_help_heading = "Network options")]
        network: Box<Network>,
    },
    /// Let no further cluster take a change or be cleaned up; those that have started go on
    Pause {
        /// Name of the set
        set: String,
    },
    /// End a requested pause
    Resume {
        /// Name of the set
        set: String,
        /// Also overwrite what another hub, a deleted set or a later change has written to the members
        #[arg(long)]
        take_over: bool,
    },
}

impl Command {
    pub(super) async fn run(
        &self,
        extensions: &Extensions,
        context: &mut Context,
    ) -> Result<Exit, CliError> {
        match self {
            Self::Plan { file, network } => return plan(file, network, extensions, context).await,
            Self::Pause { set } => {
                hub::pause(&*context.cluster().await?, set, true).await?;
                context.out.message(&format!("set {set} paused"));
            }
            Self::Resume { set, take_over } => {
                let cluster = context.cluster().await?;
                if *take_over {
                    hub::take_over(&cluster, set).await?;
                }
                hub::pause(&cluster, set, false).await?;
                context.out.message(&format!("set {set} resumed"));
            }
            Self::List => {
                let sets: Vec<_> = sets(context).await?.into_values().collect();
                print_objects(
                    context,
                    &sets,
                    ["SET", "CLUSTER", "UPDATED", "READY", "STATUS"],
                    progress,
                )?;
            }
            Self::Status { set } => {
                let found = sets(context).await?.remove(set);
                let found = found.ok_or_else(|| {
                    CliError::with_hints(
                        format!("PackageSet {set} not found"),
                        [format!("{} set list", context.program)],
                    )
                })?;
                if context.format.is_data() {
                    context.write(&json!(found))?;
                } else {
                    context.out.result(&status(&found))?;
                }
            }
        }
        Ok(Exit::Done)
    }
}

async fn sets(context: &mut Context) -> Result<BTreeMap<String, PackageSet>, CliError> {
    let listed = context.cluster().await?.list(ListParams::default()).await?;
    context.warn(listed.warnings);
    Ok(listed.objects)
}

fn progress(set: &PackageSet) -> Vec<[String; 5]> {
    let status = set.status.clone().unwrap_or_default();
    let note =
        |cluster: &str, text: &str| [&set.name_any(), cluster, "", "", text].map(str::to_owned);
    let selected = status.clusters.iter().map(|row| {
        [
            set.name_any(),
            row.name.clone(),
            row.updated.to_string(),
            format!("{}/{}", row.ready, row.total),
            row.message.clone(),
        ]
    });
    let mut rows: Vec<_> = selected
        .chain(
            status
                .pending_cleanup
                .iter()
                .map(|cluster| note(cluster, "waiting for cleanup")),
        )
        .collect();
    if rows.is_empty() {
        rows.push(note("", &readiness(&status.conditions)[1]));
    }
    rows
}

fn status(set: &PackageSet) -> String {
    let status = set.status.clone().unwrap_or_default();
    let paused = condition::find(&status.conditions, keys::ROLLOUT_PAUSED)
        .filter(|paused| paused.status == "True");
    let paused = paused
        .map(|paused| format!("rollout paused: {}\n", paused.message))
        .unwrap_or_default();
    let packages: Vec<_> = set
        .spec
        .packages
        .iter()
        .map(|package| {
            (
                &package.name,
                package.name.to_uppercase(),
                most_common(&status.clusters, &package.name),
            )
        })
        .collect();
    let header: Vec<&str> = ["CLUSTER", "UPDATED"]
        .into_iter()
        .chain(packages.iter().map(|(_, title, _)| title.as_str()))
        .collect();
    let rows = status.clusters.iter().map(|row| {
        let versions = packages
            .iter()
            .map(|(name, _, common)| match row.versions.get(*name) {
                Some(version) if Some(version) != *common => format!("{version} *"),
                version => version.cloned().unwrap_or_default(),
            });
        [row.name.clone(), row.updated.to_string()]
            .into_iter()
            .chain(versions)
    });
    format!(
        "{}: {}\n{paused}\n{}",
        set.name_any(),
        readiness(&status.conditions)[1],
        table(&header, rows)
    )
}

/// A tie goes to the higher string.
fn most_common<'a>(clusters: &'a [SetCluster], package: &str) -> Option<&'a String> {
    let mut counts = BTreeMap::new();
    for version in clusters.iter().filter_map(|row| row.versions.get(package)) {
        *counts.entry(version).or_insert(0) += 1;
    }
    counts
        .into_iter()
        .max_by_key(|(_, count)| *count)
        .map(|(version, _)| version)
}

async fn plan(
    file: &Path,
    network: &Network,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let loader = Loader::new(
        remote(network.options(extensions)?)?,
        extensions.transports.clone(),
        extensions.admission.clone(),
    );
    let plans = Box::pin(hub::plan(&*context.cluster().await?, &loader, file)).await?;
    let mut is_complete = true;
    for plan in &plans {
        let mut missing: Vec<_> = plan
            .missing
            .iter()
            .map(|missing| format!("missing: {missing}\n"))
            .collect();
        missing.extend(grouped("missing", &plan.clusters, |cluster| {
            &cluster.missing
        }));
        is_complete &= missing.is_empty();
        missing.extend(grouped("warning", &plan.clusters, |cluster| {
            &cluster.warnings
        }));
        let steps = match &plan.clusters[..] {
            [] => "no clusters selected\n".to_owned(),
            clusters => table(
                &["CLUSTER", "OBJECT", "ACTION", "DETAIL"],
                clusters.iter().flat_map(steps),
            ),
        };
        if !context.format.is_data() {
            context.out.result(&format!(
                "{}: change {}\n{steps}{}",
                plan.name,
                plan.change,
                missing.concat()
            ))?;
        }
    }
    if context.format.is_data() {
        context.write(&json!({ "sets": plans }))?;
    }
    if !is_complete {
        return Err(CliError::other(
            "requirements are missing; members do not install them on their own, so add them to a set",
        ));
    }
    Ok(if plans.iter().any(hub::SetPlan::has_changes) {
        Exit::Pending
    } else {
        Exit::Done
    })
}

fn steps(cluster: &ClusterPlan) -> Vec<[String; 4]> {
    let name = format!(
        "{}{}",
        cluster.name,
        if cluster.canary { " (canary)" } else { "" }
    );
    let unreachable = cluster
        .unreachable
        .iter()
        .map(|reason| [name.as_str(), "", "unreachable", reason]);
    let objects = cluster
        .objects
        .iter()
        .map(|object| [name.as_str(), &object.object, object.action, &object.detail]);
    unreachable
        .chain(objects)
        .map(|row| row.map(str::to_owned))
        .collect()
}

/// One line for each distinct note, with the clusters that have it.
fn grouped(
    label: &str,
    clusters: &[ClusterPlan],
    notes: fn(&ClusterPlan) -> &Vec<String>,
) -> Vec<String> {
    let mut names: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for cluster in clusters {
        for note in notes(cluster) {
            names.entry(note).or_default().push(&cluster.name);
        }
    }
    names
        .into_iter()
        .map(|(note, names)| format!("{label}: {note} (on {})\n", names.join(", ")))
        .collect()
}
