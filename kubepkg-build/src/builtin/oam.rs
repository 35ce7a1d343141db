//! OAM Applications as files and as a recipe source: the I/O around `kubepkg-oam`.

mod downloads;
mod layout;
mod project;

use async_trait::async_trait;
use kubepkg_api::Capability;
use kubepkg_oam::{Build, Delivery, Format, Registry};
use kubepkg_source::tree::Tree;

pub use self::downloads::Downloads;
pub use self::layout::write_layout;
pub use self::project::{Project, write_manifests};
use crate::plugin::{PluginCall, PluginError, SourceOutput, SourcePlugin};
use crate::plugins::Plugins;

pub(super) fn register(plugins: Plugins) -> Plugins {
    ApplicationSource::default().register(plugins)
}

/// The `oam` source plugin. Its `with` block is a [`Project`].
#[derive(Clone, Debug, Default)]
pub struct ApplicationSource {
    registry: Registry,
}

impl ApplicationSource {
    /// A source that compiles with a distribution's own types.
    pub fn new(registry: Registry) -> Self {
        Self { registry }
    }

    /// Makes this the `oam` source of `plugins`.
    pub fn register(self, plugins: Plugins) -> Plugins {
        plugins.with_source("oam", self)
    }
}

#[async_trait]
impl SourcePlugin for ApplicationSource {
    async fn fetch(&self, call: &PluginCall) -> Result<SourceOutput, PluginError> {
        let mut project: Project = call.options()?;
        project.root = Some(call.recipe_dir().to_owned());
        project.namespace = project.namespace.or(call.namespace().map(str::to_owned));
        let is_original = call.format() == 1;
        project.format = if is_original { Format::V1 } else { Format::V2 };
        let mut build = project
            .compile(self.registry.clone(), call.source_options().clone())
            .await?;
        let mut output = if is_original {
            build.annotate_for(Delivery::Helm);
            build.warnings.extend(order_warning(&build));
            SourceOutput::new(tree(build.to_yaml()?)?)
        } else {
            build.annotate_for(Delivery::Package);
            staged(&build)?
        };
        for api in build.required_apis() {
            output = output.requiring(Capability::new(&format!("api:{api}"))?);
        }
        Ok(build
            .warnings
            .into_iter()
            .fold(output, SourceOutput::with_warning))
    }
}

fn tree(manifests: String) -> Result<Tree, PluginError> {
    let mut files = Tree::default();
    files.insert("application.yaml", manifests)?;
    Ok(files)
}

fn staged(build: &Build) -> Result<SourceOutput, PluginError> {
    let mut groups = build.groups_to_yaml()?;
    let last = groups
        .pop()
        .map_or_else(|| build.to_yaml(), |(_, text)| Ok(text))?;
    let mut output = SourceOutput::new(tree(last)?);
    for (name, text) in groups {
        let suffix = name
            .strip_prefix(&format!("{}-", build.name))
            .unwrap_or(name);
        output.stages.push((suffix.to_owned(), tree(text)?));
    }
    Ok(output)
}

fn order_warning(build: &Build) -> Option<String> {
    let names = build.lost_order(Some(Delivery::Helm)).join(", ");
    (!names.is_empty()).then(|| format!("the ordered groups {names} are installed together; set spec.format: 2 to wait between them"))
}
