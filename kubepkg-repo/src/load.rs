//! How an index is accepted: root chain, signatures, structure, freshness, admission, in that order.
//!
//! The operator, the CLI and bundle import all go through [`Loader`]. An index is parsed only after its
//! signatures have been verified.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kubepkg_api::Digest;
use kubepkg_api::v1::{Repository, RepositorySpec, RepositoryStatus};
use kubepkg_source::Remote;

use crate::accepted::Accepted;
use crate::admission::Admission;
use crate::artifact::{Artifact, is_oci};
use crate::chain;
use crate::delegation;
use crate::download::{Downloads, INDEX_FILE, ROOT_FILE, SIGNATURE_FILE};
use crate::holdings::Holdings;
use crate::index::{Index, is_far_ahead, whole_seconds};
use crate::key::PublicKey;
use crate::load_error::LoadError;
use crate::root::{Role, Root};
use crate::signature::Signatures;
use crate::transport::{LocalFiles, Transport, Transports, redact_url};

/// The pauses before files that do not fit together are fetched again.
const REFETCH_AFTER: [Duration; 2] = [Duration::from_millis(100), Duration::from_secs(1)];

/// Fetches repositories and decides whether to trust them.
///
/// # Examples
/// ```no_run
/// # async fn load(repository: kubepkg_api::v1::Repository) -> Result<(), Box<dyn std::error::Error>> {
/// use kubepkg_repo::{Admission, Loader, Transports};
/// use kubepkg_source::{Remote, SourceOptions};
///
/// let loader = Loader::new(Remote::new(SourceOptions::default())?, Transports::default(), Admission::default());
/// let accepted = loader.fetch(&repository, jiff::Timestamp::now()).await?;
/// println!("{} packages", accepted.index().packages().count());
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Loader {
    remote: Remote,
    transports: Transports,
    admission: Admission,
    mirrored: bool,
}

impl Loader {
    /// Creates a loader. `remote` serves `http`, `https` and `oci` unless `transports` does.
    pub fn new(remote: Remote, transports: Transports, admission: Admission) -> Self {
        let transports = transports
            .or("http", remote.clone())
            .or("https", remote.clone());
        Self {
            mirrored: remote.has_mirror(),
            remote,
            transports,
            admission,
        }
    }

    /// Also reads paths and `file://` URLs. Use it only for locations that the local user gave.
    #[must_use]
    pub fn with_local_files(mut self) -> Self {
        self.transports = self.transports.or("file", LocalFiles);
        self
    }

    /// Also reads which versions bundles have brought into a mirror, so that selection prefers them. A loader whose
    /// client has a mirror always does.
    #[must_use]
    pub fn for_mirror(mut self) -> Self {
        self.mirrored = true;
        self
    }

    /// The network client.
    pub fn remote(&self) -> &Remote {
        &self.remote
    }

    /// The admission policies.
    pub fn admission(&self) -> &Admission {
        &self.admission
    }

    /// Loads a repository once, verifying the whole chain of roots. With [`Timestamp::UNIX_EPOCH`] as `now`, dates are
    /// not compared with the clock.
    ///
    /// # Errors
    /// A file is unavailable, malformed, untrusted, expired, or older than the Repository's status records.
    pub async fn fetch(
        &self,
        repository: &Repository,
        now: Timestamp,
    ) -> Result<Accepted, LoadError> {
        let mut repository = repository.clone();
        repository.status.get_or_insert_default().root.clear();
        self.update(&mut repository, None, now).await
    }

    /// Loads a repository again and records what was accepted in its status, which the caller must store.
    ///
    /// The chain of roots continues from the recorded root, and requests are conditional on `previous`.
    ///
    /// # Errors
    /// As [`Loader::fetch`]. A verified new root is recorded even then, so the keys it revokes stay revoked.
    pub async fn update(
        &self,
        repository: &mut Repository,
        previous: Option<&Accepted>,
        now: Timestamp,
    ) -> Result<Accepted, LoadError> {
        let url = repository.spec.url.clone();
        if let Some(transport) = self.transports.for_url(&url) {
            let is_local = !url.contains("://") || url.starts_with("file://");
            let pauses = if is_local { &[][..] } else { &REFETCH_AFTER };
            return self
                .load_from(transport, &url, pauses, repository, previous, now)
                .await;
        }
        if !is_oci(&url) {
            return Err(LoadError::Scheme(
                redact_url(&url),
                self.transports.schemes(),
            ));
        }
        let name = repository.metadata.name.as_deref().unwrap_or_default();
        self.remote
            .set_plain_http(name, &repository.spec.plain_http_registries);
        let artifact = Artifact::open(&self.remote, &url).await?;
        let url = format!("{}/{INDEX_FILE}", artifact.url);
        self.load_from(&artifact, &url, &[], repository, previous, now)
            .await
    }

    async fn load_from(
        &self,
        transport: &dyn Transport,
        url: &str,
        pauses: &[Duration],
        repository: &mut Repository,
        previous: Option<&Accepted>,
        now: Timestamp,
    ) -> Result<Accepted, LoadError> {
        // An import writes this record last, so the index that is read after it is at least as new.
        let holdings = if self.mirrored {
            Holdings::fetch(&mut Downloads::new(transport, url, None)).await?
        } else {
            None
        };
        let whole_chain = repository
            .status
            .as_ref()
            .is_none_or(|status| status.root.is_empty());
        let mut pauses = pauses.iter();
        let mut verified_root = String::new();
        loop {
            let result = Box::pin(accept(
                transport,
                url,
                &self.admission,
                repository,
                previous,
                now,
            ))
            .await;
            let status = repository.status.get_or_insert_default();
            if status.root.is_empty() && result.is_err() {
                status.root = verified_root;
            }
            match pauses
                .next()
                .filter(|_| result.as_ref().is_err_and(LoadError::may_be_torn))
            {
                Some(pause) => tokio::time::sleep(*pause).await,
                None => {
                    return result.map(|accepted| Accepted {
                        holdings: holdings.map(Arc::new),
                        ..accepted
                    });
                }
            }
            verified_root = if whole_chain {
                std::mem::take(&mut status.root)
            } else {
                String::new()
            };
        }
    }
}

pub(crate) async fn accept(
    transport: &dyn Transport,
    index_url: &str,
    admission: &Admission,
    repository: &mut Repository,
    previous: Option<&Accepted>,
    now: Timestamp,
) -> Result<Accepted, LoadError> {
    let (spec, status) = (&repository.spec, repository.status.get_or_insert_default());
    let pinned = pinned_keys(spec)?;
    let cached = previous.filter(|previous| previous.spec.url == spec.url);
    let mut downloads = Downloads::new(
        transport,
        index_url,
        cached.map(|previous| &*previous.files),
    );
    let root = match &pinned {
        Some(pinned) if spec.trust.is_some() => {
            Some(update_root(&mut downloads, pinned, status, now).await?)
        }
        _ => None,
    };

    let url = downloads.location(INDEX_FILE);
    let bytes = downloads
        .get(INDEX_FILE)
        .await?
        .ok_or_else(|| LoadError::NoIndex(url.clone()))?;
    if let Some(root) = &root {
        let keys = format!("the index keys of root version {}", root.version());
        verify(
            &mut downloads,
            bytes.clone(),
            root.index_role().clone(),
            keys,
        )
        .await?;
    } else if let Some(pinned) = &pinned {
        verify(
            &mut downloads,
            bytes.clone(),
            pinned.clone(),
            "the trusted keys".to_owned(),
        )
        .await?;
        if status
            .trust_digest
            .as_ref()
            .is_some_and(|old| *old != pinned.digest())
        {
            undo_fast_forward(status, now);
        }
    }
    let published = parse(
        &url,
        bytes,
        previous.map(|previous| Arc::clone(&previous.published)),
    )
    .await?;
    let index = delegation::apply(&published, root.as_ref().map_or(&[], Root::delegations));
    check_freshness(url, &index, root.is_some(), status, now)?;
    let name = repository.metadata.name.clone().unwrap_or_default();
    admission.admit_index(&name, &index)?;

    record_trust(status, pinned.as_ref(), root.as_ref());
    status.packages = i32::try_from(index.packages().count()).unwrap_or(i32::MAX);
    status.index_digest = Some(index.digest().clone());
    status.index_generated = index.generated().map(time);
    status.index_expires = index.expires().map(time);
    status.last_fetched = Some(time(now));
    Ok(Accepted {
        name,
        spec: Arc::new(spec.clone()),
        index,
        published,
        root: root.map(Arc::new),
        files: Arc::new(downloads.files),
        holdings: None,
    })
}

/// The root keys or plain keys that a Repository pins; `None` if it accepts unsigned indexes instead.
pub(crate) fn pinned_keys(spec: &RepositorySpec) -> Result<Option<Role>, LoadError> {
    let invalid = |problem| LoadError::Trust { problem };
    let (field, pems, threshold) = match (&spec.trust, spec.public_keys.as_slice()) {
        (None, []) if spec.allow_unsigned => return Ok(None),
        (None, []) => return Err(LoadError::NoKeys),
        (None, keys) => ("publicKeys", keys, 1),
        (Some(trust), []) => (
            "trust.rootKeys",
            trust.root_keys.as_slice(),
            trust.root_threshold(),
        ),
        (Some(_), _) => {
            return Err(invalid(
                "set either publicKeys or trust, not both".to_owned(),
            ));
        }
    };
    let keys = pems.iter().enumerate().map(|(at, pem)| {
        PublicKey::from_pem(pem).map_err(|error| invalid(format!("{field}[{at}]: {error}")))
    });
    let role = Role::new(keys.collect::<Result<Vec<_>, _>>()?, threshold);
    role.map(Some)
        .map_err(|error| invalid(format!("{field}: {error}")))
}

async fn update_root(
    downloads: &mut Downloads<'_>,
    pinned: &Role,
    status: &mut RepositoryStatus,
    now: Timestamp,
) -> Result<Root, LoadError> {
    let recorded = chain::recorded(status, pinned);
    let root = chain::follow(downloads, pinned, recorded.clone(), status).await?;
    if root.expires() <= now {
        return Err(LoadError::Expired(
            downloads.location(ROOT_FILE),
            root.expires(),
        ));
    }
    if recorded.is_some_and(|old| old.index_role() != root.index_role()) {
        undo_fast_forward(status, now);
    }
    record_trust(status, Some(pinned), Some(&root));
    Ok(root)
}

/// A stolen key can sign an index dated far ahead, after which every honest index looks like a rollback.
/// Once the keys have changed, such a date no longer counts.
fn undo_fast_forward(status: &mut RepositoryStatus, now: Timestamp) {
    status
        .index_generated
        .take_if(|generated| generated.0 > now);
}

fn record_trust(status: &mut RepositoryStatus, pinned: Option<&Role>, root: Option<&Root>) {
    status.trust_digest = pinned.map(Role::digest);
    status.root = root.map(Root::to_yaml).unwrap_or_default();
    status.root_version = root.map_or(0, Root::version);
    status.root_digest = root.map(Root::digest);
    status.root_expires = root.map(Root::expires).map(time);
}

async fn verify(
    downloads: &mut Downloads<'_>,
    index: Bytes,
    role: Role,
    keys: String,
) -> Result<(), LoadError> {
    let (url, signature_url) = (
        downloads.location(INDEX_FILE),
        downloads.location(SIGNATURE_FILE),
    );
    let Some(text) = downloads.get(SIGNATURE_FILE).await? else {
        return Err(LoadError::Unsigned(signature_url));
    };
    let signatures =
        Signatures::parse(&text).map_err(|error| LoadError::Signatures(signature_url, error))?;
    let needed = role.threshold();
    match off_runtime(&url, index.len(), move || {
        role.shortfall(&index, &signatures)
    })
    .await?
    {
        0 => Ok(()),
        missing => Err(LoadError::Untrusted {
            url,
            keys,
            valid: needed - missing,
            needed,
        }),
    }
}

async fn parse(
    url: &str,
    bytes: Bytes,
    previous: Option<Arc<Index>>,
) -> Result<Arc<Index>, LoadError> {
    let size = bytes.len();
    let parse = move || {
        let digest = Digest::of(&bytes);
        match previous {
            Some(unchanged) if *unchanged.digest() == digest => Ok(unchanged),
            _ => Index::parse_hashed(&bytes, &digest).map(Arc::new),
        }
    };
    off_runtime(url, size, parse)
        .await?
        .map_err(|error| LoadError::Index(url.to_owned(), error))
}

/// Moves work on an index of `size` bytes to another thread, unless it is too short to delay other tasks.
async fn off_runtime<T: Send + 'static>(
    url: &str,
    size: usize,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, LoadError> {
    if size <= 64 << 10 {
        return Ok(work());
    }
    tokio::task::spawn_blocking(work)
        .await
        .map_err(|error| LoadError::Fetch(url.to_owned(), error.into()))
}

fn check_freshness(
    url: String,
    index: &Index,
    must_expire: bool,
    status: &RepositoryStatus,
    now: Timestamp,
) -> Result<(), LoadError> {
    match index.expires() {
        None if must_expire => return Err(LoadError::NoExpiry(url)),
        Some(expires) if expires <= now => return Err(LoadError::Expired(url, expires)),
        _ => {}
    }
    let Some(offered) = index.generated() else {
        return Err(LoadError::Undated(url));
    };
    if is_far_ahead(offered, now) {
        return Err(LoadError::Future(url, offered));
    }
    match status.index_generated {
        // A date far ahead was recorded by an older kubepkg or under a wrong clock, and would lock out every index.
        Some(Time(accepted)) if offered < accepted && !is_far_ahead(accepted, now) => {
            Err(LoadError::IndexRollback { offered, accepted })
        }
        _ => Ok(()),
    }
}

fn time(at: Timestamp) -> Time {
    Time(whole_seconds(at))
}
