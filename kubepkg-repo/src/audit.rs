//! Shows a publisher what a new client would make of a repository's files.

use std::path::Path;

use jiff::Timestamp;
use kubepkg_api::v1::{Repository, RepositorySpec};
use kubepkg_api::{ApiGroup, Kind as _, Trust};

use crate::accepted::Accepted;
use crate::admission::Admission;
use crate::download::{INDEX_FILE, ROOT_FILE, root_file};
use crate::key::PublicKey;
use crate::load::accept;
use crate::load_error::LoadError;
use crate::root::Root;
use crate::transport::FileSet;

/// Checks a local index, and the roots next to it, as a client that pins the keys of the first root would.
/// Without a root, signatures are not checked.
///
/// # Errors
/// Why every client would refuse the files. [`LoadError::NoIndex`] means that the roots are in order.
pub async fn audit(index: &Path, now: Timestamp) -> Result<Accepted, LoadError> {
    let files = FileSet::read(index)
        .map_err(|error| LoadError::Fetch(index.display().to_string(), error.into()))?;
    files.audit(now).await
}

impl FileSet {
    /// Runs a client's checks with the keys in `trust`.
    pub(crate) async fn accept(
        &self,
        trust: &RepositorySpec,
        now: Timestamp,
    ) -> Result<Accepted, LoadError> {
        let mut repository = Repository::new(&ApiGroup::default(), "published", trust.clone());
        Box::pin(accept(
            self,
            INDEX_FILE,
            &Admission::default(),
            &mut repository,
            None,
            now,
        ))
        .await
    }

    pub(crate) async fn audit(&self, now: Timestamp) -> Result<Accepted, LoadError> {
        self.accept(&self.own_trust()?, now).await
    }

    pub(crate) fn root(&self, name: &str) -> Result<Option<Root>, LoadError> {
        let root = self.0.get(name).map(|bytes| Root::parse(bytes));
        root.transpose()
            .map_err(|error| LoadError::Root(name.to_owned(), error))
    }

    /// Fails unless a client that has accepted `earlier` can follow these roots.
    pub(crate) fn check_follows(&self, earlier: &Root) -> Result<(), LoadError> {
        let current = self
            .root(ROOT_FILE)?
            .ok_or_else(|| LoadError::NoRoot(ROOT_FILE.to_owned()))?;
        let (offered, accepted) = (current.version(), earlier.version());
        if offered < accepted {
            return Err(LoadError::RootRollback { offered, accepted });
        }
        let same = if offered == accepted {
            Some(current)
        } else {
            self.root(&root_file(accepted))?
        };
        if same.is_some_and(|root| root.digest() != earlier.digest()) {
            return Err(LoadError::Fork(accepted));
        }
        Ok(())
    }

    /// Trust in the first root of these files, or in anything if they have none.
    pub(crate) fn own_trust(&self) -> Result<RepositorySpec, LoadError> {
        let mut spec = RepositorySpec::new(INDEX_FILE);
        let first = match self.root(ROOT_FILE)? {
            Some(root) if root.version() > 1 => Some(
                self.root(&root_file(1))?
                    .ok_or_else(|| LoadError::NoRoot(root_file(1)))?,
            ),
            root => root,
        };
        spec.allow_unsigned = first.is_none();
        spec.trust = first.map(|root| Trust {
            root_keys: root
                .root_role()
                .keys()
                .iter()
                .map(PublicKey::to_pem)
                .collect(),
            root_threshold: Some(root.root_role().threshold()),
        });
        Ok(spec)
    }
}
