//! The options that all draft commands share, and how their errors are reported.

use kubepkg_api::GoDuration;
use kubepkg_client::draft::{DraftError, Drafts};
use kubepkg_draft::{Functions, Mapping};

use crate::args::positive;
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;

#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Cluster options")]
pub(super) struct Scope {
    /// Namespace of the drafts [default: that of the kubeconfig context]
    #[arg(short, long, global = true)]
    namespace: Option<String>,
    /// Return once the change is requested, without waiting for its result
    #[arg(long, global = true)]
    pub(super) no_wait: bool,
    /// How long to wait for the operator
    #[arg(long, global = true, value_name = "DURATION", default_value = "5m", value_parser = positive)]
    timeout: GoDuration,
    /// Run this executable for a function image in local renders, upgrades and previews (repeatable)
    #[arg(
        long,
        global = true,
        value_name = "IMAGE=FILE",
        help_heading = "Pipelines"
    )]
    function: Vec<Mapping>,
    #[arg(skip)]
    pub(super) functions: Functions,
}

impl Scope {
    /// With a distribution's functions, and those of the command line over them.
    pub(super) fn with_functions(&self, functions: &Functions) -> Self {
        Self {
            functions: functions.clone().with_mappings(&self.function),
            ..self.clone()
        }
    }

    pub(super) async fn open(&self, context: &Context) -> Result<Drafts, CliError> {
        let drafts = Drafts::open(
            context.connection.client().await?,
            context.group.clone(),
            self.namespace.as_deref(),
        )
        .await?;
        Ok(drafts
            .functions(self.functions.clone())
            .wait(!self.no_wait)
            .timeout(self.timeout.to_std().unwrap_or_default()))
    }
}

/// The URL of a repository, with a relative path made absolute, since it is recorded and used from elsewhere.
pub(super) fn absolute(url: &str) -> String {
    let path = std::fs::canonicalize(url)
        .ok()
        .filter(|_| std::path::Path::new(url).is_relative());
    path.map_or_else(|| url.to_owned(), |path| path.display().to_string())
}

impl From<kubepkg_draft::Error> for CliError {
    fn from(error: kubepkg_draft::Error) -> Self {
        let hint = "pull into a new directory and repeat the edit there, or overwrite the other changes with push --force";
        let hints = matches!(error, kubepkg_draft::Error::Diverged { .. }).then(|| hint.to_owned());
        Self::with_hints(error, hints)
    }
}

impl From<DraftError> for CliError {
    fn from(error: DraftError) -> Self {
        match error {
            DraftError::Client(error) => error.into(),
            DraftError::Content(error) => error.into(),
            DraftError::Timeout { .. } => Self::other(error).with_exit(Exit::NotReady),
            other => Self::other(other),
        }
    }
}
