//! The steps that commands which change packages share: read the cluster, show the plan, confirm, write and wait.

use clap::Args;
use kubepkg_api::v1::Package;
use kubepkg_client::{
    Goals, Installer, PackageDiff, Previewer, Proposal, Repositories, SourceFile,
};
use serde_json::json;

use crate::args::{Format, WriteOptions};
use crate::cluster::Cluster;
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::progress;
use crate::repositories::{PolicyArgs, remote};
use crate::show::{count, object_name, plan_json, plan_table_with};

#[derive(Debug, Args)]
pub(super) struct ChangeArgs {
    /// Skip the confirmation prompt
    #[arg(short, long)]
    yes: bool,
    /// If a package fails, have the operator take back all that the plan changed
    #[arg(long)]
    atomic: bool,
    /// Change packages that a PackageSet manages; its hub changes them back
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    write: WriteOptions,
    #[command(flatten)]
    policy: PolicyArgs,
    #[command(flatten, next_help_heading = "Network options")]
    pub(super) network: Network,
}

pub(super) async fn installer(
    cluster: &Cluster,
    policy: &PolicyArgs,
    network: &Network,
    files: Vec<SourceFile>,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Installer, CliError> {
    let repositories = policy
        .repositories(remote(network.options(extensions)?)?, cluster, extensions)
        .await?;
    let mut installer = Installer::new(cluster, repositories).await?;
    context.warn(installer.warnings().to_vec());
    for file in files {
        installer.add_source(file).await?;
    }
    Ok(installer)
}

impl ChangeArgs {
    pub(super) async fn open(
        &self,
        files: Vec<SourceFile>,
        extensions: &Extensions,
        context: &mut Context,
    ) -> Result<Installer, CliError> {
        let cluster = context.cluster().await?;
        let mut installer = installer(
            &cluster,
            &self.policy,
            &self.network,
            files,
            extensions,
            context,
        )
        .await?;
        if self.force {
            installer.force();
        }
        Ok(installer)
    }

    pub(super) async fn apply(
        &self,
        installer: &Installer,
        proposal: &Proposal,
        context: &mut Context,
    ) -> Result<Exit, CliError> {
        self.apply_as(false, installer, proposal, context).await
    }

    /// With `atomic`, as if `--atomic` was given.
    pub(super) async fn apply_as(
        &self,
        atomic: bool,
        installer: &Installer,
        proposal: &Proposal,
        context: &mut Context,
    ) -> Result<Exit, CliError> {
        let (changes, atomic) = (installer.changes_anything(proposal), atomic || self.atomic);
        if atomic && changes {
            context.out.message(&match installer.point_of_no_return(proposal)? {
                Some(package) => format!("point of no return: {package} is not rollback-safe; a failure is undone only until it starts"),
                None => "atomic: if a package fails, the whole plan is undone".to_owned(),
            });
        }
        if !changes {
            context.out.message("nothing to do");
        }
        if self.write.dry_run {
            installer.check(proposal).await?;
            context.out.message("dry run: nothing was written");
            return Ok(if changes { Exit::Pending } else { Exit::Done });
        }
        if changes && !self.yes && !context.out.confirm("Apply?")? {
            return Err(CliError::Aborted);
        }
        let goals = if atomic {
            Box::pin(installer.apply_atomic(proposal)).await?
        } else {
            Box::pin(installer.apply(proposal)).await?
        };
        if changes {
            let count = count(proposal.packages().len(), "package");
            let advice = if self.write.wait {
                String::new()
            } else {
                format!("; follow them with \"{} list\"", context.program)
            };
            context.out.message(&format!("{count} requested{advice}"));
        }
        wait(installer.cluster(), &goals, &self.write, context).await
    }
}

/// Waits if `--wait` was given.
pub(super) async fn wait(
    cluster: &kubepkg_client::Cluster,
    goals: &Goals,
    options: &WriteOptions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    if options.wait {
        progress::wait(cluster, goals, options.limit(), &mut context.out).await?;
    }
    Ok(Exit::Done)
}

#[derive(Debug, Args)]
pub(super) struct ReviewArgs {
    /// Show the risks and the changes to each object, by a dry run on the server; -o wide lists every field
    #[arg(long)]
    pub(super) diff: bool,
}

impl ReviewArgs {
    /// Checks the values of a plan and prints it. Returns whether a diff shows changes.
    pub(super) async fn review(
        &self,
        installer: &Installer,
        proposal: &Proposal,
        network: &Network,
        extensions: &Extensions,
        context: &mut Context,
    ) -> Result<bool, CliError> {
        if self.diff && context.format == Format::Name {
            return Err(CliError::other("--diff cannot be used with -o name"));
        }
        let mut diffs = None;
        if self.diff || proposal.sets_values() {
            let previewer =
                Previewer::new(installer, network.options(extensions)?).map_err(CliError::other)?;
            context.warn(previewer.check_values(proposal).await?);
            if self.diff {
                diffs = Some(previewer.diff(proposal).await?);
            }
        }
        show(
            proposal,
            &installer.changed_sources(),
            diffs.as_deref(),
            context,
        )?;
        let diffs = diffs.unwrap_or_default();
        check_feasible(&diffs)?;
        match diffs.iter().find(|diff| diff.error.is_some()) {
            Some(diff) => Err(CliError::other(format!(
                "the diff is incomplete: {} cannot be compared; nothing was written",
                diff.package
            ))),
            None => Ok(diffs.iter().any(|diff| !diff.objects.is_empty())),
        }
    }
}

/// Refuses a change that the server's dry run has rejected.
pub(super) fn check_feasible(diffs: &[PackageDiff]) -> Result<(), CliError> {
    let mut objects = diffs.iter().flat_map(|diff| {
        diff.objects
            .iter()
            .map(move |object| (&diff.package, object))
    });
    objects
        .find(|(_, object)| object.fails)
        .map_or(Ok(()), |(package, object)| {
            let why = object.warning.as_deref().unwrap_or_default();
            Err(CliError::other(format!(
                "{} {} of {package} {why}; nothing was written",
                object.kind, object.name
            )))
        })
}

/// An installer for previews of installed packages, which need no repository.
pub(super) async fn offline(cluster: &kubepkg_client::Cluster) -> Result<Installer, CliError> {
    Ok(Installer::new(cluster, Repositories::default()).await?)
}

/// Prints a plan, the PackageSources that come from files, and the diff.
pub(super) fn show(
    proposal: &Proposal,
    sources: &[&str],
    diffs: Option<&[PackageDiff]>,
    context: &mut Context,
) -> Result<(), CliError> {
    let plan = proposal.plan();
    match context.format {
        Format::Json | Format::Yaml => {
            let mut value = plan_json(plan);
            if let Some(object) = value.as_object_mut() {
                object.insert("sources".to_owned(), json!(sources));
                object.extend(diffs.map(|diffs| ("diff".to_owned(), json!(diffs))));
            }
            context.write(&value)
        }
        Format::Name => {
            let changing = plan.steps.iter().filter(|step| step.write.is_some());
            let names: Vec<String> = changing
                .map(|step| object_name::<Package>(&context.group, &step.package))
                .collect();
            Ok(context.out.result(&names.join("\n"))?)
        }
        Format::Table | Format::Wide if plan.steps.is_empty() => Ok(()),
        Format::Table | Format::Wide => {
            context
                .out
                .result(&plan_table_with(plan, &proposal.reconfigured()))?;
            for name in sources {
                context
                    .out
                    .result(&format!("  {name}: PackageSource comes from a file"))?;
            }
            Ok(context.out.result(&super::diff::text(
                diffs.unwrap_or_default(),
                context.format == Format::Wide,
            ))?)
        }
    }
}
