//! The repository index: every version of every package that a repository offers.
//!
//! Parsing checks every spec digest. To keep that fast and small, the text is cut at package boundaries and
//! the pieces are parsed in parallel, so no tree of the whole document ever exists.

mod error;
mod release;
mod split;

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use kubepkg_api::{Digest, PackageName};
use kubepkg_yaml::Limits;
use serde::Deserialize;

pub use self::error::IndexError;
pub use self::release::Release;

pub(crate) const KIND: &str = "RepositoryIndex";
/// Size limit of an index.
pub(crate) const MAX_INDEX: u64 = 64 << 20;
/// Covers a clock that is set to the wrong time zone.
const MAX_CLOCK_SKEW: SignedDuration = SignedDuration::from_hours(24);
const MAX_THREADS: usize = 8;

/// A well-formed index whose spec digests are correct. [`Accepted`](crate::Accepted) is one that is also trusted.
#[derive(Clone, Debug)]
pub struct Index {
    digest: Digest,
    generated: Option<Timestamp>,
    expires: Option<Timestamp>,
    /// Sorted by name.
    pub(crate) packages: Vec<IndexPackage>,
}

/// A package in an index.
#[derive(Clone, Debug, Default)]
pub struct IndexPackage {
    pub(crate) name: String,
    pub(crate) description: String,
    pub(crate) home: String,
    pub(crate) releases: Vec<Release>,
    pub(crate) unsupported: Vec<String>,
    /// The versions that were left out because their delegation has not signed them.
    pub(crate) unsigned: Vec<String>,
}

#[derive(Deserialize)]
#[serde(expecting = "a RepositoryIndex document")]
struct Document<'a> {
    #[serde(default)]
    kind: String,
    generated: Option<Timestamp>,
    expires: Option<Timestamp>,
    #[serde(borrow)]
    packages: Option<BTreeMap<PackageName, Listing<'a>>>,
}

#[derive(Deserialize)]
#[serde(expecting = "a package with versions")]
struct Listing<'a> {
    description: Option<String>,
    home: Option<String>,
    #[serde(borrow)]
    versions: Option<Vec<release::Entry<'a>>>,
}

impl Index {
    /// Parses an index and checks every spec digest.
    ///
    /// Versions that use fields from a newer kubepkg are skipped and listed by [`Index::unsupported`].
    ///
    /// # Errors
    /// The text is not an index, or an entry is inconsistent.
    ///
    /// # Examples
    /// ```
    /// use kubepkg_repo::Index;
    ///
    /// let index = Index::parse(b"kind: RepositoryIndex\ngenerated: 2026-01-02T03:04:05Z")?;
    /// assert_eq!(index.generated(), Some("2026-01-02T03:04:05Z".parse()?));
    /// assert!(Index::parse(b"kind: Pod").is_err());
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn parse(bytes: &[u8]) -> Result<Self, IndexError> {
        Self::parse_hashed(bytes, &Digest::of(bytes))
    }

    pub(crate) fn parse_hashed(bytes: &[u8], digest: &Digest) -> Result<Self, IndexError> {
        if let Some((frame, pieces)) = split::split(bytes) {
            match read_pieces(&pieces).and_then(|packages| Self::assemble(&frame, packages, digest))
            {
                // A cut may have fallen inside a scalar, or between an anchor and its alias. If the error is
                // real, parsing the whole text reports it with the right line.
                Err(IndexError::Yaml(_) | IndexError::DuplicatePackage(_)) => {}
                result => return result,
            }
        }
        Self::assemble(bytes, Vec::new(), digest)
    }

    /// Parses `text` and adds the packages that were cut out of it.
    fn assemble(
        text: &[u8],
        mut packages: Vec<IndexPackage>,
        digest: &Digest,
    ) -> Result<Self, IndexError> {
        let json = to_json(text)?;
        let document: Document<'_> = error::decode(&json).map_err(IndexError::Format)?;
        if document.kind != KIND {
            return Err(IndexError::Kind(document.kind));
        }
        let (generated, expires) = (document.generated, document.expires);
        document.read_into(&mut packages)?;
        packages.sort_by(|a, b| a.name.cmp(&b.name));
        if let Some([twice, _]) = packages.array_windows().find(|[a, b]| a.name == b.name) {
            return Err(IndexError::DuplicatePackage(twice.name.clone()));
        }
        Ok(Self {
            digest: digest.clone(),
            generated,
            expires,
            packages,
        })
    }

    /// The digest of the index file.
    pub fn digest(&self) -> &Digest {
        &self.digest
    }

    /// When the index was built.
    pub fn generated(&self) -> Option<Timestamp> {
        self.generated
    }

    /// When the index expires, if ever.
    pub fn expires(&self) -> Option<Timestamp> {
        self.expires
    }

    /// The packages that have a usable version, by name.
    pub fn packages(&self) -> impl Iterator<Item = &IndexPackage> {
        self.packages
            .iter()
            .filter(|package| !package.releases.is_empty())
    }

    /// Looks up a package. One whose versions are all unsupported is found too, so it still shadows others.
    pub fn package(&self, name: &str) -> Option<&IndexPackage> {
        let at = self
            .packages
            .binary_search_by(|package| package.name.as_str().cmp(name));
        self.packages.get(at.ok()?).filter(|package| {
            !package.releases.is_empty()
                || !package.unsupported.is_empty()
                || !package.unsigned.is_empty()
        })
    }

    /// The versions that were skipped because they need a newer kubepkg, as `NAME VERSION (CAUSE)`.
    pub fn unsupported(&self) -> impl Iterator<Item = &str> {
        self.packages
            .iter()
            .flat_map(|package| &package.unsupported)
            .map(String::as_str)
    }

    pub(crate) fn unsigned(&self) -> impl Iterator<Item = &str> {
        self.packages
            .iter()
            .flat_map(|package| &package.unsigned)
            .map(String::as_str)
    }
}

impl IndexPackage {
    /// The package name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The description; may be empty.
    pub fn description(&self) -> &str {
        &self.description
    }

    /// The home page; may be empty.
    pub fn home(&self) -> &str {
        &self.home
    }

    /// The versions, newest first.
    pub fn releases(&self) -> &[Release] {
        &self.releases
    }

    fn read(name: String, listing: Listing<'_>) -> Result<Self, IndexError> {
        let entries = listing.versions.unwrap_or_default();
        let invalid = |version: String, problem| IndexError::Entry {
            package: name.clone(),
            version,
            problem,
        };
        let (mut releases, mut unsupported) = (Vec::with_capacity(entries.len()), Vec::new());
        for entry in &entries {
            match entry.check() {
                Ok(release) => releases.push(release),
                Err(release::Unusable::Newer(cause)) => {
                    unsupported.push(format!("{name} {entry} ({cause})"));
                }
                Err(release::Unusable::Invalid(problem)) => {
                    return Err(invalid(entry.to_string(), problem));
                }
            }
        }
        releases.sort_by(Release::newest_first);
        if let Some([twice, _]) = releases
            .array_windows()
            .find(|[a, b]| a.newest_first(b).is_eq())
        {
            return Err(invalid(twice.to_string(), "listed twice".to_owned()));
        }
        Ok(Self {
            name,
            description: listing.description.unwrap_or_default(),
            home: listing.home.unwrap_or_default(),
            releases,
            unsupported,
            unsigned: Vec::new(),
        })
    }
}

impl Document<'_> {
    fn read_into(self, packages: &mut Vec<IndexPackage>) -> Result<(), IndexError> {
        for (name, listing) in self.packages.unwrap_or_default() {
            packages.push(IndexPackage::read(name.into(), listing)?);
        }
        Ok(())
    }
}

fn to_json(text: &[u8]) -> Result<String, IndexError> {
    // Aliases may expand a text, but only in proportion to its size.
    let output = text
        .len()
        .saturating_mul(8)
        .clamp(4096, Limits::DEFAULT.output);
    let limits = Limits {
        output,
        nodes: 8_000_000,
        ..Limits::DEFAULT
    };
    Ok(kubepkg_yaml::yaml_to_json_strict_with(text, &limits)?)
}

fn read_pieces(pieces: &[&[u8]]) -> Result<Vec<IndexPackage>, IndexError> {
    let read = |pieces: &[&[u8]]| {
        let mut packages = Vec::new();
        for piece in pieces {
            let json = to_json(&[b"packages:\n", *piece].concat())?;
            error::decode::<Document<'_>>(&json)
                .map_err(IndexError::Format)?
                .read_into(&mut packages)?;
        }
        Ok::<_, IndexError>(packages)
    };
    let threads =
        std::thread::available_parallelism().map_or(1, |count| count.get().min(MAX_THREADS));
    let mut shares = pieces.chunks(pieces.len().div_ceil(threads).max(4));
    std::thread::scope(|scope| {
        let own = shares.next().unwrap_or_default();
        let workers: Vec<_> = shares
            .map(|share| {
                (
                    share,
                    std::thread::Builder::new().spawn_scoped(scope, move || read(share)),
                )
            })
            .collect();
        let mut packages = read(own)?;
        for (share, worker) in workers {
            let finished = worker.ok().and_then(|worker| worker.join().ok());
            packages.extend(finished.unwrap_or_else(|| read(share))?);
        }
        Ok(packages)
    })
}

/// Whether a date can only come from a wrong clock. Nothing is ahead of the epoch, which stands for "no clock".
pub(crate) fn is_far_ahead(date: Timestamp, now: Timestamp) -> bool {
    now != Timestamp::UNIX_EPOCH && now.duration_until(date) > MAX_CLOCK_SKEW
}

/// Drops the fraction of a second, which neither the file formats nor Kubernetes timestamps carry.
pub(crate) fn whole_seconds(time: Timestamp) -> Timestamp {
    Timestamp::from_second(time.as_second()).unwrap_or(time)
}
