//! What a distribution decides about its operator.

use std::collections::BTreeMap;

use kubepkg_api::v1::RepositorySpec;
use kubepkg_repo::{AllowedRegistries, Loader};
use kubepkg_source::Remote;

use crate::backends::Backends;
use crate::distribution::Distribution;
use crate::flags::Flags;
use crate::platform_flags::PlatformFlags;

/// What a distribution decides: its names, its group, its backends.
#[derive(Debug)]
pub struct Options {
    /// The name of the binary; also the first part of the leader election Lease's name.
    pub name: &'static str,
    /// The version it reports.
    pub version: &'static str,
    /// The delivery tools that `--backend` can name.
    pub backends: Backends,
    /// The flags' defaults.
    pub flags: Flags,
}

impl Options {
    /// The options of the reference operator.
    pub fn new() -> Self {
        Self {
            name: "kubepkg-operator",
            version: env!("CARGO_PKG_VERSION"),
            backends: Backends::standard(),
            flags: Flags::default(),
        }
    }
}

impl Default for Options {
    fn default() -> Self {
        Self::new()
    }
}

/// What the builder and the command line add to [`Options`].
#[derive(Debug, Default)]
pub(crate) struct Extensions {
    /// Its name, version, group and backends are not used; those of the [`Options`] are.
    pub(crate) distribution: Distribution,
    /// The parsed command line.
    pub(crate) matches: clap::ArgMatches,
    pub(crate) flags: PlatformFlags,
}

impl Extensions {
    pub(crate) fn loader(&self, remote: &Remote) -> Loader {
        let allowed = AllowedRegistries::new(&self.flags.allowed_registry);
        Loader::new(
            remote.clone(),
            self.distribution.transports.clone(),
            self.distribution.admission.clone().with(allowed),
        )
    }

    /// The built-in repositories and those of the flags, which take precedence.
    pub(crate) fn default_repositories(&self) -> BTreeMap<String, RepositorySpec> {
        let built_in = self
            .distribution
            .repositories
            .iter()
            .filter(|_| !self.flags.no_default_repositories);
        let given = self
            .flags
            .repository
            .iter()
            .map(|given| (&given.name, &given.spec));
        built_in
            .chain(given)
            .map(|(name, spec)| (name.clone(), spec.clone()))
            .collect()
    }
}
