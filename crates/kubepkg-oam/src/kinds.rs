//! Kinds of Kubernetes objects: their scopes, and the schemas that users supply as CRDs.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde_json::Value;

use crate::json::Json;
use crate::object::{group_kind, kind_of};
use crate::schema::Schema;

/// Where the objects of a kind live.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Scope {
    /// In the application's namespace.
    Namespace,
    /// In no namespace.
    Cluster,
    /// In the Flux namespace if one is set, otherwise in the application's.
    Flux,
}

impl Scope {
    /// Reads the `scope` field of a CRD or of API discovery.
    pub(crate) fn of(value: &Value) -> Self {
        if value["scope"] == "Cluster" {
            Self::Cluster
        } else {
            Self::Namespace
        }
    }
}

/// A row of `schemas/kinds.table`.
pub(crate) struct Row {
    pub type_name: &'static str,
    pub api_version: &'static str,
    pub kind: &'static str,
    pub scope: Scope,
    pub has_spec: bool,
    pub schema: &'static str,
}

pub(crate) fn rows() -> impl Iterator<Item = Row> {
    let lines = include_str!("../schemas/kinds.table")
        .lines()
        .filter(|line| !line.starts_with('#'));
    lines.filter_map(|line| {
        let [type_name, api_version, kind, scope, body, schema] = line
            .split_whitespace()
            .collect::<Vec<_>>()
            .try_into()
            .ok()?;
        let scope = match scope {
            "cluster" => Scope::Cluster,
            "flux" => Scope::Flux,
            _ => Scope::Namespace,
        };
        Some(Row {
            type_name,
            api_version,
            kind,
            scope,
            has_spec: body == "spec",
            schema,
        })
    })
}

/// The scope of a `Kind.group` that Kubernetes itself serves.
pub(crate) fn kubernetes_scope(kind: &str) -> Option<Scope> {
    kubernetes_kinds().get(kind).copied()
}

pub(crate) fn kubernetes_kinds() -> &'static BTreeMap<String, Scope> {
    static SCOPES: LazyLock<BTreeMap<String, Scope>> = LazyLock::new(|| {
        let mut scopes = BTreeMap::new();
        for (_, group) in kubepkg_patch::builtin::discovery().select("api|apis.items.*") {
            for (_, resource) in group.select("versions.*.resources.*") {
                scopes.insert(
                    group_kind(
                        group.text("metadata.name"),
                        resource.text("responseKind.kind"),
                    ),
                    Scope::of(resource),
                );
            }
        }
        scopes
    });
    &SCOPES
}

/// The `Kind.group` and scope that an object defines, if it is a CRD.
pub(crate) fn defined_by(object: &Value) -> Option<(String, Scope)> {
    let spec = &object["spec"];
    (kind_of(object) == "CustomResourceDefinition.apiextensions.k8s.io").then(|| {
        (
            group_kind(spec.text("group"), spec.text("names.kind")),
            Scope::of(spec),
        )
    })
}

/// The kinds that a registry knows.
#[derive(Clone, Debug, Default)]
pub(crate) struct Kinds {
    /// By `Kind.group`.
    pub scopes: BTreeMap<String, Scope>,
    /// Schemas from CRDs, by `apiVersion/Kind`.
    pub schemas: BTreeMap<String, Schema>,
}

impl Kinds {
    pub(crate) fn scope(&self, kind: &str) -> Option<Scope> {
        kubernetes_scope(kind).or_else(|| self.scopes.get(kind).copied())
    }
}
