//! Selection: which repository supplies a package, and which version. The operator and the CLI share it.
//!
//! The highest-priority repository that carries a package shadows the others even when it has no matching
//! version, so a vendor's package never silently comes from somewhere else.

use std::collections::BTreeSet;

use kubepkg_resolve::{Constraint, ConstraintError};

use crate::accepted::Accepted;
use crate::admission::{Admission, Refusal};
use crate::holdings::Holdings;
use crate::index::{IndexPackage, Release};

/// How many versions an error message lists.
const MAX_LISTED: usize = 5;

/// No version could be selected.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SelectError {
    /// The version constraint is malformed.
    #[error("invalid version constraint {0:?}")]
    Constraint(String, #[source] ConstraintError),
    /// The requested repository is not in the catalog.
    #[error("repository {0} does not exist or is not loaded")]
    NoRepository(String),
    /// No repository carries the package.
    #[error("package {package} was not found in {}", repository.as_ref().map_or("any repository".to_owned(), |name| format!("repository {name}")))]
    NoPackage {
        /// The package name.
        package: String,
        /// The only repository searched, if one was requested.
        repository: Option<String>,
    },
    /// No version matches the constraint.
    #[error("repository {repository} has no version of {package} matching {constraint:?}; its newest are {}", newest.join(", "))]
    NoVersion {
        /// The package name.
        package: String,
        /// The repository that supplies the package.
        repository: String,
        /// The constraint.
        constraint: String,
        /// The newest few versions.
        newest: Vec<String>,
    },
    /// Every matching version is yanked.
    #[error(
        "{release} was yanked from repository {repository}; choose another version, or request exactly this one"
    )]
    Yanked {
        /// The package and its newest matching version.
        release: String,
        /// The repository that supplies the package.
        repository: String,
    },
    /// The admission policy refuses every matching version.
    #[error("the admission policy refused {release} from repository {repository}: {refusal}")]
    Refused {
        /// The package and its newest matching version.
        release: String,
        /// The repository that supplies the package.
        repository: String,
        /// The policy's reason.
        refusal: Refusal,
    },
}

/// Accepted repositories in order of precedence, with the admission policy.
#[derive(Clone, Debug, Default)]
pub struct Catalog {
    repositories: Vec<Accepted>,
    admission: Admission,
}

/// A package, from the repository that supplies it.
#[derive(Clone, Copy, Debug)]
pub struct Offer<'a> {
    repository: &'a str,
    package: &'a IndexPackage,
    admission: &'a Admission,
    holdings: Option<&'a Holdings>,
}

/// A chosen version of a package.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Selected<'a> {
    /// The repository's name.
    pub repository: &'a str,
    /// The package name.
    pub package: &'a str,
    /// The version.
    pub release: &'a Release,
}

impl Catalog {
    /// Orders repositories by priority, highest first, and then by name.
    pub fn new(repositories: impl IntoIterator<Item = Accepted>, admission: Admission) -> Self {
        let mut repositories: Vec<_> = repositories.into_iter().collect();
        repositories.sort_by(|a, b| (b.priority(), a.name()).cmp(&(a.priority(), b.name())));
        Self {
            repositories,
            admission,
        }
    }

    /// The repositories in order of precedence.
    pub fn repositories(&self) -> &[Accepted] {
        &self.repositories
    }

    /// Keeps only the repositories for which `keep` is true.
    pub fn retain(&mut self, keep: impl FnMut(&Accepted) -> bool) {
        self.repositories.retain(keep);
    }

    /// The repository with this name.
    pub fn repository(&self, name: &str) -> Option<&Accepted> {
        self.repositories
            .iter()
            .find(|accepted| accepted.name() == name)
    }

    /// Every package, by name.
    pub fn offers(&self) -> Vec<Offer<'_>> {
        let packages = self
            .repositories
            .iter()
            .flat_map(|accepted| accepted.index().packages());
        let names: BTreeSet<_> = packages.map(IndexPackage::name).collect();
        names
            .into_iter()
            .filter_map(|name| self.offer(name, None))
            .collect()
    }

    /// The packages whose name or description contains `term`, ignoring case.
    pub fn search(&self, term: &str) -> Vec<Offer<'_>> {
        let term = term.to_lowercase();
        let mut offers = self.offers();
        offers.retain(|offer| {
            offer.package.name().contains(&term)
                || offer.package.description().to_lowercase().contains(&term)
        });
        offers
    }

    /// Finds a package in all repositories, or only in the named one. An empty name means all.
    pub fn offer(&self, package: &str, repository: Option<&str>) -> Option<Offer<'_>> {
        self.repositories
            .iter()
            .filter(|accepted| {
                repository.is_none_or(|name| name.is_empty() || name == accepted.name())
            })
            .find_map(|accepted| {
                Some(Offer {
                    repository: accepted.name(),
                    package: accepted.index().package(package)?,
                    admission: &self.admission,
                    holdings: accepted.holdings.as_deref(),
                })
            })
    }

    /// Selects the newest admitted version and build that matches a constraint. An empty one matches all.
    /// Versions that the mirror holds are preferred, and only an exact version selects a yanked one.
    ///
    /// # Errors
    /// There is no such package or version, or the policy refuses it.
    pub fn select(
        &self,
        package: &str,
        constraint: &str,
        repository: Option<&str>,
    ) -> Result<Selected<'_>, SelectError> {
        match (
            self.offer(package, repository),
            repository.filter(|name| !name.is_empty()),
        ) {
            (Some(offer), _) => offer.select(constraint),
            (None, Some(name)) if self.repository(name).is_none() => {
                Err(SelectError::NoRepository(name.to_owned()))
            }
            (None, name) => Err(SelectError::NoPackage {
                package: package.to_owned(),
                repository: name.map(str::to_owned),
            }),
        }
    }

    /// Lets `remote` reach without TLS the registries that the repositories name for that.
    pub fn allow_plain_http(&self, remote: &kubepkg_source::Remote) {
        for repository in self.repositories() {
            remote.set_plain_http(repository.name(), repository.plain_http_registries());
        }
    }
}

impl<'a> Offer<'a> {
    /// The name of the repository.
    pub fn repository(self) -> &'a str {
        self.repository
    }

    /// The package with all its versions, admitted or not.
    pub fn package(self) -> &'a IndexPackage {
        self.package
    }

    /// The admitted versions that a package moves to by itself, newest first: not yanked, and not lacking in the mirror.
    pub fn admitted(self) -> impl Iterator<Item = &'a Release> {
        self.pinnable()
            .filter(move |release| self.rank(release) == (false, false))
    }

    /// The admitted versions in the order of preference: those of [`Offer::admitted`], then those that the mirror
    /// lacks, then the yanked ones.
    pub fn ranked(self) -> Vec<&'a Release> {
        let mut releases: Vec<_> = self.pinnable().collect();
        releases.sort_by_key(|release| self.rank(release));
        releases
    }

    fn rank(self, release: &Release) -> (bool, bool) {
        let is_lacking = self
            .holdings
            .is_some_and(|mirror| !mirror.held.contains(release.digest()));
        (release.is_yanked(), is_lacking)
    }

    /// All versions that the policy admits, newest first. A pin or a lock may name any of them.
    pub fn pinnable(self) -> impl Iterator<Item = &'a Release> {
        self.package
            .releases()
            .iter()
            .filter(move |release| self.admit(release).is_ok())
    }

    /// Asks the policy about one version.
    ///
    /// # Errors
    /// The policy's reason for refusing it.
    pub fn admit(self, release: &Release) -> Result<(), Refusal> {
        self.admission
            .admit_release(self.repository, self.package.name(), release)
    }

    fn select(self, constraint: &str) -> Result<Selected<'a>, SelectError> {
        let (repository, package) = (self.repository, self.package.name());
        let parsed = (!constraint.trim().is_empty())
            .then(|| Constraint::parse(constraint))
            .transpose();
        let parsed =
            parsed.map_err(|error| SelectError::Constraint(constraint.to_owned(), error))?;
        let releases = self.package.releases();
        let (mut refused, mut ranked) = (None, Vec::from_iter(releases));
        ranked.sort_by_key(|release| self.rank(release));
        for release in ranked.into_iter().filter(|release| {
            parsed
                .as_ref()
                .is_none_or(|parsed| parsed.matches(release.version()))
        }) {
            if !release.is_selectable_by(constraint) {
                refused.get_or_insert_with(|| SelectError::Yanked {
                    release: format!("{package} {release}"),
                    repository: repository.to_owned(),
                });
                continue;
            }
            let Err(refusal) = self.admit(release) else {
                return Ok(Selected {
                    repository,
                    package,
                    release,
                });
            };
            refused.get_or_insert_with(|| SelectError::Refused {
                release: format!("{package} {release}"),
                repository: repository.to_owned(),
                refusal,
            });
        }
        let unsupported = self
            .package
            .unsupported
            .iter()
            .map(|version| format!("{version} which needs a newer kubepkg"));
        Err(refused.unwrap_or_else(|| SelectError::NoVersion {
            package: package.to_owned(),
            repository: repository.to_owned(),
            constraint: constraint.to_owned(),
            newest: unsupported
                .chain(
                    self.package
                        .unsigned
                        .iter()
                        .map(|version| format!("{version} which is left out")),
                )
                .chain(releases.iter().map(Release::to_string))
                .take(MAX_LISTED)
                .collect(),
        }))
    }
}
