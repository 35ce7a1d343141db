//! Checking a recipe's `values` against the chart: its schema, and the keys that it reads.

use kubepkg_helm::{Chart, Rendered, Values};
use serde_json::{Map, Value};

use super::render::Renderer;
use super::{Findings, Level};
use crate::contents::default_values;
use crate::package::BuiltChart;
use crate::pointer::child;

/// The most keys of one chart that are tested by rendering without them.
const MAX_SUSPECTS: usize = 20;

/// Reports the violations of `values.schema.json` that the recipe causes. Those of the chart's own defaults are left
/// to the user, like missing values.
pub(super) fn check_schema(built: &BuiltChart, found: &mut Findings<'_>) {
    let inherited = built.upstream.as_ref().map(violations).unwrap_or_default();
    for line in violations(&built.chart) {
        if !inherited.contains(&line) && !line.contains("missing propert") {
            found.add(
                Level::Fatal,
                "/values",
                format!("the chart's schema is violated {line}"),
            );
        }
    }
}

fn violations(chart: &Chart) -> Vec<String> {
    let (mut chart, none) = (chart.clone(), Values::default());
    let values = kubepkg_helm::process_dependencies(&mut chart, &none)
        .and_then(|_| kubepkg_helm::coalesce_values(&chart, &none));
    let message = values
        .ok()
        .and_then(|it| kubepkg_helm::validate_values(&chart, &it.values).err());
    let lines = message.iter().flat_map(|message| message.lines());
    // A heading such as "'allOf' failed" is explained by the lines below it.
    let lines = lines.filter(|line| !line.contains(" failed"));
    lines
        .filter_map(|line| Some(line.trim().strip_prefix("- ")?.to_owned()))
        .collect()
}

/// Warns of keys that the chart neither defines nor mentions, and that change nothing.
pub(super) fn check_keys(
    built: &BuiltChart,
    values: &Map<String, Value>,
    renderer: &Renderer,
    output: Option<&Rendered>,
    found: &mut Findings<'_>,
) {
    let Some(upstream) = &built.upstream else {
        return;
    };
    let (defaults, mut suspects) = (default_values(upstream), Vec::new());
    collect(values, &defaults, "", &mut suspects);
    let text = sources(&built.chart) + &comments(upstream);
    let mentions = |needle: String| {
        let ends = text.match_indices(&needle).map(|(at, _)| at + needle.len());
        ends.into_iter()
            .any(|end| !text[end..].starts_with(char::is_alphanumeric))
    };
    for (parent, key) in suspects.into_iter().take(MAX_SUSPECTS) {
        let holder = parent.rsplit('/').next().unwrap_or_default();
        let is_top = holder.is_empty() || is_subchart(upstream, holder);
        if mentions(format!("{holder}.{key}")) && !holder.is_empty()
            || is_top && (key == "global" || key == "tags" || mentions(format!("Values.{key}")))
            || is_subchart(upstream, key)
            || mentions(format!("\"{key}\""))
            || mentions(format!("#{key}:"))
        {
            continue;
        }
        let mut without = built.chart.clone();
        let mut rest = without.default_values().into_json();
        if let Some(Value::Object(map)) = rest.pointer_mut(&parent) {
            map.remove(key);
        }
        without.values = Some(Values::from_json(rest));
        let other = renderer.render(&without, &Values::default());
        if other.as_ref().map(|it| (&it.manifest, &it.hooks))
            != output.map(|it| (&it.manifest, &it.hooks))
        {
            continue;
        }
        let known = defaults.pointer(&parent).and_then(Value::as_object);
        let scored = known.into_iter().flat_map(Map::keys);
        let nearest = scored
            .map(|known| (strsim::jaro_winkler(known, key), known))
            .filter(|(score, _)| *score > 0.8)
            .max_by(|a, b| a.0.total_cmp(&b.0));
        let hint = nearest.map(|(_, known)| format!("; did you mean {known:?}?"));
        found.add(
            Level::Warning,
            &child(&format!("/values{parent}"), key),
            format!(
                "the chart does not read {key:?}{}",
                hint.unwrap_or_default()
            ),
        );
    }
}

fn is_subchart(chart: &Chart, key: &str) -> bool {
    chart.dependencies.iter().any(|subchart| {
        crate::defaults::keys_of(chart, subchart.name()).contains(&key)
            || is_subchart(subchart, key)
    })
}

/// The keys that the defaults lack, with the JSON pointer of their map. An empty default map takes any keys.
fn collect<'a>(
    values: &'a Map<String, Value>,
    defaults: &Value,
    at: &str,
    found: &mut Vec<(String, &'a str)>,
) {
    for (key, value) in values {
        match (value, defaults.get(key)) {
            (_, None) => found.push((at.to_owned(), key)),
            (Value::Object(inner), Some(default @ Value::Object(known))) if !known.is_empty() => {
                collect(inner, default, &child(at, key), found);
            }
            _ => {}
        }
    }
}

/// The templates, schemas and dependency conditions of a chart and its subcharts.
fn sources(chart: &Chart) -> String {
    let files = chart
        .templates
        .iter()
        .map(|file| &file.data)
        .chain(&chart.schema);
    let conditions = chart.metadata.dependencies.iter().flatten();
    files
        .map(|data| String::from_utf8_lossy(data).into_owned())
        .chain(conditions.map(|listed| format!(" Values.{} ", listed.condition)))
        .chain(chart.dependencies.iter().map(sources))
        .collect()
}

/// The comments of `values.yaml` without blanks. They often show optional keys.
fn comments(chart: &Chart) -> String {
    let text = String::from_utf8_lossy(chart.raw_values.as_deref().unwrap_or_default());
    let lines = text
        .lines()
        .filter(|line| line.trim_start().starts_with('#'));
    let own = lines.map(|line| line.replace(' ', "").replace(':', ": ") + "\n");
    own.chain(chart.dependencies.iter().map(comments)).collect()
}
