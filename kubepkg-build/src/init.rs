//! Starting a recipe from an upstream chart or manifests, with every source pinned.

mod local;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use kubepkg_api::{ChartRef, PackageName, Version, keys};
use kubepkg_source::tree::Tree;

use crate::builder::Builder;
use crate::contents::Contents;
use crate::disk::MAX_SOURCE_BYTES;
use crate::error::{BuildError, Cause};
use crate::manifest::{self, Object};
use crate::recipe::edit::scalar;
use crate::recipe::format::FileUrl;
use crate::recipe::{FILE_NAME, Recipe};
use crate::update::at_version;
use crate::{assemble, sources};

/// What a new recipe packages.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Upstream {
    /// A published chart. Its version may be a constraint, or empty for the newest.
    Chart(ChartRef),
    /// A chart directory or archive on disk. It is copied into the recipe's directory, unless it is there.
    LocalChart(PathBuf),
    /// The URLs of manifest files, or the paths of files and directories, which are copied likewise.
    Manifests(Vec<String>),
}

/// Overrides for what [`Builder::init`] derives.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct InitOptions {
    /// The package name. Default: the name of the directory.
    pub name: Option<String>,
    /// The package version. Default: the chart's `appVersion`, else its version. Required for manifests.
    /// For a published chart without a version, it selects the chart with that version or `appVersion`, if there is one.
    pub version: Option<String>,
    /// The install namespace. Default: the first Namespace in the manifests, else the one that most of them name, else
    /// the package name.
    pub namespace: Option<String>,
    /// The description. Default: the chart's.
    pub description: Option<String>,
    /// Leave out `package.images`, and contact no image registry.
    pub skip_images: bool,
}

/// What goes into the text of a new recipe. Lists hold lines of YAML.
#[derive(Default)]
struct Outline {
    name: String,
    version: String,
    description: String,
    home: String,
    namespace: String,
    privileged: bool,
    sources: Vec<(String, Vec<String>)>,
    exclude: Vec<String>,
    contents: Contents,
    images: Vec<String>,
    /// Copies of local sources.
    files: Tree,
}

impl Builder {
    /// Makes a recipe for `dir`. Write it with [`Recipe::save`].
    ///
    /// # Errors
    /// `dir` already has a recipe, an option is invalid, or a source or image cannot be fetched.
    pub async fn init(
        &self,
        dir: &Path,
        upstream: &Upstream,
        options: &InitOptions,
    ) -> Result<Recipe, BuildError> {
        let file = dir.join(FILE_NAME);
        if file.symlink_metadata().is_ok() {
            return Err(BuildError::input(file.display(), "already exists"));
        }
        let outline = self.outline(dir, upstream, options).await;
        let mut outline = outline.map_err(|error| {
            BuildError::input(format!("failed to create {}", file.display()), error)
        })?;
        if !options.skip_images {
            let images = self
                .pin_all(outline.contents.images.keys().cloned().collect())
                .await
                .map_err(BuildError::Image)?;
            outline.images = images.iter().map(ToString::to_string).collect();
            outline.images.dedup();
        }
        let mut recipe = Recipe::parse(dir, &outline.text(&self.group.api_version()))?;
        recipe.new_files = outline.files;
        Ok(recipe)
    }

    async fn outline(
        &self,
        dir: &Path,
        upstream: &Upstream,
        options: &InitOptions,
    ) -> Result<Outline, Cause> {
        let dir = std::path::absolute(dir)?;
        let name = options.name.clone().unwrap_or_else(|| {
            dir.file_name()
                .unwrap_or_default()
                .to_string_lossy()
                .into_owned()
        });
        PackageName::new(&name)?;
        let mut outline = Outline {
            namespace: options
                .namespace
                .clone()
                .unwrap_or_else(|| name.replace('.', "-")),
            name,
            ..Outline::default()
        };
        match upstream {
            Upstream::Chart(chart) => {
                let version = Box::pin(self.select(chart, options.version.as_deref())).await?;
                Box::pin(self.add_chart(&mut outline, &at_version(chart, &version))).await?;
            }
            Upstream::LocalChart(path) => {
                let files = outline.add_local_chart(&dir, path)?;
                outline.describe(&files)?;
            }
            Upstream::Manifests(_) if options.version.is_none() => {
                return Err("a version is required for manifests".into());
            }
            Upstream::Manifests(urls) => {
                let objects = Box::pin(self.add_manifests(&mut outline, &dir, urls)).await?;
                outline.drop_namespaces(&objects, options);
            }
        }
        outline.version = options.version.clone().unwrap_or(outline.version);
        outline.description = options.description.clone().unwrap_or(outline.description);
        Ok(outline)
    }

    /// The chart version. As with Helm, `version` is first taken to mean it.
    async fn select(&self, chart: &ChartRef, version: Option<&str>) -> Result<String, Cause> {
        chart.location()?;
        if let Some(version) = version.filter(|_| chart.version.is_empty()) {
            let version = version.trim_start_matches('v');
            let listed = self.charts.versions(chart).await;
            let listed = listed.unwrap_or_else(|_| vec![version.to_owned()]);
            if let Some(found) = listed
                .iter()
                .find(|it| it.trim_start_matches('v') == version)
            {
                return Ok(found.clone());
            }
            if let Ok(found) = self.chart_for(chart, version).await {
                return Ok(found);
            }
        }
        Ok(self.charts.resolve(chart).await?)
    }

    async fn add_chart(&self, outline: &mut Outline, exact: &ChartRef) -> Result<(), Cause> {
        let fetched = self.charts.fetch(exact).await?;
        outline.describe(&assemble::unpack_chart(&fetched.bytes)?)?;
        outline.sources.push((
            "upstream".to_owned(),
            vec![
                "chart:".to_owned(),
                format!("  repository: {}", scalar(&exact.repository)),
                format!("  name: {}", scalar(&exact.name)),
                format!("  version: {}", scalar(&exact.version)),
                format!("  digest: {}", fetched.digest),
            ],
        ));
        Ok(())
    }

    async fn add_manifests(
        &self,
        outline: &mut Outline,
        dir: &Path,
        locations: &[String],
    ) -> Result<Vec<Object>, Cause> {
        let mut objects = Vec::new();
        for location in locations {
            let (name, files) = if location.contains("://") {
                self.add_url(outline, location).await?
            } else {
                (
                    location.clone(),
                    outline.add_local_manifests(dir, location.as_ref())?,
                )
            };
            let count = objects.len();
            for (path, content) in files.iter().filter(|(path, _)| manifest::is_yaml(path)) {
                objects.extend(manifest::parse(path, content)?);
            }
            if objects.len() == count {
                return Err(format!("{name} contains no manifests").into());
            }
        }
        outline.contents.add(&objects, &BTreeMap::new());
        Ok(objects)
    }

    /// Returns the name of the download and its files.
    async fn add_url(&self, outline: &mut Outline, url: &str) -> Result<(String, Tree), Cause> {
        let url = FileUrl::parse(url)?;
        let remote = self.charts.remote();
        let file = remote.get_file(&url.text, MAX_SOURCE_BYTES, None).await?;
        let stem = url
            .file_name
            .rsplit_once('.')
            .map_or(url.file_name.as_str(), |(stem, _)| stem);
        let lines = vec![
            format!("url: {}", scalar(&url.text)),
            format!("sha256: {}", scalar(file.digest().hex())),
        ];
        outline.sources.push((outline.free_name(stem), lines));
        let files = sources::files_of(&url, file.bytes().clone(), "")?;
        Ok((url.file_name, files))
    }
}

impl Outline {
    fn free_name(&self, stem: &str) -> String {
        let (mut name, mut number) = (stem.to_owned(), 1);
        while self.sources.iter().any(|(taken, _)| *taken == name) {
            number += 1;
            name = format!("{stem}-{number}");
        }
        name
    }

    /// Takes the version, description and contents from a chart.
    fn describe(&mut self, files: &Tree) -> Result<(), Cause> {
        let chart = assemble::as_rendered(assemble::load(files)?);
        self.contents = Contents::of(&chart, &BTreeMap::new())?;
        let metadata = chart.metadata;
        let use_app_version = Version::parse_published(&metadata.app_version).is_ok();
        self.version = if use_app_version {
            metadata.app_version
        } else {
            metadata.version
        };
        (self.description, self.home) = (metadata.description, metadata.home);
        Ok(())
    }

    /// Excludes Namespaces, except those that hold objects and that kubepkg will not create.
    fn drop_namespaces(&mut self, objects: &[Object], options: &InitOptions) {
        let namespaces: Vec<_> = objects
            .iter()
            .filter(|object| object.value["kind"] == "Namespace")
            .collect();
        let mut named = BTreeMap::new();
        for name in objects
            .iter()
            .filter_map(|it| it.value["metadata"]["namespace"].as_str())
        {
            *named.entry(name).or_insert(0) += 1;
        }
        named.remove("");
        // One that every cluster has need not be created.
        let rank = |(name, count): &(&str, u32)| {
            (*name != "default" && !name.starts_with("kube-"), *count)
        };
        let usual = named.into_iter().max_by_key(rank).map(|(name, _)| name);
        let own = namespaces.first().map(|first| first.name()).or(usual);
        if let (None, Some(own)) = (&options.namespace, own) {
            own.clone_into(&mut self.namespace);
        }
        self.privileged = namespaces.iter().any(|namespace| {
            namespace.name() == self.namespace
                && namespace.value["metadata"]["labels"][keys::POD_SECURITY_ENFORCE_LABEL]
                    == "privileged"
        });
        let needed = |name: &&str| {
            *name != self.namespace
                && objects
                    .iter()
                    .any(|object| object.value["metadata"]["namespace"] == *name)
        };
        let (kept, dropped): (Vec<_>, _) = namespaces
            .iter()
            .map(|namespace| namespace.name())
            .partition(needed);
        self.exclude = if kept.is_empty() && !dropped.is_empty() {
            vec!["{kind: Namespace}".to_owned()]
        } else {
            dropped
                .iter()
                .map(|name| format!("{{kind: Namespace, name: {}}}", scalar(name)))
                .collect()
        };
    }

    fn text(&self, api_version: &str) -> String {
        let name = scalar(&self.name);
        let description = Some(self.description.trim())
            .filter(|text| !text.is_empty())
            .unwrap_or("TODO describe the package in one line");
        let description = scalar(description);
        let home = lines(
            4,
            (!self.home.is_empty()).then(|| format!("{}: {}", keys::HOME, scalar(&self.home))),
        );
        let version = scalar(self.version.trim_start_matches('v'));
        let sources = lines(
            4,
            self.sources
                .iter()
                .map(|(name, body)| format!("{}:{}", scalar(name), lines(6, body.clone()))),
        );
        let from = self
            .sources
            .iter()
            .map(|(name, _)| scalar(name))
            .collect::<Vec<_>>()
            .join(", ");
        let exclude = lines(
            6,
            (!self.exclude.is_empty()).then(|| {
                format!(
                    "exclude: [{}]   # kubepkg creates the install namespace",
                    self.exclude.join(", ")
                )
            }),
        );
        let unrendered = lines(4, (self.contents.render_error.is_some() || !self.contents.invalid_images.is_empty()).then(|| "# TODO the chart needs values to render; set them, then list its CRDs and images".to_owned()));
        let (crds, images) = (list(self.contents.crds.keys()), list(self.images.iter()));
        let install = lines(
            14,
            [
                Some(format!("namespace: {}", scalar(&self.namespace))),
                self.privileged.then(|| "privileged: true".to_owned()),
                self.contents
                    .has_crds_dir
                    .then(|| "upgradeCRDs: CreateReplace".to_owned()),
            ]
            .into_iter()
            .flatten(),
        );
        format!(
            "\
apiVersion: {api_version}
kind: Recipe
metadata:
  name: {name}
  annotations:
    kubepkg.dev/description: {description}{home}
spec:
  version: {version}
  build: 1   # increase whenever the recipe changes within this version
  format: 2
  sources:{sources}
  charts:
    {name}:
      from: [{from}]{exclude}
  package:
    provides: [{name}]{unrendered}
    crds:{crds}
    # Also list images that an operator starts on its own.
    images:{images}
    rollback:
      safe: false   # set to true if returning to the previous version loses no data
    variants:
      - name: default
        components:
          - name: {name}
            path: {name}
            install:{install}
"
        )
    }
}

/// Each text on a new, indented line.
fn lines(indent: usize, texts: impl IntoIterator<Item = String>) -> String {
    texts
        .into_iter()
        .flat_map(|text| [format!("\n{:indent$}", ""), text])
        .collect()
}

fn list<'a>(items: impl ExactSizeIterator<Item = &'a String>) -> String {
    if items.len() == 0 {
        return " []".to_owned();
    }
    lines(6, items.map(|item| format!("- {}", scalar(item))))
}
