//! Rules that relate the fields of a recipe to each other. All violations are reported together.

use std::fmt::Display;

use kubepkg_api::{Component, PackageSourceSpec, Variant, Version};
use kubepkg_source::{OciReference, tree};

use super::document::Document;
use super::format::{Chart, ImageRule, Source, Spec};
use super::schema::unknown;
use crate::error::BuildError;
use crate::pointer::child;

pub(super) fn check(document: &Document, spec: &Spec) -> Result<(), BuildError> {
    let mut rules = Rules {
        spec,
        broken: Vec::new(),
    };
    let exact = Version::parse_published(&spec.version).is_ok();
    rules.require(
        exact,
        "/spec/version",
        "must be an exact semantic version such as 1.2.3",
    );
    rules.require(
        matches!(spec.format, None | Some(1 | 2)),
        "/spec/format",
        "must be 1 or 2; a later format needs a newer kubepkg",
    );
    rules.require(spec.build >= 0, "/spec/build", "must not be negative");
    for (name, source) in &spec.sources {
        rules.source(&child("/spec/sources", name), source);
    }
    for (name, chart) in &spec.charts {
        rules.chart(name, chart);
    }
    rules.package();
    rules.verify();
    let broken = rules.broken.into_iter();
    BuildError::from_diagnostics(
        broken
            .map(|(pointer, message)| document.at(&pointer).diagnostic(message))
            .collect(),
    )
}

struct Rules<'a> {
    spec: &'a Spec,
    /// JSON pointers and messages.
    broken: Vec<(String, String)>,
}

impl Rules<'_> {
    fn report(&mut self, at: &str, message: impl Display) {
        self.broken.push((at.to_owned(), message.to_string()));
    }

    fn require(&mut self, holds: bool, at: &str, message: &str) {
        if !holds {
            self.report(at, message);
        }
    }

    fn relative_path(&mut self, at: &str, field: &str, path: &str) {
        if let Err(error) = tree::normalize(path) {
            self.report(&child(at, field), error);
        }
    }

    fn plugin_name(&mut self, at: &str, name: &str) {
        let valid = !name.is_empty()
            && name
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
        self.require(
            valid,
            &child(at, "plugin"),
            "a plugin name consists of letters, digits, '-', '_' and '.'",
        );
    }

    fn source(&mut self, at: &str, source: &Source) {
        match source {
            Source::Url { path, .. } => self.relative_path(at, "path", path),
            Source::Dir(dir) => self.relative_path(at, "dir", dir),
            Source::Plugin(used) => self.plugin_name(at, &used.plugin),
            Source::Chart(_) => {}
        }
    }

    fn chart(&mut self, name: &str, chart: &Chart) {
        const SELECTOR: &str = "set at least one of apiVersion, kind, namespace and name";
        let at = &child("/spec/charts", name);
        let valid = !name.contains(['/', ':', '@'])
            && OciReference::parse(&format!("registry/{name}")).is_ok();
        self.require(
            valid,
            at,
            "a chart name consists of lowercase letters and digits, separated by '-', '_' or '.'",
        );
        self.require(
            !chart.from.is_empty(),
            &child(at, "from"),
            "name at least one source",
        );
        for (index, source) in chart.from.iter().enumerate() {
            if !self.spec.sources.contains_key(source) {
                self.report(
                    &format!("{at}/from/{index}"),
                    unknown("source", source, self.spec.sources.keys()),
                );
            }
        }
        let distinct: std::collections::BTreeSet<_> = chart.from.iter().collect();
        self.require(
            distinct.len() == chart.from.len(),
            &child(at, "from"),
            "a source is listed twice",
        );
        if let Some(overlay) = &chart.overlay {
            self.relative_path(at, "overlay", overlay);
        }
        for (index, selector) in chart.exclude.iter().enumerate() {
            self.require(
                !selector.is_empty(),
                &format!("{at}/exclude/{index}"),
                SELECTOR,
            );
        }
        for (index, patch) in chart.patches.iter().enumerate() {
            let at = &format!("{at}/patches/{index}");
            self.require(!patch.selector.is_empty(), at, SELECTOR);
            self.require(
                !patch.merge.is_empty(),
                &child(at, "merge"),
                "must not be empty",
            );
        }
        for (index, step) in chart.steps.iter().enumerate() {
            self.plugin_name(&format!("{at}/steps/{index}"), &step.plugin);
        }
    }

    fn package(&mut self) {
        let package = &self.spec.package;
        self.require(
            package.version.is_empty(),
            "/spec/package/version",
            "set spec.version instead",
        );
        self.require(
            package.build == 0,
            "/spec/package/build",
            "set spec.build instead",
        );
        self.require(
            package.source_ref.is_none(),
            "/spec/package/sourceRef",
            "not allowed in a recipe; use spec.sources",
        );
        self.require(
            !package.variants.is_empty(),
            "/spec/package/variants",
            "define at least one variant",
        );
        for (index, variant) in package.variants.iter().enumerate() {
            self.variant(&format!("/spec/package/variants/{index}"), variant);
        }
        // Images may be unpinned until the build, so that they can be listed first and pinned afterwards.
        let without_images = PackageSourceSpec {
            images: Vec::new(),
            ..package.clone()
        };
        if self.broken.is_empty()
            && let Err(error) = without_images.validate()
        {
            let field = error.field.replace(['.', '['], "/").replace(']', "");
            self.report(&format!("/spec/package/{field}"), error.message);
        }
    }

    fn variant(&mut self, at: &str, variant: &Variant) {
        self.require(
            variant.libraries.is_empty(),
            &child(at, "libraries"),
            TREE_ONLY,
        );
        for (index, component) in variant.components.iter().enumerate() {
            self.component(&format!("{at}/components/{index}"), component, variant);
        }
    }

    fn component(&mut self, at: &str, component: &Component, variant: &Variant) {
        if component.chart.is_some() {
            self.report(
                &child(at, "chart"),
                "not allowed in a recipe; build the chart in spec.charts and name it in path",
            );
        } else if !self.spec.charts.contains_key(&component.path) {
            self.report(
                &child(at, "path"),
                unknown("chart", &component.path, self.spec.charts.keys()),
            );
        }
        self.require(
            component.libraries.is_empty(),
            &child(at, "libraries"),
            TREE_ONLY,
        );
        self.require(
            component.values_files.is_empty(),
            &child(at, "valuesFiles"),
            TREE_ONLY,
        );
        let others = || {
            variant
                .components
                .iter()
                .map(|other| &other.name)
                .filter(|name| **name != component.name)
        };
        for name in component
            .install
            .iter()
            .flat_map(|install| &install.depends_on)
        {
            if !others().any(|other| other == name) {
                self.report(
                    &format!("{at}/install/dependsOn"),
                    unknown("component", name, others()),
                );
            }
        }
    }

    fn verify(&mut self) {
        let spec = self.spec;
        for (index, rule) in spec.verify.images.iter().enumerate() {
            self.image_rule(&format!("/spec/verify/images/{index}"), rule);
        }
        for (index, rule) in spec.verify.charts.iter().enumerate() {
            let at = &format!("/spec/verify/charts/{index}");
            let charts = rule
                .sources
                .iter()
                .all(|name| matches!(spec.sources.get(name), Some(Source::Chart(_))));
            self.require(
                charts && !rule.sources.is_empty(),
                &child(at, "sources"),
                "must name one or more chart sources",
            );
            self.relative_path(at, "keyring", &rule.keyring);
        }
    }

    fn image_rule(&mut self, at: &str, rule: &ImageRule) {
        self.require(
            !rule.repositories.is_empty(),
            &child(at, "repositories"),
            "name at least one repository",
        );
        match (&rule.key, &rule.identity, &rule.issuer) {
            (Some(key), None, None) => self.relative_path(at, "key", key),
            (None, Some(_), Some(_)) => self.require(
                !rule.ignore_transparency_log,
                at,
                "ignoreTransparencyLog requires key",
            ),
            _ => self.report(at, "set either key, or identity and issuer"),
        }
        let known = matches!(
            rule.signature_digest.as_deref(),
            None | Some("sha256" | "sha384" | "sha512")
        );
        self.require(
            known,
            &child(at, "signatureDigest"),
            "must be sha256, sha384 or sha512",
        );
    }
}

const TREE_ONLY: &str =
    "applies only to package trees; in a recipe, use the chart's values or overlay";
