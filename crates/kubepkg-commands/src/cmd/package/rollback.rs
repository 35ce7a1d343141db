//! `rollback`: shows what goes back, and asks the operator for it. A rollback is needed in a hurry and by scripts, so only
//! a risky one is confirmed, and only on a terminal.

use clap::Args;
use kubepkg_api::PackageName;
use kubepkg_api::v1::Package;
use kubepkg_client::{ClientError, Cluster, PackageDiff, Previewer, RollbackPlan};
use kubepkg_source::SourceOptions;
use serde_json::json;

use super::change::{check_feasible, offline, wait};
use crate::args::{Format, WriteOptions};
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::show::object_name;
use crate::table::Table;

/// Arguments of `rollback`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The package; a meta package takes its members along
    package: PackageName,
    /// The revision to restore [default: the last state that worked]
    #[arg(long, value_name = "REVISION", value_parser = clap::value_parser!(i64).range(1..))]
    to: Option<i64>,
    /// Show the changes to each object, by a dry run on the server
    #[arg(long)]
    diff: bool,
    /// Request the rollback even if its dry run fails
    #[arg(long, conflicts_with = "diff")]
    force: bool,
    /// Skip the confirmation prompt of a risky rollback
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    write: WriteOptions,
}

pub(crate) async fn run(arguments: &Arguments, context: &mut Context) -> Result<Exit, CliError> {
    let cluster = context.cluster().await?;
    let (name, dry_run) = (arguments.package.as_str(), arguments.write.dry_run);
    let mut rollback = Box::pin(cluster.rollback(name, arguments.to, true)).await?;
    context.warn(std::mem::take(&mut rollback.warnings));
    let plan = &rollback.plan;
    let diffs = if arguments.force {
        Vec::new()
    } else {
        diffs(&cluster, plan, arguments.diff).await?
    };
    let shown = arguments.diff.then_some(&diffs);
    if context.format.is_table() {
        context.out.result(&text(plan))?;
        context.out.result(&super::diff::text(
            shown.map_or(&[], Vec::as_slice),
            context.format == Format::Wide,
        ))?;
    }
    // The rollback removes the newer version's admission webhooks and policies before it writes anything.
    let is_admission =
        |why: &String| why.contains("webhook") || why.contains("ValidatingAdmissionPolicy");
    let mut decisive = diffs.clone();
    for diff in &mut decisive {
        diff.objects
            .retain(|object| !object.warning.as_ref().is_some_and(is_admission));
    }
    check_feasible(&decisive)
        .map_err(|error| CliError::other(format!("{error}\nto roll back anyway, add --force")))?;
    let risks = risks(plan);
    let needs_consent =
        !(risks.is_empty() || dry_run || arguments.yes) && context.out.is_interactive();
    context.warn(risks);
    if needs_consent && !context.out.confirm("Roll back?")? {
        return Err(CliError::Aborted);
    }
    let mut goals = None;
    if !dry_run {
        // The operator may have recorded another revision since the plan was shown.
        let to = arguments
            .to
            .or(Some(rollback.to).filter(|_| !rollback.undoes_plan));
        goals = Some(Box::pin(cluster.rollback(name, to, false)).await?.goals);
    }
    match context.format {
        Format::Json | Format::Yaml => {
            let mut value = json!({ "package": name, "from": rollback.from, "to": rollback.to, "dryRun": dry_run, "plan": plan });
            if let Some(diffs) = shown {
                value["diff"] = json!(diffs);
            }
            context.write(&value)?;
        }
        Format::Name => context
            .out
            .result(&object_name::<Package>(&context.group, name))?,
        Format::Table | Format::Wide => {
            let verb = if dry_run {
                "would be requested (dry run)"
            } else {
                "requested"
            };
            let target = if rollback.undoes_plan {
                "of its plan".to_owned()
            } else {
                format!("to revision {}", rollback.to)
            };
            context
                .out
                .result(&format!("package {name}: rollback {target} {verb}"))?;
        }
    }
    match goals {
        Some(goals) => wait(&cluster, &goals, &arguments.write, context).await,
        None => Ok(Exit::Pending),
    }
}

/// The dry run of a rollback. Unless its diff is wanted, a backend that has none is no obstacle.
async fn diffs(
    cluster: &Cluster,
    plan: &RollbackPlan,
    is_wanted: bool,
) -> Result<Vec<PackageDiff>, CliError> {
    let installer = offline(cluster).await?;
    let previewer =
        Previewer::new(&installer, SourceOptions::default()).map_err(CliError::other)?;
    match Box::pin(previewer.diff_rollback(plan)).await {
        Err(ClientError::Unsupported { .. }) if !is_wanted => Ok(Vec::new()),
        diffs => Ok(diffs?),
    }
}

fn text(plan: &RollbackPlan) -> String {
    let mut table = Table::new(&["PACKAGE", "FROM", "TO", "REVISION"]);
    let mut notes = Vec::new();
    for step in &plan.steps {
        let revision = step.revision.to_string();
        table
            .row([&step.package, &step.from, &step.to, &revision].map(|cell| cell.as_str().into()));
        notes.extend(
            step.crds
                .iter()
                .map(|crd| format!("  {}: CRD {crd} stays", step.package)),
        );
    }
    notes.extend(
        plan.staying
            .iter()
            .map(|name| format!("  {name}: stays installed; the newer version added it")),
    );
    notes.extend(
        plan.removed.iter().map(|name| {
            format!("  {name}: is removed, and its volumes are kept; the plan added it")
        }),
    );
    table.render() + &notes.join("\n")
}

fn risks(plan: &RollbackPlan) -> Vec<String> {
    let crossed = plan
        .steps
        .iter()
        .filter(|step| !step.unsafe_versions.is_empty())
        .map(|step| {
            format!(
                "{} {} is not rollback-safe: going back may lose data",
                step.package,
                step.unsafe_versions.join(", ")
            )
        });
    crossed
        .chain(
            plan.unmet
                .iter()
                .map(|need| format!("{need}, and becomes unready")),
        )
        .collect()
}
