//! Writes one object of a release: as Helm does, or as the [`Custodian`] decides.

use super::{CrdPolicy, Operation};
use crate::apply::{ApplyError, Existing, Target, converge};
use crate::cluster::{Answer, Call, Verb};
use crate::custodian::{Admission, Custodian, ObjectWrite};
use crate::objects::ManifestObject;
use crate::plan::OperationKind;
use crate::release::ApplyMethod;

/// How often dropped fields are removed again from an object that keeps changing.
const MAX_CONFLICTS: u32 = 5;

impl Operation {
    pub(super) async fn write_object(&self, target: &Target<'_>) -> Result<Answer, ApplyError> {
        let Some(custodian) = self.helm.custodian() else {
            return self.write_admitted(target).await;
        };
        let (id, original) = (
            target.id(),
            self.original(target).map(|original| &original.value),
        );
        let write = ObjectWrite::new(&self.release, &id, &target.object.value, original);
        let adjusted = custodian.adjust(write).await?.map(|value| ManifestObject {
            value,
            ..target.object.clone()
        });
        let target = &Target {
            object: adjusted.as_ref().unwrap_or(target.object),
            ..target.clone()
        };
        match self.write_admitted(target).await {
            Err(error) if custodian.recover(write, &error.to_string()).await? => {
                self.write_admitted(target).await
            }
            written => written,
        }
    }

    async fn write_admitted(&self, target: &Target<'_>) -> Result<Answer, ApplyError> {
        let settings = &self.progress.settings;
        let known = self.original(target).is_some();
        let existing = match self.progress.operation {
            _ if known && self.from_client => Existing::OursFromClient,
            _ if known => Existing::Ours,
            _ if settings.take_ownership => Existing::Take,
            OperationKind::Rollback => Existing::CheckOther,
            _ => Existing::Check,
        };
        let force = settings.force_conflicts;
        let Some(custodian) = self.helm.custodian() else {
            return self.write(target, existing, force).await;
        };
        if !custodian.inspects(&target.id()) {
            let ours_only = if known { existing } else { Existing::Check };
            match self.converge(target, ours_only, force).await {
                Err(ApplyError::Foreign { .. }) => {}
                written => return written,
            }
        }
        match self.admission(custodian, target).await? {
            Admission::Default => self.converge(target, existing, force).await,
            Admission::Take => self.converge(target, Existing::Take, true).await,
            Admission::Skip => {
                let live = self.helm.writer().read(target).await?;
                Ok(Answer::unwritten(live.unwrap_or_default()))
            }
        }
    }

    /// Refuses an object that [`write_object`](Self::write_object) would refuse as foreign.
    pub(super) async fn require_admitted(&self, target: &Target<'_>) -> Result<(), ApplyError> {
        let checked = self.helm.writer().require_ours(target, self.owner()).await;
        if let (Err(ApplyError::Foreign { .. }), Some(custodian)) =
            (&checked, self.helm.custodian())
            && self.admission(custodian, target).await? != Admission::Default
        {
            return Ok(());
        }
        checked
    }

    /// Applies a file of `crds/`; `None` if the object exists and stays as it is.
    pub(super) async fn write_crd(
        &self,
        target: &Target<'_>,
    ) -> Result<Option<Answer>, ApplyError> {
        let replace = self.crd_policy == CrdPolicy::CreateReplace;
        let writer = self.helm.crd_writer();
        let mut object = target.object.clone();
        if let Some(custodian) = self.helm.custodian() {
            let live = if replace {
                writer.metadata(target).await?
            } else {
                None
            };
            if let Some(live) = &live
                && custodian.admit(&target.id(), live).await? == Admission::Skip
            {
                return Ok(None);
            }
            for (key, value) in custodian.crd_labels() {
                let labels = &object.value["metadata"]["labels"];
                let created_here = live
                    .as_ref()
                    .is_none_or(|live| live["metadata"]["labels"][&key] == value);
                if created_here && (labels.is_null() || labels.is_object()) {
                    object.value["metadata"]["labels"][key] = value.into();
                }
            }
        }
        writer
            .apply_crd(
                &Target {
                    object: &object,
                    ..target.clone()
                },
                replace,
            )
            .await
    }

    async fn admission(
        &self,
        custodian: &dyn Custodian,
        target: &Target<'_>,
    ) -> Result<Admission, ApplyError> {
        Ok(match self.helm.writer().metadata(target).await? {
            Some(live) => custodian.admit(&target.id(), &live).await?,
            None => Admission::Default,
        })
    }

    /// The object as the previous revision had it.
    fn original(&self, target: &Target<'_>) -> Option<&ManifestObject> {
        self.previous_objects.as_ref()?.get(&target.id())
    }

    async fn write(
        &self,
        target: &Target<'_>,
        existing: Existing,
        force: bool,
    ) -> Result<Answer, ApplyError> {
        let (writer, owner) = (self.helm.writer(), self.owner());
        if self.release.apply_method == ApplyMethod::ClientSide {
            writer
                .write_as_client(target, owner, existing, self.original(target), false)
                .await
        } else {
            writer.apply(target, owner, existing, force).await
        }
    }

    /// Writes an object and removes the fields that keep it from matching its manifest.
    async fn converge(
        &self,
        target: &Target<'_>,
        existing: Existing,
        force: bool,
    ) -> Result<Answer, ApplyError> {
        let mut written = self.write(target, existing, force).await;
        let writer = self.helm.writer();
        if written.as_ref().is_err_and(ApplyError::is_invalid)
            && Box::pin(writer.patch_without_alternatives(
                target,
                self.owner(),
                existing,
                self.original(target),
                false,
            ))
            .await?
            .is_some()
        {
            written = self.write(target, Existing::OursFromClient, force).await;
        }
        self.remove_dropped(target, written?).await
    }

    /// An apply leaves a dropped field that another manager co-owns, as after an adoption or a restore from backup.
    async fn remove_dropped(
        &self,
        target: &Target<'_>,
        mut answer: Answer,
    ) -> Result<Answer, ApplyError> {
        let original = self.original(target).filter(|original| {
            original.api_version == target.object.api_version
                && original.value != target.object.value
        });
        let Some(original) = original else {
            return Ok(answer);
        };
        let wanted = target.marked(self.owner());
        let query = [("fieldManager", self.helm.field_manager())];
        for conflicts in 0.. {
            let mut cleaned = answer.body.clone();
            converge::remove_dropped(&original.value, &wanted, &mut cleaned);
            if cleaned == answer.body {
                break;
            }
            let call = Call::new(Verb::Put, target.path())
                .query(&query)
                .body(&cleaned);
            match self.helm.cluster().call(call).await {
                Ok(updated) => answer.body = updated.body,
                Err(error) if error.is_transient() => return Err(error.into()),
                Err(error) if error.is_conflict() && conflicts < MAX_CONFLICTS => {
                    answer.body = self.helm.writer().read(target).await?.unwrap_or_default();
                    continue;
                }
                Err(error) => answer.warnings.push(format!(
                    "{} keeps fields that the chart dropped: {error}",
                    target.id()
                )),
            }
            break;
        }
        Ok(answer)
    }
}
