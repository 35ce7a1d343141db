//! Whether a cluster would accept the rendered objects: their fields, APIs and namespaces.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::jiff::Timestamp;
use kubepkg_api::Variant;
use kubepkg_helm::Values;
use kubepkg_patch::builtin;
use kubepkg_patch::schema::GroupVersionKind;
use kubepkg_patch::ssa::{FieldManager, SingleVersion, SsaError};
use serde_json::Value;

use super::{Findings, Level};
use crate::manifest::Object;
use crate::package::BuiltChart;
use crate::recipe::Recipe;

/// The namespaces that every cluster has.
const SYSTEM_NAMESPACES: [&str; 4] = ["default", "kube-system", "kube-public", "kube-node-lease"];
/// The groups of files that configure a tool and that no cluster serves.
const TOOL_GROUPS: [&str; 4] = [
    "kustomize.config.k8s.io",
    "kpt.dev",
    "fn.kpt.dev",
    "skaffold",
];

/// What the package and its requirements give the objects of one variant.
pub(super) struct Surroundings<'a> {
    pub recipe: &'a Recipe,
    pub variant: &'a Variant,
    /// The objects of all its components.
    pub objects: Vec<&'a Object>,
}

impl Surroundings<'_> {
    pub(super) fn check(&self, chart: &BuiltChart, objects: &[Object], found: &mut Findings<'_>) {
        let (mut apis, mut namespaces) = (BTreeMap::new(), BTreeMap::new());
        let fixed: BTreeSet<_> = chart.static_templates().collect();
        for object in objects {
            let kind = GroupVersionKind::of(&object.value);
            let origin = chart.origins.get(&object.id()).unwrap_or(&object.origin);
            let subject = format!("{} {} in {origin}", kind.kind, object.name());
            // Values cannot correct an object that no template logic produces.
            let is_fixed = chart.origins.contains_key(&object.id())
                || fixed.contains(origin.split(':').next().unwrap_or_default());
            let certain = |otherwise| if is_fixed { Level::Fatal } else { otherwise };
            if TOOL_GROUPS.contains(&kind.group.as_str()) {
                let message = format!("{origin} is a {}, not a manifest; exclude it", kind.kind);
                found.add(certain(Level::Warning), "", message);
                continue;
            }
            if object.name().is_empty() && object.value["metadata"]["generateName"].is_null() {
                let message = format!("the {} in {origin} has no metadata.name", kind.kind);
                found.add(certain(Level::Warning), "", message);
            }
            for problem in type_errors(&kind, &object.value) {
                // A cluster of another version may know a field, and a user may fill in a list's key.
                let level = match &problem {
                    text if text.contains(": expected ") => certain(Level::Error),
                    text if text.contains("not declared") => Level::Error,
                    _ => Level::Warning,
                };
                found.add(level, "", format!("{subject}: {problem}"));
            }
            for problem in self.schema_errors(&kind, &object.value) {
                found.add(
                    Level::Warning,
                    "",
                    format!("{subject} violates its CRD {problem}"),
                );
            }
            if !self.serves(&kind) {
                apis.entry(kind).or_insert_with(|| subject.clone());
            }
            let namespace = object.value["metadata"]["namespace"].as_str();
            if let Some(namespace) = namespace.filter(|name| !self.has_namespace(name)) {
                namespaces.entry(namespace).or_insert(subject);
            }
        }
        // What required packages bring is unknown here.
        let mut needs = self.variant.requires.iter();
        let level = if needs.any(|need| !need.capability.starts_with("api:")) {
            Level::Note
        } else {
            Level::Warning
        };
        for (kind, subject) in apis {
            let api = kind.api_version();
            if builtin::model()
                .kinds()
                .any(|known| known.group == kind.group)
            {
                let version = builtin::version();
                let message = format!("{subject}: Kubernetes {version} does not serve it in {api}");
                found.add(Level::Warning, "", message);
            } else {
                found.add(level, "", format!(
                    "{subject} needs {api}, which the package does not provide; add {{capability: \"api:{api}\"}} to requires"
                ));
            }
        }
        for (namespace, subject) in namespaces {
            found.add(level, "", format!(
                "{subject} needs namespace {namespace}, which the package does not create; make it install.namespace or add a Namespace"
            ));
        }
    }

    fn has_namespace(&self, name: &str) -> bool {
        let mut installs = self.variant.components.iter().flat_map(|it| &it.install);
        let mut objects = self.objects.iter();
        name.is_empty()
            || SYSTEM_NAMESPACES.contains(&name)
            || installs.any(|install| install.namespace == name)
            || objects.any(|object| object.value["kind"] == "Namespace" && object.name() == name)
    }

    /// The entry of a kind in the CRDs that the package ships.
    fn definition(&self, kind: &GroupVersionKind) -> Option<&Value> {
        let specs = self.objects.iter().filter(|object| object.is_crd());
        specs
            .map(|crd| &crd.value["spec"])
            .filter(|spec| spec["group"] == kind.group && spec["names"]["kind"] == kind.kind)
            .flat_map(|spec| spec["versions"].as_array().into_iter().flatten())
            .find(|version| version["name"] == kind.version && version["served"] != false)
    }

    fn serves(&self, kind: &GroupVersionKind) -> bool {
        let (package, api) = (
            &self.recipe.spec.package,
            format!("api:{}", kind.api_version()),
        );
        // A CRD that is declared but not shipped is created by the package's operator.
        let created = package.crds.iter().any(|crd| {
            crd.split_once('.')
                .is_some_and(|(_, group)| group == kind.group)
                && !self.objects.iter().any(|object| object.name() == crd)
        });
        created
            || builtin::model().kind(kind).is_some()
            || kind.kind == "CustomResourceDefinition" && kind.version == "v1"
            || kind.kind == "APIService" && kind.version == "v1"
            || self.definition(kind).is_some()
            || package.provides.contains(&api)
            || self
                .variant
                .requires
                .iter()
                .any(|need| need.capability == api)
    }

    /// Wrong types and values of a custom resource. Missing fields are not reported, because the CRD may have defaults.
    fn schema_errors(&self, kind: &GroupVersionKind, object: &Value) -> Vec<String> {
        let schema = self
            .definition(kind)
            .map(|it| &it["schema"]["openAPIV3Schema"]);
        let message = schema
            .filter(|schema| schema.is_object())
            .and_then(|schema| {
                let object = Values::from_json(object.clone());
                kubepkg_helm::validate_against_schema(schema.to_string().as_bytes(), &object).err()
            });
        let lines = message.iter().flat_map(|message| message.lines());
        lines
            .filter_map(|line| line.strip_prefix("- "))
            .filter(|line| !line.contains("got null") && !line.contains("missing propert"))
            .map(str::to_owned)
            .collect()
    }
}

/// What server-side apply says about an object of a built-in kind, without the values, which may be secret.
fn type_errors(kind: &GroupVersionKind, object: &Value) -> Vec<String> {
    let Some(model) = builtin::model().kind(kind) else {
        return Vec::new();
    };
    let manager = FieldManager {
        kind: kind.clone(),
        subresource: "",
        versions: &SingleVersion {
            api_version: kind.api_version(),
            kind: model,
        },
        reset: &BTreeMap::new(),
        now: Timestamp::UNIX_EPOCH,
    };
    let Err(SsaError::TypedPatch { errors, .. }) = manager.apply(None, object, "check", true)
    else {
        return Vec::new();
    };
    let texts = errors.0.iter().map(ToString::to_string);
    texts
        .map(|text| text.split(", got ").next().unwrap_or_default().to_owned())
        .collect()
}
