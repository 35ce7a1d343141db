//! What other packages need to know about one package.
//!
//! A package is judged by what it runs, not by its current PackageSource: each revision records the `provides`,
//! `conflicts`, `crds` and requirements that it was made from.

use std::collections::BTreeSet;
use std::sync::Arc;

use kube::ResourceExt;
use kube::api::ObjectMeta;
use kubepkg_api::shape::{PassedBy, Shape, ShapeError};
use kubepkg_api::v1::{Package, PackageSource, PackageSpec};
use kubepkg_api::{PackageReason, PackageSourceSpec, Requirement, Variant, condition, keys};
use kubepkg_plan::intent::Intent;
use kubepkg_plan::{Hold, Record, Source, Terms, annotation};
use tokio::time::Instant;

/// The part of a PackageSource that concerns other packages.
pub(crate) type Declared = Arc<PackageSourceSpec>;

/// The current PackageSource.
#[derive(Clone, PartialEq)]
pub(crate) struct Offer {
    identity: (Option<String>, Option<i64>),
    pub(crate) declared: Declared,
    pub(crate) digest: String,
    pub(crate) from_repository: bool,
}

impl Offer {
    pub(crate) fn of(source: &PackageSource) -> Self {
        Self {
            identity: (source.uid(), source.metadata.generation),
            declared: Arc::new(Record::relations(&source.spec, None)),
            digest: Source::of(source).digest(),
            from_repository: source.labels().contains_key(keys::REPOSITORY_LABEL),
        }
    }
}

/// The packages that an active intent changes, and those among them that must not start a revision now.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Led {
    pub(crate) packages: BTreeSet<String>,
    pub(crate) frozen: BTreeSet<String>,
}

/// Whether a Package exists.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Presence {
    /// There is none, or it is uninstalled and held only by somebody else's finalizer.
    #[default]
    Absent,
    Wanted,
    Deleting,
}

/// What a pass works from besides the Package itself: its source, its shape, and whether it is held.
pub(crate) type Basis = (Option<Offer>, Option<Result<Shape, ShapeError>>, bool);

/// One package.
#[derive(Clone, Default)]
pub(crate) struct Node {
    pub(crate) presence: Presence,
    /// Name, UID, generation and resource version of the Package.
    pub(crate) meta: ObjectMeta,
    /// The Package's terms, variant, ignored dependencies and suspension.
    pub(crate) spec: PackageSpec,
    /// The Package's retry and reset annotations.
    retry: String,
    reset: String,
    /// The required packages that its status lists, if it has installed anything.
    pub(crate) reported: Option<Vec<String>>,
    pub(crate) led: Option<Arc<Led>>,
    /// It stays at a version that it was rolled back to.
    pub(crate) is_held: bool,
    /// When it last began to head for another version.
    pub(crate) heading_since: Option<Instant>,
    /// The reason of the Ready condition, if that is about the current generation.
    pub(crate) reason: Option<PackageReason>,
    pub(crate) offer: Option<Offer>,
    /// The last applied revision and all later ones, oldest first.
    pub(crate) deployed: Vec<Record>,
    /// `None` when no requirer shapes it.
    pub(crate) shape: Option<Result<Shape, ShapeError>>,
    /// What its last finished pass worked from.
    pub(crate) settled: Option<Basis>,
    /// The desired state differs from that of the newest revision. Tracked only for [`Self::is_legacy`].
    pub(crate) edited: bool,
}

impl Node {
    /// Takes in a Package, unless a newer version of it is known.
    pub(crate) fn set_package(&mut self, package: Option<&Package>) {
        let version = |meta: &ObjectMeta| meta.resource_version.as_ref()?.parse::<u64>().ok();
        if self.meta.uid.is_some() && self.meta.uid != package.and_then(ResourceExt::uid) {
            *self = Self {
                offer: self.offer.take(),
                shape: self.shape.take(),
                ..Self::default()
            };
        }
        let Some(package) = package.filter(|p| version(&p.metadata) >= version(&self.meta)) else {
            return;
        };
        let meta = &package.metadata;
        self.presence = match meta.deletion_timestamp {
            None => Presence::Wanted,
            Some(_)
                if package
                    .finalizers()
                    .iter()
                    .any(|f| f == keys::CLEANUP_FINALIZER) =>
            {
                Presence::Deleting
            }
            Some(_) => Presence::Absent,
        };
        self.meta = ObjectMeta {
            name: meta.name.clone(),
            uid: meta.uid.clone(),
            generation: meta.generation,
            resource_version: meta.resource_version.clone(),
            ..ObjectMeta::default()
        };
        self.spec.variant.clone_from(&package.spec.variant);
        self.spec.suspend = package.spec.suspend;
        Terms::of(&package.spec).write_to(&mut self.spec);
        annotation(package, keys::RETRY).clone_into(&mut self.retry);
        annotation(package, keys::RESET_SHAPE).clone_into(&mut self.reset);
        let installed = package
            .status
            .as_ref()
            .filter(|status| !status.history.is_empty());
        self.reported = installed.map(|status| status.dependencies.keys().cloned().collect());
        self.led = Intent::of(package).filter(Intent::is_active).map(|intent| {
            Arc::new(Led {
                packages: intent.changes.iter().map(|c| c.package.clone()).collect(),
                frozen: intent.frozen().map(str::to_owned).collect(),
            })
        });
        self.spec
            .ignore_dependencies
            .clone_from(&package.spec.ignore_dependencies);
        let ready = package
            .status
            .as_ref()
            .and_then(|s| condition::find(&s.conditions, keys::READY));
        self.reason = ready
            .filter(|c| c.observed_generation == meta.generation)
            .and_then(|c| c.reason.parse().ok());
    }

    /// Takes in a PackageSource, unless a newer generation of it is known.
    pub(crate) fn set_source(&mut self, source: Option<&PackageSource>) {
        let offer = source.map(Offer::of);
        let both = offer.as_ref().zip(self.offer.as_ref());
        if !both.is_some_and(|(new, old)| {
            new.identity.0 == old.identity.0 && new.identity.1 < old.identity.1
        }) {
            self.offer = offer;
        }
    }

    pub(crate) fn set_revisions(&mut self, mut revisions: Vec<Record>) {
        // The garbage collector takes the revisions first when a Package is deleted in the foreground.
        if self.presence == Presence::Deleting && revisions.len() < self.deployed.len() {
            return;
        }
        revisions.sort_by_key(|r| r.number);
        let applied = revisions.iter().rposition(|r| r.phase.was_applied());
        self.deployed = revisions.split_off(applied.unwrap_or(0));
    }

    pub(crate) fn name(&self) -> &str {
        self.meta.name.as_deref().unwrap_or_default()
    }

    /// Whether it reports Ready, and no change is waiting for its next pass.
    pub(crate) fn is_ready(&self) -> bool {
        let Some(newest) = self.deployed.last().filter(|r| r.phase.was_applied()) else {
            return false;
        };
        let is_current = match &self.settled {
            Some((offer, shape, is_held)) => {
                (offer, shape, *is_held) == (&self.offer, &self.shape, self.is_held)
            }
            None => {
                self.reason == Some(PackageReason::RolledBack)
                    || self.chosen().is_some_and(|c| c.version == newest.version)
            }
        };
        self.presence == Presence::Wanted
            && self.reason.is_some_and(PackageReason::status)
            && is_current
    }

    /// Whether it is unchanged since an operator that ignored relations installed it.
    pub(crate) fn is_legacy(&self) -> bool {
        !self.edited && self.deployed.last().is_some_and(|r| r.source.is_none())
    }

    /// Whether its source is to come from a repository.
    pub(crate) fn is_selected(&self) -> bool {
        self.presence == Presence::Wanted
            && self
                .offer
                .as_ref()
                .is_none_or(|offer| offer.from_repository)
    }

    /// The last applied revision.
    pub(crate) fn applied(&self) -> Option<&Record> {
        self.deployed.first().filter(|r| r.phase.was_applied())
    }

    /// The relations of one of its revisions; the current source stands in where none were recorded.
    pub(crate) fn declared_by<'a>(&'a self, revision: &'a Record) -> Option<&'a Declared> {
        revision
            .source
            .as_ref()
            .or(self.offer.as_ref().map(|offer| &offer.declared))
    }

    /// The relations of everything that it may have in the cluster.
    pub(crate) fn installed(&self) -> impl Iterator<Item = &Declared> {
        self.deployed.iter().filter_map(|r| self.declared_by(r))
    }

    pub(crate) fn is_in_flight(&self) -> bool {
        self.deployed.last().is_some_and(Record::is_in_flight)
    }

    /// Its source, if the Package accepts that version.
    pub(crate) fn accepted(&self) -> Option<&Declared> {
        let offered = self.offer.as_ref().map(|offer| &offer.declared);
        offered.filter(|d| self.spec.accepts(d.version_or_unversioned()) == Ok(true))
    }

    /// The version it is heading for: its accepted source, unless it is held or suspended; else its newest revision.
    pub(crate) fn chosen(&self) -> Option<&Declared> {
        let newest = self.installed().last();
        let stays = newest.filter(|_| self.is_held || self.spec.suspend);
        stays.or_else(|| self.accepted()).or(newest)
    }

    /// The variant that it runs.
    pub(crate) fn running_variant(&self) -> Option<&Variant> {
        let applied = self.applied()?;
        self.declared_by(applied)?.variant(&applied.variant)
    }

    /// The hold of its newest revision, which may have ended.
    pub(crate) fn hold(&self) -> Option<&Hold> {
        self.deployed.last()?.hold.as_ref()
    }

    /// Whether its request is still that of its own hold.
    pub(crate) fn stands(&self) -> bool {
        let hand_written = self.offer.as_ref().filter(|offer| !offer.from_repository);
        let digest = hand_written.map(|offer| offer.digest.as_str());
        self.hold()
            .is_some_and(|hold| hold.request == Hold::request_of(&self.spec, &self.retry, digest))
    }

    /// What its requirers passed to its newest revision, unless a person has reset that.
    pub(crate) fn last_shape(&self) -> Option<&PassedBy> {
        self.deployed.last()?.last_shape(&self.reset)
    }

    /// Whether a change of it is pending or in progress.
    pub(crate) fn is_moving(&self) -> bool {
        let version = |declared: &Declared| (declared.version.clone(), declared.build);
        let running = self.applied().and_then(|applied| self.declared_by(applied));
        let is_pending = self
            .reason
            .is_none_or(|reason| reason.status() || reason == PackageReason::Progressing)
            || self.chosen().map(version) != running.map(version);
        self.presence == Presence::Wanted
            && (self.is_in_flight() || (is_pending && !self.is_ready() && !self.spec.suspend))
    }

    /// Whether it is on its way to being ready, as far as it has said.
    pub(crate) fn is_coming(&self) -> bool {
        use PackageReason::{Progressing, RequirementsNotMet};
        let is_working = self
            .reason
            .is_none_or(|r| r.status() || matches!(r, Progressing | RequirementsNotMet));
        self.presence == Presence::Wanted && is_working && !self.is_ready()
    }

    /// The requirements of the chosen version and variant.
    pub(crate) fn requirements(&self) -> Vec<&Requirement> {
        let unshaped = Shape::of(&self.spec);
        let shape = self.shape.as_ref().and_then(|shape| shape.as_ref().ok());
        self.requirements_in(self.chosen(), shape.unwrap_or(&unshaped).variant())
    }

    /// The requirements of one of its revisions.
    pub(crate) fn requirements_of<'a>(&'a self, revision: &'a Record) -> Vec<&'a Requirement> {
        self.requirements_in(self.declared_by(revision), &revision.variant)
    }

    pub(crate) fn requirements_in<'a>(
        &self,
        declared: Option<&'a Declared>,
        variant: &str,
    ) -> Vec<&'a Requirement> {
        let variant = declared.and_then(|declared| declared.variant(variant));
        variant
            .into_iter()
            .flat_map(|v| &v.requires)
            .filter(|r| !self.spec.ignores(r))
            .collect()
    }
}
