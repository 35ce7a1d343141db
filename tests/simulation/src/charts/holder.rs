//! The chart `holder`, whose objects have fixed names and can therefore move between components.
//!
//! The patch number of a chart version, and of a package version, is a bit set of the [`OBJECTS`] that it contains.

use serde_json::{Value, json};

use crate::fixtures::Source;

pub(crate) const CLAIM: &str = "PersistentVolumeClaim";
/// Kinds and names.
pub(crate) const OBJECTS: [(&str, &str); 4] = [
    (CLAIM, "data"),
    (CLAIM, "logs"),
    ("ConfigMap", "settings"),
    ("ConfigMap", "legacy"),
];
/// The index of the object that exists before the package does.
pub(crate) const ADOPTED: usize = 3;

/// A hook that the API server rejects, after the chart's objects are applied.
pub(crate) const FAILING_HOOK: &str = "{apiVersion: v1, kind: ConfigMap, data: {'not a key': x}, \
    metadata: {name: hook, annotations: {helm.sh/hook: 'post-install,post-upgrade'}}}";

pub(crate) fn collection(kind: &str) -> String {
    format!("/api/v1/namespaces/apps/{}s", kind.to_lowercase())
}

/// Whether a chart or package version contains an object.
pub(crate) fn holds(version: &str, index: usize) -> bool {
    let set = version
        .rsplit('.')
        .next()
        .and_then(|patch| patch.parse::<u8>().ok());
    set.is_some_and(|set| set >> index & 1 == 1)
}

/// The path and manifest of an object.
pub(crate) fn object(index: usize) -> (String, Value) {
    let (kind, name) = OBJECTS[index];
    let mut object = json!({"apiVersion": "v1", "kind": kind, "metadata": {"name": name}});
    if kind == CLAIM {
        object["spec"] = json!({"storageClassName": "held", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
    }
    (format!("{}/{name}", collection(kind)), object)
}

/// A package version of components given as name, bit set of objects, and whether the chart fails.
pub(crate) fn source(minor: usize, components: &[(&str, u8, bool)]) -> Source {
    let all = components.iter().fold(0, |all, (_, set, _)| all | set);
    let components = components.iter().map(|(name, set, fails)| {
        (
            (*name).to_owned(),
            "holder".to_owned(),
            format!("1.{}.{set}", u8::from(*fails)),
        )
    });
    Source {
        version: format!("1.{minor}.{all}"),
        safe: true,
        components: components.collect(),
    }
}

/// The files of a version. Those with minor version 1 fail.
pub(super) fn files(version: &str) -> Vec<(String, Vec<u8>)> {
    let metadata = format!("apiVersion: v2\nname: holder\nversion: {version}\n");
    let held = (0..OBJECTS.len()).filter(|index| holds(version, *index));
    let mut documents: Vec<String> = held.map(|index| object(index).1.to_string()).collect();
    documents.extend(version.starts_with("1.1.").then(|| FAILING_HOOK.to_owned()));
    vec![
        ("Chart.yaml".to_owned(), metadata.into()),
        (
            "templates/all.yaml".to_owned(),
            documents.join("\n---\n").into(),
        ),
    ]
}
