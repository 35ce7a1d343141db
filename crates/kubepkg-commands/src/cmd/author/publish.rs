//! `publish`: builds recipes and releases them in a repository that lives in a registry.

use std::path::PathBuf;

use jiff::Timestamp;
use kubepkg_build::Recipe;
use kubepkg_repo::{IndexBuilder, sign_source};

use crate::context::Context;
use crate::error::CliError;
use crate::extensions::Extensions;
use crate::recipes::Settings;
use crate::repositories::remote;
use crate::show::count;
use crate::signing::{SigningArgs, private_keys, signers, unpublished};

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Recipe directories, or directories to search for recipes; without any, the index is only signed again
    #[arg(value_name = "DIR")]
    recipes: Vec<PathBuf>,
    /// Where the charts and the index go
    #[arg(long, value_name = "oci://HOST/PATH")]
    to: String,
    /// Publish this root of trust, with the versions in root/ next to it
    #[arg(long, value_name = "FILE")]
    root: Option<PathBuf>,
    /// Private key of a delegation, to sign the built versions with (repeatable)
    #[arg(long, value_name = "FILE")]
    package_key: Vec<PathBuf>,
    #[command(flatten)]
    signing: SigningArgs,
    #[command(flatten)]
    settings: Settings,
}

impl Arguments {
    pub(super) async fn run(
        &self,
        extensions: &Extensions,
        context: &mut Context,
    ) -> Result<(), CliError> {
        let (keys, remote) = (
            self.signing.keys()?,
            remote(self.settings.network.options(extensions)?)?,
        );
        let package_keys = private_keys(&self.package_key, &[])?;
        let signers = signers(&keys);
        let mut publisher = self.signing.publisher(&remote, &self.to, &signers)?;
        if let Some(root) = &self.root {
            publisher = publisher.with_root(root).map_err(unpublished)?;
        }
        // Wrong keys and roots show before anything is built or pushed.
        match publisher
            .check(Timestamp::now())
            .await
            .map_err(unpublished)?
            .and_then(|index| index.generated())
        {
            Some(generated) => context
                .out
                .message(&format!("merging the index of {generated}")),
            None if self.recipes.is_empty() => {
                return Err(CliError::other(format!(
                    "{} has no index yet; name a recipe",
                    self.to
                )));
            }
            None => context
                .out
                .message(&format!("starting a new index at {}", self.to)),
        }
        let (builder, mut packages) = (self.settings.builder(extensions, context)?, Vec::new());
        for root in &self.recipes {
            for directory in Recipe::discover(root)? {
                let package =
                    crate::recipes::build(&builder, &Recipe::load(directory)?, context).await?;
                context.warn(package.warnings().iter().map(ToString::to_string).collect());
                packages.push(package);
            }
        }
        let mut sources = Vec::new();
        let push = builder.publish_all(&packages, &self.to);
        for published in crate::progress::during("pushing", &mut context.out, push).await? {
            let mut source = published.package_source().clone();
            for key in &package_keys {
                sign_source(&mut source, key).await.map_err(unpublished)?;
            }
            sources.push(source);
        }
        let add = |index: &mut IndexBuilder| {
            let mut sources = packages.iter().zip(&sources);
            sources.try_for_each(|(built, source)| index.insert(&built.id(), source.clone()))
        };
        let repository = publisher
            .update(Timestamp::now(), add)
            .await
            .map_err(unpublished)?;
        context.warn(repository.warnings(Timestamp::now()));
        let index = repository.published_index();
        for package in &packages {
            context.out.message(&format!("published {}", package.id()));
        }
        let versions = index
            .packages()
            .map(|package| package.releases().len())
            .sum();
        let packages = count(index.packages().count(), "package");
        Ok(context.out.result(&format!(
            "{}: {packages}, {}",
            self.to,
            count(versions, "version")
        ))?)
    }
}
