//! The command line of the ACME platform: the standard one, under the platform's own name and group.

use std::error::Error;
use std::process::ExitCode;

use example_distribution::{GROUP, applications, plugins, repository, support};
use kubepkg_commands::Cli;

fn main() -> Result<ExitCode, Box<dyn Error>> {
    let mut cli = Cli::new("acme", env!("CARGO_PKG_VERSION"))
        .group(GROUP.parse()?)
        .install_hint("acme-operator crds | kubectl apply --server-side -f -")
        .command(support::Support)
        .hide("chart")
        .transports(repository::transports())
        .admission(repository::admission())
        .plugins(plugins::plugins())
        .applications(applications::registry()?);
    if let Some(stable) = repository::stable()? {
        cli = cli.default_repository("stable", stable);
    }
    Ok(cli.main())
}
