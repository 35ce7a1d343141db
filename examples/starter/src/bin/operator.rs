//! The operator.

fn main() -> Result<std::process::ExitCode, Box<dyn std::error::Error>> {
    Ok(kubepkg_distribution::Operator::from(nimbus::distribution()?).main())
}
