//! The `relocate-images` step: points a chart's images at another registry.

use std::collections::BTreeMap;

use async_trait::async_trait;
use kubepkg_helm::Values;
use kubepkg_source::tree::Tree;
use serde::Deserialize;
use serde_json::Value;

use crate::contents::Contents;
use crate::image::{self, Image};
use crate::plugin::{NoMatch, PluginCall, PluginError, StepPlugin};
use crate::{assemble, manifest};

pub(super) struct RelocateImages;

/// Replaces the prefix `from` with `to`; without `from`, the registry of every image.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Relocation {
    from: Option<String>,
    to: String,
}

#[async_trait]
impl StepPlugin for RelocateImages {
    async fn run(&self, call: &PluginCall, chart: &mut Tree) -> Result<(), PluginError> {
        let relocation: Relocation = call.options()?;
        let sample = format!("{}/image", relocation.to.trim_end_matches('/'));
        if !Image::parse(&sample).is_ok_and(|image| image.repository == sample) {
            return Err("to must be a registry host with an optional path".into());
        }
        let original = chart.clone();
        relocation.edit_manifests(chart)?;
        relocation.edit_values(chart, call.format)?;
        let before = Contents::of(&assemble::load(&original)?, &BTreeMap::new())?;
        let after = Contents::of(&assemble::load(chart)?, &BTreeMap::new())?;
        for (image, origin) in before.images {
            if let Some(moved) = relocation.apply(&image.to_string())
                && !after.images.contains_key(&Image::parse(&moved)?)
            {
                return Err(format!(
                    "{origin}: failed to relocate image {image}; set it with values or an overlay"
                )
                .into());
            }
        }
        if *chart == original {
            return Err(NoMatch("image").into());
        }
        Ok(())
    }
}

impl Relocation {
    fn apply(&self, image: &str) -> Option<String> {
        let image = kubepkg_syntax::ImageRef::split(image).qualified();
        let below = |prefix: &str| {
            let prefix = prefix.trim_end_matches('/');
            let ends_name = |rest: &str| {
                prefix.contains('/') && (rest.is_empty() || rest.starts_with([':', '@']))
            };
            image
                .strip_prefix(prefix)
                .filter(|rest| rest.starts_with('/') || ends_name(rest))
        };
        let rest = below(self.from.as_deref().or_else(|| image.split('/').next())?)?;
        // The longer prefix decides whether the image is already in place.
        let in_place = below(&self.to).is_some_and(|after| after.len() <= rest.len());
        (!in_place).then(|| format!("{}{rest}", self.to.trim_end_matches('/')))
    }

    fn edit_manifests(&self, chart: &mut Tree) -> Result<(), PluginError> {
        if chart.get(assemble::WRAPPER_FILE).is_none() {
            return Ok(());
        }
        for (path, content) in chart
            .clone()
            .iter()
            .filter(|(path, _)| path.starts_with("manifests/"))
        {
            let mut objects = manifest::parse(path, content)?;
            for object in &mut objects {
                for (pointer, text) in image::in_object(&object.value) {
                    if let Some(moved) = self.apply(&text) {
                        set(&mut object.value, &pointer, &moved);
                        object.text = None;
                    }
                }
            }
            chart.insert(path, manifest::join(&objects)?)?;
        }
        Ok(())
    }

    /// Overrides the image values of the chart and its subcharts in the chart's own `values.yaml`.
    fn edit_values(&self, chart: &mut Tree, format: u32) -> Result<(), PluginError> {
        let defaults = crate::contents::default_values(&assemble::load(chart)?);
        let mut values = defaults.clone();
        for found in image::in_values(&defaults) {
            let Some(moved) = self.apply(&found.text) else {
                continue;
            };
            match (&found.registry, moved.split_once('/')) {
                (Some(registry), Some((host, path))) => {
                    set(&mut values, registry, host);
                    set(&mut values, &found.pointer, path);
                }
                _ => set(&mut values, &found.pointer, &moved),
            }
        }
        let changes = Values::from(kubepkg_patch::merge::create(&defaults, &values)?);
        assemble::merge_values(chart, changes.as_map(), format)
    }
}

fn set(value: &mut Value, pointer: &str, text: &str) {
    if let Some(field) = value.pointer_mut(pointer) {
        *field = text.into();
    }
}
