//! The libraries' extension points, as a distribution configured them.

use kubepkg_api::v1::{Repository, RepositorySpec};
use kubepkg_api::{ApiGroup, Kind as _};

/// The settings of a distribution beyond its [`Options`](crate::Options).
#[derive(Clone, Debug, Default)]
pub(crate) struct Extensions {
    pub(crate) transports: kubepkg_repo::Transports,
    pub(crate) admission: kubepkg_repo::Admission,
    pub(crate) plugins: kubepkg_build::Plugins,
    pub(crate) applications: kubepkg_oam::Registry,
    pub(crate) functions: kubepkg_draft::Functions,
    pub(crate) repositories: Vec<(String, RepositorySpec)>,
    pub(crate) hidden: Vec<String>,
    pub(crate) about: Option<String>,
}

impl Extensions {
    pub(crate) fn default_repositories(&self, group: &ApiGroup) -> Vec<Repository> {
        self.repositories
            .iter()
            .map(|(name, spec)| Repository::new(group, name, spec.clone()))
            .collect()
    }
}
