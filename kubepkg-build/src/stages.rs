//! Splitting a chart whose sources are ordered into charts and components that depend on each other.
//!
//! The last stage keeps the recipe's names, so whatever depends on the component waits for all stages.

use kubepkg_api::PackageSourceSpec;
use kubepkg_source::tree::Tree;

use crate::error::Cause;
use crate::recipe::format;
use crate::sources::Sources;

/// Helm's limit.
const MAX_RELEASE_NAME: usize = 53;

/// The sources of one built chart.
#[derive(Default)]
pub(crate) struct Stage<'a> {
    /// Appended to the names of the chart, component and release. Empty for the last stage.
    pub suffix: String,
    pub inputs: Vec<(&'a str, &'a Tree)>,
}

/// The stages of a chart, in order. A source without an order is in the first.
pub(crate) fn of<'a>(
    chart: &'a format::Chart,
    sources: &'a Sources<'_>,
) -> Result<Vec<Stage<'a>>, Cause> {
    let mut stages = vec![Stage::default()];
    for name in &chart.from {
        let Some(source) = sources.get(name.as_str()) else {
            continue;
        };
        if stages.len() > 1 && !source.stages.is_empty() {
            return Err(format!(
                "only one source of a chart can have ordered groups; give {name} its own chart"
            )
            .into());
        }
        for (index, (suffix, files)) in source.stages.iter().enumerate() {
            stages[index].suffix = format!("-{suffix}");
            stages[index].inputs.push((name, files));
            stages.push(Stage::default());
        }
        stages[source.stages.len()]
            .inputs
            .push((name, &source.files));
    }
    Ok(stages)
}

/// Puts a component for the stage `suffix` before each component of `chart`.
pub(crate) fn add_components(
    package: &mut PackageSourceSpec,
    chart: &str,
    suffix: &str,
) -> Result<(), Cause> {
    for variant in &mut package.variants {
        let authored = std::mem::take(&mut variant.components);
        for mut component in authored.iter().cloned() {
            if component.path == chart {
                let mut stage = component.clone();
                stage.name.push_str(suffix);
                stage.path.push_str(suffix);
                if authored.iter().any(|other| other.name == stage.name) {
                    return Err(format!(
                        "an ordered group needs the component name {}; rename that component",
                        stage.name
                    )
                    .into());
                }
                if let (Some(earlier), Some(later)) = (&mut stage.install, &mut component.install) {
                    let release = if earlier.release_name.is_empty() {
                        &stage.name
                    } else {
                        earlier.release_name.push_str(suffix);
                        &earlier.release_name
                    };
                    if release.len() > MAX_RELEASE_NAME {
                        return Err(format!(
                            "release name {release} is too long; set a shorter install.releaseName"
                        )
                        .into());
                    }
                    // The conditions may name objects of a later stage.
                    earlier.ready_when.clear();
                    later.depends_on = vec![stage.name.clone()];
                }
                variant.components.push(stage);
            }
            variant.components.push(component);
        }
    }
    Ok(())
}
