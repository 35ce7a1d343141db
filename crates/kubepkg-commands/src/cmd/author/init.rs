//! `init`.

use std::path::{Path, PathBuf};

use kubepkg_build::{BuildError, InitOptions, Upstream};

use crate::context::Context;
use crate::error::CliError;
use crate::extensions::Extensions;
use crate::recipes::Settings;

#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("upstream").required(true))]
pub(crate) struct Arguments {
    /// Directory of the new recipe
    dir: PathBuf,
    /// A chart directory or archive, or REPOSITORY/NAME[@VERSION] with an address or a Helm repository alias
    #[allow(rustdoc::broken_intra_doc_links, reason = "the brackets are help text")]
    #[arg(long, group = "upstream", value_name = "CHART")]
    chart: Option<String>,
    /// Manifests: URLs, files or directories
    #[arg(long, group = "upstream", value_name = "URL_OR_PATH", num_args = 1.., requires = "version")]
    manifest: Vec<String>,
    /// Package name [default: the directory's name]
    #[arg(long)]
    name: Option<String>,
    /// Package version; also selects the chart if --chart has no version [default: the chart's appVersion or version]
    #[arg(long)]
    version: Option<String>,
    /// Install namespace [default: the manifests' Namespace or the package name]
    #[arg(short, long)]
    namespace: Option<String>,
    /// One-line description [default: the chart's]
    #[arg(long, value_name = "TEXT")]
    description: Option<String>,
    /// Do not list and pin images
    #[arg(long)]
    no_images: bool,
    #[command(flatten)]
    settings: Settings,
}

impl Arguments {
    pub(super) async fn run(
        &self,
        extensions: &Extensions,
        context: &mut Context,
    ) -> Result<(), CliError> {
        let upstream = match &self.chart {
            None => Upstream::Manifests(self.manifest.clone()),
            Some(path) if is_path(path) => Upstream::LocalChart(path.into()),
            Some(chart) => {
                Upstream::Chart(crate::chart_name::parse(chart, &self.settings.network)?)
            }
        };
        let mut options = InitOptions::default();
        options.name.clone_from(&self.name);
        options.version.clone_from(&self.version);
        options.namespace.clone_from(&self.namespace);
        options.description.clone_from(&self.description);
        options.skip_images = self.no_images;
        let recipe = self
            .settings
            .builder(extensions, context)?
            .init(&self.dir, &upstream, &options)
            .await
            .map_err(with_image_hint)?;
        let file = recipe.save()?;
        for (_, chart) in recipe.upstream_charts() {
            context.out.message(&format!(
                "package version {} holds chart {} {}",
                recipe.version(),
                chart.name,
                chart.version
            ));
        }
        let next = format!("{} validate {}", context.program, self.dir.display());
        Ok(context.out.result(&format!(
            "wrote {}; review it, then run: {next}",
            file.display()
        ))?)
    }
}

fn with_image_hint(error: BuildError) -> CliError {
    let hint = matches!(error, BuildError::Image(_))
        .then(|| "--no-images, to leave the images out".to_owned());
    CliError::with_hints(error, hint)
}

fn is_path(chart: &str) -> bool {
    chart.starts_with(['.', '/']) || Path::new(chart).exists()
}
