//! `bundle.yaml`: the table of contents. It is unsigned, so verification derives it again from the signed specs.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use kubepkg_api::{ChartRef, Digest, PackageName};
use serde::{Deserialize, Serialize};

use super::archive::CONTENTS;
use super::error::{BundleError, invalid};
use super::graph::{Platform, parse_reference};
use super::member::Member;
use crate::index::whole_seconds;

const KIND: &str = "Bundle";

/// What a bundle says it contains.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Contents {
    api_version: String,
    kind: String,
    /// When the bundle was created.
    pub created: Timestamp,
    pub(super) repositories: Vec<RepositoryEntry>,
    /// The packages, by name.
    pub packages: Vec<PackageEntry>,
    /// The charts.
    pub charts: Vec<ChartRef>,
    trees: BTreeSet<TreeEntry>,
    /// The images.
    pub images: Vec<ImageEntry>,
    /// The platforms of multi-platform images that are included; empty for all.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub platforms: Vec<Platform>,
    /// The blobs that an earlier bundle carried, each with an image of that bundle that has it.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub omitted: BTreeMap<Digest, String>,
    /// The one of `images` that is the operator's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) operator_image: Option<String>,
    /// Warnings that only creating the bundle can find.
    #[serde(skip)]
    pub(super) notes: Vec<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RepositoryEntry {
    /// It becomes a directory name, so it is held to the rules for package names.
    pub(super) name: PackageName,
    pub(super) url: String,
    #[serde(default)]
    pub(super) priority: i32,
    pub(super) files: Vec<String>,
}

/// A package in a bundle.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct PackageEntry {
    /// The package name.
    pub name: String,
    /// The version.
    pub version: String,
    /// The build number.
    #[serde(default)]
    pub build: i32,
    /// The repository that signed it.
    pub repository: String,
    /// The spec digest.
    pub digest: Digest,
    /// The only variant included, if not all are.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub variant: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct TreeEntry {
    #[serde(rename = "ref")]
    reference: String,
}

/// An image in a bundle.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct ImageEntry {
    /// The reference, with its digest.
    #[serde(rename = "ref")]
    pub reference: String,
    /// Whether a signed package lists it.
    pub pinned: bool,
    /// The packages that run it.
    pub packages: Vec<String>,
}

impl Contents {
    pub(super) fn parse(bytes: &[u8]) -> Result<Self, BundleError> {
        let limits = kubepkg_yaml::Limits {
            output: 32 << 20,
            value_depth: 16,
            ..kubepkg_yaml::Limits::DEFAULT
        };
        let value = kubepkg_yaml::load_strict_with(bytes, &limits)
            .map_err(|error| invalid(CONTENTS, error))?;
        if value["kind"] != KIND {
            return Err(invalid(CONTENTS, "kind must be Bundle"));
        }
        let contents: Self =
            serde_path_to_error::deserialize(value).map_err(|error| invalid(CONTENTS, error))?;
        if contents.packages.is_empty() {
            return Err(invalid(CONTENTS, "lists no packages"));
        }
        Ok(contents)
    }

    /// Lists the packages and what they need, each thing once.
    pub(super) fn of(
        members: &[Member],
        operator_image: Option<&String>,
        created: Timestamp,
    ) -> Result<Self, BundleError> {
        let mut contents = Self {
            api_version: "kubepkg.dev/v1".to_owned(),
            kind: KIND.to_owned(),
            created: whole_seconds(created),
            ..Self::default()
        };
        let (mut charts, mut images) = (BTreeMap::new(), BTreeMap::<_, ImageEntry>::new());
        for member in members {
            if !member.spec.variants.is_empty() && member.variants().next().is_none() {
                return Err(invalid(
                    &member.name,
                    format!(
                        "has no variant {:?}",
                        member.variant.as_deref().unwrap_or_default()
                    ),
                ));
            }
            contents.packages.push(PackageEntry {
                name: member.name.clone(),
                version: member.spec.version.clone(),
                build: member.spec.build,
                repository: member.repository.clone(),
                digest: member.digest()?,
                variant: member.variant.clone(),
            });
            charts.extend(
                member
                    .charts()
                    .map(|chart| ((chart.to_string(), &chart.digest), chart.clone())),
            );
            contents.trees.extend(member.tree().map(|url| TreeEntry {
                reference: url.to_owned(),
            }));
            for reference in member.images().collect::<BTreeSet<_>>() {
                let image = images.entry(reference).or_default();
                image.reference.clone_from(reference);
                image.pinned |= member.spec.images.contains(reference);
                image.packages.push(member.name.clone());
            }
        }
        if let Some(reference) = operator_image {
            images
                .entry(reference)
                .or_default()
                .reference
                .clone_from(reference);
            contents.operator_image = Some(reference.clone());
        }
        contents.charts = charts.into_values().collect();
        contents.images = images.into_values().collect();
        Ok(contents)
    }

    /// The operator's image, if the bundle has it.
    pub fn operator_image(&self) -> Option<&str> {
        self.operator_image.as_deref()
    }

    /// Messages for the user: tags that are pinned at several digests and, after creating, missing platforms.
    pub fn warnings(&self) -> Vec<String> {
        let mut tags = BTreeMap::<_, BTreeSet<_>>::new();
        let images = self
            .images
            .iter()
            .filter_map(|image| parse_reference(&image.reference).ok());
        for image in images.filter(|image| !image.tag.is_empty()) {
            tags.entry(image.to_string())
                .or_default()
                .insert(image.digest);
        }
        let shared = tags.iter().filter(|(_, digests)| digests.len() > 1).map(|(tag, digests)| {
            format!("image {tag} is pinned at {} different digests, but a node that pulls the tag gets only one; run the operator with --pin-images", digests.len())
        });
        self.notes.iter().cloned().chain(shared).collect()
    }

    /// The locations of the package trees.
    pub fn trees(&self) -> impl ExactSizeIterator<Item = &str> {
        self.trees.iter().map(|tree| tree.reference.as_str())
    }

    /// The references of all trees and images.
    pub(super) fn references(&self) -> Vec<&str> {
        self.trees()
            .chain(self.images.iter().map(|image| image.reference.as_str()))
            .collect()
    }

    /// One line per chart, tree and image, for comparing two tables.
    pub(super) fn artifacts(&self) -> BTreeSet<String> {
        let charts = self
            .charts
            .iter()
            .map(|chart| format!("chart {chart} ({})", chart.digest));
        let trees = self.trees().map(|tree| format!("package tree {tree}"));
        let images = self
            .images
            .iter()
            .map(|image| format!("image {}", image.reference));
        charts.chain(trees).chain(images).collect()
    }
}
