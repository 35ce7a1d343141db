//! What a chart installs with its default values: CRDs and images.

use std::collections::BTreeMap;

use kubepkg_helm::{
    Capabilities, Chart, ChartLimits, ReleaseFacts, RenderError, RenderOptions, Rendered, Values,
};

use crate::error::{BuildError, Cause};
use crate::image::{self, Image};
use crate::manifest::{self, Object};

/// CRDs and images, each with the file and line that it comes from.
#[derive(Debug, Default)]
pub(crate) struct Contents {
    pub crds: BTreeMap<String, String>,
    pub images: BTreeMap<Image, String>,
    /// Image fields that are no valid references, as when values are left to the user.
    pub invalid_images: Vec<String>,
    pub has_crds_dir: bool,
    /// Why the templates did not render. Only `crds/` was read then.
    pub render_error: Option<String>,
}

impl Contents {
    /// `origins` has the upstream positions of wrapped objects.
    pub(crate) fn of(chart: &Chart, origins: &BTreeMap<String, String>) -> Result<Self, Cause> {
        let mut contents = Self::default();
        let (crd_files, mut objects) = match render(chart) {
            Ok(rendered) => (rendered.crds.clone(), rendered_objects(&rendered)?),
            Err(error) => {
                contents.render_error = Some(format!(
                    "the chart does not render with its default values: {}",
                    kubepkg_api::chain(&error)
                ));
                (chart.crds(), Vec::new())
            }
        };
        contents.has_crds_dir = !crd_files.is_empty();
        for file in crd_files {
            objects.extend(manifest::parse(&file.path, &file.data)?);
        }
        contents.add(&objects, origins);
        Ok(contents)
    }

    pub(crate) fn add(&mut self, objects: &[Object], origins: &BTreeMap<String, String>) {
        for object in objects {
            let origin = origins.get(&object.id()).unwrap_or(&object.origin);
            if object.is_crd() {
                self.crds.insert(object.name().to_owned(), origin.clone());
            }
            for (_, text) in image::in_object(&object.value) {
                match Image::parse(&text) {
                    Ok(image) => drop(self.images.entry(image).or_insert_with(|| origin.clone())),
                    Err(error) => self.invalid_images.push(format!("{origin}: {error}")),
                }
            }
        }
    }
}

fn render(chart: &Chart) -> Result<Rendered, RenderError> {
    let release = ReleaseFacts::install("validate", "validate");
    kubepkg_helm::render(
        chart,
        &Values::default(),
        &release,
        &Capabilities::default(),
        &RenderOptions::default(),
    )
}

pub(crate) fn rendered_objects(rendered: &Rendered) -> Result<Vec<Object>, Cause> {
    let hooks = rendered
        .hook_places
        .iter()
        .zip(rendered.hooks.iter().map(|hook| &hook.manifest));
    let mut objects = Vec::new();
    for (place, text) in rendered
        .objects
        .iter()
        .map(|object| (&object.place, &object.text))
        .chain(hooks)
    {
        let origin = place.to_string();
        let parsed = manifest::parse(&place.template, text.as_bytes())?;
        objects.extend(parsed.into_iter().map(|object| Object {
            origin: origin.clone(),
            ..object
        }));
    }
    Ok(objects)
}

/// The default values of a chart with those of all its subcharts, enabled or not, under their names or aliases.
pub(crate) fn default_values(chart: &Chart) -> serde_json::Value {
    let mut values = serde_json::Map::new();
    for subchart in &chart.dependencies {
        let listed = chart
            .metadata
            .dependencies
            .iter()
            .flatten()
            .find(|listed| listed.name == subchart.name());
        let alias = listed
            .map(|listed| listed.alias.as_str())
            .filter(|alias| !alias.is_empty());
        values.insert(
            alias.unwrap_or(subchart.name()).to_owned(),
            default_values(subchart),
        );
    }
    kubepkg_yaml::merge(&mut values, chart.default_values().as_map().clone());
    values.into()
}

/// The fully qualified images that a chart archive runs with its default values, sorted.
///
/// # Errors
/// The archive is not a chart, or the chart does not render with its defaults.
pub fn chart_images(archive: &[u8]) -> Result<Vec<String>, BuildError> {
    let chart = Chart::load_archive(archive, &ChartLimits::default())
        .map_err(|error| BuildError::input("invalid chart", error))?;
    let chart = crate::assemble::as_rendered(chart);
    let mut contents = Contents::of(&chart, &BTreeMap::new())
        .map_err(|error| BuildError::input(chart.name(), error))?;
    match contents.render_error.or(contents.invalid_images.pop()) {
        Some(error) => Err(BuildError::input(chart.name(), error)),
        None => Ok(contents.images.keys().map(ToString::to_string).collect()),
    }
}
