//! Moving a recipe to another upstream version: new pins for sources and images, and a report of what changed.

mod latest;
mod tags;

use std::collections::{BTreeMap, BTreeSet};

use kubepkg_api::{ChartRef, Version};
use kubepkg_helm::{Chart, ChartLimits};
use serde::Serialize;

use crate::builder::Builder;
use crate::contents::Contents;
use crate::disk::MAX_SOURCE_BYTES;
use crate::error::{BuildError, Cause, Diagnostic, Location};
use crate::image::Image;
use crate::pointer::child;
use crate::recipe::document::Document;
use crate::recipe::format::Source;
use crate::recipe::{IMAGES, Recipe};
use crate::version;

const CRDS: &str = "/spec/package/crds";
/// How many versions of a chart are downloaded in search of an `appVersion`.
const MAX_CHARTS_SEARCHED: usize = 50;

/// Choices for [`Builder::update`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct UpdateOptions {
    /// Chart versions by source name, for charts whose version does not follow from the package's.
    pub chart_versions: BTreeMap<String, String>,
    /// Leave `package.images` as it is, and contact no image registry.
    pub skip_images: bool,
}

/// An updated recipe, and what its maintainer should review.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Update {
    /// The new recipe. Write it with [`Recipe::save`].
    #[serde(skip)]
    pub recipe: Recipe,
    /// The sources that have a new pin.
    pub sources: Vec<String>,
    /// The charts that moved, each as `NAME OLD -> NEW`.
    pub charts: Vec<String>,
    /// Entries added to `package.images`.
    pub images_added: Vec<String>,
    /// Entries removed from `package.images`.
    pub images_removed: Vec<String>,
    /// CRDs that were added to `package.crds`.
    pub crds_added: Vec<String>,
    /// CRDs that were removed from `package.crds`, because the charts no longer ship them.
    pub crds_removed: Vec<String>,
    /// Patches and excludes that no longer match. The recipe does not build until they are fixed.
    pub unmatched: Vec<Diagnostic>,
    /// Other fields to review.
    pub warnings: Vec<Diagnostic>,
}

/// New strings by JSON pointer below a source.
type Pins = Vec<(String, String)>;

impl Builder {
    /// Moves a recipe to the upstream version `to`, keeping its comments and layout. Writes nothing.
    ///
    /// # Errors
    /// The version is invalid, no source follows it, or a new source or image cannot be fetched.
    pub async fn update(
        &self,
        old: &Recipe,
        to: &str,
        options: &UpdateOptions,
    ) -> Result<Update, BuildError> {
        Version::parse_published(to)
            .map_err(|_| BuildError::input(to, "not an exact semantic version such as 1.2.3"))?;
        let to = to.trim_start_matches('v');
        let mut document = old.document.clone();
        document.set("/spec/version", old.spec.version.replace(old.version(), to))?;
        if old.spec.build > 1 && to != old.version() {
            document.set("/spec/build", 1)?;
        }
        let sources = self.repin_sources(old, to, options, &mut document).await?;
        let moved = Recipe::parse(&old.dir, &document.text)?;
        let (after, unmatched) = self.survey(&moved).await?;
        // The old sources may be gone. The recipe's own lists then stand in for them.
        let before = self.survey(old).await.ok().map(|(contents, _)| contents);
        let rendered = after.render_error.is_none();
        if !options.skip_images && !old.spec.package.images.is_empty() {
            self.repin_images(
                old,
                to,
                before.as_ref().filter(|_| rendered),
                &after,
                &mut document,
            )
            .await?;
        }
        let declared = &old.spec.package;
        let dropped = |crd: &&String| {
            rendered
                && !after.crds.contains_key(*crd)
                && before
                    .as_ref()
                    .is_none_or(|before| before.crds.contains_key(*crd))
        };
        let crds_added = missing_from(&declared.crds, after.crds.keys());
        for crd in &crds_added {
            document.append(CRDS, "/spec/package/variants", crd)?;
        }
        for (index, crd) in declared.crds.iter().enumerate().rev() {
            if dropped(&crd) {
                document.remove(CRDS, index)?;
            }
        }
        if to == old.version() && document.text != old.text() {
            document.set("/spec/build", old.spec.build.saturating_add(1))?;
        }
        let recipe = Recipe::parse(&old.dir, &document.text)?;
        let (images, charts) = (&recipe.spec.package.images, moved_charts(old, &recipe));
        let mut warnings = leftovers(&recipe, old.version());
        if to == old.version() {
            warnings.extend(charts.iter().map(|chart| {
                recipe.at("/spec/build").diagnostic(format!(
                    "chart {chart} is only a new build of {to}; clusters take it unasked, even if they pin the version"
                ))
            }));
        }
        warnings.extend(replaced_upstream(old, &recipe, &sources));
        warnings.extend(
            after
                .render_error
                .iter()
                .map(|error| recipe.at("/spec/charts").diagnostic(error)),
        );
        Ok(Update {
            sources,
            charts,
            images_added: missing_from(&declared.images, images.iter()),
            images_removed: missing_from(images, declared.images.iter()),
            crds_added,
            crds_removed: declared.crds.iter().filter(dropped).cloned().collect(),
            unmatched: unmatched
                .into_iter()
                .map(|found| relocate(found, &moved, &recipe))
                .collect(),
            warnings,
            recipe,
        })
    }

    /// The contents of all charts together, and the selectors that match nothing.
    async fn survey(&self, recipe: &Recipe) -> Result<(Contents, Vec<Diagnostic>), BuildError> {
        let (built, unmatched) = self.build_unchecked(recipe).await?;
        let mut all = Contents::default();
        for chart in built.contents(recipe)? {
            all.crds.extend(chart.crds);
            all.images.extend(chart.images);
            all.render_error = all.render_error.or(chart.render_error);
        }
        Ok((all, unmatched))
    }

    /// Returns the names of the sources that changed.
    async fn repin_sources(
        &self,
        old: &Recipe,
        to: &str,
        options: &UpdateOptions,
        document: &mut Document,
    ) -> Result<Vec<String>, BuildError> {
        let sources = &old.spec.sources;
        if let Some(name) = options
            .chart_versions
            .keys()
            .find(|name| !matches!(sources.get(*name), Some(Source::Chart(_))))
        {
            return Err(old
                .at("/spec/sources")
                .error(format!("there is no chart source named {name:?}")));
        }
        let mut changed = Vec::new();
        for (name, source) in sources {
            let at = child("/spec/sources", name);
            let pins = Box::pin(self.repin(old, to, name, source, options))
                .await
                .map_err(|error| old.at(&at).error(error))?;
            for (field, value) in pins {
                document.set(&format!("{at}{field}"), value)?;
            }
            if document.yaml.value.pointer(&at) != old.document.yaml.value.pointer(&at) {
                changed.push(name.clone());
            }
        }
        let has_upstream = sources
            .values()
            .any(|source| matches!(source, Source::Url { .. } | Source::Chart(_)));
        if changed.is_empty() && has_upstream && to != old.version() {
            return Err(old.at("/spec/sources").error(format!("no source contains the version {}; change the sources' URLs or name a chart version", old.version())));
        }
        Ok(changed)
    }

    async fn repin(
        &self,
        old: &Recipe,
        to: &str,
        name: &str,
        source: &Source,
        options: &UpdateOptions,
    ) -> Result<Pins, Cause> {
        let replace = |text: &str| version::replace(text, old.version(), to);
        let mut pins = Pins::new();
        match source {
            Source::Url { url, path, sha256 } => {
                // A URL without the version, such as `latest`, may have new content too.
                let url = replace(&url.text).unwrap_or_else(|| url.text.clone());
                let file = self
                    .charts
                    .remote()
                    .get_file(&url, MAX_SOURCE_BYTES, None)
                    .await?;
                pins.push(("/url".to_owned(), url));
                if file.digest() != sha256 {
                    pins.push(("/sha256".to_owned(), file.digest().hex().to_owned()));
                    pins.extend(replace(path).map(|path| ("/path".to_owned(), path)));
                }
            }
            Source::Chart(chart) => {
                let version = match options
                    .chart_versions
                    .get(name)
                    .cloned()
                    .or_else(|| replace(&chart.version))
                {
                    Some(version) => version,
                    // Another chart for the same version would be a build that clusters take unasked.
                    None if to == old.version() => chart.version.clone(),
                    None if self.app_version(chart).await? == old.version() => {
                        self.chart_for(chart, to).await?
                    }
                    None => return Ok(pins),
                };
                let fetched = self.charts.fetch(&at_version(chart, &version)).await?;
                pins.extend([
                    ("/chart/version".to_owned(), version),
                    ("/chart/digest".to_owned(), fetched.digest.into()),
                ]);
            }
            Source::Plugin(used) => {
                let call = self.call(old, used, |component| old.uses(component, name))?;
                let changed = call
                    .limit(self.plugins.source(&used.plugin).repin(&call, to))
                    .await?;
                pins.extend(
                    changed
                        .into_iter()
                        .map(|(option, value)| (child("/with", &option), value)),
                );
            }
            Source::Dir(_) => {}
        }
        Ok(pins)
    }

    async fn app_version(&self, chart: &ChartRef) -> Result<String, Cause> {
        let chart = Chart::load_archive(
            &self.charts.fetch(chart).await?.bytes,
            &ChartLimits::default(),
        )?;
        Ok(chart
            .metadata
            .app_version
            .trim_start_matches('v')
            .to_owned())
    }

    /// The newest version of a chart that packages `app_version`. Prereleases are tried last.
    pub(crate) async fn chart_for(
        &self,
        chart: &ChartRef,
        app_version: &str,
    ) -> Result<String, Cause> {
        let mut versions = self.charts.versions(chart).await?;
        versions.truncate(MAX_CHARTS_SEARCHED);
        versions.sort_by_key(|version| {
            Version::parse(version).is_ok_and(|version| version.is_prerelease())
        });
        for version in versions {
            if self.app_version(&at_version(chart, &version)).await? == app_version {
                return Ok(version);
            }
        }
        Err(format!(
            "no recent version of chart {} has appVersion {app_version}; name the chart version",
            chart.name
        )
        .into())
    }

    /// Replaces each listed image with its successor in place, appends new images and removes those no longer run.
    async fn repin_images(
        &self,
        old: &Recipe,
        to: &str,
        before: Option<&Contents>,
        after: &Contents,
        document: &mut Document,
    ) -> Result<(), BuildError> {
        let listed: Vec<_> = old.images().collect::<Result<_, _>>()?;
        let runs = |contents: &Contents, image: &Image| {
            contents.images.keys().any(|used| image.covers(used))
        };
        let mut new: BTreeSet<_> = after
            .images
            .keys()
            .filter(|used| !listed.iter().any(|image| image.covers(used)))
            .cloned()
            .collect();
        let (mut positions, mut wanted, mut obsolete) = (Vec::new(), Vec::new(), Vec::new());
        for (index, image) in listed.into_iter().enumerate() {
            let successor = new
                .iter()
                .find(|used| used.repository == image.repository)
                .cloned();
            let retagged = image
                .tag
                .as_ref()
                .and_then(|tag| version::replace(tag, old.version(), to));
            wanted.push(
                if let Some(used) = after.images.keys().find(|used| image.covers(used)) {
                    Image {
                        digest: used.digest.clone(),
                        ..image
                    }
                } else if let Some(successor) = successor {
                    new.remove(&successor);
                    successor
                } else if before.is_some_and(|before| runs(before, &image)) {
                    obsolete.push(index);
                    continue;
                } else if retagged.is_some() {
                    // Listed by hand, such as an image that an operator starts.
                    Image {
                        tag: retagged,
                        digest: None,
                        ..image
                    }
                } else {
                    image
                },
            );
            positions.push(index);
        }
        wanted.extend(new);
        let pinned = self
            .pin_all(wanted)
            .await
            .map_err(|error| old.at(IMAGES).error(error))?;
        for (number, image) in pinned.iter().enumerate() {
            match positions.get(number) {
                Some(index) => document.set(&format!("{IMAGES}/{index}"), image.to_string())?,
                None => document.push(IMAGES, &image.to_string())?,
            }
        }
        obsolete
            .into_iter()
            .rev()
            .try_for_each(|index| document.remove(IMAGES, index))
    }
}

pub(crate) fn at_version(chart: &ChartRef, version: &str) -> ChartRef {
    ChartRef {
        version: version.to_owned(),
        digest: String::new(),
        ..chart.clone()
    }
}

fn missing_from<'a>(list: &[String], items: impl Iterator<Item = &'a String>) -> Vec<String> {
    items.filter(|item| !list.contains(item)).cloned().collect()
}

fn moved_charts(old: &Recipe, new: &Recipe) -> Vec<String> {
    let pairs = old.upstream_charts().zip(new.upstream_charts());
    pairs
        .filter(|((_, old), (_, new))| old.version != new.version)
        .map(|((_, old), (_, new))| format!("{} {} -> {}", new.name, old.version, new.version))
        .collect()
}

/// Corrects the line of a diagnostic below lists of images and CRDs that have grown or shrunk.
fn relocate(mut found: Diagnostic, before: &Recipe, after: &Recipe) -> Diagnostic {
    let Location { line, .. } = &mut found.location;
    let mut places = before.document.yaml.iter();
    if let Some((pointer, _)) = places
        .find(|(pointer, span)| span.value.line == *line && pointer.starts_with("/spec/charts/"))
    {
        *line = after
            .document
            .yaml
            .span(pointer)
            .map_or(*line, |span| span.value.line);
    }
    found
}

/// The sources that have a new pin although their address is the same.
fn replaced_upstream(old: &Recipe, new: &Recipe, changed: &[String]) -> Vec<Diagnostic> {
    let same_address =
        |name: &&String| match (old.spec.sources.get(*name), new.spec.sources.get(*name)) {
            (Some(Source::Url { url: old, .. }), Some(Source::Url { url: new, .. })) => {
                old.text == new.text
            }
            (Some(Source::Chart(old)), Some(Source::Chart(new))) => old.version == new.version,
            _ => false,
        };
    let message = "the same address now has other content; check that you expect this";
    changed
        .iter()
        .filter(same_address)
        .map(|name| new.at(&child("/spec/sources", name)).diagnostic(message))
        .collect()
}

/// The fields that still contain the old version.
fn leftovers(recipe: &Recipe, old: &str) -> Vec<Diagnostic> {
    let yaml = &recipe.document.yaml;
    let stale =
        |text: &str| !text.contains(recipe.version()) && version::replace(text, old, "").is_some();
    yaml.iter()
        .filter(|(pointer, _)| {
            yaml.value
                .pointer(pointer)
                .and_then(|value| value.as_str())
                .is_some_and(stale)
        })
        .map(|(pointer, _)| {
            recipe
                .at(pointer)
                .diagnostic(format!("still contains the old version {old}"))
        })
        .collect()
}
