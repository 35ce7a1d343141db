//! Whether a built package would install: runs the checks of templates, values and objects on each chart.

use kubepkg_api::Component;
use kubepkg_helm::{ReleaseFacts, Rendered, Values};
use kubepkg_source::tree::Tree;

use super::objects::Surroundings;
use super::render::Renderer;
use super::{Findings, Level, values};
use crate::error::Diagnostic;
use crate::manifest::{self, Object};
use crate::package::{BuiltChart, BuiltPackage};
use crate::recipe::Recipe;

/// The size of a Secret, which holds the compressed release record in base64.
const MAX_RECORD_BYTES: usize = 1 << 20;

pub(super) fn check(recipe: &Recipe, built: &BuiltPackage) -> Vec<(Level, Diagnostic)> {
    let mut all = Vec::new();
    let mut checked = Vec::new();
    for variant in &built.source.spec.variants {
        let mut releases = Vec::new();
        for component in &variant.components {
            let chart = built
                .charts
                .iter()
                .find(|chart| chart.name == component.path);
            let (Some(chart), Some(renderer)) = (chart, renderer(component)) else {
                continue;
            };
            let output = renderer.render(&chart.chart, &Values::default());
            if !checked.contains(&&chart.name) {
                checked.push(&chart.name);
                let found = &mut Findings::new(recipe, chart, &mut all);
                check_chart(recipe, chart, &renderer, output.as_ref(), found);
            }
            releases.push((chart, objects(chart, output.as_ref())));
        }
        let surroundings = Surroundings {
            recipe,
            variant,
            objects: releases.iter().flat_map(|(_, objects)| objects).collect(),
        };
        for (chart, objects) in &releases {
            surroundings.check(chart, objects, &mut Findings::new(recipe, chart, &mut all));
        }
    }
    all
}

fn renderer(component: &Component) -> Option<Renderer> {
    let namespace = &component.install.as_ref()?.namespace;
    Some(Renderer(ReleaseFacts::install(
        component.release_name()?,
        namespace,
    )))
}

fn check_chart(
    recipe: &Recipe,
    chart: &BuiltChart,
    renderer: &Renderer,
    output: Option<&Rendered>,
    found: &mut Findings<'_>,
) {
    renderer.check_templates(chart, found);
    if let Some(spec) = recipe
        .spec
        .charts
        .get(&chart.name)
        .filter(|it| !it.values.is_empty())
    {
        values::check_schema(chart, found);
        values::check_keys(chart, &spec.values, renderer, output, found);
    }
    if let Some(output) = output {
        renderer.compare(recipe, chart, output, found);
        if least_record_size(chart, output).is_some_and(|size| size > MAX_RECORD_BYTES) {
            let message = "the release record will exceed 1 MiB; exclude files, split the chart or set crdsDir";
            found.add(Level::Warning, "", message);
        }
    }
}

fn least_record_size(chart: &BuiltChart, output: &Rendered) -> Option<usize> {
    let mut parts = Tree::default();
    let files = chart.chart.templates.iter().chain(&chart.chart.files);
    let mut content: Vec<u8> = files.flat_map(|file| file.data.iter().copied()).collect();
    content.extend(output.manifest.as_bytes());
    (content.len() > MAX_RECORD_BYTES / 2).then_some(())?;
    parts.insert("record", content).ok()?;
    Some(parts.pack().ok()?.len() / 3 * 4)
}

/// The objects that can be read. Others are reported with the chart's contents.
fn objects(chart: &BuiltChart, output: Option<&Rendered>) -> Vec<Object> {
    let crds = output.map_or_else(|| chart.chart.crds(), |it| it.crds.clone());
    let crds = crds
        .iter()
        .flat_map(|file| manifest::parse(&file.path, &file.data));
    let templated = output.and_then(|it| crate::contents::rendered_objects(it).ok());
    crds.chain(templated).flatten().collect()
}
