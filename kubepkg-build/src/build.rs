//! Building a recipe: for each chart its sources, values, overlay and steps, then the PackageSource.

use std::collections::BTreeSet;

use kubepkg_api::v1::PackageSource;
use kubepkg_api::{Kind as _, Requirement};
use kubepkg_source::tree::Tree;

use crate::assemble::{self, Assembler};
use crate::builder::Builder;
use crate::disk;
use crate::error::{BuildError, Cause, Diagnostic};
use crate::image::Image;
use crate::manifest;
use crate::package::{BuiltChart, BuiltPackage};
use crate::plugin::NoMatch;
use crate::pointer::child;
use crate::recipe::{Recipe, format};
use crate::sources::Sources;
use crate::stages::{self, Stage};

impl Builder {
    /// Fetches the sources, builds the charts and checks upstream signatures. Publishes nothing.
    ///
    /// # Errors
    /// A source does not match its pin, a selector matches nothing, an image is not pinned, a plugin or signature
    /// check fails, or the result is not a valid chart.
    pub async fn build(&self, recipe: &Recipe) -> Result<BuiltPackage, BuildError> {
        BuildError::from_diagnostics(unpinned_images(recipe))?;
        let (mut built, unmatched) = self.build_unchecked(recipe).await?;
        BuildError::from_diagnostics(unmatched)?;
        built.warnings.extend(self.verify(recipe).await?);
        Ok(built)
    }

    /// Builds without checking images or signatures. Also returns the selectors that matched nothing.
    pub(crate) async fn build_unchecked(
        &self,
        recipe: &Recipe,
    ) -> Result<(BuiltPackage, Vec<Diagnostic>), BuildError> {
        let sources = self.fetch_sources(recipe).await?;
        let mut built = BuiltPackage {
            name: recipe.name().to_owned(),
            source: self.package_source(recipe, &sources),
            released: std::sync::OnceLock::new(),
            charts: Vec::new(),
            warnings: source_warnings(recipe, &sources),
        };
        let mut unmatched = Vec::new();
        for (name, chart) in &recipe.spec.charts {
            let at = |field: &str| recipe.at(&format!("/spec/charts/{name}{field}"));
            let overlay =
                read_overlay(recipe, chart).map_err(|error| at("/overlay").error(error))?;
            let mut assembler = Assembler::new(
                chart,
                recipe.format(),
                recipe.namespace(|component| component.path == *name),
            );
            let mut matched_steps = BTreeSet::new();
            for Stage { suffix, inputs } in
                stages::of(chart, &sources).map_err(|error| at("/from").error(error))?
            {
                let full_name = format!("{name}{suffix}");
                let mut files = assembler
                    .assemble(&full_name, recipe.version(), &inputs)
                    .map_err(|error| at("").error(error))?;
                if suffix.is_empty() {
                    files
                        .graft("", &overlay)
                        .map_err(|error| at("/overlay").error(error))?;
                } else if recipe.spec.charts.contains_key(&full_name) {
                    return Err(at("").error(format!(
                        "an ordered group needs the chart name {full_name}; rename that chart"
                    )));
                } else {
                    stages::add_components(&mut built.source.spec, name, &suffix)
                        .map_err(|error| at("").error(error))?;
                }
                for (index, step) in chart.steps.iter().enumerate() {
                    let may_miss = !suffix.is_empty() || matched_steps.contains(&index);
                    match self.run_step(recipe, name, step, &mut files).await {
                        Ok(()) => drop(matched_steps.insert(index)),
                        Err(error) if may_miss && error.is::<NoMatch>() => {}
                        Err(error) => return Err(at(&format!("/steps/{index}")).error(error)),
                    }
                }
                let upstream = inputs
                    .iter()
                    .find(|(_, it)| it.get(assemble::CHART_FILE).is_some());
                built.charts.push(
                    finish(
                        recipe,
                        &full_name,
                        files,
                        upstream.map(|(_, it)| *it),
                        &assembler,
                    )
                    .map_err(|error| at("").error(error))?,
                );
            }
            unmatched.extend(
                assembler
                    .unmatched()
                    .map(|(field, message)| at(&format!("/{field}")).diagnostic(message)),
            );
            if let Some(reason) = values_unused(chart, &overlay, !assembler.origins.is_empty()) {
                built
                    .warnings
                    .push(at("/values").diagnostic(format!("has no effect: {reason}")));
            }
            built.warnings.extend(
                assembler
                    .duplicates()
                    .map(|message| at("").diagnostic(message)),
            );
        }
        built.charts.sort_by(|a, b| a.name().cmp(b.name()));
        Ok((built, unmatched))
    }

    async fn run_step(
        &self,
        recipe: &Recipe,
        chart: &str,
        step: &format::PluginUse,
        files: &mut Tree,
    ) -> Result<(), Cause> {
        let call = self.call(recipe, step, |component| component.path == chart)?;
        call.limit(self.plugins.step(&step.plugin).run(&call, files))
            .await
    }

    fn package_source(&self, recipe: &Recipe, sources: &Sources<'_>) -> PackageSource {
        let mut spec = recipe.spec.package.clone();
        spec.version.clone_from(&recipe.spec.version);
        spec.build = recipe.spec.build;
        for variant in &mut spec.variants {
            let used = sources.iter().filter(|(name, _)| {
                variant
                    .components
                    .iter()
                    .any(|component| recipe.uses(component, name))
            });
            for capability in used
                .flat_map(|(_, output)| &output.requires)
                .map(ToString::to_string)
            {
                if !spec.provides.contains(&capability)
                    && !variant
                        .requires
                        .iter()
                        .any(|listed| listed.capability == capability)
                {
                    variant.requires.push(Requirement {
                        capability,
                        ..Requirement::default()
                    });
                }
            }
        }
        let mut source = PackageSource::new(&self.group, recipe.name(), spec);
        source.metadata.labels.clone_from(&recipe.metadata.labels);
        source
            .metadata
            .annotations
            .clone_from(&recipe.metadata.annotations);
        source
    }
}

/// The entries of `package.images` that are not in the form `registry/path[:tag]@sha256:...`.
pub(crate) fn unpinned_images(recipe: &Recipe) -> Vec<Diagnostic> {
    let pinned = |text: &String| {
        Image::parse(text).is_ok_and(|image| image.digest.is_some() && image.to_string() == *text)
    };
    let images = recipe.spec.package.images.iter().enumerate();
    images
        .filter(|(_, text)| !pinned(text))
        .map(|(index, text)| {
            recipe
                .at(&format!("/spec/package/images/{index}"))
                .diagnostic(format!(
                    "image {text} is not pinned as registry/path:tag@sha256:DIGEST"
                ))
        })
        .collect()
}

fn source_warnings(recipe: &Recipe, sources: &Sources<'_>) -> Vec<Diagnostic> {
    let mut warnings = Vec::new();
    for (name, output) in sources {
        let at = || recipe.at(&child("/spec/sources", name));
        warnings.extend(
            output
                .warnings
                .iter()
                .map(|warning| at().diagnostic(warning)),
        );
        if let Some(files) = left_out(&output.files) {
            warnings.push(at().diagnostic(format!(
                "{files} will not be installed; manifests must end in .yaml or .yml"
            )));
        }
        if !recipe
            .components()
            .any(|component| recipe.uses(component, name))
        {
            warnings.push(at().diagnostic("no component uses this source"));
        }
    }
    warnings
}

/// The files of a source that look like manifests, but whose names keep them from being read as such.
fn left_out(files: &Tree) -> Option<String> {
    let is_chart = files.get(assemble::CHART_FILE).is_some();
    let skipped = files.iter().filter(|(path, content)| {
        let is_read = if is_chart {
            let is_json = std::path::Path::new(path)
                .extension()
                .is_some_and(|end| end == "json");
            !path.starts_with("crds/") || is_json || manifest::is_yaml(&path.to_lowercase())
        } else {
            manifest::is_yaml(path)
        };
        !is_read && manifest::parse(path, content).is_ok_and(|objects| !objects.is_empty())
    });
    let names: Vec<_> = skipped.map(|(path, _)| path).collect();
    (!names.is_empty()).then(|| names.join(", "))
}

fn read_overlay(recipe: &Recipe, chart: &format::Chart) -> Result<Tree, Cause> {
    let Some(overlay) = &chart.overlay else {
        return Ok(Tree::default());
    };
    Ok(Tree::read_dir(
        &disk::confine(&recipe.dir, overlay.as_ref())?,
        |_, _| false,
    )?)
}

fn values_unused(chart: &format::Chart, overlay: &Tree, wrapped: bool) -> Option<&'static str> {
    if chart.values.is_empty() {
        None
    } else if overlay.get("values.yaml").is_some() {
        Some("the overlay replaces values.yaml")
    } else {
        (wrapped && overlay.is_empty() && chart.steps.is_empty())
            .then_some("manifests are not templates; use patches")
    }
}

fn finish(
    recipe: &Recipe,
    name: &str,
    mut content: Tree,
    upstream: Option<&Tree>,
    assembler: &Assembler<'_>,
) -> Result<BuiltChart, Cause> {
    let renames = upstream.is_none() || recipe.format() < 2;
    assemble::relabel(
        &mut content,
        renames.then_some(name),
        &recipe.chart_version(),
    )?;
    let chart = assemble::load(&content)?;
    let missing = chart.missing_dependencies();
    if !missing.is_empty() {
        return Err(format!(
            "dependencies are missing from charts/: {}",
            missing.join(", ")
        )
        .into());
    }
    let mut files = Tree::default();
    files.graft(name, &content)?;
    Ok(BuiltChart {
        name: name.to_owned(),
        metadata: chart.metadata.clone(),
        chart: assemble::as_rendered(chart),
        // An overlay may complete a source that is not a valid chart by itself.
        upstream: upstream.and_then(|files| assemble::load(files).ok()),
        files,
        origins: assembler.origins.clone(),
    })
}
