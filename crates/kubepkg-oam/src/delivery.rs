//! Translates delivery intents and order into the annotations of the tool that applies a build.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::json::Json;
use crate::object::is_volume;
use crate::output::{Build, FLUX_FORCE, FORCED_BY_INTENT, Unit};

const ANNOTATIONS: &str = "metadata.annotations";
const SYNC_OPTIONS: &str = "argocd.argoproj.io/sync-options";
const SYNC_WAVE: &str = "argocd.argoproj.io/sync-wave";
const SYNC_HOOK: &str = "argocd.argoproj.io/hook";

/// A tool that applies manifests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Delivery {
    /// A Flux Kustomization, which supports both intents.
    Flux,
    /// A Helm release, which supports prune protection.
    Helm,
    /// An Argo CD Application, which supports prune protection, and order through sync waves.
    Argo,
    /// A kubepkg package, which supports both intents but never replaces a volume.
    Package,
}

impl Delivery {
    fn keep(self) -> (&'static str, &'static str) {
        match self {
            Self::Flux => ("kustomize.toolkit.fluxcd.io/prune", "disabled"),
            Self::Helm | Self::Package => ("helm.sh/resource-policy", "keep"),
            Self::Argo => (SYNC_OPTIONS, "Prune=false,Delete=false"),
        }
    }

    /// The annotation, or the name of the tool that has none.
    fn force(self) -> Result<(&'static str, &'static str), &'static str> {
        match self {
            Self::Flux => Ok((FLUX_FORCE, "enabled")),
            Self::Package => Ok(("kubepkg.dev/force-replace", "true")),
            Self::Helm => Err("a Helm release, or a recipe without spec.format: 2"),
            // Its `Force=true,Replace=true` recreates an object at every sync.
            Self::Argo => Err("Argo CD"),
        }
    }
}

impl Build {
    /// Writes the delivery intents as the annotations that `delivery` reads, and warns about those it lacks.
    pub fn annotate_for(&mut self, delivery: Delivery) {
        let mut warnings = std::mem::take(&mut self.warnings);
        if matches!(delivery, Delivery::Argo | Delivery::Package) {
            warnings.retain(|warning| !warning.contains(FORCED_BY_INTENT));
        }
        for unit in self.units_mut() {
            let force = unit.intent.force_replace.then(|| delivery.force());
            for object in &mut unit.objects {
                if unit.intent.prune_protection {
                    annotate(object, delivery.keep());
                }
                if let Some(Ok(force)) = force
                    && (delivery == Delivery::Flux || !is_volume(object))
                {
                    annotate(object, force);
                }
            }
            if let Some(Err(tool)) = force
                && unit.is_component
            {
                warnings.push(format!(
                    "{}: force-replace has no effect in {tool}",
                    unit.producer()
                ));
            }
        }
        self.warnings = warnings;
        if delivery == Delivery::Argo {
            self.assign_waves();
        }
    }

    /// The ordered groups and hook groups that `delivery` does not wait between when it applies one stream.
    pub fn lost_order(&self, delivery: Option<Delivery>) -> Vec<&str> {
        let mut names = Vec::new();
        if self.groups.len() > 1 && delivery != Some(Delivery::Argo) {
            names.extend(self.groups.iter().map(|group| group.name.as_str()));
        }
        if matches!(delivery, None | Some(Delivery::Flux)) {
            let hooks = self.units().flat_map(|unit| &unit.hook_groups);
            names.extend(hooks.map(|(name, _)| name.as_str()));
        }
        names
    }

    /// Numbers the waves by group, then by hook phase, then by the wave that the author wrote.
    fn assign_waves(&mut self) {
        if self.groups.len() < 2 {
            return;
        }
        let mut ranks = Vec::new();
        for (level, group) in std::iter::once(&self.bundle)
            .chain(&self.groups)
            .enumerate()
        {
            for unit in &group.units {
                ranks.extend(unit.objects.iter().enumerate().map(|(index, object)| {
                    let wave = object.at(ANNOTATIONS)[SYNC_WAVE].text("").parse();
                    (level, phase(unit, index), wave.unwrap_or(0_i64))
                }));
            }
        }
        let waves = Vec::from_iter(ranks.iter().collect::<BTreeSet<_>>());
        for (object, rank) in self
            .units_mut()
            .flat_map(|unit| &mut unit.objects)
            .zip(&ranks)
        {
            let wave = waves.partition_point(|earlier| *earlier < rank);
            annotate(object, (SYNC_WAVE, &wave.to_string()));
            // Argo CD would run these hooks before or after all waves.
            let annotations = object.at(ANNOTATIONS);
            let hook = annotations["helm.sh/hook"].text("");
            if (hook.contains("-install") || hook.contains("-upgrade"))
                && annotations[SYNC_HOOK].is_null()
            {
                annotate(object, (SYNC_HOOK, "Sync"));
            }
        }
    }
}

/// The position of an object's hook group, counted from the chart's main group.
fn phase(unit: &Unit, index: usize) -> isize {
    let groups = || unit.hook_groups.iter();
    let own = groups().position(|(_, range)| range.contains(&index));
    let main = groups().position(|(name, _)| name.ends_with("-main"));
    own.unwrap_or(0).cast_signed() - main.unwrap_or(0).cast_signed()
}

fn annotate(object: &mut Value, (key, value): (&str, &str)) {
    let value = match object.at(ANNOTATIONS)[key].as_str() {
        Some(options) if key == SYNC_OPTIONS => format!("{options},{value}"),
        _ => value.to_owned(),
    };
    object.insert(ANNOTATIONS, key, value);
}
