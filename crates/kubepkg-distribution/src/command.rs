//! The command line of an operator: run, or print the CRDs.

use std::io::{IsTerminal, Write};

use clap::{Args, CommandFactory, Parser, Subcommand};
use kubepkg_api::{ApiGroup, crd};
use tracing_subscriber::EnvFilter;

use crate::flags::Flags;
use crate::options::{Extensions, Options};
use crate::platform_flags::PlatformFlags;
use crate::run::run_with;

#[derive(Debug, Parser)]
#[command(
    about = "Installs, upgrades, rolls back and removes packages",
    disable_help_subcommand = true,
    args_override_self = true
)]
pub(crate) struct Command {
    #[command(flatten)]
    pub(crate) flags: Flags,
    #[command(flatten)]
    pub(crate) platform: PlatformFlags,
    #[command(subcommand)]
    pub(crate) verb: Option<Verb>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Print the CustomResourceDefinitions, for `kubectl apply --server-side -f -`.
    Crds(Crds),
}

#[derive(Debug, Args)]
pub(crate) struct Crds {
    /// API group of the custom resources.
    #[arg(long, value_name = "GROUP", default_value_t = ApiGroup::default())]
    api_group: ApiGroup,
}

/// The command line with a distribution's name and defaults.
pub(crate) fn definition(options: &Options) -> clap::Command {
    let backends = options.backends.names().join(", ");
    options.flags.as_defaults(
        Command::command()
            .mut_arg("backend", |argument| {
                argument.help(format!("Backend that installs components: {backends}"))
            })
            .name(options.name)
            .version(options.version),
    )
}

type Failure = Box<dyn std::error::Error>;

pub(crate) fn crds(arguments: &Crds) -> Result<(), Failure> {
    let mut out = std::io::stdout().lock();
    for definition in crd::crds(&arguments.api_group) {
        write!(out, "---\n{}", crd::to_yaml(&definition)?)?;
    }
    Ok(())
}

pub(crate) fn work(options: &Options, extensions: &Extensions) -> Result<(), Failure> {
    log(options.flags.log_json);
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()?;
    let result = runtime.block_on(run_with(options, extensions));
    // A blocked thread must not keep a former leader alive.
    runtime.shutdown_timeout(std::time::Duration::from_secs(1));
    Ok(result?)
}

/// The log goes to standard error; `RUST_LOG` chooses what is in it.
fn log(json: bool) {
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("info"));
    let colours = std::io::stderr().is_terminal()
        && std::env::var_os("NO_COLOR").is_none_or(|v| v.is_empty());
    let to = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_ansi(colours)
        .with_writer(std::io::stderr);
    if json {
        to.json().init();
    } else {
        to.init();
    }
}

#[cfg(test)]
mod tests {
    use clap::FromArgMatches as _;

    use super::*;

    fn parse(flags: &Flags, arguments: &[&str]) -> Command {
        let command = flags.as_defaults(Command::command().name("acme-operator"));
        let all = std::iter::once("acme-operator").chain(arguments.iter().copied());
        Command::from_arg_matches(&command.try_get_matches_from(all).unwrap()).unwrap()
    }

    #[test]
    fn a_distribution_sets_defaults_that_flags_override() {
        let group: ApiGroup = "packages.acme.example".parse().unwrap();
        let flags = Flags {
            api_group: group.clone(),
            package_workers: 9,
            ..Flags::default()
        };
        let command = parse(&flags, &[]);
        assert_eq!(
            (command.flags.api_group, command.flags.package_workers),
            (group.clone(), 9)
        );
        assert_eq!(
            parse(&flags, &["--package-workers", "2"])
                .flags
                .package_workers,
            2
        );
        let Some(Verb::Crds(crds)) = parse(&flags, &["crds"]).verb else {
            panic!("no crds")
        };
        assert_eq!(crds.api_group, group);
    }

    #[test]
    fn every_default_can_be_given_as_a_flag() {
        let flags = Flags::default();
        assert_eq!(
            parse(&flags, &[]).flags.metrics_bind_address,
            flags.metrics_bind_address
        );
        assert_eq!(parse(&flags, &[]).flags.retry_backoff, flags.retry_backoff);
        assert_eq!(
            parse(&flags, &[]).flags.retry_backoff_max,
            flags.retry_backoff_max
        );
        assert_eq!(
            parse(&flags, &[]).flags.recheck_interval,
            flags.recheck_interval
        );
    }
}
