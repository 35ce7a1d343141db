//! `test`: tries a package in a sandbox, and says what broke.

use std::path::{Path, PathBuf};

use clap::Args;
use kubepkg_api::{DEFAULT_VARIANT, GoDuration};
use kubepkg_build::Recipe;
use kubepkg_host::file::{self, Access};
use serde_json::json;

use crate::args::{Format, positive};
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::out::Label;
use crate::table::{Cell, Table};
use crate::trial::{self, Case, Charts, Finding, Settings, Tried};

/// Arguments of `test`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// A recipe, a PackageSource file with its charts in charts/ next to it, or the directory of either
    #[arg(value_name = "DIR")]
    package: PathBuf,
    /// An older version to upgrade from, in the same form (repeatable, oldest first)
    #[arg(long, value_name = "DIR")]
    from: Vec<PathBuf>,
    /// Variant to test
    #[arg(long, default_value = DEFAULT_VARIANT)]
    variant: String,
    /// Time limit for each component
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = positive)]
    timeout: GoDuration,
    /// Also write the results as JUnit XML
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    #[command(flatten)]
    build: crate::recipes::Settings,
}

pub(crate) async fn run(
    arguments: &Arguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let mut charts = Charts::new().map_err(|failure| CliError::Sandbox(Box::new(failure)))?;
    let mut versions = Vec::new();
    for path in arguments.from.iter().chain([&arguments.package]) {
        versions.push(if is_recipe(path) {
            let builder = arguments.build.builder(extensions, context)?;
            let built = crate::recipes::build(&builder, &Recipe::load(path)?, context).await?;
            Tried::built(path, &built, &mut charts)?
        } else {
            Tried::read(path, &context.group, &mut charts)?
        });
    }
    let name = same_name(&versions)?;
    let group = context.group.clone();
    let settings = Settings {
        group: &group,
        distribution: extensions,
        variant: &arguments.variant,
        timeout: arguments.timeout,
    };
    let cases = trial::run(&settings, &versions, &charts, &mut context.out).await?;
    if let Some(path) = &arguments.junit {
        write(path, &trial::junit(&name, &cases))?;
    }
    show(&name, &cases, context)?;
    let broken = cases.iter().any(|case| !case.findings.is_empty());
    Ok(if broken { Exit::Error } else { Exit::Done })
}

fn is_recipe(path: &Path) -> bool {
    path.ends_with("recipe.yaml") || path.join("recipe.yaml").exists()
}

/// The name of the package, which all versions must have.
fn same_name(versions: &[Tried]) -> Result<String, CliError> {
    let name = versions
        .last()
        .map(|tried| tried.name.clone())
        .unwrap_or_default();
    match versions.iter().find(|tried| tried.name != name) {
        None => Ok(name),
        Some(other) => Err(CliError::Document {
            path: other.file.clone(),
            number: 1,
            problem: format!("it is package {}, not {name}", other.name),
        }),
    }
}

/// Writes a file whole or not at all.
fn write(path: &Path, text: &str) -> Result<(), CliError> {
    file::replace(path, text.as_bytes(), Access::Unchanged).map_err(|source| CliError::WriteFile {
        path: path.to_owned(),
        source,
    })
}

fn show(name: &str, cases: &[Case], context: &mut Context) -> Result<(), CliError> {
    match context.format {
        Format::Json | Format::Yaml => {
            context.write(&json!({ "package": name, "cases": cases }))?;
        }
        Format::Name => {
            let broken = cases.iter().filter(|case| !case.findings.is_empty());
            let names: Vec<String> = broken
                .map(|case| format!("{} {}", case.version, case.step))
                .collect();
            context.out.result(&names.join("\n"))?;
        }
        Format::Table | Format::Wide => {
            context.out.result(&table(cases).render())?;
            for case in cases {
                for finding in &case.findings {
                    context.out.result(&paragraph(name, case, finding))?;
                }
            }
        }
    }
    Ok(())
}

fn table(cases: &[Case]) -> Table {
    let mut table = Table::new(&["VERSION", "STEP", "RESULT", "FINDINGS", "TIME"]);
    for case in cases {
        let label = match case.result() {
            "ok" => Label::Good,
            "failed" => Label::Bad,
            _ => Label::Care,
        };
        table.row([
            case.version.as_str().into(),
            case.step.as_str().into(),
            Cell::new(case.result(), label),
            case.findings.len().to_string().into(),
            format!("{:.1}s", case.took.as_secs_f64()).into(),
        ]);
    }
    table
}

/// One finding, as errors are written.
fn paragraph(name: &str, case: &Case, finding: &Finding) -> String {
    let head = format!(
        "{} {name} {} ({}): {}",
        Label::Bad.paint(&finding.rule.to_string()),
        case.version,
        case.step,
        finding.object
    );
    let place = if finding.place.is_empty() {
        String::new()
    } else {
        format!("\n  at: {}", finding.place)
    };
    format!(
        "\n{head}\n  {}{place}\n  {} {}",
        finding.message,
        Label::Head.paint("try:"),
        finding.remedy
    )
}
