//! A release as a cluster or a file declares it, and the order of several.

use std::path::PathBuf;

use kubepkg_api::v1::ValuesReference;
use kubepkg_api::{ChartRef, GoDuration, UpgradeCrds};
use serde_json::{Map, Value};

use super::{flux, helmfile};
use crate::error::ClientError;
use crate::files;

/// It has no `Debug`, because values may be secret.
#[derive(Clone, Default)]
pub(super) struct Declared {
    pub name: String,
    pub namespace: String,
    /// The namespace of its records.
    pub storage: String,
    /// The name by which others need it.
    pub id: String,
    pub needs: Vec<String>,
    /// Its version is a constraint.
    pub chart: Option<ChartRef>,
    /// `None` for those of the running release.
    pub values: Option<Map<String, Value>>,
    /// Those of the values that the file marks as secret.
    pub secret: Map<String, Value>,
    pub values_from: Vec<ValuesReference>,
    pub upgrade_crds: Option<UpgradeCrds>,
    pub timeout: Option<GoDuration>,
    /// Why it cannot be imported.
    pub problem: Option<String>,
    /// Settings that a Package has no equivalent for.
    pub dropped: Vec<String>,
}

impl Declared {
    pub(super) fn new(namespace: &str, name: &str) -> Self {
        Self {
            name: name.to_owned(),
            namespace: namespace.to_owned(),
            storage: namespace.to_owned(),
            id: format!("{namespace}/{name}"),
            ..Self::default()
        }
    }

    pub(super) fn place(&self) -> String {
        format!("{}/{}", self.namespace, self.name)
    }

    pub(super) fn is(&self, name: &str) -> bool {
        self.name == name || self.place() == name
    }

    /// Sorts the settings that are not `known`: those that change the rendering are a problem, the rest are dropped.
    pub(super) fn note_settings(&mut self, settings: &Value, known: &[&str], rendering: &[&str]) {
        for (key, value) in settings.as_object().into_iter().flatten() {
            let is_unset =
                value.is_null() || value == false || value.as_array().is_some_and(Vec::is_empty);
            if is_unset || known.contains(&key.as_str()) {
                continue;
            }
            if rendering.contains(&key.as_str()) {
                self.problem
                    .get_or_insert(format!("{key} cannot be converted"));
            } else {
                self.dropped.push(key.clone());
            }
        }
    }
}

pub(super) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// A name or version, which YAML may have read as a number.
pub(super) fn scalar(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Number(_) | Value::Bool(_) => value.to_string(),
        _ => String::new(),
    }
}

/// The releases of files, in their order. `known` are Flux sources that the files may refer to.
pub(super) fn read(
    paths: &[PathBuf],
    known: &[Value],
    namespace: &str,
) -> Result<Vec<Declared>, ClientError> {
    let mut documents = Vec::new();
    for path in paths {
        for (_, document) in files::documents(path, &files::bytes(path)?)? {
            match document.get("items").and_then(Value::as_array) {
                Some(items) => documents.extend(items.iter().map(|item| (path, item.clone()))),
                None => documents.push((path, document)),
            }
        }
    }
    let sources: Vec<_> = documents
        .iter()
        .map(|(_, it)| it)
        .chain(known)
        .cloned()
        .collect();
    let mut releases = Vec::new();
    for (path, document) in &documents {
        releases.extend(flux::releases(
            std::slice::from_ref(document),
            &sources,
            namespace,
        ));
        releases.extend(helmfile::releases(document, path, namespace));
    }
    if releases.is_empty() {
        let problem = "the files contain no HelmRelease and no release of `helmfile build`";
        return Err(ClientError::Import(problem.to_owned()));
    }
    Ok(releases)
}

/// Keeps the order, except that a release follows those that it needs.
pub(super) fn ordered(mut waiting: Vec<Declared>) -> Result<Vec<Declared>, ClientError> {
    let mut sorted = Vec::new();
    while !waiting.is_empty() {
        let is_free = |release: &Declared| !waiting.iter().any(|it| release.needs.contains(&it.id));
        let next = waiting.iter().position(is_free).ok_or_else(|| {
            let names: Vec<_> = waiting.iter().map(Declared::place).collect();
            ClientError::Import(format!(
                "there is a dependency cycle among {}",
                names.join(", ")
            ))
        })?;
        sorted.push(waiting.remove(next));
    }
    Ok(sorted)
}
