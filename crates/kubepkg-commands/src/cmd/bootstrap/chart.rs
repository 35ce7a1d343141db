//! The operator's chart, compiled into the program.

use kubepkg_api::shape::merge_values;
use kubepkg_api::{ApiGroup, crd};
use kubepkg_distribution::Distribution;
use kubepkg_helm::{Chart, ChartLimits};

use crate::error::CliError;

macro_rules! embed {
    ($($path:literal,)*) => {
        [$(($path, include_str!(concat!("../../../chart/", $path)))),*]
    };
}

/// Everything but the CRDs, which the program can generate.
const FILES: &[(&str, &str)] = &embed![
    "Chart.yaml",
    "files/alerts.yaml",
    "files/dashboard.json",
    "templates/_names.tpl",
    "templates/crds.yaml",
    "templates/deployment.yaml",
    "templates/monitoring.yaml",
    "templates/rbac.yaml",
    "values.schema.json",
    "values.yaml",
];

/// The chart's `values.yaml` with the defaults of a distribution.
fn defaults(text: &str, distribution: &Distribution) -> Result<String, CliError> {
    let mut values = kubepkg_yaml::load_values(text.as_bytes()).map_err(CliError::other)?;
    if let Some(backend) = &distribution.backend {
        values["backend"] = backend.as_str().into();
    }
    if let Some(prefix) = &distribution.metrics_prefix {
        values["metrics"]["prefix"] = prefix.as_str().into();
    }
    merge_values(&mut values, &distribution.chart_values);
    kubepkg_yaml::to_yaml(&values.into()).map_err(CliError::other)
}

pub(super) fn load(distribution: &Distribution) -> Result<Chart, CliError> {
    let mut files: Vec<_> = FILES
        .iter()
        .map(|&(path, text)| (path.to_owned(), text.to_owned()))
        .collect();
    for (_, text) in files.iter_mut().filter(|(path, _)| path == "values.yaml") {
        *text = defaults(text, distribution)?;
    }
    for definition in crd::crds(&ApiGroup::default()) {
        let path = format!("files/definitions/{}", crd::file_name(&definition));
        files.push((path, crd::to_yaml(&definition).map_err(CliError::other)?));
    }
    Chart::from_files(files, &ChartLimits::default()).map_err(CliError::other)
}
