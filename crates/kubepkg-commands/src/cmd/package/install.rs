//! `install` and `plan`.

use std::path::PathBuf;

use clap::Args;
use kubepkg_client::plan::Request;
use kubepkg_client::{Inventory, Lock, Overrides, Planner, Proposal, SourceFile, read_sources};

use super::change::{self, ChangeArgs, ReviewArgs};
use super::chart::ChartArgs;
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::repositories::{RepoArgs, remote};

#[derive(Debug, Args)]
struct Selection {
    /// Packages, each with an optional version constraint: cert-manager@~1.16
    #[arg(value_name = "PACKAGE[@CONSTRAINT]")]
    packages: Vec<Request>,
    /// File with PackageSources to apply first, or - for standard input. If no package is named, all of them are requested (repeatable)
    #[arg(short, long = "filename", value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Variant of the requested packages
    #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
    variant: Option<String>,
    /// Install exactly the packages of this lock file, or fail and say what differs
    #[arg(long, value_name = "FILE", conflicts_with_all = ["packages", "variant"])]
    locked: Option<PathBuf>,
    /// Merge a values file into a component's values. Write PACKAGE/COMPONENT if the name is ambiguous (repeatable)
    #[arg(long, value_name = "COMPONENT=FILE")]
    values: Vec<String>,
    /// Set a value, in Helm's syntax; overrides --values. An installed package keeps its version unless one is named (repeatable)
    #[arg(long, value_name = "COMPONENT.KEY=VALUE")]
    set: Vec<String>,
    /// Like --set, but the value is always a string (repeatable)
    #[arg(long, value_name = "COMPONENT.KEY=VALUE")]
    set_string: Vec<String>,
    /// Drop the variant and values that former requirers passed to the requested packages
    #[arg(long, conflicts_with = "locked")]
    reset_shape: bool,
    #[command(flatten)]
    chart: ChartArgs,
    #[command(flatten)]
    review: ReviewArgs,
}

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    selection: Selection,
    #[command(flatten)]
    change: ChangeArgs,
}

#[derive(Debug, Args)]
pub(crate) struct PlanArguments {
    #[command(flatten)]
    selection: Selection,
    /// Exit with 3 if there are changes
    #[arg(long)]
    exit_code: bool,
    #[command(flatten)]
    repositories: RepoArgs,
    #[command(flatten, next_help_heading = "Network options")]
    network: Network,
}

/// A [`Selection`] with its files read.
struct Input<'a> {
    requests: Vec<Request>,
    variant: Option<&'a str>,
    values: Overrides,
    lock: Option<Lock>,
    reset_shape: bool,
}

impl Selection {
    async fn read(
        &self,
        network: &Network,
        extensions: &Extensions,
        context: &Context,
    ) -> Result<(Input<'_>, Vec<SourceFile>), CliError> {
        let mut files = read_sources(&self.files, &context.group)?;
        let (mut requests, mut only) = (self.packages.clone(), None);
        let sets_values = self.values.len() + self.set.len() + self.set_string.len() > 0;
        if let Some(chart) = self
            .chart
            .read(&requests, sets_values, network, extensions, context)
            .await?
        {
            (requests, files, only) = (
                vec![chart.request],
                vec![chart.source],
                Some(chart.component),
            );
        }
        if requests.is_empty() {
            requests.extend(files.iter().map(|file| Request::from(file.name.clone())));
        }
        let lock = self.locked.as_deref().map(Lock::read).transpose()?;
        if requests.is_empty() && lock.is_none() {
            return Err(CliError::NothingNamed);
        }
        let mut values = Overrides::default();
        for text in &self.values {
            let file = text
                .split_once('=')
                .or(only.as_deref().map(|only| (only, text.as_str())));
            let (component, path) = file.ok_or_else(|| {
                CliError::other(format!(
                    "invalid value '{text}' for --values: expected COMPONENT=FILE"
                ))
                .with_exit(Exit::Usage)
            })?;
            values.read(component, path.as_ref())?;
        }
        for (assignments, as_string) in [(&self.set, false), (&self.set_string, true)] {
            assignments.iter().try_for_each(|assignment| match &only {
                Some(component) => values.set_in(component, assignment, as_string),
                None if as_string => values.set_string(assignment),
                None => values.set(assignment),
            })?;
        }
        Ok((
            Input {
                requests,
                variant: self.variant.as_deref(),
                values,
                lock,
                reset_shape: self.reset_shape,
            },
            files,
        ))
    }
}

impl Input<'_> {
    fn plan(&self, planner: Planner<'_>) -> Result<Proposal, CliError> {
        let planner = planner
            .variant(self.variant)
            .values(&self.values)
            .reset_shape(self.reset_shape);
        let proposal = match &self.lock {
            Some(lock) => planner.locked(lock)?,
            None => planner.plan(&self.requests)?,
        };

        Ok(proposal)
    }
}

pub(super) async fn run(
    arguments: &Arguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let (input, files) = arguments
        .selection
        .read(&arguments.change.network, extensions, context)
        .await?;
    let installer = arguments.change.open(files, extensions, context).await?;
    let proposal = input.plan(installer.planner())?;
    arguments
        .selection
        .review
        .review(
            &installer,
            &proposal,
            &arguments.change.network,
            extensions,
            context,
        )
        .await?;
    arguments.change.apply(&installer, &proposal, context).await
}

pub(super) async fn plan(
    arguments: &PlanArguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let PlanArguments {
        selection,
        exit_code,
        repositories,
        network,
    } = arguments;
    let (input, files) = selection.read(network, extensions, context).await?;
    let changes = if let Some(cluster) = repositories.cluster(extensions, context).await? {
        let installer = change::installer(
            &cluster,
            &repositories.policy,
            network,
            files,
            extensions,
            context,
        )
        .await?;
        let proposal = input.plan(installer.planner())?;
        selection
            .review
            .review(&installer, &proposal, network, extensions, context)
            .await?
            || installer.changes_anything(&proposal)
    } else if selection.review.diff {
        return Err(CliError::other(
            "--diff compares with a cluster; remove --repo and select a cluster",
        ));
    } else {
        let catalog = repositories
            .catalog_with(remote(network.options(extensions)?)?, extensions, context)
            .await?;
        let mut view = Inventory::default();
        for file in &files {
            view.sources.insert(file.name.to_string(), file.parse()?);
        }
        let names: Vec<_> = files.iter().map(|file| file.name.as_str()).collect();
        let proposal = input.plan(Planner::of(&view).catalog(&catalog))?;
        change::show(&proposal, &names, None, context)?;
        proposal.plan().changes_anything()
    };
    Ok(if changes && *exit_code {
        Exit::Pending
    } else {
        Exit::Done
    })
}
