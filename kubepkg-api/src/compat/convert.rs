//! Conversions between the released specs and statuses and those of [`v1`]. What the target lacks is dropped.

use std::collections::BTreeMap;
use std::mem::take;

use super::settings::ComponentSettings;
use crate::{extended, v1};

/// Converts both ways, field by field. `field: f` converts a field with `f`.
macro_rules! convert {
    ($old:ty, $new:ty, $fields:tt) => {
        convert!($old => $new, $fields);
        convert!($new => $old, $fields);
    };
    ($from:ty => $to:ty, { $($field:ident $(: $with:ident)?),* }) => {
        impl From<$from> for $to {
            fn from(from: $from) -> Self {
                let mut to = Self::default();
                $(to.$field = $($with)?(from.$field);)*
                to
            }
        }
    };
}

/// Converts an `extended` type, which has these fields besides `base`, both ways.
macro_rules! convert_extended {
    ($name:ident { $($field:ident),* }) => {
        impl From<extended::$name> for v1::$name {
            fn from(from: extended::$name) -> Self {
                Self { $($field: from.$field,)* ..from.base.into() }
            }
        }

        impl From<v1::$name> for extended::$name {
            fn from(mut from: v1::$name) -> Self {
                Self { $($field: take(&mut from.$field),)* base: from.into() }
            }
        }
    };
}

fn one<T>(from: impl Into<T>) -> T {
    from.into()
}

fn option<T>(from: Option<impl Into<T>>) -> Option<T> {
    from.map(one)
}

fn list<T>(from: Vec<impl Into<T>>) -> Vec<T> {
    from.into_iter().map(one).collect()
}

fn map<T>(from: BTreeMap<String, impl Into<T>>) -> BTreeMap<String, T> {
    from.into_iter()
        .map(|(key, value)| (key, value.into()))
        .collect()
}

convert!(crate::PackageSpec, v1::PackageSpec, {
    variant, version, repository, ignore_dependencies, components: map, upgrade, revision_history_limit, crd_policy
});
convert!(crate::ComponentOverride, v1::ComponentOverride, { enabled, values, release_name, namespace });
convert!(crate::PackageStatus, v1::PackageStatus, {
    observed_generation, conditions, dependencies, version, variant, current_revision, history, retry
});
convert!(crate::RepositorySpec, v1::RepositorySpec, { url, priority, interval, public_keys, trust, allow_unsigned });
convert!(crate::RepositoryStatus, v1::RepositoryStatus, {
    observed_generation, conditions, packages, index_digest, last_fetched, index_generated, root_version, root_digest
});
convert!(crate::PackageSetStatus, v1::PackageSetStatus, {
    observed_generation, conditions, clusters, ready_clusters, updated_clusters, change
});
convert!(crate::PackageSetSpec, v1::PackageSetSpec, { cluster_selector, repositories: list, packages: list, rollout: option });
convert!(crate::Rollout, v1::Rollout, { max_in_progress, canary, pause_on_failure });
convert!(crate::SetRepository, v1::SetRepository, { name, spec: one });
convert!(crate::SetPackage, v1::SetPackage, { name, spec: option });
convert!(extended::PackageSetSpec, v1::PackageSetSpec, { cluster_selector, repositories: list, packages: list, rollout: option });
convert!(extended::SetRepository, v1::SetRepository, { name, spec: one });
convert!(extended::SetPackage, v1::SetPackage, { name, spec: option });
convert_extended! { RepositorySpec { plain_http_registries } }
convert_extended! { RepositoryStatus { root, trust_digest, index_expires, root_expires } }
convert_extended! { PackageSetStatus { pending_cleanup, in_progress } }

impl From<extended::PackageSpec> for v1::PackageSpec {
    fn from(extended::PackageSpec { base, settings }: extended::PackageSpec) -> Self {
        let mut spec = Self {
            suspend: settings.suspend,
            drift_policy: settings.drift_policy,
            ..base.into()
        };
        for (name, inputs) in settings.components {
            let component = spec.components.entry(name).or_default();
            component.values_from = inputs.values_from;
            component.patches = inputs.patches;
        }
        spec
    }
}

impl From<v1::PackageSpec> for extended::PackageSpec {
    fn from(from: v1::PackageSpec) -> Self {
        let mut spec = Self::from(crate::PackageSpec::from(from.clone()));
        spec.settings.suspend = from.suspend;
        spec.settings.drift_policy = from.drift_policy;
        for (name, own) in from.components {
            let inputs = ComponentSettings {
                values_from: own.values_from,
                patches: own.patches,
            };
            if inputs != ComponentSettings::default() {
                spec.settings.components.insert(name, inputs);
            }
        }
        spec
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn a_conversion_equals_reading_the_same_json() {
        let web = json!({
            "enabled": false, "values": {"a": 1}, "releaseName": "r", "namespace": "n",
            "valuesFrom": [{"kind": "Secret", "name": "s"}], "patches": [{"target": {"kind": "Pod"}, "patch": "{}"}]
        });
        let package = json!({
            "variant": "ha", "version": "1", "repository": "r", "ignoreDependencies": ["x"], "components": {"web": web},
            "upgrade": {}, "revisionHistoryLimit": 2, "crdPolicy": "Delete", "suspend": true, "driftPolicy": "Warn"
        });
        let repository =
            json!({"url": "u", "priority": 1, "allowUnsigned": true, "plainHTTPRegistries": ["h"]});
        let set = json!({
            "spec": {"packages": [{"name": "a", "spec": package}], "repositories": [{"name": "r", "spec": repository}]},
            "status": {"change": "c", "pendingCleanup": ["a"], "inProgress": ["b"]}
        });
        let new: v1::PackageSet = from_value(set.clone()).unwrap();
        let old: extended::PackageSet = from_value(set.clone()).unwrap();
        assert_eq!(new, old.clone().into());
        assert_eq!(old, new.clone().into());
        assert_eq!(crate::PackageSet::from(new), from_value(set).unwrap());
    }
}
