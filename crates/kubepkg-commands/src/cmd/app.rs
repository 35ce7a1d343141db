//! Commands for OAM applications.

mod destination;

use std::path::PathBuf;

use clap::{ArgGroup, Args, Subcommand};
use kubepkg_build::builtin::oam::Project;
use kubepkg_oam::{Build, Diagnostic, Error, ErrorKind, Registry};
use serde_json::{Value, json};

use self::destination::Destination;
use crate::args::Format;
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::out::Label;
use crate::table::{Cell, Table};

/// The top-level commands of this group.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Compile OAM Applications to Kubernetes manifests
    App(Box<App>),
}

#[derive(Debug, Args)]
pub(crate) struct App {
    /// File with CRDs that add or update component types (repeatable)
    #[arg(long, global = true, value_name = "FILE")]
    crd: Vec<PathBuf>,
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Print the manifests of an application
    #[command(group = ArgGroup::new("target").args(["profile", "environment"]).required(true))]
    Build {
        /// Build only one of the ordered groups
        #[arg(long, value_name = "NAME", conflicts_with = "layout")]
        group: Option<String>,
        #[command(flatten)]
        destination: Destination,
        #[command(flatten)]
        input: Input,
    },
    /// Report every problem in an application
    Validate(Input),
    /// List the types, or describe the properties of one
    Explain {
        /// For example webservice, webservice.probes or trait/ingress
        #[arg(value_name = "TYPE[.FIELD]")]
        query: Option<String>,
        /// Show nested fields
        #[arg(long, requires = "query")]
        recursive: bool,
    },
    /// Print the JSON Schema of Applications, for editors
    Schema,
}

#[derive(Debug, Args)]
struct Input {
    /// Application file, or a directory with app.yaml
    #[arg(value_name = "APP")]
    application: PathBuf,
    /// ClusterProfile that provides capabilities such as ingress
    #[arg(long, value_name = "FILE")]
    profile: Option<PathBuf>,
    /// Take the profile and values from a named environment
    #[arg(long, value_name = "NAME", conflicts_with_all = ["profile", "values"])]
    environment: Option<String>,
    /// EnvironmentSet [default: environments.yaml beside the application]
    #[arg(long, value_name = "FILE", requires = "environment")]
    environments: Option<PathBuf>,
    /// File of parameter values (repeatable)
    #[arg(long, value_name = "FILE")]
    values: Vec<PathBuf>,
    /// Set a parameter (repeatable)
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment)]
    set: Vec<(String, Value)>,
    /// Override the application's namespace
    #[arg(short, long)]
    namespace: Option<String>,
    /// EnvironmentPolicy with limits, defaults and permissions
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Prefix of the component label and the tier annotation
    #[arg(long, default_value = Project::DOMAIN)]
    domain: Option<String>,
    /// Namespace for Flux objects and the ConfigMaps and Secrets they read
    #[arg(long, value_name = "NAMESPACE")]
    flux_namespace: Option<String>,
    /// Cluster identifier passed to a distribution's own types
    #[arg(long, value_name = "ID", default_value = "local")]
    cluster_id: Option<String>,
    /// File with CapabilityDefinitions, in addition to definitions/ (repeatable)
    #[arg(long, value_name = "FILE")]
    capability_def: Vec<PathBuf>,
    /// Refuse a custom capability that has no definition
    #[arg(long)]
    strict_capabilities: bool,
    /// Compile as a recipe with this spec.format does
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = clap::value_parser!(u8).range(1..=2))]
    recipe_format: u8,
    #[command(flatten, next_help_heading = "Downloading charts and manifests")]
    network: Network,
}

fn assignment(text: &str) -> Result<(String, Value), &'static str> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE")?;
    Ok((name.to_owned(), value.into()))
}

impl Input {
    fn project(&self) -> Project {
        let mut project = Project::default();
        project.application.clone_from(&self.application);
        project.profile.clone_from(&self.profile);
        project.environment.clone_from(&self.environment);
        project.environments.clone_from(&self.environments);
        project.values.clone_from(&self.values);
        project.set.extend(self.set.iter().cloned());
        project.namespace.clone_from(&self.namespace);
        project.policy.clone_from(&self.policy);
        project.domain.clone_from(&self.domain);
        project.flux_namespace.clone_from(&self.flux_namespace);
        project.cluster_id.clone_from(&self.cluster_id);
        project.capability_defs.clone_from(&self.capability_def);
        project.strict_capabilities = self.strict_capabilities;
        if self.recipe_format == 1 {
            project.format = kubepkg_oam::Format::V1;
        }
        project
    }
}

/// Runs a command of this group.
pub(crate) async fn run(
    Command::App(app): &Command,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let mut types = Project::default();
    types.crds.clone_from(&app.crd);
    let registry = types
        .extend(extensions.applications.clone())
        .map_err(CliError::other)?;
    match &app.action {
        Action::Build {
            group,
            destination,
            input,
        } => {
            let mut project = input.project();
            project.group.clone_from(group);
            let build = match project
                .compile(registry, input.network.options(extensions)?)
                .await
            {
                Ok(build) => build,
                Err(error) => return Ok(report(&error, context)),
            };
            destination.write(
                build,
                group.as_deref(),
                input.flux_namespace.as_deref(),
                context,
            )?;
        }
        Action::Validate(input) => {
            let result = input
                .project()
                .compile(registry, input.network.options(extensions)?)
                .await;
            return validated(
                &result.and_then(|build| build.to_yaml().map(|_| build)),
                context,
            );
        }
        Action::Explain { query: None, .. } => list(&registry, context)?,
        Action::Explain {
            query: Some(query),
            recursive,
        } => {
            let hint = format!("{} app explain", context.program);
            let text = registry
                .explain(query, *recursive)
                .map_err(|error| CliError::with_hints(error, [hint]))?;
            if is_structured(context) {
                context.write(&json!({"query": query, "text": text}))?;
            } else {
                context.out.result(&text)?;
            }
        }
        Action::Schema => context.write(&registry.json_schema().map_err(CliError::other)?)?,
    }
    Ok(Exit::Done)
}

fn is_structured(context: &Context) -> bool {
    matches!(context.format, Format::Json | Format::Yaml)
}

/// Prints one unwrapped line for each problem, which editors and CI annotations can parse.
fn report(error: &Error, context: &mut Context) -> Exit {
    let mut hints = std::collections::BTreeSet::new();
    for problem in error.diagnostics() {
        context
            .out
            .message(&format!("{} {problem}", Label::Bad.paint("error:")));
        hints.extend(match problem.kind {
            ErrorKind::UnknownField if problem.path.contains(".properties") => Some("explain TYPE"),
            ErrorKind::NoHandler => Some("explain"),
            ErrorKind::MissingCapability => Some("validate APP --profile FILE"),
            _ => None,
        });
    }
    for hint in hints {
        context
            .out
            .message(&format!("  try: {} app {hint}", context.program));
    }
    Exit::Error
}

fn validated(result: &Result<Build, Error>, context: &mut Context) -> Result<Exit, CliError> {
    let build = match result {
        Ok(build) => build,
        Err(error) if is_structured(context) => {
            let errors: Value = error.diagnostics().iter().map(diagnostic).collect();
            return context
                .write(&json!({"valid": false, "errors": errors}))
                .map(|()| Exit::Error);
        }
        Err(error) => return Ok(report(error, context)),
    };
    let groups: Vec<_> = build
        .groups
        .iter()
        .map(|group| group.name.clone())
        .collect();
    let (name, objects, apis) = (
        &build.name,
        build.objects().count(),
        Vec::from_iter(build.required_apis()),
    );
    if is_structured(context) {
        context.write(&json!({
            "valid": true, "errors": [], "warnings": build.warnings,
            "name": name, "objects": objects, "groups": groups, "requiredApis": apis,
        }))?;
        return Ok(Exit::Done);
    }
    context.warn(build.warnings.clone());
    context
        .out
        .result(&format!("{name}: ok\n  objects: {objects}"))?;
    for (title, names) in [("ordered groups", groups), ("required APIs", apis)] {
        if !names.is_empty() {
            context
                .out
                .result(&format!("  {title}: {}", names.join(", ")))?;
        }
    }
    Ok(Exit::Done)
}

fn diagnostic(problem: &Diagnostic) -> Value {
    let (line, column) = problem.position.unzip();
    let class = match problem.kind {
        ErrorKind::Violation(class) => Some(class.as_str()),
        _ => None,
    };
    json!({
        "file": problem.file, "line": line, "column": column, "path": problem.path,
        "component": problem.component, "class": class, "message": problem.message(),
    })
}

fn list(registry: &Registry, context: &mut Context) -> Result<(), CliError> {
    let rows = registry.definitions().map(|definition| {
        [
            format!("{}/{}", definition.position(), definition.name()),
            definition.description().to_owned(),
        ]
    });
    if is_structured(context) {
        return context.write(
            &rows
                .map(|[name, description]| json!({"type": name, "description": description}))
                .collect(),
        );
    }
    let mut table = Table::new(&["TYPE", "DESCRIPTION"]);
    rows.for_each(|row| table.row(row.map(Cell::from)));
    Ok(context.out.result(&table.render())?)
}
