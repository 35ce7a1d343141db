//! Commands that write packages for other delivery tools.

use std::path::{Path, PathBuf};

use kubepkg_client::plan::Request;
use kubepkg_client::render::{ArgoOptions, FluxOptions, Format, RenderError, Rendering};
use kubepkg_host::file::{self, Access};
use kubepkg_source::Charts;

use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::repositories::RepoArgs;

/// The top-level commands of this group.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Write packages and their requirements for Flux, Argo CD or helmfile
    Render(Arguments),
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Tool {
    Flux,
    Argo,
    Helmfile,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Packages to render
    #[arg(required = true, value_name = "PACKAGE[@CONSTRAINT]")]
    packages: Vec<Request>,
    /// The tool that will install them
    #[arg(long, default_value = "flux")]
    format: Tool,
    /// Variant of the requested packages
    #[arg(long)]
    variant: Option<String>,
    /// File to write; - is standard output
    #[arg(short, long, value_name = "FILE", default_value = "-")]
    output: PathBuf,
    /// Contact no registry, and select charts by version instead of digest
    #[arg(long)]
    no_pin: bool,
    /// Secrets in each release namespace with which Flux logs in to chart repositories; without a host, to all of them
    #[arg(long, value_name = "[HOST=]NAME[,...]")]
    flux_source_secret: Option<String>,
    /// Namespace of the Applications
    #[arg(long, value_name = "NAME", default_value = "argocd")]
    argo_namespace: String,
    /// Project of the Applications
    #[arg(long, value_name = "NAME", default_value = "default")]
    argo_project: String,
    /// Same as --plain-http
    #[arg(long)]
    insecure: bool,
    #[command(flatten)]
    repositories: RepoArgs,
    #[command(flatten, next_help_heading = "Network options")]
    network: Network,
}

/// Runs a command of this group.
pub(crate) async fn run(
    Command::Render(arguments): &Command,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let mut options = arguments.network.options(extensions)?;
    options.plain_http |= arguments.insecure;
    let charts = Charts::new(options.clone()).map_err(CliError::other)?;
    let catalog = arguments
        .repositories
        .catalog_with(charts.remote().clone(), extensions, context)
        .await?;
    let mut rendering =
        Rendering::new(&catalog, &arguments.packages, arguments.variant.as_deref())?;
    if options.plain_http {
        rendering.use_plain_http();
    }
    if !arguments.no_pin {
        rendering.pin(&charts).await?;
    }
    let format = arguments.format();
    let text = rendering.to_yaml(&format)?;
    context.warn(rendering.warnings(&format));
    match arguments.output.as_path() {
        path if path == Path::new("-") => context.out.result(&text)?,
        path => replace(path, &text).map_err(|error| {
            CliError::other(format!("failed to write {}: {error}", path.display()))
        })?,
    }
    Ok(Exit::Done)
}

impl Arguments {
    fn format(&self) -> Format {
        let (mut flux, mut argo) = (FluxOptions::default(), ArgoOptions::default());
        flux.secret.clone_from(&self.flux_source_secret);
        argo.namespace.clone_from(&self.argo_namespace);
        argo.project.clone_from(&self.argo_project);
        match self.format {
            Tool::Flux => Format::Flux(flux),
            Tool::Argo => Format::Argo(argo),
            Tool::Helmfile => Format::Helmfile,
        }
    }
}

/// Writes a file in one step: a GitOps tool would uninstall what a truncated one lacks.
fn replace(path: &Path, text: &str) -> std::io::Result<()> {
    if path.exists() && !path.is_file() {
        return std::fs::write(path, text);
    }
    let path = &path.canonicalize().unwrap_or_else(|_| path.to_owned());
    file::replace(path, text.as_bytes(), Access::Unchanged)
}

impl From<RenderError> for CliError {
    fn from(error: RenderError) -> Self {
        match error {
            RenderError::Plan(error) => error.into(),
            RenderError::Pin(ref cause) if cause.is_transient() => Self::with_hints(
                error,
                ["--no-pin, to render without the registry".to_owned()],
            ),
            error => Self::other(error),
        }
    }
}
