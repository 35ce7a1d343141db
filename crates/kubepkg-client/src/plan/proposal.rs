//! A plan together with the full desired state of its packages.

use std::collections::BTreeMap;

use kube::ResourceExt as _;
use kubepkg_api::shape::Shape;
use kubepkg_api::v1::{Package, PackageSpec};
use kubepkg_api::{Component, PackageSourceSpec};
use kubepkg_repo::Release;
use serde_json::{Map, Value};

use super::step::{Action, Plan, Step, Write};

/// The result of planning.
#[derive(Clone, Debug)]
pub struct Proposal {
    pub(crate) plan: Plan,
    pub(crate) packages: Vec<Resolved>,
}

impl Proposal {
    /// The steps to show to a user.
    pub fn plan(&self) -> &Plan {
        &self.plan
    }

    /// The packages of the plan, each after those it requires.
    pub fn packages(&self) -> &[Resolved] {
        &self.packages
    }

    /// The packages that keep their version and get a new revision, for other values or another variant, or as a retry.
    pub fn reconfigured(&self) -> Vec<&str> {
        let is_reconfigured = |step: &&Step| {
            let mut packages = self.packages.iter();
            matches!(
                step.write,
                Some(Write::Update {
                    variant: Some(_),
                    ..
                })
            ) || packages
                .any(|one| one.name == step.package && (one.sets_values || one.changes_indirectly))
        };
        let kept = self
            .plan
            .steps
            .iter()
            .filter(|step| step.action == Action::Keep);
        kept.filter(is_reconfigured)
            .map(|step| step.package.as_str())
            .collect()
    }

    /// Whether it changes the values of any Package.
    pub fn sets_values(&self) -> bool {
        self.packages.iter().any(|package| package.sets_values)
    }
}

/// One package as the operator will install it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Resolved {
    /// The package.
    pub name: String,
    /// Its repository; `None` for a hand-written PackageSource.
    pub repository: Option<String>,
    /// Its entry in that repository's index, if the index lists this version.
    pub release: Option<Release>,
    /// The spec of its PackageSource.
    pub source: PackageSourceSpec,
    /// The spec of its Package.
    pub package: PackageSpec,
    /// The part of that spec which the released type holds.
    #[deprecated(note = "use `package`")]
    #[allow(deprecated, reason = "released field")]
    pub spec: kubepkg_api::PackageSpec,
    /// The variant it runs.
    pub variant: String,
    /// The values that its requirers pass, by component.
    pub passed_values: BTreeMap<String, Map<String, Value>>,
    /// The packages of the plan that must be ready first, including providers and optional requirements.
    pub requires: Vec<String>,
    /// Annotations to set or remove.
    pub(crate) annotations: BTreeMap<&'static str, Option<String>>,
    pub(crate) shapes_others: bool,
    pub(crate) shape: Shape,
    pub(crate) sets_values: bool,
    /// It gets a new revision even if its Package's generation stays.
    pub(crate) changes_indirectly: bool,
    /// The digest of its source.
    pub(crate) digest: String,
}

impl Resolved {
    /// Gives a Package the planned spec and annotations.
    pub(crate) fn write_to(&self, package: &mut Package) {
        package.spec.clone_from(&self.package);
        for (key, value) in &self.annotations {
            match value {
                Some(value) => package
                    .annotations_mut()
                    .insert((*key).to_owned(), value.clone()),
                None => package.annotations_mut().remove(*key),
            };
        }
    }

    #[allow(deprecated, reason = "keeps the released field in step")]
    pub(crate) fn set_package(&mut self, spec: PackageSpec) {
        self.spec = spec.clone().into();
        self.package = spec;
    }

    /// The enabled components of its variant, including hooks.
    pub fn components(&self) -> impl Iterator<Item = &Component> {
        enabled_components(&self.source, &self.variant, &self.package)
    }
}

pub(super) fn enabled_components<'a>(
    source: &'a PackageSourceSpec,
    variant: &str,
    spec: &'a PackageSpec,
) -> impl Iterator<Item = &'a Component> + use<'a> {
    let components = source
        .variant(variant)
        .into_iter()
        .flat_map(|variant| &variant.components);
    components.filter(|component| spec.is_enabled(&component.name))
}
