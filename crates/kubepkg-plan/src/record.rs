//! What a revision records about where it came from, so that no rule has to read the offer for what runs.
//!
//! It is kept in annotations, which survive a backup. Revisions of earlier operators have only some of them, or none.

use std::collections::BTreeMap;
use std::sync::Arc;

use kubepkg_api::shape::PassedBy;
use kubepkg_api::v1::{PackageRevision, PackageSpec};
use kubepkg_api::{Component, PackageSourceSpec, Phase, UNVERSIONED, Variant, canonical, keys};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::hold::Hold;

/// The whole spec of the PackageSource.
const SOURCE: &str = "kubepkg.dev/source";
/// Only its relations, from an earlier operator or because the spec is too large.
const RELATIONS: &str = "kubepkg.dev/relations";
const PROVENANCE: &str = "kubepkg.dev/provenance";
const HOLD: &str = "kubepkg.dev/hold";

/// The longest of these annotations, in bytes. Kubernetes allows 256 KiB for all of them.
const MAX_ANNOTATION: usize = 100 << 10;

/// The fields of a Package that say which source it accepts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Terms {
    /// `spec.version`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub version: String,
    /// `spec.repository`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub repository: String,
    /// `spec.digest`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub digest: String,
}

impl Terms {
    /// The terms of a Package.
    pub fn of(spec: &PackageSpec) -> Self {
        Self {
            version: spec.version.clone(),
            repository: spec.repository.clone(),
            digest: spec.digest.clone(),
        }
    }

    /// Gives a Package these terms.
    pub fn write_to(&self, spec: &mut PackageSpec) {
        spec.version.clone_from(&self.version);
        spec.repository.clone_from(&self.repository);
        spec.digest.clone_from(&self.digest);
    }
}

/// Where a revision came from.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Provenance {
    /// The repository of its source; empty for a hand-written one.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub repository: String,
    /// The build of its source.
    pub build: i32,
    /// The digest of its source's spec.
    pub digest: String,
    /// What its Package accepted.
    pub terms: Terms,
    /// What its requirers passed.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub passed: PassedBy,
    /// The value of [`keys::RESET_SHAPE`] that `passed` has taken into account.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub reset: String,
    /// For a meta package, what its members ran, transitively.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub members: BTreeMap<String, MemberState>,
}

/// What a member ran when its meta package was applied.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct MemberState {
    /// Its version.
    pub version: String,
    /// Its build.
    pub build: i32,
    /// What its Package accepted.
    pub terms: Terms,
    /// The digest of its source and of what it was passed; empty if its revision did not record them.
    pub state: String,
}

/// A revision, as the rules between packages see it.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Record {
    /// Its number.
    pub number: u64,
    /// Its phase.
    pub phase: Phase,
    /// The version of the package.
    pub version: String,
    /// The variant of the package.
    pub variant: String,
    /// Going back from it loses no data: its version says so, or it has no components.
    pub is_rollback_safe: bool,
    /// The revision whose state it restores.
    pub restored_from: Option<u64>,
    /// A person asked for that rollback.
    pub requested: bool,
    /// The namespace and name of each release.
    pub releases: Vec<(String, String)>,
    /// The UID of the Package that owns it; `None` after a restore or an orphaning delete.
    pub owner: Option<String>,
    /// Its source, or at least its relations; `None` if the operator that recorded it ignored them.
    pub source: Option<Arc<PackageSourceSpec>>,
    /// `source` is the whole spec.
    pub is_whole: bool,
    /// Where it came from.
    pub provenance: Option<Arc<Provenance>>,
    /// The requested rollback that it belongs to.
    pub hold: Option<Hold>,
}

fn parse<T: DeserializeOwned>(revision: &PackageRevision, key: &str) -> Option<T> {
    serde_json::from_str(revision.metadata.annotations.as_ref()?.get(key)?).ok()
}

impl Record {
    /// Reads a stored revision.
    pub fn read(revision: &PackageRevision) -> Self {
        let (spec, whole) = (&revision.spec, parse(revision, SOURCE));
        let mut owners = revision.metadata.owner_references.iter().flatten();
        Self {
            number: u64::try_from(spec.revision).unwrap_or_default(),
            phase: revision.phase(),
            version: spec.version.clone(),
            variant: spec.variant.clone(),
            is_rollback_safe: spec.rollback_safe || spec.components.is_empty(),
            restored_from: u64::try_from(spec.restored_from).ok().filter(|n| *n > 0),
            requested: parse(revision, keys::ROLLBACK_REQUESTED) == Some(true),
            releases: spec
                .components
                .iter()
                .map(|c| (c.namespace.clone(), c.release_name.clone()))
                .collect(),
            owner: owners
                .find(|owner| owner.kind == "Package")
                .map(|owner| owner.uid.clone()),
            is_whole: whole.is_some(),
            source: whole.or_else(|| parse(revision, RELATIONS)).map(Arc::new),
            provenance: parse(revision, PROVENANCE).map(Arc::new),
            hold: parse(revision, HOLD),
        }
    }

    /// The annotations that record a source and its provenance; `None` removes one.
    pub fn annotations(
        source: &PackageSourceSpec,
        variant: &str,
        provenance: &Provenance,
    ) -> BTreeMap<&'static str, Option<String>> {
        let text = |value: serde_json::Value| {
            Some(value.to_string()).filter(|text| text.len() <= MAX_ANNOTATION)
        };
        let whole = text(json!(source));
        let relations = || {
            let mut reduced = Self::relations(source, Some(variant));
            text(json!(reduced)).or_else(|| {
                let requirements = reduced.variants.iter_mut().flat_map(|v| &mut v.requires);
                requirements.for_each(|requirement| requirement.values.clear());
                text(json!(reduced))
            })
        };
        let provenance = text(json!(provenance)).or_else(|| {
            text(json!(Provenance {
                passed: PassedBy::new(),
                ..provenance.clone()
            }))
        });
        BTreeMap::from([
            (RELATIONS, whole.is_none().then(relations).flatten()),
            (SOURCE, whole),
            (PROVENANCE, provenance),
        ])
    }

    /// The annotations that a restoring revision takes over from the one that it restores.
    pub const INHERITED: [&str; 3] = [SOURCE, RELATIONS, PROVENANCE];
    /// The annotation that holds a [`Hold`] as JSON.
    pub const HOLD: &str = HOLD;

    /// Reduces a source to what concerns other packages: in `variant`, or in every variant.
    pub fn relations(source: &PackageSourceSpec, variant: Option<&str>) -> PackageSourceSpec {
        let name_only = |c: &Component| Component {
            name: c.name.clone(),
            ..Component::default()
        };
        let variants = source
            .variants
            .iter()
            .filter(|v| variant.is_none_or(|name| v.name == name));
        let variants = variants.map(|v| Variant {
            name: v.name.clone(),
            requires: v.requirements(),
            components: v.components.iter().map(name_only).collect(),
            ..Variant::default()
        });
        PackageSourceSpec {
            version: source.version.clone(),
            build: source.build,
            provides: source.provides.clone(),
            conflicts: source.conflicts.clone(),
            crds: source.crds.clone(),
            variants: variants.collect(),
            ..PackageSourceSpec::default()
        }
    }

    /// Its source, if all of it is recorded.
    pub fn whole_source(&self) -> Option<&Arc<PackageSourceSpec>> {
        self.source.as_ref().filter(|_| self.is_whole)
    }

    /// Its version, or the one that stands for none.
    pub fn version_or_unversioned(&self) -> &str {
        if self.version.is_empty() {
            UNVERSIONED
        } else {
            &self.version
        }
    }

    /// Whether it was applied successfully, now or once.
    pub fn is_good(&self) -> bool {
        self.phase.was_applied()
    }

    /// Whether it is still being applied.
    pub fn is_in_flight(&self) -> bool {
        matches!(self.phase, Phase::Applying | Phase::Pending)
    }

    /// Whether it is the operator's own rollback after a failure.
    pub fn is_recovery(&self) -> bool {
        self.restored_from.is_some() && !self.requested
    }

    /// What its requirers passed, unless the Package has another `reset` now.
    pub fn last_shape(&self, reset: &str) -> Option<&PassedBy> {
        let provenance = self.provenance.as_ref()?;
        (provenance.reset == reset || reset.is_empty()).then_some(&provenance.passed)
    }

    /// What a meta package records of a member that runs this revision.
    pub fn as_member(&self, terms: Terms) -> MemberState {
        let provenance = self.provenance.as_deref();
        let state = provenance.and_then(|p| canonical::digest(&(&p.digest, &p.passed)).ok());
        MemberState {
            version: self.version.clone(),
            build: provenance.map_or(0, |p| p.build),
            terms,
            state: state
                .map(|d| d.hex().chars().take(16).collect())
                .unwrap_or_default(),
        }
    }
}
