//! Finds the values that must not be stored in a Package or in Git.
//!
//! A value is secret if changing it changes the data of a rendered Secret, which also finds hashed and encoded ones.
//! Charts put some credentials elsewhere, so a value that looks like one is secret too.

use kubepkg_helm::{Capabilities, Chart, ReleaseFacts, RenderOptions, Values};
use serde_json::{Map, Value, json};

/// Endings of keys and of environment variables that hold credentials.
const CREDENTIALS: [&str; 12] = [
    "password",
    "passwd",
    "pass",
    "passphrase",
    "token",
    "secret",
    "apikey",
    "secretkey",
    "accesskey",
    "privatekey",
    "licensekey",
    "credentials",
];

/// The keys that lead to a value. A list is one value, because layers replace lists.
type Path = Vec<String>;

/// Renders a chart with altered values.
pub(super) struct Probe<'a> {
    pub chart: &'a Chart,
    pub release: &'a ReleaseFacts,
    pub capabilities: &'a Capabilities,
    /// The layers below the values.
    pub base: &'a Map<String, Value>,
}

/// Values in two layers that merge to the original.
pub(super) struct Split {
    pub open: Map<String, Value>,
    pub secret: Map<String, Value>,
    /// The dotted paths of the secret ones.
    pub paths: Vec<String>,
}

impl Probe<'_> {
    /// Values that `marked` also has are secret in any case.
    pub(super) fn split(&self, values: &Map<String, Value>, marked: &Map<String, Value>) -> Split {
        let all = leaves(values);
        let marked: Vec<_> = leaves(marked).into_iter().map(|(path, _)| path).collect();
        let (mut secret, unknown): (Vec<_>, Vec<_>) = all
            .iter()
            .filter(|(_, value)| altered(value) != **value)
            .partition(|(path, value)| {
                marked.contains(path)
                    || is_credential(path.last().map_or("", String::as_str), value)
            });
        let baseline = self.secrets(values, &[]);
        let mut groups = vec![&unknown[..]];
        while let Some(group) = groups.pop() {
            let changed = baseline.as_ref().and_then(|_| self.secrets(values, group));
            match group {
                _ if changed.is_some() && changed == baseline => {}
                [] => {}
                // Where the chart refuses another value, the value itself is looked for.
                [one]
                    if changed.is_none()
                        && baseline.as_ref().is_some_and(|data| !occurs(one.1, data)) => {}
                [one] => secret.push(one),
                _ => groups.extend(<[_; 2]>::from(group.split_at(group.len() / 2))),
            }
        }
        let mut split = Split {
            open: Map::new(),
            secret: Map::new(),
            paths: Vec::new(),
        };
        let texts: Vec<_> = secret
            .iter()
            .filter(|(path, value)| is_credential(path.last().map_or("", String::as_str), value))
            .filter_map(|(_, value)| value.as_str().filter(|text| text.len() >= 8))
            .collect();
        for (path, value) in &all {
            let repeats = texts.iter().any(|text| value.to_string().contains(text));
            if repeats || secret.iter().any(|(found, _)| found == path) {
                split.paths.push(path.join("."));
                put(&mut split.secret, path, (*value).clone());
            } else {
                put(&mut split.open, path, (*value).clone());
            }
        }
        split
    }

    /// The decoded data of the rendered Secrets, including those of hooks.
    fn secrets(
        &self,
        values: &Map<String, Value>,
        changed: &[&(Path, &Value)],
    ) -> Option<Vec<String>> {
        let mut merged = self.base.clone();
        kubepkg_yaml::merge(&mut merged, values.clone());
        for (path, value) in changed {
            put(&mut merged, path, altered(value));
        }
        let options = RenderOptions {
            lint: true,
            skip_schema: true,
            seed: Some([0; 32]),
            now: Some((0, 0)),
            ..RenderOptions::default()
        };
        let rendered = kubepkg_helm::render(
            self.chart,
            &Values::from(merged),
            self.release,
            self.capabilities,
            &options,
        )
        .ok()?;
        let hooks = rendered
            .hooks
            .iter()
            .filter_map(|hook| kubepkg_yaml::load(hook.manifest.as_bytes()).ok());
        let objects: Vec<_> = rendered
            .objects
            .into_iter()
            .map(|object| object.value)
            .chain(hooks)
            .collect();
        let objects = objects.iter().flat_map(|it| {
            it["items"]
                .as_array()
                .map_or(std::slice::from_ref(it), Vec::as_slice)
        });
        let mut data = Vec::new();
        for secret in objects.filter(|object| object["kind"] == "Secret") {
            let entries = |key: &str| secret[key].as_object().into_iter().flat_map(Map::values);
            let decoded = entries("data")
                .filter_map(|it| kubepkg_yaml::decode_base64(it.as_str()?.as_bytes()).ok());
            data.extend(decoded.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()));
            data.extend(
                entries("data")
                    .chain(entries("stringData"))
                    .map(super::declared::scalar),
            );
        }
        data.sort();
        Some(data)
    }
}

fn leaves(values: &Map<String, Value>) -> Vec<(Path, &Value)> {
    let found = values.iter().flat_map(|(key, value)| {
        let mut below = match value {
            Value::Object(inner) if !inner.is_empty() => leaves(inner),
            _ => vec![(Path::new(), value)],
        };
        for (path, _) in &mut below {
            path.insert(0, key.clone());
        }
        below
    });
    found.collect()
}

fn put(into: &mut Map<String, Value>, path: &[String], value: Value) {
    if let Value::Object(nested) = path
        .iter()
        .rev()
        .fold(value, |inner, key| json!({ key: inner }))
    {
        kubepkg_yaml::merge(into, nested);
    }
}

/// Another value of the same shape. Booleans and empty values stay: they hide nothing.
fn altered(value: &Value) -> Value {
    match value {
        // At the front, so that it survives truncation; four characters keep base64 valid.
        Value::String(text) if !text.is_empty() => format!("abcd{text}").into(),
        Value::Number(number) => json!(number.as_i64().map_or(1, |it| it.wrapping_add(1))),
        Value::Array(list) => list.iter().map(altered).collect(),
        Value::Object(map) => map
            .iter()
            .map(|(key, it)| (key.clone(), altered(it)))
            .collect(),
        other => other.clone(),
    }
}

fn occurs(value: &Value, data: &[String]) -> bool {
    match value {
        Value::Array(list) => list.iter().any(|it| occurs(it, data)),
        Value::Object(map) => map.values().any(|it| occurs(it, data)),
        Value::Null | Value::Bool(_) => false,
        _ => {
            let text = super::declared::scalar(value);
            !text.is_empty() && data.iter().any(|it| it.contains(&text))
        }
    }
}

fn is_credential(key: &str, value: &Value) -> bool {
    let key = key.to_lowercase().replace(['_', '-'], "");
    let is_named = !key.contains("existing")
        && !key.contains("pullsecret")
        && CREDENTIALS.iter().any(|end| key.ends_with(end));
    match value {
        Value::String(text) => {
            let mut authorities = text
                .split("://")
                .skip(1)
                .filter_map(|rest| rest.split(['/', ' ', '\n']).next());
            let mut assignments = text
                .split_whitespace()
                .filter_map(|word| word.split_once('='));
            !text.is_empty() && is_named
                || text.contains("PRIVATE KEY-----")
                || authorities.any(|it| {
                    it.split_once('@')
                        .is_some_and(|(user, _)| user.contains(':'))
                })
                || assignments
                    .any(|(name, rest)| !rest.is_empty() && is_credential(name, &json!(0)))
        }
        Value::Number(_) => is_named,
        Value::Array(list) => list.iter().any(|it| is_credential(&key, it)),
        Value::Object(map) => {
            value["kind"] == "Secret"
                || is_credential(value["name"].as_str().unwrap_or_default(), &value["value"])
                || map.iter().any(|(key, it)| is_credential(key, it))
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use kubepkg_helm::ChartLimits;

    use super::*;

    #[test]
    fn values_that_reach_a_secret_or_look_like_credentials_are_secret() {
        let template = "apiVersion: v1\nkind: Secret\nmetadata: {name: {{ .Values.name }}}\n\
            {{ if ne .Values.mode \"on\" }}: [{{ end }}\n\
            stringData: {a: {{ sha256sum .Values.db.login }}, b: '{{ .Values.pin }} {{ join \"\" .Values.list }}'}";
        let files = [
            ("Chart.yaml", "apiVersion: v2\nname: a\nversion: 1.0.0"),
            ("templates/a.yaml", template),
        ];
        let probe = Probe {
            chart: &Chart::from_files(files, &ChartLimits::default()).unwrap(),
            release: &ReleaseFacts::install("a", "a"),
            capabilities: &Capabilities::default(),
            base: &Map::new(),
        };
        let values = json!({"name": "app", "mode": "on", "db": {"login": "x", "port": 1, "existingSecret": "s"}, "pin": 1234,
            "list": ["k"], "env": [{"name": "API_TOKEN", "value": "t"}], "url": "pg://u:p@h/d", "gone": null, "e": {}});
        let mut split = probe.split(values.as_object().unwrap(), &Map::new());
        split.paths.sort();
        assert_eq!(split.paths, ["db.login", "env", "list", "pin", "url"]);
        kubepkg_yaml::merge(&mut split.secret, split.open);
        assert_eq!(Value::from(split.secret), values);
    }
}
