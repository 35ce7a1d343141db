//! Deletes, ahead of pruning, what would keep an operation from succeeding: departing webhooks, a workload that holds
//! its successor's port or volume, the broken pod of a StatefulSet, and an object that asks to be replaced.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;

use kubepkg_helm::{ObjectId, ObjectWrite, Release};
use serde_json::{Value, json};

use super::leftovers::Leftover;
use super::live::items;
use super::outcome::unavailable;
use super::protection::{self, GATES, WORKLOADS};
use super::records::{Records, is_uninstalled, unpruned};
use super::{handover, marks, volumes};
use crate::{BackendError, Placement, Rollout, diagnosis};

/// What an operation starts from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Start {
    /// No revision, or one that succeeded.
    Healthy,
    /// A failed upgrade, or a revision that is being rolled back.
    Broken,
    /// Failed installs only.
    FailedInstall,
}

/// An install, upgrade or rollback of one release.
pub(super) struct Obstacles<'a> {
    pub(super) records: &'a Records,
    pub(super) rollout: &'a Rollout,
    pub(super) placement: &'a Placement,
    /// The revision being written.
    pub(super) release: &'a Release,
}

impl Obstacles<'_> {
    /// Deletes the gates that are going away, and returns whether there were any. Unless one `is_blocking`, they stay
    /// while another release may still take them over.
    pub(super) async fn remove_gates(&self, is_blocking: bool) -> Result<bool, BackendError> {
        let rollout = self.rollout;
        let is_known = |other: &Placement| {
            other == self.placement
                || rollout.done.contains(other)
                || rollout.restores.contains_key(other)
        };
        let mut removed = false;
        if is_blocking || rollout.wanted.iter().all(is_known) {
            for (object, live) in self.departing(&GATES).await? {
                removed |= self.remove(&object, &live).await?;
            }
        }
        Ok(removed)
    }

    /// Deletes the departing workloads that hold a host port or a volume for which pods of `workload` wait.
    pub(super) async fn remove_predecessors(&self, workload: &Value) -> Result<(), BackendError> {
        let (client, mut needed) = (self.records.cluster().client(), exclusive(workload));
        if needed.is_empty() {
            return Ok(());
        }
        let pods = diagnosis::of_object(client, workload).await;
        let causes: String = pods
            .into_iter()
            .filter(|pod| pod.phase == "Pending")
            .filter_map(|pod| pod.cause)
            .collect();
        needed.retain(|resource| resource.is_awaited(&causes));
        if needed.is_empty() {
            return Ok(());
        }
        let mut others = self.departing(&WORKLOADS).await?;
        others.extend(self.deferred_workloads().await?);
        for (object, live) in others {
            if !exclusive(&live).is_disjoint(&needed) {
                self.remove(&object, &live).await?;
            }
        }
        Ok(())
    }

    /// Deletes the pods of a failed revision that a StatefulSet waits for instead of replacing them.
    pub(super) async fn remove_stuck_pods(
        &self,
        set: &Value,
        start: Start,
    ) -> Result<(), BackendError> {
        for pod in diagnosis::pods(self.records.cluster().client(), set).await {
            if is_stuck(set, &pod, start) {
                let id = ObjectId::new(
                    "",
                    "Pod",
                    &pod.namespace().unwrap_or_default(),
                    &pod.name_any(),
                );
                tracing::info!(object = %id, "deleting a pod of a failed revision");
                self.records.remove(&id, &json!(pod)).await?;
            }
        }
        Ok(())
    }

    /// Deletes an object whose immutable fields change, if it asks for that. Returns whether it can be created now.
    pub(super) async fn replace(&self, write: ObjectWrite<'_>) -> Result<bool, BackendError> {
        let (id, records) = (write.id, self.records);

        let Some(live) = records.read(id).await? else {
            return Ok(true);
        };
        if marks::holder(&live).as_ref() != Some(self.placement)
            || !protection::is_replaceable(write, &live)
        {
            return Ok(false);
        }
        if volumes::detach(records, self.rollout, id, &live).await?
            && records.remove(id, &live).await?
        {
            return Ok(true);
        }
        Err(unavailable(
            format!("replacing {id}"),
            "waiting for its deletion".to_owned(),
        ))
    }

    async fn remove(&self, object: &ObjectId, live: &Value) -> Result<bool, BackendError> {
        let (records, rollout) = (self.records, self.rollout);
        // Its volumes stay under any policy, because a rollback may restore it.
        if live["metadata"]["deletionTimestamp"].is_string()
            || protection::reason_or_policy(rollout, object, live).is_some()
            || handover::heir(records, object, live).await?.is_some()
            || !volumes::detach(records, rollout, object, live).await?
        {
            return Ok(false);
        }
        if let Some(holder) =
            marks::holder(live).filter(|_| super::leftovers::keeper(rollout, live).is_none())
        {
            records.mark_incomplete(&holder).await?;
        }
        tracing::info!(%object, "pruning early");
        records.remove(object, live).await.map(|_| true)
    }

    /// The workloads that related packages have dropped and nobody has taken over.
    async fn deferred_workloads(&self) -> Result<Vec<(ObjectId, Value)>, BackendError> {
        let (records, mut found) = (self.records, Vec::new());
        for kind in WORKLOADS {
            for (object, metadata) in records
                .list(kind, "", &Leftover::Deferred.label(self.rollout))
                .await?
            {
                let giver = handover::giver(records, self.rollout, &metadata).await?;
                let Some(holder) = giver.and(marks::holder(&metadata)) else {
                    continue;
                };
                if let Some(last) = records.heads(&holder).await?.last()
                    && records.object_ids(last).await?.contains(&object)
                {
                    continue;
                }
                let live = records.read(&object).await?;
                found.extend(
                    live.filter(|live| !protection::holds_data(&object, live))
                        .map(|live| (object, live)),
                );
            }
        }
        Ok(found)
    }

    /// The live objects of these kinds that the package has, and will not have after the rollout. A release that is
    /// still to be upgraded is taken to keep its objects.
    async fn departing(
        &self,
        kinds: &[(&str, &str)],
    ) -> Result<Vec<(ObjectId, Value)>, BackendError> {
        let (records, rollout) = (self.records, self.rollout);
        let mut releases = BTreeSet::from([self.placement]);
        if rollout.baseline == 0 && self.release.revision == 1 && rollout.previous.is_empty() {
            return Ok(Vec::new());
        }
        if !rollout.standalone {
            releases.extend(rollout.wanted.union(&rollout.previous));
        }
        let mut holders = BTreeMap::<_, BTreeSet<_>>::new();
        let mut staying = self.ids(self.placement, self.release, kinds).await?;
        for placement in releases {
            let heads = records.heads(placement).await?;
            if is_uninstalled(&heads)
                || heads
                    .last()
                    .is_some_and(|last| marks::foreign(last, &rollout.package).is_some())
            {
                continue;
            }
            let stays = placement != self.placement
                && rollout.wanted.contains(placement)
                && !rollout.restores.contains_key(placement);
            for head in unpruned(&heads, rollout) {
                let ids = match async {
                    self.ids(placement, &records.release(head).await?, kinds)
                        .await
                }
                .await
                {
                    Err(error) if error.is_transient() => return Err(error),
                    // Pruning reports an unreadable record.
                    Err(_) => return Ok(Vec::new()),
                    Ok(ids) => ids,
                };
                for id in ids {
                    if stays && Some(head) == heads.last() {
                        staying.push(id);
                    } else {
                        holders.entry(id).or_default().insert(placement);
                    }
                }
            }
        }
        holders.retain(|id, _| !staying.contains(id));
        for (placement, revision) in &rollout.restores {
            if !holders.is_empty()
                && let Some(release) = records.revision(placement, *revision).await?
            {
                for id in self.ids(placement, &release, kinds).await? {
                    holders.remove(&id);
                }
            }
        }
        let mut found = Vec::new();
        for (id, holders) in holders {
            let live = records.read(&id).await?;
            found.extend(
                live.filter(|live| {
                    marks::holder(live).is_some_and(|holder| holders.contains(&holder))
                })
                .map(|live| (id, live)),
            );
        }
        Ok(found)
    }

    async fn ids(
        &self,
        placement: &Placement,
        release: &Release,
        kinds: &[(&str, &str)],
    ) -> Result<Vec<ObjectId>, BackendError> {
        if !kinds
            .iter()
            .any(|(_, kind)| release.manifest.contains(kind))
        {
            return Ok(Vec::new());
        }
        let objects = self.records.parse(placement, &release.manifest).await?;
        Ok(objects
            .into_iter()
            .map(|(id, _)| id)
            .filter(|id| protection::is_any(id, kinds))
            .collect())
    }
}

/// Something that the pods of two workloads may be unable to share.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Exclusive<'a> {
    Port { number: u64, protocol: &'a str },
    Claim { namespace: &'a str, name: &'a str },
}

impl Exclusive<'_> {
    /// Whether the messages of the scheduler or the volume controller blame this sort of resource.
    fn is_awaited(&self, causes: &str) -> bool {
        match self {
            Self::Port { .. } => causes.contains("free ports"),
            Self::Claim { .. } => {
                causes.contains("ReadWriteOncePod") || causes.contains("FailedAttachVolume")
            }
        }
    }
}

fn exclusive(workload: &Value) -> BTreeSet<Exclusive<'_>> {
    let pod = workload
        .pointer("/spec/template/spec")
        .unwrap_or(&workload["spec"]);
    let field = if pod["hostNetwork"] == true {
        "containerPort"
    } else {
        "hostPort"
    };
    let ports = items(&pod["containers"])
        .chain(items(&pod["initContainers"]))
        .flat_map(|container| items(&container["ports"]));
    let ports = ports.filter_map(|port| {
        Some(Exclusive::Port {
            number: port[field].as_u64()?,
            protocol: port["protocol"].as_str().unwrap_or("TCP"),
        })
    });
    let namespace = workload["metadata"]["namespace"]
        .as_str()
        .unwrap_or_default();
    ports
        .chain(volumes::mounted(pod).map(|name| Exclusive::Claim { namespace, name }))
        .collect()
}

fn is_stuck(set: &Value, pod: &Pod, start: Start) -> bool {
    let (status, strategy) = (&set["status"], &set["spec"]["updateStrategy"]);
    let Some(revision) = pod.labels().get("controller-revision-hash") else {
        return false;
    };
    let ordinal = pod
        .name_any()
        .rsplit('-')
        .next()
        .and_then(|ordinal| ordinal.parse::<u64>().ok());
    let first = volumes::ordinals(set)
        .start
        .saturating_add(strategy["rollingUpdate"]["partition"].as_u64().unwrap_or(0));
    let is_due = strategy["type"] != "OnDelete"
        && status["observedGeneration"] == set["metadata"]["generation"]
        && status["updateRevision"] != *revision
        && ordinal >= Some(first)
        && pod
            .owner_references()
            .iter()
            .any(|owner| set["metadata"]["uid"] == owner.uid);
    // A revision that is neither the current one nor the update was abandoned.
    let has_failed = status["currentRevision"] != *revision
        || match start {
            Start::Healthy => false,
            Start::Broken => pod.status.as_ref().and_then(diagnosis::fault).is_some(),
            Start::FailedInstall => true,
        };
    is_due && has_failed && diagnosis::is_unready(pod)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unready_pod_of_a_failed_revision_is_stuck() {
        let set = |strategy: Value, observed: u64| {
            json!({"metadata": {"uid": "u", "generation": 3}, "spec": {"updateStrategy": strategy},
                "status": {"observedGeneration": observed, "currentRevision": "good", "updateRevision": "fix"}})
        };
        let pod = |revision: &str, ready: &str| -> Pod {
            let metadata = json!({"name": "db-1", "labels": {"controller-revision-hash": revision}, "ownerReferences": [{"uid": "u"}]});
            serde_json::from_value(json!({"metadata": metadata, "status": {"conditions": [{"type": "Ready", "status": ready}]}})).unwrap()
        };
        let (rolling, broken) = (set(json!({}), 3), pod("bad", "False"));
        assert!(is_stuck(&rolling, &broken, Start::Broken));
        assert!(is_stuck(
            &rolling,
            &pod("good", "False"),
            Start::FailedInstall
        ));
        for spared in [
            pod("bad", "True"),
            pod("fix", "False"),
            pod("good", "False"),
        ] {
            assert!(!is_stuck(&rolling, &spared, Start::Broken));
        }
        for other in [
            set(json!({"type": "OnDelete"}), 3),
            set(json!({"rollingUpdate": {"partition": 2}}), 3),
            set(json!({}), 2),
        ] {
            assert!(!is_stuck(&other, &broken, Start::Broken));
        }
    }

    #[test]
    fn workloads_compete_for_host_ports_and_claims_only() {
        let competes = |one: &Value, other: &Value| {
            !exclusive(&json!({"spec": one}))
                .is_disjoint(&exclusive(&json!({"spec": {"template": {"spec": other}}})))
        };
        let port = |host: bool, port: Value| json!({"hostNetwork": host, "containers": [{"ports": [port]}]});
        let host = port(true, json!({"containerPort": 53}));
        assert!(competes(&host, &port(false, json!({"hostPort": 53}))));
        assert!(!competes(&host, &port(false, json!({"containerPort": 53}))));
        assert!(!competes(
            &host,
            &port(false, json!({"hostPort": 53, "protocol": "UDP"}))
        ));
        let claim = |name| json!({"volumes": [{"persistentVolumeClaim": {"claimName": name}}]});
        assert!(competes(&claim("a"), &claim("a")) && !competes(&claim("a"), &claim("b")));
    }
}
