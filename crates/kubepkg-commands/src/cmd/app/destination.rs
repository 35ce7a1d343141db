//! Where and for which tool `app build` writes.

use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};
use kubepkg_build::builtin::oam::{write_layout, write_manifests};
use kubepkg_oam::{Build, Delivery, Error, FluxLayout, Layout};

use crate::context::Context;
use crate::error::CliError;

#[derive(Debug, Args)]
pub(super) struct Destination {
    /// Write DIR/APPLICATION.yaml instead of printing
    #[arg(short, long, value_name = "DIR")]
    output: Option<PathBuf>,
    /// Write prune-protection, force-replace and order for this tool
    #[arg(long, value_name = "TOOL")]
    delivery: Option<Tool>,
    /// Write DIR/APPLICATION/ with a directory for each ordered group
    #[arg(long, requires = "output")]
    layout: bool,
    /// Flux source that holds the layout [default: GitRepository/flux-system]
    #[arg(long, value_name = "KIND/NAME", requires = "layout")]
    flux_source: Option<String>,
    /// Path of the output directory in the Flux source [default: DIR]
    #[arg(long, value_name = "PATH", requires = "layout")]
    flux_path: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, ValueEnum)]
enum Tool {
    Flux,
    Helm,
    Argo,
}

impl Destination {
    pub(super) fn write(
        &self,
        mut build: Build,
        group: Option<&str>,
        flux_namespace: Option<&str>,
        context: &mut Context,
    ) -> Result<(), CliError> {
        self.deliver(&mut build);
        context.warn(std::mem::take(&mut build.warnings));
        if build.objects().next().is_none() {
            context.out.warning("no resources generated");
            return Ok(());
        }
        let path = match &self.output {
            None => {
                return Ok(context
                    .out
                    .result(&build.to_yaml().map_err(CliError::other)?)?);
            }
            Some(directory) if self.layout => {
                let flux = self.flux(directory, &build.name, flux_namespace)?;
                let flat = directory.join(format!("{}.yaml", build.name));
                if flat.exists() {
                    context.warn(vec![format!(
                        "{} may hold the same objects without their order",
                        flat.display()
                    )]);
                }
                let path = directory.join(&build.name);
                Layout::new(&build, flux.as_ref())
                    .and_then(|layout| write_layout(&path, &layout))
                    .map(|()| path)
            }
            Some(directory) => write_manifests(directory, group.unwrap_or(&build.name), &build),
        };
        context.out.message(&format!(
            "wrote {}",
            path.map_err(CliError::other)?.display()
        ));
        Ok(())
    }

    fn deliver(&self, build: &mut Build) {
        let delivery = self.delivery.map(|tool| match tool {
            Tool::Flux => Delivery::Flux,
            Tool::Helm => Delivery::Helm,
            Tool::Argo => Delivery::Argo,
        });
        if let Some(delivery) = delivery {
            build.annotate_for(delivery);
        } else if build
            .units()
            .any(|unit| unit.intent.prune_protection || unit.intent.force_replace)
        {
            build.warnings.push(
                "prune-protection and force-replace have no effect without --delivery".to_owned(),
            );
        }
        let lost = build.lost_order(delivery).join(", ");
        let is_linked = self.layout && delivery == Some(Delivery::Flux);
        if !lost.is_empty() && !is_linked {
            build.warnings.push(format!("the order of {lost} is lost when they are applied together; use --delivery flux with --layout, or --delivery argo"));
        }
    }

    fn flux(
        &self,
        directory: &Path,
        name: &str,
        namespace: Option<&str>,
    ) -> Result<Option<FluxLayout>, CliError> {
        if self.delivery != Some(Tool::Flux) {
            if self.flux_source.is_some() || self.flux_path.is_some() {
                return Err(CliError::other(Error::new(
                    "--flux-source and --flux-path require --delivery flux",
                )));
            }
            return Ok(None);
        }
        let path = self.flux_path.as_deref().unwrap_or(directory).join(name);
        let flux = FluxLayout::new(
            namespace.unwrap_or("flux-system"),
            self.flux_source
                .as_deref()
                .unwrap_or("GitRepository/flux-system"),
            &path
                .to_string_lossy()
                .replace(std::path::MAIN_SEPARATOR, "/"),
        );
        flux.map(Some).map_err(|error| {
            CliError::with_hints(
                error,
                ["--flux-source KIND/NAME --flux-path PATH".to_owned()],
            )
        })
    }
}
