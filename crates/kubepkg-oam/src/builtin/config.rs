//! Traits that provide a ConfigMap or Secret. It follows a Flux object that reads it to the Flux namespace.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use crate::context::Context;
use crate::error::{Error, Result};
use crate::json::Json;
use crate::naming::{NameRole, NameSpec};
use crate::syntax;
use crate::target::Target;
use crate::units::parse_duration;

/// Moves `stringData` into `data`, so that a removed key is removed from the cluster too.
pub(super) fn encode_secret(secret: &mut Value) {
    for (key, value) in secret.remove("stringData").entries("") {
        secret.insert("data", key, STANDARD.encode(value.text("")));
    }
}

fn emit_data(
    kind: &str,
    properties: &Value,
    target: &mut Target<'_>,
    context: &mut Context<'_>,
) -> Result<()> {
    let scope = target.scope_of_input(kind, properties.text("name"));
    let name = context
        .resolve_generated_name(&NameSpec::required(kind, properties, "name").scope(scope))?;
    let body = properties.without(&["name", "scope", "mountPath"]);
    target.emit(
        &name,
        vec![target.object("v1", kind, context.namespace_of(scope), &name, body)],
    );
    Ok(())
}

pub(super) fn config_map(
    properties: &Value,
    target: &mut Target<'_>,
    context: &mut Context<'_>,
) -> Result<()> {
    emit_data("ConfigMap", properties, target, context)?;
    let name = &properties["name"];
    mount(
        properties,
        target,
        &json!({"name": name, "configMap": {"name": name}}),
    )
}

pub(super) fn secret(
    properties: &Value,
    target: &mut Target<'_>,
    context: &mut Context<'_>,
) -> Result<()> {
    let mut properties = properties.clone();
    encode_secret(&mut properties);
    emit_data("Secret", &properties, target, context)
}

pub(super) fn certificate(
    properties: &Value,
    target: &mut Target<'_>,
    context: &mut Context<'_>,
) -> Result<()> {
    if !properties.has("issuerRef") {
        return Err(Error::at("issuerRef", "is required"));
    }
    if parse_duration(properties.text("renewBefore")) >= parse_duration(properties.text("duration"))
    {
        return Err(Error::at(
            "renewBefore",
            format!(
                "{} must be shorter than duration",
                properties["renewBefore"]
            ),
        ));
    }
    let scope = target.scope_of_input("Secret", properties.text("secretName"));
    let name = context
        .resolve_name(&NameSpec::required("Secret", properties, "secretName").scope(scope))?;
    let body = json!({"spec": properties.without(&["scope"])});
    let certificate = target.object(
        "cert-manager.io/v1",
        "Certificate",
        context.namespace_of(scope),
        &name,
        body,
    );
    target.emit_as("certificate", vec![certificate]);
    Ok(())
}

pub(super) fn external_secret(
    properties: &Value,
    target: &mut Target<'_>,
    context: &mut Context<'_>,
) -> Result<()> {
    let (component, name) = (&target.component().name, properties.text("secretName"));
    let produced = NameSpec::new(NameRole::ExternalSecret, "Secret", name)
        .authored(properties, "targetSecretName");
    let (secret, from_hook) = context.choose(&produced, Some(component))?;
    let scope = target.scope_of_input("Secret", &secret);
    context.resolve_generated_name(
        &NameSpec::required(
            "ExternalSecret.external-secrets.io",
            properties,
            "secretName",
        )
        .scope(scope),
    )?;
    context.claim(&produced.scope(scope), &secret, from_hook)?;

    let mut spec = properties.only(&[
        "secretStoreRef",
        "refreshInterval",
        "target",
        "data",
        "dataFrom",
    ]);
    spec.set("target.name", secret.as_str());
    spec.set(
        "secretStoreRef",
        properties
            .get("provider")
            .map(|store| json!({"name": store, "kind": "ClusterSecretStore"})),
    );
    for entry in spec.items_mut("data") {
        entry.set_default("remoteRef.key", format!("{}/{name}", context.namespace()));
        entry.set_default("remoteRef.property", entry.at("secretKey").clone());
    }
    spec.set(
        "data",
        properties
            .get("remoteRef")
            .map(|reference| json!([{"secretKey": name, "remoteRef": reference}])),
    );
    let object = target.object(
        "external-secrets.io/v1",
        "ExternalSecret",
        context.namespace_of(scope),
        name,
        json!({"spec": spec}),
    );
    target.emit(format!("{component}-external-secret-{name}"), vec![object]);

    if properties.is_true("envFrom") {
        inject_environment(properties, target, &secret)?;
    }
    mount(
        properties,
        target,
        &json!({"name": secret, "secret": {"secretName": secret}}),
    )
}

fn inject_environment(properties: &Value, target: &mut Target<'_>, secret: &str) -> Result<()> {
    let templated = properties
        .entries("target.template.data")
        .map(|(key, _)| key.as_str());
    let mut keys = properties
        .items("data")
        .iter()
        .map(|entry| entry.text("secretKey"))
        .chain(templated);
    if let Some(key) = keys.find(|key| key.starts_with(|c: char| c.is_ascii_digit())) {
        return Err(Error::at(
            "envFrom",
            format!("key {key:?} is not a valid environment variable name"),
        ));
    }
    for pod in target.pod_specs("envFrom")? {
        add_to_main(pod, "envFrom", json!({"secretRef": {"name": secret}}));
    }
    Ok(())
}

/// Mounts `volume` in the main container if the trait has a `mountPath`.
fn mount(properties: &Value, target: &mut Target<'_>, volume: &Value) -> Result<()> {
    let Some(path) = properties.get("mountPath") else {
        return Ok(());
    };
    let (name, refuse) = (volume.text("name"), |problem| {
        Error::at("mountPath", problem)
    });
    syntax::label(name).map_err(|problem| refuse(format!("the volume name {problem}")))?;
    for pod in target.pod_specs("mountPath")? {
        let mounts = pod
            .at("containers.0")
            .select("volumeMounts|volumeDevices.*");
        for other in mounts
            .into_iter()
            .map(|(_, mount)| mount)
            .chain(pod.items("volumes"))
        {
            if other["name"] == name {
                return Err(refuse(format!(
                    "the pod already has a volume named {name:?}"
                )));
            }
            if other["mountPath"] == *path || other["devicePath"] == *path {
                return Err(refuse(format!(
                    "{path} is already used by volume {}",
                    other["name"]
                )));
            }
        }
        pod.push("volumes", volume.clone());
        add_to_main(
            pod,
            "volumeMounts",
            json!({"name": name, "mountPath": path}),
        );
    }
    Ok(())
}

fn add_to_main(pod: &mut Value, list: &str, entry: Value) {
    if let Some(container) = pod.items_mut("containers").first_mut() {
        container.push(list, entry);
    }
}
