//! Deletes what a package no longer renders, after all of its releases are applied.
//!
//! Candidates come from the release records written since the last successful revision, so nothing else has to be
//! remembered across a restart. Where records are lost, the cluster is searched for Helm's ownership metadata.

mod delete;

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use kubepkg_api::keys;
use kubepkg_helm::{MANAGED_BY, MANAGED_BY_LABEL, ObjectId, RecordHead};
use serde_json::Value;

use super::leftovers::{self, Leftover};
use super::outcome::{api_failed, request_failed};
use super::protection::{self, CRD, STATEFUL_SET};
use super::records::{Records, has_gaps, is_uninstalled, since, unpruned};
use super::search::search;
use super::{crds, marks, reads, volumes};
use crate::{BackendError, Placement, Pruned, Rollout};

struct Pruning<'a> {
    records: &'a Records,
    rollout: &'a Rollout,
    /// The package's releases and their records.
    releases: BTreeMap<&'a Placement, Vec<RecordHead>>,
    result: Pruned,
}

pub(super) async fn prune(
    records: &Records,
    rollout: &Rollout,
    now: Timestamp,
) -> Result<Pruned, BackendError> {
    let mut pruning = Pruning::load(records, rollout).await?;
    let is_last = pruning
        .dropped()
        .iter()
        .all(|(_, heads)| is_uninstalled(heads));
    let removes_all = is_last && rollout.removal;
    if removes_all {
        reads::discover(records.cluster()).await;
    }
    let mut candidates = pruning.recorded(removes_all).await?;
    if is_last {
        candidates.extend(pruning.unrecorded().await?);
    } else {
        // The releases that are about to be uninstalled, and their hooks, may still use these.
        candidates
            .retain(|object| !protection::is_volume(object) && !protection::is_container(object));
    }
    if removes_all {
        candidates.extend(created_crds(records, rollout).await?);
        pruning.exclude_deleted(&mut candidates).await?;
    }
    let labelled = if is_last {
        pruning.leftovers(&candidates).await?
    } else {
        BTreeMap::new()
    };
    candidates.extend(labelled.keys().cloned());
    pruning.exclude_rendered(&mut candidates, is_last).await?;
    for (object, live) in &labelled {
        if !candidates.contains(object) {
            leftovers::relabel(records, rollout, object, live, None).await?;
        }
    }
    let detaches =
        is_last && rollout.keep_volumes && candidates.iter().any(volumes::may_own_claims);
    pruning.delete_in_order(candidates, is_last, now).await?;
    if detaches {
        let claims = Leftover::Retained.find(records, rollout).await?;
        pruning
            .result
            .retained
            .extend(claims.iter().map(|(claim, _)| claim.to_string()));
    }
    if is_last && pruning.result.pending.is_empty() {
        if removes_all {
            pruning.report_hooks().await?;
        }
        pruning.announce_leftovers().await?;
        pruning.retire_records().await?;
    }
    Ok(pruning.result)
}

/// The CRDs that the package's charts created from `crds/`, if they may be deleted.
pub(super) async fn created_crds(
    records: &Records,
    rollout: &Rollout,
) -> Result<Vec<ObjectId>, BackendError> {
    if rollout.keep_crds {
        return Ok(Vec::new());
    }
    let found = records
        .list(
            CRD,
            "",
            &format!("{}={}", keys::PACKAGE_LABEL, rollout.package),
        )
        .await?;
    Ok(found.into_iter().map(|(object, _)| object).collect())
}

impl<'a> Pruning<'a> {
    async fn load(records: &'a Records, rollout: &'a Rollout) -> Result<Self, BackendError> {
        let mut releases = BTreeMap::new();
        for placement in rollout.wanted.union(&rollout.previous) {
            let heads = if rollout.removal {
                records.unarchived(rollout, placement).await?
            } else {
                records.heads(placement).await?
            };
            if heads
                .last()
                .is_none_or(|last| marks::foreign(last, &rollout.package).is_none())
            {
                releases.insert(placement, heads);
            }
        }
        Ok(Self {
            records,
            rollout,
            releases,
            result: Pruned::default(),
        })
    }

    /// The releases that the package no longer wants.
    fn dropped(&self) -> Vec<(&'a Placement, &[RecordHead])> {
        let all = self
            .releases
            .iter()
            .map(|(placement, heads)| (*placement, heads.as_slice()));
        all.filter(|(placement, _)| !self.rollout.wanted.contains(placement))
            .collect()
    }

    /// The objects of replaced records: of the whole history, or since the baseline.
    async fn recorded(&mut self, whole_history: bool) -> Result<BTreeSet<ObjectId>, BackendError> {
        let rollout = self.rollout;
        let mut objects = BTreeSet::new();
        for heads in self.releases.values() {
            let unpruned = if whole_history {
                since(heads, |head| {
                    marks::foreign(head, &rollout.package).is_none()
                })
            } else {
                unpruned(heads, rollout)
            };
            for head in unpruned
                .iter()
                .rev()
                .skip(usize::from(!is_uninstalled(heads)))
            {
                match self.records.object_ids(head).await {
                    Ok(found) => objects.extend(found),
                    Err(error) if error.is_transient() => return Err(error),
                    Err(_) => self.result.left_behind.push(format!(
                        "any objects listed only in {} (unreadable)",
                        marks::secret(head)
                    )),
                }
            }
        }
        Ok(objects)
    }

    /// The objects of dropped releases whose records are lost or, on removal, no longer complete.
    async fn unrecorded(&mut self) -> Result<Vec<ObjectId>, BackendError> {
        let rollout = self.rollout;
        let mut lost = Vec::new();
        for (placement, heads) in self.dropped() {
            let is_lost = if rollout.removal {
                has_gaps(heads)
            } else {
                heads.is_empty()
                    && rollout.installed.contains(placement)
                    && self
                        .records
                        .with_archived(&rollout.package, placement)
                        .await?
                        .is_empty()
            };
            lost.extend(is_lost.then_some(placement));
        }
        if lost.is_empty() {
            return Ok(Vec::new());
        }
        let found = search(
            self.records.cluster(),
            "",
            &format!("{MANAGED_BY_LABEL}={MANAGED_BY}"),
        )
        .await;
        let found = found.map_err(|error| {
            api_failed("searching for objects without a release record", &error)
        })?;
        let mut objects = Vec::new();
        for (object, live) in found.objects {
            let marked = marks::holder(&live).is_some_and(|holder| lost.contains(&&holder));
            // Controllers copy labels and annotations to the objects that they create.
            if !marked || live["metadata"]["ownerReferences"][0].is_object() {
                continue;
            }
            let mut managers = live["metadata"]["managedFields"]
                .as_array()
                .into_iter()
                .flatten();
            if self.owns(&object, &live) && managers.any(|entry| entry["manager"] == "helm") {
                objects.push(object);
            } else {
                self.result
                    .left_behind
                    .push(format!("possibly {object} (its release record is lost)"));
            }
        }
        let unsearched = found
            .unsearched
            .iter()
            .map(|kind| format!("any {kind} objects (cannot be listed)"));
        self.result.left_behind.extend(unsearched);
        Ok(objects)
    }

    /// What the package has kept earlier, and the claims that may have been detached from `candidates`.
    async fn leftovers(
        &self,
        candidates: &BTreeSet<ObjectId>,
    ) -> Result<BTreeMap<ObjectId, Value>, BackendError> {
        let heads: Vec<_> = self.releases.values().flatten().collect();
        let mut found = BTreeMap::new();
        for kind in Leftover::ALL {
            if kind.is_expected(self.rollout, &heads)
                || (kind == Leftover::Retained && candidates.iter().any(volumes::may_own_claims))
            {
                found.extend(kind.find(self.records, self.rollout).await?);
            }
        }
        Ok(found)
    }

    async fn announce_leftovers(&mut self) -> Result<(), BackendError> {
        self.result.retained.sort();
        self.result.retained.dedup();
        let heads: Vec<_> = self
            .rollout
            .wanted
            .iter()
            .filter_map(|placement| self.releases.get(placement))
            .flatten()
            .collect();
        for (kind, objects) in [
            (Leftover::Retained, &self.result.retained),
            (Leftover::Deferred, &self.result.deferred),
        ] {
            kind.announce(self.records, self.rollout, &heads, !objects.is_empty())
                .await?;
        }
        Ok(())
    }

    /// Excludes the claims that a rendered StatefulSet uses, and adds those that it kept against its policy.
    async fn sort_claims(
        &self,
        set: &ObjectId,
        manifest: &Value,
        candidates: &mut BTreeSet<ObjectId>,
    ) -> Result<(), BackendError> {
        let may_have_shrunk = volumes::deletes_when_scaled(manifest);
        if !may_have_shrunk && !candidates.iter().any(protection::is_volume) {
            return Ok(());
        }
        let live = self.records.read(set).await?.unwrap_or_default();
        let is_used = |claim: &ObjectId| {
            volumes::ordinal(&live, claim)
                .map(|ordinal| volumes::ordinals(&live).contains(&ordinal))
        };
        candidates.retain(|claim| is_used(claim) != Some(true));
        if may_have_shrunk && !volumes::deletes_when_scaled(&live) {
            for (claim, metadata) in self
                .records
                .list(protection::CLAIM, &set.namespace, "")
                .await?
            {
                if is_used(&claim) == Some(false) {
                    self.records
                        .set_label(
                            &claim,
                            &metadata,
                            &Leftover::Retained.label(self.rollout),
                            Some(&self.rollout.package),
                        )
                        .await?;
                    candidates.insert(claim);
                }
            }
        }
        Ok(())
    }

    /// Hook objects carry no ownership metadata and stay unless their delete policy says otherwise.
    async fn report_hooks(&mut self) -> Result<(), BackendError> {
        for (placement, heads) in &self.releases {
            let Some(last) = heads.last() else { continue };
            let release = self.records.release(last).await?;
            for object in self.records.hook_ids(placement, &release).await? {
                if !matches!(self.records.cluster().read(&object).await, Ok(None)) {
                    self.result
                        .left_behind
                        .push(format!("{object} (chart hook)"));
                }
            }
        }
        Ok(())
    }

    /// Saves reading the objects that an uninstall has just deleted. It skips kinds that are not served.
    async fn exclude_deleted(
        &self,
        candidates: &mut BTreeSet<ObjectId>,
    ) -> Result<(), BackendError> {
        let discovery = self
            .records
            .cluster()
            .discovery()
            .await
            .map_err(|error| api_failed("discovering APIs", &error))?;
        for (placement, heads) in &self.releases {
            if let Some(last) = heads
                .last()
                .filter(|_| reads::with(|reads| reads.emptied.contains(placement)))
            {
                let deleted = self.records.object_ids(last).await?;
                candidates.retain(|object| {
                    !deleted.contains(object)
                        || discovery.unavailable_groups().contains(&object.group)
                });
            }
        }
        Ok(())
    }

    async fn exclude_rendered(
        &self,
        candidates: &mut BTreeSet<ObjectId>,
        with_claims: bool,
    ) -> Result<(), BackendError> {
        for (placement, heads) in &self.releases {
            if let Some(last) = heads
                .last()
                .filter(|_| !is_uninstalled(heads) && !candidates.is_empty())
            {
                let release = self.records.release(last).await?;
                for (object, manifest) in self.records.parse(placement, &release.manifest).await? {
                    candidates.remove(&object);
                    if with_claims && object.is(STATEFUL_SET) {
                        self.sort_claims(&object, &manifest, candidates).await?;
                    }
                }
                for object in self.records.hook_ids(placement, &release).await? {
                    candidates.remove(&object);
                }
                candidates
                    .retain(|object| !(object.is(CRD) && crds::may_ship(&release, &object.name)));
            }
        }
        Ok(())
    }

    fn owns(&self, object: &ObjectId, live: &Value) -> bool {
        let Some(holder) = marks::holder(live) else {
            let labels = &live["metadata"]["labels"];
            return object.is(CRD)
                && labels[keys::PACKAGE_LABEL] == self.rollout.package
                && self
                    .releases
                    .keys()
                    .any(|release| labels[marks::NAMESPACE_LABEL] == release.namespace);
        };
        let heads = self.releases.get(&holder);
        live["metadata"]["labels"][MANAGED_BY_LABEL] == MANAGED_BY
            && heads
                .is_some_and(|heads| !heads.is_empty() || self.rollout.installed.contains(&holder))
    }

    async fn retire_records(&self) -> Result<(), BackendError> {
        let rollout = self.rollout;
        for (placement, heads) in self.dropped() {
            if rollout.removal {
                self.records.delete(heads).await?;
            } else if !heads.is_empty() {
                self.records.archive(rollout, placement, heads).await?;
            }
        }
        // Listing across namespaces is expensive, so an ordinary upgrade does not do it.
        if rollout.removal || !rollout.previous.is_empty() {
            let expired = self.records.expire(rollout).await;
            expired.map_err(|error| {
                request_failed("deleting archived release records".to_owned(), &error)
            })?;
        }
        Ok(())
    }
}
