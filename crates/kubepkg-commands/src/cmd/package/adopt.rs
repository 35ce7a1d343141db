//! `adopt`: takes over existing Helm releases with their values.

use std::path::PathBuf;

use clap::Args;
use kubepkg_client::plan::Request;
use kubepkg_client::{Adoption, ClientError, PackageDiff, Placement, Previewer, read_sources};
use serde_json::json;

use super::change::{self, ChangeArgs, ReviewArgs};
use crate::args::Format;
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::show::{plan_json, release};
use crate::table::Table;

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The package; without a constraint, the running version is preferred
    #[arg(value_name = "PACKAGE[@CONSTRAINT]")]
    package: Request,
    /// Where a component's release is, if it is not found by its name (repeatable)
    #[arg(long, value_name = "NAME=NAMESPACE/RELEASE")]
    component: Vec<Placement>,
    /// Variant of the package
    #[arg(long)]
    variant: Option<String>,
    /// File with PackageSources to apply first (repeatable)
    #[arg(short, long = "filename", value_name = "FILE")]
    files: Vec<PathBuf>,
    #[command(flatten)]
    review: ReviewArgs,
    #[command(flatten)]
    change: ChangeArgs,
}

pub(super) async fn run(
    arguments: &Arguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let files = read_sources(&arguments.files, &context.group)?;
    let installer = arguments.change.open(files, extensions, context).await?;
    let adoption = installer
        .adopt(
            &arguments.package,
            arguments.variant.as_deref(),
            &arguments.component,
        )
        .await
        .map_err(with_hint)?;
    let previewer = Previewer::new(&installer, arguments.change.network.options(extensions)?)
        .map_err(CliError::other)?;
    let diffs = match previewer.diff(&adoption.proposal).await {
        Err(ClientError::Unsupported { .. }) if !arguments.review.diff => Vec::new(),
        diffs => diffs?,
    };
    show(&adoption, arguments.review.diff.then_some(&diffs), context)?;
    if let Some(error) = diffs.iter().find_map(|diff| diff.error.as_ref()) {
        let message = format!("the objects cannot be compared: {error}");
        if arguments.review.diff {
            return Err(CliError::other(message));
        }
        context.out.warning(&message);
    }
    let changes: Vec<_> = diffs.iter().flat_map(|diff| diff.objects.clone()).collect();
    context.warn(
        installer
            .check_adoption(&adoption, &changes)
            .await
            .map_err(with_hint)?,
    );
    change::check_feasible(&diffs)?;
    if adoption.changes_version {
        context.out.warning(
            "a release runs another version than the package installs; its pods may restart",
        );
    }
    if !adoption.missing.is_empty() {
        context.out.warning(&format!(
            "the package will wait for its requirements; adopt or install {}",
            adoption.missing.join(", ")
        ));
    }
    // An atomic plan gives up on a package that waits for a person.
    let undoes =
        adoption.missing.is_empty() && installer.point_of_no_return(&adoption.proposal).is_ok();
    arguments
        .change
        .apply_as(undoes, &installer, &adoption.proposal, context)
        .await
}

fn with_hint(error: ClientError) -> CliError {
    match &error {
        ClientError::Adopt { problem, .. } if problem.contains("; name th") => {
            CliError::with_hints(error, ["--component NAME=NAMESPACE/RELEASE".to_owned()])
        }
        _ => error.into(),
    }
}

fn show(
    adoption: &Adoption,
    diffs: Option<&[PackageDiff]>,
    context: &mut Context,
) -> Result<(), CliError> {
    let plan = adoption.proposal.plan();
    if context.format.is_data() {
        let mut value = json!({ "steps": plan_json(plan)["steps"], "components": adoption.components, "missing": adoption.missing });
        if let Some(diffs) = diffs {
            value["diff"] = json!(diffs);
        }
        return context.write(&value);
    }
    if !context.format.is_table() {
        return change::show(&adoption.proposal, &[], None, context);
    }
    for step in &plan.steps {
        context.out.result(&format!(
            "adopt {} {} from {}",
            step.package,
            release(&step.to, step.build),
            step.origin.as_str()
        ))?;
    }
    let mut table = Table::new(&["COMPONENT", "RELEASE", "FOUND", "THEN"]);
    for adopted in &adoption.components {
        let (found, then) = match &adopted.found {
            Some(found) => (
                format!(
                    "{} {}, revision {}, {}",
                    found.chart, found.version, found.revision, found.status
                ),
                format!(
                    "upgrade in place, keeping {} top-level value(s)",
                    found.value_keys.len()
                ),
            ),
            None => (
                "nothing".to_owned(),
                "install and take over existing objects".to_owned(),
            ),
        };
        let Placement {
            component,
            namespace,
            release,
            ..
        } = &adopted.placement;
        table.row(
            [
                component.clone(),
                format!("{namespace}/{release}"),
                found,
                then,
            ]
            .map(Into::into),
        );
    }
    context.out.result(&table.render())?;
    let wide = context.format == Format::Wide;
    Ok(context
        .out
        .result(&super::diff::text(diffs.unwrap_or_default(), wide))?)
}
