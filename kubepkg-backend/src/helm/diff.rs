//! What a revision would do to each object, by dry runs on the server. Nothing is written.

use std::collections::{BTreeMap, BTreeSet};

use futures::{StreamExt as _, TryStreamExt as _, stream};
use kubepkg_helm::{
    ApplyError, ApplyMethod, CrdPolicy, HOOK_ANNOTATION, ObjectId, ObjectWrite, Release,
    ReleaseStatus, Rendered,
};
use serde_json::Value;

use super::begin::crd_policy;
use super::leftovers::{self, Leftover};
use super::mask::{Generated, masked};
use super::next::needs_install;
use super::outcome::{as_api_error, is_immutable, problem};
use super::protection::{self, CRD, NAMESPACE};
use super::search::{CONCURRENCY, is_built_in};
use super::{HelmBackend, delegated, fields, handover, marks, prune, volumes};
use crate::{
    BackendError, Component, ObjectAction, ObjectChange, Placement, Redactor, Rollout, Target,
};

/// The diff of one package.
struct Diff<'a> {
    backend: &'a HelmBackend,
    rollout: &'a Rollout,
    secrets: Redactor,
    /// The objects of the package's releases, as they were last applied.
    recorded: BTreeMap<ObjectId, Value>,
    /// The package's objects that no record lists.
    unrecorded: BTreeSet<ObjectId>,
    /// The objects that the package still has afterwards.
    staying: BTreeSet<ObjectId>,
}

/// An object that would be written.
struct Write {
    id: ObjectId,
    wanted: Value,
    generated: Generated,
    /// For a file of `crds/`, what is done with those.
    policy: Option<CrdPolicy>,
}

fn change(action: ObjectAction, id: &ObjectId, warning: Option<String>) -> ObjectChange {
    let ObjectId {
        group,
        kind,
        namespace,
        name,
        ..
    } = id.clone();
    ObjectChange {
        action,
        group,
        kind,
        namespace,
        name,
        fields: Vec::new(),
        warning,
        fails: false,
        unserved: None,
    }
}

impl HelmBackend {
    /// What applying `components`, each in its own rollout, and then pruning would change. The releases in
    /// [`Rollout::done`] stay as they are. Hooks are not included.
    ///
    /// # Errors
    /// A chart cannot be fetched or rendered, or the cluster cannot be read. The message may quote secret values.
    pub async fn diff(
        &self,
        rollout: &Rollout,
        components: &[(Rollout, Component)],
    ) -> Result<Vec<ObjectChange>, BackendError> {
        let mut diff = Diff::load(self, rollout, components).await?;
        let mut changes = Vec::new();
        for (rollout, component) in components {
            changes.extend(Box::pin(diff.component(rollout, component)).await?);
        }
        changes.extend(diff.deletions().await?);
        Ok(changes)
    }

    /// What rolling each release back to the given Helm revision, and then pruning, would change.
    ///
    /// # Errors
    /// [`BackendError::RevisionGone`], or the cluster cannot be read.
    pub async fn diff_rollback(
        &self,
        rollout: &Rollout,
        releases: &[(Target, u64)],
    ) -> Result<Vec<ObjectChange>, BackendError> {
        let mut rollout = rollout.clone();
        rollout.done = &rollout.wanted
            - &releases
                .iter()
                .map(|(target, _)| target.placement.clone())
                .collect();
        let mut diff = Diff::load(self, &rollout, &[]).await?;
        let mut changes = Vec::new();
        for (target, to) in releases {
            changes.extend(Box::pin(diff.rollback(&target.placement, *to)).await?);
        }
        changes.extend(diff.deletions().await?);
        Ok(changes)
    }

    /// What removing a package would delete or keep, including its retained volumes and the claims that go with their
    /// owners. Its releases are those of [`Rollout::previous`]. Hooks are not included.
    ///
    /// # Errors
    /// The cluster cannot be read.
    pub async fn removal(&self, rollout: &Rollout) -> Result<Vec<ObjectChange>, BackendError> {
        let rollout = Rollout {
            removal: true,
            baseline: 0,
            previous: &rollout.previous | &rollout.wanted,
            wanted: BTreeSet::new(),
            done: BTreeSet::new(),
            ..rollout.clone()
        };
        let mut diff = Diff::load(self, &rollout, &[]).await?;
        diff.unrecorded
            .extend(prune::created_crds(&self.records, &rollout).await?);
        diff.deletions().await
    }
}

impl<'a> Diff<'a> {
    async fn load(
        backend: &'a HelmBackend,
        rollout: &'a Rollout,
        components: &[(Rollout, Component)],
    ) -> Result<Self, BackendError> {
        let mut diff = Self {
            backend,
            rollout,
            secrets: rollout.secrets.clone(),
            recorded: BTreeMap::new(),
            unrecorded: BTreeSet::new(),
            staying: BTreeSet::new(),
        };
        let mut heads = Vec::new();
        for placement in rollout.wanted.union(&rollout.previous) {
            heads.extend(diff.read_records(placement, components).await?);
        }
        for kind in Leftover::ALL {
            // A volume that stays retained is no change.
            let stays = kind == Leftover::Retained && rollout.keep_volumes && !rollout.removal;
            if !stays && kind.is_expected(rollout, &Vec::from_iter(&heads)) {
                diff.unrecorded.extend(
                    kind.find(&backend.records, rollout)
                        .await?
                        .into_iter()
                        .map(|(id, _)| id),
                );
            }
        }
        Ok(diff)
    }

    async fn deletions(&self) -> Result<Vec<ObjectChange>, BackendError> {
        let all: BTreeSet<_> = self
            .recorded
            .keys()
            .chain(&self.unrecorded)
            .filter(|id| !self.staying.contains(id))
            .collect();
        let mut changes = Vec::new();
        for id in all {
            changes.extend(self.dropped(id).await?);
        }
        Ok(changes
            .into_iter()
            .map(|change| masked(change, &self.secrets, &Generated::default()))
            .collect())
    }

    /// Learns the secrets of a record. One from an older operator does not name them, so any value that is not
    /// among the `new` ones counts.
    fn add_secrets(&mut self, release: &Release, new: Option<&Component>) {
        marks::add_secrets(&mut self.secrets, release);
        if let Some(new) = new
            && release.labels.contains_key(marks::UID_LABEL)
            && !release.labels.contains_key(marks::CONTENT_LABEL)
        {
            let new = Value::Object(new.values.clone());
            self.secrets
                .add_where(&release.config, |pointer, _| new.pointer(pointer).is_none());
        }
    }

    async fn rollback(
        &mut self,
        placement: &Placement,
        to: u64,
    ) -> Result<Vec<ObjectChange>, BackendError> {
        let records = &self.backend.records;
        let release =
            records
                .revision(placement, to)
                .await?
                .ok_or_else(|| BackendError::RevisionGone {
                    placement: placement.clone(),
                    revision: to,
                })?;
        self.add_secrets(&release, None);
        let write = |id, wanted, policy| Write {
            id,
            wanted,
            generated: Generated::default(),
            policy,
        };
        let mut writes = Vec::new();
        if marks::restores_crds(&records.heads(placement).await?, to) {
            for file in release.chart().unwrap_or_default().crds() {
                let crds = records
                    .parse(placement, &String::from_utf8_lossy(&file.data))
                    .await?;
                writes.extend(
                    crds.into_iter()
                        .map(|(id, crd)| write(id, crd, Some(CrdPolicy::CreateReplace))),
                );
            }
        }
        let objects = records.parse(placement, &release.manifest).await?;
        writes.extend(
            objects
                .into_iter()
                .map(|(id, object)| write(id, release.as_applied(object), None)),
        );
        for write in &mut writes {
            if write.id.is(CRD) && self.rollout.spared_crds.contains(&write.id.name) {
                write.policy = Some(CrdPolicy::Skip);
            }
        }
        let info = kubepkg_helm::Info {
            rollback_revision: release.revision,
            ..release.info.clone()
        };
        self.try_all(placement, &Release { info, ..release }, &writes, false)
            .await
    }

    async fn read_records(
        &mut self,
        placement: &Placement,
        components: &[(Rollout, Component)],
    ) -> Result<Vec<kubepkg_helm::RecordHead>, BackendError> {
        let adopts = components.iter().any(|(_, component)| component.adopt);
        let new = components
            .iter()
            .map(|(_, component)| component)
            .find(|component| component.target.placement == *placement);
        let records = &self.backend.records;
        let heads = records.heads(placement).await?;
        match heads
            .last()
            .and_then(|last| marks::foreign(last, &self.rollout.package))
        {
            Some(_) if !self.rollout.wanted.contains(placement) => return Ok(Vec::new()),
            Some(why) if !adopts => {
                return Err(BackendError::Foreign {
                    placement: placement.clone(),
                    why,
                });
            }
            _ => {}
        }
        // Nothing has been pruned since the last revision that succeeded.
        let pruned = heads.iter().rposition(|head| {
            head.status != ReleaseStatus::Failed
                && marks::package_revision(head) <= Some(self.rollout.baseline)
        });
        for head in &heads[pruned.unwrap_or(0)..] {
            let release = records.release(head).await?;
            self.add_secrets(&release, new);
            for (id, object) in records.parse(placement, &release.manifest).await? {
                if self.rollout.done.contains(placement) && Some(head) == heads.last() {
                    self.staying.insert(id.clone());
                }
                self.recorded.insert(id, release.as_applied(object));
            }
        }
        Ok(heads)
    }

    async fn component(
        &mut self,
        rollout: &Rollout,
        component: &Component,
    ) -> Result<Vec<ObjectChange>, BackendError> {
        let (backend, placement) = (self.backend, &component.target.placement);
        let heads = backend.records.heads(placement).await?;
        let apply_method = match heads.last().filter(|_| !needs_install(&heads)) {
            Some(last) => backend.records.release(last).await?.apply_method,
            None => ApplyMethod::ServerSide,
        };
        // What differs between two seeds is generated anew by every upgrade.
        let Rendered {
            manifest,
            crds,
            hooks,
            ..
        } = backend.preview(rollout, component, &heads, 1).await?;
        let again = backend
            .preview(rollout, component, &heads, 2)
            .await?
            .manifest;
        let release = Release {
            name: placement.release.clone(),
            namespace: placement.namespace.clone(),
            apply_method,
            hooks,
            manifest,
            ..Release::default()
        };
        let (policy, mut writes) = (Some(crd_policy(component, &heads)), Vec::new());
        for file in crds {
            let objects = backend
                .records
                .parse(placement, &String::from_utf8_lossy(&file.data))
                .await?;
            writes.extend(objects.into_iter().map(|(id, wanted)| Write {
                id,
                wanted,
                generated: Generated::default(),
                policy,
            }));
        }
        let mut again = backend.records.parse(placement, &again).await?.into_iter();
        for (id, object) in backend.records.parse(placement, &release.manifest).await? {
            let (wanted, other) = (
                release.as_applied(object),
                again.next().map(|(_, other)| release.as_applied(other)),
            );
            writes.push(Write {
                id,
                generated: Generated::between(&wanted, &other.unwrap_or_default()),
                wanted,
                policy: None,
            });
        }
        self.try_all(placement, &release, &writes, component.adopt)
            .await
    }

    async fn try_all(
        &mut self,
        placement: &Placement,
        release: &Release,
        writes: &[Write],
        adopts: bool,
    ) -> Result<Vec<ObjectChange>, BackendError> {
        self.staying
            .extend(writes.iter().map(|write| write.id.clone()));
        self.staying
            .extend(self.backend.records.hook_ids(placement, release).await?);
        let trials: Vec<_> = writes
            .iter()
            .map(|write| self.write(release, write, adopts))
            .collect();
        let changes: Result<Vec<_>, _> = stream::iter(trials)
            .buffered(CONCURRENCY)
            .try_collect()
            .await;
        Ok(changes
            .map_err(|error| problem(placement, error.into()))?
            .into_iter()
            .flatten()
            .collect())
    }

    async fn write(
        &self,
        release: &Release,
        write: &Write,
        adopts: bool,
    ) -> Result<Option<ObjectChange>, ApplyError> {
        let (
            helm,
            Write {
                id,
                wanted,
                generated,
                policy,
            },
        ) = (&self.backend.helm, write);
        let live = match helm.live(release, wanted).await {
            Err(ApplyError::NoKind { .. }) => helm.cluster().read(id).await?,
            live => live?,
        };
        if *policy == Some(CrdPolicy::Skip)
            || (*policy == Some(CrdPolicy::Create) && live.is_some())
        {
            return Ok(None);
        }
        let original = self.recorded.get(id);
        let (records, write) = (
            &self.backend.records,
            ObjectWrite::new(release, id, wanted, original),
        );
        let wanted = &match &live {
            Some(live) => delegated::adjusted(records, self.rollout, write, live)
                .await
                .map_err(|e| as_api_error(&e))?,
            None => wanted.clone(),
        };
        let after = match helm.dry_run(release, wanted, original).await {
            Err(error) if error.is_transient() => return Err(error),
            after => after,
        };
        let action = live
            .as_ref()
            .map_or(ObjectAction::Create, |_| ObjectAction::Update);
        let mut change = change(
            action,
            id,
            after.as_ref().err().and_then(|error| refusal(id, error)),
        );
        if matches!(after, Err(ApplyError::NoKind { .. })) {
            change.unserved = wanted["apiVersion"].as_str().map(str::to_owned);
        }
        change.fields = match (&live, &after) {
            (None, _) => fields::all(
                &release.as_applied(serde_json::json!({"metadata": {}})),
                &release.as_applied(wanted.clone()),
            ),
            (Some(live), Ok(after)) => {
                fields::changed(live, after, original.unwrap_or(wanted), wanted)
            }
            (Some(live), Err(_)) => fields::unmet(live, wanted),
        };
        if let Some(live) = &live {
            let is_shared = id.is(CRD)
                || id.is(NAMESPACE)
                || live["metadata"]["annotations"][HOOK_ANNOTATION].is_string();
            if after
                .as_ref()
                .is_err_and(|error| is_immutable(&error.to_string()))
                && protection::is_replaceable(write, live)
            {
                change.warning =
                    Some("deleted and created again: an immutable field changes".to_owned());
            }
            if !(adopts
                || is_shared
                || original.is_some()
                || self.holds(id, live).await.map_err(|e| as_api_error(&e))?)
            {
                match handover::giver(records, self.rollout, live)
                    .await
                    .map_err(|e| as_api_error(&e))?
                {
                    Some(giver) => {
                        change.warning.get_or_insert(format!(
                            "taken over from package {giver}, which must stop rendering it"
                        ));
                    }
                    None => {
                        change.warning = Some(
                            "will fail: the object exists and does not belong to the package"
                                .to_owned(),
                        );
                    }
                }
            }
        }
        change.fails = change
            .warning
            .as_ref()
            .is_some_and(|warning| warning.starts_with("will fail:"));
        let is_change = live.is_none() || !change.fields.is_empty() || change.warning.is_some();
        Ok(is_change.then(|| masked(change, &self.secrets, generated)))
    }

    async fn holds(&self, id: &ObjectId, live: &Value) -> Result<bool, BackendError> {
        let rollout = self.rollout;
        let is_held = match marks::holder(live) {
            Some(holder) => rollout.wanted.contains(&holder) || rollout.previous.contains(&holder),
            None => id.is(CRD) && self.unrecorded.contains(id),
        };
        Ok(is_held || leftovers::is_own(&self.backend.records, rollout, id, live).await?)
    }

    /// What becomes of an object that is no longer rendered, and of the claims that it owns.
    async fn dropped(&self, id: &ObjectId) -> Result<Vec<ObjectChange>, BackendError> {
        let records = &self.backend.records;
        let Some(live) = records.read(id).await? else {
            return Ok(Vec::new());
        };
        if !self.holds(id, &live).await? {
            return Ok(Vec::new());
        }
        let heir = handover::heir(records, id, &live)
            .await?
            .map(|_| "another package renders it");
        let reason = heir.or(protection::reason_or_policy(self.rollout, id, &live));
        let mut changes = vec![Self::fate(id, reason)];
        if reason.is_none() {
            for (claim, live) in volumes::dependents(records, id, &live).await? {
                changes.push(Self::fate(
                    &claim,
                    protection::reason_or_policy(self.rollout, &claim, &live),
                ));
            }
        }
        Ok(changes)
    }

    fn fate(id: &ObjectId, kept_because: Option<&str>) -> ObjectChange {
        if let Some(reason) = kept_because {
            return change(
                ObjectAction::Keep,
                id,
                Some(format!("left behind ({reason})")),
            );
        }
        let warning = if protection::is_volume(id) {
            Some(
                "deletes a volume and its data; to keep it, annotate it with helm.sh/resource-policy=keep",
            )
        } else if id.is(CRD) {
            Some("deletes every object of this kind")
        } else {
            id.is(NAMESPACE)
                .then_some("deleted only if it is empty by then")
        };
        change(ObjectAction::Delete, id, warning.map(str::to_owned))
    }
}

/// The warning about a refused dry run. A missing kind or namespace is none, because the plan may create it first.
fn refusal(id: &ObjectId, error: &ApplyError) -> Option<String> {
    let (code, message) = match error {
        ApplyError::NoKind { .. } => return None,
        ApplyError::Refused { source, .. }
        | ApplyError::Patch { source, .. }
        | ApplyError::Create { source } => (source.code(), source.to_string()),
        error => (None, error.to_string()),
    };
    let verdict = match code {
        Some(404) => return None,
        Some(403) => "the dry run was forbidden",
        _ if is_immutable(&message) => "will fail: an immutable field changes",
        _ if !is_built_in(&id.group) => "will fail, unless the plan updates its CRD first",
        _ => "will fail",
    };
    // The server quotes data that has the wrong type.
    let detail = if id.kind == "Secret" {
        "the server refuses this Secret"
    } else {
        message.lines().next().unwrap_or_default()
    };
    Some(format!("{verdict}: {detail}"))
}
