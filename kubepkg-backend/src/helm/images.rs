//! Rewrites the images of rendered objects to the digests that their package pins, and finds those that it does not pin.

use std::collections::BTreeSet;

use kubepkg_api::{Digest, ImagePolicy};
use kubepkg_helm::split_manifests;
use kubepkg_source::{ChartLocation, OciReference, mirrored_reference};
use kubepkg_syntax::ImageRef;
use serde_json::Value;

use crate::{Component, ImageRules, Rollout};

type Cause = Box<dyn std::error::Error>;

pub(super) fn has_effect(rules: &ImageRules) -> bool {
    rules.settings.policy != ImagePolicy::Off || !rules.rewrites().is_empty()
}

/// The content label of a release. Without rewrites, image rules do not change it.
pub(super) fn content(component: &Component, rollout: &Rollout) -> String {
    let (plain, rewrites) = (
        component.content(&rollout.patches),
        rollout.images.rewrites(),
    );
    if rewrites.is_empty() {
        return plain;
    }
    format!(
        "{:.16}",
        Digest::of(format!("{plain} {}", rewrites.join(" ")).as_bytes()).hex()
    )
}

pub(super) fn apply(rules: &ImageRules, manifests: String) -> Result<String, Cause> {
    let pins: Vec<_> = rules
        .pinned
        .iter()
        .map(|pin| ImageRef::split(pin).qualified())
        .collect();
    let pins: Vec<_> = pins
        .iter()
        .map(|pin| ImageRef::split(pin))
        .filter(|pin| pin.digest.is_some())
        .collect();
    let documents = split_manifests(&manifests)
        .into_iter()
        .map(|document| kubepkg_yaml::load(document.text.as_bytes()));
    let mut objects: Vec<Value> = documents.collect::<Result<_, _>>()?;
    objects.retain(Value::is_object);
    let (mut is_changed, mut unpinned) = (false, BTreeSet::new());
    for object in objects
        .iter_mut()
        .filter(|object| object["kind"] != "CustomResourceDefinition")
    {
        let [kind, name] = [&object["kind"], &object["metadata"]["name"]]
            .map(|text| text.as_str().unwrap_or_default());
        let (owner, is_test) = (format!("{kind} {name}"), is_test(object));
        let mut images = Vec::new();
        find_images(object, &mut images);
        for image in images {
            match pin_of(image, &pins) {
                Some(pin) if rules.settings.pin => {
                    let pinned = rewritten(image, pin, rules.settings.mirror.as_deref())?;
                    is_changed |= *image != pinned;
                    *image = pinned;
                }
                None if !is_test => drop(unpinned.insert(format!("{image} ({owner})"))),
                _ => {}
            }
        }
    }
    match rules.settings.policy {
        ImagePolicy::Off => {}
        ImagePolicy::Enforce if !unpinned.is_empty() => {
            let list = Vec::from_iter(unpinned).join(", ");
            return Err(format!(
                "the image policy refuses images that the package does not pin: {list}"
            )
            .into());
        }
        _ => unpinned.into_iter().for_each(|image| rules.report(image)),
    }
    if !is_changed {
        return Ok(manifests);
    }
    let documents: Vec<_> = objects
        .iter()
        .map(kubepkg_yaml::to_yaml)
        .collect::<Result<_, _>>()?;
    Ok(documents.join("---\n"))
}

/// The operator never runs a chart's tests.
fn is_test(object: &Value) -> bool {
    let hooks = object["metadata"]["annotations"]["helm.sh/hook"].as_str();
    hooks.is_some_and(|hooks| {
        hooks
            .split(',')
            .all(|hook| matches!(hook.trim(), "test" | "test-success"))
    })
}

/// Looks for pod specs at any depth, so that those in custom resources are found too.
fn find_images<'a>(value: &'a mut Value, found: &mut Vec<&'a mut String>) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| find_images(item, found)),
        Value::Object(fields) => {
            for (key, field) in fields {
                let pointer = match key.as_str() {
                    "containers" | "initContainers" | "ephemeralContainers" => Some("/image"),
                    "volumes" => Some("/image/reference"),
                    _ => None,
                };
                match (pointer, field) {
                    (Some(pointer), Value::Array(items)) => {
                        found.extend(items.iter_mut().filter_map(|item| {
                            match item.pointer_mut(pointer) {
                                Some(Value::String(image)) if !image.is_empty() => Some(image),
                                _ => None,
                            }
                        }));
                    }
                    (_, field) => find_images(field, found),
                }
            }
        }
        _ => {}
    }
}

/// An image with a digest is pinned under any name; one without needs a pin of its name and tag.
fn pin_of<'a>(image: &str, pins: &[ImageRef<'a>]) -> Option<ImageRef<'a>> {
    let qualified = ImageRef::split(image).qualified();
    let image = ImageRef::split(&qualified);
    let matching = pins.iter().copied().filter(|pin| match image.digest {
        Some(_) => pin.digest == image.digest,
        None => {
            pin.name == image.name && pin.tag.unwrap_or("latest") == image.tag.unwrap_or("latest")
        }
    });
    matching.min_by_key(|pin| pin.name != image.name)
}

fn rewritten(image: &str, pin: ImageRef<'_>, mirror: Option<&str>) -> Result<String, Cause> {
    let (written, digest) = (ImageRef::split(image), pin.digest.unwrap_or_default());
    let name = match mirror {
        Some(mirror) => {
            let copy = mirrored_reference(
                &ChartLocation::parse(mirror)?,
                &OciReference::parse(pin.name)?,
            )?;
            format!("{}/{}", copy.registry, copy.repository)
        }
        None => written.name.to_owned(),
    };
    Ok(match written.tag {
        Some(tag) => format!("{name}:{tag}@{digest}"),
        None => format!("{name}@{digest}"),
    })
}

#[cfg(test)]
mod tests {
    use kubepkg_api::ImageSettings;
    use serde_json::json;

    use super::*;

    fn rules(pin: bool, mirror: Option<&str>, policy: ImagePolicy) -> ImageRules {
        let mut settings = ImageSettings::default();
        (settings.pin, settings.mirror, settings.policy) = (pin, mirror.map(str::to_owned), policy);
        ImageRules::new(
            settings,
            vec![
                "docker.io/library/web:1@sha256:aa".into(),
                "a.example:5000/db@sha256:bb".into(),
            ],
        )
    }

    fn job(images: [&str; 3], hook: &str) -> Value {
        let [main, init, volume] = images;
        let pod = json!({ "containers": [{ "image": main }], "initContainers": [{ "image": init }], "volumes": [{ "image": { "reference": volume } }] });
        json!({ "kind": "CronJob", "metadata": { "name": "x", "annotations": { "helm.sh/hook": hook } }, "spec": { "jobTemplate": { "spec": { "template": { "spec": pod } } } } })
    }

    #[test]
    fn pinned_images_get_their_digest_and_their_place_in_the_mirror() {
        let written = ["web:1", "web:2", "other.example/db:9@sha256:bb"];
        for (mirror, expected) in [
            (None, ["web:1@sha256:aa", "web:2", written[2]]),
            (
                Some("oci://m.example/k"),
                [
                    "m.example/k/docker.io/library/web:1@sha256:aa",
                    "web:2",
                    "m.example/k/a.example-5000/db:9@sha256:bb",
                ],
            ),
        ] {
            let text = apply(
                &rules(true, mirror, ImagePolicy::Off),
                job(written, "pre-install").to_string(),
            )
            .unwrap();
            assert_eq!(
                kubepkg_yaml::load(text.as_bytes()).unwrap(),
                job(expected, "pre-install")
            );
        }
    }

    #[test]
    fn policy_names_unpinned_images_except_those_of_tests() {
        let written = [
            "index.docker.io/web:1",
            "web:1@sha256:cc",
            "a.example:5000/db:9",
        ];
        let (text, warn) = (
            job(written, "pre-install").to_string(),
            rules(false, None, ImagePolicy::Warn),
        );
        assert_eq!(apply(&warn, text.clone()).unwrap(), text);
        let unpinned = [
            "a.example:5000/db:9 (CronJob x)",
            "web:1@sha256:cc (CronJob x)",
        ];
        assert_eq!(warn.take_reported(), unpinned);

        let enforce = rules(false, None, ImagePolicy::Enforce);
        assert!(
            apply(&enforce, text)
                .unwrap_err()
                .to_string()
                .ends_with(&unpinned.join(", "))
        );
        assert!(apply(&enforce, job(written, "test").to_string()).is_ok());
    }
}
