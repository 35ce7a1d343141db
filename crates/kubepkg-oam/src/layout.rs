//! A build as a directory for each group and rendered chart, for a Git repository that Flux or Argo CD reads.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::error::{Error, Result};
use crate::json::Json;
use crate::naming::shorten_name;
use crate::output::{Build, Unit, to_yaml};
use crate::syntax;

const MANIFESTS: &str = "manifests.yaml";

/// Where Flux finds a [`Layout`].
#[derive(Clone, Debug)]
pub struct FluxLayout {
    namespace: String,
    source: Value,
    path: String,
}

impl FluxLayout {
    /// Kustomizations in `namespace`, for a layout in the directory `path` of the source `KIND/NAME`.
    ///
    /// # Errors
    /// One of the three is invalid.
    pub fn new(namespace: &str, source: &str, path: &str) -> Result<Self> {
        let Some((kind @ ("GitRepository" | "OCIRepository" | "Bucket"), name)) =
            source.split_once('/')
        else {
            return Err(Error::new(format!(
                "Flux source {source:?} must be GitRepository/NAME, OCIRepository/NAME or Bucket/NAME"
            )));
        };
        syntax::subdomain(name)
            .and(syntax::namespace(namespace))
            .map_err(Error::new)?;
        let steps: Vec<_> = path
            .split('/')
            .filter(|step| !matches!(*step, "" | "."))
            .collect();
        if path.starts_with('/') || steps.contains(&"..") {
            return Err(Error::new(format!(
                "{path} is not a relative path inside the Flux source"
            )));
        }
        Ok(Self {
            namespace: namespace.to_owned(),
            source: json!({"kind": kind, "name": name}),
            path: steps
                .iter()
                .fold(".".to_owned(), |path, step| path + "/" + step),
        })
    }

    fn kustomization(&self, parent: &str, directory: &Directory<'_>) -> Value {
        // Flux puts the name in a label.
        let name = |name| shorten_name(name, "", 63);
        let mut object = json!({
            "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
            "kind": "Kustomization",
            "metadata": {"name": name(directory.name), "namespace": self.namespace},
            "spec": {
                "sourceRef": self.source,
                "path": format!("{}/{parent}{}", self.path, directory.name),
                "interval": "10m",
                "prune": true,
                "wait": true,
            },
        });
        for earlier in &directory.after {
            object.push("spec.dependsOn", json!({"name": name(earlier)}));
        }
        object
    }
}

#[derive(Default)]
struct Directory<'a> {
    name: &'a str,
    /// The directories beside this one that must be ready first.
    after: Vec<&'a str>,
    objects: Vec<&'a Value>,
    children: Vec<Directory<'a>>,
}

impl<'a> Directory<'a> {
    fn new(name: &'a str, objects: impl IntoIterator<Item = &'a Value>) -> Self {
        Self {
            name,
            objects: objects.into_iter().collect(),
            ..Self::default()
        }
    }

    /// A directory whose children are applied one stage after another.
    fn ordered(name: &'a str, stages: impl Iterator<Item = Vec<Self>>) -> Self {
        let (mut parent, mut after) = (Self::new(name, []), Vec::new());
        for mut stage in stages {
            stage.retain(|child| !child.objects.is_empty() || !child.children.is_empty());
            for child in &mut stage {
                child.after.clone_from(&after);
            }
            if !stage.is_empty() {
                after = stage.iter().map(|child| child.name).collect();
            }
            parent.children.extend(stage);
        }
        parent
    }

    fn of_chart(unit: &'a Unit) -> Option<Self> {
        let name = unit.layout_name.as_ref()?;
        if unit.hook_groups.is_empty() {
            return Some(Self::new(name, &unit.objects));
        }
        let phases = unit.hook_groups.iter().map(|(name, range)| {
            vec![Self::new(
                name,
                unit.objects.get(range.clone()).unwrap_or_default(),
            )]
        });
        Some(Self::ordered(name, phases))
    }

    fn descendants(&self) -> Vec<&'a str> {
        let children = self.children.iter();
        children
            .flat_map(|child| child.descendants().into_iter().chain([child.name]))
            .collect()
    }
}

/// The files of an application's directory. Each directory has a `kustomization.yaml`.
#[derive(Clone, Debug)]
pub struct Layout(BTreeMap<String, String>);

impl Layout {
    /// The first line of every file, by which a writer knows what it may replace.
    pub const HEADER: &str = "# Generated from an Application. Do not edit.";

    /// With `flux`, a directory applies its subdirectories through Kustomizations linked by
    /// `dependsOn`. Otherwise it includes them.
    ///
    /// # Errors
    /// Two directories or Kustomizations have one name, or an object cannot be written as YAML.
    pub fn new(build: &Build, flux: Option<&FluxLayout>) -> Result<Self> {
        let stages = std::iter::once(&build.bundle)
            .chain(&build.groups)
            .map(|group| {
                let plain = group.units.iter().filter(|unit| unit.layout_name.is_none());
                let own = Directory::new(&group.name, plain.flat_map(|unit| &unit.objects));
                let charts = group.units.iter().filter_map(Directory::of_chart);
                std::iter::once(own).chain(charts).collect()
            });
        let root = Directory::ordered("", stages);
        let authored = build.objects().filter(|object| {
            object["kind"] == "Kustomization"
                && flux.is_some_and(|flux| object.text("metadata.namespace") == flux.namespace)
        });
        let mut names = root.descendants();
        names.extend(authored.map(|object| object.text("metadata.name")));
        names.sort_unstable();
        if let Some([name, _]) = names.array_windows().find(|[a, b]| a == b) {
            return Err(Error::new(format!(
                "the layout has two Kustomizations named {name:?}; rename the component, or set its layoutKustomizationName or kustomizationName"
            )));
        }
        let mut layout = Self(BTreeMap::new());
        layout.add("", &root, flux).map(|()| layout)
    }

    /// The relative path and the text of each file.
    pub fn files(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0
            .iter()
            .map(|(path, text)| (path.as_str(), text.as_str()))
    }

    fn add(
        &mut self,
        path: &str,
        directory: &Directory<'_>,
        flux: Option<&FluxLayout>,
    ) -> Result<()> {
        let (mut resources, mut links) = (Vec::new(), Vec::new());
        for child in &directory.children {
            self.add(&format!("{path}{}/", child.name), child, flux)?;
            match flux {
                Some(flux) => links.push(flux.kustomization(path, child)),
                None => resources.push(child.name),
            }
        }
        let mut write = |name, text: String| {
            self.0
                .insert(format!("{path}{name}"), format!("{}\n{text}", Self::HEADER))
        };
        let manifests = to_yaml(directory.objects.iter().copied().chain(&links))?;
        if !manifests.is_empty() {
            write(MANIFESTS, manifests);
            resources.push(MANIFESTS);
        }
        let index = json!({"apiVersion": "kustomize.config.k8s.io/v1beta1", "kind": "Kustomization", "resources": resources});
        write("kustomization.yaml", to_yaml([&index].into_iter())?);
        Ok(())
    }
}
