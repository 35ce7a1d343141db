//! `repo add`, `repo list` and `repo remove`: the cluster's Repository objects.

use jiff::Timestamp;
use kube::api::{DeleteParams, ListParams, PostParams};
use kubepkg_api::v1::Repository;
use kubepkg_api::{GoDuration, Kind, PackageName, condition, keys};
use kubepkg_repo::{Expiry, Loader, redact_url};
use kubepkg_source::Remote;

use crate::args::{Format, positive};
use crate::context::Context;
use crate::error::CliError;
use crate::extensions::Extensions;
use crate::network::Network;
use crate::out::Label;
use crate::repositories::TrustArgs;
use crate::show::{list_value, object_name};
use crate::table::{Cell, Table};

#[derive(Debug, clap::Args)]
pub(crate) struct Add {
    /// Name of the repository
    #[arg(value_parser = repository_name)]
    name: String,
    /// URL of its index.yaml, or its oci:// location
    url: String,
    /// The highest-priority repository that carries a package shadows the others
    #[arg(
        long,
        value_name = "N",
        default_value_t = 0,
        allow_negative_numbers = true
    )]
    priority: i32,
    /// How often the operator fetches the index [default: 10m]
    #[arg(long, value_name = "DURATION", value_parser = positive)]
    interval: Option<GoDuration>,
    /// Registry that the operator reaches without TLS (repeatable)
    #[arg(long, value_name = "HOST[:PORT]")]
    plain_http_registry: Vec<String>,
    /// Replace the settings of an existing repository
    #[arg(long)]
    force_update: bool,
    #[command(flatten)]
    trust: TrustArgs,
    #[command(flatten)]
    network: Network,
}

/// Like a package name, it becomes a label value.
fn repository_name(text: &str) -> Result<String, &'static str> {
    PackageName::new(text)
        .map(Into::into)
        .map_err(|_| "expected at most 63 lowercase letters, digits, '-' and '.'")
}

fn failed(verb: &str, name: &str) -> impl FnOnce(kube::Error) -> CliError {
    move |error| CliError::Request {
        action: format!("{verb} repository {name}"),
        source: Box::new(error),
    }
}

pub(super) async fn add(
    arguments: &Add,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<(), CliError> {
    let name = arguments.name.as_str();
    let mut spec = arguments.trust.spec(&arguments.url)?;
    spec.priority = arguments.priority;
    spec.interval = arguments.interval;
    spec.plain_http_registries
        .clone_from(&arguments.plain_http_registry);
    let api = context.cluster().await?.api::<Repository>();
    let existing = api.get_opt(name).await.map_err(failed("get", name))?;
    let (repository, outcome) = match existing {
        None => (Repository::new(&context.group, name, spec), "added"),
        Some(existing) if existing.spec.without_defaults() == spec.without_defaults() => {
            (existing, "unchanged")
        }
        Some(mut existing) if arguments.force_update => {
            existing.spec = spec;
            (existing, "updated")
        }
        Some(_) => {
            return Err(CliError::with_hints(
                format!("repository {name} already exists with different settings"),
                ["pass --force-update to replace them".to_owned()],
            ));
        }
    };

    let remote = Remote::new(arguments.network.options(extensions)?).map_err(CliError::other)?;
    let loader = Loader::new(
        remote,
        extensions.transports.clone(),
        extensions.admission.clone(),
    );
    let accepted = loader
        .fetch(&repository, Timestamp::now())
        .await
        .map_err(|error| {
            let hint = error.hint().map(str::to_owned);
            CliError::with_hints(error, hint)
        })?;
    context.warn(accepted.warnings(Timestamp::now()));
    if repository.metadata.uid.is_none() {
        api.create(&PostParams::default(), &repository)
            .await
            .map_err(failed("create", name))?;
    } else if arguments.force_update {
        // Read again, since the operator may have written the status meanwhile.
        let mut current = api.get(name).await.map_err(failed("get", name))?;
        current.spec = repository.spec;
        api.replace(name, &PostParams::default(), &current)
            .await
            .map_err(failed("update", name))?;
    }
    Ok(context
        .out
        .result(&format!("repository {name} {outcome}"))?)
}

pub(super) async fn remove(name: &str, context: &mut Context) -> Result<(), CliError> {
    let unknown = || {
        CliError::with_hints(
            format!("repository {name} does not exist"),
            [format!("{} repo list", context.program)],
        )
    };
    repository_name(name).map_err(|_| unknown())?;
    match context
        .cluster()
        .await?
        .api::<Repository>()
        .delete(name, &DeleteParams::default())
        .await
    {
        Ok(_) => Ok(context.out.result(&format!("repository {name} removed"))?),
        Err(kube::Error::Api(status)) if status.code == 404 => Err(unknown()),
        Err(error) => Err(failed("remove", name)(error)),
    }
}

pub(super) async fn list(context: &mut Context) -> Result<(), CliError> {
    let listed = context
        .cluster()
        .await?
        .list::<Repository>(ListParams::default())
        .await?;
    context.warn(listed.warnings);
    let mut table = Table::new(&["NAME", "PRIORITY", "PACKAGES", "READY", "URL"]);
    for (name, repository) in &listed.objects {
        let status = repository.status.clone().unwrap_or_default();
        let ready = match condition::find(&status.conditions, keys::READY) {
            Some(ready) if ready.status == "True" => Cell::new("True", Label::Good),
            Some(ready) => {
                context
                    .out
                    .warning(&format!("repository {name}: {}", ready.message));
                Cell::new(&format!("{} ({})", ready.status, ready.reason), Label::Bad)
            }
            None => Cell::new("Unknown", Label::Care),
        };
        if let Some(expiry) = Expiry::of_status(&status, Timestamp::now()) {
            context.out.warning(&format!("repository {name}: {expiry}"));
        }
        let spec = &repository.spec;
        table.row([
            name.as_str().into(),
            spec.priority.to_string().into(),
            status.packages.to_string().into(),
            ready,
            redact_url(&spec.url).into(),
        ]);
    }
    match context.format {
        Format::Json | Format::Yaml => context.write(&list_value(listed.objects.values())?)?,
        Format::Name => {
            let names: Vec<_> = listed
                .objects
                .keys()
                .map(|name| object_name::<Repository>(&context.group, name))
                .collect();
            context.out.result(&names.join("\n"))?;
        }
        _ if table.is_empty() => context.out.message(&format!(
            "no repositories; add one with {} repo add",
            context.program
        )),
        _ => context.out.result(&table.render())?,
    }
    Ok(())
}
