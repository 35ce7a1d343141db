//! Writing resolved packages for Flux, Argo CD or helmfile, which then install them without the operator.

mod error;
mod format;
mod order;

use std::collections::{BTreeMap, BTreeSet};

use futures::{StreamExt, TryStreamExt};
use kubepkg_api::{Requirement, Variant};
pub use kubepkg_backend::gitops::{ArgoOptions, FluxOptions};
use kubepkg_repo::Catalog;
use kubepkg_source::Charts;

pub use self::error::RenderError;
pub use self::format::Format;
use self::order::Unit;
use crate::inventory::Inventory;
use crate::plan::{Planner, Request, Resolved};

/// How many manifests are fetched at once.
const CONCURRENCY: usize = 8;

/// The releases of some packages and their requirements, in installation order.
pub struct Rendering {
    units: Vec<Unit>,
    warnings: Vec<String>,
}

impl Rendering {
    /// Resolves packages as for an empty cluster that serves the APIs which no package provides.
    ///
    /// # Errors
    /// The requests cannot be satisfied, or a component cannot be installed without the operator.
    pub fn new(
        catalog: &Catalog,
        requests: &[Request],
        variant: Option<&str>,
    ) -> Result<Self, RenderError> {
        let view = Inventory::of(BTreeMap::new(), BTreeMap::new(), unprovided_apis(catalog));
        let proposal = Planner::of(&view)
            .catalog(catalog)
            .variant(variant)
            .plan(requests)?;
        let packages = proposal.packages();
        Ok(Self {
            units: order::units(packages)?,
            warnings: packages
                .iter()
                .flat_map(|package| package_warnings(package, &view))
                .collect(),
        })
    }

    /// Makes the tool reach registries without TLS.
    pub fn use_plain_http(&mut self) {
        for unit in &mut self.units {
            unit.release.plain_http = true;
        }
    }

    /// Asks the registries for the manifest digests, by which the tool can enforce the index's pins.
    ///
    /// # Errors
    /// A registry is unreachable, or a tag no longer holds the pinned chart.
    pub async fn pin(&mut self, charts: &Charts) -> Result<(), RenderError> {
        let pins: Vec<_> = self
            .units
            .iter_mut()
            .map(|unit| unit.release.pin(charts))
            .collect();
        Ok(futures::stream::iter(pins)
            .buffered(CONCURRENCY)
            .try_collect()
            .await?)
    }

    /// What the packages ask for and the format cannot express.
    pub fn warnings(&self, format: &Format) -> Vec<String> {
        [self.warnings.clone(), format.warnings(&self.units)].concat()
    }

    /// The YAML for the tool. The same packages always give the same text.
    ///
    /// # Errors
    /// The tool would evaluate a package's text as an expression.
    pub fn to_yaml(&self, format: &Format) -> Result<String, RenderError> {
        let documents: Result<Vec<_>, _> = format
            .documents(&self.units)?
            .iter()
            .map(kubepkg_yaml::to_yaml)
            .collect();
        Ok(documents?.join("---\n"))
    }
}

impl std::fmt::Debug for Rendering {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list()
            .entries(self.units.iter().map(|unit| &unit.name))
            .finish()
    }
}

/// The group versions that a package of the catalog requires and none provides.
fn unprovided_apis(catalog: &Catalog) -> BTreeSet<String> {
    let (mut required, mut provided) = (BTreeSet::new(), BTreeSet::new());
    for release in catalog
        .offers()
        .into_iter()
        .flat_map(kubepkg_repo::Offer::admitted)
    {
        let spec = release.spec();
        provided.extend(&spec.provides);
        required.extend(
            spec.variants
                .iter()
                .flat_map(mandatory)
                .map(|requirement| &requirement.capability),
        );
    }
    required
        .difference(&provided)
        .filter_map(|capability| capability.strip_prefix("api:"))
        .map(str::to_owned)
        .collect()
}

fn mandatory(variant: &Variant) -> impl Iterator<Item = &Requirement> {
    variant
        .requires
        .iter()
        .filter(|requirement| !requirement.optional)
}

fn package_warnings<'a>(
    package: &'a Resolved,
    view: &'a Inventory,
) -> impl Iterator<Item = String> + 'a {
    let name = &package.name;
    let assumed = package
        .source
        .variant(&package.variant)
        .into_iter()
        .flat_map(mandatory)
        .filter(|requirement| view.serves(&requirement.capability))
        .map(move |requirement| {
            format!(
                "{name}: no package provides {}; the cluster must serve it",
                requirement.capability
            )
        });
    let hooks = package.components().filter(|component| component.is_hook());
    assumed.chain(hooks.map(move |hook| {
        format!(
            "{name}/{}: the pre-upgrade hook is left out; run it yourself before an upgrade",
            hook.name
        )
    }))
}
