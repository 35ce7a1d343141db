//! Finding, reading and checking `recipe.yaml`.

pub(crate) mod document;
pub(crate) mod edit;
pub(crate) mod format;
mod rules;
mod schema;

use std::path::{Path, PathBuf};

use kubepkg_api::{ChartRef, Component};
use kubepkg_source::tree::Tree;
use serde_json::Value;

use self::document::Document;
use crate::disk;
use crate::error::{BuildError, Location};
use crate::image::Image;

/// The JSON pointer of the list of images.
pub(crate) const IMAGES: &str = "/spec/package/images";
pub(crate) const FILE_NAME: &str = "recipe.yaml";

/// A recipe whose fields and cross-references have been checked.
#[derive(Clone, Debug)]
pub struct Recipe {
    pub(crate) dir: PathBuf,
    pub(crate) document: Document,
    pub(crate) metadata: format::Metadata,
    pub(crate) spec: format::Spec,
    /// The copies of local sources that belong to a new recipe.
    pub(crate) new_files: Tree,
}

impl Recipe {
    /// Reads `recipe.yaml` from a directory.
    ///
    /// # Errors
    /// The file is unreadable or not a valid recipe.
    pub fn load(dir: impl AsRef<Path>) -> Result<Self, BuildError> {
        let dir = directory_of(dir.as_ref());
        let file = dir.join(FILE_NAME);
        let text = String::from_utf8(disk::read(&file, document::MAX_BYTES)?);
        Self::parse(
            dir,
            &text.map_err(|error| BuildError::input(file.display(), error))?,
        )
    }

    /// Parses the text of a recipe whose paths are relative to `dir`. Reads no files.
    ///
    /// # Errors
    /// The text is not a valid recipe.
    ///
    /// # Examples
    /// ```
    /// let recipe = kubepkg_build::Recipe::parse(".", "
    /// apiVersion: kubepkg.dev/v1
    /// kind: Recipe
    /// metadata: {name: platform}
    /// spec:
    ///   version: 1.0.0
    ///   package: {variants: [{name: default, requires: [{package: web}]}]}
    /// ")?;
    /// assert_eq!((recipe.name(), recipe.version()), ("platform", "1.0.0"));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn parse(dir: impl AsRef<Path>, text: &str) -> Result<Self, BuildError> {
        let dir = dir.as_ref().to_owned();
        let document = Document::parse(&dir.join(FILE_NAME), text)?;
        let file = schema::decode(&document)?;
        rules::check(&document, &file.spec)?;
        Ok(Self {
            dir,
            document,
            metadata: file.metadata,
            spec: file.spec,
            new_files: Tree::default(),
        })
    }

    /// The recipe directories at or below `root`, sorted. Hidden directories and links are not searched.
    ///
    /// # Errors
    /// A directory is unreadable, or there is no recipe.
    pub fn discover(root: impl AsRef<Path>) -> Result<Vec<PathBuf>, BuildError> {
        let root = directory_of(root.as_ref());
        let (mut found, mut pending) = (Vec::new(), vec![root.to_owned()]);
        while let Some(dir) = pending.pop() {
            if dir.join(FILE_NAME).exists() {
                found.push(dir);
                continue;
            }
            let unreadable = |error| BuildError::input(dir.display(), error);
            for entry in dir.read_dir().map_err(unreadable)? {
                let entry = entry.map_err(unreadable)?;
                if entry.file_type().map_err(unreadable)?.is_dir()
                    && !entry.file_name().to_string_lossy().starts_with('.')
                {
                    pending.push(entry.path());
                }
            }
        }
        if found.is_empty() {
            return Err(BuildError::input(
                root.display(),
                "no recipe.yaml in or below this directory",
            ));
        }
        found.sort();
        Ok(found)
    }

    /// The JSON Schema (draft 7) of `recipe.yaml`.
    pub fn json_schema() -> &'static Value {
        &schema::SCHEMA
    }

    /// The name of the package.
    pub fn name(&self) -> &str {
        self.metadata.name.as_str()
    }

    /// The upstream version, without a leading `v`.
    pub fn version(&self) -> &str {
        self.spec.version.trim_start_matches('v')
    }

    /// The version of the built charts: `VERSION-BUILD`. Build metadata comes last, where it does not hide the build number.
    pub fn chart_version(&self) -> String {
        let version = self.version();
        let (release, metadata) = version.split_at(version.find('+').unwrap_or(version.len()));
        format!("{release}-{}{metadata}", self.spec.build)
    }

    /// The published charts among the sources, by source name.
    pub fn upstream_charts(&self) -> impl Iterator<Item = (&str, &ChartRef)> {
        let sources = self.spec.sources.iter();
        sources.filter_map(|(name, source)| match source {
            format::Source::Chart(chart) => Some((name.as_str(), chart)),
            _ => None,
        })
    }

    pub(crate) fn format(&self) -> u32 {
        self.spec.format.unwrap_or(1)
    }

    /// The text of the recipe.
    pub fn text(&self) -> &str {
        &self.document.text
    }

    /// Writes `recipe.yaml` atomically and returns its path. The local sources of a new recipe are copied first.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn save(&self) -> Result<PathBuf, BuildError> {
        self.new_files.write_dir(&self.dir)?;
        disk::write(&self.dir, FILE_NAME, self.text())
    }

    pub(crate) fn at(&self, pointer: &str) -> Location {
        self.document.at(pointer)
    }

    /// The entries of `package.images`.
    pub(crate) fn images(&self) -> impl Iterator<Item = Result<Image, BuildError>> {
        let images = self.spec.package.images.iter().enumerate();
        images.map(|(index, text)| {
            Image::parse(text).map_err(|error| self.at(&format!("{IMAGES}/{index}")).error(error))
        })
    }

    /// The components of all variants.
    pub(crate) fn components(&self) -> impl Iterator<Item = &Component> {
        self.spec
            .package
            .variants
            .iter()
            .flat_map(|variant| &variant.components)
    }

    /// The install namespace of the first installed component for which `is_user` is true.
    pub(crate) fn namespace(&self, is_user: impl Fn(&Component) -> bool) -> Option<&str> {
        let mut users = self.components().filter(|component| is_user(component));
        let install = users.find_map(|component| component.install.as_ref())?;
        Some(install.namespace.as_str()).filter(|name| !name.is_empty())
    }

    /// Whether the chart of a component is made from a source.
    pub(crate) fn uses(&self, component: &Component, source: &str) -> bool {
        self.spec
            .charts
            .get(&component.path)
            .is_some_and(|chart| chart.from.iter().any(|name| name == source))
    }
}

/// Accepts the path of `recipe.yaml` in place of its directory.
fn directory_of(path: &Path) -> &Path {
    match path.parent().filter(|_| path.ends_with(FILE_NAME)) {
        Some(parent) if parent.as_os_str().is_empty() => Path::new("."),
        parent => parent.unwrap_or(path),
    }
}
