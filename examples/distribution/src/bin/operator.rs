//! The operator of the ACME platform: the standard one, under the platform's own name and group.

fn main() -> Result<std::process::ExitCode, Box<dyn std::error::Error>> {
    Ok(kubepkg_distribution::Operator::from(example_distribution::distribution()?).main())
}
