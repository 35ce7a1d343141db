//! `history`: the revisions of a package, oldest first.

use std::collections::BTreeMap;

use clap::Args;
use kube::ResourceExt as _;
use kubepkg_api::PackageName;
use kubepkg_api::v1::PackageRevision;
use kubepkg_client::{MemberState, Record};

use crate::args::Format;
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::show::{list_value, object_name, release};
use crate::table::{Table, one_line};

/// Arguments of `history`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The package
    package: PackageName,
}

pub(crate) async fn run(arguments: &Arguments, context: &mut Context) -> Result<Exit, CliError> {
    let cluster = context.cluster().await?;
    let package = arguments.package.as_str();
    let (revisions, warnings) = cluster.revision_history(package).await?;
    context.warn(warnings);
    match context.format {
        Format::Json | Format::Yaml => context.write(&list_value(revisions.iter())?)?,
        Format::Name => {
            let name = |revision: &PackageRevision| {
                object_name::<PackageRevision>(&context.group, &revision.name_any())
            };
            let names: Vec<String> = revisions.iter().map(name).collect();
            context.out.result(&names.join("\n"))?;
        }
        Format::Table | Format::Wide => {
            let wide = context.format == Format::Wide;
            context.out.result(&table(&revisions, wide).render())?;
        }
    }
    Ok(Exit::Done)
}

/// The table of `history`, oldest first.
fn table(revisions: &[PackageRevision], wide: bool) -> Table {
    let header: &[&str] = if wide {
        &[
            "REVISION",
            "VERSION",
            "VARIANT",
            "COMPONENTS",
            "PHASE",
            "CREATED",
            "NOTE",
        ]
    } else {
        &["REVISION", "VERSION", "PHASE", "CREATED", "NOTE"]
    };
    let mut table = Table::new(header).with_remarks();
    let mut before = BTreeMap::new();
    for revision in revisions {
        let spec = &revision.spec;
        let members = Record::read(revision)
            .provenance
            .map(|p| p.members.clone())
            .unwrap_or_default();
        let moved = moved_members(&std::mem::replace(&mut before, members.clone()), &members);
        let created = revision
            .metadata
            .creation_timestamp
            .as_ref()
            .map(|time| time.0.strftime("%Y-%m-%d %H:%M:%S").to_string())
            .unwrap_or_default();
        let mut cells = vec![
            spec.revision.to_string().into(),
            spec.version.as_str().into(),
        ];
        if wide {
            cells.push(spec.variant.as_str().into());
            cells.push(spec.components.len().to_string().into());
        }
        cells.extend([
            revision.phase().as_str().into(),
            created.into(),
            if moved.is_empty() {
                note(revision)
            } else {
                format!("{}; {moved}", note(revision))
            }
            .into(),
        ]);
        table.row(cells);
    }
    table
}

/// The members of a meta package that differ from those of its previous revision.
fn moved_members(
    before: &BTreeMap<String, MemberState>,
    after: &BTreeMap<String, MemberState>,
) -> String {
    let label = |member: &MemberState| release(&member.version, member.build);
    let moved = after
        .iter()
        .filter_map(|(name, new)| match before.get(name) {
            None => Some(format!("{name} {}", label(new))),
            Some(old) if label(old) != label(new) => {
                Some(format!("{name} {} -> {}", label(old), label(new)))
            }
            Some(old) => (old.state != new.state).then(|| format!("{name} reconfigured")),
        });
    moved.collect::<Vec<_>>().join(", ")
}

fn note(revision: &PackageRevision) -> String {
    let message = revision
        .status
        .as_ref()
        .map(|status| one_line(&status.message))
        .unwrap_or_default();
    if message.is_empty() && revision.spec.restored_from > 0 {
        return format!("restored from {}", revision.spec.restored_from);
    }
    message
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn revision(number: i64, phase: &str, message: &str, restored_from: i64) -> PackageRevision {
        serde_json::from_value(json!({
            "metadata": { "name": format!("cert-manager-{number}"), "creationTimestamp": "2026-10-06T02:36:08Z" },
            "spec": { "package": "cert-manager", "revision": number, "version": "1.21.2", "restoredFrom": restored_from },
            "status": { "phase": phase, "message": message }
        }))
        .unwrap()
    }

    fn history() -> Vec<PackageRevision> {
        vec![
            revision(1, "Superseded", "", 0),
            revision(2, "Failed", "component c:\n  timed out", 0),
            revision(3, "Applied", "", 1),
        ]
    }

    #[test]
    fn history_is_a_table_with_notes() {
        let text = table(&history(), false).render();
        insta::assert_snapshot!(anstream::adapter::strip_str(&text).to_string(), @r"
        REVISION  VERSION  PHASE       CREATED              NOTE
        1         1.21.2   Superseded  2026-10-06 02:36:08
        2         1.21.2   Failed      2026-10-06 02:36:08  component c: timed out
        3         1.21.2   Applied     2026-10-06 02:36:08  restored from 1
        ");
    }
}
