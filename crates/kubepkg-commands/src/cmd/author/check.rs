//! `validate` and `images`.

use std::path::PathBuf;

use kubepkg_build::{Recipe, Validation};
use serde_json::json;

use crate::args::Format;
use crate::context::Context;
use crate::error::CliError;
use crate::extensions::Extensions;
use crate::out::Label;
use crate::recipes::Settings;

#[derive(Debug, clap::Args)]
pub(crate) struct Validate {
    /// Recipe directories, or directories to search for recipes
    #[arg(required = true, value_name = "DIR")]
    recipes: Vec<PathBuf>,
    /// Treat warnings as errors
    #[arg(long)]
    strict: bool,
    #[command(flatten)]
    settings: Settings,
}

impl Validate {
    pub(super) async fn run(
        &self,
        extensions: &Extensions,
        context: &mut Context,
    ) -> Result<(), CliError> {
        let builder = self.settings.builder(extensions, context)?;
        let dirs = self
            .recipes
            .iter()
            .map(Recipe::discover)
            .collect::<Result<Vec<_>, _>>()?
            .concat();
        let mut results = Vec::new();
        for dir in &dirs {
            let label = format!("validating {}", dir.display());
            let mut result =
                crate::progress::during(&label, &mut context.out, builder.validate(dir)).await;
            if self.strict {
                result.errors.append(&mut result.warnings);
            }
            if !context.format.is_data() {
                context.out.result(&describe(&result))?;
            }
            results.push(result);
        }
        if context.format.is_data() {
            context.write(&serde_json::to_value(&results).map_err(CliError::other)?)?;
        }
        match results
            .iter()
            .filter(|result| !result.errors.is_empty())
            .count()
        {
            0 => Ok(()),
            failed => Err(CliError::other(format!(
                "{failed} of {} recipes failed",
                dirs.len()
            ))),
        }
    }
}

fn describe(result: &Validation) -> String {
    let verdict = if result.errors.is_empty() {
        Label::Good.paint("ok")
    } else {
        Label::Bad.paint("FAILED")
    };
    let mut lines = vec![format!("{}: {verdict}", result.recipe.display())];
    lines.extend(
        result
            .errors
            .iter()
            .map(|error| format!("  {} {error}", Label::Bad.paint("error:"))),
    );
    lines.extend(
        result
            .warnings
            .iter()
            .map(|warning| format!("  {} {warning}", Label::Care.paint("warning:"))),
    );
    lines.extend(result.notes.iter().map(|note| format!("  note: {note}")));
    lines.join("\n")
}

#[derive(Debug, clap::Args)]
pub(crate) struct Images {
    /// Recipe directory
    dir: PathBuf,
    #[command(flatten)]
    settings: Settings,
}

impl Images {
    pub(super) async fn run(
        &self,
        extensions: &Extensions,
        context: &mut Context,
    ) -> Result<(), CliError> {
        let images = self
            .settings
            .builder(extensions, context)?
            .images(&Recipe::load(&self.dir)?)
            .await?;
        let text = match context.format {
            Format::Json | Format::Yaml => return context.write(&json!({"images": images})),
            Format::Name => images.join("\n"),
            // Indented for pasting below `spec.package`.
            _ if images.is_empty() => "    images: []".to_owned(),
            _ => format!("    images:\n      - {}", images.join("\n      - ")),
        };
        Ok(context.out.result(&text)?)
    }
}
