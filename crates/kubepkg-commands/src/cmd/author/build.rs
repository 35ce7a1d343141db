//! `build` and `push`.

use std::path::PathBuf;

use kubepkg_build::{BuildError, Builder, BuiltPackage, Origin, Recipe, Tree};

use crate::context::Context;
use crate::error::CliError;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::progress::during;
use crate::recipes::Settings;

#[derive(Debug, clap::Args)]
pub(crate) struct Build {
    /// Recipe directories, or directories to search for recipes
    #[arg(required = true, value_name = "DIR")]
    recipes: Vec<PathBuf>,
    /// Publish the charts below this address; without it, only build
    #[arg(long, value_name = "oci://HOST/PATH")]
    registry: Option<String>,
    /// Directory for the PackageSource files
    #[arg(short, long, value_name = "DIR", default_value = "dist")]
    output: PathBuf,
    /// Also write the unpacked charts below this directory
    #[arg(long, value_name = "DIR")]
    work_dir: Option<PathBuf>,
    /// Skip the checks of validate
    #[arg(long)]
    no_validate: bool,
    #[command(flatten)]
    settings: Settings,
}

impl Build {
    pub(super) async fn run(
        &self,
        extensions: &Extensions,
        context: &mut Context,
    ) -> Result<(), CliError> {
        let builder = self.settings.builder(extensions, context)?;
        let mut packages = Vec::new();
        for root in &self.recipes {
            for dir in Recipe::discover(root)? {
                let recipe = Recipe::load(dir)?;
                let package = crate::recipes::build(&builder, &recipe, context).await?;
                if !self.no_validate {
                    check(&package, &recipe, context)?;
                }
                packages.push(package);
            }
        }
        for package in &packages {
            self.show(package, context)?;
        }
        let Some(registry) = &self.registry else {
            for package in &packages {
                context.out.message(&format!(
                    "built {}; pass --registry to publish it",
                    package.id()
                ));
            }
            return Ok(());
        };
        self.check_output()?;
        let push = builder.publish_all(&packages, registry);
        for (built, published) in packages
            .iter()
            .zip(during("pushing", &mut context.out, push).await?)
        {
            let verb = match (built.charts().len(), published.pushed()) {
                (0, _) => "built",
                (_, 0) => "already published",
                _ => "published",
            };
            context.out.message(&format!(
                "{verb} {}: wrote {}",
                built.id(),
                published.write(&self.output)?.display()
            ));
        }
        Ok(())
    }

    fn show(&self, package: &BuiltPackage, context: &mut Context) -> Result<(), CliError> {
        context.warn(package.warnings().iter().map(ToString::to_string).collect());
        for chart in package.charts() {
            context.out.result(&format!(
                "{}/{} {}",
                package.id(),
                chart.name(),
                chart.content_digest()
            ))?;
        }
        if let Some(dir) = self
            .work_dir
            .as_ref()
            .filter(|_| !package.charts().is_empty())
        {
            context.out.message(&format!(
                "wrote charts to {}",
                package.write_charts(dir)?.display()
            ));
        }
        Ok(())
    }

    /// Fails before anything is published if the output directory cannot be written.
    fn check_output(&self) -> Result<(), CliError> {
        let existing = self.output.ancestors().find(|path| path.exists());
        tempfile::tempfile_in(existing.unwrap_or(".".as_ref()))
            .map(drop)
            .map_err(|error| {
                CliError::other(format!(
                    "cannot write to {}: {error}",
                    self.output.display()
                ))
            })
    }
}

/// Refuses a package that can never install, and warns of the other findings.
fn check(package: &BuiltPackage, recipe: &Recipe, context: &mut Context) -> Result<(), CliError> {
    let found = package.check(recipe);
    context.warn(found.warnings.iter().map(ToString::to_string).collect());
    if found.errors.is_empty() {
        return Ok(());
    }
    let hint = "--no-validate, to build it anyway".to_owned();
    Err(CliError::with_hints(
        BuildError::Invalid(found.errors),
        [hint],
    ))
}

#[derive(Debug, clap::Args)]
pub(crate) struct Push {
    /// Directory with the package's charts
    dir: PathBuf,
    /// Where to publish it; an existing tag is moved
    #[arg(value_name = "oci://HOST/PATH:TAG")]
    reference: String,
    /// Address of the source code, recorded in the manifest
    #[arg(long, value_name = "URL")]
    source: Option<String>,
    /// Revision of the source code, recorded in the manifest
    #[arg(long)]
    revision: Option<String>,
    #[command(flatten)]
    network: Network,
}

impl Push {
    pub(super) async fn run(
        &self,
        extensions: &Extensions,
        context: &mut Context,
    ) -> Result<(), CliError> {
        let files = Tree::read_dir(&self.dir, |_, _| false).map_err(CliError::other)?;
        let mut origin = Origin::default();
        origin.source = self.source.clone().unwrap_or_default();
        origin.revision = self.revision.clone().unwrap_or_default();
        let url = Builder::new(self.network.options(extensions)?)?
            .push_tree(&files, &self.reference, &origin)
            .await?;
        if context.format.is_data() {
            return context
                .write(&serde_json::json!({"url": url, "contentDigest": files.digest()}));
        }
        Ok(context.out.result(&url)?)
    }
}
