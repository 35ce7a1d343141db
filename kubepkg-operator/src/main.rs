//! The reference operator: the library with its standard options.

use std::process::ExitCode;

fn main() -> ExitCode {
    let operator = kubepkg_operator::Operator::default();
    #[cfg(feature = "starlark")]
    let operator = operator.functions(kubepkg_starlark::init());
    operator.main()
}
