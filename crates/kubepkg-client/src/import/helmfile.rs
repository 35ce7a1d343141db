//! Reads the releases that `helmfile build` prints.

use std::path::Path;

use kubepkg_api::{ChartRef, GoDuration, chain};
use kubepkg_helm::Values;
use serde_json::{Map, Value};

use super::declared::{Declared, items, scalar};
use crate::files;
use crate::owner::text;

const KNOWN: [&str; 15] = [
    "atomic",
    "chart",
    "createNamespace",
    "installed",
    "kubeContext",
    "labels",
    "name",
    "namespace",
    "needs",
    "secrets",
    "set",
    "setString",
    "timeout",
    "values",
    "version",
];
const RENDERING: [&str; 9] = [
    "condition",
    "dependencies",
    "forceNamespace",
    "jsonPatches",
    "postRenderer",
    "setTemplate",
    "strategicMergePatches",
    "transformers",
    "valuesTemplate",
];

/// The installed releases of one state. `path` is its file, and `namespace` is for releases without one.
pub(super) fn releases(state: &Value, path: &Path, namespace: &str) -> Vec<Declared> {
    let mut found = Vec::new();
    for entry in items(&state["releases"])
        .iter()
        .filter(|it| it["installed"] != false)
    {
        let namespaces = [scalar(&state["namespace"]), scalar(&entry["namespace"])];
        let namespace = namespaces
            .iter()
            .find(|it| !it.is_empty())
            .map_or(namespace, String::as_str);
        let mut release = Declared::new(namespace, &scalar(&entry["name"]));
        release.note_settings(entry, &KNOWN, &RENDERING);
        release.dropped.retain(|key| key != "wait");
        // A need is [[CONTEXT/]NAMESPACE/]NAME.
        release
            .needs
            .extend(items(&entry["needs"]).iter().map(|need| {
                let need = scalar(need);
                let mut parts = need.rsplit('/');
                let name = parts.next().unwrap_or_default();
                format!(
                    "{}/{name}",
                    parts
                        .next()
                        .filter(|it| !it.is_empty())
                        .unwrap_or(namespace)
                )
            }));
        let seconds = [&entry["timeout"], &state["helmDefaults"]["timeout"]];
        let seconds = seconds
            .iter()
            .find_map(|it| it.as_u64().filter(|seconds| *seconds > 0));
        release.timeout =
            seconds.and_then(|seconds| GoDuration::parse(&format!("{seconds}s")).ok());
        release.chart = chart(entry, state);
        if let Err(problem) = read_values(entry, path, &mut release) {
            release.problem = Some(problem);
        }
        found.push(release);
    }
    found
}

fn chart(entry: &Value, state: &Value) -> Option<ChartRef> {
    let chart = text(entry, "/chart");
    let address = if chart.starts_with("oci://") {
        chart.to_owned()
    } else {
        let (alias, rest) = chart.split_once('/')?;
        let repository = items(&state["repositories"])
            .iter()
            .find(|it| it["name"] == alias)?;
        let url = text(repository, "/url").trim_end_matches('/');
        let scheme = if repository["oci"] == true && !url.contains("://") {
            "oci://"
        } else {
            ""
        };
        format!("{scheme}{url}/{rest}")
    };
    let (repository, name) = address.rsplit_once('/')?;
    Some(ChartRef {
        repository: repository.to_owned(),
        name: name.to_owned(),
        version: scalar(&entry["version"]),
        digest: String::new(),
    })
}

/// In Helm's order: values, decrypted secrets, `set`, `setString`.
fn read_values(entry: &Value, path: &Path, release: &mut Declared) -> Result<(), String> {
    const EMBED: &str = "run `helmfile build --embed-values`";
    let mut values = Map::new();
    for item in items(&entry["values"]) {
        match item {
            Value::Object(inline) => kubepkg_yaml::merge(&mut values, inline.clone()),
            Value::String(name) if !name.ends_with(".gotmpl") => {
                let file = path.parent().unwrap_or(Path::new("")).join(name);
                let read = files::bytes(&file).and_then(|bytes| files::documents(&file, &bytes));
                for (_, document) in read.map_err(|error| format!("{}; {EMBED}", chain(&error)))? {
                    let Value::Object(map) = document else {
                        return Err(format!("{name} is not a map of values"));
                    };
                    kubepkg_yaml::merge(&mut values, map);
                }
            }
            _ => return Err(format!("its values are templates; {EMBED}")),
        }
    }
    for item in items(&entry["secrets"]) {
        let decrypted = item
            .as_object()
            .ok_or(format!("its secrets are encrypted; {EMBED}"))?;
        kubepkg_yaml::merge(&mut values, decrypted.clone());
        kubepkg_yaml::merge(&mut release.secret, decrypted.clone());
    }
    let mut values = Values::from(values);
    let escaped = |value: &Value| {
        scalar(value)
            .replace(',', "\\,")
            .replace('{', "\\{")
            .replace('}', "\\}")
    };
    for (key, is_string) in [("set", false), ("setString", true)] {
        for item in items(&entry[key]) {
            let name = text(item, "/name");
            if !text(item, "/file").is_empty() {
                return Err(format!(
                    "the value {name} comes from a file; move it to values"
                ));
            }
            let assignment = match items(&item["values"]) {
                [] => format!("{name}={}", escaped(&item["value"])),
                list => format!(
                    "{name}={{{}}}",
                    list.iter().map(escaped).collect::<Vec<_>>().join(",")
                ),
            };
            let assign = if is_string {
                kubepkg_helm::set_string
            } else {
                kubepkg_helm::set
            };
            assign(&mut values, &assignment)
                .map_err(|_| format!("the {key} entry {name} is invalid"))?;
        }
    }
    release.values = Some(values.as_map().clone());
    if values.into_json().to_string().contains("\"ref+") {
        return Err("its values have ref+ references, which only helmfile resolves; import the running release instead".to_owned());
    }
    Ok(())
}
