//! `set-namespace` and `ensure-name-substring`, which also update the references to what they rename.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::call::{Call, Outcome, PACKAGE_CONTEXT, visit, visit_mappings};
use crate::resource::{Identity, text};

/// The built-in namespaced kinds that packages hold. Any other resource counts as namespaced if it names a namespace
/// or its CRD in the package says so.
const NAMESPACED: &str = "ConfigMap CronJob DaemonSet Deployment EndpointSlice Endpoints GRPCRoute Gateway HTTPRoute \
    HorizontalPodAutoscaler Ingress Job Lease LimitRange NetworkPolicy PersistentVolumeClaim Pod PodDisruptionBudget \
    PodTemplate ReplicaSet ReplicationController ResourceClaim ResourceClaimTemplate ResourceQuota Role RoleBinding \
    Secret Service ServiceAccount StatefulSet";

pub(super) fn set_namespace(call: &mut Call) -> Outcome {
    let (settings, key) = if call.config["metadata"]["name"] == PACKAGE_CONTEXT {
        let context = call.pairs("")?;
        let has_namespace = context
            .get("namespace")
            .is_some_and(|name| !name.is_empty());
        (context, if has_namespace { "namespace" } else { "name" })
    } else {
        (
            call.settings("", &["namespace", "namespaceMatcher"])?,
            "namespace",
        )
    };
    let namespace = settings
        .get(key)
        .ok_or_else(|| format!("{key} is required"))?;
    let mut set = |field: &mut Value| {
        if settings
            .get("namespaceMatcher")
            .is_none_or(|only| field == only)
        {
            *field = namespace.as_str().into();
        }
    };
    let custom: BTreeSet<String> = call
        .deployed()
        .iter()
        .filter(|resource| {
            resource["kind"] == "CustomResourceDefinition"
                && resource["spec"]["scope"] == "Namespaced"
        })
        .map(|crd| text(&crd["spec"]["names"]["kind"]).to_owned())
        .collect();
    rename(call, |resource| {
        let identity = Identity::of(resource);
        let paths: &[&str] = match identity.kind {
            kind if custom.contains(kind) => &["metadata/namespace+"],
            _ if !identity.is_built_in() => &["metadata/namespace"],
            "Namespace" => &["metadata/name"],
            "RoleBinding" => &["metadata/namespace+", "subjects/namespace"],
            "ClusterRoleBinding" => &["subjects/namespace"],
            "APIService" => &["spec/service/namespace"],
            "CustomResourceDefinition" => {
                &["spec/conversion/webhook/clientConfig/service/namespace"]
            }
            kind if kind.ends_with("WebhookConfiguration") => {
                &["webhooks/clientConfig/service/namespace"]
            }
            kind if NAMESPACED.split(' ').any(|known| known == kind) => &["metadata/namespace+"],
            _ => &["metadata/namespace"],
        };
        for path in paths {
            visit(resource, path, &mut set);
        }
    });
    call.visit_additional(&mut set);
    Ok(())
}

pub(super) fn ensure_substring(call: &mut Call) -> Outcome {
    let settings = call.settings("", &["prepend", "append", "substring", "editMode"])?;
    let settings: Vec<_> = settings
        .iter()
        .map(|(key, value)| (key.as_str(), value.as_str()))
        .collect();
    let (prefix, suffix) = match settings[..] {
        [("prepend" | "substring", text)] | [("editMode", "prepend"), ("substring", text)] => {
            (text, "")
        }
        [("append", text)] | [("editMode", "append"), ("substring", text)] => ("", text),
        _ => {
            return Err(
                "set one of prepend and append, or substring with one of them as editMode"
                    .to_owned(),
            );
        }
    };
    let mut ensure = |name: &mut Value| {
        if let Some(old) = name
            .as_str()
            .filter(|old| !(old.contains(prefix) && old.contains(suffix)))
        {
            *name = format!("{prefix}{old}{suffix}").into();
        }
    };
    let mut renamed = BTreeSet::new();
    rename(call, |resource| {
        let kind = text(&resource["kind"]).to_owned();
        if !matches!(
            kind.as_str(),
            "CustomResourceDefinition" | "Namespace" | "APIService"
        ) {
            visit(resource, "metadata/name", &mut ensure);
            renamed.insert(format!("{kind}/{}", text(&resource["metadata"]["name"])));
        }
    });
    for resource in call.deployed() {
        visit_mappings(resource, "", &mut |parent, fields| {
            let stated = fields.get("kind").map(text).unwrap_or_default().to_owned();
            for (key, name) in fields {
                if referenced_kind(parent, key, &stated).is_some_and(|kind| {
                    renamed.contains(&format!("{kind}/{prefix}{}{suffix}", text(name)))
                }) {
                    ensure(name);
                }
            }
        });
    }
    call.visit_additional(&mut ensure);
    Ok(())
}

/// The kind of the resource that a field names. `stated` is the `kind` beside the field.
fn referenced_kind<'a>(parent: &str, key: &str, stated: &'a str) -> Option<&'a str> {
    Some(match (parent, key) {
        ("data" | "stringData" | "labels" | "annotations", _) => return None,
        ("configMap" | "configMapRef" | "configMapKeyRef", "name") => "ConfigMap",
        ("secret" | "secrets" | "secretRef" | "secretKeyRef" | "imagePullSecrets", "name")
        | (_, "secretName") => "Secret",
        ("service" | "backendRefs", "name") | (_, "serviceName") => "Service",
        (_, "serviceAccountName") => "ServiceAccount",
        (_, "claimName") => "PersistentVolumeClaim",
        (_, "volumeName") => "PersistentVolume",
        (_, "storageClassName") => "StorageClass",
        (_, "priorityClassName") => "PriorityClass",
        (_, "ingressClassName") => "IngressClass",
        (_, "name") => stated,
        _ => return None,
    })
}

/// Changes every resource, then updates the `depends-on` annotations that point at one that moved.
fn rename(call: &mut Call, mut change: impl FnMut(&mut Value)) {
    let address = |resource: &Value| match Identity::of(resource) {
        Identity {
            group,
            kind,
            namespace: "",
            name,
        } => format!("{group}/{kind}/{name}"),
        Identity {
            group,
            kind,
            namespace,
            name,
        } => format!("{group}/namespaces/{namespace}/{kind}/{name}"),
    };
    let mut moved = BTreeMap::new();
    for resource in call.deployed() {
        let before = address(resource);
        change(resource);
        moved.insert(before, address(resource));
    }
    for resource in call.deployed() {
        if let Some(Value::String(list)) =
            resource.pointer_mut("/metadata/annotations/config.kubernetes.io~1depends-on")
        {
            *list = list
                .split(',')
                .map(|old| moved.get(old.trim()).map_or(old, String::as_str))
                .collect::<Vec<_>>()
                .join(",");
        }
    }
}
