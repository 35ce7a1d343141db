//! Entry points and paths of version 0.1, implemented on [`Cli`](crate::Cli) and `kubepkg-client`.

#![allow(deprecated, reason = "this module implements the deprecated items")]

mod cluster;
pub mod plan;
pub mod removal;

use std::ffi::OsString;
use std::process::ExitCode;

use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::options::Options;
use crate::out::{Color, Out};
use crate::program::Program;

/// Runs the command line of the process, like [`Cli::main`](crate::Cli::main).
pub fn main(options: &Options) -> ExitCode {
    Program {
        options,
        extensions: &Extensions::default(),
    }
    .main()
}

/// Runs one command line, like [`Cli::run`](crate::Cli::run).
pub async fn run(
    options: &Options,
    arguments: impl IntoIterator<Item = OsString>,
    out: impl FnOnce(Color) -> Out,
) -> Exit {
    Program {
        options,
        extensions: &Extensions::default(),
    }
    .run(arguments, out)
    .await
    .0
}

impl crate::Cli {
    /// [`Self::default_repository`] with the released types.
    #[deprecated(note = "use `default_repository`")]
    pub fn repository(
        self,
        name: impl Into<String>,
        spec: impl Into<kubepkg_api::extended::RepositorySpec>,
    ) -> Self {
        self.default_repository(name, spec.into().into())
    }
}
