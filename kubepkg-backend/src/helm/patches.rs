//! Applies the patches of a component to its rendered objects, hooks included.

use kubepkg_api::v1::{ObjectPatch, PatchTarget};
use kubepkg_helm::{PostRenderError, PostRenderStrategy, PostRendering, split_manifests};
use kubepkg_patch::schema::GroupVersionKind;
use kubepkg_patch::{builtin, json, merge, strategic};
use serde_json::Value;

use super::images;
use crate::Rollout;

type Cause = Box<dyn std::error::Error>;

/// Images come after patches, which may set them.
pub(super) fn post_renderer(rollout: &Rollout) -> Option<PostRendering> {
    let (patches, rules) = (rollout.patches.clone(), rollout.images.clone());
    let has_rules = images::has_effect(&rules);
    let is_needed = has_rules || !patches.is_empty();
    let render = move |manifests: &str| {
        let failed = |error: Cause| PostRenderError::new(error.to_string());
        let mut manifests = manifests.to_owned();
        if !patches.is_empty() {
            manifests = patch_all(&patches, &manifests).map_err(failed)?;
        }
        if has_rules {
            manifests = images::apply(&rules, manifests).map_err(failed)?;
        }
        Ok(manifests)
    };
    is_needed.then(|| PostRendering::new(render, PostRenderStrategy::Combined))
}

fn patch_all(patches: &[ObjectPatch], manifests: &str) -> Result<String, Cause> {
    let documents = split_manifests(manifests)
        .into_iter()
        .map(|document| kubepkg_yaml::load(document.text.as_bytes()));
    let mut objects: Vec<Value> = documents.collect::<Result<_, _>>()?;
    for (index, patch) in patches.iter().enumerate() {
        patch_targets(patch, &mut objects).map_err(|error| format!("patches[{index}]: {error}"))?;
        objects.retain(|object| !object.is_null());
    }
    let documents: Vec<String> = objects
        .iter()
        .map(kubepkg_yaml::to_yaml)
        .collect::<Result<_, _>>()?;
    Ok(documents.join("---\n"))
}

fn patch_targets(patch: &ObjectPatch, objects: &mut [Value]) -> Result<(), Cause> {
    let (
        PatchTarget {
            kind, group, name, ..
        },
        body,
    ) = (&patch.target, patch.parse()?);
    let (mut matched, mut others) = (false, Vec::new());
    for object in objects.iter_mut().filter(|object| object["kind"] == *kind) {
        let found = object["metadata"]["name"]
            .as_str()
            .unwrap_or_default()
            .to_owned();
        if (name.is_empty() || *name == found)
            && (group.is_empty() || *group == GroupVersionKind::of(object).group)
        {
            *object = patched(object, &body).map_err(|error| format!("{kind} {found}: {error}"))?;
            matched = true;
        } else {
            others.push(found);
        }
    }
    if matched {
        return Ok(());
    }
    Err(format!(
        "the target matches no object; the chart's {kind} objects are [{}]",
        others.join(", ")
    )
    .into())
}

fn patched(object: &Value, patch: &Value) -> Result<Value, Cause> {
    if patch.is_array() {
        return Ok(json::Patch::parse(patch.to_string().as_bytes())?.apply(object)?);
    }
    if patch["$patch"] == "delete" {
        return Ok(Value::Null);
    }
    // As in Kustomize, the target alone selects the object.
    let mut patch = patch.clone();
    for identity in ["/apiVersion", "/kind", "/metadata/name"] {
        if let (Some(given), Some(own)) = (patch.pointer_mut(identity), object.pointer(identity)) {
            given.clone_from(own);
        }
    }
    Ok(match builtin::model().kind(&GroupVersionKind::of(object)) {
        Some(kind) => strategic::apply(object, &patch, &kind)?,
        None => merge::apply(object, &patch)?,
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use serde_json::json;

    use super::*;

    const MANIFESTS: &str = "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: x}, {name: z}]}}
---
{apiVersion: example.org/v1, kind: Widget, metadata: {name: a}, spec: {parts: [{name: x}], size: 1}}";

    fn specs(target: &Value, patch: &str) -> Result<Value, String> {
        let patch = serde_json::from_value(json!({"target": target, "patch": patch})).unwrap();
        let text = patch_all(&[patch], MANIFESTS).map_err(|error| error.to_string())?;
        Ok(text
            .split("---\n")
            .map(|text| kubepkg_yaml::load(text.as_bytes()).unwrap()["spec"].take())
            .collect())
    }

    /// Expected values follow `kubectl patch` with the types strategic, merge and json.
    #[test]
    fn patches_merge_as_kubectl_does() {
        let (pod, widget) = (
            json!({"kind": "Pod", "name": "a"}),
            json!({"kind": "Widget", "group": "example.org"}),
        );
        let merged = specs(
            &pod,
            "\u{feff}---\r\nspec:\r\n  containers: [{name: z, image: 'no'}]\r\n",
        )
        .unwrap();
        assert_eq!(
            merged[0],
            json!({"containers": [{"name": "x"}, {"name": "z", "image": "no"}]})
        );
        assert_eq!(
            specs(&widget, "spec: {parts: [{name: z}], size: null}").unwrap()[1],
            json!({"parts": [{"name": "z"}]})
        );
        assert_eq!(
            specs(&widget, "- {op: remove, path: /spec/parts}").unwrap()[1],
            json!({"size": 1})
        );
        assert_eq!(specs(&pod, "$patch: delete").unwrap(), json!([merged[1]]));
    }

    #[test]
    fn a_patch_that_cannot_take_effect_is_an_error() {
        for (target, patch, message) in [
            (
                json!({"kind": "Pod", "name": "b"}),
                "{}",
                "Pod objects are [a]",
            ),
            (
                json!({"kind": "Pod", "group": "apps"}),
                "{}",
                "matches no object",
            ),
            (
                json!({"kind": "Pod"}),
                "- {op: remove, path: /none}",
                "patches[0]: Pod a: ",
            ),
            (json!({"kind": "Pod"}), "text", "expected one document"),
            (
                json!({"kind": "Pod"}),
                "a: 1\n---\nb: 2",
                "expected one document",
            ),
        ] {
            let error = specs(&target, patch).unwrap_err();
            assert!(error.contains(message), "{error}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 128, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_patch_sets_its_text_in_its_target_and_nothing_else(text in r"[\PC\n\t]{0,12}|no|1e3|~|---\n", is_json in any::<bool>()) {
            let patch = if is_json {
                json!([{"op": "add", "path": "/spec/hostname", "value": text}])
            } else {
                json!({"spec": {"hostname": text}})
            };
            let patch: ObjectPatch = serde_json::from_value(json!({"target": {"kind": "Pod"}, "patch": kubepkg_yaml::to_yaml(&patch).unwrap()})).unwrap();
            let objects = |text: &str| -> Vec<Value> {
                split_manifests(text).iter().map(|document| kubepkg_yaml::load(document.text.as_bytes()).unwrap()).collect()
            };
            let mut expected = objects(MANIFESTS);
            expected[0]["spec"]["hostname"] = text.into();
            let once = patch_all(std::slice::from_ref(&patch), MANIFESTS).unwrap();
            prop_assert_eq!(&objects(&once), &expected);
            prop_assert_eq!(objects(&patch_all(&[patch], &once).unwrap()), expected);
        }
    }
}
