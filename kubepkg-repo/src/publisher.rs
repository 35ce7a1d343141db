//! Changes a repository in an OCI registry: read, merge, sign, push, and read again in case another publisher won.

use std::path::Path;
use std::time::Duration;

use jiff::Timestamp;
use kubepkg_api::v1::RepositorySpec;
use kubepkg_source::Remote;

use crate::accepted::Accepted;
use crate::artifact::Artifact;
use crate::builder::{BuildError, IndexBuilder};
use crate::download::{HOLDINGS_FILE, INDEX_FILE, ROOT_FILE, SIGNATURE_FILE};
use crate::index::Index;
use crate::key::Signer;
use crate::load_error::LoadError;
use crate::publish::{PublishError, read_root};
use crate::root::Root;
use crate::signature::Signatures;
use crate::transport::{FileSet, redact_url};

const MAX_ATTEMPTS: usize = 20;
/// How long a competing push may take, after its last look at the tag, and still be noticed.
const SETTLE: Duration = Duration::from_secs(1);

/// Publishes a signed repository as one OCI artifact.
pub struct Publisher<'a> {
    remote: &'a Remote,
    url: &'a str,
    signers: &'a [&'a dyn Signer],
    trust: Option<RepositorySpec>,
    roots: FileSet,
    lifetime: Option<Duration>,
    allow_expired: bool,
}

/// What the registry has now.
struct Published {
    artifact: Artifact,
    files: FileSet,
    index: Option<Index>,
}

impl<'a> Publisher<'a> {
    /// Publishes at `oci://HOST/PATH`. An existing index must be signed by one of `signers`, or under the given root.
    pub fn new(remote: &'a Remote, url: &'a str, signers: &'a [&'a dyn Signer]) -> Self {
        Self {
            remote,
            url,
            signers,
            trust: None,
            roots: FileSet::default(),
            lifetime: None,
            allow_expired: false,
        }
    }

    /// Verifies the existing index with the keys in `trust` instead.
    #[must_use]
    pub fn trusting(mut self, trust: RepositorySpec) -> Self {
        self.trust = Some(trust);
        self
    }

    /// Publishes this root and the chain next to it. Otherwise the published roots stay.
    ///
    /// # Errors
    /// A file is unreadable, or is not a root.
    pub fn with_root(mut self, path: &Path) -> Result<Self, PublishError> {
        read_root(path)?;
        self.roots = FileSet::roots(path)?;
        Ok(self)
    }

    /// Sets how long the index is valid. `None` keeps the lifetime of the published one.
    #[must_use]
    pub fn lifetime(mut self, lifetime: Option<Duration>) -> Self {
        self.lifetime = lifetime;
        self
    }

    /// Merges an index that has expired, although the registry may have gone back to it.
    #[must_use]
    pub fn allow_expired(mut self, allow: bool) -> Self {
        self.allow_expired = allow;
        self
    }

    /// Checks everything that [`Publisher::update`] would, but writes nothing. Returns the published index.
    ///
    /// # Errors
    /// As [`Publisher::update`].
    pub async fn check(&self, now: Timestamp) -> Result<Option<Index>, PublishError> {
        let published = self.read(now).await?;
        self.next(&published, published.builder()?, now).await?;
        Ok(published.index)
    }

    /// Applies `edit` to the published index, and publishes the result. If another publisher intervenes, `edit` is
    /// applied to theirs. Returns the repository as clients see it.
    ///
    /// # Errors
    /// The published index is not trusted, `edit` fails, clients would refuse the result, or the registry fails.
    pub async fn update(
        &self,
        now: Timestamp,
        edit: impl Fn(&mut IndexBuilder) -> Result<(), BuildError>,
    ) -> Result<Accepted, PublishError> {
        let failed = |cause| PublishError::Push(redact_url(self.url), cause);
        let mut has_pushed = false;
        for _ in 0..MAX_ATTEMPTS {
            let published = self.read(now).await?;
            let mut builder = published.builder()?;
            edit(&mut builder)?;
            if let Some(index) = published.index.as_ref().filter(|_| has_pushed) {
                let text = builder
                    .clone()
                    .build(index.generated().unwrap_or(now), index.expires())?;
                let is_merged = published
                    .files
                    .0
                    .get(INDEX_FILE)
                    .is_some_and(|theirs| *theirs == text);
                if is_merged && version(&published.files)? >= version(&self.roots)? {
                    return published.files.audit(now).await.map_err(unacceptable);
                }
            }
            let files = self.next(&published, builder, now).await?;
            let manifest = published.artifact.stage(&files).await.map_err(failed)?;
            if published
                .artifact
                .replace(&manifest)
                .await
                .map_err(failed)?
            {
                has_pushed = true;
                tokio::time::sleep(SETTLE).await;
            }
        }
        Err(PublishError::Overtaken(redact_url(self.url)))
    }

    async fn read(&self, now: Timestamp) -> Result<Published, PublishError> {
        let failed = |error| PublishError::Merge(redact_url(self.url), Box::new(error));
        let artifact = Artifact::open(self.remote, self.url)
            .await
            .map_err(failed)?;
        let files = artifact.files().await.map_err(failed)?;
        let mut index = None;
        if artifact.digest.is_some() {
            let accepted = files
                .accept(
                    &self.trust_in(&files).map_err(failed)?,
                    Timestamp::UNIX_EPOCH,
                )
                .await;
            let found = accepted.map_err(failed)?.published_index().clone();
            if let Some(expired) = found
                .expires()
                .filter(|at| *at <= now && !self.allow_expired)
            {
                return Err(failed(LoadError::Expired(INDEX_FILE.to_owned(), expired)));
            }
            index = Some(found);
        }
        Ok(Published {
            artifact,
            files,
            index,
        })
    }

    fn trust_in(&self, published: &FileSet) -> Result<RepositorySpec, LoadError> {
        match &self.trust {
            Some(trust) => Ok(trust.clone()),
            None if !self.roots.0.is_empty() && published.0.contains_key(ROOT_FILE) => {
                self.roots.own_trust()
            }
            None => {
                let mut trust = RepositorySpec::new(self.url);
                trust.public_keys.extend(
                    self.signers
                        .iter()
                        .map(|signer| signer.public_key().to_pem()),
                );
                Ok(trust)
            }
        }
    }

    /// The signed files that follow the published ones.
    async fn next(
        &self,
        published: &Published,
        builder: IndexBuilder,
        now: Timestamp,
    ) -> Result<FileSet, PublishError> {
        let earlier = published
            .index
            .as_ref()
            .and_then(|index| index.generated().zip(index.expires()));
        let lifetime = self
            .lifetime
            .or_else(|| earlier.map(|(from, to)| from.duration_until(to).unsigned_abs()));
        let expires =
            lifetime.map(|lifetime| now.saturating_add(lifetime).unwrap_or(Timestamp::MAX));
        let text = builder.build(now, expires)?;
        let mut signatures = Signatures::default();
        for signer in self.signers {
            signatures.sign(text.as_bytes(), *signer).await?;
        }
        let mut files = published.files.clone();
        files.0.remove(HOLDINGS_FILE);
        files.0.extend(self.roots.0.clone());
        files.0.insert(INDEX_FILE.to_owned(), text.into());
        files
            .0
            .insert(SIGNATURE_FILE.to_owned(), signatures.to_text().into());
        if let Some(root) = published.files.root(ROOT_FILE).map_err(unacceptable)? {
            files.check_follows(&root).map_err(unacceptable)?;
        }
        files.audit(now).await.map_err(unacceptable)?;
        Ok(files)
    }
}

impl Published {
    fn builder(&self) -> Result<IndexBuilder, BuildError> {
        self.index
            .as_ref()
            .map_or_else(|| Ok(IndexBuilder::default()), IndexBuilder::merging)
    }
}

fn version(files: &FileSet) -> Result<Option<i32>, PublishError> {
    Ok(files
        .root(ROOT_FILE)
        .map_err(unacceptable)?
        .as_ref()
        .map(Root::version))
}

fn unacceptable(error: LoadError) -> PublishError {
    PublishError::Unacceptable(Box::new(error))
}

impl std::fmt::Debug for Publisher<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Publisher")
            .field("url", &redact_url(self.url))
            .finish_non_exhaustive()
    }
}
