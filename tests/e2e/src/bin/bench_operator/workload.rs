//! What is installed: many packages of one small chart, or a platform of large charts.

use std::path::Path;

use kubepkg_helm::{
    Capabilities, Chart, ChartLimits, ReleaseFacts, RenderOptions, Values, render, split_manifests,
};
use serde_json::{Map, Value, json};

use crate::cluster::{NAMESPACE, Result};

pub(crate) const VERSIONS: [&str; 2] = ["1.0.0", "2.0.0"];

/// The number of CRDs of about 200 kB in each generated chart.
const GENERATED: [usize; 15] = [8, 6, 5, 4, 3, 2, 2, 1, 1, 1, 0, 0, 0, 0, 0];

/// A number of small packages, in requirement chains of a given length.
#[derive(Clone, Copy)]
pub(crate) struct Load {
    count: usize,
    depth: usize,
}

impl std::str::FromStr for Load {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        let (count, depth) = text.split_once('x').unwrap_or((text, "1"));
        Ok(Self {
            count: count.parse()?,
            depth: depth.parse()?,
        })
    }
}

pub(crate) struct Package {
    pub(crate) name: String,
    pub(crate) chart: String,
    pub(crate) requires: Option<String>,
}

pub(crate) struct Workload {
    pub(crate) label: String,
    /// Each chart in each of the [`VERSIONS`].
    pub(crate) charts: Vec<Chart>,
    /// Each after the one that it requires.
    pub(crate) packages: Vec<Package>,
}

fn in_all_versions(charts: &[Chart]) -> Vec<Chart> {
    let versions = charts.iter().flat_map(|chart| {
        VERSIONS.map(|version| {
            let mut chart = chart.clone();
            version.clone_into(&mut chart.metadata.version);
            chart
        })
    });
    versions.collect()
}

impl Workload {
    pub(crate) fn small(Load { count, depth }: Load) -> Result<Self> {
        let five = kubepkg_e2e::Chart::five(VERSIONS[0]);
        let files = five.files();
        let package = |number: usize| Package {
            name: format!("p{number}"),
            chart: "five".to_owned(),
            requires: (!number.is_multiple_of(depth)).then(|| format!("p{}", number - 1)),
        };
        Ok(Self {
            label: if depth == 1 {
                count.to_string()
            } else {
                format!("{count}, {depth} deep")
            },
            charts: in_all_versions(&[Chart::from_files(files, &ChartLimits::default())?]),
            packages: (0..count).map(package).collect(),
        })
    }

    /// One package for each chart directory or archive in `directory`, or for each generated chart.
    pub(crate) fn platform(directory: Option<&Path>) -> Result<Self> {
        let limits = ChartLimits::default();
        let mut charts = Vec::new();
        for entry in directory
            .map(Path::read_dir)
            .transpose()?
            .into_iter()
            .flatten()
        {
            let path = entry?.path();
            if path.is_dir() {
                charts.push(Chart::load_dir(&path, &limits)?);
            } else if path.extension().is_some_and(|ending| ending == "tgz") {
                charts.push(Chart::load_file(&path, &limits)?);
            }
        }
        for (number, crds) in GENERATED
            .into_iter()
            .enumerate()
            .filter(|_| directory.is_none())
        {
            charts.push(Chart::from_files(generate(number, crds), &limits)?);
        }
        if charts.is_empty() {
            return Err("the directory has no chart directories or .tgz archives".into());
        }
        charts.sort_by(|a, b| a.name().cmp(b.name()));
        let package = |chart: &Chart| Package {
            name: chart.name().to_owned(),
            chart: chart.name().to_owned(),
            requires: None,
        };
        let origin = if directory.is_some() {
            ""
        } else {
            " generated"
        };
        Ok(Self {
            label: format!("{}{origin} charts", charts.len()),
            packages: charts.iter().map(package).collect(),
            charts: in_all_versions(&charts),
        })
    }

    /// The objects of a package without its hooks. Only the first version has those of `crds/`, which no upgrade writes.
    pub(crate) fn objects(&self, package: &Package, version: &str) -> Result<Vec<Value>> {
        let is_wanted =
            |chart: &&Chart| chart.name() == package.chart && chart.metadata.version == version;
        let chart = self.charts.iter().find(is_wanted).ok_or("no such chart")?;
        let facts = ReleaseFacts::install(&package.name, NAMESPACE);
        let rendered = render(
            chart,
            &Values::default(),
            &facts,
            &Capabilities::default(),
            &RenderOptions::default(),
        )?;
        let crds = rendered.crds.iter().filter(|_| version == VERSIONS[0]);
        let texts = crds.map(|crd| String::from_utf8_lossy(&crd.data).into_owned());
        let mut objects = Vec::new();
        for text in texts.chain([rendered.manifest.clone()]) {
            for document in split_manifests(&text) {
                objects.push(kubepkg_yaml::load(document.text.as_bytes())?);
            }
        }
        objects.retain(Value::is_object);
        Ok(objects)
    }
}

/// An operator's chart. As in public charts, some have their CRDs in `crds/` and some in templates that Helm keeps.
fn generate(number: usize, crds: usize) -> Vec<(String, String)> {
    let (name, directory) = (
        format!("operator-{number}"),
        ["templates", "crds"][number % 2],
    );
    let labels = json!({"app": name});
    let pod = json!({"metadata": {"labels": labels}, "spec": {"containers": [{"name": "main", "image": "example.org/operator:{{ .Chart.Version }}"}]}});
    let spec = json!({"selector": {"matchLabels": labels}, "template": pod});
    let deployment = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec});
    let mut objects = Vec::from(kubepkg_e2e::five_objects(&name, "{{ .Chart.Version }}"));
    objects.push(deployment);
    let others = objects
        .into_iter()
        .enumerate()
        .map(|(n, object)| (format!("templates/{n}.yaml"), object));
    let definitions = (0..crds).map(|n| (format!("{directory}/crd-{n}.yaml"), crd(&name, n)));
    let files = others
        .chain(definitions)
        .map(|(path, object)| (path, kubepkg_yaml::to_yaml(&object).unwrap_or_default()));
    let metadata = format!("{{apiVersion: v2, name: {name}, version: 1.0.0}}");
    files.chain([("Chart.yaml".to_owned(), metadata)]).collect()
}

fn crd(operator: &str, number: usize) -> Value {
    let properties = |count: usize, field: &dyn Fn(usize) -> Value| {
        let fields: Map<_, _> = (0..count)
            .map(|n| (format!("field{n}"), field(n)))
            .collect();
        json!({"type": "object", "properties": fields})
    };
    let spec = properties(30, &|section| {
        properties(25, &|n| {
            let description = format!(
                "Setting {n} of section {section} of kind {number}. It is optional, and the operator chooses a default that suits the size of the cluster if it is not set."
            );
            json!({"type": "string", "description": description})
        })
    });
    let (group, plural) = (format!("{operator}.example.org"), format!("kind{number}s"));
    let schema = json!({"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}});
    json!({
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": format!("{plural}.{group}"), "annotations": {"helm.sh/resource-policy": "keep"}},
        "spec": {
            "group": group, "scope": "Namespaced", "names": {"kind": format!("Kind{number}"), "plural": plural},
            "versions": [{"name": "v1", "served": true, "storage": true, "schema": schema}],
        },
    })
}
