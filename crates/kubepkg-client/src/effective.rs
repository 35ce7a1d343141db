//! The values that the components of an installed package get, and where each comes from.

use kubepkg_api::keys;
use kubepkg_api::shape::merge_values;
use kubepkg_backend::{ChartSource, Redactor};
use kubepkg_controller::package::{Platform, value_layers};
use kubepkg_source::Charts;
use serde::Serialize;
use serde_json::{Map, Value};

use crate::cluster::{Cluster, platform};
use crate::error::ClientError;
use crate::plan::read_defaults;

/// One value of a component.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct EffectiveValue {
    /// The component.
    pub component: String,
    /// The keys, joined as for `--set`.
    pub path: String,
    /// The value, or [`Redactor::MASK`] if it comes from a Secret. A list is one value.
    pub value: Value,
    /// `chart`, `platform`, `package NAME`, `Secret NAMESPACE/NAME`, `ConfigMap NAMESPACE/NAME` or `spec`.
    pub origin: String,
}

struct Layer {
    origin: String,
    is_secret: bool,
    values: Map<String, Value>,
}

impl Cluster {
    /// The values that a package gives its components now, and a warning for each source that cannot be read.
    /// With `charts`, the defaults of the charts are included.
    ///
    /// # Errors
    /// [`ClientError::NoPackage`], [`ClientError::NoRevisions`] or [`ClientError::Request`].
    pub async fn values(
        &self,
        name: &str,
        charts: Option<&Charts>,
    ) -> Result<(Vec<EffectiveValue>, Vec<String>), ClientError> {
        let (view, mut warnings) = self.inventory().await?;
        let package = view
            .packages
            .get(name)
            .ok_or_else(|| ClientError::NoPackage(name.to_owned()))?;
        let (source, variant) = (view
            .installed_source(name)
            .zip(view.installed_variant(name)))
        .ok_or_else(|| ClientError::NoRevisions(name.to_owned()))?;
        let provenance = view
            .deployed(name)
            .last()
            .and_then(|record| record.provenance.as_ref());
        let passed = provenance
            .map(|provenance| provenance.passed.clone())
            .unwrap_or_default();
        let annotations = view
            .sources
            .get(name)
            .and_then(|source| source.metadata.annotations.as_ref());
        let platform = match annotations.and_then(|all| all.get(keys::SKIP_PLATFORM_VALUES)) {
            Some(skips) if skips == "true" => Platform::default(),
            _ => platform(&self.profile().await),
        };
        let given = value_layers(&self.client(), &platform, &package.spec, variant, &passed).await;
        let mut all = Vec::new();
        for component in &variant.components {
            let (name, mut sources) = (&component.name, Vec::new());
            if let Some(charts) = charts.filter(|_| package.spec.is_enabled(name)) {
                let defaults =
                    read_defaults(charts, ChartSource::of(source, variant, component)).await;
                let values = defaults
                    .map(|defaults| defaults.values.as_object().cloned().unwrap_or_default());
                sources.push(("chart".to_owned(), false, values));
            }
            let own = given.iter().filter(|layer| layer.component == *name);
            sources.extend(
                own.map(|layer| (layer.origin.clone(), layer.is_secret, layer.values.clone())),
            );
            let mut layers = Vec::new();
            for (origin, is_secret, values) in sources {
                match values {
                    Ok(values) => layers.push(Layer {
                        origin,
                        is_secret,
                        values,
                    }),
                    Err(why) => {
                        warnings.push(format!("the {origin} values of {name} are left out: {why}"));
                    }
                }
            }
            all.extend(flatten(name, &layers));
        }
        Ok((all, warnings))
    }
}

/// Merges the layers, and credits each value to the last one that has its key.
fn flatten(component: &str, layers: &[Layer]) -> Vec<EffectiveValue> {
    let mut merged = Map::new();
    for layer in layers {
        merge_values(&mut merged, &layer.values);
    }
    let mut pending: Vec<_> = merged
        .iter()
        .map(|(key, value)| (vec![key.as_str()], value))
        .collect();
    let mut found = Vec::new();
    while let Some((keys, value)) = pending.pop() {
        if let Some(inner) = value.as_object().filter(|inner| !inner.is_empty()) {
            pending.extend(
                inner
                    .iter()
                    .map(|(key, value)| ([&keys[..], &[key.as_str()]].concat(), value)),
            );
            continue;
        }
        let has_key = |layer: &&Layer| {
            let mut keys = keys.iter();
            let first = keys.next().and_then(|key| layer.values.get(*key));
            first.is_some_and(|first| keys.try_fold(first, |value, key| value.get(key)).is_some())
        };
        let path: Vec<_> = keys.iter().map(|key| key.replace('.', r"\.")).collect();
        found.extend(layers.iter().rfind(has_key).map(|layer| EffectiveValue {
            component: component.to_owned(),
            path: path.join("."),
            value: if layer.is_secret {
                Redactor::MASK.into()
            } else {
                value.clone()
            },
            origin: layer.origin.clone(),
        }));
    }
    found.sort_by(|a, b| a.path.cmp(&b.path));
    found
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_last_layer_with_a_key_is_its_origin_and_secrets_are_masked() {
        let layers = [
            (
                "chart",
                json!({"a": {"x": 1, "y": 2}, "b": {"gone": 1}, "c": [1], "token": ""}),
            ),
            (
                "Secret n/s",
                json!({"token": "hunter2", "a": {"y": 3}, "list": [{"k": "v"}]}),
            ),
            (
                "spec",
                json!({"a": {"y": 4, "d.e": null}, "b": "flat", "c": {}}),
            ),
        ]
        .map(|(origin, values)| Layer {
            origin: origin.into(),
            is_secret: origin.starts_with("Secret"),
            values: values.as_object().unwrap().clone(),
        });
        let rows: Vec<_> = flatten("web", &layers)
            .iter()
            .map(|row| format!("{} {} {}", row.path, row.value, row.origin))
            .collect();
        assert_eq!(
            rows,
            [
                r"a.d\.e null spec",
                "a.x 1 chart",
                "a.y 4 spec",
                r#"b "flat" spec"#,
                "c {} spec",
                r#"list "(secret)" Secret n/s"#,
                r#"token "(secret)" Secret n/s"#,
            ]
        );
    }
}
