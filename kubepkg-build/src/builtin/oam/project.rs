//! Reads an application and the files beside it.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io::{ErrorKind, Read as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kubepkg_oam::{
    Build, CapabilityDefinition, ClusterProfile, Compiler, Environment, EnvironmentPolicy, Error,
    Format, Options, Parameters, Registry, Result, Source,
};
use kubepkg_source::SourceOptions;
use serde::Deserialize;
use serde_json::Value;

use super::downloads::{Downloads, failure};
use crate::disk;

/// The files and settings of one application build.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
#[non_exhaustive]
pub struct Project {
    /// The Application file, or a directory with `app.yaml`. `kurel.yaml` and `definitions/` are read from beside it.
    pub application: PathBuf,
    /// The ClusterProfile.
    pub profile: Option<PathBuf>,
    /// A named environment, instead of `profile` and `values`.
    pub environment: Option<String>,
    /// The EnvironmentSet; by default `environments.yaml` beside the application.
    pub environments: Option<PathBuf>,
    /// Files of parameter values. Later ones take precedence.
    pub values: Vec<PathBuf>,
    /// Parameter values that take precedence over all files.
    pub set: BTreeMap<String, Value>,
    /// The EnvironmentPolicy.
    pub policy: Option<PathBuf>,
    /// More files with CapabilityDefinitions.
    pub capability_defs: Vec<PathBuf>,
    /// Refuses custom capabilities that nothing validates.
    pub strict_capabilities: bool,
    /// Files with CRDs that add or update component types.
    pub crds: Vec<PathBuf>,
    /// Overrides the application's namespace.
    pub namespace: Option<String>,
    /// The namespace for Flux objects.
    pub flux_namespace: Option<String>,
    /// The prefix of label keys; by default [`Project::DOMAIN`].
    pub domain: Option<String>,
    /// Identifies the cluster to custom types.
    pub cluster_id: Option<String>,
    /// Builds only this ordered group.
    pub group: Option<String>,
    /// The version of the output. A recipe sets it with `spec.format`.
    #[serde(skip)]
    pub format: Format,
    /// The directory that all paths are relative to and must stay inside.
    #[serde(skip)]
    pub(super) root: Option<PathBuf>,
}

impl Project {
    /// The default prefix of the component label and the tier annotation.
    pub const DOMAIN: &str = "launcher.gokure.dev";

    /// Reads the files and compiles them. `network` is used only if a component has remote content.
    ///
    /// # Errors
    /// Every problem with the files or their contents.
    pub async fn compile(self, registry: Registry, network: SourceOptions) -> Result<Build> {
        let downloads = Arc::new(Downloads::new(network, tokio::runtime::Handle::current()));
        tokio::task::spawn_blocking(move || self.build(registry, downloads))
            .await
            .map_err(failure)?
    }

    /// Adds the project's CRDs to `registry`.
    ///
    /// # Errors
    /// A file is unreadable or has no valid CRD.
    pub fn extend(&self, mut registry: Registry) -> Result<Registry> {
        for path in &self.crds {
            registry.add_crds(&self.read(path)?)?;
        }
        Ok(registry)
    }

    fn build(mut self, registry: Registry, downloads: Arc<Downloads>) -> Result<Build> {
        if self.resolve(&self.application)?.is_dir() {
            self.application.push("app.yaml");
        }
        let application = self.read(&self.application)?;
        self.select_environment()?;
        let mut errors = Error::default();
        let compiler = self
            .options(downloads)
            .and_then(|options| Compiler::new(self.extend(registry)?, options));
        let (Some(compiler), Some(parameters)) =
            (errors.collect(compiler), errors.collect(self.parameters()))
        else {
            return Err(errors);
        };
        let mut build = compiler.compile_source(&application, parameters.as_ref())?;
        if let Some(group) = &self.group {
            build.retain_group(group)?;
        }
        Ok(build)
    }

    fn select_environment(&mut self) -> Result<()> {
        let name = match &self.environment {
            None if self.environments.is_some() => {
                return Err(Error::new("environments requires environment"));
            }
            None => return Ok(()),
            Some(_) if self.profile.is_some() || !self.values.is_empty() => {
                return Err(Error::new(
                    "environment cannot be combined with profile or values",
                ));
            }
            Some(name) => name,
        };
        let file = self
            .environments
            .clone()
            .unwrap_or_else(|| self.application.with_file_name("environments.yaml"));
        let environment = Environment::find(&self.read(&file)?, name)?;
        let real = |path: &Path| self.resolve(path)?.canonicalize().map_err(unreadable(path));
        let directory = real(&file.with_file_name("."))?;
        let inside = |relative: &String| match file.with_file_name(relative) {
            path if real(&path)?.starts_with(&directory) => Ok(path),
            _ => Err(Error::new(format!(
                "{}: {relative} is outside the file's directory",
                file.display()
            ))),
        };
        (self.profile, self.values) = (
            Some(inside(&environment.profile)?),
            environment
                .values
                .iter()
                .map(inside)
                .collect::<Result<_>>()?,
        );
        Ok(())
    }

    fn options(&self, downloads: Arc<Downloads>) -> Result<Options> {
        let (mut options, mut errors) = (Options::default(), Error::default());
        if let Some(path) = &self.profile {
            options.profile = errors
                .collect(ClusterProfile::parse(&self.read(path)?))
                .unwrap_or_default();
        }
        if let Some(path) = &self.policy {
            options.policy = errors
                .collect(EnvironmentPolicy::parse(&self.read(path)?))
                .unwrap_or_default();
        }
        options.definitions = errors.collect(self.definitions()).unwrap_or_default();
        options.format = self.format;
        options.strict_capabilities = self.strict_capabilities;
        options.namespace.clone_from(&self.namespace);
        options.flux_namespace.clone_from(&self.flux_namespace);
        options.cluster_id.clone_from(&self.cluster_id);
        options.domain = Some(self.domain.as_deref().unwrap_or(Self::DOMAIN).to_owned());
        options.charts = Some(downloads.clone());
        options.manifests = Some(downloads);
        errors.or(options)
    }

    fn definitions(&self) -> Result<Vec<CapabilityDefinition>> {
        let mut paths = Vec::new();
        if let Some(directory) = self.beside("definitions") {
            for entry in self
                .resolve(&directory)?
                .read_dir()
                .map_err(unreadable(&directory))?
            {
                paths.push(directory.join(entry.map_err(unreadable(&directory))?.file_name()));
            }
        }
        paths.retain(|path| {
            path.extension()
                .is_some_and(|extension| extension == "yaml" || extension == "yml")
        });
        paths.sort();
        let mut definitions = Vec::new();
        for path in paths.iter().chain(&self.capability_defs) {
            let found = CapabilityDefinition::parse_all(&self.read(path)?)?;
            if found.is_empty() && self.capability_defs.contains(path) {
                return Err(Error::new(format!(
                    "{}: no CapabilityDefinition found",
                    path.display()
                )));
            }
            definitions.extend(found);
        }
        Ok(definitions)
    }

    fn parameters(&self) -> Result<Option<Parameters>> {
        let Some(package) = self.beside("kurel.yaml") else {
            if self.values.is_empty() && self.set.is_empty() {
                return Ok(None);
            }
            let application = self.application.display();
            return Err(Error::new(format!(
                "--values and --set require a kurel.yaml package descriptor beside {application}"
            )));
        };
        let (mut parameters, mut errors) =
            (Parameters::parse(&self.read(&package)?)?, Error::default());
        for path in &self.values {
            errors.collect(parameters.add_values(&self.read(path)?));
        }
        for (name, value) in &self.set {
            errors.collect(parameters.set(name, value.clone()));
        }
        errors.or(Some(parameters))
    }

    /// The path of an optional entry beside the application, unless it does not exist.
    fn beside(&self, name: &str) -> Option<PathBuf> {
        let path = self.application.with_file_name(name);
        let found = self
            .root
            .clone()
            .unwrap_or_default()
            .join(&path)
            .symlink_metadata();
        (!found.is_err_and(|error| error.kind() == ErrorKind::NotFound)).then_some(path)
    }

    fn resolve(&self, path: &Path) -> Result<PathBuf> {
        match &self.root {
            Some(root) => disk::confine(root, path).map_err(|error| failure(&*error)),
            None => Ok(path.to_owned()),
        }
    }

    /// Reads at most one byte more than the compiler accepts, which it then reports.
    fn read(&self, path: &Path) -> Result<Source> {
        let resolved = self.resolve(path)?;
        if self.root.is_some() && !resolved.is_file() {
            return Err(unreadable(path)("not a regular file"));
        }
        let (file, mut bytes) = (
            std::fs::File::open(resolved).map_err(unreadable(path))?,
            Vec::new(),
        );
        file.take(Source::MAX_BYTES as u64 + 1)
            .read_to_end(&mut bytes)
            .map_err(unreadable(path))?;
        Ok(Source::new(path.display().to_string(), bytes).with_format(self.format))
    }
}

fn unreadable<E: Display>(path: &Path) -> impl Fn(E) -> Error {
    move |error| Error::new(format!("failed to read {}: {error}", path.display()))
}

/// Replaces `DIRECTORY/NAME.yaml` in one step, and returns its path.
///
/// # Errors
/// The file cannot be written, or it is one of the compiler's own documents, such as the Application.
pub fn write_manifests(directory: &Path, name: &str, build: &Build) -> Result<PathBuf> {
    let name = format!("{name}.yaml");
    let path = directory.join(&name);
    let existing = disk::read(&path, Source::MAX_BYTES as u64).unwrap_or_default();
    if kubepkg_yaml::load(&existing)
        .is_ok_and(|document| document["apiVersion"] == kubepkg_oam::API_VERSION)
    {
        return Err(Error::new(format!(
            "{} is an input document; choose another output directory",
            path.display()
        )));
    }
    disk::write(directory, &name, &build.to_yaml()?).map_err(failure)
}
