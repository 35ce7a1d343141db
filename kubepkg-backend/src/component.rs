//! What a backend is handed: one component of one revision of a package.
//!
//! Everything a backend needs is in here, so that it knows nothing of Packages, their conditions or their history.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use kubepkg_api::{ChartRef, Digest, PackageSourceSpec, SourceKind, Variant};
use serde_json::{Map, Value};

/// The label with the revision of the package that a record was made for.
#[cfg(any(feature = "argo", feature = "flux", feature = "helm"))]
pub(crate) const REVISION_LABEL: &str = "kubepkg.dev/revision";
/// The label with the identity of the package object.
#[cfg(any(feature = "argo", feature = "flux", feature = "helm"))]
pub(crate) const UID_LABEL: &str = "kubepkg.dev/package-uid";

/// The label that tells operations with the same revision number apart, as after a lost history.
#[cfg(any(feature = "argo", feature = "flux", feature = "helm"))]
pub(crate) const CONTENT_LABEL: &str = "kubepkg.dev/content";

/// One component to deliver.
#[derive(Clone, PartialEq)]
pub struct Component {
    /// Which release, for whom.
    pub target: Target,
    /// Where its chart comes from.
    pub chart: ChartSource,
    /// The digest that the chart must have: the one [`Backend::prepare`](crate::v2::Backend::prepare) answered when the
    /// revision was recorded.
    pub chart_digest: Digest,
    /// The values, all layers merged.
    pub values: Map<String, Value>,
    /// Labels for the release record, beside those that mark the owner.
    pub labels: BTreeMap<String, String>,
    /// What happens to the chart's `crds/` on an upgrade.
    pub upgrade_crds: UpgradeCrds,
    /// Existing objects and releases without an owner may be taken over.
    pub adopt: bool,
    /// The minimum number of release revisions that the backend keeps.
    pub history: u32,
}

#[cfg(any(feature = "argo", feature = "flux", feature = "helm"))]
impl Component {
    /// The value of [`CONTENT_LABEL`]. The UID salts it, because the values may be secret.
    pub(crate) fn content(&self, patches: &[kubepkg_api::settings::ObjectPatch]) -> String {
        let mut content = serde_json::json!([
            self.target.uid,
            self.chart_digest.to_string(),
            self.values,
            patches
        ]);
        content.sort_all_objects();
        format!("{:.16}", Digest::of(content.to_string().as_bytes()).hex())
    }
}

/// Shows everything but the values, which may hold secrets and must not come into a log.
impl fmt::Debug for Component {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Component")
            .field("target", &self.target)
            .field("chart", &self.chart)
            .field("chart_digest", &self.chart_digest)
            .field("labels", &self.labels)
            .field("upgrade_crds", &self.upgrade_crds)
            .field("adopt", &self.adopt)
            .field("history", &self.history)
            .finish_non_exhaustive()
    }
}

/// Which release is meant, and on whose behalf.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Target {
    /// The package it belongs to; also the owner that a release is marked with.
    pub package: String,
    /// The identity of the package object. One of the same name that was made anew counts its revisions from 1 again, so
    /// that [`revision`](Self::revision) identifies an operation only together with it.
    pub uid: String,
    /// The component's name within the package.
    pub component: String,
    /// Where the release lives.
    pub placement: Placement,
    /// The revision of the package on whose behalf this is done; it identifies the operation.
    pub revision: u64,
    /// How long the operation may take until everything is healthy (or gone).
    pub timeout: Duration,
    /// Custom resource definitions are left alone when the release stops rendering them or is removed.
    pub keep_crds: bool,
}

/// The namespace and name of a release.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Placement {
    /// The release's namespace.
    pub namespace: String,
    /// The release's name.
    pub release: String,
}

impl fmt::Display for Placement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.release)
    }
}

/// Where the chart of a component comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum ChartSource {
    /// A published chart, in a Helm repository or an OCI registry.
    Published(ChartRef),
    /// A directory in a package tree, identified by the tree's location and its path.
    Tree {
        /// The tree, `oci://...`.
        url: String,
        /// The chart's folder in it.
        path: String,
    },
    /// A directory of a package tree, combined with libraries or values files.
    Composed(ComposedChart),
}

/// A chart that is assembled from several parts of a package tree.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ComposedChart {
    /// The tree, `oci://...`.
    pub url: String,
    /// The chart's directory in the tree.
    pub path: String,
    /// Directories of the tree to copy to `charts/`, by their name there.
    pub libraries: BTreeMap<String, String>,
    /// Files of the chart that are merged, in order, to replace its `values.yaml`.
    pub values_files: Vec<String>,
}

/// Why a component does not name a usable chart.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum InvalidChartSource {
    /// A field is missing, or does not fit the others.
    #[error("{0}")]
    Fields(&'static str),
    /// It uses a library that its variant does not declare.
    #[error("library {0} is not declared; add it to the libraries of the variant")]
    UnknownLibrary(String),
}

impl ChartSource {
    /// Where the chart of `component`, in `variant` of `source`, comes from.
    ///
    /// # Errors
    ///
    /// [`InvalidChartSource`] names the field at fault.
    pub fn of(
        source: &PackageSourceSpec,
        variant: &Variant,
        component: &kubepkg_api::Component,
    ) -> Result<Self, InvalidChartSource> {
        let refuse = |why| Err(InvalidChartSource::Fields(why));
        let tree = match (
            &component.chart,
            component.path.is_empty(),
            &source.source_ref,
        ) {
            (Some(chart), true, _) => return Ok(Self::Published(chart.clone())),
            (None, false, Some(tree)) if tree.kind != SourceKind::OCIArtifact => {
                return refuse(
                    "only sourceRef.kind OCIArtifact can be installed; publish the tree with `push`",
                );
            }
            (None, false, Some(tree)) if !tree.url.is_empty() => tree,
            (None, false, _) => return refuse("path needs sourceRef.url in the PackageSource"),
            _ => return refuse("set exactly one of path and chart"),
        };
        let in_tree = |path: &str| match tree.path.trim_matches('/') {
            "" => path.to_owned(),
            base => format!("{base}/{path}"),
        };
        let (url, path) = (tree.url.clone(), in_tree(&component.path));
        if component.libraries.is_empty() && component.values_files.is_empty() {
            return Ok(Self::Tree { url, path });
        }
        let mut libraries = BTreeMap::new();
        for name in &component.libraries {
            let library = variant
                .libraries
                .iter()
                .find(|library| library.known_as() == name);
            let library =
                library.ok_or_else(|| InvalidChartSource::UnknownLibrary(name.clone()))?;
            libraries.insert(name.clone(), in_tree(&library.path));
        }
        Ok(Self::Composed(ComposedChart {
            url,
            path,
            libraries,
            values_files: component.values_files.clone(),
        }))
    }
}

impl fmt::Display for ChartSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Published(chart) => {
                write!(f, "{}/{} {}", chart.repository, chart.name, chart.version)
            }
            Self::Tree { url, path } => write!(f, "{path} of {url}"),
            Self::Composed(chart) => {
                write!(f, "{} of {}", chart.path, chart.url)?;
                chart
                    .libraries
                    .keys()
                    .try_for_each(|name| write!(f, ", library {name}"))?;
                chart
                    .values_files
                    .iter()
                    .try_for_each(|file| write!(f, ", values {file}"))
            }
        }
    }
}

/// What happens to the objects in a chart's `crds/` directory when its release is upgraded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum UpgradeCrds {
    /// They are left as they are, as Helm does.
    #[default]
    Skip,
    /// Missing ones are created.
    Create,
    /// Missing ones are created and existing ones replaced.
    CreateReplace,
}

impl From<kubepkg_api::UpgradeCrds> for UpgradeCrds {
    fn from(policy: kubepkg_api::UpgradeCrds) -> Self {
        match policy {
            kubepkg_api::UpgradeCrds::Skip => Self::Skip,
            kubepkg_api::UpgradeCrds::Create => Self::Create,
            kubepkg_api::UpgradeCrds::CreateReplace => Self::CreateReplace,
        }
    }
}
