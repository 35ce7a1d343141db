//! The PackageSource of an upstream chart, and the other objects of an imported release.

use kubepkg_api::v1::{Package, PackageSource};
use kubepkg_api::{
    ApiGroup, ChartRef, Component, Install, Kind as _, PackageName, PackageSourceSpec, Variant,
    Version, chain,
};
use kubepkg_source::Charts;
use serde_json::{Map, Value, json};

use crate::cluster::Cluster;
use crate::error::{ClientError, failed};
use crate::files::SourceFile;

/// On a PackageSource and a Secret: the release, as `NAMESPACE/NAME`, that an import made it from.
pub(super) const IMPORTED_FROM: &str = "kubepkg.dev/imported-from";

/// What is written for one release.
#[derive(Clone)]
pub(super) struct Documents {
    pub source: PackageSource,
    pub package: Package,
    pub secret: Map<String, Value>,
}

/// Omits the values, which may be secret.
impl std::fmt::Debug for Documents {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Documents").finish_non_exhaustive()
    }
}

/// Resolves the version of a chart and adds its digest. Also returns the archive.
pub(super) async fn pin(charts: &Charts, wanted: &ChartRef) -> Result<(ChartRef, Vec<u8>), String> {
    let address = wanted.repository.split("://").last().unwrap_or_default();
    if address.contains('?')
        || address
            .split('/')
            .next()
            .is_some_and(|host| host.contains('@'))
    {
        return Err(
            "the address of the repository contains credentials, which a PackageSource must not"
                .to_owned(),
        );
    }
    let mut chart = wanted.clone();
    chart.repository = wanted.repository.trim_end_matches('/').to_owned();
    chart.version = charts
        .resolve(&chart)
        .await
        .map_err(|error| chain(&error))?;
    let fetched = charts.fetch(&chart).await.map_err(|error| chain(&error))?;
    chart.digest = fetched.digest.into();
    Ok((chart, fetched.bytes.into()))
}

/// The package version for a chart version, which Helm lets be `v1.2`.
pub(super) fn version_of(chart: &ChartRef) -> String {
    match Version::parse(&chart.version) {
        Ok(it) if Version::parse_published(&chart.version).is_err() => {
            format!("{}.{}.{}", it.major(), it.minor(), it.patch())
        }
        _ => chart.version.trim_start_matches('v').to_owned(),
    }
}

/// A source with one component, which has the name of the release.
pub(super) fn source(
    group: &ApiGroup,
    package: &str,
    chart: &ChartRef,
    release: &str,
    install: Install,
) -> PackageSource {
    let component = Component {
        name: release.to_owned(),
        chart: Some(chart.clone()),
        install: Some(install),
        ..Component::default()
    };
    let variant = Variant {
        name: kubepkg_api::DEFAULT_VARIANT.to_owned(),
        components: vec![component],
        ..Variant::default()
    };
    let spec = PackageSourceSpec {
        version: version_of(chart),
        variants: vec![variant],
        ..PackageSourceSpec::default()
    };
    PackageSource::new(group, package, spec)
}

/// The hand-written PackageSource that installs an upstream chart as `package`, pinned by digest. An existing one keeps
/// its settings and gets the new chart. A new one installs into `namespace`, by default that of the client.
///
/// # Errors
/// The chart cannot be fetched, or the existing source has several components or another namespace.
pub async fn chart_source(
    cluster: &Cluster,
    charts: &Charts,
    package: &PackageName,
    chart: &ChartRef,
    namespace: Option<&str>,
) -> Result<SourceFile, ClientError> {
    let (name, group) = (package.as_str(), cluster.group());
    let refuse = |problem| ClientError::Chart {
        package: name.to_owned(),
        problem,
    };
    let (chart, _) = pin(charts, chart).await.map_err(refuse)?;
    let install = Install {
        namespace: namespace
            .unwrap_or(cluster.client().default_namespace())
            .to_owned(),
        ..Install::default()
    };
    let mut source = source(group, name, &chart, name, install);
    let existing = cluster.api::<PackageSource>().get_opt(name).await;
    if let Some(existing) = existing.map_err(failed(format!("get PackageSource {name}")))? {
        (source.metadata.labels, source.metadata.annotations) =
            (existing.metadata.labels, existing.metadata.annotations);
        source.spec = PackageSourceSpec {
            version: source.spec.version,
            build: 0,
            images: Vec::new(),
            ..existing.spec
        };
        let mut components = source
            .spec
            .variants
            .iter_mut()
            .flat_map(|it| &mut it.components);
        let (
            Some(Component {
                chart: Some(old),
                install: Some(install),
                ..
            }),
            None,
        ) = (components.next(), components.next())
        else {
            return Err(refuse(
                "its PackageSource is not one published chart".to_owned(),
            ));
        };
        if namespace.is_some_and(|wanted| wanted != install.namespace) {
            return Err(refuse(format!(
                "it is in namespace {}; use another package name for a second copy",
                install.namespace
            )));
        }
        *old = chart;
    }
    Ok(SourceFile::new(package.clone(), json!(source)))
}
