//! Commands for writing and building recipes.

mod build;
mod check;
mod init;
mod publish;
mod update;

use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;

/// The top-level commands of this group.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Create a recipe from a chart or manifests
    Init(init::Arguments),
    /// Check that recipes would install, and declare the CRDs and images of their charts
    Validate(check::Validate),
    /// Print the images of a recipe, pinned by digest
    Images(check::Images),
    /// Build packages from recipes and publish their charts
    Build(build::Build),
    /// Build recipes, and add them to a signed repository in a registry
    Publish(Box<publish::Arguments>),
    /// Publish a directory as a package tree
    Push(build::Push),
    /// Update a recipe, or print the recipe schema
    #[command(subcommand)]
    Recipe(RecipeCommand),
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum RecipeCommand {
    /// Move a recipe to another upstream version and pin it again
    Update(Box<update::Arguments>),
    /// Print the JSON Schema of recipe.yaml, for editors
    Schema,
}

/// Runs a command of this group.
pub(crate) async fn run(
    command: &Command,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let work = Box::pin(async {
        match command {
            Command::Init(arguments) => arguments.run(extensions, context).await,
            Command::Validate(arguments) => arguments.run(extensions, context).await,
            Command::Images(arguments) => arguments.run(extensions, context).await,
            Command::Build(arguments) => arguments.run(extensions, context).await,
            Command::Publish(arguments) => Box::pin(arguments.run(extensions, context)).await,
            Command::Push(arguments) => arguments.run(extensions, context).await,
            Command::Recipe(RecipeCommand::Update(arguments)) => {
                return arguments.run(extensions, context).await;
            }
            Command::Recipe(RecipeCommand::Schema) => {
                context.write(kubepkg_build::Recipe::json_schema())
            }
        }
        .map(|()| Exit::Done)
    });
    // Plugins run in their own process group, which Ctrl-C does not reach. Dropping the work ends them.
    tokio::select! {
        result = work => result,
        Ok(()) = tokio::signal::ctrl_c() => Err(CliError::other("interrupted")),
    }
}
