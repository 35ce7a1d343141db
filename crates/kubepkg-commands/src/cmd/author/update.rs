//! `recipe update`.

use std::path::PathBuf;

use kubepkg_build::{Recipe, Update, UpdateOptions};

use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::recipes::Settings;

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Recipe directory
    dir: PathBuf,
    /// The new upstream version [default: the latest release of the recipe's chart or Git repository]
    #[arg(long, value_name = "VERSION")]
    to: Option<String>,
    /// Version of a chart source, if it does not follow from --to
    #[arg(long, value_name = "SOURCE=VERSION", value_parser = assignment)]
    chart_version: Vec<(String, String)>,
    /// Leave the list of images unchanged
    #[arg(long)]
    no_images: bool,
    /// Show the changes without writing the recipe
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    settings: Settings,
}

impl Arguments {
    pub(super) async fn run(
        &self,
        extensions: &Extensions,
        context: &mut Context,
    ) -> Result<Exit, CliError> {
        let mut options = UpdateOptions::default();
        options
            .chart_versions
            .extend(self.chart_version.iter().cloned());
        options.skip_images = self.no_images;
        let old = Recipe::load(&self.dir)?;
        let builder = self.settings.builder(extensions, context)?;
        let update = match &self.to {
            Some(to) => builder.update(&old, to, &options).await?,
            None => builder.update_to_latest(&old, &options).await?,
        };
        let changed = update.recipe.text() != old.text();
        if changed && !self.dry_run {
            context
                .out
                .message(&format!("wrote {}", update.recipe.save()?.display()));
        }
        if context.format.is_data() {
            context.write(&serde_json::to_value(&update).map_err(CliError::other)?)?;
        } else {
            context.out.result(&describe(&old, &update))?;
            context.warn(update.warnings.iter().map(ToString::to_string).collect());
        }
        Ok(if changed && self.dry_run {
            Exit::Pending
        } else {
            Exit::Done
        })
    }
}

fn describe(old: &Recipe, update: &Update) -> String {
    let mut lines = vec![format!(
        "{}: {} -> {}",
        old.name(),
        old.chart_version(),
        update.recipe.chart_version()
    )];
    for (heading, items) in [
        ("Charts", &update.charts),
        ("Sources pinned again", &update.sources),
        ("Images added", &update.images_added),
        ("Images removed", &update.images_removed),
        ("CRDs added", &update.crds_added),
        ("CRDs removed", &update.crds_removed),
        (
            "No longer matching (fix before building)",
            &update.unmatched.iter().map(ToString::to_string).collect(),
        ),
    ] {
        if !items.is_empty() {
            lines.push(format!("{heading}:\n  {}", items.join("\n  ")));
        }
    }
    lines.join("\n")
}

fn assignment(text: &str) -> Result<(String, String), &'static str> {
    let (source, version) = text.split_once('=').ok_or("expected SOURCE=VERSION")?;
    Ok((source.to_owned(), version.to_owned()))
}
