//! Starting a recipe from an upstream chart or manifests, with every source pinned.

use std::collections::BTreeMap;
use std::path::Path;

use kubepkg_api::{ChartRef, PackageName, Version, keys};

use crate::builder::Builder;
use crate::contents::Contents;
use crate::disk::MAX_SOURCE_BYTES;
use crate::error::{BuildError, Cause};
use crate::manifest::{self, Object};
use crate::recipe::edit::scalar;
use crate::recipe::format::FileUrl;
use crate::recipe::{FILE_NAME, Recipe};
use crate::{assemble, sources};

/// What a new recipe packages.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Upstream {
    /// A published chart. Its version may be a constraint, or empty for the newest.
    Chart(ChartRef),
    /// The URLs of manifest files.
    Manifests(Vec<String>),
}

/// Overrides for what [`Builder::init`] derives.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct InitOptions {
    /// The package name. Default: the name of the directory.
    pub name: Option<String>,
    /// The package version. Default: the chart's `appVersion`, else its version. Required for manifests.
    pub version: Option<String>,
    /// The install namespace. Default: the first Namespace in the manifests, else the package name.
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
        Recipe::parse(dir, &outline.text(&self.group.api_version()))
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
            Upstream::Chart(chart) => Box::pin(self.add_chart(&mut outline, chart)).await?,
            Upstream::Manifests(_) if options.version.is_none() => {
                return Err("a version is required for manifests".into());
            }
            Upstream::Manifests(urls) => {
                let objects = Box::pin(self.add_manifests(&mut outline, urls)).await?;
                outline.drop_namespaces(&objects, options);
            }
        }
        outline.version = options.version.clone().unwrap_or(outline.version);
        outline.description = options.description.clone().unwrap_or(outline.description);
        Ok(outline)
    }

    async fn add_chart(&self, outline: &mut Outline, wanted: &ChartRef) -> Result<(), Cause> {
        wanted.location()?;
        let exact = ChartRef {
            version: self.charts.resolve(wanted).await?,
            ..wanted.clone()
        };
        let fetched = self.charts.fetch(&exact).await?;
        let chart = assemble::load(&assemble::unpack_chart(&fetched.bytes)?)?;
        outline.contents = Contents::of(&chart, &BTreeMap::new())?;
        let metadata = chart.metadata;
        let use_app_version = Version::parse_published(&metadata.app_version).is_ok();
        outline.version = if use_app_version {
            metadata.app_version
        } else {
            metadata.version
        };
        (outline.description, outline.home) = (metadata.description, metadata.home);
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
        urls: &[String],
    ) -> Result<Vec<Object>, Cause> {
        let mut objects = Vec::new();
        for url in urls {
            let url = FileUrl::parse(url)?;
            let file = self
                .charts
                .remote()
                .get_file(&url.text, MAX_SOURCE_BYTES, None)
                .await?;
            let count = objects.len();
            for (path, content) in sources::files_of(&url, file.bytes().clone(), "")?
                .iter()
                .filter(|(path, _)| manifest::is_yaml(path))
            {
                objects.extend(manifest::parse(path, content)?);
            }
            if objects.len() == count {
                return Err(format!("{} contains no manifests", url.file_name).into());
            }
            let stem = url
                .file_name
                .rsplit_once('.')
                .map_or(url.file_name.as_str(), |(stem, _)| stem);
            let (mut name, mut number) = (stem.to_owned(), 1);
            while outline.sources.iter().any(|(taken, _)| *taken == name) {
                number += 1;
                name = format!("{stem}-{number}");
            }
            let lines = vec![
                format!("url: {}", scalar(&url.text)),
                format!("sha256: {}", scalar(file.digest().hex())),
            ];
            outline.sources.push((name, lines));
        }
        outline.contents.add(&objects, &BTreeMap::new())?;
        Ok(objects)
    }
}

impl Outline {
    /// Excludes Namespaces, except those that hold objects and that kubepkg will not create.
    fn drop_namespaces(&mut self, objects: &[Object], options: &InitOptions) {
        let namespaces: Vec<_> = objects
            .iter()
            .filter(|object| object.value["kind"] == "Namespace")
            .collect();
        if let (None, Some(first)) = (&options.namespace, namespaces.first()) {
            first.name().clone_into(&mut self.namespace);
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
        let unrendered = lines(4, self.contents.render_error.is_some().then(|| "# TODO the chart needs values to render; set them, then list its CRDs and images".to_owned()));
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
