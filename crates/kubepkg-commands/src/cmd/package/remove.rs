//! `remove`: deletes Packages; the operator uninstalls what they installed.

use clap::Args;
use kubepkg_api::PackageName;
use kubepkg_api::v1::Package;
use kubepkg_client::removal::Removed;
use kubepkg_client::{
    ClientError, Cluster, ObjectAction, ObjectChange, PackageDiff, Previewer, RemoveOptions,
};
use kubepkg_source::SourceOptions;
use serde_json::{Value, json};

use super::change::{offline, wait};
use crate::args::{Format, WriteOptions};
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::out::Label;
use crate::show::{count, object_name, removal_lines, removal_table};

/// Arguments of `remove`.
#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "they are flags")]
pub(crate) struct Arguments {
    /// The packages
    #[arg(required_unless_present = "autoremove", value_name = "PACKAGE")]
    packages: Vec<PackageName>,
    /// Remove, alone or in addition, the packages that were installed as requirements and are no longer needed
    #[arg(long)]
    autoremove: bool,
    /// Skip the delete hooks of the charts; also unblocks a removal that a hook holds up
    #[arg(long)]
    no_hooks: bool,
    /// Keep the volumes of the packages
    #[arg(long)]
    keep_volumes: bool,
    /// Stop managing the packages and leave everything running; Helm can manage their releases
    #[arg(long, conflicts_with_all = ["keep_volumes", "no_hooks"])]
    orphan: bool,
    /// Remove packages that a PackageSet manages; its hub installs them again
    #[arg(long)]
    force: bool,
    /// Skip the confirmation prompt
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    write: WriteOptions,
}

pub(crate) async fn run(arguments: &Arguments, context: &mut Context) -> Result<Exit, CliError> {
    let cluster = context.cluster().await?;
    let (view, warnings) = cluster.inventory().await?;
    context.warn(warnings);
    let removed = view.removal(&arguments.packages, arguments.autoremove)?;
    if removed.is_empty() {
        show(&[], &[], context)?;
        context.out.message("nothing to remove");
        return Ok(Exit::Done);
    }
    let dry_run = arguments.write.dry_run;
    let mut options = RemoveOptions::default();
    (options.dry_run, options.no_hooks) = (dry_run, arguments.no_hooks);
    (options.keep_volumes, options.orphan) = (arguments.keep_volumes, arguments.orphan);
    options.force = arguments.force;
    let diffs = if options.orphan {
        Vec::new()
    } else {
        deletions(&cluster, &removed, options, context).await?
    };
    show(&removed, &diffs, context)?;

    let question = if options.orphan {
        "Stop managing them?"
    } else {
        "Remove?"
    };
    if !dry_run && !arguments.yes && !context.out.confirm(question)? {
        return Err(CliError::Aborted);
    }
    let goals = cluster.uninstall(&view, &removed, options).await?;
    if dry_run {
        context.out.message("dry run: nothing was removed");
        return Ok(Exit::Pending);
    }
    let outcome = if options.orphan {
        "orphaned; their releases keep running"
    } else {
        "removed; the operator uninstalls them"
    };
    context
        .out
        .message(&format!("{} {outcome}", count(removed.len(), "package")));
    wait(&cluster, &goals, &arguments.write, context).await
}

/// What the removal does to objects, as far as this user and the operator's backend can tell.
async fn deletions(
    cluster: &Cluster,
    removed: &[Removed],
    options: RemoveOptions,
    context: &mut Context,
) -> Result<Vec<PackageDiff>, CliError> {
    let installer = offline(cluster).await?;
    let previewer =
        Previewer::new(&installer, SourceOptions::default()).map_err(CliError::other)?;
    let profile = cluster.profile().await;
    if options.keep_volumes && !profile.keeps_volumes {
        return Err(CliError::other(format!(
            "the operator's {} backend cannot keep volumes; annotate them with helm.sh/resource-policy=keep",
            profile.backend
        )));
    }
    let diffs = match Box::pin(previewer.diff_removal(removed, options)).await {
        Err(ClientError::Unsupported { .. }) if options.keep_volumes => Vec::new(),
        Err(ClientError::Unsupported { backend, .. }) => {
            context.out.warning(&format!(
                "the {backend} backend deletes the packages' objects, including their volumes"
            ));
            Vec::new()
        }
        diffs => diffs?,
    };
    let unknown = diffs
        .iter()
        .filter_map(|diff| Some((&diff.package, diff.error.as_ref()?)));
    context.warn(
        unknown
            .map(|(package, why)| {
                format!("the objects of {package} cannot be listed, and may include volumes: {why}")
            })
            .collect(),
    );
    Ok(diffs)
}

/// Names the objects that hold data, and counts the others.
fn data_lines(diffs: &[PackageDiff]) -> String {
    let mut lines = Vec::new();
    for PackageDiff {
        package, objects, ..
    } in diffs
    {
        let holds_data = |object: &&ObjectChange| {
            [
                "PersistentVolumeClaim",
                "PersistentVolume",
                "CustomResourceDefinition",
                "Namespace",
            ]
            .contains(&object.kind.as_str())
        };
        let (named, others): (Vec<_>, Vec<_>) = objects.iter().partition(holds_data);
        for ObjectChange {
            action,
            kind,
            namespace,
            name,
            ..
        } in named
        {
            let verb = if *action == ObjectAction::Delete {
                Label::Bad.paint("deletes")
            } else {
                "keeps".to_owned()
            };
            lines.push(format!(
                "  {package}: {verb} {kind} {}",
                format!("{namespace}/{name}").trim_start_matches('/')
            ));
        }
        let deleted = others
            .iter()
            .filter(|object| object.action == ObjectAction::Delete)
            .count();
        lines.extend((deleted > 0).then(|| {
            format!(
                "  {package}: deletes {} without data; -o wide lists them",
                count(deleted, "object")
            )
        }));
    }
    lines.join("\n")
}

fn show(removed: &[Removed], diffs: &[PackageDiff], context: &mut Context) -> Result<(), CliError> {
    match context.format {
        Format::Json | Format::Yaml => {
            let steps: Vec<Value> = removed
                .iter()
                .map(|Removed { package, reason }| json!({ "action": "remove", "package": package, "why": reason }))
                .collect();
            context.write(&json!({ "steps": steps, "diff": diffs }))
        }
        Format::Name => {
            let name = |removed: &Removed| object_name::<Package>(&context.group, &removed.package);
            let names: Vec<String> = removed.iter().map(name).collect();
            Ok(context.out.result(&names.join("\n"))?)
        }
        Format::Wide => {
            context.out.result(&removal_table(removed).render())?;
            Ok(context.out.result(&super::diff::text(diffs, true))?)
        }
        Format::Table => {
            context.out.result(&removal_lines(removed))?;
            Ok(context.out.result(&data_lines(diffs))?)
        }
    }
}
