//! Graphs for tests.

use kubepkg_api::Phase;
use kubepkg_api::v1::PackageSource;
use kubepkg_plan::Record;
use serde_json::{Value, from_value, json};

use super::graph::Graph;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum State {
    /// No revision yet.
    New,
    Installing,
    Ready,
    /// Applied, but not ready.
    Upgrading,
    Deleting,
}

pub(super) fn graph(packages: impl IntoIterator<Item = (&'static str, State, Value)>) -> Graph {
    let mut graph = Graph::default();
    for (name, state, fields) in packages {
        put(&mut graph, name, state, &fields);
    }
    graph.due.clear();
    graph
}

/// Version 1.0.0. `fields` are those of the PackageSource, with the `requires` of its one variant among them.
pub(super) fn source(fields: &Value) -> PackageSource {
    let mut spec = fields.clone();
    spec["version"] = json!("1.0.0");
    spec["variants"] = json!([{ "name": "default", "requires": fields["requires"] }]);
    from_value(json!({ "spec": spec })).unwrap()
}

pub(super) fn revision(phase: Phase, fields: &Value) -> Record {
    let annotations = json!({ "kubepkg.dev/relations": json!(source(fields).spec).to_string() });
    let spec = json!({ "package": "", "revision": 1, "version": "1.0.0", "variant": "default" });
    let object = json!({ "metadata": { "annotations": annotations }, "spec": spec, "status": { "phase": phase } });
    Record::read(&from_value(object).unwrap())
}

/// Adds a package; `fields` may also have those of the Package.
pub(super) fn put(graph: &mut Graph, name: &str, state: State, fields: &Value) {
    let time = "2026-01-01T00:00:00Z";
    let reason = if state == State::Ready {
        "ReconciliationSucceeded"
    } else {
        "Progressing"
    };
    let package = json!({
        "metadata": {
            "name": name, "uid": name, "finalizers": ["kubepkg.dev/cleanup"],
            "deletionTimestamp": (state == State::Deleting).then_some(time),
        },
        "spec": fields,
        "status": { "conditions": [{ "type": "Ready", "reason": reason, "lastTransitionTime": time }] },
    });
    graph.update(name, |node| {
        node.set_package(Some(&from_value(package).unwrap()));
        node.set_source(Some(&source(fields)));
        node.set_revisions(match state {
            State::New => vec![],
            State::Installing => vec![revision(Phase::Applying, fields)],
            _ => vec![revision(Phase::Applied, fields)],
        });
    });
}
