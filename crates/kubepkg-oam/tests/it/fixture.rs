//! A one-line notation for applications, and stand-ins for remote content.

use std::sync::Arc;

use kubepkg_oam::{
    API_VERSION, Application, Build, ChartRenderer, ChartRequest, Compiler, Component,
    EnvironmentPolicy, Error, Format, ManifestFetcher, Options, Policy, Registry, Result, Source,
    Trait,
};
use serde_json::{Value, json};

pub(crate) const WIDGET_CRD: &str = "
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {
      spec: {type: object, properties: {size: {type: integer, maximum: 9}, interval: {type: string}}}}}}}";

const PROFILE: &str = "
expose: {controllerType: ingress, ingressClassName: nginx}
expose.gateway: {controllerType: gateway, gatewayName: public, networkPolicy: {trafficSources: [{namespace: edge}]}}
expose.secure: {controllerType: ingress, ingressClassName: nginx, certManagerClusterIssuer: ca, sslRedirect: true,
  allowedHostnameWildcard: '*.example.com', authURL: 'https://auth.example.com'}
certificate: {issuerRef: {name: ca}}";

struct Remote;

impl ManifestFetcher for Remote {
    fn fetch(&self, _: &str, _: &EnvironmentPolicy) -> Result<Vec<u8>> {
        Ok(WIDGET_CRD.into())
    }
}

impl ChartRenderer for Remote {
    fn render(&self, request: &ChartRequest<'_>) -> Result<String> {
        let secret = |name: &str| {
            let annotations = if name.contains('-') {
                json!({"helm.sh/hook": name})
            } else {
                json!({})
            };
            json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "annotations": annotations}}).to_string()
        };
        match request.chart {
            Some("failing") => Err(Error::new(format!("bad values {}", request.values))),
            Some("cluster") => Ok(secret(&[request.kube_version.unwrap(), &request.api_versions.concat()].concat())),
            Some("hooks") => Ok(["main", "post-install", "pre-delete", "pre-install"].map(secret).join("\n---\n")),
            Some("pod") => Ok(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": request.values}).to_string()),
            _ => Ok(secret(request.release)),
        }
    }
}

pub(crate) fn yaml(text: &str) -> Value {
    kubepkg_yaml::load(text.as_bytes()).unwrap_or_else(|error| panic!("{text}: {error}"))
}

pub(crate) fn document(kind: &str, spec: &str) -> Source {
    Source::new(
        format!("{kind}.yaml"),
        format!(
            "apiVersion: {API_VERSION}\nkind: {kind}\nmetadata: {{name: shop}}\nspec: {spec}\n"
        ),
    )
}

pub(crate) fn overlay(mut base: Value, over: &Value) -> Value {
    base.as_object_mut()
        .unwrap()
        .extend(over.as_object().unwrap().clone());
    base
}

/// Reads elements separated by `; `: `[NAME:]TYPE {..}` is a component (named `web` by default),
/// `+TYPE {..}` a trait, `!TYPE {..}` a policy, and `tier`, `profile`, `policy`, `namespace`, `format` and `flux`
/// are settings. Workloads get an image and charts a source. `LONG` is 70 letters, `HUGE` over 1 MiB.
pub(crate) fn scenario(text: &str) -> Result<(Application, Options)> {
    let (mut application, mut options, mut profile) = (
        Application::new("shop", Vec::new()),
        Options::default(),
        yaml(PROFILE),
    );
    let text = text
        .replace("LONG", &"a".repeat(70))
        .replace("HUGE", &"a".repeat((1 << 20) + 1));
    for (index, element) in text.split("; ").enumerate() {
        let (head, body) = element.split_once(' ').unwrap();
        let last = application.components.last_mut();
        match head {
            "profile" => profile = overlay(profile, &yaml(body)),
            "policy" => {
                options.policy = EnvironmentPolicy::parse(&document("EnvironmentPolicy", body))?;
            }
            "namespace" if !body.starts_with('{') => options.namespace = Some(body.into()),
            "format" if body == "1" => options.format = Format::V1,
            "flux" => options.flux_namespace = Some(body.into()),
            "tier" => last
                .unwrap()
                .annotations
                .extend([("gokure.dev/tier".into(), body.into())]),
            _ if head.starts_with('+') => last
                .unwrap()
                .traits
                .push(Trait::new(&head[1..], yaml(body))),
            _ if head.starts_with('!') => {
                application
                    .policies
                    .push(Policy::new(format!("p{index}"), &head[1..], yaml(body)));
            }
            _ => application.components.push(component(head, body)),
        }
    }
    for (key, rendering) in profile
        .as_object()
        .unwrap()
        .iter()
        .filter(|(_, rendering)| !rendering.is_null())
    {
        options.profile = options.profile.with_capability(key, rendering.clone());
    }
    options.charts = Some(Arc::new(Remote));
    options.manifests = Some(Arc::new(Remote));
    Ok((application, options))
}

pub(crate) fn component(head: &str, body: &str) -> Component {
    let (name, type_name) = head.split_once(':').unwrap_or(("web", head));
    let base = match type_name {
        "webservice" | "worker" | "deployment" | "statefulset" | "daemonset" | "job"
        | "cronjob" => json!({"image": "web:1"}),
        "helm" | "helmtemplate" => {
            json!({"chart": "c", "source": {"url": "https://charts.example.com"}})
        }
        _ => json!({}),
    };
    Component::new(name, type_name, overlay(base, &yaml(body)))
}

pub(crate) fn build_with(
    registry: &Registry,
    text: &str,
    edit: impl FnOnce(&mut Application, &mut Options),
) -> Result<Build> {
    let (mut application, mut options) = scenario(text)?;
    edit(&mut application, &mut options);
    Compiler::new(registry.clone(), options)?.compile(&application)
}

pub(crate) fn build_in(registry: &Registry, text: &str) -> Result<Build> {
    build_with(registry, text, |_, _| {})
}

pub(crate) fn build(text: &str) -> Result<Build> {
    build_in(&Registry::default(), text)
}

pub(crate) fn id(object: &Value) -> String {
    format!(
        "{}/{}",
        object["kind"].as_str().unwrap(),
        object["metadata"]["name"].as_str().unwrap()
    )
}

pub(crate) fn find<'a>(build: &'a Build, wanted: &str) -> &'a Value {
    build
        .objects()
        .find(|object| id(object) == wanted)
        .unwrap_or_else(|| panic!("no {wanted}"))
}

/// The messages and kinds of an error, or `accepted`.
pub(crate) fn outcome<T>(result: Result<T>) -> String {
    result.err().map_or("accepted".into(), |error| {
        format!(
            "{error} {:?}",
            error
                .diagnostics()
                .iter()
                .map(|problem| &problem.kind)
                .collect::<Vec<_>>()
        )
    })
}

#[track_caller]
pub(crate) fn assert_refused<T>(result: Result<T>, expected: &str) {
    let outcome = outcome(result);
    assert!(
        outcome.contains(expected),
        "expected {expected:?}, got: {outcome}"
    );
}

/// The JSON pointer of every part of a value.
pub(crate) fn pointers(value: &Value) -> Vec<String> {
    let spanned = kubepkg_yaml::load_spanned(
        value.to_string().as_bytes(),
        1,
        &kubepkg_yaml::Limits::DEFAULT,
    )
    .unwrap();
    spanned
        .iter()
        .map(|(pointer, _)| pointer.to_owned())
        .collect()
}
