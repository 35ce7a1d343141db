//! Deletes or keeps each candidate of pruning, in an order that lets the deletions finish.

use std::collections::BTreeSet;

use futures::StreamExt as _;
use jiff::{SignedDuration, Timestamp};
use kubepkg_helm::{KindOrder, ObjectId};
use serde_json::Value;

use super::Pruning;
use crate::BackendError;
use crate::helm::leftovers::{self, Leftover};
use crate::helm::outcome::api_failed;
use crate::helm::protection::{self, CLAIM, GATES, NAMESPACE, WORKLOADS};
use crate::helm::search::{CONCURRENCY, occupant};
use crate::helm::{handover, marks, volumes};

/// How long a revision waits for the finalizers of a custom object before it deletes the controller anyway.
const FINALIZER_TIMEOUT: SignedDuration = SignedDuration::from_mins(5);

/// What became of a candidate.
enum Fate {
    /// It is gone, or belongs to someone else.
    Settled,
    /// It is being deleted, since then if that began earlier.
    Terminating(Option<Timestamp>),
    /// Its claims are being detached.
    Detaching,
    Kept(String),
    /// It is a volume that an earlier call has kept and reported.
    StillRetained,
    Deferred,
}

impl Pruning<'_> {
    /// Custom objects go first, while their controller runs; then webhooks, the rest, volumes, and CRDs and namespaces.
    pub(super) async fn delete_in_order(
        &mut self,
        mut candidates: BTreeSet<ObjectId>,
        is_last: bool,
        now: Timestamp,
    ) -> Result<(), BackendError> {
        let removal = self.rollout.removal;
        let loses_controller = !is_last
            || candidates.iter().any(|object| {
                protection::is_any(object, &WORKLOADS) || object.kind.ends_with("RoleBinding")
            });
        let mut take = |select: fn(&ObjectId) -> bool| {
            let (taken, rest) = std::mem::take(&mut candidates)
                .into_iter()
                .partition(select);
            candidates = rest;
            taken
        };
        let (custom, containers) = (take(protection::is_custom), take(protection::is_container));
        let volumes = take(protection::is_volume);
        let mut gates = take(|object| protection::is_any(object, &GATES));
        let awaits = |since: Option<Timestamp>| {
            removal
                || (loses_controller
                    && since.is_none_or(|since| now.duration_since(since) < FINALIZER_TIMEOUT))
        };
        match self.delete_all(&custom, awaits).await {
            Err(error) if !gates.is_empty() && error.to_string().contains("webhook") => {
                self.delete_all(&std::mem::take(&mut gates), |_| false)
                    .await?;
                self.delete_all(&custom, awaits).await?;
            }
            deleted => deleted?,
        }
        for (objects, wait) in [
            (gates, false),
            (candidates, removal && is_last),
            (volumes, removal),
            (containers, false),
        ] {
            if self.result.pending.is_empty() {
                self.delete_all(&objects, |_| wait).await?;
            }
        }
        Ok(())
    }

    async fn delete_all(
        &mut self,
        objects: &BTreeSet<ObjectId>,
        awaits: impl Fn(Option<Timestamp>) -> bool,
    ) -> Result<(), BackendError> {
        let mut objects = Vec::from_iter(objects);
        objects.sort_by_key(|object| KindOrder::Uninstall.rank(&object.kind));
        let deletions: Vec<_> = objects.iter().map(|object| self.delete(object)).collect();
        let fates: Vec<_> = futures::stream::iter(deletions)
            .buffered(CONCURRENCY)
            .collect()
            .await;
        let fates: Vec<_> = fates.into_iter().collect::<Result<_, _>>()?;
        for (object, fate) in objects.into_iter().zip(fates) {
            let (result, name) = (&mut self.result, object.to_string());
            match fate {
                Fate::Terminating(since) => result.pending.extend(awaits(since).then_some(name)),
                Fate::Detaching => result.pending.push(name),
                Fate::Kept(reason) => {
                    result.left_behind.push(format!("{object} ({reason})"));
                    result
                        .retained
                        .extend(protection::is_volume(object).then_some(name));
                }
                Fate::StillRetained => result.retained.push(name),
                Fate::Deferred => result.deferred.push(name),
                Fate::Settled => {}
            }
        }
        Ok(())
    }

    async fn delete(&self, object: &ObjectId) -> Result<Fate, BackendError> {
        let (records, rollout) = (self.records, self.rollout);
        let failed = |error| api_failed(&format!("deleting {object}"), &error);
        if records
            .cluster()
            .discovery()
            .await
            .map_err(failed)?
            .unavailable_groups()
            .contains(&object.group)
        {
            return Ok(Fate::Kept("its API is unavailable".to_owned()));
        }
        let Some(live) = records.read(object).await? else {
            return Ok(Fate::Settled);
        };
        let is_own =
            self.owns(object, &live) || leftovers::is_own(records, rollout, object, &live).await?;
        if !is_own || handover::give_back(records, object, &live).await? {
            if leftovers::keeper(rollout, &live) == Some(&rollout.package) {
                leftovers::relabel(records, rollout, object, &live, None).await?;
            }
            return Ok(Fate::Settled);
        }
        if let Some(reason) = protection::reason_or_policy(rollout, object, &live) {
            return self.keep(object, &live, reason).await;
        }
        if let Some(since) = live["metadata"]["deletionTimestamp"].as_str() {
            return Ok(Fate::Terminating(since.parse().ok()));
        }
        // No manifest lists a claim that a controller created, so only its pods show that it is needed again.
        let is_detached = object.is(CLAIM) && marks::holder(&live).is_none();
        if is_detached && !rollout.removal && volumes::is_mounted(records, object).await? {
            return self.keep(object, &live, "in use").await;
        }
        if !is_detached && protection::is_deferred(rollout, object) {
            records
                .set_label(
                    object,
                    &live,
                    &Leftover::Deferred.label(rollout),
                    Some(&rollout.package),
                )
                .await?;
            return Ok(Fate::Deferred);
        }
        if object.is(NAMESPACE)
            && let Some(reason) = occupant(records.cluster(), &object.name)
                .await
                .map_err(failed)?
        {
            return Ok(Fate::Kept(reason));
        }
        if volumes::must_detach(records, rollout, object, &live).await?
            && !volumes::detach(records, rollout, object, &live).await?
        {
            return Ok(Fate::Detaching);
        }
        Ok(if records.remove(object, &live).await? {
            Fate::Settled
        } else {
            Fate::Terminating(None)
        })
    }

    /// A volume stays with the package, unless that is being removed.
    async fn keep(
        &self,
        object: &ObjectId,
        live: &Value,
        reason: &str,
    ) -> Result<Fate, BackendError> {
        let (records, rollout) = (self.records, self.rollout);
        if rollout.removal || !protection::is_volume(object) {
            leftovers::relabel(records, rollout, object, live, None).await?;
        } else {
            records
                .set_label(
                    object,
                    live,
                    &Leftover::Retained.label(rollout),
                    Some(&rollout.package),
                )
                .await?;
            if rollout.retained.contains(&object.to_string()) {
                return Ok(Fate::StillRetained);
            }
        }
        Ok(Fate::Kept(reason.to_owned()))
    }
}
