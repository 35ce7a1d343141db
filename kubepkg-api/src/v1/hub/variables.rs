//! Values per cluster: `${cluster.name}`, `${cluster.labels.KEY}` and `${cluster.annotations.KEY}` in strings.

use kube::ResourceExt as _;
use serde_json::Value;

use crate::v1::Cluster;

const OPEN: &str = "${cluster.";

/// Whether any string below `value` has a variable or an escaped one.
pub(super) fn occur_in(value: &Value) -> bool {
    match value {
        Value::String(text) => text.contains(OPEN),
        Value::Array(items) => items.iter().any(occur_in),
        Value::Object(fields) => fields.values().any(occur_in),
        _ => false,
    }
}

/// Replaces the variables in every string. The result is not read again. Fails with a variable that has no value.
pub(super) fn substitute<'a>(value: &'a Value, cluster: &Cluster) -> Result<Value, &'a str> {
    match value {
        Value::String(text) => expand(text, cluster).map(Value::from),
        Value::Array(items) => items.iter().map(|item| substitute(item, cluster)).collect(),
        Value::Object(fields) => fields
            .iter()
            .map(|(key, value)| Ok((key.clone(), substitute(value, cluster)?)))
            .collect(),
        other => Ok(other.clone()),
    }
}

fn expand<'a>(mut text: &'a str, cluster: &Cluster) -> Result<String, &'a str> {
    let mut expanded = String::new();
    while let Some((before, rest)) = text.split_once(OPEN) {
        if let Some(before) = before.strip_suffix('$') {
            expanded.extend([before, OPEN]);
            text = rest;
            continue;
        }
        let (variable, after) = rest.split_once('}').ok_or(rest)?;
        let value = match variable.split_once('.') {
            None if variable == "name" => cluster.metadata.name.as_ref(),
            Some(("labels", key)) => cluster.labels().get(key),
            Some(("annotations", key)) => cluster.annotations().get(key),
            _ => None,
        };
        expanded.extend([before, value.ok_or(variable)?]);
        text = after;
    }
    Ok(expanded + text)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn what_a_cluster_says_stays_text() {
        let note = "x\nadmin: true ${cluster.name}";
        let metadata =
            json!({"name": "edge", "labels": {"a.io/zone": "7"}, "annotations": {"note": note}});
        let spec = json!({"kubeconfigSecretRef": {"namespace": "n", "name": "s"}});
        let cluster = serde_json::from_value(json!({"metadata": metadata, "spec": spec})).unwrap();
        let values = json!({"a": ["${cluster.name}.example", "${cluster.labels.a.io/zone}", 1], "b": "${cluster.annotations.note}", "c": "$${cluster.name} ${HOME}"});
        let expected =
            json!({"a": ["edge.example", "7", 1], "b": note, "c": "${cluster.name} ${HOME}"});
        assert_eq!(substitute(&values, &cluster), Ok(expected));
        assert_eq!(
            substitute(&json!("${cluster.labels.none}"), &cluster),
            Err("labels.none")
        );
    }
}
