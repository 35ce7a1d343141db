//! Cluster views for unit tests.

#![allow(deprecated, reason = "they serve the tests of the released functions")]

use kubepkg_client::View;
use serde_json::{Value, json};

/// A view of `(name, package spec, package status)` and `(name, source spec)`.
pub(crate) fn view(packages: &[(&str, Value, Value)], sources: &[(&str, Value)]) -> View {
    let mut view = View::default();
    for (name, spec, status) in packages {
        let object = json!({ "metadata": { "name": name }, "spec": spec, "status": status });
        view.packages
            .insert((*name).to_owned(), serde_json::from_value(object).unwrap());
    }
    for (name, spec) in sources {
        let object = json!({ "metadata": { "name": name }, "spec": spec });
        view.sources
            .insert((*name).to_owned(), serde_json::from_value(object).unwrap());
    }
    view
}

/// A source spec with one variant `default` that has these requirements and one component.
#[expect(clippy::needless_pass_by_value, reason = "call sites read json!(...)")]
pub(crate) fn source(version: &str, requires: Value) -> Value {
    json!({
        "version": version,
        "rollback": { "safe": true },
        "variants": [{
            "name": "default", "requires": requires,
            "components": [{ "name": "c", "path": "c", "install": { "namespace": "n" } }]
        }]
    })
}
