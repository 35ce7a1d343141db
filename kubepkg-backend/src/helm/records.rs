//! Reads release records, and archives those of releases that a package dropped.
//!
//! An archived record is the same Secret under another name and `owner` label. Helm does not see it and the release name
//! is free, but a rollback of the package can still bring the release back.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt;
use kube::api::{Api, DeleteParams, ListParams, ObjectMeta, PostParams};
use kubepkg_api::keys;
use kubepkg_helm::{Cluster, Helm, ObjectId, RecordHead, RecordLimits, Release, ReleaseStatus};
use serde_json::Value;

use super::outcome::{problem, request_failed};
use super::{marks, reads};
use crate::{BackendError, Placement, Rollout};

/// The `owner` label of records that Helm sees.
const LIVE: &str = "helm";
/// The `owner` label of archived records.
const ARCHIVED: &str = "kubepkg";

/// The release records of a cluster.
#[derive(Clone)]
pub(super) struct Records(pub(super) Helm);

/// Whether the release with these records is not installed.
pub(super) fn is_uninstalled(heads: &[RecordHead]) -> bool {
    heads
        .last()
        .is_none_or(|last| last.status == ReleaseStatus::Uninstalled)
}

/// Whether records of a release may be archived: it is not installed, and some of its revisions are missing.
fn may_have_archive(heads: &[RecordHead]) -> bool {
    is_uninstalled(heads) && has_gaps(heads)
}

/// Whether some revisions of a release, or all, are missing.
pub(super) fn has_gaps(heads: &[RecordHead]) -> bool {
    heads
        .last()
        .is_none_or(|last| usize::try_from(last.revision) != Ok(heads.len()))
}

/// The trailing records that are `recent`, preceded by those that describe the release before them.
pub(super) fn since(heads: &[RecordHead], recent: impl Fn(&RecordHead) -> bool) -> &[RecordHead] {
    let base = heads.iter().rposition(|head| {
        !recent(head) && head.status != ReleaseStatus::Failed && !head.status.is_pending()
    });
    &heads[base.unwrap_or(0)..]
}

/// The records whose objects may exist, because nothing has been pruned since they were written.
pub(super) fn unpruned<'a>(heads: &'a [RecordHead], rollout: &Rollout) -> &'a [RecordHead] {
    since(heads, |head| {
        let is_new = head.labels.get(marks::UID_LABEL) == Some(&rollout.uid)
            && marks::package_revision(head) > Some(rollout.baseline);
        // Another tool's change can be corrected without a new package revision.
        let before = heads.iter().rfind(|before| before.revision < head.revision);
        !rollout.standalone
            && (is_new || before.is_some_and(|before| marks::is_external(heads, before)))
    })
}

fn placement_by_label(secret: &impl ResourceExt) -> Placement {
    Placement {
        namespace: secret.namespace().unwrap_or_default(),
        release: secret.labels().get("name").cloned().unwrap_or_default(),
    }
}

pub(super) fn placement_of(head: &RecordHead) -> Placement {
    Placement {
        namespace: head.namespace.clone(),
        release: head.name.clone(),
    }
}

fn selecting(owner: &str, package: &str, placement: &Placement) -> ListParams {
    let (label, release) = (keys::PACKAGE_LABEL, &placement.release);
    ListParams::default().labels(&format!("owner={owner},name={release},{label}={package}"))
}

fn revision_of(secret: &impl ResourceExt) -> u32 {
    let version = secret.labels().get("version");
    version
        .and_then(|version| version.parse().ok())
        .unwrap_or_default()
}

fn tolerating<T>(code: u16, result: Result<T, kube::Error>) -> Result<(), kube::Error> {
    match result {
        Err(kube::Error::Api(status)) if status.code == code => Ok(()),
        result => result.map(drop),
    }
}

impl Records {
    pub(super) fn cluster(&self) -> &Cluster {
        self.0.cluster()
    }

    fn secrets(&self, namespace: &str) -> Api<Secret> {
        Api::namespaced(self.cluster().client().clone(), namespace)
    }

    /// The records of a release, oldest first.
    pub(super) async fn heads(
        &self,
        placement: &Placement,
    ) -> Result<Vec<RecordHead>, BackendError> {
        let heads = self
            .0
            .history(&placement.namespace, &placement.release)
            .await;
        heads.map_err(|error| problem(placement, error))
    }

    /// The records of a release, including archived ones, which count as uninstalled.
    pub(super) async fn with_archived(
        &self,
        package: &str,
        placement: &Placement,
    ) -> Result<Vec<RecordHead>, BackendError> {
        let mut heads = self.heads(placement).await?;
        if !may_have_archive(&heads) {
            return Ok(heads);
        }
        let archived = self
            .secrets(&placement.namespace)
            .list_metadata(&selecting(ARCHIVED, package, placement))
            .await;
        let archived =
            archived.map_err(|error| request_failed(format!("release {placement}"), &error))?;
        heads.extend(archived.iter().map(|secret| RecordHead {
            name: placement.release.clone(),
            namespace: placement.namespace.clone(),
            revision: revision_of(secret),
            status: match secret.labels().get("status") {
                Some(status) if status == ReleaseStatus::Failed.as_str() => ReleaseStatus::Failed,
                _ => ReleaseStatus::Uninstalled,
            },
            labels: secret.labels().clone(),
            written: None,
            progress: None,
            resource_version: String::new(),
        }));
        heads.sort_by_key(|head| head.revision);
        Ok(heads)
    }

    pub(super) async fn release(&self, head: &RecordHead) -> Result<Release, BackendError> {
        let release = self
            .0
            .get(&head.namespace, &head.name, Some(head.revision))
            .await;
        release.map_err(|error| problem(&placement_of(head), error))
    }

    /// A record, archived or not.
    pub(super) async fn revision(
        &self,
        placement: &Placement,
        revision: u64,
    ) -> Result<Option<Release>, BackendError> {
        let selector = format!(
            "owner in ({LIVE},{ARCHIVED}),name={},version={revision}",
            placement.release
        );
        let found = self
            .secrets(&placement.namespace)
            .list(&ListParams::default().labels(&selector))
            .await;
        let found =
            found.map_err(|error| request_failed(format!("release {placement}"), &error))?;
        let Some((secret, payload)) = found
            .items
            .last()
            .and_then(|secret| Some((secret, secret.data.as_ref()?.get("release")?)))
        else {
            return Ok(None);
        };
        let release =
            Release::from_payload(&payload.0, &secret.name_any(), &RecordLimits::default());
        let release = release.map_err(|error| problem(placement, error.into()))?;
        Ok(Some(Release {
            labels: secret.labels().clone(),
            ..release
        }))
    }

    /// The objects in a manifest of the release at `placement`.
    pub(super) async fn parse(
        &self,
        placement: &Placement,
        manifest: &str,
    ) -> Result<Vec<(ObjectId, Value)>, BackendError> {
        let objects = self.0.objects(manifest, &placement.namespace).await;
        objects.map_err(|error| problem(placement, error))
    }

    pub(super) async fn objects(
        &self,
        head: &RecordHead,
    ) -> Result<Vec<(ObjectId, Value)>, BackendError> {
        self.parse(&placement_of(head), &self.release(head).await?.manifest)
            .await
    }

    /// The objects of a release's hooks. A hook that never runs, such as a test, may be unreadable and is skipped.
    pub(super) async fn hook_ids(
        &self,
        placement: &Placement,
        release: &Release,
    ) -> Result<Vec<ObjectId>, BackendError> {
        let mut ids = Vec::new();
        for hook in &release.hooks {
            match self.parse(placement, &hook.manifest).await {
                Err(error) if error.is_transient() => return Err(error),
                parsed => ids.extend(parsed.unwrap_or_default().into_iter().map(|(id, _)| id)),
            }
        }
        Ok(ids)
    }

    pub(super) async fn object_ids(
        &self,
        head: &RecordHead,
    ) -> Result<BTreeSet<ObjectId>, BackendError> {
        Ok(self
            .objects(head)
            .await?
            .into_iter()
            .map(|(id, _)| id)
            .collect())
    }

    /// Patches the labels of the newest record of a release.
    pub(super) async fn label_newest(
        &self,
        placement: &Placement,
        labels: Value,
    ) -> Result<(), BackendError> {
        let Some(last) = self.heads(placement).await?.pop() else {
            return Ok(());
        };
        self.label(&last, labels).await
    }

    pub(super) async fn label(&self, head: &RecordHead, labels: Value) -> Result<(), BackendError> {
        let labelled = self.cluster().label(&marks::secret(head), labels).await;
        reads::forget();
        labelled.map_err(|error| problem(&placement_of(head), error.into()))
    }

    /// The record of the revision that last succeeded, unless the release was uninstalled.
    pub(super) async fn deployed(
        &self,
        placement: &Placement,
    ) -> Result<Option<RecordHead>, BackendError> {
        Ok(self
            .heads(placement)
            .await?
            .into_iter()
            .rfind(|head| head.status == ReleaseStatus::Deployed))
    }

    /// Notes that a release is about to lose an object, so that a rollback applies it again.
    pub(super) async fn mark_incomplete(&self, placement: &Placement) -> Result<(), BackendError> {
        match self.deployed(placement).await? {
            Some(head) if !head.labels.contains_key(marks::INCOMPLETE_LABEL) => {
                self.label(&head, serde_json::json!({marks::INCOMPLETE_LABEL: "true"}))
                    .await
            }
            _ => Ok(()),
        }
    }

    /// Deletes records, oldest first.
    pub(super) async fn delete(&self, heads: &[RecordHead]) -> Result<(), BackendError> {
        for head in heads {
            let deleted = self
                .0
                .storage()
                .delete(&head.namespace, &head.name, head.revision)
                .await;
            deleted.map_err(|error| problem(&placement_of(head), error.into()))?;
        }
        Ok(())
    }

    /// Archives the records of an uninstalled release. Those from before its adoption are deleted.
    pub(super) async fn archive(
        &self,
        rollout: &Rollout,
        placement: &Placement,
        heads: &[RecordHead],
    ) -> Result<(), BackendError> {
        let mut foreign = heads.to_vec();
        foreign.retain(|head| marks::foreign(head, &rollout.package).is_some());
        self.delete(&foreign).await?;
        self.transfer(rollout, placement, LIVE, ARCHIVED)
            .await
            .map(drop)
    }

    /// The records of a release, after restoring archived ones if the release name is still free.
    pub(super) async fn unarchived(
        &self,
        rollout: &Rollout,
        placement: &Placement,
    ) -> Result<Vec<RecordHead>, BackendError> {
        let heads = self.heads(placement).await?;
        let ours = heads
            .last()
            .is_none_or(|last| marks::foreign(last, &rollout.package).is_none());
        // A removal deletes duplicates that an interrupted transfer left in the archive.
        let is_archived = if rollout.removal {
            may_have_archive(&heads)
        } else {
            is_uninstalled(&heads)
        };
        if ours && is_archived && self.transfer(rollout, placement, ARCHIVED, LIVE).await? {
            return self.heads(placement).await;
        }
        Ok(heads)
    }

    /// Moves records to another owner, and returns whether there were any.
    async fn transfer(
        &self,
        rollout: &Rollout,
        placement: &Placement,
        from: &str,
        to: &str,
    ) -> Result<bool, BackendError> {
        let failed =
            |error| request_failed(format!("moving the records of release {placement}"), &error);
        let api = self.secrets(&placement.namespace);
        let mut secrets = api
            .list(&selecting(from, &rollout.package, placement))
            .await
            .map_err(failed)?
            .items;
        let found = !secrets.is_empty();
        if found {
            reads::forget();
        }
        // While Helm sees any record it sees the newest, which says that the release is uninstalled.
        secrets.sort_by_key(revision_of);
        if to == LIVE {
            secrets.reverse();
        }
        let prefix = format!("kubepkg.{}.", rollout.package);
        for mut secret in secrets {
            let name = secret.name_any();
            let mut labels = secret.labels().clone();
            labels.insert("owner".to_owned(), to.to_owned());
            secret.metadata = ObjectMeta {
                name: Some(
                    name.strip_prefix(&prefix)
                        .map_or_else(|| format!("{prefix}{name}"), str::to_owned),
                ),
                labels: Some(labels),
                ..ObjectMeta::default()
            };
            match api.create(&PostParams::default(), &secret).await {
                Err(kube::Error::Api(status)) if status.reason == "AlreadyExists" => {}
                created => drop(created.map_err(failed)?),
            }
            tolerating(404, api.delete(&name, &DeleteParams::default()).await).map_err(failed)?;
        }
        Ok(found)
    }

    /// The releases whose records are labelled with the UID of a package, in any namespace.
    pub(super) async fn marked(&self, uid: &str) -> Result<Vec<Placement>, BackendError> {
        // Other characters would change the meaning of the selector.
        if uid.is_empty()
            || !uid
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
        {
            return Ok(Vec::new());
        }
        let selector = ListParams::default().labels(&format!(
            "owner in ({LIVE},{ARCHIVED}),{}={uid}",
            marks::UID_LABEL
        ));
        let found = Api::<Secret>::all(self.cluster().client().clone())
            .list_metadata(&selector)
            .await;
        let found = found.map_err(|error| {
            request_failed(
                format!("listing the releases of the package with uid {uid}"),
                &error,
            )
        })?;
        let (live, archived): (Vec<_>, Vec<_>) = found.into_iter().partition(|secret| {
            secret
                .labels()
                .get("owner")
                .is_some_and(|owner| owner == LIVE)
        });
        reads::with(|reads| {
            reads
                .without_archive
                .extend(archived.is_empty().then(|| uid.to_owned()));
        });
        Ok(Vec::from_iter(
            live.iter().map(placement_by_label).collect::<BTreeSet<_>>(),
        ))
    }

    /// Deletes the archived records that no revision of the package refers to any more.
    pub(super) async fn expire(&self, rollout: &Rollout) -> Result<(), kube::Error> {
        if reads::with(|reads| reads.without_archive.contains(&rollout.uid)) {
            return Ok(());
        }
        let selector = format!("owner={ARCHIVED},{}={}", marks::UID_LABEL, rollout.uid);
        let everywhere = Api::<Secret>::all(self.cluster().client().clone());
        let archived = match everywhere
            .list_metadata(&ListParams::default().labels(&selector))
            .await
        {
            Ok(archived) => archived,
            // The operator may be restricted to some namespaces.
            refused => return tolerating(403, refused),
        };
        for secret in archived {
            let placement = placement_by_label(&secret);
            if rollout.removal || !rollout.previous.contains(&placement) {
                let api = self.secrets(&placement.namespace);
                tolerating(
                    404,
                    api.delete(&secret.name_any(), &DeleteParams::default())
                        .await,
                )?;
            }
        }
        Ok(())
    }
}
