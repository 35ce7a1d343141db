//! Prints the object-level diff of a plan.

use std::collections::BTreeMap;

use kubepkg_client::{FieldChange, ObjectAction, ObjectChange, PackageDiff};
use serde_json::Value;
use similar::TextDiff;

use super::risks;
use crate::out::Label;
use crate::show::count;
use crate::table::one_line;

/// A change of a label or annotation is shown once if this many objects have it.
const REPEATED: usize = 3;

/// Risks come first. Without `wide`, the fields of new objects are left out, and CRD schemas and repeated labels are
/// summarised.
pub(super) fn text(diffs: &[PackageDiff], wide: bool) -> String {
    let mut lines = Vec::new();
    for PackageDiff {
        package,
        objects,
        error,
        ..
    } in diffs
    {
        let summary = match error {
            Some(error) => format!(" cannot be compared: {}", one_line(error)),
            None if objects.is_empty() => " no objects change".to_owned(),
            None => String::new(),
        };
        lines.push(format!("\n{}:{summary}", Label::Head.paint(package)));
        lines.extend(risks::lines(objects));
        let repeated = if wide {
            BTreeMap::new()
        } else {
            repeated(objects)
        };
        lines.extend(repeated.iter().map(|(change, number)| {
            format!(
                "  {} in {number} objects: {change}",
                Label::Care.paint("update")
            )
        }));
        for object in objects {
            let details = if wide {
                object.fields.iter().flat_map(field).collect()
            } else {
                brief(object, &repeated)
            };
            if details.is_empty()
                && object.warning.is_none()
                && object.action == ObjectAction::Update
            {
                continue;
            }
            lines.push(heading(object));
            lines.extend(
                object.warning.iter().map(|text| {
                    format!("      {} {}", Label::Bad.paint("warning:"), one_line(text))
                }),
            );
            lines.extend(details.iter().map(|line| format!("      {line}")));
        }
    }
    lines.join("\n")
}

/// A change of a label or annotation, the same for an object and its pod template.
fn label_change(change: &FieldChange) -> Option<String> {
    let path = &change.path;
    let start = path
        .find("metadata.labels")
        .or_else(|| path.find("metadata.annotations"))?;
    let mut change = change.clone();
    change.path.drain(..start);
    Some(field(&change).join(" ")).filter(|_| !path.contains(".schema."))
}

/// Such changes with the number of updated objects that have them.
fn repeated(objects: &[ObjectChange]) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for object in objects
        .iter()
        .filter(|it| it.action == ObjectAction::Update)
    {
        let changes: std::collections::BTreeSet<_> =
            object.fields.iter().filter_map(label_change).collect();
        for change in changes {
            *counts.entry(change).or_insert(0) += 1;
        }
    }
    counts.retain(|_, number| *number >= REPEATED);
    counts
}

fn brief(object: &ObjectChange, repeated: &BTreeMap<String, usize>) -> Vec<String> {
    if object.action == ObjectAction::Create {
        return Vec::new();
    }
    let (schema, others): (Vec<_>, Vec<_>) = object.fields.iter().partition(|change| {
        object.kind == "CustomResourceDefinition" && change.path.contains(".schema.openAPIV3Schema")
    });
    let is_repeated =
        |change: &FieldChange| label_change(change).is_some_and(|it| repeated.contains_key(&it));
    let others = others.into_iter().filter(|change| !is_repeated(change));
    others
        .flat_map(field)
        .chain(schema_summary(&schema))
        .collect()
}

/// Counts the changes of a CRD's schemas. Every field has a `type`, so that tells whether it comes or goes.
fn schema_summary(changes: &[&FieldChange]) -> Option<String> {
    let mut counts = BTreeMap::new();
    for change in changes {
        let kind = match (
            change.path.rsplit('.').next(),
            &change.before,
            &change.after,
        ) {
            (Some("type"), _, None) => (0, "field", "removed"),
            (Some("type"), None, _) => (1, "field", "added"),
            (Some("description"), ..) => (3, "description", "changed"),
            _ => (2, "constraint", "changed"),
        };
        *counts.entry(kind).or_insert(0) += 1;
    }
    let parts = counts
        .iter()
        .map(|((_, noun, verb), number)| format!("{} {verb}", count(*number, noun)));
    let parts: Vec<_> = parts.collect();
    (!parts.is_empty()).then(|| format!("~ schema: {} (-o wide lists them)", parts.join(", ")))
}

fn heading(object: &ObjectChange) -> String {
    let (label, verb) = match object.action {
        ObjectAction::Create => (Label::Good, "create"),
        ObjectAction::Update => (Label::Care, "update"),
        ObjectAction::Delete => (Label::Bad, "delete"),
        _ => (Label::Plain, "keep"),
    };
    format!("  {} {}", label.paint(verb), risks::name(object))
}

fn field(
    FieldChange {
        path,
        before,
        after,
        ..
    }: &FieldChange,
) -> Vec<String> {
    match (before, after) {
        (Some(Value::String(old)), Some(Value::String(new)))
            if old.contains('\n') && new.contains('\n') =>
        {
            let hunks = TextDiff::from_lines(old, new).unified_diff().to_string();
            let lines = hunks
                .lines()
                .map(|line| format!("    {}", line.replace(char::is_control, " ")));
            std::iter::once(format!("~ {path}:")).chain(lines).collect()
        }
        (Some(old), Some(new)) => vec![format!("~ {path}: {old} -> {new}")],
        (Some(old), None) => vec![Label::Bad.paint(&format!("- {path}: {old}"))],
        (None, new) => new
            .iter()
            .map(|new| Label::Good.paint(&format!("+ {path}: {new}")))
            .collect(),
    }
}
