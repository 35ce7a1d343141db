//! The builder with which a distribution assembles its command line.

use std::ffi::OsString;
use std::process::ExitCode;

use kubepkg_api::ApiGroup;
use kubepkg_api::v1::RepositorySpec;
use kubepkg_build::builtin::oam::ApplicationSource;
use kubepkg_distribution::Distribution;

use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::options::{ExtraCommand, Options};
use crate::out::{Color, Out};
use crate::program::Program;

/// A command line. Make it from a [`Distribution`], or with the methods here. The default is `kubepkg` itself.
#[derive(Debug, Default)]
#[must_use]
pub struct Cli {
    options: Options,
    extensions: Extensions,
}

impl From<Options> for Cli {
    fn from(options: Options) -> Self {
        let extensions = Distribution::new(&options.name, &options.version).into();
        Self {
            options,
            extensions,
        }
    }
}

impl From<Distribution> for Cli {
    fn from(distribution: Distribution) -> Self {
        let name = &distribution.name;
        let image = if distribution.image.is_some() {
            ""
        } else {
            " --image REF"
        };
        let mut cli = Self::new(name, &distribution.version)
            .group(distribution.group.clone())
            .install_hint(format!("{name} bootstrap{image}"));
        cli.extensions.distribution = distribution;
        cli
    }
}

impl Cli {
    /// All built-in commands under another name. Help, messages and completions use it.
    pub fn new(name: impl Into<String>, version: impl Into<String>) -> Self {
        let name = name.into();
        Self::from(Options {
            install_hint: format!("install the {name} operator in the cluster"),
            name,
            version: version.into(),
            ..Options::default()
        })
    }

    /// Sets the first line of `--help`.
    pub fn about(mut self, about: impl Into<String>) -> Self {
        self.extensions.about = Some(about.into());
        self
    }

    /// Sets the default of `--api-group`.
    pub fn group(mut self, group: ApiGroup) -> Self {
        self.options.group = group;
        self
    }

    /// Sets the suggestion shown when a cluster does not serve the API group.
    pub fn install_hint(mut self, hint: impl Into<String>) -> Self {
        self.options.install_hint = hint.into();
        self
    }

    /// Adds a command. It replaces a built-in command of the same name.
    pub fn command(mut self, command: impl ExtraCommand + 'static) -> Self {
        self.options.extra.push(Box::new(command));
        self
    }

    /// Omits a top-level command from help and completions. It can still be run.
    pub fn hide(mut self, command: impl Into<String>) -> Self {
        self.extensions.hidden.push(command.into());
        self
    }

    /// Sets the index transports, by URL scheme.
    pub fn transports(mut self, transports: kubepkg_repo::Transports) -> Self {
        self.extensions.distribution.transports = transports;
        self
    }

    /// Sets the admission policy. Give the operator the same one, so that plans match its selection.
    pub fn admission(mut self, admission: kubepkg_repo::Admission) -> Self {
        self.extensions.distribution.admission = admission;
        self
    }

    /// Sets the source and step plugins of builds. The `oam` source always uses [`Cli::applications`].
    pub fn plugins(mut self, plugins: kubepkg_build::Plugins) -> Self {
        self.extensions.plugins =
            ApplicationSource::new(self.extensions.applications.clone()).register(plugins);
        self
    }

    /// Sets the functions that the pipelines of drafts may use.
    pub fn functions(mut self, functions: kubepkg_draft::Functions) -> Self {
        self.extensions.distribution.functions = functions;
        self
    }

    /// Sets the component and trait types of applications.
    pub fn applications(mut self, registry: kubepkg_oam::Registry) -> Self {
        self.extensions.applications = registry;
        let plugins = self.extensions.plugins.clone();
        self.plugins(plugins)
    }

    /// Adds a default repository. Defaults apply when there is no kubeconfig or the cluster has no Repository;
    /// `install` then adds them to the cluster.
    pub fn default_repository(mut self, name: impl Into<String>, spec: RepositorySpec) -> Self {
        self.extensions
            .distribution
            .repositories
            .insert(name.into(), spec);
        self
    }

    /// The visible commands and their arguments, for generating documentation.
    pub fn to_command(&self) -> clap::Command {
        self.program().visible_command()
    }

    /// Runs the command line of the process: the whole `main` of a program.
    pub fn main(&self) -> ExitCode {
        self.program().main()
    }

    /// Runs one command line, starting with the program's name. `out` creates the streams once `--color` is known.
    pub async fn run(
        &self,
        arguments: impl IntoIterator<Item: Into<OsString>>,
        out: impl FnOnce(Color) -> Out,
    ) -> Exit {
        self.program()
            .run(arguments.into_iter().map(Into::into), out)
            .await
            .0
    }

    fn program(&self) -> Program<'_> {
        Program {
            options: &self.options,
            extensions: &self.extensions,
        }
    }
}
