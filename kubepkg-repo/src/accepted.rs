//! A repository that passed every check, and the warnings about it.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use jiff::{SignedDuration, Timestamp};
use kubepkg_api::reason::ExpiryReason;
use kubepkg_api::v1::{RepositorySpec, RepositoryStatus};

use crate::download::{Files, ROOT_FILE, root_file};
use crate::index::Index;
use crate::root::Root;
use crate::transport::redact_url;

/// Renewing a root takes several people, so its warning comes early.
const ROOT_NOTICE: SignedDuration = SignedDuration::from_hours(30 * 24);
const INDEX_NOTICE: SignedDuration = SignedDuration::from_hours(7 * 24);

/// A repository whose index is trusted. Clones share the index.
#[derive(Clone)]
pub struct Accepted {
    pub(crate) name: String,
    pub(crate) spec: Arc<RepositorySpec>,
    pub(crate) index: Arc<Index>,
    pub(crate) root: Option<Arc<Root>>,
    /// Exactly the files that were verified.
    pub(crate) files: Arc<Files>,
}

impl Accepted {
    /// Trusts an index without any checks, such as one that is compiled into the program.
    pub fn trusted(name: &str, priority: i32, index: Index) -> Self {
        let accepted = Self {
            name: name.to_owned(),
            spec: Arc::default(),
            index: Arc::new(index),
            root: None,
            files: Arc::default(),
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

    /// A note about the versions that need a newer kubepkg, if there are any.
    pub fn skipped(&self) -> Option<String> {
        let first = self.index.unsupported().next()?;
        Some(match self.index.unsupported().count() {
            1 => format!("skipped {first}, which needs a newer kubepkg"),
            count => format!("skipped {count} versions that need a newer kubepkg, such as {first}"),
        })
    }

    /// Messages for the user about approaching expiry and skipped versions.
    pub fn warnings(&self, now: Timestamp) -> Vec<String> {
        let root = self.root.as_ref().map(|root| root.expires());
        let expiry = Expiry::nearest(self.index.generated(), self.index.expires(), root, now);
        let notes = expiry
            .map(|expiry| expiry.to_string())
            .into_iter()
            .chain(self.skipped());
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
