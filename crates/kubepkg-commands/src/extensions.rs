//! The libraries' extension points, as a distribution configured them.

use kubepkg_api::v1::Repository;
use kubepkg_api::{ApiGroup, Kind as _};
use kubepkg_distribution::Distribution;

/// The settings of a distribution beyond its [`Options`](crate::Options). It dereferences to those that the operator shares.
#[derive(Clone, Debug, Default)]
pub(crate) struct Extensions {
    pub(crate) distribution: Distribution,
    pub(crate) plugins: kubepkg_build::Plugins,
    pub(crate) applications: kubepkg_oam::Registry,
    pub(crate) hidden: Vec<String>,
    pub(crate) about: Option<String>,
}

impl std::ops::Deref for Extensions {
    type Target = Distribution;

    fn deref(&self) -> &Distribution {
        &self.distribution
    }
}

impl From<Distribution> for Extensions {
    fn from(distribution: Distribution) -> Self {
        Self {
            distribution,
            ..Self::default()
        }
    }
}

impl Extensions {
    pub(crate) fn default_repositories(&self, group: &ApiGroup) -> Vec<Repository> {
        self.repositories
            .iter()
            .map(|(name, spec)| Repository::new(group, name, spec.clone()))
            .collect()
    }
}
