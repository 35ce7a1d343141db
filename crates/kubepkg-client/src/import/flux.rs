//! Reads Flux HelmReleases, with the sources that they refer to.

use kubepkg_api::v1::ValuesReference;
use kubepkg_api::{ChartRef, GoDuration};
use kubepkg_helm::Helm;
use serde_json::{Value, json};

use super::declared::{Declared, items, scalar};
use crate::owner::{self, HELM_RELEASE, text};

const KNOWN: [&str; 13] = [
    "chart",
    "chartRef",
    "dependsOn",
    "install",
    "interval",
    "releaseName",
    "storageNamespace",
    "suspend",
    "targetNamespace",
    "timeout",
    "upgrade",
    "values",
    "valuesFrom",
];
const RENDERING: [&str; 3] = ["commonMetadata", "kubeConfig", "postRenderers"];

/// The HelmReleases and chart sources of a cluster.
pub(super) async fn objects(helm: &Helm) -> Vec<Value> {
    let mut objects = owner::list(helm, HELM_RELEASE).await;
    for kind in ["HelmRepository", "OCIRepository", "HelmChart"] {
        objects.extend(owner::list(helm, ("source.toolkit.fluxcd.io", kind)).await);
    }
    objects
}

/// The HelmReleases among `objects`. `namespace` is for those without one.
pub(super) fn releases(objects: &[Value], sources: &[Value], namespace: &str) -> Vec<Declared> {
    let found = objects
        .iter()
        .filter(|it| it["kind"] == HELM_RELEASE.1 && it["metadata"].is_object());
    found
        .map(|object| {
            let mut object = object.clone();
            object["metadata"]["namespace"] =
                or(text(&object, "/metadata/namespace"), namespace).into();
            release(&object, sources)
        })
        .collect()
}

fn or<'a>(text: &'a str, default: &'a str) -> &'a str {
    if text.is_empty() { default } else { text }
}

fn release(object: &Value, sources: &[Value]) -> Declared {
    let (spec, home) = (&object["spec"], text(object, "/metadata/namespace"));
    let (namespace, name) = owner::release_of(object);
    let id = |it: &Value| format!("{}/{}", or(text(it, "/namespace"), home), text(it, "/name"));
    let mut release = Declared {
        storage: or(text(spec, "/storageNamespace"), home).to_owned(),
        id: id(&object["metadata"]),
        needs: items(&spec["dependsOn"]).iter().map(id).collect(),
        values: Some(spec["values"].as_object().cloned().unwrap_or_default()),
        upgrade_crds: serde_json::from_value(spec["upgrade"]["crds"].clone()).ok(),
        timeout: GoDuration::parse(text(spec, "/timeout")).ok(),
        ..Declared::new(&namespace, &name)
    };
    release.note_settings(spec, &KNOWN, &RENDERING);
    release.note_settings(
        &spec["chart"]["spec"],
        &["chart", "interval", "sourceRef", "version"],
        &["valuesFile", "valuesFiles"],
    );
    release.note_settings(&spec["install"], &["createNamespace", "remediation"], &[]);
    release.note_settings(&spec["upgrade"], &["crds", "remediation"], &[]);
    if !(spec["values"].is_object() || spec["values"].is_null()) {
        release.problem = Some("spec.values is not a map".to_owned());
    }
    if spec["values"].to_string().contains("ENC[AES256_GCM") {
        release.problem = Some("its values are encrypted; decrypt the file first".to_owned());
    }
    for reference in items(&spec["valuesFrom"]) {
        match serde_json::from_value::<ValuesReference>(reference.clone()) {
            Ok(mut reference) => {
                home.clone_into(&mut reference.namespace);
                release.values_from.push(reference);
            }
            Err(error) => release.problem = Some(format!("invalid valuesFrom: {error}")),
        }
    }
    release.chart = chart(spec, home, sources);
    release
}

fn chart(spec: &Value, home: &str, sources: &[Value]) -> Option<ChartRef> {
    let find = |reference: &Value, home: &str| {
        let namespace = or(text(reference, "/namespace"), home);
        sources.iter().find(|it| {
            it["kind"] == reference["kind"]
                && it["metadata"]["name"] == reference["name"]
                && or(text(it, "/metadata/namespace"), namespace) == namespace
        })
    };
    let inline = json!({"kind": "HelmChart", "spec": spec["chart"]["spec"]});
    let source = find(&spec["chartRef"], home)
        .filter(|_| spec["chartRef"].is_object())
        .unwrap_or(&inline);
    let (home, spec) = (
        or(text(source, "/metadata/namespace"), home),
        &source["spec"],
    );
    let (repository, name, version) = if source["kind"] == "OCIRepository" {
        let (repository, name) = text(spec, "/url").trim_end_matches('/').rsplit_once('/')?;
        let version = scalar(spec["ref"].get("semver").unwrap_or(&spec["ref"]["tag"]));
        (repository, name, version.replace('_', "+"))
    } else {
        let repository =
            find(&spec["sourceRef"], home).filter(|it| it["kind"] == "HelmRepository")?;
        (
            text(repository, "/spec/url"),
            text(spec, "/chart"),
            scalar(&spec["version"]),
        )
    };
    Some(ChartRef {
        repository: repository.to_owned(),
        name: name.to_owned(),
        version,
        digest: String::new(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The defaults are those of Flux's HelmRelease reference.
    #[test]
    fn names_and_sources_have_the_defaults_of_flux() {
        let objects = [
            json!({"kind": "OCIRepository", "metadata": {"name": "s", "namespace": "flux"},
                "spec": {"url": "oci://r.example/charts/web", "ref": {"tag": "1.0.0_a"}}}),
            json!({"kind": "HelmRelease", "metadata": {"name": "web", "namespace": "flux"}, "spec": {
                "targetNamespace": "shop", "chartRef": {"kind": "OCIRepository", "name": "s"}, "test": {"enable": true},
                "dependsOn": [{"name": "db"}], "postRenderers": [{}], "valuesFrom": [{"kind": "Secret", "name": "v"}]}}),
        ];
        let found = releases(&objects, &objects, "default").pop().unwrap();
        assert_eq!(
            [found.place(), found.storage, found.id],
            ["shop/shop-web", "flux", "flux/web"]
        );
        assert_eq!(
            found.chart.unwrap().to_string(),
            "oci://r.example/charts/web 1.0.0+a"
        );
        assert_eq!([found.needs, found.dropped], [["flux/db"], ["test"]]);
        assert_eq!(found.values_from[0].namespace, "flux");
        assert!(found.problem.unwrap().contains("postRenderers"));
    }
}
