//! Stores a bundle's repositories in the mirror and in a site directory, with a record of what the mirror holds.

use std::path::Path;

use jiff::Timestamp;
use kubepkg_source::{Charts, Remote};

use super::archive;
use super::error::{BundleError, invalid};
use super::mirror::Mirror;
use super::sbom::sbom;
use super::transfer::Progress;
use super::verify::Verified;
use crate::accepted::Accepted;
use crate::artifact::Artifact;
use crate::download::{HOLDINGS_FILE, INDEX_FILE, ROOT_FILE, SIGNATURE_FILE};
use crate::file;
use crate::holdings::Holdings;
use crate::index::is_far_ahead;
use crate::load_error::LoadError;
use crate::signature::Signatures;
use crate::transport::FileSet;

const MAX_ATTEMPTS: usize = 10;

/// The result of [`Verified::import`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Imported {
    /// The name and the `oci://` URL of each repository in the mirror.
    pub repositories: Vec<(String, String)>,
    /// Messages for the user.
    pub warnings: Vec<String>,
}

impl Verified {
    /// [Pushes](Verified::push) the artifacts, and then the repositories, so that a cluster needs only the mirror.
    ///
    /// # Errors
    /// As [`Verified::push`]; or, before any push, the mirror has a newer root or another publisher's repository of
    /// the same name. With a site, the latter is only a warning.
    pub async fn import(
        &self,
        charts: &Charts,
        mirror: &Mirror,
        progress: &Progress,
    ) -> Result<Imported, BundleError> {
        let (remote, mut imported, mut targets) =
            (charts.remote(), Imported::default(), Vec::new());
        for repository in self.repositories() {
            let name = self.stored_name(repository);
            let url = format!(
                "{}/repositories/{name}",
                mirror.to_string().trim_end_matches('/')
            );
            match Box::pin(self.prepare(remote, repository, &url)).await {
                Err(error @ BundleError::Foreign(_)) if self.policy.site.is_some() => {
                    imported
                        .warnings
                        .push(format!("{error}; only the site gets this one"));
                }
                outcome => {
                    imported.warnings.extend(outcome?.2);
                    imported.repositories.push((name.to_owned(), url.clone()));
                    targets.push((repository, url));
                }
            }
        }
        imported
            .warnings
            .extend(self.push_artifacts(charts, mirror, progress).await?);
        for (repository, url) in targets {
            Box::pin(self.push_repository(remote, repository, &url)).await?;
        }
        Ok(imported)
    }

    /// The name under which one of the bundle's repositories is stored.
    pub fn stored_name<'a>(&'a self, repository: &'a Accepted) -> &'a str {
        self.policy.stored_name(repository.name())
    }

    /// Writes each repository's verified files to `SITE/REPOSITORY/`, and an SBOM made from the verified specs.
    /// Call it after [`Verified::push`], since clusters act on the new index.
    ///
    /// # Errors
    /// A file cannot be written. None is replaced until all are on disk.
    pub fn write_site(&self, site: &Path) -> Result<(), BundleError> {
        let mut files = vec![(
            site.join(archive::SBOM),
            sbom(None, &self.members, None)?.into(),
        )];
        for repository in self.repositories() {
            let directory = site.join(self.stored_name(repository));
            let holdings =
                self.holdings(repository, &FileSet::read(&directory.join(INDEX_FILE))?)?;
            // In reverse order of name, the chain comes before root.yaml and the index comes last.
            let published = repository.published_files().into_iter().rev();
            files.extend(published.map(|(name, bytes)| (directory.join(name), bytes)));
            files.push((directory.join(HOLDINGS_FILE), holdings.into()));
        }
        Ok(file::write_all(&files)?)
    }

    /// The record of earlier imports with this bundle's packages added.
    fn holdings(&self, repository: &Accepted, earlier: &FileSet) -> Result<String, BundleError> {
        let earlier = earlier
            .0
            .get(HOLDINGS_FILE)
            .map(|bytes| Holdings::parse(bytes))
            .transpose();
        let mut holdings = earlier
            .map_err(|problem| invalid(HOLDINGS_FILE, problem))?
            .unwrap_or_default();
        let packages = self
            .contents()
            .packages
            .iter()
            .filter(|package| package.repository == repository.name());
        holdings
            .held
            .extend(packages.map(|package| package.digest.clone()));
        Ok(holdings.to_yaml())
    }

    /// Reads what the mirror has at `url`, and returns it with the files that replace it and any warning.
    async fn prepare(
        &self,
        remote: &Remote,
        repository: &Accepted,
        url: &str,
    ) -> Result<(Artifact, FileSet, Option<String>), BundleError> {
        let unreadable = |error| BundleError::Replace(url.to_owned(), Box::new(error));
        let artifact = Artifact::open(remote, url).await.map_err(unreadable)?;
        let earlier = artifact.files().await.map_err(unreadable)?;
        let holdings = self.holdings(repository, &earlier)?;
        let (mut files, warning) =
            match check_successor(repository, &earlier, url, self.checked_at).await {
                Err(BundleError::Replace(_, error))
                    if matches!(*error, LoadError::IndexRollback { .. }) =>
                {
                    (
                        earlier,
                        Some(format!(
                            "{url} keeps its index, which is newer than the bundle's"
                        )),
                    )
                }
                outcome => outcome.map(|()| (FileSet(repository.published_files()), None))?,
            };
        files.0.insert(HOLDINGS_FILE.to_owned(), holdings.into());
        Ok((artifact, files, warning))
    }

    /// Writes until the mirror shows this import, since another one may run at the same time.
    async fn push_repository(
        &self,
        remote: &Remote,
        repository: &Accepted,
        url: &str,
    ) -> Result<(), BundleError> {
        let failed = |cause| BundleError::Push(url.to_owned(), cause);
        for _ in 0..MAX_ATTEMPTS {
            let (artifact, files, _) = self.prepare(remote, repository, url).await?;
            let manifest = artifact.stage(&files).await.map_err(failed)?;
            if artifact.digest.as_ref() == Some(manifest.digest()) {
                return Ok(());
            }
            artifact.replace(&manifest).await.map_err(failed)?;
        }
        Err(failed("other imports kept replacing it".into()))
    }
}

/// Fails unless `new` may replace the files that an earlier import left at `place`.
pub(super) async fn check_successor(
    new: &Accepted,
    earlier: &FileSet,
    place: &str,
    now: Timestamp,
) -> Result<(), BundleError> {
    let refused = |error| BundleError::Replace(place.to_owned(), Box::new(error));
    let Some(index) = earlier.0.get(INDEX_FILE) else {
        return Ok(());
    };
    let signatures = earlier.0.get(SIGNATURE_FILE);
    let root = earlier.root(ROOT_FILE).map_err(refused)?;
    let mut trust = (*new.spec).clone();
    // A repository that has gained a root is still the same one.
    let gained_root = new
        .root
        .as_ref()
        .filter(|_| root.is_none())
        .is_some_and(|root| {
            let signatures = signatures.and_then(|text| Signatures::parse(text).ok());
            signatures
                .is_some_and(|signatures| root.index_role().shortfall(index, &signatures) == 0)
        });
    if gained_root {
        (trust.trust, trust.allow_unsigned) = (None, true);
    }
    let is_unverified = !new.files.contains_key(SIGNATURE_FILE);
    let old = match earlier.accept(&trust, Timestamp::UNIX_EPOCH).await {
        Ok(old) if !(is_unverified && signatures.is_some()) => old,
        Err(error) if !error.may_be_torn() => return Err(refused(error)),
        // An import that was interrupted between two files left some of these very ones.
        Err(_) if is_unfinished(new, earlier) => return Ok(()),
        _ => return Err(BundleError::Foreign(place.to_owned())),
    };
    if let Some(root) = root.filter(|_| new.root.is_some()) {
        FileSet(new.published_files())
            .check_follows(&root)
            .map_err(refused)?;
    }
    match new.index().generated().zip(old.index().generated()) {
        Some((offered, accepted)) if offered < accepted && !is_far_ahead(accepted, now) => {
            Err(refused(LoadError::IndexRollback { offered, accepted }))
        }
        _ => Ok(()),
    }
}

fn is_unfinished(new: &Accepted, earlier: &FileSet) -> bool {
    [ROOT_FILE, SIGNATURE_FILE].iter().any(|name| {
        new.files
            .get(*name)
            .is_some_and(|(bytes, _)| earlier.0.get(*name) == Some(bytes))
    })
}
