//! Which files and documents of a package are installed.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::error::Error;
use crate::files::Files;
use crate::ignore::Ignored;
use crate::kptfile::is_kptfile;
use crate::render::{PACKAGE_CONTEXT, config_paths, is_local_config, is_resource};
use crate::resource::{Identity, streams};
use crate::yaml::{Stream, is_yaml};

/// The resources of a package that are meant for a cluster: no Kptfiles, local configuration, ignored or other files.
///
/// # Errors
/// A YAML file is invalid.
pub fn manifests(files: &Files) -> Result<Files, Error> {
    let mut manifests = Files::default();
    for parsed in streams(files) {
        let (path, stream) = parsed?;
        let deployed = stream
            .resources()
            .filter(|document| is_resource(&document.value) && !is_local_config(&document.value));
        let texts: Vec<&str> = deployed.map(|document| &*document.text).collect();
        if !texts.is_empty() {
            manifests.put(path, texts.join("---\n"));
        }
    }
    Ok(manifests)
}

/// One message for each reason why [`manifests`] leaves out something that looks like a manifest.
pub fn omissions(files: &Files) -> Vec<String> {
    let (ignored, configs) = (Ignored::of(files), config_paths(files).unwrap_or_default());
    let mut by_reason: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for (path, data) in files
        .iter()
        .filter(|(path, _)| !is_kptfile(path) && !configs.contains(*path))
    {
        for document in Stream::parse(path, data).unwrap_or_default().resources() {
            if let Some(reason) = reason(path, &document.value, &ignored) {
                by_reason
                    .entry(reason)
                    .or_default()
                    .insert(format!("{path}:{}", document.line));
            }
        }
    }
    let message =
        |(reason, places)| format!("left out, {reason}: {}", Vec::from_iter(places).join(", "));
    by_reason.into_iter().map(message).collect()
}

fn reason(path: &str, value: &Value, ignored: &Ignored) -> Option<&'static str> {
    let first = value.get(0).unwrap_or(value);
    first.get("kind").or(first.get("apiVersion"))?;
    let identity = Identity::of(value);
    Some(if ignored.contains(path) {
        "listed in .krmignore"
    } else if !is_yaml(path) {
        "not named .yaml or .yml"
    } else if !is_resource(value) {
        "not an object with apiVersion and kind"
    } else if identity.group == "kustomize.config.k8s.io" {
        "since kustomize is not run"
    } else if is_local_config(value) && identity.name != PACKAGE_CONTEXT {
        "local configuration"
    } else {
        return None;
    })
}
