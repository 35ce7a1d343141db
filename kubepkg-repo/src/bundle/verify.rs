//! Verifies a bundle from the keys down: repositories, packages, artifacts, and every byte of every blob.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde_json::{Value, json};

use super::archive;
use super::chart;
use super::contents::{Contents, PackageEntry};
use super::error::{BundleError, invalid};
use super::graph::{self, Graph, Store};
use super::member::Member;
use super::open::Bundle;
use super::sbom::sbom;
use super::transfer::{Progress, in_parallel};
use super::trust::ImportPolicy;
use crate::accepted::Accepted;
use crate::catalog::Catalog;
use crate::index::Release;

const MAX_DERIVED: u64 = 64 << 20;

/// A bundle that holds exactly what trusted repositories signed.
#[derive(Debug)]
pub struct Verified {
    pub(super) bundle: Bundle,
    catalog: Catalog,
    pub(super) members: Vec<Member>,
    pub(super) graphs: Vec<Graph>,
    pub(super) policy: ImportPolicy,
    pub(super) checked_at: Timestamp,
}

impl Bundle {
    /// Checks the whole bundle without using the network or writing anything.
    ///
    /// # Errors
    /// A repository or package is not trusted, or anything is missing, extra or altered.
    pub async fn verify(
        mut self,
        policy: &ImportPolicy,
        now: Timestamp,
        progress: &Progress,
    ) -> Result<Verified, BundleError> {
        let names = self
            .contents
            .repositories
            .iter()
            .map(|entry| entry.name.as_str());
        policy.check_renames(&names.collect::<Vec<_>>())?;
        let mut repositories = BTreeMap::new();
        for entry in &self.contents.repositories {
            let name = entry.name.as_str();
            if repositories.contains_key(name)
                || !self
                    .contents
                    .packages
                    .iter()
                    .any(|package| package.repository == name)
            {
                return Err(BundleError::Extra(format!("repository {name}")));
            }
            repositories.insert(
                name,
                Box::pin(policy.accept(&self.archive, name, now)).await?,
            );
        }
        let catalog = Catalog::new(repositories.into_values(), policy.admission.clone());
        let members = self
            .contents
            .packages
            .iter()
            .map(|entry| self.member(entry, &catalog, policy));
        let members = members.collect::<Result<Vec<_>, _>>()?;

        let operator_image = self.contents.operator_image.as_ref();
        if let Some(image) = operator_image {
            check_operator_image(image, policy)?;
        }
        let expected = Contents::of(&members, operator_image, self.contents.created)?;
        compare(&self.contents.artifacts(), &expected.artifacts())?;
        (self.contents.charts, self.contents.images) = (expected.charts, expected.images);
        let graphs = Store::Bundle(&self.archive)
            .graphs(self.contents.references(), &self.contents.platforms)
            .await?;
        let verified = Verified {
            bundle: self,
            catalog,
            members,
            graphs,
            policy: policy.clone(),
            checked_at: now,
        };
        verified.check_entries()?;
        verified.check_content(progress).await?;
        Ok(verified)
    }

    /// Finds a listed package in its signed index and applies the admission policy.
    fn member(
        &self,
        entry: &PackageEntry,
        catalog: &Catalog,
        policy: &ImportPolicy,
    ) -> Result<Member, BundleError> {
        let subject = format!(
            "package {} {}",
            entry.name.escape_debug(),
            entry.version.escape_debug()
        );
        let unsigned = || {
            invalid(
                &subject,
                format!(
                    "not in the signed index of repository {:?} with digest {}",
                    entry.repository, entry.digest
                ),
            )
        };
        let offer = catalog
            .offer(&entry.name, Some(&entry.repository))
            .ok_or_else(unsigned)?;
        let listed = |release: &&Release| {
            *release.digest() == entry.digest
                && release.spec().version == entry.version
                && release.build() == entry.build
        };
        let release = offer
            .package()
            .releases()
            .iter()
            .find(listed)
            .ok_or_else(unsigned)?;
        let admit = |release: &Release| {
            offer
                .admit(release)
                .map_err(|refusal| BundleError::Refused(subject.clone(), refusal))
        };
        admit(release)?;

        let mut member = Member::new(&entry.name, offer.repository(), release.spec().clone());
        member.variant.clone_from(&entry.variant);
        let unpinned = self
            .contents
            .images
            .iter()
            .filter(|image| !image.pinned && image.packages.contains(&entry.name));
        member.unpinned_images = unpinned.map(|image| image.reference.clone()).collect();
        if let Some(image) = member.unpinned_images.first() {
            if !policy.allow_unpinned_images {
                return Err(BundleError::Unpinned(image.escape_debug().to_string()));
            }
            // The policy sees them as if the package listed them.
            let mut spec = member.spec.clone();
            spec.images = member.images().cloned().collect();
            admit(&Release::new(&spec).map_err(|problem| invalid(&subject, problem))?)?;
        }
        Ok(member)
    }
}

fn check_operator_image(image: &str, policy: &ImportPolicy) -> Result<(), BundleError> {
    let is_trusted = match &policy.operator_digest {
        Some(digest) => graph::parse_reference(image)?.digest == digest.as_str(),
        None => policy.allow_unpinned_images,
    };
    let shown = image.escape_debug().to_string();
    if !is_trusted {
        return Err(BundleError::OperatorImage(shown));
    }
    // The policy sees it as a package with only this image.
    let spec = serde_json::from_value(json!({ "version": "0.0.0", "images": [image] }))
        .map_err(|error| invalid(&shown, error))?;
    let release = Release::new(&spec).map_err(|problem| invalid(&shown, problem))?;
    let admitted = policy.admission.admit_release("", "operator", &release);
    admitted.map_err(|refusal| BundleError::Refused("the operator image".to_owned(), refusal))
}

fn compare(found: &BTreeSet<String>, expected: &BTreeSet<String>) -> Result<(), BundleError> {
    match (
        found.difference(expected).next(),
        expected.difference(found).next(),
    ) {
        (Some(extra), _) => Err(BundleError::Extra(extra.escape_debug().to_string())),
        (_, Some(missing)) => Err(BundleError::Missing(missing.clone())),
        (None, None) => Ok(()),
    }
}

impl Verified {
    /// The table of contents.
    pub fn contents(&self) -> &Contents {
        &self.bundle.contents
    }

    /// The bundle's repositories.
    pub fn repositories(&self) -> &[Accepted] {
        self.catalog.repositories()
    }

    fn included_blobs(&self) -> impl Iterator<Item = graph::Blob<'_>> {
        graph::blobs(&self.graphs)
            .into_iter()
            .filter(|blob| !self.contents().omitted.contains_key(blob.digest))
    }

    fn check_entries(&self) -> Result<(), BundleError> {
        let mut expected = BTreeSet::from([archive::CONTENTS.to_owned()]);
        for repository in self.repositories() {
            expected.extend(
                repository
                    .published_files()
                    .keys()
                    .map(|file| archive::repository_entry(repository.name(), file)),
            );
        }
        for chart in &self.contents().charts {
            expected.insert(archive::chart_entry(&chart::pinned_digest(chart)?));
        }
        let manifests = self.graphs.iter().flat_map(Graph::all_manifests);
        expected.extend(manifests.map(|manifest| archive::blob_entry(manifest.digest())));
        expected.extend(
            self.included_blobs()
                .map(|blob| archive::blob_entry(blob.digest)),
        );
        let derived = [archive::SBOM, archive::OCI_MARKER, archive::OCI_INDEX];
        let found = self
            .bundle
            .archive
            .names()
            .filter(|name| !derived.contains(&name.as_str()));
        compare(&found.cloned().collect(), &expected)
    }

    /// Also checks the SBOM and the image layout, which an import never reads but scanners do.
    ///
    /// # Errors
    /// One of them is missing, or does not follow from the signed packages.
    pub fn check_derived_files(&self) -> Result<(), BundleError> {
        let materials: Value =
            serde_json::from_str(&sbom(None, &self.members, None)?).unwrap_or_default();
        for (name, expected) in graph::layout(&self.graphs)
            .into_iter()
            .chain([(archive::SBOM, materials)])
        {
            let mut found: Value =
                serde_json::from_slice(&self.bundle.archive.read(name, MAX_DERIVED)?)
                    .unwrap_or_default();
            // Another version of kubepkg may have written it.
            let tool = "/metadata/tools/components/0/version";
            if let (Some(theirs), Some(ours)) = (found.pointer_mut(tool), expected.pointer(tool)) {
                theirs.clone_from(ours);
            }
            if found != expected {
                return Err(invalid(
                    name,
                    "was altered: it does not describe the bundle's packages",
                ));
            }
        }
        Ok(())
    }

    async fn check_content(&self, progress: &Progress) -> Result<(), BundleError> {
        for chart in &self.contents().charts {
            chart::artifact(&self.bundle.archive, chart)?;
        }
        let mut checks = Vec::new();
        for blob in self.included_blobs() {
            let name = archive::blob_entry(blob.digest);
            let section = self.bundle.archive.section(&name)?.clone();
            if section.size != blob.size {
                return Err(BundleError::Altered(name));
            }
            progress.add_work(blob.size);
            let (digest, progress) = (blob.digest.clone(), progress.clone());
            checks.push(async move {
                let matches = tokio::task::spawn_blocking(move || {
                    section.matches(&digest, |bytes| progress.advance(bytes))
                });
                matches
                    .await??
                    .then_some(())
                    .ok_or(BundleError::Altered(name))
            });
        }
        in_parallel(checks).await
    }
}
