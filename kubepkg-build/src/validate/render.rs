//! Whether a chart renders, and whether it renders what its upstream does.

use std::collections::{BTreeMap, BTreeSet};

use kubepkg_helm::{
    Capabilities, Chart, ReleaseFacts, RenderError, RenderOptions, Rendered, Values,
};
use serde_json::Value;

use super::{Findings, Level};
use crate::defaults;
use crate::package::BuiltChart;
use crate::recipe::Recipe;

/// How many differences a note names.
const MAX_NAMED: usize = 3;

/// Renders charts repeatably for one release, and past missing required values.
pub(super) struct Renderer(pub ReleaseFacts);

impl Renderer {
    fn options(lint: bool) -> RenderOptions<'static> {
        RenderOptions {
            lint,
            skip_schema: true,
            seed: Some([0; 32]),
            now: Some((0, 0)),
            ..RenderOptions::default()
        }
    }

    /// A copy that renders for any Kubernetes version.
    fn portable(chart: &Chart) -> Chart {
        let mut chart = chart.clone();
        chart.metadata.kube_version.clear();
        chart
    }

    pub(super) fn render(&self, chart: &Chart, values: &Values) -> Option<Rendered> {
        let (chart, cluster) = (Self::portable(chart), Capabilities::default());
        kubepkg_helm::render(&chart, values, &self.0, &cluster, &Self::options(true)).ok()
    }

    /// Reports the errors that no values can avoid.
    pub(super) fn check_templates(&self, built: &BuiltChart, found: &mut Findings<'_>) {
        let (chart, cluster) = (Self::portable(&built.chart), Capabilities::default());
        let (values, options) = (Values::default(), Self::options(false));
        let mut errors = kubepkg_helm::render_errors(&chart, &values, &self.0, &cluster, &options);
        errors.retain(|error| match error {
            RenderError::Parse { .. }
            | RenderError::ApiVersion { .. }
            | RenderError::UnstableApiVersion
            | RenderError::NotInstallable { .. }
            | RenderError::ReleaseName { .. } => true,
            RenderError::Execute { message, .. } => message.contains("no template \""),
            RenderError::Manifest(error) => built.static_templates().any(|path| path == error.path),
            _ => false,
        });
        for error in errors {
            found.add(Level::Fatal, "", error);
        }
    }

    /// Compares the package with the upstream chart, rendered with the recipe's values.
    pub(super) fn compare(
        &self,
        recipe: &Recipe,
        built: &BuiltChart,
        rendered: &Rendered,
        found: &mut Findings<'_>,
    ) {
        let (Some(upstream), Some(spec)) = (&built.upstream, recipe.spec.charts.get(&built.name))
        else {
            return;
        };
        let (mut other, none) = (built.chart.clone(), Values::default());
        other.metadata.name.clone_from(&upstream.metadata.name);
        other
            .metadata
            .version
            .clone_from(&upstream.metadata.version);
        // What an overlay or a step changes is intended.
        let expected = if spec.overlay.is_none() && spec.steps.is_empty() {
            self.render(upstream, &Values::from(spec.values.clone()))
        } else {
            self.render(&other, &none)
        };
        let changed = expected.and_then(|expected| describe(&expected, rendered, |_| true));
        if recipe.format() >= 2 {
            if let Some(changed) = changed {
                found.add(
                    Level::Note,
                    "",
                    format!("renders differently from upstream: {changed}"),
                );
            }
            other.metadata.version = recipe.chart_version();
            let is_relevant = |path: &str| !path.contains("metadata.labels.");
            let elsewhere = self.render(&other, &none);
            if let Some(changed) = elsewhere.and_then(|it| describe(rendered, &it, is_relevant)) {
                let version = other.metadata.version;
                found.add(Level::Note, "", format!(
                    "with Helm, Flux, Argo CD or werf, .Chart.Version is {version}, which changes {changed}; set these through values to use those tools"
                ));
            }
        } else if let Some(changed) = changed {
            let mut nulls = defaults::nulls(&spec.values);
            nulls.retain(|key, _| {
                let mut subcharts = upstream.dependencies.iter();
                subcharts.any(|sub| defaults::keys_of(upstream, sub.name()).contains(&&**key))
            });
            let nulls = nulls.into();
            let lost = leaves(&nulls).into_keys();
            let lost: String = lost
                .flat_map(|key| ["; null does not remove ".into(), key])
                .collect();
            found.add(Level::Note, "", format!(
                "renders differently from upstream: {changed}{lost}; set spec.format: 2 and increase spec.build, but first check the diff of installed packages"
            ));
        }
    }
}

/// Scalars by dotted path.
fn leaves(value: &Value) -> BTreeMap<String, &Value> {
    let (mut found, mut pending) = (BTreeMap::new(), vec![(String::new(), value)]);
    while let Some((path, value)) = pending.pop() {
        let dot = if path.is_empty() { "" } else { "." };
        match value {
            Value::Object(map) => {
                pending.extend(
                    map.iter()
                        .map(|(key, item)| (format!("{path}{dot}{key}"), item)),
                );
            }
            Value::Array(list) => {
                pending.extend(
                    (0..)
                        .zip(list)
                        .map(|(at, item)| (format!("{path}[{at}]"), item)),
                );
            }
            _ => drop(found.insert(path, value)),
        }
    }
    found
}

/// The objects and fields that differ, labels last. It names no values, which may be secret.
fn describe(one: &Rendered, other: &Rendered, counts: impl Fn(&str) -> bool) -> Option<String> {
    let objects = |rendered: &Rendered| -> BTreeMap<_, _> {
        let objects = crate::contents::rendered_objects(rendered).unwrap_or_default();
        let name = |value: &Value| value["kind"].as_str().unwrap_or_default().to_owned();
        objects
            .into_iter()
            .map(|object| {
                (
                    format!("{} {}", name(&object.value), object.name()),
                    object.value,
                )
            })
            .collect()
    };
    let (one, other) = (objects(one), objects(other));
    let mut changes = BTreeSet::new();
    for name in one.keys().chain(other.keys()) {
        let (Some(one), Some(other)) = (one.get(name), other.get(name)) else {
            changes.insert((false, name.clone()));
            continue;
        };
        let (one, other) = (leaves(one), leaves(other));
        let paths = one.keys().chain(other.keys());
        let paths = paths.filter(|path| one.get(*path) != other.get(*path) && counts(path));
        changes.extend(paths.map(|path| (path.contains("labels."), format!("{path} of {name}"))));
    }
    let mut named: Vec<_> = changes
        .iter()
        .take(MAX_NAMED)
        .map(|(_, it)| it.clone())
        .collect();
    named
        .extend((changes.len() > MAX_NAMED).then(|| format!("{} more", changes.len() - MAX_NAMED)));
    (!named.is_empty()).then(|| named.join(", "))
}
