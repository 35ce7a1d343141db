//! The `kubepkg` command line: kubepkg's own settings over the library.

use std::process::ExitCode;

fn main() -> ExitCode {
    let cli = kubepkg_cli::Cli::default();
    #[cfg(feature = "starlark")]
    let cli = cli.functions(kubepkg_starlark::init());
    cli.main()
}
