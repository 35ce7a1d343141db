//! Checking what a package declares against what its charts install, and whether they would install.

mod installable;
mod objects;
mod render;
mod values;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use kubepkg_api::{chain, keys};
use serde::Serialize;

use crate::build::unpinned_images;
use crate::builder::Builder;
use crate::contents::{Contents, default_values};
use crate::error::{BuildError, Diagnostic, Location};
use crate::image::{self, Image};
use crate::package::{BuiltChart, BuiltPackage};
use crate::recipe::{FILE_NAME, IMAGES, Recipe};

/// The findings for one recipe.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Validation {
    /// The recipe directory.
    pub recipe: PathBuf,
    /// What must be fixed. The recipe is valid if there are none.
    pub errors: Vec<Diagnostic>,
    /// What should be reviewed.
    pub warnings: Vec<Diagnostic>,
    /// Advice that never makes a recipe invalid.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<Diagnostic>,
}

/// How serious a finding is.
#[derive(Clone, Copy, PartialEq)]
enum Level {
    /// No values and no cluster can make the package install.
    Fatal,
    Error,
    Warning,
    Note,
}

/// Collects the findings about one chart.
struct Findings<'a> {
    recipe: &'a Recipe,
    chart: &'a BuiltChart,
    all: &'a mut Vec<(Level, Diagnostic)>,
}

impl<'a> Findings<'a> {
    fn new(
        recipe: &'a Recipe,
        chart: &'a BuiltChart,
        all: &'a mut Vec<(Level, Diagnostic)>,
    ) -> Self {
        Self { recipe, chart, all }
    }

    /// `field` is a JSON pointer below the chart in the recipe.
    fn add(&mut self, level: Level, field: &str, message: impl std::fmt::Display) {
        let at = self
            .recipe
            .at(&format!("/spec/charts/{}{field}", self.chart.name));
        let finding = (level, at.diagnostic(message));
        if !self.all.contains(&finding) {
            self.all.push(finding);
        }
    }
}

impl BuiltPackage {
    /// Checks the package before it is published, as [`Builder::validate`] does. Only what can never install is an
    /// error here; the other errors are warnings.
    pub fn check(&self, recipe: &Recipe) -> Validation {
        let mut found = Validation::of(&recipe.dir);
        found.check_declarations(recipe);
        let fatal = found.check_package(recipe, self);
        let others = std::mem::replace(&mut found.errors, fatal);
        found.warnings.splice(..0, others);
        found
    }
}

impl Builder {
    /// Builds the recipe in `dir`, renders its charts with their defaults and checks the package against the result.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn check() -> Result<(), kubepkg_build::BuildError> {
    /// let builder = kubepkg_build::Builder::new(kubepkg_build::SourceOptions::default())?;
    /// for error in builder.validate(std::path::Path::new("recipes/web")).await.errors {
    ///     eprintln!("{error}");
    /// }
    /// # Ok(())
    /// # }
    /// ```
    pub async fn validate(&self, dir: &Path) -> Validation {
        let mut found = Validation::of(dir);
        match self.check(dir, &mut found).await {
            Ok(()) => {}
            Err(BuildError::Invalid(errors)) => found.errors.extend(errors),
            Err(BuildError::Failed { location, source }) => {
                found.errors.push(location.diagnostic(chain(&*source)));
            }
            Err(error) => {
                let file = Location {
                    file: dir.join(FILE_NAME),
                    line: 1,
                    field: String::new(),
                };
                found.errors.push(file.diagnostic(chain(&error)));
            }
        }
        found
    }

    async fn check(&self, dir: &Path, found: &mut Validation) -> Result<(), BuildError> {
        let recipe = &Recipe::load(dir)?;
        found.errors = unpinned_images(recipe);
        let pinned = found.errors.is_empty();
        found.check_declarations(recipe);
        let (mut built, unmatched) = self.build_unchecked(recipe).await?;
        found.errors.extend(unmatched);
        found.warnings.append(&mut built.warnings);
        let fatal = found.check_package(recipe, &built);
        found.errors.extend(fatal);
        if pinned {
            found.warnings.extend(self.verify(recipe).await?);
        }
        Ok(())
    }

    /// The complete `package.images`, pinned: the listed images, then those that the charts run and the list lacks.
    ///
    /// # Errors
    /// The recipe does not build, a chart does not render with its defaults, or an image cannot be resolved.
    pub async fn images(&self, recipe: &Recipe) -> Result<Vec<String>, BuildError> {
        let listed: BTreeSet<_> = recipe.images().collect::<Result<_, _>>()?;
        let (built, unmatched) = self.build_unchecked(recipe).await?;
        BuildError::from_diagnostics(unmatched)?;
        let mut missing = BTreeSet::new();
        for (chart, contents) in built.charts.iter().zip(built.contents(recipe)?) {
            if let Some(error) = contents.render_error {
                return Err(chart.location(recipe).error(error));
            }
            missing.extend(
                contents
                    .images
                    .into_keys()
                    .filter(|used| !listed.iter().any(|image| image.covers(used))),
            );
        }
        let pinned = self
            .pin_all(listed.into_iter().chain(missing).collect())
            .await;
        let pinned = pinned.map_err(|error| recipe.at(IMAGES).error(error))?;
        let mut seen = BTreeSet::new();
        Ok(pinned
            .iter()
            .filter(|image| seen.insert(*image))
            .map(ToString::to_string)
            .collect())
    }
}

impl Validation {
    fn of(dir: &Path) -> Self {
        Self {
            recipe: dir.to_owned(),
            errors: Vec::new(),
            warnings: Vec::new(),
            notes: Vec::new(),
        }
    }

    /// Adds the findings about the charts, except for the fatal ones, which it returns.
    fn check_package(&mut self, recipe: &Recipe, built: &BuiltPackage) -> Vec<Diagnostic> {
        let findings = installable::check(recipe, built);
        let of = |wanted| {
            findings
                .iter()
                .filter(move |(level, _)| *level == wanted)
                .map(|(_, it)| it.clone())
        };
        let fatal: Vec<_> = of(Level::Fatal).collect();
        let mut all = Vec::new();
        for chart in &built.charts {
            let at = || chart.location(recipe);
            let contents = Contents::of(&chart.chart, &chart.origins).unwrap_or_else(|error| {
                self.errors.push(at().diagnostic(chain(&*error)));
                Contents::default()
            });
            if let Some(error) = contents.render_error.as_ref().filter(|_| fatal.is_empty()) {
                self.warnings.push(at().diagnostic(format!(
                    "{error}; its images and templated CRDs were not checked"
                )));
            }
            all.push(contents);
        }
        self.check_crds(recipe, &all);
        for (chart, contents) in built.charts.iter().zip(&all) {
            self.check_chart(recipe, chart, contents);
            self.check_images(recipe, chart, contents);
        }
        self.errors.extend(of(Level::Error));
        self.warnings.extend(of(Level::Warning));
        self.notes.extend(of(Level::Note));
        fatal
    }

    fn check_declarations(&mut self, recipe: &Recipe) {
        let description = recipe
            .metadata
            .annotations
            .as_ref()
            .and_then(|all| all.get(keys::DESCRIPTION));
        if description.is_none_or(|text| text.is_empty() || text.starts_with("TODO")) {
            self.warnings.push(
                recipe
                    .at("/metadata/annotations")
                    .diagnostic(format!("no description; set {}", keys::DESCRIPTION)),
            );
        }
        if !recipe.spec.charts.is_empty() && recipe.spec.package.rollback.is_none() {
            self.warnings.push(
                recipe
                    .at("/spec/package/rollback")
                    .diagnostic("not declared, so failed upgrades are not rolled back"),
            );
        }
    }

    fn check_crds(&mut self, recipe: &Recipe, charts: &[Contents]) {
        let declared = &recipe.spec.package.crds;
        for (crd, origin) in charts.iter().flat_map(|chart| &chart.crds) {
            if !declared.contains(crd) {
                self.errors.push(
                    recipe
                        .at("/spec/package/crds")
                        .diagnostic(format!("CRD {crd} is not declared, but {origin} ships it")),
                );
            }
        }
        for (index, crd) in declared.iter().enumerate() {
            if !charts
                .iter()
                .any(|chart| chart.render_error.is_some() || chart.crds.contains_key(crd))
            {
                self.warnings.push(
                    recipe
                        .at(&format!("/spec/package/crds/{index}"))
                        .diagnostic(format!("no chart ships CRD {crd}")),
                );
            }
        }
    }

    fn check_chart(&mut self, recipe: &Recipe, chart: &BuiltChart, contents: &Contents) {
        let at = || chart.location(recipe);
        // The values of a template may be left to the user.
        let findings = if chart.upstream.is_some() {
            &mut self.warnings
        } else {
            &mut self.errors
        };
        findings.extend(
            contents
                .invalid_images
                .iter()
                .map(|error| at().diagnostic(error)),
        );
        for component in recipe
            .components()
            .filter(|component| component.path == chart.name())
        {
            if contents.has_crds_dir
                && component
                    .install
                    .as_ref()
                    .is_some_and(|install| install.upgrade_crds.is_none())
            {
                self.warnings.push(at().diagnostic(format!(
                    "has a crds/ directory, but component {} does not set install.upgradeCRDs",
                    component.name
                )));
            }
        }
    }

    fn check_images(&mut self, recipe: &Recipe, chart: &BuiltChart, contents: &Contents) {
        let listed: Vec<_> = recipe.images().flatten().collect();
        // Listing images is optional, but a list must be complete.
        let findings = if listed.is_empty() {
            &mut self.warnings
        } else {
            &mut self.errors
        };
        for (used, origin) in &contents.images {
            if !listed.iter().any(|image| image.covers(used)) {
                findings.push(
                    recipe
                        .at(IMAGES)
                        .diagnostic(format!("image {used} is not pinned, but {origin} runs it")),
                );
            }
        }
        let known = |name: &str| {
            listed.iter().chain(contents.images.keys()).any(|image| {
                image.repository.ends_with(
                    name.trim_start_matches("docker.io")
                        .trim_start_matches("/library"),
                )
            })
        };
        let optional: BTreeSet<_> = image::in_values(&default_values(&chart.chart))
            .iter()
            .filter_map(|value| Some(Image::parse(&value.text).ok()?.repository))
            .filter(|repository| !known(repository))
            .collect();
        if !listed.is_empty() && !optional.is_empty() {
            let names = Vec::from_iter(optional).join(", ");
            self.warnings.push(recipe.at(IMAGES).diagnostic(format!(
                "the values of chart {} name unlisted images that other settings may run: {names}",
                chart.name()
            )));
        }
    }
}
