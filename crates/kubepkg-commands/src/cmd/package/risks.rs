//! What a person should look at first in a diff: failures, deletions, restarts, images and permissions.

use std::collections::BTreeSet;

use kubepkg_client::{FieldChange, ObjectAction, ObjectChange};
use serde_json::Value;

use crate::out::Label;
use crate::table::one_line;

/// `Kind namespace/name`.
pub(super) fn name(object: &ObjectChange) -> String {
    let slash = if object.namespace.is_empty() { "" } else { "/" };
    one_line(&format!(
        "{} {}{slash}{}",
        object.kind, object.namespace, object.name
    ))
}

/// One line for each risk, the gravest first.
pub(super) fn lines(objects: &[ObjectChange]) -> Vec<String> {
    let named =
        |test: fn(&ObjectChange) -> bool| objects.iter().filter(|it| test(it)).map(name).collect();
    let images: BTreeSet<_> = objects.iter().flat_map(images).collect();
    let groups: [(Label, &str, Vec<String>); 6] = [
        (Label::Bad, "fails", named(|object| object.fails)),
        (Label::Bad, "deletes", named(is_deleted)),
        (Label::Bad, "narrows", named(narrows_api)),
        (Label::Care, "restarts", named(ObjectChange::restarts_pods)),
        (Label::Care, "image", images.into_iter().collect()),
        (Label::Care, "permissions", named(changes_permissions)),
    ];
    let lines = groups.into_iter().flat_map(|(label, risk, items)| {
        let risk = label.paint(&format!("! {risk}:"));
        items
            .into_iter()
            .map(move |item| format!("  {risk} {item}"))
    });
    lines.collect()
}

fn is_deleted(object: &ObjectChange) -> bool {
    object.action == ObjectAction::Delete
        || object
            .warning
            .as_ref()
            .is_some_and(|it| it.starts_with("deleted and created"))
}

/// Whether a CRD loses a version or a field.
fn narrows_api(object: &ObjectChange) -> bool {
    object.kind == "CustomResourceDefinition"
        && object.fields.iter().any(
            |field| match (field.path.rsplit('.').next(), &field.after) {
                (Some("served"), None | Some(Value::Bool(false))) => {
                    field.before == Some(true.into())
                }
                (Some("type"), None) => field.path.contains("openAPIV3Schema"),
                _ => false,
            },
        )
}

fn images(object: &ObjectChange) -> impl Iterator<Item = String> {
    let text = |value: &Option<Value>| Some(one_line(value.as_ref()?.as_str()?));
    let fields = object
        .fields
        .iter()
        .filter(|_| object.kind != "CustomResourceDefinition");
    let fields = fields.filter(|field| field.path.rsplit('.').next() == Some("image"));
    fields.filter_map(
        move |field| match (text(&field.before), text(&field.after)?) {
            (Some(old), new) => Some(format!("{old} -> {new}")),
            (None, new) => Some(format!("{new} (new)")),
        },
    )
}

fn changes_permissions(object: &ObjectChange) -> bool {
    const POD_FIELDS: [&str; 6] = [
        "securityContext",
        "serviceAccountName",
        "hostNetwork",
        "hostPID",
        "hostIPC",
        "hostPath",
    ];
    let grants = |FieldChange { path, .. }: &FieldChange| match object.group.as_str() {
        "rbac.authorization.k8s.io" | "admissionregistration.k8s.io" => {
            !path.starts_with("metadata.")
        }
        "apiextensions.k8s.io" => false,
        _ if object.action == ObjectAction::Create => {
            path.contains(".host") && POD_FIELDS.iter().any(|field| path.contains(field))
        }
        _ => path.split('.').any(|key| POD_FIELDS.contains(&key)),
    };
    let is_privileged = |field: &FieldChange| {
        field.path.ends_with("securityContext.privileged") && field.after == Some(true.into())
    };
    object
        .fields
        .iter()
        .any(|field| grants(field) || is_privileged(field))
}
