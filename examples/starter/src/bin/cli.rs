//! The command line.

fn main() -> Result<std::process::ExitCode, Box<dyn std::error::Error>> {
    Ok(kubepkg_commands::Cli::from(nimbus::distribution()?).main())
}
