//! Downloads and renders the remote content of an application.

use std::sync::OnceLock;

use kubepkg_api::ChartRef;
use kubepkg_helm::{
    Capabilities, Chart, ChartLimits, KubeVersion, ReleaseFacts, RenderOptions, Values, render,
};
use kubepkg_oam::{
    ChartRenderer, ChartRequest, EnvironmentPolicy, Error, ManifestFetcher, Result, Source,
};
use kubepkg_source::{Charts, Net, Remote, SourceOptions};
use tokio::runtime::Handle;
use url::Url;

/// A [`ChartRenderer`] and [`ManifestFetcher`] that uses the network.
///
/// Its methods block, so run the compiler in `tokio::task::spawn_blocking`.
pub struct Downloads {
    options: SourceOptions,
    runtime: Handle,
    charts: OnceLock<Result<Charts>>,
}

impl Downloads {
    /// No client is created until a component needs one.
    pub fn new(options: SourceOptions, runtime: Handle) -> Self {
        Self {
            options,
            runtime,
            charts: OnceLock::new(),
        }
    }

    async fn chart(&self, request: &ChartRequest<'_>) -> Result<Chart> {
        let charts = self
            .charts
            .get_or_init(|| Charts::new(self.options.clone()).map_err(failure));
        let charts = charts.as_ref().map_err(Error::clone)?;
        let (repository, name) = match request.url.trim_end_matches('/').rsplit_once('/') {
            Some(parts) if request.url.starts_with("oci://") => parts,
            _ => (request.url, request.chart.unwrap_or_default()),
        };
        let mut reference = ChartRef {
            repository: repository.to_owned(),
            name: name.to_owned(),
            version: request.version.unwrap_or_default().to_owned(),
            ..ChartRef::default()
        };
        reference.version = charts.resolve(&reference).await.map_err(failure)?;
        let fetched = charts.fetch(&reference).await.map_err(failure)?;
        Chart::load_archive(&fetched.bytes, &ChartLimits::default()).map_err(failure)
    }

    async fn manifests(&self, url: &str, policy: &EnvironmentPolicy) -> Result<Vec<u8>> {
        let (mut url, mut options) = (Url::parse(url).map_err(failure)?, self.options.clone());
        if !policy.allowed_registries.is_empty() && !options.offline {
            // Each redirect is checked before it is followed, and the download itself follows none.
            let net =
                Net::new(&options.user_agent, &options.tls, &options.limits).map_err(failure)?;
            for _ in 0..std::mem::take(&mut options.limits.redirects) {
                let Some(target) = net.redirect_of(&url).await.map_err(failure)? else {
                    break;
                };
                policy.check_url(target.as_str())?;
                if url.scheme() == "https" && target.scheme() != "https" {
                    return Err(Error::new(
                        "refused a redirect from HTTPS to an insecure address",
                    ));
                }
                url = target;
            }
        }
        let remote = Remote::new(options).map_err(failure)?;
        let document = remote
            .get(url.as_str(), Source::MAX_BYTES as u64, None)
            .await
            .map_err(failure)?;
        document
            .map(|document| document.bytes.into())
            .ok_or_else(|| Error::new("the server sent no content"))
    }
}

impl ChartRenderer for Downloads {
    fn render(&self, request: &ChartRequest<'_>) -> Result<String> {
        let mut capabilities = Capabilities::default();
        if let Some(version) = request.kube_version {
            capabilities.kube_version = KubeVersion::parse(version)
                .map_err(|error| Error::at("kubeVersion", error.to_string()))?;
        }
        capabilities
            .api_versions
            .extend(request.api_versions.iter().map(ToString::to_string));
        let chart = self.runtime.block_on(self.chart(request))?;
        let release = ReleaseFacts::install(request.release, request.namespace);
        let options = RenderOptions {
            include_crds: true,
            ..RenderOptions::default()
        };
        let rendered = render(
            &chart,
            &Values::from(request.values),
            &release,
            &capabilities,
            &options,
        )
        .map_err(failure)?;
        Ok(rendered.hooks.iter().fold(rendered.manifest, |text, hook| {
            text + "\n---\n" + &hook.manifest
        }))
    }
}

impl ManifestFetcher for Downloads {
    fn fetch(&self, url: &str, policy: &EnvironmentPolicy) -> Result<Vec<u8>> {
        self.runtime.block_on(self.manifests(url, policy))
    }
}

/// An error and its causes as one diagnostic.
pub(super) fn failure(error: impl std::error::Error) -> Error {
    let causes = std::iter::successors(error.source(), |&cause| cause.source());
    Error::new(causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}")))
}
