//! A repository that passed every check, and the warnings about it.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use jiff::{SignedDuration, Timestamp};
use kubepkg_api::reason::ExpiryReason;
use kubepkg_api::v1::{Repository, RepositorySpec, RepositoryStatus};

use crate::chain;
use crate::download::{Files, INDEX_FILE, ROOT_FILE, SIGNATURE_FILE, root_file};
use crate::holdings::Holdings;
use crate::index::Index;
use crate::load::pinned_keys;
use crate::root::{Role, Root};
use crate::signature::Signatures;
use crate::transport::redact_url;

/// Renewing a root takes several people, so its warning comes early.
const ROOT_NOTICE: SignedDuration = SignedDuration::from_hours(30 * 24);
const INDEX_NOTICE: SignedDuration = SignedDuration::from_hours(7 * 24);

/// How many left-out versions a note names.
const MAX_NAMED: usize = 10;

/// A repository whose index is trusted. Clones share the index.
#[derive(Clone)]
pub struct Accepted {
    pub(crate) name: String,
    pub(crate) spec: Arc<RepositorySpec>,
    pub(crate) index: Arc<Index>,
    /// The index before delegations were applied.
    pub(crate) published: Arc<Index>,
    pub(crate) root: Option<Arc<Root>>,
    /// Exactly the files that were verified.
    pub(crate) files: Arc<Files>,
    pub(crate) holdings: Option<Arc<Holdings>>,
}

impl Accepted {
    /// Trusts an index without any checks, such as one that is compiled into the program.
    pub fn trusted(name: &str, priority: i32, index: Index) -> Self {
        let index = Arc::new(index);
        let accepted = Self {
            name: name.to_owned(),
            spec: Arc::default(),
            published: Arc::clone(&index),
            index,
            root: None,
            files: Arc::default(),
            holdings: None,
        };
        accepted.with_priority(priority)
    }

    /// The same index at another priority.
    #[must_use]
    pub fn with_priority(mut self, priority: i32) -> Self {
        Arc::make_mut(&mut self.spec).priority = priority;
        self
    }

    /// The repository's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The repository's priority; higher shadows lower.
    pub fn priority(&self) -> i32 {
        self.spec.priority
    }

    /// Where the index came from, without credentials.
    pub fn url(&self) -> String {
        redact_url(&self.spec.url)
    }

    /// The registries that the Repository says are reached without TLS.
    pub fn plain_http_registries(&self) -> &[String] {
        &self.spec.plain_http_registries
    }

    /// The index.
    pub fn index(&self) -> &Index {
        &self.index
    }

    /// The index with the versions that delegations leave out, for merging.
    pub fn published_index(&self) -> &Index {
        &self.published
    }

    /// Whether bundles were imported into it, so that it says which versions the mirror holds.
    pub fn is_imported(&self) -> bool {
        self.holdings.is_some()
    }

    /// Whether selection gives the same results with both.
    pub fn offers_the_same(&self, other: &Self) -> bool {
        self.index.digest() == other.index.digest()
            && self.holdings == other.holdings
            && self.index.unsigned().eq(other.index.unsigned())
    }

    /// When the index or its root expires, whichever is first.
    pub fn expires(&self) -> Option<Timestamp> {
        let root = self.root.as_ref().map(|root| root.expires());
        self.index.expires().into_iter().chain(root).min()
    }

    /// Whether the index may stay in use after a failed refresh: it has not expired, and the keys that the Repository
    /// trusts now have signed it.
    pub fn is_trusted_by(&self, repository: &Repository, now: Timestamp) -> bool {
        let is_current = |expires: Option<Timestamp>| expires.is_none_or(|expires| now < expires);
        is_current(self.index.expires())
            && match (pinned_keys(&repository.spec), &repository.spec.trust) {
                (Ok(None), _) => true,
                (Ok(Some(pinned)), None) => self.is_signed_by(&pinned),
                (Ok(Some(pinned)), Some(_)) => {
                    let root = repository
                        .status
                        .as_ref()
                        .and_then(|status| chain::recorded(status, &pinned));
                    root.is_some_and(|root| {
                        is_current(Some(root.expires()))
                            && root.delegations()
                                == self.root.as_deref().map_or(&[][..], Root::delegations)
                            && self.is_signed_by(root.index_role())
                    })
                }
                (Err(_), _) => false,
            }
    }

    fn is_signed_by(&self, role: &Role) -> bool {
        let files = self
            .files
            .get(INDEX_FILE)
            .zip(self.files.get(SIGNATURE_FILE));
        files.is_some_and(|((index, _), (text, _))| {
            Signatures::parse(text).is_ok_and(|signatures| role.shortfall(index, &signatures) == 0)
        })
    }

    fn weak_threshold(&self) -> Option<String> {
        let trust = self
            .spec
            .trust
            .as_ref()
            .filter(|trust| trust.root_threshold.is_none())?;
        let keys = trust.root_keys.len();
        (keys > 1).then(|| format!("any one of the {keys} root keys can replace the root; set --root-threshold (in a Repository: trust.rootThreshold)"))
    }

    /// The verified files as a server must offer them, with the current root also under its version.
    pub(crate) fn published_files(&self) -> BTreeMap<String, Bytes> {
        let mut files: BTreeMap<_, _> = self
            .files
            .iter()
            .map(|(name, (bytes, _))| (name.clone(), bytes.clone()))
            .collect();
        if let (Some(root), Some(bytes)) = (&self.root, files.get(ROOT_FILE).cloned()) {
            files.insert(root_file(root.version()), bytes);
        }
        files
    }

    /// A note about the versions that need a newer kubepkg or lack their delegation's signatures, if there are any.
    pub fn skipped(&self) -> Option<String> {
        let newer =
            self.index
                .unsupported()
                .next()
                .map(|first| match self.index.unsupported().count() {
                    1 => format!("skipped {first}, which needs a newer kubepkg"),
                    count => format!(
                        "skipped {count} versions that need a newer kubepkg, such as {first}"
                    ),
                });
        let named: Vec<_> = self.index.unsigned().take(MAX_NAMED).collect();
        let unsigned =
            (!named.is_empty()).then(|| match self.index.unsigned().count() - named.len() {
                0 => format!("left out {}", named.join(", ")),
                more => format!("left out {} and {more} more", named.join(", ")),
            });
        newer
            .into_iter()
            .chain(unsigned)
            .reduce(|first, second| format!("{first}; {second}"))
    }

    /// Messages for the user about approaching expiry, skipped versions and a missing threshold.
    pub fn warnings(&self, now: Timestamp) -> Vec<String> {
        let root = self.root.as_ref().map(|root| root.expires());
        let expiry = Expiry::nearest(self.index.generated(), self.index.expires(), root, now);
        let notes = expiry
            .map(|expiry| expiry.to_string())
            .into_iter()
            .chain(self.skipped())
            .chain(self.weak_threshold());
        notes
            .map(|note| format!("repository {}: {note}", self.name))
            .collect()
    }
}

impl fmt::Debug for Accepted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Accepted")
            .field("name", &self.name)
            .field("index", self.index.digest())
            .finish_non_exhaustive()
    }
}

/// A warning that a root or an index expires soon, or has expired.
///
/// It starts 30 days ahead for a root. For an index it starts 7 days ahead, or in the last quarter of the
/// index's lifetime if that is shorter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Expiry {
    reason: ExpiryReason,
    at: Timestamp,
    passed: bool,
}

impl Expiry {
    /// The most urgent warning about what a Repository has accepted.
    pub fn of_status(status: &RepositoryStatus, now: Timestamp) -> Option<Self> {
        let [generated, index, root] = [
            &status.index_generated,
            &status.index_expires,
            &status.root_expires,
        ]
        .map(|time| time.as_ref().map(|time| time.0));
        Self::nearest(generated, index, root, now)
    }

    fn nearest(
        generated: Option<Timestamp>,
        index: Option<Timestamp>,
        root: Option<Timestamp>,
        now: Timestamp,
    ) -> Option<Self> {
        let lifetime = generated
            .zip(index)
            .map(|(from, to)| from.duration_until(to));
        let index_notice = lifetime.map_or(INDEX_NOTICE, |lifetime| INDEX_NOTICE.min(lifetime / 4));
        [
            (ExpiryReason::IndexExpiring, index, index_notice),
            (ExpiryReason::RootExpiring, root, ROOT_NOTICE),
        ]
        .into_iter()
        .filter_map(|(reason, at, notice)| {
            let at = at.filter(|at| now.duration_until(*at) <= notice)?;
            Some(Self {
                reason,
                at,
                passed: at <= now,
            })
        })
        .min_by_key(|expiry| expiry.at)
    }

    /// The reason for the Repository's `Expiring` condition.
    pub fn reason(&self) -> ExpiryReason {
        self.reason
    }
}

impl fmt::Display for Expiry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let file = if self.reason == ExpiryReason::RootExpiring {
            "root"
        } else {
            "index"
        };
        let verb = if self.passed { "expired" } else { "expires" };
        write!(
            f,
            "the {file} {verb} at {}; its maintainers must publish a new one",
            self.at
        )
    }
}
