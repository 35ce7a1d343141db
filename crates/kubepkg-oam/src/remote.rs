//! The compiler does no I/O. A caller supplies these traits for content that lives elsewhere.

use serde_json::Value;

use crate::document::EnvironmentPolicy;
use crate::error::Result;

/// A chart to render for a `helmtemplate` component.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct ChartRequest<'a> {
    /// A Helm repository (`https://`), or the chart itself in a registry (`oci://`).
    pub url: &'a str,
    /// The chart's name in a Helm repository.
    pub chart: Option<&'a str>,
    /// The chart's version.
    pub version: Option<&'a str>,
    /// The release name.
    pub release: &'a str,
    /// The release namespace.
    pub namespace: &'a str,
    /// The values, including the secret ones.
    pub values: &'a Value,
    /// The Kubernetes version that the chart sees, instead of the renderer's default.
    pub kube_version: Option<&'a str>,
    /// APIs that the chart sees besides those of Kubernetes.
    pub api_versions: &'a [&'a str],
}

/// Downloads and renders Helm charts.
pub trait ChartRenderer: Send + Sync {
    /// Returns the chart's CRDs, manifests and hooks as one YAML stream.
    ///
    /// # Errors
    /// The chart cannot be downloaded or rendered.
    fn render(&self, request: &ChartRequest<'_>) -> Result<String>;
}

/// Downloads the `url` of a `manifests` or `crd` component.
pub trait ManifestFetcher: Send + Sync {
    /// Returns the YAML stream at `url`. Each redirect must pass [`EnvironmentPolicy::check_url`].
    ///
    /// # Errors
    /// The download fails, or the policy refuses a redirect.
    fn fetch(&self, url: &str, policy: &EnvironmentPolicy) -> Result<Vec<u8>>;
}
