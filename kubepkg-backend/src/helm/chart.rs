//! Charts of components: fetched by `kubepkg-source`, read by `kubepkg-helm`.
//!
//! A chart is read once when it is prepared, so that a hostile or broken archive is refused before anything is recorded.
//! What is installed is the archive with the digest that was recorded, whatever a tag points to by then.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use kubepkg_api::{Digest, keys};
use kubepkg_helm::{Chart, ChartLimits};
use kubepkg_source::tree::Tree;
use kubepkg_source::{Charts, FetchError, OciReference};

use super::compose::compose;
use crate::{BackendError, ChartSource, ComposedChart};

type Cause = Box<dyn std::error::Error + Send + Sync>;

/// Digests of readable charts that are remembered.
const KNOWN: usize = 4096;

/// The longest `Retry-After` that is honoured.
const MAX_PAUSE: Duration = Duration::from_hours(1);

/// Charts whose server answered with `Retry-After`: until when they are not requested, and the error to repeat.
#[derive(Default)]
struct Pauses(Mutex<BTreeMap<String, (Instant, String)>>);

impl Pauses {
    fn check(&self, source: &ChartSource) -> Result<(), BackendError> {
        let mut pauses = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        pauses.retain(|_, (until, _)| *until > Instant::now());
        match pauses.get(&source.to_string()) {
            Some((_, detail)) => Err(failed(source, true, detail.clone().into())),
            None => Ok(()),
        }
    }

    fn note(&self, source: &ChartSource, error: &FetchError, is_mirrored: bool) -> BackendError {
        if let Some(pause) = error.retry_after().filter(|_| error.is_transient()) {
            let mut pauses = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            pauses.insert(
                source.to_string(),
                (Instant::now() + pause.min(MAX_PAUSE), error.detail()),
            );
        }
        // A later bundle may bring what the mirror lacks.
        let may_arrive = is_mirrored && error.is_missing();
        failed(
            source,
            error.is_transient() || may_arrive,
            error.detail().into(),
        )
    }
}

/// Fetches and reads charts.
pub(super) struct ChartStore {
    charts: Arc<Charts>,
    limits: ChartLimits,
    /// Whether archives are read on the thread of the caller.
    inline: bool,
    /// Digests of charts that were read without an error.
    readable: Mutex<BTreeSet<Digest>>,
    pauses: Pauses,
}

impl ChartStore {
    pub(super) fn new(charts: Arc<Charts>, limits: ChartLimits, inline: bool) -> Self {
        Self {
            charts,
            limits,
            inline,
            readable: Mutex::default(),
            pauses: Pauses::default(),
        }
    }

    /// Makes sure that a chart is at hand and readable. One that was, with a pinned digest, costs nothing.
    pub(super) async fn prepare(&self, source: &ChartSource) -> Result<Digest, BackendError> {
        if let ChartSource::Published(reference) = source
            && let Ok(Some(pinned)) = reference.pinned()
            && self.is_readable(&pinned)
        {
            return Ok(pinned);
        }
        let download = Download::of(&self.charts, &self.pauses, source, None).await?;
        if let Download::Archive(digest, _) = &download
            && self.is_readable(digest)
        {
            return Ok(digest.clone());
        }
        let (digest, _) = self.read(source, download).await?;
        let mut readable = self.readable.lock().unwrap_or_else(PoisonError::into_inner);
        if readable.len() >= KNOWN {
            readable.pop_first();
        }
        readable.insert(digest.clone());
        Ok(digest)
    }

    /// The chart with this digest.
    pub(super) async fn load(
        &self,
        source: &ChartSource,
        digest: &Digest,
    ) -> Result<Arc<Chart>, BackendError> {
        let download = Download::of(&self.charts, &self.pauses, source, Some(digest)).await?;
        let (found, chart) = self.read(source, download).await?;
        if found != *digest {
            let cause = "the package tree changed after the revision was recorded; pin sourceRef.url by digest";
            return Err(failed(source, false, cause.into()));
        }
        Ok(Arc::new(chart))
    }

    fn is_readable(&self, digest: &Digest) -> bool {
        self.readable
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .contains(digest)
    }

    async fn read(
        &self,
        source: &ChartSource,
        download: Download,
    ) -> Result<(Digest, Chart), BackendError> {
        let limits = self.limits.clone();
        let read = if self.inline {
            download.read(&limits)
        } else {
            let joined = tokio::task::spawn_blocking(move || download.read(&limits)).await;
            joined.map_err(|error| failed(source, true, error.into()))?
        };
        read.map_err(|cause| failed(source, false, cause))
    }
}

/// Fetches and reads a chart exactly as [`HelmBackend`](crate::HelmBackend) does, with the default limits.
///
/// # Errors
///
/// [`BackendError::Chart`] when it cannot be fetched, composed or read.
pub async fn load_chart(charts: &Charts, source: &ChartSource) -> Result<Chart, BackendError> {
    let read = Download::of(charts, &Pauses::default(), source, None)
        .await?
        .read(&ChartLimits::default());
    read.map(|(_, chart)| chart)
        .map_err(|cause| failed(source, false, cause))
}

/// Verified bytes that contain a chart.
enum Download {
    Archive(Digest, Bytes),
    Tree(ComposedChart, Bytes),
}

impl Download {
    async fn of(
        charts: &Charts,
        pauses: &Pauses,
        source: &ChartSource,
        pinned: Option<&Digest>,
    ) -> Result<Self, BackendError> {
        pauses.check(source)?;
        let unfetched =
            |error: FetchError| pauses.note(source, &error, charts.remote().has_mirror());
        let parts = match source.clone() {
            ChartSource::Published(mut reference) => {
                if let Some(digest) = pinned {
                    reference.digest = digest.to_string();
                }
                let fetched = charts.fetch(&reference).await.map_err(unfetched)?;
                return Ok(Self::Archive(fetched.digest, fetched.bytes));
            }
            ChartSource::Tree { url, path } => ComposedChart {
                url,
                path,
                ..ComposedChart::default()
            },
            ChartSource::Composed(parts) => parts,
        };
        let mut reference =
            OciReference::parse(&parts.url).map_err(|error| failed(source, false, error.into()))?;
        if reference.tag.is_empty() && reference.digest.is_empty() {
            "latest".clone_into(&mut reference.tag);
        }
        let tree = charts.remote().tree(&reference).await.map_err(unfetched)?;
        Ok(Self::Tree(parts, tree.bytes().clone()))
    }

    /// The chart and its digest. That of a composed chart covers only its own files, so a change elsewhere in the tree
    /// does not upgrade it.
    fn read(self, limits: &ChartLimits) -> Result<(Digest, Chart), Cause> {
        match self {
            Self::Archive(digest, bytes) => {
                let mut chart = Chart::load_archive(&bytes, limits)?;
                // A built chart has the version of its tag, but its templates were written for upstream's.
                if let Some(version) = chart.metadata.annotations.remove(keys::UPSTREAM_VERSION) {
                    chart.metadata.version = version;
                }
                Ok((digest, chart))
            }
            Self::Tree(parts, bytes) => {
                let files = compose(&Tree::unpack(&bytes, "")?, &parts)?;
                Ok((files.digest(), Chart::from_files(files.iter(), limits)?))
            }
        }
    }
}

fn failed(chart: &ChartSource, transient: bool, source: Cause) -> BackendError {
    BackendError::Chart {
        chart: chart.to_string(),
        transient,
        source,
    }
}
