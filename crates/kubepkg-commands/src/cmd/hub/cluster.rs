//! `cluster add`, `list` and `remove`.

use std::path::PathBuf;

use kube::ResourceExt;
use kube::api::ListParams;
use kubepkg_api::GoDuration;
use kubepkg_api::v1::Cluster;
use kubepkg_client::hub::{MemberConfig, Registration, unregister};

use crate::args::positive;
use crate::context::Context;
use crate::error::CliError;
use crate::listing::{print_objects, readiness};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Register a member, or update its credentials and add labels
    Add(Add),
    /// List the members and whether the hub reaches them
    List,
    /// Remove a member, and from it the packages that sets installed
    Remove(Remove),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Add {
    /// Name of the member
    name: String,
    /// Kubeconfig of the member; to name the hub's, put another --kubeconfig before "cluster"
    #[arg(long, value_name = "FILE")]
    kubeconfig: PathBuf,
    /// Context in the member's kubeconfig [default: its current context]
    #[arg(long, value_name = "NAME")]
    member_context: Option<String>,
    /// Label for sets to select (repeatable)
    #[arg(long, value_name = "KEY=VALUE", value_parser = label)]
    label: Vec<(String, String)>,
    /// Namespace of the Secret, and of the service account on the member
    #[arg(short, long, default_value = "kubepkg-system")]
    namespace: String,
    /// Create a least-privilege service account on the member and store its token instead of your credentials
    #[arg(long)]
    create_service_account: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Remove {
    /// Name of the member
    name: String,
    /// Leave the member as it is; it need not be reachable
    #[arg(long)]
    keep_packages: bool,
    /// Skip the confirmation prompt
    #[arg(short, long)]
    yes: bool,
    /// How long to wait for the cleanup
    #[arg(long, value_name = "DURATION", default_value = "10m", value_parser = positive)]
    timeout: GoDuration,
}

fn label(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=')
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .ok_or("expected KEY=VALUE")
}

impl Command {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), CliError> {
        match self {
            Self::Add(add) => add.run(context).await,
            Self::List => list(context).await,
            Self::Remove(remove) => remove.run(context).await,
        }
    }
}

impl Add {
    async fn run(&self, context: &mut Context) -> Result<(), CliError> {
        let config = MemberConfig::read(&self.kubeconfig, self.member_context.as_deref())?;
        let mut registration = Registration::new(&self.name, config);
        registration.labels.extend(self.label.iter().cloned());
        registration.namespace.clone_from(&self.namespace);
        registration.create_service_account = self.create_service_account;
        context.connection.kubeconfig =
            hub_kubeconfig(std::env::args_os().map(|word| word.display().to_string()));
        let member = Box::pin(registration.apply(&*context.cluster().await?)).await?;
        context.out.message(&format!("cluster {} added", self.name));
        if context.format.is_data() {
            context.write(&serde_json::json!(member))
        } else {
            Ok(())
        }
    }
}

/// The `--kubeconfig` before `add`. The parser keeps only the one after it, which is the member's.
fn hub_kubeconfig(words: impl Iterator<Item = String>) -> Option<PathBuf> {
    let mut words = words.take_while(|word| word != "add");
    let flag = words.find(|word| word.starts_with("--kubeconfig"))?;
    flag.strip_prefix("--kubeconfig=")
        .map(PathBuf::from)
        .or_else(|| words.next().map(PathBuf::from))
}

impl Remove {
    async fn run(&self, context: &mut Context) -> Result<(), CliError> {
        let (hub, name) = (context.cluster().await?, &self.name);
        if !self.yes && !self.keep_packages {
            let sets = kubepkg_client::hub::sets_on(&hub, name).await?;
            if !sets.is_empty()
                && !context.out.confirm(&format!(
                    "Remove {name} and uninstall the packages of {} from it?",
                    sets.join(", ")
                ))?
            {
                return Err(CliError::Aborted);
            }
        }
        unregister(
            &hub,
            name,
            self.keep_packages,
            self.timeout.to_std().unwrap_or_default(),
        )
        .await?;
        context.out.message(&format!("cluster {name} removed"));
        Ok(())
    }
}

async fn list(context: &mut Context) -> Result<(), CliError> {
    let listed = context
        .cluster()
        .await?
        .list::<Cluster>(ListParams::default())
        .await?;
    context.warn(listed.warnings);
    let members: Vec<_> = listed.objects.into_values().collect();
    print_objects(
        context,
        &members,
        ["NAME", "KUBERNETES", "READY", "LABELS", "STATUS"],
        |member| {
            let status = member.status.clone().unwrap_or_default();
            let [ready, mut message] = readiness(&status.conditions);
            if member.metadata.deletion_timestamp.is_some() {
                message.insert_str(0, "being removed; ");
            }
            let labels: Vec<_> = member
                .labels()
                .iter()
                .map(|(key, value)| format!("{key}={value}"))
                .collect();
            vec![[
                member.name_any(),
                status.kubernetes_version,
                ready,
                labels.join(","),
                message,
            ]]
        },
    )
}
