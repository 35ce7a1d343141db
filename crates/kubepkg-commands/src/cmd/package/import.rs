//! `import`: turns Helm releases into packages.

use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum as _};
use kubepkg_api::v1::Package;
use kubepkg_client::import::{ImportAction, ImportPlan, ImportRequest, ImportStep, Importer};
use kubepkg_host::file::{self, Access};
use serde_json::json;

use super::change;
use crate::args::{Format, WriteOptions};
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::out::Label;
use crate::show::{count, object_name};
use crate::table::{Cell, Table, one_line};

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Releases [default: all in the namespace, or all in the files]
    #[arg(value_name = "[NAMESPACE/]RELEASE")]
    releases: Vec<String>,
    /// Namespace of the releases [default: any for named releases and files, else that of the context]
    #[arg(short, long)]
    namespace: Option<String>,
    /// Import from all namespaces
    #[arg(short = 'A', long, conflicts_with = "namespace")]
    all_namespaces: bool,
    /// A release's chart, as REPOSITORY/NAME, if it is in no Helm repository or HelmRelease (repeatable)
    #[arg(long, value_name = "RELEASE=CHART", value_parser = release_chart)]
    chart: Vec<(String, String)>,
    /// Take the releases from Flux HelmReleases or the output of `helmfile build`; - is standard input (repeatable)
    #[arg(short, long = "filename", value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Write the packages to this directory instead of the cluster; json, yaml, name and wide are output formats
    #[arg(short, long, value_name = "DIR")]
    output: Option<PathBuf>,
    /// Skip the confirmation prompt
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    write: WriteOptions,
    #[command(flatten, next_help_heading = "Network options")]
    network: Network,
}

fn release_chart(text: &str) -> Result<(String, String), &'static str> {
    let (release, chart) = text.split_once('=').ok_or("expected RELEASE=CHART")?;
    Ok((release.to_owned(), chart.to_owned()))
}

pub(super) async fn run(
    arguments: &Arguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let mut directory = arguments.output.as_deref();
    if let Some(format) = directory.and_then(|it| Format::from_str(it.to_str()?, false).ok()) {
        (context.format, directory) = (format, None);
    }
    if directory.is_some() && arguments.write.wait {
        return Err(CliError::other("--wait cannot be used with -o DIR").with_exit(Exit::Usage));
    }
    let client = match context.connection.client().await {
        Err(error)
            if directory.is_some()
                && !arguments.files.is_empty()
                && context.connection.kubeconfig.is_none()
                && context.connection.context.is_none() =>
        {
            context.out.warning(&format!(
                "the files are not compared with a cluster: {error}"
            ));
            None
        }
        client => Some(client?),
    };
    let request = arguments.request(client.as_ref(), directory.is_some())?;
    let charts = arguments.network.charts(extensions).map_err(Box::new)?;
    let importer = Importer::new(client.clone(), context.group.clone(), charts).await?;
    let plan = Box::pin(importer.plan(&request)).await?;
    show(&plan, context)?;
    let number = plan.steps.iter().filter(|step| is_new(step)).count();
    let exit = match directory {
        _ if number == 0 => {
            context.out.message("nothing to import");
            Exit::Done
        }
        Some(directory) => {
            arguments
                .save(&plan, directory, client.as_ref(), context)
                .await?
        }
        None => Box::pin(arguments.apply(&plan, number, context)).await?,
    };
    let skipped = plan
        .steps
        .iter()
        .filter(|step| step.action == ImportAction::Skip)
        .count();
    if skipped > 0 && (!arguments.releases.is_empty() || skipped == plan.steps.len()) {
        return Err(CliError::other(format!(
            "{} skipped",
            count(skipped, "release")
        )));
    }
    Ok(exit)
}

fn is_new(step: &ImportStep) -> bool {
    matches!(step.action, ImportAction::Import | ImportAction::Install)
}

impl Arguments {
    fn request(
        &self,
        client: Option<&kube::Client>,
        writes_files: bool,
    ) -> Result<ImportRequest, CliError> {
        let mut request = ImportRequest::default();
        request.releases.clone_from(&self.releases);
        request.files.clone_from(&self.files);
        request.include_managed = writes_files;
        let is_open = self.all_namespaces || !self.releases.is_empty() || !self.files.is_empty();
        let usual = client
            .filter(|_| !is_open)
            .map(|it| it.default_namespace().to_owned());
        request.namespace = self.namespace.clone().or(usual);
        for (release, chart) in &self.chart {
            request.charts.insert(
                release.clone(),
                crate::chart_name::parse(chart, &self.network)?,
            );
        }
        let known = self.network.repositories().map_err(Box::new)?;
        request.repositories.extend(known.urls().map(str::to_owned));
        Ok(request)
    }

    async fn apply(
        &self,
        plan: &ImportPlan,
        number: usize,
        context: &mut Context,
    ) -> Result<Exit, CliError> {
        let cluster = context.cluster().await?;
        if !(self.write.dry_run || self.yes || context.out.confirm("Apply?")?) {
            return Err(CliError::Aborted);
        }
        let goals = plan.apply(&cluster, self.write.dry_run).await?;
        if self.write.dry_run {
            context.out.message("dry run: nothing was written");
            return Ok(Exit::Pending);
        }
        context.out.message(&format!(
            "{} requested; follow them with \"{} list\"",
            count(number, "package"),
            context.program
        ));
        change::wait(&cluster, &goals, &self.write, context).await
    }

    /// Writes the files, and replaces none that has other content. Only secret values go to the cluster.
    async fn save(
        &self,
        plan: &ImportPlan,
        directory: &Path,
        client: Option<&kube::Client>,
        context: &mut Context,
    ) -> Result<Exit, CliError> {
        let files = plan.files()?;
        for (name, text) in &files {
            let path = directory.join(name);
            if path.exists() && std::fs::read_to_string(&path).ok().as_ref() != Some(text) {
                return Err(CliError::other(format!(
                    "{} already exists with other content; nothing was written",
                    path.display()
                )));
            }
        }
        if self.write.dry_run {
            context.out.message("dry run: nothing was written");
            return Ok(Exit::Pending);
        }
        let secrets: Vec<_> = plan
            .steps
            .iter()
            .filter_map(|step| step.secret.as_deref())
            .collect();
        match client {
            _ if secrets.is_empty() => {}
            Some(client) if self.yes || context.out.confirm("Store the secret values in the cluster?")? => {
                plan.store_secrets(client, true).await?;
                plan.store_secrets(client, false).await?;
                context.out.message(&format!("stored the secret values in {}", secrets.join(", ")));
            }
            _ => context.out.warning(&format!(
                "the files need these Secrets, with the secret values under the key values.yaml: {}; with a cluster, --yes creates them",
                secrets.join(", ")
            )),
        }
        for (name, text) in &files {
            let path = directory.join(name);
            std::fs::create_dir_all(directory)
                .and_then(|()| file::replace(&path, text.as_bytes(), Access::Unchanged))
                .map_err(|source| CliError::WriteFile {
                    path: path.clone(),
                    source,
                })?;
            context.out.message(&format!("wrote {}", path.display()));
        }
        Ok(Exit::Done)
    }
}

fn show(plan: &ImportPlan, context: &mut Context) -> Result<(), CliError> {
    let mut table = Table::new(&["ACTION", "RELEASE", "PACKAGE", "CHART"]);
    let (mut details, mut names) = (Vec::new(), Vec::new());
    for step in &plan.steps {
        let (action, label) = match step.action {
            ImportAction::Import => ("import", Label::Good),
            ImportAction::Install => ("install", Label::Care),
            ImportAction::Keep => ("keep", Label::Plain),
            _ => ("skip", Label::Bad),
        };
        let chart = step
            .chart
            .as_ref()
            .map_or("-".to_owned(), ToString::to_string);
        let package = if step.package.is_empty() {
            "-"
        } else {
            &step.package
        };
        table.row([
            Cell::new(action, label),
            step.release.as_str().into(),
            package.into(),
            chart.into(),
        ]);
        let secret = step
            .secret
            .iter()
            .map(|it| format!("Secret {it} takes {}", step.secret_values.join(", ")));
        let lines = step
            .reason
            .iter()
            .cloned()
            .chain(secret)
            .chain(step.warnings.iter().cloned());
        details.extend(lines.map(|line| format!("  {}: {}", step.release, one_line(&line))));
        names.extend(is_new(step).then(|| object_name::<Package>(&context.group, &step.package)));
    }
    match context.format {
        Format::Json | Format::Yaml => context.write(&json!(plan)),
        Format::Name => Ok(context.out.result(&names.join("\n"))?),
        _ if plan.steps.is_empty() => Ok(()),
        _ => {
            context.out.result(&table.render())?;
            Ok(context.out.result(&details.join("\n"))?)
        }
    }
}
