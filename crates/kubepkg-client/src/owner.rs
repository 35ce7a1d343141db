//! The delivery tool that manages a release or its objects, and how a person makes it let go.

use kube::api::{Api, ApiResource, DynamicObject, ListParams};
use kube::core::GroupVersionKind;
use kubepkg_helm::{Helm, ObjectId};
use serde_json::{Value, json};

pub(crate) const HELM_RELEASE: (&str, &str) = ("helm.toolkit.fluxcd.io", "HelmRelease");
const KUSTOMIZATION: (&str, &str) = ("kustomize.toolkit.fluxcd.io", "Kustomization");
const APPLICATION: (&str, &str) = ("argoproj.io", "Application");

/// A Flux or Argo CD object that manages a release.
pub(crate) struct Owner {
    /// Names it, and says how to release it.
    pub advice: String,
    /// It would change the release on its own.
    pub is_active: bool,
}

pub(crate) fn text<'a>(value: &'a Value, pointer: &str) -> &'a str {
    value
        .pointer(pointer)
        .and_then(Value::as_str)
        .unwrap_or_default()
}

/// All objects of a kind; none if it is not served or this user may not list it.
pub(crate) async fn list(helm: &Helm, (group, kind): (&str, &str)) -> Vec<Value> {
    let discovery = helm.cluster().discovery().await.ok();
    let Some(found) = discovery.as_ref().and_then(|it| it.preferred(group, kind)) else {
        return Vec::new();
    };
    let version = GroupVersionKind::gvk(group, &found.version, kind);
    let resource = ApiResource::from_gvk_with_plural(&version, &found.plural);
    let api = Api::<DynamicObject>::all_with(helm.cluster().client().clone(), &resource);
    let listed = api.list(&ListParams::default()).await.into_iter().flatten();
    listed
        .map(|object| json!({"kind": kind, "metadata": object.metadata, "spec": object.data["spec"]}))
        .collect()
}

/// The namespace and name of the release that a HelmRelease makes.
pub(crate) fn release_of(object: &Value) -> (String, String) {
    let (name, target) = (
        text(object, "/metadata/name"),
        text(object, "/spec/targetNamespace"),
    );
    let release = match (text(object, "/spec/releaseName"), target) {
        ("", "") => name.to_owned(),
        ("", _) => format!("{target}-{name}"),
        (release, _) => release.to_owned(),
    };
    let namespace = if target.is_empty() {
        text(object, "/metadata/namespace")
    } else {
        target
    };
    (namespace.to_owned(), release)
}

/// The owner of a release, by the cluster's HelmReleases and by the marks on its live objects.
pub(crate) async fn find(
    helm: &Helm,
    helm_releases: &[Value],
    release: (&str, &str),
    objects: &[Value],
) -> Option<Owner> {
    let wanted = (release.0.to_owned(), release.1.to_owned());
    if let Some(object) = helm_releases.iter().find(|it| release_of(it) == wanted) {
        let (namespace, name) = (
            text(object, "/metadata/namespace"),
            text(object, "/metadata/name"),
        );
        return Some(flux(
            &ObjectId::new("", HELM_RELEASE.1, namespace, name),
            object,
        ));
    }
    for (group, kind) in [HELM_RELEASE, KUSTOMIZATION] {
        let label = |object: &Value, key| {
            Some(
                object["metadata"]["labels"][format!("{group}/{key}")]
                    .as_str()?
                    .to_owned(),
            )
        };
        let id = objects.iter().find_map(|object| {
            Some(ObjectId::new(
                group,
                kind,
                &label(object, "namespace")?,
                &label(object, "name")?,
            ))
        });
        // One that cannot be read may exist.
        if let Some(id) = id
            && let Some(object) = helm.cluster().read(&id).await.unwrap_or(Some(Value::Null))
        {
            return Some(flux(&id, &object));
        }
    }
    let name = objects.iter().find_map(argo_application)?;
    let applications = list(helm, APPLICATION).await;
    let application = applications
        .iter()
        .find(|it| text(it, "/metadata/name") == name);
    Some(Owner {
        advice: format!(
            "Argo CD Application {name} tracks its objects; release them with `argocd app delete {name} --cascade=false`"
        ),
        is_active: application.is_some_and(|it| it["spec"]["syncPolicy"]["automated"].is_object()),
    })
}

/// Flux neither uninstalls nor prunes when a suspended object is deleted.
fn flux(id: &ObjectId, object: &Value) -> Owner {
    let is_active = object["spec"]["suspend"] != true;
    let advice = if is_active {
        let (
            kind,
            ObjectId {
                namespace, name, ..
            },
        ) = (id.kind.to_lowercase(), id);
        format!(
            "Flux {id} manages it, and would delete it when removed; run `flux suspend {kind} {name} -n {namespace}` first, and delete the {} only while it is suspended",
            id.kind
        )
    } else {
        format!("Flux {id} is suspended; delete it without resuming it")
    };
    Owner { advice, is_active }
}

fn argo_application(object: &Value) -> Option<&str> {
    let metadata = &object["metadata"];
    let mut managers = metadata["managedFields"].as_array().into_iter().flatten();
    let is_written = managers.any(|entry| text(entry, "/manager").starts_with("argocd"));
    let tracked = metadata["annotations"]["argocd.argoproj.io/tracking-id"].as_str();
    let name = tracked
        .and_then(|id| id.split(':').next())
        .or(metadata["labels"]["argocd.argoproj.io/instance"].as_str())
        .or(metadata["labels"]["app.kubernetes.io/instance"]
            .as_str()
            .filter(|_| is_written))?;
    // An Application outside Argo CD's own namespace is written NAMESPACE_NAME.
    name.rsplit('_').next()
}
