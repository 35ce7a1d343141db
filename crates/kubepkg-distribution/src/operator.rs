//! [`Operator`]: the builder of a distribution's operator.

use std::ffi::OsString;
use std::io::Write as _;
use std::process::ExitCode;
use std::sync::Arc;

use kube::Client;
use kubepkg_api::v1::RepositorySpec;
use kubepkg_api::{ApiGroup, chain};
use kubepkg_backend::v2::Backend;
use kubepkg_repo::{Admission, Transports};

use crate::backends::{BackendContext, Backends};
use crate::command::{self, Command, Verb};
use crate::controllers::Controllers;
use crate::distribution::Distribution;
use crate::error::{RunError, SetupError};
use crate::flags::Flags;
use crate::options::{Extensions, Options};

/// An operator. Make it from a [`Distribution`], or with the methods here. The default is `kubepkg-operator`.
#[derive(Debug, Default)]
#[must_use]
pub struct Operator {
    options: Options,
    extensions: Extensions,
    arguments: Vec<OsString>,
}

impl From<Options> for Operator {
    fn from(options: Options) -> Self {
        Self {
            options,
            ..Self::default()
        }
    }
}

impl From<Distribution> for Operator {
    fn from(distribution: Distribution) -> Self {
        let defaults = Flags::default();
        let options = Options {
            // A process makes one operator, and `Options` has static names.
            name: format!("{}-operator", distribution.name).leak(),
            version: distribution.version.clone().leak(),
            backends: distribution.backends.clone(),
            flags: Flags {
                api_group: distribution.group.clone(),
                backend: distribution.backend.clone().unwrap_or(defaults.backend),
                ..defaults
            },
        };
        let mut operator = Self::from(options);
        operator.extensions.distribution = distribution;
        operator
    }
}

impl Operator {
    /// An operator with the standard backends. The name appears in its help and in the name of its Lease.
    pub fn new(name: &'static str, version: &'static str) -> Self {
        Options {
            name,
            version,
            ..Options::new()
        }
        .into()
    }

    /// Sets the default API group.
    pub fn group(self, group: ApiGroup) -> Self {
        self.defaults(|flags| flags.api_group = group)
    }

    /// Changes the defaults of the core flags.
    pub fn defaults(mut self, change: impl FnOnce(&mut Flags)) -> Self {
        change(&mut self.options.flags);
        self
    }

    /// Adds arguments, such as `--mirror=oci://…`, that are parsed before the user's.
    /// The user can override a single value and add to a repeatable one.
    pub fn arguments(mut self, arguments: impl IntoIterator<Item: Into<OsString>>) -> Self {
        self.arguments.extend(arguments.into_iter().map(Into::into));
        self
    }

    /// Adds a backend that `--backend` can name, or replaces one.
    pub fn with_backend(
        mut self,
        name: &str,
        factory: impl Fn(&BackendContext<'_>) -> Result<Arc<dyn Backend>, SetupError>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        self.options.backends.insert(name, factory);
        self
    }

    /// Replaces all backends.
    pub fn backends(mut self, backends: Backends) -> Self {
        self.options.backends = backends;
        self
    }

    /// Sets the transports that repository indexes are fetched with.
    pub fn transports(mut self, transports: Transports) -> Self {
        self.extensions.distribution.transports = transports;
        self
    }

    /// Sets the functions that the pipelines of drafts may use.
    #[cfg(feature = "drafts")]
    pub fn functions(mut self, functions: kubepkg_draft::Functions) -> Self {
        self.extensions.distribution.functions = functions;
        self
    }

    /// Sets the policies that indexes and versions must pass.
    pub fn admission(mut self, admission: Admission) -> Self {
        self.extensions.distribution.admission = admission;
        self
    }

    /// Adds a Repository that is applied at every start, unless a user has edited the same fields or passes
    /// `--no-default-repositories`.
    pub fn default_repository(mut self, name: &str, spec: RepositorySpec) -> Self {
        self.extensions
            .distribution
            .repositories
            .insert(name.to_owned(), spec);
        self
    }

    /// The command line, for generating documentation.
    pub fn to_command(&self) -> clap::Command {
        let command = command::definition(&self.options);
        let about = command.get_about().cloned().unwrap_or_default();
        let own = self.extensions.distribution.flags.iter();
        // The documentation of a struct of flags would become that of the command.
        own.fold(command, |command, add| {
            add(command.next_help_heading("Distribution"))
        })
        .about(about)
        .long_about(None)
    }

    /// Parses the command line and runs until a signal arrives. Exit codes: 0 done, 1 failed, 2 usage error.
    pub fn main(mut self) -> ExitCode {
        let done = match self.parse(std::env::args_os().skip(1)) {
            Ok(Some(Verb::Crds(arguments))) => command::crds(&arguments),
            Ok(None) => command::work(&self.options, &self.extensions),
            Err(error) => {
                let _ = error.print();
                return ExitCode::from(u8::try_from(error.exit_code()).unwrap_or(2));
            }
        };
        if let Err(error) = done {
            let _ = writeln!(std::io::stderr(), "error: {}", chain(error.as_ref()));
            return ExitCode::FAILURE;
        }
        ExitCode::SUCCESS
    }

    /// Runs the controllers inside another program until `shutdown` resolves. It opens no port, takes no Lease,
    /// handles no signal, and caches on disk only if `cache_dir` is set. The CRDs must be installed.
    ///
    /// # Errors
    ///
    /// The settings are invalid, or a controller stopped unexpectedly.
    pub async fn run_on(
        mut self,
        client: Client,
        shutdown: impl Future<Output = ()>,
    ) -> Result<(), RunError> {
        self.parse([])?;
        let options = &self.options;
        Controllers::new(
            &client,
            &options.flags,
            options,
            &self.extensions,
            &Arc::default(),
        )?
        .run(shutdown)
        .await
    }

    fn parse(
        &mut self,
        given: impl IntoIterator<Item = OsString>,
    ) -> Result<Option<Verb>, clap::Error> {
        let program = std::iter::once(self.options.name.into());
        let matches = self
            .to_command()
            .try_get_matches_from(program.chain(self.arguments.clone()).chain(given))?;
        let command: Command = clap::FromArgMatches::from_arg_matches(&matches)?;
        self.options.flags = command.flags;
        self.extensions.flags = command.platform;
        self.extensions.matches = matches;
        Ok(command.verb)
    }
}

/// Runs an operator with these options, as [`Operator::main`] does.
pub fn main(options: Options) -> ExitCode {
    Operator::from(options).main()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(mut operator: Operator, arguments: &[&str]) -> Result<Operator, clap::Error> {
        operator.parse(arguments.iter().map(Into::into))?;
        Ok(operator)
    }

    #[test]
    fn every_vendor_default_applies_and_can_be_overridden() {
        let vendor = || {
            Operator::default()
                .arguments(["--mirror=oci://a"])
                .defaults(|flags| {
                    (flags.leader_elect, flags.plain_http, flags.log_json) = (true, true, true);
                    flags.cache_dir = Some("cache".into());
                    flags.registry_config = Some("config.json".into());
                })
        };
        let kept = parsed(vendor(), &[]).unwrap();
        assert_eq!(
            format!("{:?}", kept.options),
            format!("{:?}", vendor().options)
        );
        assert_eq!(kept.extensions.flags.mirror.unwrap(), "oci://a");
        let changed = parsed(
            vendor(),
            &[
                "--leader-elect=false",
                "--mirror=oci://b",
                "--plain-http",
                "crds",
            ],
        )
        .unwrap();
        assert!(!changed.options.flags.leader_elect && changed.options.flags.plain_http);
        assert_eq!(changed.extensions.flags.mirror.unwrap(), "oci://b");
    }

    #[test]
    fn flags_replace_or_disable_built_in_repositories() {
        let urls = |arguments: &[&str]| -> Vec<String> {
            let vendor = Operator::default().default_repository("main", RepositorySpec::default());
            let repositories = parsed(vendor, arguments)
                .unwrap()
                .extensions
                .default_repositories();
            repositories.into_values().map(|spec| spec.url).collect()
        };
        assert_eq!(urls(&[]), [""]);
        assert_eq!(
            urls(&[r#"--repository=main={"url":"u","priority":0}"#]),
            ["u"]
        );
        assert!(urls(&["--no-default-repositories"]).is_empty());
    }

    #[test]
    fn malformed_flags_are_usage_errors() {
        for (argument, expected) in [
            ("--registry-secret=name", "expected NAMESPACE/NAME"),
            ("--registry-secret=a/b/c", "expected NAMESPACE/NAME"),
            ("--namespace-label=a=b c", "expected a Kubernetes label"),
            ("--repository=main", "expected NAME="),
            (
                r#"--repository=main={"url":"u","publicKey":["k"]}"#,
                r#"unknown field "publicKey""#,
            ),
        ] {
            let error = parsed(Operator::default(), &[argument]).unwrap_err();
            assert!(error.to_string().contains(expected), "{error}");
        }
    }
}
