//! The command line of the ACME platform: the standard one, under the platform's own name and group.

use std::error::Error;
use std::process::ExitCode;

use example_distribution::{applications, distribution, plugins, support};
use kubepkg_commands::Cli;

fn main() -> Result<ExitCode, Box<dyn Error>> {
    Ok(Cli::from(distribution()?)
        .command(support::Support(distribution()?))
        .hide("chart")
        .plugins(plugins::plugins())
        .applications(applications::registry()?)
        .main())
}
