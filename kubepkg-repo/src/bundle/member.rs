//! One package of a bundle or an SBOM, and the artifacts it needs.

use kubepkg_api::{ChartRef, Component, Digest, PackageSourceSpec, Variant, spec_digest};

use super::error::{BundleError, invalid};

/// A version of a package, for a bundle or an SBOM.
#[derive(Clone, Debug)]
pub struct Member {
    pub(super) name: String,
    pub(super) repository: String,
    pub(super) spec: PackageSourceSpec,
    pub(super) variant: Option<String>,
    pub(super) unpinned_images: Vec<String>,
}

impl Member {
    /// A package with all its variants. `repository` is empty for a hand-written source.
    pub fn new(name: &str, repository: &str, spec: PackageSourceSpec) -> Self {
        Self {
            name: name.to_owned(),
            repository: repository.to_owned(),
            spec,
            variant: None,
            unpinned_images: Vec::new(),
        }
    }

    /// Keeps only one variant's charts.
    #[must_use]
    pub fn with_variant(mut self, variant: &str) -> Self {
        self.variant = Some(variant.to_owned());
        self
    }

    /// Adds images that the package runs but does not list, as `REGISTRY/PATH[:TAG][@DIGEST]`.
    #[must_use]
    pub fn with_unpinned_images(mut self, images: impl IntoIterator<Item = String>) -> Self {
        self.unpinned_images.extend(images);
        self
    }

    /// The package name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The images that the package pins.
    pub fn pinned_images(&self) -> &[String] {
        &self.spec.images
    }

    /// The variants that are included.
    pub fn variants(&self) -> impl Iterator<Item = &Variant> {
        self.spec.variants.iter().filter(|variant| {
            self.variant
                .as_ref()
                .is_none_or(|only| *only == variant.name)
        })
    }

    pub(super) fn digest(&self) -> Result<Digest, BundleError> {
        spec_digest(&self.spec).map_err(|error| invalid(&self.name, error))
    }

    fn components(&self) -> impl Iterator<Item = &Component> {
        self.variants().flat_map(|variant| &variant.components)
    }

    pub(super) fn charts(&self) -> impl Iterator<Item = &ChartRef> {
        self.components()
            .filter_map(|component| component.chart.as_ref())
    }

    pub(super) fn tree(&self) -> Option<&str> {
        let used = self
            .components()
            .any(|component| !component.path.is_empty());
        self.spec
            .source_ref
            .as_ref()
            .filter(|_| used)
            .map(|tree| tree.url.as_str())
    }

    pub(super) fn images(&self) -> impl Iterator<Item = &String> {
        self.spec.images.iter().chain(&self.unpinned_images)
    }
}
