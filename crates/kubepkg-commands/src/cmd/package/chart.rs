//! `--chart`: installing an upstream chart without a recipe or a repository.

use clap::Args;
use kubepkg_api::v1::PackageSource;
use kubepkg_client::SourceFile;
use kubepkg_client::plan::Request;

use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::network::Network;

#[derive(Debug, Args)]
pub(super) struct ChartArgs {
    /// Install or upgrade this chart as the package: REPOSITORY/NAME[@VERSION], with an address or a Helm repository alias. Values then need no component
    #[allow(rustdoc::broken_intra_doc_links, reason = "the brackets are help text")]
    #[arg(long, value_name = "CHART", conflicts_with_all = ["files", "locked", "variant"])]
    chart: Option<String>,
    /// Namespace for --chart [default: that of the context]
    #[arg(short, long, requires = "chart")]
    namespace: Option<String>,
}

/// The package of a chart.
pub(super) struct ChartPackage {
    pub source: SourceFile,
    /// For exactly the chart's version.
    pub request: Request,
    pub component: String,
}

impl ChartArgs {
    /// `None` without `--chart`. A request that sets values and names no version keeps the installed one.
    pub(super) async fn read(
        &self,
        packages: &[Request],
        sets_values: bool,
        network: &Network,
        extensions: &Extensions,
        context: &Context,
    ) -> Result<Option<ChartPackage>, CliError> {
        let Some(chart) = &self.chart else {
            return Ok(None);
        };
        let usage = |text| CliError::other(text).with_exit(Exit::Usage);
        let [request] = packages else {
            return Err(usage("--chart needs exactly one package name"));
        };
        if chart.starts_with(['.', '/']) {
            let hint = format!(
                "{} chart push, and then name its oci:// address",
                context.program
            );
            return Err(CliError::with_hints(
                "the operator cannot read a chart on this machine",
                [hint],
            ));
        }
        let mut chart = crate::chart_name::parse(chart, network)?;
        if chart.version.is_empty() {
            chart.version.clone_from(&request.constraint);
        } else if !request.constraint.is_empty() {
            return Err(usage(
                "give the version with the package or with the chart, not with both",
            ));
        }
        let (cluster, charts) = (
            context.cluster().await?,
            network.charts(extensions).map_err(Box::new)?,
        );
        if sets_values && chart.version.is_empty() {
            let source = cluster
                .api::<PackageSource>()
                .get_opt(request.package.as_str())
                .await;
            let variants = source
                .map_err(CliError::other)?
                .into_iter()
                .flat_map(|it| it.spec.variants);
            let mut installed = variants
                .flat_map(|it| it.components)
                .filter_map(|it| it.chart);
            chart.version = installed
                .find(|it| it.name == chart.name)
                .unwrap_or_default()
                .version;
        }
        let namespace = self.namespace.as_deref();
        let source = Box::pin(kubepkg_client::import::chart_source(
            &cluster,
            &charts,
            &request.package,
            &chart,
            namespace,
        ))
        .await?;
        let text = |pointer| {
            source
                .document
                .pointer(pointer)
                .and_then(|it| it.as_str())
                .unwrap_or_default()
                .to_owned()
        };
        Ok(Some(ChartPackage {
            request: Request {
                package: request.package.clone(),
                constraint: text("/spec/version"),
            },
            component: text("/spec/variants/0/components/0/name"),
            source,
        }))
    }
}
