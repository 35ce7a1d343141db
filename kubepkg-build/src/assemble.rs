//! Making the files of a chart from its sources: wrapping manifests, `exclude`, `patches` and `values`.

use std::collections::{BTreeMap, BTreeSet};

use kubepkg_api::keys;
use kubepkg_helm::{Chart, ChartLimits};
use kubepkg_source::tree::Tree;
use serde_json::{Map, Value, json};

use crate::error::Cause;
use crate::manifest::{self, Object};
use crate::recipe::format;

pub(crate) const CHART_FILE: &str = "Chart.yaml";
pub(crate) const VALUES_FILE: &str = "values.yaml";
pub(crate) const WRAPPER_FILE: &str = "templates/manifests.yaml";

/// Prints the manifests without evaluating them. Changing this text changes the digest of every wrapped chart.
const TEMPLATE: &str =
    "{{ range $path, $_ := .Files.Glob \"manifests/*\" }}---\n{{ $.Files.Get $path }}{{ end }}";

/// Applies a chart's `exclude` and `patches` and records which of them matched.
pub(crate) struct Assembler<'a> {
    chart: &'a format::Chart,
    /// The recipe's `spec.format`.
    format: u32,
    used_excludes: BTreeSet<usize>,
    used_patches: BTreeSet<usize>,
    /// Where objects without a namespace are installed.
    namespace: Option<&'a str>,
    /// Where each wrapped object is defined, by API group, kind, namespace and name.
    definitions: BTreeMap<[String; 4], Vec<String>>,
    /// The upstream file and line of each wrapped object, by [`Object::id`].
    pub origins: BTreeMap<String, String>,
}

impl<'a> Assembler<'a> {
    pub(crate) fn new(chart: &'a format::Chart, format: u32, namespace: Option<&'a str>) -> Self {
        Self {
            chart,
            format,
            namespace,
            definitions: BTreeMap::new(),
            used_excludes: BTreeSet::new(),
            used_patches: BTreeSet::new(),
            origins: BTreeMap::new(),
        }
    }

    /// The chart made from `sources`, which are named and in the order of `from`.
    pub(crate) fn assemble(
        &mut self,
        name: &str,
        version: &str,
        sources: &[(&str, &Tree)],
    ) -> Result<Tree, Cause> {
        let mut files = match sources
            .iter()
            .find(|(_, files)| files.get(CHART_FILE).is_some())
        {
            None => self.wrap(name, version, sources)?,
            Some((source, _)) if sources.len() > 1 => {
                return Err(format!(
                    "source {source} is a chart and cannot be combined with other sources"
                )
                .into());
            }
            Some(_) if self.chart.crds_dir => {
                return Err("crdsDir applies only to wrapped manifests".into());
            }
            Some((_, files)) if self.chart.exclude.is_empty() && self.chart.patches.is_empty() => {
                (*files).clone()
            }
            Some((_, files)) => {
                // Loading bounds the size and depth of nested archives.
                load(files)?;
                self.edit_crds(files)?
            }
        };
        merge_values(&mut files, &self.chart.values, self.format)?;
        Ok(files)
    }

    /// The JSON pointer below the chart, and a message, for each selector that matched no object.
    pub(crate) fn unmatched(&self) -> impl Iterator<Item = (String, String)> {
        let excludes = self
            .chart
            .exclude
            .iter()
            .enumerate()
            .filter(|(index, _)| !self.used_excludes.contains(index));
        let patches = self
            .chart
            .patches
            .iter()
            .enumerate()
            .filter(|(index, _)| !self.used_patches.contains(index));
        let excludes = excludes.map(|(index, selector)| ("exclude", "exclude", index, selector));
        let patches = patches.map(|(index, patch)| ("patches", "patch", index, &patch.selector));
        let hint = if self.origins.is_empty() {
            "; in a chart source, only objects in crds/ can be selected"
        } else {
            ""
        };
        excludes
            .chain(patches)
            .map(move |(field, noun, index, selector)| {
                (
                    format!("{field}/{index}"),
                    format!("{noun} {} ({selector}) matched no object{hint}", index + 1),
                )
            })
    }

    /// A message for each object that the wrapped manifests define more than once.
    pub(crate) fn duplicates(&self) -> impl Iterator<Item = String> {
        let repeated = self
            .definitions
            .iter()
            .filter(|([.., name], places)| places.len() > 1 && !name.is_empty());
        repeated.map(|([_, kind, _, name], places)| {
            format!(
                "duplicate {kind} {name} in {}; only one can be installed",
                places.join(" and ")
            )
        })
    }

    fn record(&mut self, source: &str, object: &Object) {
        self.origins.insert(object.id(), object.origin.clone());
        let text = |pointer| object.value.pointer(pointer).and_then(Value::as_str);
        let group = text("/apiVersion").and_then(|api| Some(api.split_once('/')?.0));
        let identity = [
            group,
            text("/kind"),
            text("/metadata/namespace").or(self.namespace),
            text("/metadata/name"),
        ];
        let identity = identity.map(|part| part.unwrap_or_default().to_owned());
        self.definitions
            .entry(identity)
            .or_default()
            .push(format!("{} (source {source})", object.origin));
    }

    fn wrap(
        &mut self,
        name: &str,
        version: &str,
        sources: &[(&str, &Tree)],
    ) -> Result<Tree, Cause> {
        let mut chart = Tree::default();
        let mut number = 0;
        for (source, files) in sources {
            let mut found = false;
            for (path, content) in files.iter().filter(|(path, _)| manifest::is_yaml(path)) {
                let objects = manifest::parse(path, content)
                    .map_err(|error| format!("source {source}: {error}"))?;
                found |= !objects.is_empty();
                let objects = self.edit(objects)?;
                for object in &objects {
                    self.record(source, object);
                }
                let (crds, others): (Vec<_>, _) = objects
                    .into_iter()
                    .partition(|object| self.chart.crds_dir && object.is_crd());
                let file = path.rsplit('/').next().unwrap_or(path);
                write_objects(&mut chart, &format!("crds/{number:04}-{file}"), &crds)?;
                write_objects(
                    &mut chart,
                    &format!("manifests/{number:04}-{file}"),
                    &others,
                )?;
                number += 1;
            }
            if !found {
                return Err(format!("source {source} contains no manifests").into());
            }
        }
        let metadata =
            json!({"apiVersion": "v2", "name": name, "version": version, "type": "application"});
        chart.insert(CHART_FILE, kubepkg_yaml::to_yaml(&metadata)?)?;
        chart.insert(VALUES_FILE, "{}\n")?;
        chart.insert(WRAPPER_FILE, TEMPLATE)?;
        Ok(chart)
    }

    fn edit(&mut self, objects: Vec<Object>) -> Result<Vec<Object>, Cause> {
        let mut kept = Vec::new();
        for mut object in objects {
            let excludes = matching(self.chart.exclude.iter(), &object);
            if !excludes.is_empty() {
                self.used_excludes.extend(excludes);
                continue;
            }
            for index in matching(
                self.chart.patches.iter().map(|patch| &patch.selector),
                &object,
            ) {
                let patch = Value::Object(self.chart.patches[index].merge.clone());
                object.value = kubepkg_patch::merge::apply(&object.value, &patch)?;
                object.text = None;
                self.used_patches.insert(index);
            }
            kept.push(object);
        }
        Ok(kept)
    }

    /// Edits the `crds/` directories of a chart and its subcharts.
    fn edit_crds(&mut self, chart: &Tree) -> Result<Tree, Cause> {
        let mut edited = chart.clone();
        for (path, content) in chart.iter() {
            let elements: Vec<_> = path.split('/').collect();
            let mut inner = elements.as_slice();
            while let ["charts", _, _, ..] = inner {
                inner = &inner[2..];
            }
            match (inner, path.rsplit_once('.')) {
                (["crds", ..], Some((_, "yaml" | "yml" | "json"))) => {
                    let objects = manifest::parse(path, content)?;
                    let count = objects.len();
                    let objects = self.edit(objects)?;
                    if objects.len() < count || objects.iter().any(|object| object.text.is_none()) {
                        write_objects(&mut edited, path, &objects)?;
                    }
                }
                // Helm ignores subcharts that start with `_` or `.`.
                (["charts", _], Some((directory, "tgz")))
                    if !path.contains("/_") && !path.contains("/.") =>
                {
                    let subchart = unpack_chart(content)?;
                    let changed = self.edit_crds(&subchart)?;
                    // Left unpacked: compressed bytes would make the digest depend on the compressor.
                    if changed != subchart {
                        edited.remove(path);
                        edited.graft(directory, &changed)?;
                    }
                }
                _ => {}
            }
        }
        Ok(edited)
    }
}

fn matching<'a>(
    selectors: impl Iterator<Item = &'a format::Selector>,
    object: &Object,
) -> Vec<usize> {
    selectors
        .enumerate()
        .filter_map(|(index, selector)| selector.matches(&object.value).then_some(index))
        .collect()
}

fn write_objects(chart: &mut Tree, path: &str, objects: &[Object]) -> Result<(), Cause> {
    if objects.is_empty() {
        chart.remove(path);
        return Ok(());
    }
    Ok(chart.insert(path, manifest::join(objects)?)?)
}

/// Merges `values` over the chart's `values.yaml`.
pub(crate) fn merge_values(
    chart: &mut Tree,
    values: &Map<String, Value>,
    format: u32,
) -> Result<(), Cause> {
    if format >= 2 || values.is_empty() {
        return crate::defaults::apply(chart, values);
    }
    let defaults = chart.get(VALUES_FILE).cloned().unwrap_or_default();
    let mut merged =
        kubepkg_yaml::load_values(&defaults).map_err(|error| format!("{VALUES_FILE}: {error}"))?;
    kubepkg_yaml::merge(&mut merged, values.clone());
    Ok(chart.insert(VALUES_FILE, kubepkg_yaml::to_yaml(&merged.into())?)?)
}

/// Sets the version in `Chart.yaml`, which Flux requires to be the tag. With a `name` the chart is renamed. Without,
/// it keeps its name and records its own version, for [`as_rendered`].
pub(crate) fn relabel(chart: &mut Tree, name: Option<&str>, version: &str) -> Result<(), Cause> {
    let text = chart.get(CHART_FILE).ok_or("the chart has no Chart.yaml")?;
    let mut metadata =
        kubepkg_yaml::read_values(text).map_err(|error| format!("{CHART_FILE}: {error}"))?;
    if let Some(name) = name {
        metadata.insert("name".to_owned(), name.into());
    } else {
        let own = as_rendered(load(chart)?).metadata.version;
        let annotations = json!({ keys::UPSTREAM_VERSION: own });
        kubepkg_yaml::merge(
            &mut metadata,
            Map::from_iter([("annotations".to_owned(), annotations)]),
        );
    }
    metadata.insert("version".to_owned(), version.into());
    Ok(chart.insert(CHART_FILE, kubepkg_yaml::to_yaml(&metadata.into())?)?)
}

/// A built chart as the helm backend renders it: with its upstream version.
pub(crate) fn as_rendered(mut chart: Chart) -> Chart {
    if let Some(version) = chart.metadata.annotations.remove(keys::UPSTREAM_VERSION) {
        chart.metadata.version = version;
    }
    chart
}

pub(crate) fn load(files: &Tree) -> Result<Chart, Cause> {
    Ok(Chart::from_files(files.iter(), &ChartLimits::default())?)
}

/// The files of a chart archive, without its top directory.
pub(crate) fn unpack_chart(archive: &[u8]) -> Result<Tree, Cause> {
    let mut files = Tree::default();
    for file in Chart::archive_files(archive, &ChartLimits::default())? {
        files.insert(&file.name, file.data.to_vec())?;
    }
    files
        .get(CHART_FILE)
        .ok_or("the archive has no Chart.yaml")?;
    Ok(files)
}
